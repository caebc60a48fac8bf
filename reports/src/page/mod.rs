//! `report.html`: one file that opens offline and says what a run showed, the verdict first.
//!
//! Every text that may come from a target goes through [`crate::text::inert`] and maud's escaping; what the
//! script reads is JSON in which `<` cannot stand. The script only sets text. A content security policy in
//! the page itself forbids any request.

mod anomalies;
mod assertions;
mod checks;
mod cluster;
mod cycle;
mod faults;
mod figures;
mod head;
pub mod hunt;
mod index;
mod labels;
mod lanes;
mod layered;
mod links;
mod logs;
mod map;
mod messages;
mod nearby;
mod operations;
mod past;
mod proof;
mod prose;
mod run;
mod sequence;
pub mod site;
mod spacetime;
mod story;
mod test_cases;
mod timeline;
mod top;

use maud::{DOCTYPE, PreEscaped, html};
use squall_checkers::Verdict;
use squall_history::History;

use crate::text::inert;
use crate::{Facts, RunResult};
use head::head;
use prose::{linked, prose, valid_chip};
use run::Run;

pub use figures::plots;
pub use index::index;
pub use messages::messages;
pub use nearby::{Inevitable, Nearby, Rate};
pub use past::Past;

const SCRIPT: &str = concat!(
    "(() => {",
    include_str!("script/data.js"),
    include_str!("script/timeline.js"),
    include_str!("script/table.js"),
    include_str!("script/picture.js"),
    "})();"
);

/// Writes the page. `result` is the fold of the same history and verdicts.
pub fn report(history: &History, verdicts: &[Verdict], result: &RunResult, facts: &Facts) -> String {
    let run = Run::new(history, verdicts, result, facts);
    let tone = run.tone();
    let title = format!("{}: {}", run.word(), inert(&result.name));
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            (head(&title))
            body class=(tone) {
                a.skip href="#main" { "Skip to the report" }
                (top::header(&run))
                nav aria-label="Sections" { div {
                    b { (run.word()) }
                    @if anomalies::shown(&run) { a href="#why" { "Why" } }
                    @if test_cases::shown(&run) { a href="#tests" { "Tests" } }
                    @if assertions::shown(&run) { a href="#assertions" { "Assertions" } }
                    @if map::shown(&run) { a href="#models" { "Models" } }
                    @if !run.windows.is_empty() { a href="#faults" { "Faults" } }
                    a href="#time" { "Over time" }
                    a href="#timeline-section" { "Timeline" }
                    a href="#operations" { "Operations" }
                    @if !run.facts.logs.is_empty() { a href="#logs" { "Logs" } }
                    @if run.facts.talk { a href="messages.html" { "Messages" } }
                    a href="#checks" { "Checks" }
                    a href="#reproduce" { "Reproduce" }
                } }
                main id="main" {
                    (anomalies::section(&run))
                    (test_cases::section(&run))
                    (assertions::section(&run))
                    (map::section(&run))
                    (faults::section(&run))
                    (figures::section(&run))
                    (operations::timeline(&run))
                    (operations::section(&run))
                    (logs::section(&run))
                    (checks::section(&run))
                    (top::reproduce(&run))
                }
                footer { p { "Written by squall " (env!("CARGO_PKG_VERSION")) ". “Valid” means that no violation was found in the recorded operations." } }
                (operations::data(&run))
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}
