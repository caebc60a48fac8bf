//! What a hunt has tried: which roles, kinds of request and places have met which faults, and where its time went.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use serde::{Deserialize, Serialize};

use crate::text::{count, counted, inert, percent, seconds};

/// Rows of a table on the page; `findings.json` has all.
const LISTED: usize = 500;

/// The field `tried` of a hunt's report.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Tried {
    /// A role has met a fault that took effect on one of its nodes.
    pub roles: Vec<Exposure>,
    /// A kind of request has met a fault if one was open during it.
    pub requests: Vec<Exposure>,
    /// A place has met a failpoint that fired there. Only places that a run has reached are known.
    pub places: Vec<Exposure>,
    /// Whether these include the hunts of `--from`.
    pub includes_earlier: bool,
    /// Where this hunt's time went.
    pub scenarios: Vec<Effort>,
}

/// The faults that one role, kind of request or place has met in runs with a verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Exposure {
    /// The role; for a request, or a system without roles, the target.
    pub role: String,
    /// The request's function or the place's system call; empty for a role.
    pub name: String,
    /// The innermost functions of a place, where they are known.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub functions: Vec<String>,
    /// The faults that it has met.
    pub met: BTreeSet<String>,
    /// The other faults that a hunt can give it.
    pub never: BTreeSet<String>,
    /// Whether the hunts of `--from` lacked it.
    pub new: bool,
    /// The number of hunts in a row, up to this one, that have not reached it.
    pub absent: u32,
}

/// What one scenario has cost on one role.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Effort {
    /// The role at which its faults were aimed, or `all`.
    pub role: String,
    /// Its name.
    pub scenario: String,
    /// Its runs.
    pub runs: u64,
    /// Their processor time, with repetitions and experiments on causes.
    pub cpu_seconds: f64,
    /// The part of it that failing runs took.
    pub failing_cpu_seconds: f64,
}

impl Tried {
    /// For each fault, the number of places that have met it, and of those that can.
    fn places_by_fault(&self) -> BTreeMap<&str, (u64, u64)> {
        let mut all: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
        for place in &self.places {
            for fault in place.met.union(&place.never) {
                let (met, possible) = all.entry(fault).or_default();
                (*met, *possible) = (*met + u64::from(place.met.contains(fault)), *possible + 1);
            }
        }
        all
    }

    /// One sentence on the places, if any was reached.
    pub fn sentence(&self) -> Option<String> {
        let met = self.places.iter().filter(|place| !place.met.is_empty()).count();
        let all = counted(self.places.len() as u64, "reached place");
        let new = Vec::from_iter(self.places.iter().filter(|place| place.new));
        let rest = match (self.includes_earlier, new.iter().filter(|place| !place.met.is_empty()).count()) {
            (false, _) => String::new(),
            _ if new.is_empty() => ", with earlier hunts; none is new".to_owned(),
            (_, met) => {
                format!(", with earlier hunts; so did {met} of {}", counted(new.len() as u64, "new one"))
            }
        };
        (!self.places.is_empty()).then(|| format!("{met} of {all} met a failpoint{rest}"))
    }
}

pub(super) fn section(tried: &Tried) -> Markup {
    html! { section id="tried" {
        h2 { "What was tried" }
        p.soft {
            "Only faults that took effect in a run with a verdict count."
            @if tried.includes_earlier { " Earlier hunts are included, although they may have tested another build." }
        }
        (table(&tried.roles, "role", None))
        @if !tried.requests.is_empty() { details {
            summary { (counted(tried.requests.len() as u64, "kind")) " of request, and the faults during which one was open" }
            (table(&tried.requests, "target", Some("request")))
        } }
        @if let Some(sentence) = tried.sentence() {
            h3 { "Places" }
            p { (sentence) ". A place is a system call on a file or a connection. Code that no run reached is not counted, nor what runs only before the cluster is first ready." }
            dl.meta { @for (fault, (met, possible)) in tried.places_by_fault() {
                div { dt { (inert(fault)) } dd { (count(met)) " of " (count(possible)) } }
            } }
            details { summary { "Each place, the new and the least tried first" } (table(&tried.places, "role", Some("place"))) }
        }
        @if tried.scenarios.len() > 1 { (efforts(&tried.scenarios)) }
    } }
}

fn table(all: &[Exposure], owner: &str, subject: Option<&str>) -> Markup {
    let mut rows = Vec::from_iter(all);
    rows.sort_by_key(|row| (!row.new, row.absent > 0, row.met.len()));
    let list = |faults: &BTreeSet<String>| match faults.is_empty() {
        true => "–".to_owned(),
        false => inert(&Vec::from_iter(faults.iter().map(String::as_str)).join(", ")),
    };
    html! {
        div.scroll { table {
            thead { tr { th { (owner) } @if let Some(subject) = subject { th { (subject) } } th { "has met" } th { "has never met" } } }
            tbody { @for row in rows.iter().take(LISTED) { tr {
                td.tight {
                    (inert(&row.role))
                    @if row.new { " " span.chip.expected { "new" } }
                    @if row.absent > 0 { " " span.chip.maybe { "only earlier" } }
                }
                @if subject.is_some() { td {
                    code { (inert(&row.name)) }
                    @if !row.functions.is_empty() { br; span.soft { (inert(&row.functions.join(" ← "))) } }
                } }
                td.what { (list(&row.met)) }
                td.what { (list(&row.never)) }
            } } }
        } }
        @if rows.len() > LISTED { p.soft { "… and " (count((rows.len() - LISTED) as u64)) " that only findings.json lists." } }
    }
}

fn efforts(all: &[Effort]) -> Markup {
    html! {
        h3 { "Scenarios" }
        div.scroll { table {
            thead { tr { th { "role" } th { "scenario" } th.right { "runs" } th.right { "processor time" } th.right { "in failing runs" } } }
            tbody { @for it in all { tr {
                td { (inert(&it.role)) }
                td { (inert(&it.scenario)) }
                td.right.num { (count(it.runs)) }
                td.right.num { (seconds(it.cpu_seconds)) }
                td.right.num { (percent(it.failing_cpu_seconds / it.cpu_seconds.max(f64::MIN_POSITIVE))) }
            } } }
        } }
    }
}
