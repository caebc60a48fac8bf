//! Takes secrets out of a system that is to be stored, and puts them back for the engine.
//!
//! Each is replaced with `<secret NAME>`. That can be undone exactly, so hiding too much does no harm.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::Secret;

/// What a placeholder begins with.
pub const OPEN: &str = "<secret ";
pub(crate) const CLOSE: char = '>';
/// A shorter value from a file of variables, such as `1` or `db`, is hidden only where it is a whole word.
const WORD_CHARS_MAX: usize = 5;

impl Secret {
    fn is_at(&self, text: &str, at: usize) -> bool {
        let Some(after) = text[at..].strip_prefix(&self.value) else { return false };
        // A secret is hidden within a longer word too, as in `-pPASSWORD`.
        self.is_sensitive()
            || self.value.len() > WORD_CHARS_MAX
            || !text[..at].ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
    }
}

/// Replaces these secrets in a system. Returns their values by name.
pub fn hide(json: &mut Json, mut secrets: Vec<Secret>) -> BTreeMap<String, String> {
    // A text that looks like a replacement is replaced itself, so that it comes back as it was.
    secrets.push(Secret::certain("marker", OPEN));
    secrets.retain(|secret| !secret.value.is_empty());
    secrets.sort_by_key(|secret| Reverse(secret.value.len()));
    let mut hidden = BTreeMap::new();
    for_each_text(json, &mut |text| {
        let (mut out, mut at) = (String::new(), 0);
        while let Some(next) = text[at..].chars().next() {
            let Some(secret) = secrets.iter().find(|secret| secret.is_at(text, at)) else {
                out.push(next);
                at += next.len_utf8();
                continue;
            };
            // Services can give one variable different values.
            let mut name = secret.label.clone();
            while *hidden.entry(name.clone()).or_insert_with(|| secret.value.clone()) != secret.value {
                name.push('\'');
            }
            out.push_str(&format!("{OPEN}{name}{CLOSE}"));
            at += secret.value.len();
        }
        *text = out;
    });
    hidden
}

/// Undoes [`hide`].
pub fn reveal(json: &mut Json, hidden: &BTreeMap<&str, &str>) {
    for_each_text(json, &mut |text| {
        let mut pieces = text.split(OPEN);
        let first = pieces.next().unwrap_or_default();
        let revealed = pieces.flat_map(|piece| {
            let (name, rest) = piece.split_once(CLOSE).unwrap_or((piece, ""));
            [hidden.get(name).copied().unwrap_or(name), rest]
        });
        *text = [first].into_iter().chain(revealed).collect();
    });
}

pub fn for_each_text(json: &mut Json, change: &mut dyn FnMut(&mut String)) {
    match json {
        Json::String(text) => change(text),
        Json::Array(items) => items.iter_mut().for_each(|item| for_each_text(item, change)),
        Json::Object(entries) => entries.values_mut().for_each(|value| for_each_text(value, change)),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn secrets_are_hidden_wherever_they_stand_and_come_back() {
        let whole = json!({
            "command": ["mysql -pabc --db=db1 db", "redis://me:p@ss@host/0", "<secret PW> ä"],
            "urls": ["jdbc:pg://h/d?user=a&password=in-query&x=1", "host=db password='in-dsn'", "pg://a:with/slash@h/d"],
            "a": {"env": {"API_TOKEN": ["t0k", {"placeholder": "name"}], "MODE": ["fast"]}},
            "b": {"env": {"API_TOKEN": ["other"]}, "args": [["NPM_TOKEN", "npm-1"]]},
        });
        let mut json = whole.clone();
        let hidden = hide(
            &mut json,
            [
                vec![Secret::variable("DB_PASSWORD", "abc"), Secret::variable("HOST", "db")],
                crate::find::in_json(&whole),
            ]
            .concat(),
        );
        assert_eq!(
            json["command"],
            json!([
                "mysql -p<secret DB_PASSWORD> --<secret HOST>=db1 <secret HOST>",
                "redis://me:<secret password>@host/0",
                "<secret marker>PW> ä"
            ])
        );
        let text = json.to_string();
        assert!(
            ["t0k", "other", "npm-1", "in-query", "in-dsn", "with/slash"]
                .iter()
                .all(|secret| !text.contains(secret)),
            "{text}"
        );
        assert!(text.contains("fast") && text.contains("\"name\""), "{text}");
        reveal(&mut json, &hidden.iter().map(|(name, value)| (&**name, &**value)).collect());
        assert_eq!(json, whole);
    }
}
