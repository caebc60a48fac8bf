//! Finds the panics and exceptions in the output of a program that went on, such as those of its threads and children.

use std::borrow::Cow;

use squall_facts::details::{LoggedError, Uncaught, Victim};

use super::uncaught::{TRACEBACK, go, is_from_top, judged, node, python_at, rust};

/// A report is read up to this length.
const REPORT_BYTES: usize = 32 << 10;

/// The errors in `output`, in their order.
pub(in crate::declared) fn logged_errors(output: &str) -> Vec<LoggedError> {
    if !output.contains('\u{1b}') {
        return plain_errors(output);
    }
    // Where each line begins without its colours and with them. A report takes whole lines.
    let (mut plain, mut starts) = (String::new(), vec![(0, 0)]);
    for line in output.split_inclusive('\n') {
        plain += &super::without_colours(line);
        starts.push((plain.len(), starts[starts.len() - 1].1 + line.len()));
    }
    let mut all = plain_errors(&plain);
    for LoggedError { span, .. } in &mut all {
        let first = starts.partition_point(|(at, _)| *at <= span.start) - 1;
        *span = starts[first].1..starts[starts.partition_point(|(at, _)| *at < span.end).max(first)].1;
    }
    all
}

fn plain_errors(output: &str) -> Vec<LoggedError> {
    let (mut all, mut start) = (Vec::<LoggedError>::new(), 0);
    for line in output.split_inclusive('\n') {
        if all.last().is_none_or(|last| last.span.end <= start)
            && let Some(report) = report_at(output, start, line)
        {
            // The last line of Node.js shows that the trace before it was not handled.
            while all.pop_if(|it| it.span.start >= report.span.start).is_some() {}
            all.push(report);
        }
        start += line.len();
    }
    all
}

/// The report that this line of `output` begins, or for Node.js ends.
fn report_at(output: &str, start: usize, line: &str) -> Option<LoggedError> {
    let boundary = |from| (from..=output.len()).find(|at| output.is_char_boundary(*at));
    let before = &output[boundary(start.saturating_sub(REPORT_BYTES))?..start];
    let rest = &output[start..boundary(output.len().min(start + REPORT_BYTES))?];
    let found = |length: usize, ended, error: Option<Uncaught>| {
        Some(LoggedError { span: start..start + length, ended, error: error? })
    };
    let thread = || {
        if line.contains("'main'") || line.contains("\"main\"") { Victim::Process } else { Victim::Thread }
    };
    if let Some((lead, _)) = line.split_once(TRACEBACK) {
        let (length, (message, causes), is_whole) = python(rest, lead)?;
        // The reports of several threads may be mixed.
        let message = std::iter::once(&*message).chain(rest.lines()).find(|it| names_class(it))?;
        found(length, python_victim(before, is_whole), judged(message, &causes))
    } else if let Some((_, named)) = line.split_once("Exception in thread \"") {
        let (length, causes) = trace(rest).unwrap_or((line.len(), Vec::new()));
        found(
            length,
            thread(),
            judged(named.rsplit("Exception in thread \"").next()?.split_once("\" ")?.1, &causes),
        )
    } else if line.contains("thread '") && line.contains(" panicked at ") {
        let length = rest.split_inclusive('\n').take(2).map(str::len).sum();
        found(length, thread(), judged(&rust(&rest[..length])?, &[]))
    } else if line.starts_with("panic: ") || line.starts_with("fatal error: ") {
        let (head, _) = rest.split_once("\n\ngoroutine ")?;
        let is_report = head.lines().count() < 200;
        let report = rest.get(..head.len() + "\n\ngoroutine ".len()).filter(|_| is_report)?;
        found(head.len(), Victim::Process, judged(&go(report)?, &[]))
    } else if let Some((_, served)) = line.split_once("http: panic serving ") {
        found(line.len(), Victim::Nothing, judged(served.split_once(": ")?.1, &[]))
    } else if line.starts_with("Node.js v")
        && line.split_whitespace().count() == 2
        && before.ends_with("\n\n")
    {
        let own = before.rfind("\nNode.js v").unwrap_or(0);
        let from = before[own..].rfind("^\n").or_else(|| before[own..].trim_end().rfind("\n\n"))?;
        let span = start - before.len() + own + from..start + line.len();
        let (message, causes) = node(&output[span.clone()])?;
        Some(LoggedError { span, ended: Victim::Process, error: judged(&message, &causes)? })
    } else if let Some((margin, _)) = line.split_once("panic: ").or_else(|| line.split_once("Node.js v"))
        && !margin.is_empty()
        && line.len() < REPORT_BYTES
    {
        let before = behind_margin(before, margin);
        let plain = before.clone() + &behind_margin(rest, margin);
        let report = report_at(&plain, before.len(), &line[margin.len()..])?;
        found(line.len(), report.ended, Some(report.error))
    } else if reports_signal(line.trim_end()) {
        // A simulation reports a node's crashed child itself, and knows whether a fault excuses it.
        found(line.len(), Victim::Nothing, judged(line, &[]))
    } else if line.starts_with("AssertionError") {
        // Its trace may be cut off.
        found(trace(rest).map_or(line.len(), |it| it.0), Victim::Nothing, judged(line, &[]))
    } else if line.starts_with("  File \"") {
        let frames = leading(rest, |it| it.starts_with(' ')).len();
        let message = rest[frames..].lines().next().filter(|it| names_class(it))?;
        // A script that cannot be compiled has no heading.
        let ended = if line.contains(", in ") { Victim::Nothing } else { Victim::Process };
        found(frames + message.len(), ended, judged(message, &[]))
    } else if (line.contains("Error") || line.contains("Exception")) && !is_frame(line) {
        let (length, causes) = trace(rest)?;
        found(length, Victim::Nothing, judged(line.trim(), &causes))
    } else {
        None
    }
}

/// Whether a line begins with the class of an exception, as Python prints it.
fn names_class(line: &str) -> bool {
    let class = line.split([':', '\n']).next().unwrap_or(line);
    let class = class.split_once(" in ").filter(|it| !it.1.contains(' ')).map_or(class, |it| it.0).trim_end();
    class.starts_with(|c: char| c.is_alphabetic() || c == '_')
        && class.chars().all(|c| c.is_alphanumeric() || "_.<>".contains(c))
}

/// Whether a shell says that a program has crashed. Bash puts the place before that, and the command after it.
pub(in crate::declared) fn reports_signal(line: &str) -> bool {
    ["Segmentation fault", "Aborted", "Bus error", "Illegal instruction", "Floating point exception"]
        .iter()
        .any(|name| {
            line.trim_end_matches(" (core dumped)") == *name
                || line
                    .split_once(name)
                    .is_some_and(|(place, rest)| place.contains(": line ") && rest.starts_with("  "))
        })
}

/// The lines of a text that have a margin, without it.
fn behind_margin(text: &str, margin: &str) -> String {
    text.lines()
        .filter_map(|it| it.get(margin.len()..).or((it.len() + 1 == margin.len()).then_some("")))
        .flat_map(|it| [it, "\n"])
        .collect()
}

fn is_frame(line: &str) -> bool {
    line.starts_with("\tat ") || line.starts_with("    at ")
}

/// The length of the error of Java or JavaScript at the start of a text, and its causes. Its message may have several lines.
fn trace(text: &str) -> Option<(usize, Vec<String>)> {
    const HEAD_LINES: usize = 12;
    let mut lines = 0;
    let head = leading(text, |it| {
        lines += 1;
        lines == 1
            || lines < HEAD_LINES && !is_frame(it) && !it.contains("Error") && !it.contains("Exception")
    });
    let frames =
        leading(&text[head.len()..], |it| it.starts_with(['\t', ' ']) || it.starts_with("Caused by: "));
    let causes = frames.lines().filter(|it| !it.trim_start().starts_with("at "));
    is_frame(frames).then(|| (head.len() + frames.len(), causes.map(str::to_owned).collect()))
}

/// The first lines of a text, as long as they belong.
fn leading(text: &str, mut belongs: impl FnMut(&str) -> bool) -> &str {
    &text[..text.split_inclusive('\n').take_while(|line| belongs(line)).map(str::len).sum()]
}

/// The length of the report at the start of a text, its exception with the causes, and whether that has reached the top of its
/// program. `lead` precedes its heading. A test runner or a supervisor may put as much before every line.
fn python(text: &str, lead: &str) -> Option<(usize, (String, Vec<String>), bool)> {
    let margin = lead.trim_end_matches("  + Exception Group ");
    let has_margin = !margin.is_empty()
        && text
            .lines()
            .nth(1)?
            .get(margin.len()..)
            .is_some_and(|it| it.starts_with("  File ") || it.starts_with("  | "));
    let plain: Cow<'_, str> = match has_margin {
        true => text
            .split_inclusive('\n')
            .map(|line| line.get(margin.len()..).filter(|it| !it.is_empty()).unwrap_or("\n"))
            .collect(),
        false => text.into(),
    };
    let (chain, last) = python_chain(&plain)?;
    let length = text.split_inclusive('\n').take(chain.lines().count()).map(str::len).sum();
    Some((length, python_at(chain, last)?, is_from_top(&chain[last..])))
}

/// The traceback at the start of a text with those of the exceptions that it has led to, and where the last of them begins.
fn python_chain(text: &str) -> Option<(&str, usize)> {
    const LINKS: [&str; 2] =
        ["\nThe above exception was the direct cause", "\nDuring handling of the above exception"];
    let mut start = text.find(TRACEBACK)?;
    loop {
        // The heading is not indented. Nor is the exception, unless it is a group.
        let (most, mut unindented) = (if text[..start].ends_with("Group ") { 1 } else { 2 }, 0);
        let end = start
            + leading(&text[start..], |line| {
                let has_ended = unindented == 2 || line.trim().is_empty();
                unindented += usize::from(!line.starts_with(' '));
                unindented <= most && !has_ended && !line.starts_with("  + Exception Group ")
            })
            .len();
        let next = text[end..].find(TRACEBACK).filter(|at| text[end..end + at].lines().count() < 8);
        match next.filter(|at| LINKS.iter().any(|link| text[end..end + at].contains(link))) {
            Some(at) => start = end + at,
            None => return Some((&text[..end], start)),
        }
    }
}

/// The line before a traceback says what it has ended. Python adds none for a whole program.
fn python_victim(before: &str, is_from_top: bool) -> Victim {
    let line = before.trim_end().lines().next_back().unwrap_or_default().trim_start();
    let is_worker = line.starts_with("Process ") && line.ends_with(':');
    if is_worker
        || line.contains("Exception in thread ")
        || ["future: <", "handle: <", "in atexit"].iter().any(|it| line.contains(it))
    {
        Victim::Thread
    } else if is_from_top {
        Victim::Process
    } else {
        Victim::Nothing
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(output: &str) -> Vec<(String, bool, bool)> {
        logged_errors(output)
            .into_iter()
            .map(|it| (it.error.message, it.ended != Victim::Nothing, it.error.is_outage))
            .collect()
    }

    fn traceback(error: &str) -> String {
        format!("{TRACEBACK}\n  File \"app.py\", line 3, in run\n    serve()\n{error}\n")
    }

    fn behind(margin: &str, error: &str) -> String {
        traceback(error).lines().flat_map(|line| [margin, line, "\n"]).collect()
    }

    #[test]
    fn colours_hide_no_report() {
        let report = format!(
            "{TRACEBACK}\n  File \x1b[35m\"app.py\"\x1b[0m, line \x1b[35m3\x1b[0m, in \x1b[35m<module>\x1b[0m\n    \
             serve()\n\x1b[1;35mKeyError\x1b[0m: \x1b[35m1\x1b[0m\n"
        );
        let output = format!("\x1b[32mstarted\x1b[0m\n{report}later\n");
        let [found] = &logged_errors(&output)[..] else { panic!("no report in {output}") };
        assert_eq!(output[found.span.clone()], report);
        assert_eq!(read(&output), read(&super::super::without_colours(&output)));
        assert_eq!(super::super::uncaught(&output, 1).map(|it| it.message).as_deref(), Some("KeyError: 1"));
    }

    #[test]
    fn the_class_and_the_function_tell_errors_apart() {
        assert!(!read(&traceback("AttributeError: no attribute 'disconnected'"))[0].2);
        assert_eq!(read(&traceback("AssertionError"))[0].0, "AssertionError in run");
    }

    #[test]
    fn each_report_is_found_once_among_other_lines() {
        for (error, is_outage) in [("Error: no such order", false), ("Error: connection refused", true)] {
            let handled = format!(
                "{}\nDuring handling of the above exception, another exception occurred:\n\n",
                traceback("TimeoutError")
            );
            for (is_fatal, report) in [
                (false, traceback(error)),
                (true, format!("[w] panic: {error}\n[w] \n[w] goroutine 1 [running]:\n")),
                (
                    true,
                    format!(
                        "[w]   ^\n[w] \n[w] {error}\n[w]     at f (/app.js:3:9)\n[w] \n[w] Node.js v20.1.0\n"
                    ),
                ),
                (false, traceback(error).replace(TRACEBACK, "")),
                (
                    false,
                    traceback(error)
                        .lines()
                        .zip(1..)
                        .map(|(it, time)| format!("12:0{time} {it}\n"))
                        .collect(),
                ),
                (false, format!("{error}\n\tat App.run(App.java:3)\n")),
                (false, format!("{error}\n\n1 !== 2\n    at f (/app.js:3:9)\n")),
                (true, traceback(error).replace("in run", "in <module>")),
                (true, format!("Warning: Exception in thread Thread-1\n  \n{}", behind("  ", error))),
                (true, format!("web | Exception in thread Thread-1:\n{}", behind("web | ", error))),
                (
                    false,
                    format!(
                        "  + Exception Group {TRACEBACK}\n  |   File \"a.py\", line 1, in run\n  | ExceptionGroup: one\n  +-+- 1 -\n{}    +---\n",
                        behind("    | ", error)
                    ),
                ),
                (true, format!("Exception in thread Thread-1 (run):\n{handled}{}", traceback(error))),
                (true, format!("Process Process-2:\n{}", traceback(error))),
                (
                    true,
                    format!(
                        "/app.js:3\n  throw e\n  ^\n\n{error}\n    at f (/app.js:3:9)\n\nNode.js v20.1.0\n"
                    ),
                ),
                (true, format!("Exception in thread \"pool-1\" {error}\n\tat App.run(App.java:3)\n")),
                (true, format!("panic: {error}\n\ngoroutine 1 [running]:\nmain.main()\n")),
                (false, format!("http: panic serving 10.0.0.1:80: {error}\ngoroutine 1 [running]:\n")),
                (true, format!("thread 'worker' panicked at src/main.rs:3:9:\n{error}\n")),
            ] {
                let output = format!("timed out ✗\n{report}{report}timed out\n");
                assert_eq!(read(&output), vec![(error.to_owned(), is_fatal, is_outage); 2], "{report}");
                // A kill can cut a report anywhere.
                assert!(output.char_indices().all(|(at, _)| read(&output[..at]).len() <= 2));
            }
        }
    }

    #[test]
    fn words_alone_are_no_report() {
        assert_eq!(read("panic: off\n\nNode.js v20.1.0\nnobody panicked at all\nfatal error: none\n"), []);
    }
}
