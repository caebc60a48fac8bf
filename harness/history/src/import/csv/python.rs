//! Lists, tuples and dictionaries as Python's `csv` writes them.

use std::str::Chars;

/// Whether a cell begins and ends as such a structure does.
pub(super) fn looks_so(cell: &str) -> bool {
    let is_tuple = cell.starts_with('(') && (cell.contains(", ") || cell.ends_with(",)"));
    (is_tuple || cell.starts_with(['[', '{'])) && cell.ends_with([')', ']', '}'])
}

/// The JSON of a cell such as `[('r', 'x', None)]`. One with other objects stays a text.
pub(super) fn as_json(cell: &str) -> Option<String> {
    const WORDS: [(&str, &str); 6] =
        [(",)", ")"), ("(", "["), (")", "]"), ("None", "null"), ("True", "true"), ("False", "false")];
    // In a cell of its own, such a text would be read as another value.
    let keeps_type =
        |text: &String| text.trim() == text && !text.is_empty() && !is_json(text) && as_json(text).is_none();
    let (mut json, mut rest) = (String::new(), Some(cell).filter(|it| looks_so(it))?);
    loop {
        let (outside, quoted) = rest.split_at(rest.find(['\'', '"']).unwrap_or(rest.len()));
        json += &WORDS.iter().fold(outside.to_owned(), |text, (python, json)| text.replace(python, json));
        let mut chars = quoted.chars();
        let Some(quote) = chars.next() else { return is_json(&json).then_some(json) };
        json += &super::quoted(&text(&mut chars, quote).filter(keeps_type)?);
        rest = chars.as_str();
    }
}

/// The rest of a text, up to its closing quote.
fn text(chars: &mut Chars<'_>, quote: char) -> Option<String> {
    let mut text = String::new();
    loop {
        text.push(match chars.next()? {
            '\\' => match chars.next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                same @ ('\\' | '\'' | '"') => same,
                _ => return None,
            },
            end if end == quote => return Some(text),
            other => other,
        });
    }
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
        assert_eq!(as_json(r#"["O'Neil", 'a\'"\nb']"#).unwrap(), r#"["O'Neil", "a'\"\nb"]"#);
        for text in [
            "['4', 'a']",
            "['']",
            "['a ']",
            "['(1, 5)']",
            "(1)",
            "(1,2)",
            "[b'x']",
            "[it's]",
            "None",
            "(1, 2)(3, 4)",
        ] {
            assert_eq!(as_json(text), None, "{text}");
        }
    }
}
