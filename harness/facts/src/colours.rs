//! Terminal colours in the output of programs, which would hide its words from every search.

/// What follows the escape sequence at the start of `piece`, which lacks its first character. ECMA-48 gives each sequence parameters
/// and a final character.
fn after_sequence(piece: &str) -> &str {
    let (rest, finals) = match piece.strip_prefix('[') {
        Some(rest) => (rest.trim_start_matches(|c| ('0'..='?').contains(&c)), '@'..='~'),
        // These choose a set of characters, as `tput sgr0` does.
        None if piece.starts_with(['(', ')']) => (&piece[1..], '0'..='~'),
        None => return piece,
    };
    rest.strip_prefix(|c| finals.contains(&c)).unwrap_or(rest)
}

/// The text without the escape sequences for colours and the cursor.
pub fn without_colours(text: &str) -> String {
    let mut pieces = text.split('\u{1b}');
    let first = pieces.next().unwrap_or_default().to_owned();
    pieces.fold(first, |mut plain, piece| {
        let rest = after_sequence(piece);
        plain.extend((rest.len() == piece.len()).then_some('\u{1b}'));
        plain + rest
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_form_of_a_colour_goes_and_other_escapes_stay() {
        let text = "\x1b[1;31mFATAL\x1b(B\x1b[m: term \x1b[38:5:196m7\x1b[?25h\x1b]0;\x1b[3";
        assert_eq!(super::without_colours(text), "FATAL: term 7\x1b]0;");
    }
}
