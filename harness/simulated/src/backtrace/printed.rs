//! Reads the stack of an exception or a panic from a log. The thread's own stack has been unwound by the time that it is printed.

use squall_facts::activity::Location;

use super::{is_of_a_runtime, jvm, python};

/// The message and the frames, the innermost first, of the exception that these lines print.
pub(crate) fn exception(text: &str) -> Option<(&str, Vec<Location>)> {
    let lines = Vec::from_iter(text.lines());
    of_python(&lines)
        .or_else(|| of_go(&lines))
        .or_else(|| of_java_or_node(&lines))
        .filter(|(_, frames)| !frames.is_empty())
}

fn location(function: &str, file: &str, line: &str) -> Option<Location> {
    Some(Location {
        function: function.to_owned(),
        file: file.to_owned(),
        line: Some(line.parse().ok()?),
        is_approximate: false,
    })
}

/// Of a chain of exceptions, the last.
fn of_python<'a>(lines: &[&'a str]) -> Option<(&'a str, Vec<Location>)> {
    let lines =
        &lines[lines.iter().rposition(|it| it.ends_with("Traceback (most recent call last):"))? + 1..];
    let end = lines.iter().position(|it| !it.starts_with(' '))?;
    let frame = |line: &&str| {
        let (file, rest) = line.strip_prefix("  File \"")?.split_once("\", line ")?;
        let (line, function) = rest.split_once(", in ")?;
        location(function, file, line).filter(|_| !python::is_standard(file))
    };
    Some((lines[end], lines[..end].iter().rev().filter_map(frame).collect()))
}

fn of_go<'a>(lines: &[&'a str]) -> Option<(&'a str, Vec<Location>)> {
    let first = lines.iter().position(|it| it.starts_with("goroutine ") && it.ends_with("[running]:"))?;
    let message = lines[..first].iter().rfind(|it| it.contains("panic") || it.starts_with("fatal error"))?;
    let frame = |pair: &[&str; 2]| {
        let (file, rest) = pair[1].strip_prefix('\t')?.rsplit_once(':')?;
        location(pair[0].strip_suffix(')')?.rsplit_once('(')?.0, file, rest.split(' ').next()?)
    };
    let frames = lines[first + 1..].as_chunks().0.iter().map_while(frame);
    Some((message, frames.filter(|it| it.function != "panic" && !is_of_a_runtime(&it.function)).collect()))
}

fn of_java_or_node<'a>(lines: &[&'a str]) -> Option<(&'a str, Vec<Location>)> {
    let of_java = |frame: &str| {
        let (name, place) = frame.split(')').next()?.split_once('(')?;
        let ((file, line), name) = (place.split_once(':')?, name.rsplit('/').next()?);
        let class = name.rsplit_once('.')?.0.rfind('.').map_or(0, |at| at + 1);
        let file = name[..class].replace('.', "/") + file;
        location(&name[class..], &file, line).filter(|_| !jvm::STANDARD.iter().any(|it| file.starts_with(it)))
    };
    let of_node = |frame: &str| {
        let frame = frame.trim_start_matches("async ");
        let (function, place) = frame.split_once(" (").unwrap_or(("", frame));
        let (file, line) = place.rsplit_once(':')?.0.rsplit_once(':')?;
        location(function, file.trim_start_matches("file://"), line).filter(|_| !file.starts_with("node:"))
    };
    let frame = |line: &&str| {
        line.strip_prefix("\tat ").map(of_java).or_else(|| line.strip_prefix("    at ").map(of_node))
    };
    let first = lines.iter().position(|it| frame(it).is_some())?;
    Some((lines[first.checked_sub(1)?], lines[first..].iter().map_while(frame).flatten().collect()))
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_runtime_gives_its_message_and_the_frames_outside_itself() {
        for (text, expected) in [
            (
                "Traceback (most recent call last):\n  File \"/a.py\", line 9, in serve\n    x()\n  File \"/a.py\", line 2, in x\n  File \"/usr/lib/python3.11/os.py\", line 1, in y\nKeyError: 1\nlater",
                "KeyError: 1, x /a.py:2, serve /a.py:9",
            ),
            (
                "panic: no\n\ngoroutine 7 [running]:\nsync.f()\n\t/s.go:1\nmain.(*T).x(0x1, {0x2})\n\t/a.go:2 +0x1f\ncreated by main.main\n\t/a.go:9",
                "panic: no, main.(*T).x /a.go:2",
            ),
            (
                "Error: no\n\tat java.base/java.util.L.get(L.java:4)\n\tat a.b.C.x(C.java:2) ~[a.jar]\nCaused by: E\n\tat D.y(D.java:1)",
                "Error: no, C.x a/b/C.java:2",
            ),
            (
                "Error: no\n    at f (node:fs:1:2)\n    at async x (file:///a.js:2:7)\n    at /a.js:9:1 {",
                "Error: no, x /a.js:2,  /a.js:9",
            ),
        ] {
            let (message, frames) = super::exception(text).unwrap();
            let frames =
                frames.iter().map(|it| format!(", {} {}:{}", it.function, it.file, it.line.unwrap()));
            assert_eq!(message.to_owned() + &String::from_iter(frames), expected);
        }
        assert_eq!(super::exception("started\n    at noon"), None);
    }
}
