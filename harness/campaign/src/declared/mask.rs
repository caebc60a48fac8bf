//! Blanks out a system's secrets in what its programs print and store, and in commands that errors quote.
//!
//! Unlike the replacements of `secrets`, this cannot be undone. So it spares values that would match all over a log and
//! can keep nothing secret: very short ones, and the system's own names.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value as Json, json};
use squall_cluster::container::MountSource;
use squall_compose::internal::{passwords, suggests_secret};

use super::load::Loaded;
use super::secrets::{Secret, find};

/// The shortest secret that is masked, and the shortest number or other value from a file of variables.
const SECRET_BYTES_MIN: usize = 4;
const VALUE_BYTES_MIN: usize = 8;
/// Quotes of long lines are cut, so a long secret is also masked in parts of this length.
const PART_BYTES: usize = 24;
/// What follows a buffer that a trace of system calls has cut, perhaps within a secret.
const CUT_BUFFER: &str = "\"...";
/// A larger file is not read for secrets.
const FILE_BYTES_MAX: u64 = 1 << 20;

/// Values that are replaced with as many `*`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mask(BTreeSet<String>);

impl Mask {
    pub const fn new() -> Mask {
        Mask(BTreeSet::new())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The length of the longest text that must be seen whole.
    pub fn reach(&self) -> usize {
        self.0.iter().map(|value| value.len() + CUT_BUFFER.len()).max().unwrap_or(0)
    }

    pub fn extend(&mut self, other: &Mask) {
        self.0.extend(other.0.iter().cloned());
    }

    /// Masks the values in place, and says whether there was one.
    pub fn bytes(&self, bytes: &mut [u8]) -> bool {
        // All are found first, because they may overlap.
        let mut found = Vec::new();
        for value in &self.0 {
            found.extend(memchr::memmem::find_iter(bytes, value).map(|at| at..at + value.len()));
        }
        for cut in memchr::memmem::find_iter(bytes, CUT_BUFFER) {
            let begins = |value: &str, length: usize| bytes[..cut].ends_with(&value.as_bytes()[..length]);
            let longest =
                |value: &String| (SECRET_BYTES_MIN..value.len()).rfind(|length| begins(value, *length));
            found.extend(self.0.iter().filter_map(longest).map(|length| cut - length..cut));
        }
        found.iter().for_each(|place| bytes[place.clone()].fill(b'*'));
        !found.is_empty()
    }

    pub fn text(&self, text: &str) -> String {
        let mut bytes = text.as_bytes().to_owned();
        self.bytes(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Adds a value, also as JSON and URLs spell it, and as the text of a message has it.
    pub fn add(&mut self, value: &str) {
        let quoted = json!(value).to_string();
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        let encode =
            |byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        self.0.extend([
            value.to_owned(),
            value.replace(char::is_control, " "),
            quoted[1..quoted.len() - 1].to_owned(),
            value.bytes().map(encode).collect(),
        ]);
        self.0.extend(percent_decoded(value).filter(|plain| plain.len() >= SECRET_BYTES_MIN));
    }
}

fn percent_decoded(text: &str) -> Option<String> {
    let mut pieces = text.split('%');
    let mut bytes = pieces.next()?.as_bytes().to_owned();
    for piece in pieces {
        let (code, rest) = piece.split_at_checked(2)?;
        bytes.extend([u8::from_str_radix(code, 16).ok()?].into_iter().chain(rest.bytes()));
    }
    String::from_utf8(bytes).ok()
}

/// The text of a file with secrets. Empty if it cannot be read, in which case no program can print it either.
pub(super) fn small_file(path: &Path) -> String {
    let is_small = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX);
    let bytes = is_small.then(|| std::fs::read(path).ok()).flatten().unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// The values in lines such as `export NAME="value"`, roughly as any library for `.env` reads them.
pub(super) fn assignments(text: &str) -> impl Iterator<Item = Secret> {
    text.lines().filter(|line| !line.trim_start().starts_with('#')).filter_map(|line| {
        let (name, value) = line.split_once('=')?;
        let value = value.trim();
        let quoted =
            ['"', '\''].into_iter().find_map(|mark| Some(value.strip_prefix(mark)?.split_once(mark)?.0));
        let value = quoted.or(value.split(" #").next())?.trim();
        (value.len() >= SECRET_BYTES_MIN).then(|| Secret::new(name.trim(), value, false))
    })
}

/// Masks an error about a description that could not be read. It quotes lines and values, and there is no system yet
/// whose secrets are known, so they are looked for in the `text` and in the `.env` of its folder.
pub(super) fn unread(error: &str, text: &str, dir: &Path) -> String {
    let variables: Vec<Secret> = assignments(&small_file(&dir.join(".env"))).collect();
    let hidden = variables.iter().filter(|it| it.is_sensitive || it.value.len() >= VALUE_BYTES_MIN);
    let named = text.lines().flat_map(|line| line.split(['{', ','])).filter_map(|entry| {
        let (name, value) = entry.split_once(": ")?;
        let value = value.split(" #").next()?.trim_matches([' ', '}', ']', '"', '\'']);
        // Capitals tell a variable from a key of the description, such as `keys` or `secrets`.
        let name = name.trim_matches([' ', '-', '"', '\'']);
        let is_variable = !name.contains(|c: char| c.is_lowercase() || c == ' ') || name.contains("password");
        (is_variable && suggests_secret(name) && !value.starts_with('$')).then_some(value)
    });
    let within = variables.iter().flat_map(|it| passwords(&it.value)).chain(passwords(text));
    let mut mask = Mask::new();
    for value in hidden
        .map(|it| &*it.value)
        .chain(named)
        .chain(within.map(|it| it.trim_end_matches([',', ']', '}', '"'])))
    {
        if value.len() >= SECRET_BYTES_MIN && !value.starts_with('$') {
            mask.add(value);
        }
    }
    mask.text(error)
}

impl Loaded {
    /// The mask for a run of this system with these options.
    pub(crate) fn mask(&self, options: &Json) -> Mask {
        let system = &self.system;
        let mut secrets = self.secrets.clone();
        find(&json!({"system": system.portable(&Path::to_owned), "options": options}), "", &mut secrets);
        let images = system.roles.iter().filter_map(|role| role.image.as_ref());
        for mount in images.clone().flat_map(|image| &image.mounts) {
            if let MountSource::Text(text) = &mount.source {
                find(&String::from_utf8_lossy(text).into(), "", &mut secrets);
            }
        }
        let within = secrets.iter().flat_map(|secret| passwords(&secret.value));
        secrets.extend(within.map(|password| Secret::new("", password, true)).collect::<Vec<_>>());

        let mut names: Vec<String> = images.map(|image| json!(image.name).to_string()).collect();
        names.extend(system.roles.iter().map(|role| role.name.clone()));
        names.extend([
            system.whole.name.clone(),
            system.whole.dir.display().to_string(),
            "true false".into(),
        ]);
        let mut mask = Mask::new();
        for secret in &secrets {
            for line in secret.value.lines().map(str::trim) {
                let is_secret = secret.is_sensitive && line.parse::<f64>().is_err();
                let shortest = if is_secret { SECRET_BYTES_MIN } else { VALUE_BYTES_MIN };
                if line.len() < shortest || names.iter().any(|name| name.contains(line)) {
                    continue;
                }
                mask.add(line);
                if is_secret && line.len() > 2 * PART_BYTES {
                    let parts = line.as_bytes().chunks_exact(PART_BYTES);
                    mask.0.extend(parts.filter_map(|part| String::from_utf8(part.to_owned()).ok()));
                }
            }
        }
        super::vault::remember(&mask);
        mask
    }
}

#[cfg(test)]
mod tests {
    use super::super::load::load;
    use super::*;

    #[test]
    fn a_secret_that_a_trace_has_cut_is_masked() {
        let mut mask = Mask::new();
        mask.add("Tiger55abc");
        assert_eq!(
            mask.text(r#"write(2, "is Tiger5"..., 99) Tiger"#),
            r#"write(2, "is ******"..., 99) Tiger"#
        );
    }

    #[test]
    fn errors_in_a_description_quote_no_secret() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(".env"), "DSN=http://u:Moose66@web/").unwrap();
        for (file, text, complaint) in [
            ("compose.yaml", "services: {a: {image: a, restart: '${DSN}'}}", "not a valid value"),
            ("a.yaml", "name: a\nroles: {a: {comand: a, env: {DB_PASSWORD: Moose88}}}", "comand"),
            ("b.yaml", "name: a\nroles: {a: {comand: a, env: {DSN: 'x://u:Moose77@a/'}}}", "comand"),
        ] {
            let path = dir.path().join(file);
            std::fs::write(&path, text).unwrap();
            let error = load(path.to_str().unwrap()).unwrap_err().0;
            assert!(
                error.contains(complaint) && error.contains("*****") && !error.contains("Moose"),
                "{error}"
            );
        }
    }
}
