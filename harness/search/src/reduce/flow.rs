//! YAML on one line, as people write short values.

use serde_json::Value as Json;

/// Words that some version of YAML reads as something else than text.
const RESERVED: [&str; 9] = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];

pub(super) fn flow(value: &Json) -> String {
    match value {
        Json::Array(items) => format!("[{}]", items.iter().map(flow).collect::<Vec<_>>().join(", ")),
        Json::Object(map) => pairs(map.iter().map(|(key, value)| (&**key, value))),
        Json::String(text) if is_plain(text) && !RESERVED.contains(&&*text.to_lowercase()) => text.clone(),
        other => other.to_string(),
    }
}

/// A map with its keys in this order.
pub(super) fn pairs<'a>(pairs: impl Iterator<Item = (&'a str, &'a Json)>) -> String {
    let pair = |(key, value): (&str, &Json)| {
        format!("{}: {}", if key == "on" { key.to_owned() } else { flow(&key.into()) }, flow(value))
    };
    format!("{{{}}}", pairs.map(pair).collect::<Vec<_>>().join(", "))
}

fn is_plain(text: &str) -> bool {
    let is_duration = ["s", "ms", "us"].contains(&text.trim_start_matches(|c: char| c.is_ascii_digit()));
    let begins = text.starts_with(|c: char| c.is_ascii_alphabetic() || c == '/') || text.starts_with("./");
    is_duration
        || begins
            && !text.ends_with(' ')
            && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./ ".contains(c))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_text_is_read_back_as_it_was() {
        let texts = [
            "no", "Null", "1", "1e3", "0x1f", "a, b", "a: b", "#x", "a #b", "", " a", "é\n\"", "*.wal",
            "5ms", "/a b",
        ];
        let value = json!({"on": texts, "a,b": {"yes": 0.5, "n1": [true, null]}});
        assert_eq!(serde_yaml::from_str::<Json>(&flow(&value)).unwrap(), value);
        assert_eq!(flow(&json!({"at": "5ms", "on": ["n1"]})), "{at: 5ms, on: [n1]}");
    }
}
