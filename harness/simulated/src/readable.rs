//! The readable part of a message in any protocol.

/// A byte after a zero is taken for a length if it exceeds that of the text after it by at most this much.
const FRAME: usize = 5;
/// A message is text if this share of it is printable.
const PRINTABLE: f64 = 0.4;

/// Whether a message is worth quoting. Random bytes are printable nearly as often, but are not UTF-8.
pub(crate) fn is_text(head: &[u8]) -> bool {
    let printable = head.iter().filter(|byte| byte.is_ascii_graphic() || **byte == b' ').count();
    let invalid: usize = head.utf8_chunks().map(|it| it.invalid().len()).sum();
    let is_tls = matches!(head, [20..=23, 3, 1..=4, ..]);
    printable as f64 >= PRINTABLE * head.len() as f64 && 4 * invalid <= head.len() && !is_tls
}

/// The text in the beginning of a message, with a space for each other byte. Characters stay as they are, so that a secret
/// can be masked. For the same reason the last word is left out if the message `is_cut`.
pub(crate) fn text_of(head: &[u8], is_cut: bool) -> String {
    let mut bytes = head.to_vec();
    for at in (1..head.len()).filter(|at| head[at - 1] == 0 && head[*at] != 0) {
        let text = head[at + 1..].iter().take_while(|byte| **byte != 0).count();
        if usize::from(head[at]).checked_sub(text).is_some_and(|more| more <= FRAME) {
            bytes[at] = 0;
        }
    }
    let is_other = |c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER;
    let text = String::from_utf8_lossy(&bytes).replace(is_other, " ");
    if is_cut { text.rsplit_once(' ').unwrap_or_default().0 } else { &text }.trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::text_of;

    #[test]
    fn a_length_is_no_letter() {
        let query = "select id, key from outbox order by id limit 100";
        assert_eq!(text_of(format!("Q\0\0\x005{query}\0").as_bytes(), false), format!("Q    {query}"));
        assert_eq!(text_of(b"\0select 1\0", false), "select 1");
    }

    #[test]
    fn a_secret_stays_whole_or_is_left_out() {
        assert_eq!(text_of("AUTH pä  ss\r\n".as_bytes(), false), "AUTH pä  ss");
        assert_eq!(text_of(b"AUTH hunter", true), "AUTH");
    }
}
