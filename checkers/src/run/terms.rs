//! Checks the terms that nodes report, for targets that make guarantees about them.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::faults::Trait;
use squall_facts::notes::Term;
use squall_history::{Fault, FaultPhase, History, Note};

use super::cluster::anomaly;
use crate::{Anomaly, Budget, Check, Verdict};

/// The check `terms`: at most one node leads in a term, and a node's term never goes back, not even by a crash.
///
/// Uses notes of kind `term`, where `term` is the node's durable term and `leads` says whether it leads. Only
/// targets that make this guarantee have such notes. A node's term may decrease if a fault destroyed its
/// durable state.
///
/// Figures: `terms`, the highest seen.
#[derive(Clone, Copy, Debug, Default)]
pub struct Terms;

/// Whether a fault may have destroyed durable state. A membership change does so only if it wipes the data.
pub(super) fn takes_data(fault: &Fault) -> bool {
    let wiped = fault.kind == "membership" && fault.detail["plan"]["kind"] == "replace";
    wiped || Trait::HarmsDurable.is_of(&fault.kind)
}

impl Check for Terms {
    fn name(&self) -> &str {
        "terms"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let mut seen = Seen::default();
        let taking: BTreeSet<u32> = history.faults.iter().filter(|f| takes_data(f)).map(|f| f.id).collect();
        let mut faults = history.faults.iter().filter(|f| taking.contains(&f.id)).peekable();
        let mut anomalies = Vec::new();
        for (note, _) in Term::all(history) {
            while let Some(fault) = faults.next_if(|f| f.time <= note.time) {
                seen.forgive(&fault.nodes, fault.phase == FaultPhase::Begin);
            }
            anomalies.extend(seen.take(history, note));
        }
        Verdict::from_anomalies("terms", anomalies).with("terms", seen.highest)
    }
}

#[derive(Debug, Default)]
struct Seen<'a> {
    highest: u64,
    terms: BTreeMap<&'a str, u64>,
    leaders: BTreeMap<u64, &'a str>,
    // Per node: the number of active data-loss faults.
    harmed: BTreeMap<&'a str, u32>,
    // Whether some node may have lost its state, and so may have voted twice.
    amnesia: bool,
}

impl<'a> Seen<'a> {
    fn forgive(&mut self, nodes: &'a [String], begins: bool) {
        for node in nodes {
            self.terms.remove(node.as_str());
            let on = self.harmed.entry(node).or_default();
            *on = if begins { *on + 1 } else { on.saturating_sub(1) };
            self.amnesia = true;
        }
    }

    fn take(&mut self, history: &History, note: &'a Note) -> Option<Anomaly> {
        let node = note.node.as_deref()?;
        let Term { term: Some(term), leads } = Term::read(&note.data) else { return None };
        self.highest = self.highest.max(term);
        let before = match self.harmed.get(node) {
            Some(1..) => None,
            _ => self.terms.insert(node, term),
        };
        if let Some(before) = before.filter(|before| *before > term) {
            let text = format!(
                "The term of {node} decreased from {before} to {term}, which must not happen even after \
                     a crash."
            );
            return Some(anomaly(history, "terms", "term-went-back", "", text, note));
        }
        if !leads || self.amnesia {
            return None;
        }
        let other = *self.leaders.entry(term).or_insert(node);
        (other != node).then(|| {
            let text = format!(
                "{other} and {node} both led in term {term}: a node voted twice, or a non-voter's vote \
                     was counted."
            );
            anomaly(history, "terms", "two-leaders", "", text, note)
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::run::testing::Script;

    fn kinds(script: Script) -> Vec<String> {
        let verdict = Terms.check(&script.history(), &Budget::default());
        verdict.anomalies.into_iter().map(|a| a.kind).collect()
    }

    fn says(script: Script, time: u64, node: &str, term: u64, leads: bool) -> Script {
        script.note(time, "term", Some(node), &[("term", json!(term)), ("leads", json!(leads))])
    }

    #[test]
    fn two_leaders_of_a_term_convict_and_of_two_terms_do_not() {
        let fine = || says(says(Script::new(), 1, "n1", 3, true), 2, "n2", 4, true);
        assert_eq!(kinds(fine()), [""; 0]);
        assert_eq!(kinds(says(fine(), 3, "n1", 4, false)), [""; 0]);
        assert_eq!(kinds(says(fine(), 3, "n1", 4, true)), ["two-leaders"]);
    }

    #[test]
    fn a_term_that_goes_back_convicts_unless_the_disk_was_made_to_lie() {
        let back = |script| says(says(script, 1, "n1", 5, false), 9, "n1", 4, false);
        assert_eq!(kinds(back(Script::new())), ["term-went-back"]);
        assert_eq!(kinds(back(Script::new().fault(3, 1, "kill", &["n1"]))), ["term-went-back"]);
        assert_eq!(kinds(back(Script::new().fault(3, 1, "truncate", &["n2"]))), ["term-went-back"]);
        assert_eq!(kinds(back(Script::new().fault(3, 1, "truncate", &["n1"]).heal(4, 1, None))), [""; 0]);
    }
}
