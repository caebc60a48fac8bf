//! Reads files such as `.env`. Shells and libraries disagree about quotes and comments, so each reading of a value is kept.

use crate::Secret;
use crate::secret::{BYTES_MIN, UNNAMED_BYTES_MIN};

/// The values of `NAME=value`, `export NAME="several lines"` and `NAME: value`.
pub fn variables(text: &str) -> Vec<Secret> {
    let (mut all, mut rest) = (Vec::new(), text.trim_start());
    while !rest.is_empty() {
        let line = rest.split(['\n', '\r']).next().unwrap_or(rest);
        let mut length = line.len();
        if let Some((name, after)) = line.split_once(['=', ':']).filter(|_| !line.starts_with('#')) {
            let start = line.len() - after.trim_start().len();
            let bare = after.split(" #").flat_map(|it| it.split("\t#")).next().unwrap_or(after).trim();
            let mut readings = match quoted(&rest[start..]) {
                Some(value) => {
                    // A quote that is left open by mistake must not hide the variables after it.
                    let is_closed =
                        rest[start + value.len() + 2..].chars().next().is_none_or(char::is_whitespace);
                    length = if is_closed { length.max(start + value.len() + 2) } else { length };
                    let joined = if is_closed {
                        String::new()
                    } else {
                        bare.replace(r"'\''", "'").trim_matches(['"', '\'']).to_owned()
                    };
                    vec![value.to_owned(), unescaped(value), joined]
                }
                None => {
                    // For Node.js a comment needs no space before it.
                    let before_sign = bare
                        .split_once('#')
                        .map(|(value, _)| value)
                        .filter(|it| it.len() >= UNNAMED_BYTES_MIN);
                    vec![
                        bare.to_owned(),
                        unescaped(bare.trim_start_matches(['"', '\''])),
                        before_sign.unwrap_or_default().to_owned(),
                    ]
                }
            };
            readings.dedup();
            all.extend(
                readings
                    .iter()
                    .filter(|it| it.len() >= BYTES_MIN)
                    .map(|value| Secret::variable(name.trim(), value)),
            );
        }
        rest = rest[length..].trim_start();
    }
    all
}

/// The contents of the string with which `text` begins.
pub(super) fn quoted(text: &str) -> Option<&str> {
    let mark = text.chars().next().filter(|it| "\"'`".contains(*it))?;
    let mut is_escaped = false;
    let end = text[1..].find(|c| {
        let ends = c == mark && !is_escaped;
        is_escaped = c == '\\' && !is_escaped;
        ends
    })?;
    Some(&text[1..=end])
}

/// The value of a string with backslashes.
pub(super) fn unescaped(text: &str) -> String {
    serde_json::from_str(&format!("\"{text}\"")).unwrap_or_else(|_| {
        let part = |part: &str| part.replace(r"\n", "\n").replace('\\', "");
        Vec::from_iter(text.split(r"\\").map(part)).join("\\")
    })
}
