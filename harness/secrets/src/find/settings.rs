//! Finds passwords in configuration files and source code of any format: a name that suggests one, followed by a value.

use super::in_urls;
use super::variables::{quoted, unescaped};
use crate::Secret;
use crate::names::{Hint, is_about_security, names_setting};
use crate::secret::{
    GUESSED_BYTES_MIN, PHRASE_BYTES, UNNAMED_BYTES_MIN, has_all_classes, is_like_password, is_ordinary,
};

/// In files with these extensions a word without quotes is the name of a variable.
const SOURCE_CODE: [&str; 14] =
    ["py", "js", "mjs", "cjs", "ts", "rb", "lua", "go", "php", "pl", "java", "exs", "rs", "c"];
/// Every name that suggests a secret has one of these. Looking for them first keeps large files quick.
const STEMS: [&str; 12] =
    ["pass", "secret", "token", "cred", "key", "auth", "pw", "psk", "salt", "pepper", "bearer", "identified"];
/// The bytes after a name in which its value is looked for.
const WINDOW: usize = 8192;
const BLANKS: [char; 2] = [' ', '\t'];

pub(super) fn is_source(extension: &str) -> bool {
    SOURCE_CODE.contains(&extension)
}

/// The secrets in the text of a file with this extension.
pub fn settings(text: &str, extension: &str) -> Vec<Secret> {
    let of_urls = in_urls(text).filter(|password| !is_reference(password));
    let mut all = Vec::from_iter(of_urls.map(|password| Secret::certain("password", password)));
    // A user of Redis is `user NAME on >PASSWORD`.
    let rules = text.lines().filter(|line| line.starts_with("user ")).flat_map(str::split_whitespace);
    all.extend(rules.filter_map(|rule| Some(Secret::certain("password", rule.strip_prefix('>')?))));
    all.extend(text.lines().flat_map(by_position).flat_map(|it| readings("password", Hint::Certain, it)));
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c);
    let mut start = 0;
    for piece in text.split_inclusive(is_separator) {
        let name = piece.trim_end_matches(is_separator);
        let (before, after, lower) = (&text[..start], &text[start + name.len()..], name.to_ascii_lowercase());
        start += piece.len();
        if !STEMS.iter().any(|stem| lower.contains(stem)) {
            continue;
        }
        let after = (0..=WINDOW.min(after.len())).rev().find_map(|end| after.get(..end)).unwrap_or_default();
        let (hint, value) = match &*lower {
            "bearer" => (Hint::Ambiguous, after.strip_prefix(' ').map(word)),
            "identified" => {
                (Hint::Certain, after.lines().next().and_then(|line| quoted(&line[line.find('\'')?..])))
            }
            _ => (Hint::of(name), value_after((before, name, after), extension)),
        };
        // A role or a service can be called `auth` or `token-store`, so only a plural or a clear name stands for what is below it.
        let values = members(before, after, extension)
            .filter(|_| hint == Hint::Certain || lower.ends_with('s'))
            .unwrap_or_else(|| Vec::from_iter(value.map(|it| (hint, it))));
        let literals = (is_source(extension) && lower != "key")
            .then(|| literals(after, lower == "auth"))
            .into_iter()
            .flatten();
        for (most, value) in values.into_iter().chain(literals.map(|it| (Hint::Ambiguous, it))) {
            all.extend(readings(name, hint.min(most), value.trim()));
        }
    }
    all
}

/// The passwords in a line that only their place in a command or a header gives away.
fn by_position(line: &str) -> Vec<&str> {
    let words = Vec::from_iter(line.split([' ', '\t', '"', '\'', ',']).filter(|word| !word.is_empty()));
    let runs = |programs: &[&str]| programs.iter().any(|name| line.contains(name));
    // Source code may compute the login after the word, as in `"Basic " + encode(…)`.
    let is_base64 = |text: &str| {
        text.chars().all(|c| c.is_ascii_alphanumeric() || "+/=-_".contains(c)) && !text.starts_with('+')
    };
    let password = |at: usize| match words[at..] {
        ["auth-pass", _, password, ..] => Some(password),
        ["Basic", login, ..] if is_base64(login) && !is_ordinary(login) && runs(&["uthorization"]) => {
            Some(login)
        }
        ["-u" | "--user", login, ..] if runs(&["curl", "etcdctl"]) => Some(login.split_once(':')?.1),
        ["AUTH", password, ..] => password.split('\\').next().filter(|it| is_like_password(it)),
        [url, ..] if url.starts_with("http") && url.contains("hook") => {
            url.rsplit('/').next().filter(|it| is_random(it))
        }
        ["-a", password, ..] if runs(&["redis-cli", "valkey-cli"]) => Some(password),
        [flag, ..] => {
            flag.strip_prefix("-p").filter(|it| is_like_password(it) && runs(&["mysql", "mariadb"]))
        }
        [] => None,
    };
    (0..words.len()).filter_map(password).collect()
}

/// The value as it is written and as it is meant, if it is a secret.
fn readings(name: &str, hint: Hint, value: &str) -> Vec<Secret> {
    let is_phrase = || {
        value.len() >= PHRASE_BYTES
            && !value.contains([':', '/', '.', ' '])
            && !names_setting(name)
            && name.len() > "auth".len()
    };
    let is_secret = match hint {
        // To blank the value of `password = password` would blank its name too.
        Hint::Certain => !name.to_lowercase().contains(&value.to_lowercase()),
        Hint::Ambiguous => {
            (!is_ordinary(value)
                || is_phrase()
                || value.len() >= UNNAMED_BYTES_MIN && is_like_password(value) && is_about_security(name))
                && value.parse::<f64>().is_err()
        }
        Hint::Related | Hint::None => false,
    };
    if !is_secret || value.len() < GUESSED_BYTES_MIN || is_reference(value) {
        return Vec::new();
    }
    let in_markup = [("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"), ("&amp;", "&")];
    let plain = in_markup.iter().fold(unescaped(value), |text, (entity, sign)| text.replace(entity, sign));
    vec![Secret::certain(name, value), Secret::certain(name, &plain)]
}

/// The values of the list, the map or the indented lines after a name, each with the most that the name can say about it.
fn members<'a>(before: &str, after: &'a str, extension: &str) -> Option<Vec<(Hint, &'a str)>> {
    let rest =
        after.trim_start_matches(['"', '\'', ' ']).strip_prefix([':', '='])?.trim_start_matches(BLANKS);
    let entries: Vec<&str> = if let Some(list) = rest.strip_prefix(['[', '{']) {
        list.split([']', '}'])
            .next()?
            .split(',')
            .filter(|it| it.contains(['"', '\'']) || rest.starts_with('[') && !is_source(extension))
            .collect()
    } else if rest.starts_with(['\r', '\n']) && !is_source(extension) {
        let indent = before.rsplit('\n').next()?.len();
        let is_within = |line: &&str| line.len() - line.trim_start_matches([' ', '-']).len() > indent;
        rest.lines().skip(1).take_while(is_within).collect()
    } else {
        return None;
    };
    // In a formatted string, braces hold an expression, as in `password={settings['password']}`.
    let is_scalar = matches!(entries[..], [only] if (!is_source(extension) || quoted(only.trim()).is_some()) && !only.contains(':') && !only.trim_start().starts_with('-'));
    let value = |entry: &'a str| {
        let entry = entry.trim().trim_start_matches("- ");
        let value =
            entry.split_once(": ").or(entry.split_once("\":")).map_or(entry, |(_, value)| value.trim());
        let (is_quoted, value) = (quoted(value).is_some(), quoted(value).or(value.split(" #").next())?);
        // A section such as `auth` or Compose's `secrets` also has names, paths and commands.
        let is_other = !is_like_password(value)
            || !is_quoted && value.contains([' ', ':', '['])
            || value.starts_with(['/', '.']);
        (is_scalar || !is_other).then_some((if is_scalar { Hint::Certain } else { Hint::Ambiguous }, value))
    };
    Some(entries.into_iter().filter_map(value).collect())
}

/// The strings that look like passwords in the rest of a statement, as in `getenv("PASSWORD") or "…"` and `auth=("admin", "…")`.
/// Only in a pair of user and password is a word with digits enough.
fn literals(after: &str, is_login: bool) -> impl Iterator<Item = &str> {
    let mut ends = after.match_indices('\n').map(|(at, _)| at);
    let end = ends.find(|at| !after[..*at].trim_end().ends_with(['(', '=', '\\'])).unwrap_or(after.len());
    let pieces = Vec::from_iter(after[..end].split(['"', '\'']));
    let inner = pieces.len().saturating_sub(2);
    let is_password = move |it: &&str| {
        it.starts_with(char::is_alphanumeric)
            && it.contains(char::is_alphabetic)
            && (has_all_classes(it) || is_random(it) || is_login && is_like_password(it))
            && !it.contains([' ', ',', ':', '(', ')', '[', '{', '%', '\\'])
    };
    pieces.into_iter().skip(1).take(inner).filter(is_password).filter(|it| it.len() >= UNNAMED_BYTES_MIN)
}

/// Whether a value has a long run of letters and digits that is no word.
fn is_random(value: &str) -> bool {
    let is_mixed = |part: &str| {
        part.contains(char::is_numeric) && part.contains(char::is_alphabetic) && !is_ordinary(part)
    };
    value.split(|c: char| !c.is_alphanumeric()).any(|part| part.len() >= UNNAMED_BYTES_MIN && is_mixed(part))
}

/// Whether a value is a path, or stands for a variable.
fn is_reference(value: &str) -> bool {
    let is_path = value.starts_with(['/', '.', '~']) && value.contains('/') && is_ordinary(&value[1..]);
    let is_variable = value.strip_prefix('$').is_some_and(|name| {
        name.starts_with(['{', '('])
            || is_ordinary(name) && (name == name.to_uppercase() || name == name.to_lowercase())
    });
    let is_template = value.starts_with('{')
        || value
            .split_once('{')
            .and_then(|(_, rest)| rest.split_once('}'))
            .is_some_and(|(name, _)| is_ordinary(name));
    is_path
        || is_variable
        || is_template
        || value.starts_with("%(")
        || value == "%s"
        || value.starts_with('<') && value.ends_with('>')
}

/// The value without quotes with which `text` begins, among others on its line.
fn word(text: &str) -> &str {
    text.split(|c: char| c.is_whitespace() || "\"',;&<}])".contains(c)).next().unwrap_or(text)
}

/// The value that is given to `name`, which stands between the texts `before` and `after`.
fn value_after<'a>((before, name, after): (&str, &str, &'a str), extension: &str) -> Option<&'a str> {
    if before.ends_with('<') {
        let (attributes, content) = after.split_once('>')?;
        let text = content
            .strip_prefix("<![CDATA[")
            .map_or_else(|| content.split('<').next(), |data| data.split("]]>").next());
        return named_value(attributes).or(text.filter(|_| content.contains(&format!("</{name}>"))));
    }
    let is_quoted = before.ends_with(['"', '\'']) && after.starts_with(['"', '\'']);
    let closed = if is_quoted { after[1..].trim_start_matches(']') } else { after };
    if let Some(value) = named_value(closed.strip_prefix("</name>").unwrap_or(closed)) {
        return Some(value);
    }
    let rest = closed.trim_start_matches(BLANKS);
    let lead = before.trim_end_matches([' ', '\t', '#', ';', '-']);
    let begins_line = lead.is_empty() || lead.ends_with(['\n', '\r']) || lead.ends_with("export");
    let is_flag = name.starts_with('-');
    // A comma follows the name in a list of arguments, in `getenv("PASSWORD", "default")` and in PHP's `define`.
    let takes_comma = is_flag
        || is_quoted && before[..before.len() - 1].ends_with('(') && !name.contains(char::is_lowercase);
    let mut signs = ["==", "=>", ":=", ":-", ": str =", ": string =", "||", "??", "=", ":"]
        .into_iter()
        .chain(takes_comma.then_some(","));
    let signed = signs.find_map(|sign| rest.strip_prefix(sign));
    let value = signed.unwrap_or(rest).trim_start_matches(BLANKS);
    if is_quoted && let Some(content) = rest.strip_prefix('>') {
        return content.split('<').next();
    } else if signed.is_none() && (rest.len() == closed.len() || is_quoted) || rest.starts_with("==") {
        return None;
    }
    let line = value.split(['\n', '\r']).next()?;
    if let Some(text) =
        ["\"\"\"", "'''"].iter().find_map(|mark| Some(value.strip_prefix(mark)?.split_once(mark)?.0))
    {
        return Some(text);
    } else if line.strip_prefix(['b', 'r', 'u']).unwrap_or(line).starts_with(['"', '\'']) {
        let string = line.strip_prefix(['b', 'r', 'u']).unwrap_or(line);
        // In `print("password: ", x, "…")` the mark ends a string.
        let marks = before
            .chars()
            .rev()
            .take(WINDOW)
            .take_while(|c| *c != '\n')
            .filter(|c| string.starts_with(*c))
            .count();
        return quoted(string).filter(|_| is_quoted || marks % 2 == 0);
    } else if is_source(extension) {
        // Only a connection string has a value without quotes there.
        let line_before = before.rsplit('\n').next()?;
        let is_in_string = ['"', '\''].iter().any(|mark| line_before.matches(*mark).count() % 2 == 1);
        return (is_in_string && after.starts_with('=')).then(|| word(&after[1..]));
    }
    let bare = line.split(" #").next()?.split(" ;").next()?.trim_end();
    let is_in_comment = before.chars().rev().take(WINDOW).take_while(|c| *c != '\n').any(|c| c == '#');
    let is_prose = signed.is_some()
        && rest.starts_with(": ")
        && is_ordinary(word(bare))
        && (is_in_comment && bare.contains(' ') || lead.ends_with(char::is_alphabetic) && !begins_line);
    match signed {
        _ if is_prose => None,
        Some(_) if ["|", "|-", "|+", ">", ">-"].contains(&bare) => Some(indented_block(&value[line.len()..])),
        Some(_) if begins_line && !is_flag && !["sh", "bash"].contains(&extension) => Some(bare),
        Some(_) => Some(word(bare)),
        None if is_flag => Some(word(bare)).filter(|it| !it.starts_with('-')),
        // Prose has such words too, so the value must end its line.
        None => Some(bare.trim_end_matches(';'))
            .filter(|it| !it.contains(' ') && (begins_line || !is_ordinary(it))),
    }
}

/// The value in `value="…"`, `value: …` or `<value>…</value>`, with which XML and Kubernetes follow a name.
fn named_value(text: &str) -> Option<&str> {
    let text = text.trim_start_matches([' ', '\t', '\r', '\n', ',', '"']);
    if let Some(content) = text.strip_prefix("<value>") {
        return content.split('<').next();
    }
    let value = ["value=", "value:", "value\":"].iter().find_map(|key| text.strip_prefix(key))?.trim_start();
    quoted(value).or(Some(word(value)))
}

/// The lines of a block in YAML. `text` begins with the line break before them.
fn indented_block(text: &str) -> &str {
    let text = text.trim_start_matches(['\r', '\n']);
    let indent = &text[..text.len() - text.trim_start_matches(BLANKS).len()];
    let lines = text.split_inclusive('\n').take_while(|line| !indent.is_empty() && line.starts_with(indent));
    &text[..lines.map(str::len).sum()]
}
