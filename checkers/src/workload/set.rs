//! Set: what was added and acknowledged is in the last read, and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use squall_history::{History, Op, Outcome, Value};

use super::report::{after_all, anomaly, items, no_list};
use crate::{Budget, Check, Verdict};

/// Judges `add` and the last ok `read` of everything, by key where there are keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

/// An element, and the key of its set.
type Element<'a> = (&'a Value, &'a Value);

impl Check for Set {
    fn name(&self) -> &str {
        "set"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        if let Some(why) = no_list(history) {
            return Verdict::misfit("set", why);
        }
        let adds = || history.ops().filter(|op| op.f == "add");
        let attempts: BTreeSet<Element<'_>> = adds().map(|op| (op.key, op.input)).collect();
        let acknowledged: BTreeSet<Element<'_>> =
            adds().filter(|op| op.outcome == Outcome::Ok).map(|op| (op.key, op.input)).collect();
        // The last read of each set. Nil means no result, not an empty set.
        let mut last: BTreeMap<&Value, Op<'_>> = BTreeMap::new();
        for op in
            history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok && !op.output.is_nil())
        {
            if last.get(op.key).is_none_or(|before| before.completed < op.completed) {
                last.insert(op.key, op);
            }
        }
        if last.is_empty() {
            return Verdict::unknown("set", "the set was never read");
        }
        let seen: BTreeSet<Element<'_>> = last
            .iter()
            .flat_map(|(key, read)| items(read.output).into_iter().map(|item| (*key, item)))
            .collect();
        // The read need not include adds that were acknowledged after it began.
        let is_due = |op: &Op<'_>| {
            op.outcome == Outcome::Ok && last.get(op.key).is_some_and(|last| op.completed < last.invoked)
        };
        let due: BTreeSet<Element<'_>> = adds().filter(is_due).map(|op| (op.key, op.input)).collect();
        let lost: Vec<Element<'_>> = due.into_iter().filter(|v| !seen.contains(v)).collect();
        let unexpected: Vec<Element<'_>> = seen.iter().copied().filter(|v| !attempts.contains(v)).collect();
        let recovered: Vec<Element<'_>> =
            seen.iter().copied().filter(|v| attempts.contains(v) && !acknowledged.contains(v)).collect();
        let ok = seen.iter().filter(|v| attempts.contains(*v)).count();
        let shown = |elements: &[Element<'_>]| match history.is_keyed() {
            true => json!(elements),
            false => json!(elements.iter().map(|(_, value)| value).collect::<Vec<_>>()),
        };
        let mut found = Vec::new();
        if let Some((key, first)) = lost.first() {
            let added = adds().find(|op| (op.key, op.input) == (*key, *first)).map(|op| op.index);
            let read = last[key].index;
            let text = format!(
                "{} elements were acknowledged, but the last read (#{read}) does not show them, for example \
                 {first}.",
                lost.len()
            );
            found.push(anomaly("set", "lost", text, added.into_iter().chain([read]).collect()));
        }
        if let Some((key, first)) = unexpected.first() {
            let read = last[key].index;
            let text = format!(
                "{} elements of the last read (#{read}) were never added, for example {first}.",
                unexpected.len()
            );
            found.push(anomaly("set", "unexpected", text, vec![read]));
        }
        let verdict = Verdict::from_anomalies("set", found)
            .with("attempt_count", attempts.len())
            .with("acknowledged_count", acknowledged.len())
            .with("ok_count", ok)
            .with("lost_count", lost.len())
            .with("recovered_count", recovered.len())
            .with("unexpected_count", unexpected.len())
            .with("lost", shown(&lost))
            .with("recovered", shown(&recovered))
            .with("unexpected", shown(&unexpected));
        after_all(verdict, history, "add")
    }
}
