//! Recovers the details of anomalies that were stored without them. The sentences here are those in stored results, so
//! they stay as they are when a check changes its words.

/// The line of a log that shows a panic.
pub(super) fn panic_line(explanation: &str) -> &str {
    let line = explanation.split_once("shows a panic: ").map_or(explanation, |(_, line)| line);
    line.rsplit_once(" (and ").filter(|(_, more)| more.ends_with("same file)")).map_or(line, |(line, _)| line)
}

/// The last lines of the log of a program that has ended.
pub(super) fn log_end(explanation: &str) -> &str {
    explanation.split_once("Its log ends:\n").map_or("", |(_, log)| log)
}

/// What the probe of the first node that did not recover last said.
pub(super) fn first_refusal(explanation: &str) -> Option<&str> {
    let (_, nodes) = explanation.split_once("not every node has recovered: ")?;
    Some(nodes.split("; ").next()?.split_once(": ")?.1)
}
