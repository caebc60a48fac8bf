//! The section on the runs near a simulated failure: how often they fail, and from when all of them do.
//!
//! These runs take place after the report was written, so the section is added to a finished page.

use maud::html;
use serde::{Deserialize, Serialize};

use crate::text::{inert, percent};

const BEGIN: &str = r#"<section id="nearby">"#;
const END: &str = "</section>";
/// The new section comes before the first of these that the page has.
const BEFORE: [&str; 3] = [r#"<section id="faults">"#, r#"<section id="time">"#, "</main>"];

/// What branches of a failed run showed. Times are nanoseconds by the history's clock.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Nearby {
    /// How often branches from different times fail.
    pub rates: Vec<Rate>,
    /// When the failure became inevitable, if that was found.
    pub inevitable: Option<Inevitable>,
    /// How often the branches were restored from a snapshot.
    pub restored: u32,
}

/// How often branches from one time had the anomaly of the original run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Rate {
    /// When they branched. 0 is the start of the simulation.
    pub at_nanos: u64,
    /// The number of branches.
    pub runs: u32,
    /// Those of them with the anomaly.
    pub failed: u32,
    /// Those of them that could not have shown it, for example for lack of a verdict.
    #[serde(default)]
    pub undecided: u32,
}

impl Rate {
    /// A time from which nothing has branched yet.
    pub fn at(at_nanos: u64) -> Rate {
        Rate { at_nanos, ..Rate::default() }
    }
}

/// The stretch of time in which a failure became inevitable.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Inevitable {
    /// The latest time from which a branch avoided the failure. None if none did, even from the start.
    pub avoidable_nanos: Option<u64>,
    /// The earliest time from which all branches failed.
    pub certain_nanos: u64,
    /// The number of those branches.
    pub runs: u32,
    /// The faults and operations that were in progress between these times, for people.
    pub during: Vec<String>,
}

impl Inevitable {
    /// The finding as a sentence without its full stop.
    pub fn sentence(&self) -> String {
        let (certain, runs) = (seconds(self.certain_nanos), self.runs);
        match self.avoidable_nanos.map(seconds) {
            Some(avoidable) => format!(
                "the failure became inevitable between {avoidable} and {certain}: a branch from the first time \
                 avoided it, and all {runs} from the second failed"
            ),
            None => format!(
                "the failure does not depend on timing: all {runs} runs with the same operations and faults failed"
            ),
        }
    }
}

fn seconds(nanos: u64) -> String {
    format!("{:.6} s", nanos as f64 / 1e9)
}

impl Nearby {
    /// A run's report with this section, which replaces any earlier one.
    pub fn add_to(&self, page: &str) -> String {
        let without =
            page.split_once(BEGIN).and_then(|(head, rest)| Some(head.to_owned() + rest.split_once(END)?.1));
        let mut page = without.unwrap_or_else(|| page.to_owned());
        if let Some(place) = BEFORE.iter().find_map(|next| page.find(next)) {
            page.insert_str(place, &self.section());
        }
        page
    }

    fn section(&self) -> String {
        let found = self.inevitable.as_ref();
        let section = html! {
            section id="nearby" {
                h2 { @if found.is_some() { "When the failure became inevitable" } @else { "Nearby runs" } }
                p.soft {
                    "A branch repeats this run up to a time, and draws other thread schedules, latencies and random "
                    "numbers from there. It has the same operations and faults."
                }
                @if let Some(found) = found {
                    p { "Branches show that " (found.sentence()) "." }
                    @if !found.during.is_empty() {
                        p { "In progress at that time:" }
                        ul { @for what in &found.during { li.mono { (inert(what)) } } }
                    }
                }
                div.scroll { table {
                    thead { tr { @for name in ["Branches from", "Runs", "Failed", "Share"] { th.right scope="col" { (name) } } } }
                    tbody { @for rate in self.rates.iter().filter(|rate| rate.runs > 0) { tr {
                        td.right { @if rate.at_nanos == 0 { "the start" } @else { (seconds(rate.at_nanos)) } }
                        td.right { (rate.runs) }
                        td.right { (rate.failed) }
                        td.right { (percent(f64::from(rate.failed) / f64::from(rate.runs))) }
                    } } }
                } }
            }
        };
        section.into_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_section_is_added_once_and_keeps_text_inert() {
        let page = r#"<main><section id="why"></section><section id="time"></section></main>"#;
        let inevitable = Inevitable {
            avoidable_nanos: Some(1_500_000_000),
            certain_nanos: 1_500_100_000,
            runs: 12,
            during: vec!["write </section><script>".into()],
        };
        let nearby = Nearby {
            rates: vec![Rate { at_nanos: 0, runs: 200, failed: 37, undecided: 0 }],
            inevitable: Some(inevitable),
            restored: 0,
        };
        let once = nearby.add_to(page);
        assert!(once.contains("between 1.500000 s and 1.500100 s") && once.contains("18.5 %"), "{once}");
        assert!(
            !once.contains("<script>") && once.ends_with(r#"</section><section id="time"></section></main>"#)
        );
        assert_eq!(nearby.add_to(&once), once);
    }
}
