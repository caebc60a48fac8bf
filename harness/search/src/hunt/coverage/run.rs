//! What the faults of one run have met, from its log.

use std::collections::{BTreeMap, BTreeSet};

use squall_checkers::run::windows;
use squall_facts::faults::plain_form;
use squall_facts::notes::FailpointHit;
use squall_history::{History, Op};
use squall_requests::Survey;
use squall_simulated::SiteCount;

use crate::hunt::sites::call_of;

/// A failpoint that has fired.
#[derive(Clone, Debug)]
pub(in crate::hunt) struct Hit {
    pub fault: String,
    pub node: usize,
    pub after: Option<String>,
    pub before: Option<String>,
}

/// The faults that took effect.
#[derive(Clone, Debug, Default)]
pub(in crate::hunt) struct Struck {
    pub nodes: BTreeSet<(usize, String)>,
    /// By function.
    pub requests: BTreeMap<String, BTreeSet<String>>,
    pub hits: Vec<Hit>,
    /// What the nodes have asked of each other, if the run has looked.
    pub survey: Option<Survey>,
}

impl Struck {
    pub fn of(history: &History) -> Struck {
        let index = |name: &String| history.run.as_ref()?.nodes.iter().position(|node| node.name == *name);
        let (mut struck, mut spans) = (Struck::default(), Vec::new());
        // An injection of failpoints does nothing between its hits.
        for it in windows(history)
            .iter()
            .filter(|it| it.effective() == Some(true) && plain_form(&it.begin.kind).is_none())
        {
            struck
                .nodes
                .extend(it.begin.nodes.iter().filter_map(index).map(|node| (node, it.begin.kind.clone())));
            spans.push((&*it.begin.kind, it.from(), it.to()));
        }
        for (note, hit) in FailpointHit::all(history) {
            let Some((fault, node)) = hit.way.zip(note.node.as_ref().and_then(index)) else { continue };
            let [after, before] = [hit.after, hit.before].map(|call| call.map(str::to_owned));
            struck.nodes.insert((node, fault.to_owned()));
            spans.push((fault, hit.fired_nanos.unwrap_or(note.time), note.time));
            struck.hits.push(Hit { fault: fault.to_owned(), node, after, before });
        }
        let survey = history.notes.iter().find(|note| note.kind == Survey::NOTE);
        struck.survey = survey.and_then(|note| serde_json::from_value(serde_json::json!(note.data)).ok());
        let healed = history.phase_start("heal").unwrap_or(u64::MAX);
        for op in history.ops().filter(|op| op.start < healed && was_sent(history, op)) {
            let met = struck.requests.entry(op.f.to_owned()).or_default();
            let during = spans.iter().filter(|(_, from, to)| op.start <= *to && *from <= op.end);
            met.extend(during.map(|(fault, ..)| (*fault).to_owned()));
        }
        struck
    }

    /// The hits with their sites. One that came after a call names no caller, so it belongs to the sites of that call whose
    /// hits are not yet accounted for. It is left out if those may have been of other faults.
    pub fn located<'a>(&'a self, sites: &'a [SiteCount]) -> Vec<(&'a Hit, &'a str)> {
        let mut left =
            BTreeMap::from_iter(sites.iter().filter(|it| it.hits > 0).map(|it| (&*it.site, it.hits)));
        let mut located = Vec::new();
        for (hit, before) in self.hits.iter().filter_map(|hit| Some((hit, hit.before.as_ref()?))) {
            let whole = format!("{} > {before}", hit.after.as_deref().unwrap_or_default());
            if let Some((&site, &hits)) = left.get_key_value(&*whole).or(left.get_key_value(&**before)) {
                left.insert(site, hits.saturating_sub(1));
                located.push((hit, site));
            }
        }
        let later = Vec::from_iter(self.hits.iter().filter(|hit| hit.before.is_none()));
        for hit in &later {
            let fitting = Vec::from_iter(
                left.iter().filter(|(site, hits)| **hits > 0 && Some(call_of(site)) == hit.after.as_deref()),
            );
            let alike = later.iter().filter(|it| (&it.after, &it.fault) == (&hit.after, &hit.fault)).count();
            if fitting.len() == 1 || fitting.iter().map(|(_, hits)| **hits).sum::<u64>() == alike as u64 {
                located.extend(fitting.into_iter().map(|(site, _)| (*hit, *site)));
            }
        }
        located
    }
}

fn was_sent(history: &History, op: &Op<'_>) -> bool {
    history
        .meta(op.index as usize)
        .is_none_or(|meta| meta.row.as_deref() != Some(squall_engine::scheduler::NO_CONNECTION))
}
