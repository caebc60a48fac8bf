//! Finds the panics and exceptions in the output of a program that went on, such as those of its threads and children.

use squall_facts::details::{LoggedError, Uncaught};

use super::uncaught::{TRACEBACK, go, judged, node, python_at, rust};

/// A report is read up to this length.
const REPORT_BYTES: usize = 32 << 10;

/// The errors in `output`, in their order.
pub(in crate::declared) fn logged_errors(output: &str) -> Vec<LoggedError> {
    let (mut all, mut start) = (Vec::<LoggedError>::new(), 0);
    for line in output.split_inclusive('\n') {
        if all.last().is_none_or(|last| last.span.end <= start) {
            all.extend(report_at(output, start, line));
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
    let found = |length: usize, is_fatal, error: Option<Uncaught>| {
        Some(LoggedError { span: start..start + length, is_fatal, error: error? })
    };
    if line.contains(TRACEBACK) {
        let chain = python_chain(rest);
        let (message, causes) = python_at(chain, chain.rfind(TRACEBACK)?)?;
        found(chain.len(), announces_python_death(before), judged(&message, &causes))
    } else if let Some((_, named)) = line.split_once("Exception in thread \"") {
        // A message may have several lines.
        let head = rest.find("\n\tat ").filter(|at| rest[..*at].lines().count() < 6);
        let head = head.map_or(line.len().min(rest.len()), |at| at + 1);
        let trace = leading(&rest[head..], |it| it.starts_with('\t') || it.starts_with("Caused by: "));
        let causes = trace.lines().filter_map(|it| it.strip_prefix("Caused by: ")).map(str::to_owned);
        found(
            head + trace.len(),
            true,
            judged(
                named.rsplit("Exception in thread \"").next()?.split_once("\" ")?.1,
                &Vec::from_iter(causes),
            ),
        )
    } else if line.contains("thread '") && line.contains(" panicked at ") {
        let length = rest.split_inclusive('\n').take(2).map(str::len).sum();
        found(length, true, judged(&rust(&rest[..length])?, &[]))
    } else if line.starts_with("panic: ") || line.starts_with("fatal error: ") {
        let (head, stacks) = rest.split_once("\n\n")?;
        let is_report = stacks.starts_with("goroutine ") && head.lines().count() < 6;
        let report = rest.get(..head.len() + "\n\ngoroutine ".len()).filter(|_| is_report)?;
        found(head.len(), true, judged(&go(report)?, &[]))
    } else if let Some((_, served)) = line.split_once("http: panic serving ") {
        found(line.len(), false, judged(served.split_once(": ")?.1, &[]))
    } else if line.starts_with("Node.js v")
        && line.split_whitespace().count() == 2
        && before.ends_with("\n\n")
    {
        let span = start - before.len() + before.rfind("^\n")?..start + line.len();
        let (message, causes) = node(&output[span.clone()])?;
        Some(LoggedError { span, is_fatal: true, error: judged(&message, &causes)? })
    } else {
        None
    }
}

/// The first lines of a text, as long as they belong.
fn leading(text: &str, mut belongs: impl FnMut(&str) -> bool) -> &str {
    &text[..text.split_inclusive('\n').take_while(|line| belongs(line)).map(str::len).sum()]
}

/// The traceback at the start of a text, with those of the exceptions that it has led to.
fn python_chain(text: &str) -> &str {
    const LINKS: [&str; 2] =
        ["\nThe above exception was the direct cause", "\nDuring handling of the above exception"];
    let mut end = 0;
    loop {
        let mut unindented = 0;
        // The first of these is the heading, and the second the exception.
        end += leading(&text[end..], |line| {
            unindented += usize::from(!line.starts_with(' '));
            unindented <= 2
        })
        .len();
        let next = text[end..].find(TRACEBACK).filter(|at| text[end..end + at].lines().count() < 8);
        match next.filter(|at| LINKS.iter().any(|link| text[end..end + at].contains(link))) {
            Some(at) => end += at,
            None => return &text[..end],
        }
    }
}

/// Whether the text before a traceback says that it has ended a thread, a process or a task. Programs also print what they have handled.
fn announces_python_death(before: &str) -> bool {
    let line = before.lines().next_back().unwrap_or_default();
    let is_process = line.starts_with("Process ") && line.split(' ').count() == 2 && line.contains('-');
    (line.contains("Exception in thread ") || is_process) && line.ends_with(':')
        || line.starts_with("future: <Task finished")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(output: &str) -> Vec<(String, bool, bool)> {
        logged_errors(output)
            .into_iter()
            .map(|it| (it.error.message, it.is_fatal, it.error.is_outage))
            .collect()
    }

    fn traceback(error: &str) -> String {
        format!("{TRACEBACK}\n  File \"app.py\", line 3, in run\n    serve()\n{error}\n")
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
