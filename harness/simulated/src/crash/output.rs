//! Notices a writer whose lines wait in a buffer. The verifier then learns too late what was acknowledged.

use super::tape::Tape;

/// So many lines in one call are suspect.
const LINES_MIN: usize = 3;
/// The smallest buffer of a C library.
const BUFFER_MIN: usize = 1024;
/// No batch of so many lines needs a flush for every second one.
const LONG_BATCH: usize = 16;
/// The most flushes that one commit takes, as for a journal, its header, the data and a folder.
const FLUSHES_OF_COMMIT: usize = 4;

fn lines(bytes: &[u8]) -> usize {
    bytes.iter().filter(|byte| **byte == b'\n').count()
}

/// A store that commits in batches may print each in one call, or all lines of its only batch one by one.
pub(super) fn is_late(tape: &Tape) -> bool {
    let flushes =
        |from: usize, to: usize| tape.events[from..to].iter().filter(|event| event.is_flush()).count();
    let (all, mut before, mut batches) = (lines(&tape.output), (0, 0), 0);
    let follows_all_changes = all >= LINES_MIN
        && flushes(0, tape.events.len()) != 1
        && tape.events.iter().all(|event| event.printed == 0);
    follows_all_changes
        || tape.prints.iter().any(|&(point, end)| {
            let (previous, start) = std::mem::replace(&mut before, (point, end));
            let text = tape.output.get(start as usize..end as usize).unwrap_or_default();
            let count = lines(text);
            // The last print may be that of a buffer at the exit, unless others have followed their commits.
            let is_batch = count < all
                && (1..=FLUSHES_OF_COMMIT).contains(&flushes(previous, point))
                && (flushes(point, tape.events.len()) > 0 || batches >= 2);
            batches += usize::from(count > 0 && flushes(previous, point) > 0);
            let is_most = 2 * count > all && !is_batch;
            let is_cut =
                text.len() >= BUFFER_MIN && !text.ends_with(b"\n") && (end as usize) < tape.output.len();
            let spans_commits = count >= LONG_BATCH && 2 * flushes(previous, point) >= count;
            count >= LINES_MIN && point > previous && (is_most || is_cut || spans_commits)
        })
}
