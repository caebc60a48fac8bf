//! Quotes the output of commands in error messages. The end is always kept, because it usually names the cause.

use squall_cluster::Output;

/// Lines that are kept at each end of a long stream.
const LINES: usize = 40;
/// Characters that are kept at each end of a long line.
const CHARS: usize = 500;

/// Collapses text to one line. The middle of a long text is left out.
pub(super) fn one_line(text: &str) -> String {
    shortened(&text.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// The output of a failed command, to follow a colon: a single line directly, several lines indented below it.
pub(super) fn all_lines(output: &Output) -> String {
    let lines: Vec<String> = [&output.stdout, &output.stderr].into_iter().flat_map(|s| lines(s)).collect();
    match &lines[..] {
        [] => " no output".to_owned(),
        [only] => format!(" {only}"),
        _ => lines.iter().flat_map(|line| ["\n    ", line]).collect(),
    }
}

/// The last few lines of each stream.
pub(super) fn end_of(streams: &[&[u8]]) -> String {
    const END_LINES: usize = 12;
    const END_CHARS: usize = 800;
    let end = |stream: &&[u8]| {
        let lines = lines(stream);
        let end = lines[lines.len().saturating_sub(END_LINES)..].join("\n");
        Some(tail(&end, END_CHARS)).filter(|end| !end.is_empty())
    };
    streams.iter().filter_map(end).collect::<Vec<_>>().join("\n")
}

/// The end of a text as one line of at most `limit` characters.
pub(super) fn last_chars(text: &str, limit: usize) -> String {
    tail(&text.split_whitespace().collect::<Vec<_>>().join(" "), limit)
}

fn tail(text: &str, limit: usize) -> String {
    match text.char_indices().nth_back(limit - 1) {
        Some((at, _)) if at > 0 => format!("…{}", &text[at..]),
        _ => text.to_owned(),
    }
}

/// The lines of one stream. Of the middle of a long one, only the first line that mentions an error is kept.
fn lines(stream: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(stream);
    let all: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let is_error =
        |line: &&str| ["error", "fatal", "exception"].iter().any(|w| line.to_lowercase().contains(w));
    let first_error = all.iter().skip(LINES).position(is_error).map(|at| at + LINES);
    let (mut kept, mut skipped) = (Vec::new(), 0);
    for (at, line) in all.iter().enumerate() {
        if at >= LINES && at + LINES < all.len() && Some(at) != first_error {
            skipped += 1;
            continue;
        }
        if skipped > 0 {
            kept.push(format!("[{} lines left out]", std::mem::take(&mut skipped)));
        }
        kept.push(shortened(&line.replace('\t', " ")));
    }
    kept
}

fn shortened(line: &str) -> String {
    let chars: Vec<char> = line.chars().filter(|c| !c.is_control()).collect();
    if chars.len() <= 2 * CHARS {
        return chars.into_iter().collect();
    }
    chars[..CHARS].iter().chain(&[' ', '…', ' ']).chain(&chars[chars.len() - CHARS..]).collect()
}

#[cfg(test)]
mod tests {
    use squall_cluster::Exit;

    use super::*;

    #[test]
    fn long_output_keeps_its_ends_and_its_first_error() {
        let line =
            |n: usize| if n == 500 { "ERROR: no such table\n".to_owned() } else { format!("step {n}\n") };
        let stdout = (0..1000).map(line).collect::<String>().into_bytes();
        let quoted = all_lines(&Output { exit: Exit::Code(1), stdout, stderr: b"gave up\n".to_vec() });
        let middle = "step 39\n    [460 lines left out]\n    ERROR: no such table\n    [459 lines left out]\n    step 960";
        assert!(quoted.starts_with("\n    step 0\n") && quoted.contains(middle), "{quoted}");
        assert!(quoted.ends_with("step 999\n    gave up"), "{quoted}");
        let line = one_line(&format!("Traceback\n{}\nKeyError: 'port'\n", "é ".repeat(5000)));
        assert!(line.starts_with("Traceback é") && line.ends_with("KeyError: 'port'"), "{line}");
        assert_eq!(line.chars().count(), 2 * CHARS + 3);
    }
}
