//! Finds the placeholders in a text, `{address}`.
//!
//! Only a word in braces is one, so JSON, `awk '{print $1}'` and `${HOME}` stand as they are. A word that is meant
//! literally is written `{{word}}`.

/// A part of a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    Text(&'a str),
    Placeholder(&'a str),
}

/// Splits a text. `is_word` says what can be the name of a placeholder.
pub fn pieces(text: &str, is_word: fn(&str) -> bool) -> Vec<Piece<'_>> {
    let (mut pieces, mut from, mut at) = (Vec::new(), 0, 0);
    while let Some(open) = text[at..].find('{').map(|open| at + open) {
        let depth = if text[open..].starts_with("{{") { 2 } else { 1 };
        let inner = text[open + depth..].split_once(&"}}"[..depth]);
        let Some((word, _)) = inner.filter(|(word, _)| is_word(word)) else {
            at = open + 1;
            continue;
        };
        at = open + word.len() + 2 * depth;
        if depth == 2 {
            pieces.extend([&text[from..open], &text[open + 1..at - 1]].map(Piece::Text));
            from = at;
        } else if !text[..open].ends_with('$') {
            pieces.extend([Piece::Text(&text[from..open]), Piece::Placeholder(word)]);
            from = at;
        }
    }
    pieces.push(Piece::Text(&text[from..]));
    pieces
}
