//! Draws a run's workload: one of those that the target supports, or a mix of them, with options.

use std::collections::BTreeSet;

use serde_json::{Value as Json, json};
use squall_campaign::Registry;
use squall_campaign::campaign::{Choice, RunPlan};
use squall_campaign::registry::suits;
use squall_engine::losses::PREFIX;
use squall_engine::protocol::Target;
use squall_engine::vary::{TargetVariations, WorkloadVariations};

use super::dice::{Dice, set};

const MIX: &str = "mix";
/// The choice of whether the first workload is one of those that are newer than stored hunts.
const RECENT: &str = "recent_workload";
/// How many workloads run together, with weights. A mix shares the cost of starting the cluster, but dilutes each part.
const PARTS: [(usize, u32); 3] = [(1, 5), (2, 3), (3, 2)];
/// The share of the runs to which a workload that checks the whole store is added.
const ACCOMPANIED: f64 = 0.5;
/// Milliseconds from one burst to the next, with weights. A burst lasts that time divided by the divisor.
const BURSTS_EVERY: [(u32, u32); 2] = [(700, 2), (1700, 1)];
const BURST_DIVISOR: u32 = 10;
const PREFIX_WEIGHT: u32 = 16;
/// Tries to find options that suit the target.
const ATTEMPTS: u64 = 64;

/// A workload that a hunt may choose.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub name: &'static str,
    pub variations: WorkloadVariations,
    /// Whether it can be a part of a mix.
    mixes: bool,
}

/// Draws workloads for one target with its options.
#[derive(Clone, Copy)]
pub(super) struct Workloads<'a> {
    pub registry: &'a Registry,
    pub target: &'a dyn Target,
    pub declared: &'a TargetVariations,
}

impl Workloads<'_> {
    /// The workloads that the target supports with some of their options, each with an example of such options.
    /// If the target `is_lossy` with some of its options, most runs check what it may lose.
    pub fn candidates(self, is_lossy: bool) -> Vec<(Candidate, Choice)> {
        let candidate = |name: &'static str| {
            let made = self.registry.make_workload(name, &Json::Null).ok()?;
            // A workload without operations suits every target and checks nothing.
            let mut variations = (!made.functions().is_empty()).then(|| made.variations())?;
            variations.weight += if is_lossy && name == PREFIX { PREFIX_WEIGHT } else { 0 };
            let candidate = Candidate { name, variations, mixes: self.can_mix(&[name]) };
            let example = self.with_options(&candidate, false, &mut Dice::new(0, None))?;
            (candidate.variations.weight > 0).then_some((candidate, example))
        };
        let all = self.registry.workloads().iter().filter_map(|kind| candidate(kind.name));
        // The built-in workloads that cannot be mixed are Maelstrom's, which mostly repeat the others.
        let built_in = Registry::default();
        let is_maelstrom = |c: &Candidate| {
            !c.mixes
                && c.name != PREFIX
                && !c.variations.is_defined_by_target
                && built_in.workloads().iter().any(|k| k.name == c.name)
        };
        let (maelstrom, others): (Vec<_>, Vec<_>) = all.partition(|(candidate, _)| is_maelstrom(candidate));
        if others.is_empty() { maelstrom } else { others }
    }

    /// The operations that a candidate sends with any of the options that may be drawn for it.
    pub fn functions(self, candidate: &Candidate) -> BTreeSet<&'static str> {
        let drawn =
            (0..ATTEMPTS).filter_map(|seed| self.with_options(candidate, false, &mut Dice::new(seed, None)));
        let made = drawn.filter_map(|choice| self.registry.make_workload(&choice.name, &choice.options).ok());
        made.flat_map(|workload| workload.functions()).collect()
    }

    /// Chooses among `candidates`. Returns the workload, and the names of its parts.
    pub fn draw(
        self,
        candidates: &[&Candidate],
        nodes: u32,
        dice: &mut Dice<'_>,
    ) -> Option<(Choice, Vec<&'static str>)> {
        let possible: Vec<&Candidate> =
            candidates.iter().copied().filter(|c| c.variations.nodes_min <= nodes).collect();
        let pick = |name: &str, among: &[&Candidate], dice: &mut Dice<'_>| {
            let weights: Vec<_> = among.iter().map(|c| (c.name, c.variations.weight)).collect();
            let name = dice.pick(name, &weights)?;
            possible.iter().copied().find(|c| c.name == name)
        };
        let (recent, older): (Vec<&Candidate>, Vec<_>) =
            possible.iter().partition(|c| c.variations.is_recent);
        let weight = |all: &[&Candidate]| f64::from(all.iter().map(|c| c.variations.weight).sum::<u32>());
        let may_be_recent = !recent.is_empty() && !dice.is_pinned_without(&[RECENT]);
        let is_recent =
            older.is_empty() || may_be_recent && dice.chance(RECENT, weight(&recent) / weight(&possible));
        let mut parts = vec![pick("workload", if is_recent { &recent } else { &older }, dice)?];
        if older.len() + usize::from(is_recent) > 1 {
            for place in 2..=dice.pick("workloads", &PARTS)? {
                parts.extend(pick(&format!("workload{place}"), &self.mixable(&older, &parts), dice));
            }
        }
        let companion = self.mixable(&possible, &parts).into_iter().find(|c| c.variations.accompanies);
        parts.extend(companion.filter(|c| dice.chance(&format!("with.{}", c.name), ACCOMPANIED)));
        let mixed = parts.len() > 1;
        let chosen = parts.iter().map(|part| self.with_options(part, mixed, dice));
        let mut chosen: Vec<Choice> = chosen.collect::<Option<_>>()?;
        let workload = match mixed {
            true => {
                let of: Vec<Json> = chosen.iter().map(cell).collect();
                Choice { options: json!({ "of": of }), ..Choice::named(MIX) }
            }
            false => chosen.pop()?,
        };
        Some((workload, parts.iter().map(|part| part.name).collect()))
    }

    /// In this `share` of the runs, sends the load of a drawn workload in bursts. Only `mix` can do that.
    pub fn in_bursts(self, plan: &mut RunPlan, parts: &[String], share: f64, dice: &mut Dice<'_>) {
        let can_wait = |name: &String| {
            let made = self.registry.make_workload(name, &Json::Null);
            self.can_mix(&[name]) && made.is_ok_and(|workload| !workload.variations().checks_timeouts)
        };
        if !parts.iter().all(can_wait) || !dice.chance("bursts", share) {
            return;
        }
        let Some(millis) = dice.pick("bursts.every", &BURSTS_EVERY) else { return };
        if plan.workload.name != MIX {
            plan.workload = Choice { options: json!({ "of": [cell(&plan.workload)] }), ..Choice::named(MIX) };
        }
        let bursts =
            json!({ "every": format!("{millis}ms"), "for": format!("{}ms", millis / BURST_DIVISOR) });
        plan.workload.options["bursts"] = bursts;
        // Every client also sends at the start of each burst, so the run has about as many operations as before.
        plan.rate.0 = plan.rate.0.map(|rate| rate * f64::from(BURST_DIVISOR / 2));
    }

    /// Draws the options that the user left open in a workload that they named.
    pub fn complete(self, named: &Choice, consistency: Option<&str>, dice: &mut Dice<'_>) -> Choice {
        let Ok(made) = self.registry.make_workload(&named.name, &named.options) else { return named.clone() };
        let variations = made.variations();
        let completed = dice.retry(ATTEMPTS, |dice| {
            let choice = self.drawn(named.clone(), &variations, false, dice);
            self.can_check(&choice, consistency).then_some(choice)
        });
        completed.unwrap_or_else(|| named.clone())
    }

    /// Sets options of a workload or of the parts of a mix, if they have one of these names and the target does not decide any.
    pub fn adjust(self, workload: &mut Choice, names: &[&str], options: &Json) {
        let options = || options.as_object().into_iter().flatten();
        let adjust = |part: &mut Choice| {
            let mut declared = self.declared.workloads.get(&part.name).into_iter().flatten();
            if names.contains(&&*part.name)
                && !declared.any(|varied| options().any(|(name, _)| name == varied.name()))
            {
                options().for_each(|(name, value)| set(&mut part.options, &[name], value.clone()));
            }
        };
        adjust(workload);
        for part in workload.options.get_mut("of").and_then(Json::as_array_mut).into_iter().flatten() {
            let (name, options) = part
                .as_object()
                .and_then(|it| it.iter().next())
                .map_or((part.as_str(), &Json::Null), |(name, options)| (Some(name), options));
            let mut choice = Choice { options: options.clone(), ..Choice::named(name.unwrap_or_default()) };
            adjust(&mut choice);
            *part = cell(&choice);
        }
    }

    /// Whether `mix` accepts these parts. No other workload survives the crashes that `prefix` is for.
    fn can_mix(self, names: &[&str]) -> bool {
        !names.contains(&PREFIX) && self.registry.make_workload(MIX, &json!({ "of": names })).is_ok()
    }

    /// Those of `candidates` that can run beside `parts`.
    fn mixable<'c>(self, candidates: &[&'c Candidate], parts: &[&Candidate]) -> Vec<&'c Candidate> {
        let fits = |candidate: &&Candidate| {
            let names: Vec<&str> = parts.iter().chain([candidate]).map(|part| part.name).collect();
            candidate.mixes && self.can_mix(&names)
        };
        candidates.iter().copied().filter(fits).collect()
    }

    fn with_options(self, candidate: &Candidate, mixed: bool, dice: &mut Dice<'_>) -> Option<Choice> {
        let mut choice = Choice::named(candidate.name);
        for (name, value) in &candidate.variations.required {
            set(&mut choice.options, &[name], value.clone());
        }
        dice.retry(ATTEMPTS, |dice| {
            let choice = self.drawn(choice.clone(), &candidate.variations, mixed, dice);
            self.can_check(&choice, None).then_some(choice)
        })
    }

    fn drawn(self, mut choice: Choice, own: &WorkloadVariations, mixed: bool, dice: &mut Dice<'_>) -> Choice {
        let declared = self.declared.workloads.get(&choice.name).map_or(&[][..], Vec::as_slice);
        let alone = own.alone.iter().filter(|_| !mixed);
        // The target's values come first, and an option that is set is not drawn again.
        let varied = declared.iter().chain(&own.options).chain(alone);
        dice.options(&format!("workload.{}", choice.name), varied, &mut choice.options);
        choice
    }

    /// Whether the target has the workload's operations, and the workload can check what the target promises.
    fn can_check(self, choice: &Choice, consistency: Option<&str>) -> bool {
        self.registry.make_workload(&choice.name, &choice.options).is_ok_and(|workload| {
            let promised = workload.consistency(self.target.promises());
            suits(self.target, &*workload) && workload.checks(consistency.unwrap_or(&promised)).is_ok()
        })
    }
}

/// A choice as `mix` takes it.
fn cell(choice: &Choice) -> Json {
    if choice.options.is_null() { json!(choice.name) } else { json!({ &choice.name: choice.options }) }
}
