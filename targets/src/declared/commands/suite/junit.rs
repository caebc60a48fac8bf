//! JUnit XML, in a file or among what a command prints.

use roxmltree::{Document, Node};

use super::cause::{Sign, shown_by};
use super::message::one_message;
use super::{Case, State};

fn text_of(node: Node<'_, '_>) -> String {
    node.descendants().filter(Node::is_text).filter_map(|it| it.text()).collect()
}

/// What a `failure` or an `error` says. Its text is used only without a `message`, because it may quote source code.
fn told(problem: Node<'_, '_>) -> Vec<String> {
    let (class, text) = (problem.attribute("type").unwrap_or_default(), text_of(problem));
    // That of nextest has only the place of a panic.
    let is_telling = |message: &&str| !["", "Failed"].contains(message) && !message.contains(" panicked at ");
    match problem.attribute("message").filter(is_telling) {
        Some(message) => {
            // Node.js has the class only in the text.
            let class = if text.contains("code: 'ERR_ASSERTION'") { "AssertionError" } else { class };
            let is_of_clean_up =
                |line: &str| line.starts_with("\tSuppressed: ") && shown_by(line, None) == Sign::Outage;
            let causes = text.lines().filter(|line| line.starts_with("Caused by: ") || is_of_clean_up(line));
            let first = if class.is_empty() { message.to_owned() } else { format!("{class}: {message}") };
            vec![Vec::from_iter([&*first].into_iter().chain(causes)).join("\n")]
        }
        None if text.contains(" panicked at ") => super::cargo::panics(&text),
        None => one_message(&format!("{class}\n{text}")),
    }
}

/// Whether a problem is an assertion, if its `type` is a class of Java. Surefire calls any other exception an error.
fn is_assertion(problem: Node<'_, '_>) -> Option<bool> {
    let class = problem.attribute("type").filter(|it| it.matches('.').count() >= 2 && !it.contains(' '))?;
    let is_failure = problem.tag_name().name().ends_with("ailure");
    Some(is_failure && !class.ends_with("Exception"))
}

/// Gives the cases of a suite that `ended` then their times. A report has only lengths, and none for what lies between its cases.
fn add_times(suite: Node<'_, '_>, cases: &mut [Case], ended: f64) -> Option<()> {
    /// Lengths are rounded to milliseconds, and the report is written after the end.
    const ROUNDING: f64 = 0.001;
    const WRITING: f64 = 0.3;
    let length = |node: Node<'_, '_>| node.attribute("time")?.replace(',', "").parse::<f64>().ok();
    let lengths = suite.descendants().filter(|it| it.has_tag_name("testcase")).map(length);
    let lengths: Vec<f64> = lengths.map(|it| Some((it? - ROUNDING).max(0.0))).collect::<Option<_>>()?;
    let (all, mut before, mut after) = (length(suite)?, 0.0, lengths.iter().sum::<f64>());
    // Cases that run at once or again have no order, and are not all in the suite's length.
    let is_repeated = suite
        .descendants()
        .any(|it| ["flaky", "rerun"].iter().any(|start| it.tag_name().name().starts_with(start)));
    (after <= all && !is_repeated).then_some(())?;
    for (case, length) in cases.iter_mut().zip(lengths) {
        after -= length;
        case.span = super::reported::span(ended - all - WRITING + before, ended - after);
        before += length;
    }
    Some(())
}

fn case(node: Node<'_, '_>) -> Case {
    let class = node.attribute("classname").filter(|class| !["", "test"].contains(class));
    let own = node.attribute("name").unwrap_or("unnamed");
    let name = class
        .filter(|class| !own.starts_with(class))
        .map_or_else(|| own.to_owned(), |class| format!("{class}.{own}"));
    let children =
        |tags: &'static [&str]| node.children().filter(move |it| tags.contains(&it.tag_name().name()));
    // Surefire passes a test that passes when it is repeated.
    const PROBLEMS: &[&str] =
        &["failure", "error", "flakyFailure", "flakyError", "rerunFailure", "rerunError"];
    let mut case = if children(PROBLEMS).next().is_some() {
        Case::failed(&name, children(PROBLEMS).flat_map(told).collect())
    } else {
        Case::new(&name, if children(&["skipped"]).next().is_some() { State::Skipped } else { State::Passed })
    };
    case.is_assertion =
        children(PROBLEMS).map(is_assertion).collect::<Option<Vec<_>>>().into_iter().flatten().max();
    let parts = node
        .children()
        .filter(Node::is_element)
        .flat_map(|it| [it.attribute("message").unwrap_or_default().to_owned(), text_of(it)]);
    case.output = Vec::from_iter(parts.filter(|part| !part.trim().is_empty())).join("\n");
    case
}

/// Tests print characters that XML forbids, and not every runner escapes them.
fn cleaned(xml: &str) -> String {
    xml.trim_start_matches('\u{feff}').replace(|c: char| c < ' ' && !matches!(c, '\t' | '\n' | '\r'), "")
}

/// What a document has captured in the elements that `belong`, which are those of cases or of suites.
fn captured(xml: &str, belongs: impl Fn(Node<'_, '_>) -> bool) -> String {
    let xml = cleaned(xml);
    let Ok(document) = Document::parse(xml.trim()) else { return String::new() };
    let streams =
        document.descendants().filter(|it| ["system-out", "system-err"].contains(&it.tag_name().name()));
    streams.filter(|it| it.parent().is_some_and(&belongs)).map(|it| text_of(it) + "\n").collect()
}

/// All that the tests of a document have printed.
pub(in crate::declared::commands) fn printed(xml: &str) -> String {
    captured(xml, |_| true)
}

/// The cases of a document, or why it is none. `written` is the time of its file, in seconds since 1970.
pub(in crate::declared::commands) fn read_file(xml: &str, written: Option<f64>) -> Result<Vec<Case>, String> {
    let xml = cleaned(xml);
    let document = Document::parse(xml.trim()).map_err(|e| e.to_string())?;
    match document.root_element().tag_name().name() {
        "testsuites" | "testsuite" => {
            let mut cases =
                Vec::from_iter(document.descendants().filter(|it| it.has_tag_name("testcase")).map(case));
            // Only Surefire writes each report as soon as its class has ended.
            let is_of_surefire =
                document.root_element().attributes().any(|it| it.value().contains("/surefire/"));
            written
                .filter(|_| is_of_surefire)
                .and_then(|it| add_times(document.root_element(), &mut cases, it));
            Ok(cases)
        }
        other => Err(format!("its root is `{other}`, not `testsuites` or `testsuite`")),
    }
}

/// The cases of the documents in a text, and the text with each document replaced by the output of its cases.
pub(super) fn read_within(mut text: &str) -> (Vec<Case>, String) {
    let (mut cases, mut readable) = (Vec::new(), String::new());
    while let Some(start) = text.find("<testsuite") {
        let closing = if text[start..].starts_with("<testsuites") { "</testsuites>" } else { "</testsuite>" };
        let Some(end) = text[start..].find(closing).map(|at| start + at + closing.len()) else { break };
        match read_file(&text[start..end], None) {
            Ok(found) => {
                readable.push_str(&text[..start]);
                readable.extend(found.iter().map(|case| format!("{}\n{}\n", case.name, case.output)));
                readable.push_str(&captured(&text[start..end], |it| !it.has_tag_name("testcase")));
                cases.extend(found);
            }
            Err(_) => readable.push_str(&text[..end]),
        }
        text = &text[end..];
    }
    (cases, readable + text)
}
