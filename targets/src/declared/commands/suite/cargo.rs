//! What `cargo test` prints about the cases that have passed. It does so with `--show-output`, which squall's reporter adds.

/// The lines without that part, whose sections look like those of failures.
pub(super) fn without_successes<'a>(lines: &[&'a str]) -> Vec<&'a str> {
    let (mut kept, mut part) = (Vec::new(), "");
    let end = lines.iter().rposition(|line| line.starts_with("test result: ")).unwrap_or(0);
    for (at, line) in lines.iter().copied().enumerate() {
        part = match line {
            "successes:" if part.is_empty() && at < end => line,
            "failures:" => line,
            _ if line.starts_with("test result: ") => "",
            _ => part,
        };
        kept.extend((part != "successes:").then_some(line));
    }
    kept
}

/// Whether the standard harness has run without that flag.
pub(in crate::declared::commands) fn hides_successes(output: &str) -> bool {
    let has_passes =
        |line: &str| line.strip_prefix("test result: ok. ").is_some_and(|it| !it.starts_with("0 "));
    output.lines().any(has_passes) && !output.lines().any(|line| line == "successes:")
}

/// Whether a passing case was meant to panic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::declared::commands) enum Intent {
    /// It is marked with `should_panic`.
    Declared,
    /// `--quiet` does not show the mark.
    Possible,
}

/// `None` unless the `report` is of a case's own thread. An unmarked case may have lost that panic in a task of its runtime.
pub(in crate::declared::commands) fn intent(report: &str, output: &str) -> Option<Intent> {
    let (name, _) = report.lines().next()?.split_once("thread '")?.1.split_once("' ")?;
    let has = |text: String| output.contains(&text);
    if has(format!("test {name} - should panic ... ")) {
        Some(Intent::Declared)
    } else {
        (has(format!("---- {name} stdout ----")) && !has(format!("test {name} ... ")))
            .then_some(Intent::Possible)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{State, read};

    #[test]
    fn what_a_passing_case_prints_is_no_failure() {
        let output = "test a ... ok\ntest b ... FAILED\ntest c ... FAILED\n\n\
            successes:\n\n---- a stdout ----\nhello\n\nsuccesses:\n    a\n\n\
            failures:\n\n---- b stdout ----\nsuccesses:\n\n---- c stdout ----\nlost\n\nfailures:\n    b\n    c\n\n\
            test result: FAILED. 1 passed; 2 failed\n";
        let cases = read(output.repeat(2).as_bytes(), &[]).0;
        let cases = Vec::from_iter(cases.iter().map(|it| (&*it.name, it.state == State::Passed)));
        assert_eq!(cases, [("a", true), ("a", true), ("b", false), ("c", false)]);
    }
}
