//! Tells a command of crash states that has broken down from one that has stopped in good order.

use std::collections::BTreeSet;

use squall_cluster::Exit;
use squall_cluster::processes::ChildCrash;
use squall_engine::protocol::LogPattern;
use squall_facts::first_words;

use super::execute::{Ended, Execution};

/// The signals that only a bug sends, by their numbers on both processors.
const FAULTS: [(i32, &str); 4] = [(4, "SIGILL"), (7, "SIGBUS"), (8, "SIGFPE"), (11, "SIGSEGV")];
const SIGABRT: i32 = 6;
/// What shells and runtimes print of such a signal. It is all that is left of one in a pipe or in a server.
const REPORTS: [&str; 2] = ["Segmentation fault", "SIGSEGV"];
/// A shell adds this to the signal that has ended its command.
const SIGNALLED: i32 = 128;

/// The signal that has ended the command, or the last program of its script.
fn signal(execution: &Execution) -> Option<i32> {
    match execution.ended {
        Ended::Failed(Exit::Signal(signal)) => Some(signal),
        Ended::Failed(Exit::Code(code)) if code > SIGNALLED => Some(code - SIGNALLED),
        _ => None,
    }
}

fn line_with<'a>(execution: &Execution, texts: impl Iterator<Item = &'a str> + Clone) -> Option<String> {
    let line = execution.whole.lines().find(|line| texts.clone().any(|text| line.contains(text)))?;
    Some(format!("it printed “{}”", first_words(line.trim())))
}

/// The first line that matches the description's `trouble`, as a clause.
pub(super) fn trouble(execution: &Execution, patterns: &[LogPattern]) -> Option<String> {
    line_with(execution, patterns.iter().map(|it| &*it.text))
        .map(|said| format!("{said}, which matches `trouble`"))
}

/// The reports of a signal that an execution has printed.
pub(super) fn reports(execution: &Execution) -> impl Iterator<Item = &'static str> {
    REPORTS.into_iter().filter(|report| execution.whole.contains(report))
}

/// What shows that a program has run into a bug, as a clause. The `usual` reports are those of undisturbed executions, which
/// may name the signals that they handle.
pub(super) fn bug(execution: &Execution, usual: &BTreeSet<&str>) -> Option<String> {
    let fault = FAULTS.iter().find(|(number, _)| signal(execution) == Some(*number));
    let unusual = REPORTS.into_iter().filter(|report| !usual.contains(report));
    fault.map(|(_, name)| format!("it died of {name}")).or_else(|| line_with(execution, unusual))
}

/// A clause on a process below a command, if a bug has ended it.
pub(super) fn of_child(child: &ChildCrash) -> Option<String> {
    let (_, signal) = FAULTS.iter().find(|(number, _)| child.signal == *number)?;
    Some(format!("`{}` died of {signal}", child.name))
}

/// Whether it or one of its `children` has ended by `abort`, which some stores call on purpose when they cannot write.
pub(super) fn has_aborted(execution: &Execution, children: &[ChildCrash]) -> bool {
    signal(execution) == Some(SIGABRT) || children.iter().any(|it| it.signal == SIGABRT)
}
