//! Lists, tuples and dictionaries as Python's `csv` writes them.

/// The JSON of a cell such as `[('r', 'x', None)]`. One with escapes or other objects stays a text.
pub(super) fn as_json(cell: &str) -> Option<String> {
    let is_tuple = cell.starts_with('(') && (cell.contains(", ") || cell.ends_with(",)"));
    if !is_tuple && !cell.starts_with(['[', '{']) || cell.contains(['"', '\\']) {
        return None;
    }
    // In a cell of its own, such a text would be read as another value.
    let changes_type =
        |text: &str| text.trim() != text || text.is_empty() || is_json(text) || as_json(text).is_some();
    if cell.split('\'').skip(1).step_by(2).any(changes_type) {
        return None;
    }
    let words = [(",)", ")"), ("(", "["), (")", "]"), ("None", "null"), ("True", "true"), ("False", "false")];
    let piece = |(at, text): (usize, &str)| match at % 2 {
        0 => words.iter().fold(text.to_owned(), |text, (python, json)| text.replace(python, json)),
        _ => text.to_owned(),
    };
    let json = Vec::from_iter(cell.split('\'').enumerate().map(piece)).join("\"");
    is_json(&json).then_some(json)
}

pub(super) fn is_json(text: &str) -> bool {
    serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok()
}

#[cfg(test)]
mod tests {
    use super::as_json;

    #[test]
    fn only_what_stands_outside_of_texts_is_translated() {
        assert_eq!(as_json("[('r', '(None)', None), (1,)]").unwrap(), r#"[["r", "(None)", null], [1]]"#);
        assert_eq!(as_json("{'ok': True}").unwrap(), r#"{"ok": true}"#);
        for text in
            ["['4', 'a']", "['']", "['(1, 5)']", "(1)", "(1,2)", "[b'x']", "[it's]", "None", "(1, 2)(3, 4)"]
        {
            assert_eq!(as_json(text), None, "{text}");
        }
    }
}
