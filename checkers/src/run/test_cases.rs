//! The test cases of a description's commands, and the time that each `eventually` took. These are figures: the check
//! `properties` has the verdict.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_history::{History, Note};

/// The kind of a note about one execution of a test command: its `name`, `how` it ended, its `output` if that was kept,
/// and its `cases`, each with `case`, `kind`, and perhaps `message` and `output`.
pub const EXECUTION: &str = "test-execution";
/// The kind of the property that a command has no failure whose cause is unclear.
pub const UNCLEAR: &str = "unclear-command";
/// The figures of the check `properties`: a list of [`CaseCounts`], and seconds by the name of an `eventually`.
pub const CASES_FIGURE: &str = "test_cases";
pub const TIMES_FIGURE: &str = "eventually_seconds";
const TOOK: &str = "eventually-took";

/// The kind, the text and the data of the note that an `eventually` has become true after this time.
pub fn took(name: &str, time: Duration) -> (&'static str, String, Json) {
    let seconds = time.as_secs_f64();
    (TOOK, format!("`{name}` became true after {seconds:.1} s"), json!({"name": name, "seconds": seconds}))
}

/// The seconds that each `eventually` took, if it became true.
pub fn eventually_seconds(history: &History) -> BTreeMap<&str, f64> {
    let notes = history.notes.iter().filter(|note| note.kind == TOOK);
    notes
        .filter_map(|note| Some((note.data.get("name")?.as_str()?, note.data.get("seconds")?.as_f64()?)))
        .collect()
}

/// How a test case has ended, from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CaseState {
    Passed,
    Skipped,
    Outage,
    /// It failed with an exit code that is none of the description's `violations`.
    Excused,
    Unclear,
    WrongAnswer,
}

impl CaseState {
    /// Its name after a count.
    pub fn words(self, count: u64) -> &'static str {
        match (self, count) {
            (CaseState::Passed, _) => "passed",
            (CaseState::Skipped, _) => "skipped",
            (CaseState::Outage, 1) => "outage",
            (CaseState::Outage, _) => "outages",
            (CaseState::Excused, _) => "excused",
            (CaseState::Unclear, _) => "unclear",
            (CaseState::WrongAnswer, 1) => "wrong answer",
            (CaseState::WrongAnswer, _) => "wrong answers",
        }
    }
}

/// One result of a test case.
#[derive(Clone, Debug, Deserialize)]
pub struct CaseResult {
    pub case: String,
    pub kind: CaseState,
    pub message: Option<String>,
    /// `None` if it was not kept.
    pub output: Option<String>,
}

/// One execution of a test command.
#[derive(Clone, Debug)]
pub struct Executed<'a> {
    pub command: &'a str,
    /// When it ended, in nanoseconds of the run.
    pub time: u64,
    pub how: &'a str,
    /// `None` if it was not kept.
    pub output: Option<&'a str>,
    pub cases: Vec<CaseResult>,
}

/// The executions of a run, in the order of their ends.
pub fn executions(history: &History) -> Vec<Executed<'_>> {
    fn read(note: &Note) -> Option<Executed<'_>> {
        let text = |key: &str| note.data.get(key).and_then(Json::as_str);
        let cases = Vec::deserialize(note.data.get("cases")?).ok()?;
        Some(Executed {
            command: text("name")?,
            time: note.time,
            how: text("how")?,
            output: text("output"),
            cases,
        })
    }
    history.notes.iter().filter(|note| note.kind == EXECUTION).filter_map(read).collect()
}

/// How often a test case has ended in each way.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CaseCounts {
    pub command: String,
    pub case: String,
    pub results: BTreeMap<CaseState, u64>,
}

/// The cases of these executions, the worst first.
pub fn case_counts(executions: &[Executed<'_>]) -> Vec<CaseCounts> {
    let mut all: BTreeMap<(&str, &str), BTreeMap<CaseState, u64>> = BTreeMap::new();
    for execution in executions {
        for result in &execution.cases {
            *all.entry((execution.command, &result.case)).or_default().entry(result.kind).or_default() += 1;
        }
    }
    let counts = all.into_iter().map(|((command, case), results)| CaseCounts {
        command: command.into(),
        case: case.into(),
        results,
    });
    let mut counts: Vec<CaseCounts> = counts.collect();
    counts.sort_by_key(|it| std::cmp::Reverse(it.results.keys().next_back().copied()));
    counts
}
