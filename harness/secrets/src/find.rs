//! Finds secrets in texts, in files and in systems.

mod settings;
#[cfg(test)]
mod tests;
mod variables;

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};

use serde_json::Value as Json;

use crate::names::{Hint, suggests_secret};
use crate::secret::{UNNAMED_BYTES_MIN, is_like_password, is_ordinary};
use crate::{Mask, Secret};
pub use settings::settings;
pub use variables::variables;

/// A larger file is not read for secrets.
const FILE_BYTES_MAX: u64 = 1 << 20;
/// The number of a project's folders that are searched for files of variables, and those that tools fill.
const FOLDERS_MAX: usize = 200;
const PARENTS_MAX: usize = 3;
const GENERATED: [&str; 8] =
    [".git", ".venv", ".cache", "target", "node_modules", "vendor", "venv", "__pycache__"];
const CONFIGURATIONS: [&str; 10] =
    ["ini", "conf", "cfg", "cnf", "yaml", "yml", "toml", "json", "properties", "xml"];
/// Files that exist to hold credentials, and the extensions of such files.
const CREDENTIAL_FILES: [&str; 7] =
    [".netrc", ".pgpass", ".npmrc", ".pypirc", ".htpasswd", ".git-credentials", "userlist.txt"];
const KEY_STORES: [&str; 5] = ["key", "p12", "pfx", "jks", "keystore"];
/// Parts of the names of files with lines `user:password`.
const LISTS_OF_USERS: [&str; 5] = ["pw", "user", "account", "login", "auth"];
/// The extensions of files of variables that are committed as examples.
const EXAMPLES: [&str; 4] = ["example", "sample", "template", "dist"];

/// The passwords in a value: of URLs, of a document in JSON, and settings such as `password=…` in a query, a connection string or a flag.
pub fn passwords(text: &str) -> impl Iterator<Item = Secret> {
    let in_json = if text.trim_start().starts_with(['{', '[']) && text.contains("\":") {
        settings(text, "json")
    } else {
        Vec::new()
    };
    let settings =
        text.split(|c: char| c.is_whitespace() || matches!(c, '&' | ';' | '?')).filter_map(|word| {
            let (name, value) = word.split_once('=')?;
            (suggests_secret(name) || Hint::of(name) == Hint::Certain)
                .then(|| Secret::variable(name, value.trim_matches(['"', '\''])))
        });
    in_urls(text)
        .map(|password| Secret::certain("password", password))
        .chain(settings)
        .chain(with_spaces(text))
        .chain(in_json)
}

/// The passwords of a connection string that have spaces: libpq quotes them, and ADO.NET and ODBC end them with `;`.
fn with_spaces(text: &str) -> impl Iterator<Item = Secret> {
    text.match_indices('=').filter_map(|(at, _)| {
        let (name, rest) = (text[..at].trim_end().rsplit([' ', ';']).next()?, text[at + 1..].trim_start());
        let is_listed = text[..at].contains(';') && !text.contains("; ");
        let value =
            variables::quoted(rest).or_else(|| rest.split([';', '\n']).next().filter(|_| is_listed))?;
        (Hint::of(name) == Hint::Certain && value.contains(' ')).then(|| Secret::variable(name, value))
    })
}

fn in_urls(text: &str) -> impl Iterator<Item = &str> {
    // Go's driver for MySQL writes `user:password@tcp(host)`.
    let ends = text.match_indices("@tcp(").chain(text.match_indices("@unix("));
    let of_go = ends.filter_map(|(end, _)| {
        Some(text[..end].rsplit([' ', '\n', '"', '\'', '`']).next()?.rsplit("://").next()?.split_once(':')?.1)
    });
    let of_urls = text.split("://").skip(1).filter_map(|rest| {
        // People do not always escape a `/` or an `@` in a password.
        let (login, _) = rest.split(char::is_whitespace).next()?.split("\",").next()?.rsplit_once('@')?;
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        // Registries and Git hosts take a token in place of the user.
        let is_token = user.len() >= UNNAMED_BYTES_MIN && !is_ordinary(user) && !user.contains(['{', '$']);
        let secret = if is_token && ["", "x-oauth-basic"].contains(&password) { user } else { password };
        (!user.contains('/') && !secret.is_empty()).then_some(secret)
    });
    of_urls.chain(of_go)
}

/// Whether a variable is a secret by its name, or has a password in its value.
pub fn is_sensitive(name: &str, value: &str) -> bool {
    suggests_secret(name) || passwords(value).next().is_some()
}

/// The secrets that a system or options give away: the values of variables and options whose names suggest one, and
/// passwords.
pub fn in_json(json: &Json) -> Vec<Secret> {
    let mut secrets = Vec::new();
    collect(json, "", &mut secrets);
    secrets
}

/// `name` is that of the variable that `json` belongs to, if any.
fn collect(json: &Json, name: &str, secrets: &mut Vec<Secret>) {
    match json {
        Json::String(text) => {
            let is_named = suggests_secret(name) || Hint::of(name) > Hint::None && !is_ordinary(text);
            secrets.extend(is_named.then(|| Secret::variable(name, text)));
            secrets.extend(passwords(text).map(|it| it.stored_as("password")));
        }
        Json::Number(digits)
            if Hint::of(name) == Hint::Certain && digits.to_string().len() >= UNNAMED_BYTES_MIN =>
        {
            secrets.push(Secret::variable(name, &digits.to_string()))
        }
        Json::Array(items) => items.iter().for_each(|item| collect(item, name, secrets)),
        Json::Object(entries) => {
            for (key, value) in entries {
                match value {
                    Json::Object(variables) if ["env", "options", "system_options"].contains(&&**key) => {
                        variables.iter().for_each(|(name, value)| collect(value, name, secrets));
                    }
                    Json::Array(pairs) if key == "args" => {
                        pairs
                            .iter()
                            .for_each(|pair| collect(&pair[1], pair[0].as_str().unwrap_or(""), secrets));
                    }
                    _ if key == "placeholder" => {}
                    _ => collect(value, name, secrets),
                }
            }
        }
        _ => {}
    }
}

/// The text of a file in UTF-8, in UTF-16 with a byte order mark, or else in Latin-1. `None` for a binary file.
pub fn text_of(bytes: &[u8]) -> Option<String> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| {
        String::from_utf16_lossy(&Vec::from_iter(rest.as_chunks().0.iter().copied().map(unit)))
    };
    // A file that several editors have saved can have lines in both encodings.
    let line = |line: &[u8]| {
        String::from_utf8(line.to_owned()).unwrap_or_else(|_| line.iter().copied().map(char::from).collect())
    };
    match bytes {
        [0xff, 0xfe, rest @ ..] => Some(wide(rest, u16::from_le_bytes)),
        [0xfe, 0xff, rest @ ..] => Some(wide(rest, u16::from_be_bytes)),
        _ if bytes.contains(&0) => None,
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => {
            Some(rest.split_inclusive(|byte| *byte == b'\n').map(line).collect())
        }
    }
}

/// The text of a file with secrets. Empty if it cannot be read, in which case no program can print it either.
pub fn small_file(path: &Path) -> String {
    let is_small = path.metadata().is_ok_and(|it| it.is_file() && it.len() <= FILE_BYTES_MAX);
    is_small.then(|| text_of(&std::fs::read(path).ok()?)).flatten().unwrap_or_default()
}

fn name_and_extension(path: &Path) -> [String; 2] {
    [path.file_name(), path.extension()].map(|part| part.unwrap_or_default().to_string_lossy().to_lowercase())
}

fn has_variables(path: &Path) -> bool {
    let [name, extension] = name_and_extension(path);
    name.starts_with(".env") || extension == "env"
}

/// The files of variables in a folder and the few above it, in the nearest below it, and in the nearest of its repository.
fn near(dir: &Path) -> BTreeSet<PathBuf> {
    let above = || dir.ancestors().take(1 + PARENTS_MAX);
    let repository = above().find(|it| it.join(".git").exists()).filter(|it| *it != dir);
    let walks = [dir]
        .into_iter()
        .chain(repository)
        .map(|it| (it, FOLDERS_MAX))
        .chain(above().skip(1).map(|it| (it, 1)));
    walks.flat_map(|(root, folders)| below(root, folders)).collect()
}

/// The files of variables in the first so many folders from `root` on, breadth first.
fn below(root: &Path, folders: usize) -> Vec<PathBuf> {
    let (mut queue, mut files) = (VecDeque::from([root.to_owned()]), Vec::new());
    for _ in 0..folders {
        let Some(folder) = queue.pop_front() else { break };
        let mut inner = BTreeSet::new();
        for entry in std::fs::read_dir(&folder).into_iter().flatten().flatten() {
            let name = entry.file_name();
            if !entry.file_type().is_ok_and(|it| it.is_dir()) {
                files.extend(has_variables(name.as_ref()).then(|| entry.path()));
            } else if folders > 1 && !GENERATED.iter().any(|it| name == *it) {
                inner.insert(name);
            }
        }
        // A store of runs has the files that nodes have written.
        queue.extend(
            inner.into_iter().map(|name| folder.join(name)).filter(|it| !it.join("latest").is_symlink()),
        );
    }
    files
}

/// The values in a project's files of variables, such as `api/.env.local`, which programs may read themselves.
pub fn in_folder(dir: &Path) -> Vec<Secret> {
    let mut files = near(dir);
    files.retain(|file| !EXAMPLES.contains(&&*name_and_extension(file)[1]));
    // Only `.env` is surely in use, so the ordinary words of the others stay.
    let values = |file: &PathBuf| {
        let mut all = variables(&small_file(file));
        all.extend(Vec::from_iter(all.iter().flat_map(|it| passwords(&it.value))));
        all.retain(|it| *file == dir.join(".env") || it.is_telling());
        all
    };
    files.iter().flat_map(values).collect()
}

/// The lines of a file of variables for someone who must write their own: the names, with those values that `mask` blanks whole.
pub fn blanked_variables(path: &Path, text: &str, mask: &Mask) -> Vec<String> {
    let line = |secret: Secret| {
        let mut value = secret.value.into_bytes();
        mask.blank(&mut value);
        let shown =
            if value.iter().all(|byte| *byte == b'x') { "x".repeat(value.len()) } else { "…".into() };
        format!("{}={shown}", secret.label)
    };
    variables(text).into_iter().filter(|_| has_variables(path)).map(line).collect()
}

/// Whether a file exists to hold secrets, so that no part of it may be handed on.
pub fn is_private(path: &Path, text: &str) -> bool {
    let [name, extension] = name_and_extension(path);
    has_variables(path)
        || CREDENTIAL_FILES.contains(&&*name)
        || KEY_STORES.contains(&&*extension)
        || private_keys(text).next().is_some()
}

/// The bodies of private keys in PEM.
fn private_keys(text: &str) -> impl Iterator<Item = &str> {
    text.split("-----BEGIN ").skip(1).filter_map(|rest| {
        let (label, body) = rest.split_once("-----")?;
        body.split("-----").next().filter(|_| label.contains("PRIVATE KEY"))
    })
}

/// The secrets in a file that a program has read from outside its project. Those of libraries have none.
pub fn in_outside_file(path: &Path) -> Vec<Secret> {
    let is_of_library =
        path.starts_with("/usr") || path.iter().any(|part| part == "node_modules" || part == "site-packages");
    let is_configuration = !is_of_library && CONFIGURATIONS.contains(&&*name_and_extension(path)[1]);
    let is_private = is_private(path, "");
    let mut all = if is_private || is_configuration { in_file(path, &small_file(path)) } else { Vec::new() };
    all.retain(|it| is_private || it.is_telling());
    all
}

/// The passwords of URLs that are compiled into a program. Those in the messages of libraries are ordinary words.
pub fn in_binary(bytes: &[u8]) -> Vec<Secret> {
    const URL_BYTES_MAX: usize = 200;
    let url = |at: usize| {
        str::from_utf8(
            bytes[at..bytes.len().min(at + URL_BYTES_MAX)].split(|byte| !byte.is_ascii_graphic()).next()?,
        )
        .ok()
    };
    let all = memchr::memmem::find_iter(bytes, "://").filter_map(url).flat_map(in_urls);
    all.filter(|it| {
        it.len() >= UNNAMED_BYTES_MIN && is_like_password(it) && !it.contains(['%', '{', '<', '[', ':'])
    })
    .map(|it| Secret::certain("password", it))
    .collect()
}

/// The cells of a table's columns whose headings name a secret.
fn in_columns(text: &str) -> Vec<Secret> {
    fn cells(line: &str) -> impl Iterator<Item = &str> {
        line.split([',', ';', '\t']).map(|cell| cell.trim().trim_matches('"'))
    }
    let headings = text.lines().next().unwrap_or_default();
    let all = text.lines().skip(1).flat_map(|line| cells(headings).zip(cells(line)));
    all.filter(|(name, _)| Hint::of(name) == Hint::Certain)
        .map(|(name, cell)| Secret::certain(name, cell))
        .collect()
}

/// The secrets in any file that a program has read. `path` is relative to the project.
pub fn in_file(path: &Path, text: &str) -> Vec<Secret> {
    let [name, extension] = name_and_extension(path);
    let mut all = if has_variables(path) { variables(text) } else { settings(text, &extension) };
    all.extend(private_keys(text).map(|body| Secret::certain("key", &body.replace(r"\n", "\n"))));
    if ["csv", "tsv"].contains(&&*extension) {
        all.extend(in_columns(text));
    }
    if CREDENTIAL_FILES.contains(&&*name) && !name.ends_with("rc") {
        let last = text
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.trim().rsplit([':', ' ']).next());
        all.extend(last.map(|it| Secret::certain("password", it.trim_matches('"'))));
    }
    let has_passwords = Hint::of(&name) >= Hint::Ambiguous;
    if has_passwords || LISTS_OF_USERS.iter().any(|word| name.contains(word)) {
        let entries = text
            .lines()
            .map(str::trim)
            .filter(|line| !line.contains([' ', '"', '=']) || line.contains(":$"))
            .filter_map(|line| line.split_once(':'));
        // The lines of `/etc/passwd` have more fields, and no password.
        all.extend(
            entries
                .filter(|(_, rest)| !rest.contains(':') && (has_passwords || is_like_password(rest)))
                .map(|(_, password)| Secret::certain("password", password)),
        );
    }
    // Docker and Kubernetes give each secret a file of its own.
    let is_named = Hint::of(name.trim_end_matches(".txt")) >= Hint::Ambiguous
        || path.parent().is_some_and(|it| it.ends_with("secrets"));
    if is_named && all.is_empty() && text.trim().lines().count() == 1 && !settings::is_source(&extension) {
        all.push(Secret::certain("file", text.trim()));
    }
    all
}
