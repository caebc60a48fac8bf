//! What a hunt reads from a run's folder before that is removed.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use squall_campaign::internal::throughput;
use squall_checkers::run::{CrashStates, Properties};
use squall_facts::Reason;
use squall_facts::notes::{Fact, Property, SdkAssertion};
use squall_history::{History, Note};
use squall_reports::RunResult;
use squall_reports::hunt::AssertionRuns;
use squall_simulated::SiteCount;
use squall_simulated::internal::Waits;

use super::coverage::Struck;
use super::features::Features;
use super::mishaps::Mishaps;
use super::parts::{self, Parts};
use crate::run::logs::mix;
use crate::run::signature::{Symptom, symptoms};
use crate::run::sometimes::Sometimes;
use crate::run::stored::history;

#[derive(Default)]
pub(super) struct Observed {
    pub symptoms: Vec<Symptom>,
    pub assertions: Vec<AssertionRuns>,
    pub sometimes: Sometimes,
    /// The names of its properties and assertions. `None` for crash states, whose findings are named after symptoms.
    pub properties: Option<BTreeSet<String>>,
    pub commands: Parts,
    pub mishaps: Mishaps,
    pub reasons: Vec<Reason>,
    /// Whether it has no verdict apart from its new findings, and the unclear failure that is the reason, if one is.
    pub is_otherwise_undecided: bool,
    pub otherwise_unclear: Option<String>,
    pub features: Features,
    /// Each with only the nodes that reached it after the cluster was ready.
    pub sites: Vec<SiteCount>,
    pub waits: Vec<Waits>,
    pub struck: Struck,
    /// The whole seconds until its cluster was ready.
    pub start: Option<u64>,
    /// Its operations per second with the work that they left behind, if a check waits for that.
    pub throughput: Option<f64>,
    /// Its log, if it failed.
    pub history: Option<Arc<History>>,
}

pub(super) fn observe(dir: &Path, run: &RunResult, with_features: bool) -> Observed {
    let (history, empty) = (history(dir).ok(), History::default());
    let (log, mut sites, symptoms) =
        (history.as_ref().unwrap_or(&empty), SiteCount::of(dir), symptoms(dir, run));
    let mut features = Features::default();
    if with_features {
        features = Features::of(dir, log);
        features.seen.extend(sites.iter().map(|site| mix(3, site.site.as_bytes())));
    }
    // No fault comes before the cluster is ready, so what only its first start does is no gap that a hunt could close.
    let ready = log
        .run
        .as_ref()
        .zip(log.phase_start("warm-up"))
        .map_or(u64::MAX, |(run, at)| run.started_unix_nanos + at);
    sites.iter_mut().for_each(|site| site.nodes.retain(|_, last| *last >= ready));
    Observed {
        assertions: super::assertions::of_run(dir, run),
        sometimes: Sometimes::of(dir, run),
        properties: (!CrashStates::fits(log)).then(|| log.notes.iter().filter_map(property).collect()),
        commands: parts::commands(log, run),
        mishaps: Mishaps::of(log, run),
        features,
        sites,
        waits: Waits::of(dir),
        struck: Struck::of(log),
        start: log.phase_start("warm-up").map(|nanos| nanos / 1_000_000_000),
        throughput: throughput(log).filter(|_| !Properties::declared(log, "eventually").is_empty()),
        history: symptoms.first().and(history).map(Arc::new),
        symptoms,
        ..Observed::default()
    }
}

fn property(note: &Note) -> Option<String> {
    match Fact::of(note) {
        Fact::Property(Property { name, .. }) | Fact::SdkAssertion(SdkAssertion { name, .. }) => {
            Some(name.to_owned())
        }
        _ => None,
    }
}
