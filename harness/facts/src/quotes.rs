//! Shortens what programs have printed. Secrets are masked later, so each cut must leave a `…`, beside which the mask looks for a part
//! of one.

/// The first `chars` characters of a text.
pub fn first_chars(text: &str, chars: usize) -> String {
    text.char_indices().nth(chars).map_or_else(|| text.to_owned(), |(at, _)| format!("{}…", &text[..at]))
}

/// The whole words at the start of a line, as far as they fit into a warning.
pub fn first_words(line: &str) -> String {
    const CHARS: usize = 300;
    match line.char_indices().nth(CHARS) {
        Some((at, _)) => format!("{} …", line[..at].rsplit_once(' ').map_or("", |(words, _)| words)),
        None => line.to_owned(),
    }
}
