//! The sweep of what roles ask of each other: each kind of request, each pool and each name fails once in each way.

use std::collections::{BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_cluster::connections::LOST_REPLY;
use squall_engine::protocol::merged;
use squall_facts::faults::Trait;
use squall_requests::{Ends, Protocol, Seen, Survey};

use super::layout::Layout;
use super::space::Batch;

/// The most trials, and the most in one run.
const TRIALS_MAX: usize = 2000;
const BATCH_MAX: usize = 6;
/// A failing run counts as so many tries, so that a finding does not starve the others.
const FAILURE: u32 = 4;
/// Until each way was tried, other scenarios get only one of so many runs. Until each trial was, the sweep gets one of so many.
const OTHERS_EVERY: u64 = 4;
const SWEEP_EVERY: u64 = 3;

/// One way to fail, aimed at one thing.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Trial {
    fault: String,
    way: Json,
    aim: Json,
    /// Whether no request came in its turn, so that it needs the whole run.
    is_rare: bool,
}

impl Trial {
    fn is_in(&self, batch: &Batch) -> bool {
        self.fault == batch.fault && batch.each.contains(&merged(&self.way, &self.aim))
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Sweep {
    surveys: u32,
    /// Each with the number of runs that have had it.
    trials: Vec<(Trial, u32)>,
    /// The requests that it cannot see, in words.
    pub undecoded: BTreeSet<String>,
}

/// The ways in which the server or a usual proxy can fail these requests.
pub(super) fn ways(seen: &Seen) -> impl Iterator<Item = (&'static str, Json)> + use<> {
    let (has_routes, is_http) = (seen.kind.protocol.has_routes(), seen.kind.protocol == Protocol::Http);
    let all = [
        ("request-error", json!({}), seen.can_fail),
        ("request-error", json!({ "when": "after" }), seen.can_fail),
        ("cut-reply", json!({}), has_routes),
        ("slow-request", json!({ "when": "after" }), seen.can_fail),
        ("request-error", json!({ "error": 429 }), is_http),
        // Without a key, the caller has not said that a repetition is safe.
        ("repeat-request", json!({ "keyed": true }), seen.has_idempotency_key),
        ("slow-request", json!({ "when": "before" }), seen.can_fail),
        ("slow-request", json!({ "when": "body" }), has_routes),
    ];
    all.into_iter().filter(|(.., applies)| *applies).map(|(fault, way, _)| (fault, way))
}

/// The options that select these requests, if one role sends them to another.
fn aim_at(layout: &Layout, Seen { ends, kind, .. }: &Seen) -> Option<Json> {
    let which = match (kind.protocol.has_routes(), kind.object.starts_with('/')) {
        (true, true) => json!({ "method": kind.verb, "route": kind.object }),
        (true, false) => json!({ "method": kind.verb }),
        (false, _) => json!({ "command": kind.to_string() }),
    };
    Some(merged(&aim_between(layout, ends)?, &which))
}

/// The same for all requests between two ends.
fn aim_between(layout: &Layout, ends: &Ends) -> Option<Json> {
    let [from, to] = layout.caller_and_server(ends.from, ends.to)?.map(|part| &part.scope);
    Some(json!({ "from": from, "to": to, "port": ends.port }))
}

impl Sweep {
    /// Learns from a run that has looked at requests.
    pub fn add(&mut self, layout: &Layout, survey: &Survey) {
        self.surveys += 1;
        self.undecoded.extend(survey.undecoded.iter().cloned());
        let mut add = |fault: &str, way: Json, aim: Json| {
            let trial = Trial { fault: fault.to_owned(), way, aim, is_rare: false };
            if layout.swept.contains(fault)
                && self.trials.len() < TRIALS_MAX
                && self
                    .trials
                    .iter()
                    .all(|(it, _)| (&it.fault, &it.way, &it.aim) != (&trial.fault, &trial.way, &trial.aim))
            {
                self.trials.push((trial, 0));
            }
        };
        for seen in &survey.requests {
            let Some(aim) = aim_at(layout, seen) else { continue };
            // A request that was seen once, as after a restart, would mostly be missed.
            ways(seen).filter(|_| seen.count > 1).for_each(|(fault, way)| add(fault, way, aim.clone()));
            if seen.is_pooled {
                add(
                    "half-open",
                    json!({ "between": [aim["from"], aim["to"]], "port": seen.ends.port }),
                    json!({}),
                );
            }
        }
        // A reply can be lost in any protocol.
        for aim in survey.opaque.iter().filter_map(|ends| aim_between(layout, ends)) {
            add(LOST_REPLY, json!({}), aim);
        }
        for &(by, of, is_repeated) in &survey.lookups {
            let Some([from, to]) = layout.caller_and_server(Some(by), of) else { continue };
            add("new-address", json!({ "on": to.scope }), json!({}));
            if is_repeated {
                add("dns", json!({}), json!({ "from": from.scope, "to": to.scope }));
            }
        }
        layout.own_faults.iter().for_each(|fault| add(fault, json!({}), json!({})));
        // An operation may end at its first error, so errors in a row never reach its second request of the same kind.
        let fallible = survey.requests.iter().filter(|it| it.can_fail && it.count > 1);
        fallible
            .filter_map(|it| aim_at(layout, it))
            .for_each(|aim| add("request-error", json!({ "share": 0.4 }), aim));
    }

    /// Lets those trials of a run be made again that met no request in their turn.
    pub fn review(&mut self, layout: &Layout, batch: &Batch, survey: &Survey) {
        let met = survey.requests.iter().filter(|seen| seen.met.contains(&batch.fault));
        let met = Vec::from_iter(met.filter_map(|seen| aim_at(layout, seen)));
        for (trial, tries) in &mut self.trials {
            if batch.takes_turns && trial.is_in(batch) && !met.contains(&trial.aim) {
                (trial.is_rare, *tries) = (true, 0);
            }
        }
    }

    /// Whether runs have looked, and found nothing to aim at.
    pub fn is_pointless(&self) -> bool {
        self.surveys > 0 && self.trials.is_empty()
    }

    /// Whether the hunt's run with this number is the sweep's. Its usual share would wait for the first round of all other
    /// scenarios, which is long with several roles.
    pub fn is_due(&self, pick: u64) -> bool {
        if self.tries_by_way().values().any(|tries| *tries == 0) {
            !pick.is_multiple_of(OTHERS_EVERY)
        } else {
            pick.is_multiple_of(SWEEP_EVERY) && self.untried().next().is_some()
        }
    }

    fn tries_by_way(&self) -> HashMap<(&str, &Json), u32> {
        let mut sums = HashMap::new();
        self.trials.iter().for_each(|(it, tries)| {
            *sums.entry((&*it.fault, &it.way)).or_default() += tries + u32::from(it.is_rare)
        });
        sums
    }

    /// The fault of each trial that no run has had.
    pub fn untried(&self) -> impl Iterator<Item = &str> {
        self.trials.iter().filter(|(_, tries)| *tries == 0).map(|(trial, _)| &*trial.fault)
    }

    /// The trials of the next run: some of those that were tried least, in the way that was tried least.
    pub fn next(&self) -> Option<Batch> {
        let by_way = self.tries_by_way();
        let (first, round) =
            self.trials.iter().min_by_key(|(it, tries)| (*tries, by_way[&(&*it.fault, &it.way)]))?;
        let alike = self.trials.iter().filter(|(it, tries)| {
            (&it.fault, &it.way, it.is_rare, tries) == (&first.fault, &first.way, first.is_rare, round)
        });
        let each = alike.take(BATCH_MAX).map(|(it, _)| merged(&it.way, &it.aim)).collect();
        let takes_turns = *round == 0 && !first.is_rare && Trait::Requests.is_of(&first.fault);
        Some(Batch { fault: first.fault.clone(), each, round: *round, takes_turns })
    }

    /// Removes the next batch, and returns whether there was one.
    pub fn skip(&mut self) -> bool {
        self.next().map(|batch| self.trials.retain(|(it, _)| !it.is_in(&batch))).is_some()
    }

    /// A run with this batch begins, or has failed.
    pub fn count(&mut self, batch: &Batch, has_failed: bool) {
        let own = self.trials.iter_mut().filter(|(it, _)| it.is_in(batch));
        own.for_each(|(_, tries)| *tries += if has_failed { FAILURE } else { 1 });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hunt::coverage::tests::layout;

    #[test]
    fn replies_between_roles_are_lost_in_unknown_protocols_unless_that_is_left_out() {
        let opaque = [Some(0), Some(1), None].map(|from| Ends { from, to: 1, port: 5 }).into();
        let survey = Survey { opaque, ..Survey::default() };
        let next = |swept: &str| {
            let mut sweep = Sweep::default();
            sweep.add(&Layout { swept: [swept.to_owned()].into(), ..layout() }, &survey);
            sweep.next().map(|batch| batch.each)
        };
        assert_eq!(next(LOST_REPLY), Some(vec![json!({ "from": "app", "to": "db", "port": 5 })]));
        assert_eq!(next("request-error"), None);
    }

    #[test]
    fn each_kind_fails_once_in_each_allowed_way_before_any_fails_again() {
        let seen = |from: Option<usize>, verb: &str| {
            json!({ "from": from, "to": 1, "port": 5, "protocol": "mysql", "verb": verb, "object": "", "count": 9,
                    "can_fail": verb != "BEGIN", "has_idempotency_key": false, "is_pooled": true, "met": [] })
        };
        let requests =
            [seen(Some(0), "BEGIN"), seen(Some(0), "COMMIT"), seen(None, "SELECT"), seen(Some(1), "CALL")];
        let survey =
            serde_json::from_value(json!({ "requests": requests, "lookups": [[0, 1, false]] })).unwrap();
        let swept = ["request-error", "repeat-request", "dns", "new-address"].map(str::to_owned).into();
        let (mut sweep, mut tried) = (Sweep::default(), Vec::new());
        sweep.add(&Layout { swept, ..layout() }, &survey);
        let missed = sweep.next().unwrap();
        sweep.count(&missed, false);
        sweep.review(&layout(), &missed, &survey);
        while let Some(batch) = sweep.next().filter(|it| it.round == 0) {
            sweep.count(&batch, false);
            assert!(
                missed.takes_turns && batch != missed,
                "a trial that has missed its turn gets a whole run"
            );
            tried.extend(
                batch.each.iter().map(|it| format!("{} {} {}", batch.fault, it["command"], it["when"])),
            );
        }
        assert_eq!(
            tried,
            [
                r#"request-error "COMMIT" "after""#,
                "new-address null null",
                r#"request-error "COMMIT" null"#,
                r#"request-error "COMMIT" null"#
            ]
        );
    }
}
