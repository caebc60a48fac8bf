//! Blanks out a system's secrets in what its programs print and store, and in commands that errors quote.
//!
//! Unlike the replacements of `secrets`, this cannot be undone. So it spares values that would match all over a log and
//! can keep nothing secret: very short ones, and the system's own names.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value as Json, json};
use squall_cluster::container::MountSource;
use squall_compose::internal::passwords;

use super::load::Loaded;
use super::secrets::{Secret, find};

/// The shortest secret that is masked, and the shortest number or other value from a file of variables.
const SECRET_BYTES_MIN: usize = 4;
const VALUE_BYTES_MIN: usize = 8;
/// Quotes of long lines are cut, so a long secret is also masked in parts of this length.
const PART_BYTES: usize = 24;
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

    /// The length of the longest value.
    pub fn reach(&self) -> usize {
        self.0.iter().map(String::len).max().unwrap_or(0)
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
        found.iter().for_each(|place| bytes[place.clone()].fill(b'*'));
        !found.is_empty()
    }

    pub fn text(&self, text: &str) -> String {
        let mut bytes = text.as_bytes().to_owned();
        self.bytes(&mut bytes);
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Adds a value, also as JSON and URLs spell it.
    pub fn add(&mut self, value: &str) {
        let quoted = json!(value).to_string();
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
        let encode =
            |byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        self.0.extend([
            value.to_owned(),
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
