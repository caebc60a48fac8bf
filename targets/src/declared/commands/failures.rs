//! What tells the failures of one test command apart, in the form of [`Property::cases`].

use std::collections::BTreeSet;

use squall_facts::first_words;
use squall_facts::notes::Property;

use super::execute::Execution;
use super::suite::{Case, Cause};

/// The number of different failures of one command that are told apart, and that of their further lines.
const CASES_MAX: usize = 100;

/// The worst failures of an execution. Which cases an outage hits is chance, and beside a wrong answer it counts only if the faults are over.
pub(super) fn failed_cases(execution: &Execution, are_over: bool) -> Vec<String> {
    let tell = |case: &&Case| {
        // The source of Python's `assert` follows its message, and has no values that vary.
        let mut lines = case.messages.last().into_iter().flat_map(|it| it.trim().lines());
        let source = lines.clone().find(|line| line.starts_with("assert "));
        let message = source.or_else(|| lines.next()).unwrap_or(&execution.how);
        format!("{}\n{}", if execution.has_failed_cases { &*case.name } else { "" }, first_words(message))
    };
    let counted =
        execution.failures().into_iter().filter(|case| are_over || case.state.cause() == execution.cause());
    let (outages, others): (Vec<_>, Vec<_>) =
        counted.partition(|case| case.state.cause() == Some(Cause::Outage));
    let outage = (!outages.is_empty() || others.is_empty()).then(|| "no answer".to_owned());
    others.iter().take(CASES_MAX).map(tell).chain(outage).chain(further_lines(&others)).collect()
}

/// Each kind of line in the messages of these cases, from the last on. An audit lists its violations before a summary that is always the same.
fn further_lines<'a>(cases: &'a [&Case]) -> impl Iterator<Item = String> + use<'a> {
    let lines = cases.iter().flat_map(|case| case.messages.iter().flat_map(|it| it.lines()).rev());
    let (mut seen, marked) =
        (Seen::default(), lines.map(|line| format!("{}\n{}", Property::FURTHER, first_words(line.trim()))));
    marked.filter(move |line| seen.add(line))
}

/// The failures that were recorded, without their digits.
#[derive(Debug, Default)]
pub(super) struct Seen {
    cases: BTreeSet<String>,
    lines: BTreeSet<String>,
}

impl Seen {
    /// Whether an entry is new, and there was room for it.
    pub fn add(&mut self, entry: &str) -> bool {
        let is_further = entry.split_once('\n').is_some_and(|(name, _)| name == Property::FURTHER);
        let all = if is_further { &mut self.lines } else { &mut self.cases };
        all.len() < CASES_MAX && all.insert(entry.replace(char::is_numeric, ""))
    }
}
