//! The space of runs that a hunt draws from: everything that a target supports and the user left open.
//!
//! A draw is a pure function of its seed. It is validated like a campaign, and drawn again if it is impossible, so no
//! default can get a target refused.

mod catalog;
mod dice;
mod errors;
mod faults;
mod fixed;
mod load;
mod quorums;
mod request;
mod requests;
mod saturation;
mod scenario;
mod scope;
mod steps;
mod storage;
mod support;
mod timeouts;
mod workloads;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde_json::{Value as Json, json};
use squall_campaign::Registry;
use squall_campaign::campaign::{Campaign, Dropped, Expect, RunPlan};
use squall_campaign::internal::descriptions;
use squall_campaign::run::{Fitted, fit};
use squall_cluster::Provider;
use squall_engine::protocol::Target;

use super::effects::planned;
use crate::run::logs::mix;
pub use dice::{Choices, DEFAULT};
pub use fixed::Fixed;
pub use request::{Hints, Track, is_requested};
pub use requests::Batch;
pub use scenario::Scenario;
pub use scope::{ROLE, WHOLE};
use support::{Support, Wishes};

/// The target whose nodes speak Maelstrom's protocol. It accepts any operation, although a node implements only one
/// workload and need not survive a crash, so nothing can be drawn for it.
const MAELSTROM: &str = "maelstrom";

/// A run, and the choices that led to it.
#[derive(Clone, Debug, PartialEq)]
pub struct Draw {
    pub plan: RunPlan,
    pub choices: Choices,
}

/// Maps seeds to runs.
#[derive(Debug)]
pub struct Space<'a> {
    pub(super) registry: &'a Registry,
    provider: Arc<dyn Provider>,
    dropped: Vec<Dropped>,
    wishes: Wishes,
    targets: Vec<Support>,
    /// The combinations of what the user named, each with the index of its target.
    bases: Vec<(usize, RunPlan)>,
    /// The kinds of fault that the user named.
    pub asked: BTreeSet<String>,
    /// Sentences on what the user gave and no run will use, apart from [`Space::dropped`].
    pub left_out: BTreeSet<String>,
}

impl<'a> Space<'a> {
    /// Validates what the user fixed, and asks the targets and the campaign's provider what they support.
    pub async fn prepare(registry: &'a Registry, campaign: Campaign, fixed: &Fixed) -> anyhow::Result<Self> {
        let names_faults = fixed.is_everything() || fixed.names("faults") || fixed.names("schedule");
        let is_maelstrom = campaign.targets.iter().any(|target| target.name == MAELSTROM);
        let fixed = if is_maelstrom { &Fixed::everything() } else { fixed };
        let is_calm = campaign.faults.iter().all(Vec::is_empty) && campaign.schedule.is_empty();
        let wishes = Wishes {
            open: fixed.open(),
            swarm: campaign.swarm,
            threads: !(is_calm && fixed.names("faults")),
            failpoints: !fixed.is_everything(),
            concurrency: campaign.concurrency,
            consistency: campaign
                .workloads
                .iter()
                .any(|workload| workload.options.get("consistency").is_some()),
        };
        // Swarm mode is applied to each seed instead.
        let campaign = Campaign { repeat: 1, swarm: false, ..campaign };
        // Errors in a target's name or options are reported with their place in the file.
        let named = Campaign { workloads: Vec::new(), faults: Vec::new(), ..campaign.clone() };
        let support = |target| {
            Support::of(registry, target, &wishes.open)
                .map_err(|e| named.resolve(registry).err().map_or(e, Into::into))
        };
        let mut targets = campaign.targets.iter().map(support).collect::<anyhow::Result<Vec<_>>>()?;
        let parts = match wishes.open.is_empty() {
            true => vec![campaign.clone()],
            false => {
                targets.iter().map(|t| t.filled(registry, &campaign, fixed)).collect::<Result<_, _>>()?
            }
        };
        let (mut bases, mut dropped) = (Vec::new(), Vec::new());
        let (mut asked, mut left_out) = (BTreeSet::new(), BTreeSet::new());
        let mut provider = campaign.make_provider()?;
        for mut part in parts {
            let Fitted { provider: made, plans, dropped: its, .. } = fit(registry, &mut part).await?;
            for plan in plans {
                let named =
                    planned(&plan).filter(|fault| names_faults && !fault.of_all && fault.name != "none");
                asked.extend(named.map(|fault| fault.name.clone()));
                left_out.extend(plan.warnings.iter().cloned());
                let target = targets.iter().position(|support| support.target == plan.target).unwrap_or(0);
                // A hunt reports every anomaly, even one that the campaign expects.
                bases.push((target, RunPlan { expect: Expect::Valid, warnings: Vec::new(), ..plan }));
            }
            (provider, dropped) = (made, its);
        }
        anyhow::ensure!(!bases.is_empty(), "the campaign has no run");
        let probes = provider.probe().await;
        let missing: BTreeSet<_> = probes.iter().filter(|p| !p.available).map(|p| p.capability).collect();
        for target in &mut targets {
            target.add_faults(registry, &*provider, &missing)?;
            left_out.extend(target.left_out(registry, &wishes.open)?);
        }
        Ok(Space { registry, provider, dropped, wishes, targets, bases, asked, left_out })
    }

    /// The folder of the first target's description, or else the working directory.
    pub fn folder(&self) -> std::path::PathBuf {
        let file = self.targets.first().and_then(|it| std::fs::canonicalize(&it.target.name).ok());
        file.and_then(|it| Some(it.parent()?.to_owned())).or(std::env::current_dir().ok()).unwrap_or_default()
    }

    /// A digest for each key of the targets' descriptions. It does not depend on where the project is.
    pub fn description(&self) -> anyhow::Result<BTreeMap<String, u64>> {
        let mut digests = BTreeMap::new();
        for support in &self.targets {
            let Some(loaded) = descriptions(self.registry).of(&support.target)? else { continue };
            for (key, value) in loaded.stored_keys()? {
                let digest = digests.entry(key).or_default();
                *digest = mix(0, format!("{digest} {value}").as_bytes());
            }
        }
        Ok(digests)
    }

    /// The described programs, and where they run.
    pub fn programs(&self) -> anyhow::Result<BTreeMap<String, serde_json::Value>> {
        let mut names = BTreeMap::new();
        for support in &self.targets {
            names.extend(
                descriptions(self.registry).of(&support.target)?.iter().flat_map(|it| it.placed_programs()),
            );
        }
        Ok(names)
    }

    /// A digest of what is hunted, on which the shards of a hunt agree.
    pub fn digest(&self) -> anyhow::Result<String> {
        let base = |(_, plan): &(usize, RunPlan)| {
            let RunPlan {
                target,
                workload,
                consistency,
                faults,
                schedule,
                nodes,
                workers,
                rate,
                time_limit,
                ..
            } = plan;
            let name = self.registry.make_target(&target.name, &target.options)?.name().to_owned();
            let size = json!([nodes, workers, rate, time_limit]);
            anyhow::Ok(json!([name, target.options, workload, consistency, faults, schedule, size]))
        };
        let bases = self.bases.iter().map(base).collect::<anyhow::Result<Json>>()?;
        let all = json!([bases, self.description()?, self.wishes.open]);
        Ok(format!("{:016x}", mix(0, all.to_string().as_bytes())))
    }

    /// Whether its runs try crash states. They name their failing state, and have nothing to shrink.
    pub fn tries_crash_states(&self) -> bool {
        let made = |target: &Support| self.registry.make_target(&target.target.name, &target.target.options);
        self.targets
            .iter()
            .all(|target| made(target).is_ok_and(|it| squall_engine::described::tries_crash_states(&*it)))
    }

    pub fn provider(&self) -> Arc<dyn Provider> {
        self.provider.clone()
    }

    /// The faults that the user asked for and the provider cannot inject.
    pub fn dropped(&self) -> &[Dropped] {
        &self.dropped
    }

    /// A sentence on the faults that are added to those that were named or drawn, if there are any.
    pub fn additions(&self) -> Option<String> {
        let supports =
            |prefix: &str| self.wishes.failpoints && self.targets.iter().any(|t| t.has_fault(prefix));
        let has_plain_form =
            |(_, plan): &(usize, RunPlan)| plan.faults.iter().any(faults::has_failpoint_form);
        let may_sharpen = self.wishes.open.has("faults") || self.bases.iter().any(has_plain_form);
        let threads =
            (self.wishes.threads && supports("threads")).then_some("stall and preempt threads (`threads`)");
        let failpoints = (may_sharpen && supports("failpoint-"))
            .then_some("let faults strike at system calls (`failpoint-…`)");
        let added: Vec<&str> = threads.into_iter().chain(failpoints).collect();
        (!added.is_empty()).then(|| format!("some runs also {}", added.join(", and ")))
    }

    pub fn target_names(&self) -> Vec<String> {
        let made = self
            .targets
            .iter()
            .filter_map(|it| self.registry.make_target(&it.target.name, &it.target.options).ok());
        made.map(|target| target.name().to_owned()).collect()
    }

    pub fn has_several_targets(&self) -> bool {
        self.targets.len() > 1
    }

    /// The kinds of run among which a hunt can choose. There are none if the user has named the faults.
    pub fn tracks(&self) -> Vec<Track> {
        let is_open = self.wishes.open.has("faults") && !self.tries_crash_states();
        let targets = self.targets.iter().enumerate().filter(|_| is_open);
        targets.flat_map(|(index, target)| target.tracks(self.registry, index)).collect()
    }

    /// The index of the target and the combination that a seed gets.
    fn base_of(&self, seed: u64) -> &(usize, RunPlan) {
        &self.bases[(seed % self.bases.len() as u64) as usize]
    }

    pub fn target_of(&self, seed: u64) -> usize {
        self.base_of(seed).0
    }

    /// The number of seeds after which their combinations repeat.
    pub fn cycle(&self) -> usize {
        self.bases.len()
    }

    /// The choices that make a seed of the track's target a run of that track, if it can be one.
    pub fn choices_for(&self, seed: u64, track: &Track, hints: &Hints) -> Option<Choices> {
        let base = RunPlan { seed, ..self.base_of(seed).1.clone() };
        let with = |hints| {
            self.targets[track.target].complete(self.registry, &base, &self.wishes, &track.choices(hints))
        };
        // A timeout may be too long for a fixed `time_limit`, and a call may not suit the number of nodes.
        let free = Hints { timeout: None, call: None, ..hints.clone() };
        with(hints).or_else(|| {
            [Scenario::Timeouts, Scenario::Inputs].contains(&track.scenario).then(|| with(&free))?
        })
    }

    /// The faults that a hunt can aim at a role with so many `replicas` in runs like this one.
    pub fn drawable(
        &self,
        target: &dyn Target,
        plan: &RunPlan,
        role: &str,
        replicas: usize,
    ) -> BTreeSet<&'static str> {
        let own = self.targets.iter().find(|it| it.target.name == plan.target.name);
        own.map(|it| it.drawable(target, plan, role, replicas)).unwrap_or_default()
    }

    /// Whether the sweep may use this fault in runs like this one.
    pub fn may_sweep(&self, plan: &RunPlan, fault: &str) -> bool {
        self.targets.iter().any(|it| it.target.name == plan.target.name && it.may_sweep(plan, fault))
    }

    /// The run for `seed`. Consecutive seeds cycle through the targets, workloads and faults that the user named.
    pub fn draw(&self, seed: u64) -> Draw {
        self.draw_with(seed, &Choices::new())
    }

    /// The run that `seed` had in release 075cb26, whose hunts can be resumed.
    pub fn draw_as_released(&self, seed: u64) -> RunPlan {
        // A value that no choice has leaves it to the seed.
        let choices = [dice::SPECIAL, ROLE, storage::CALM].map(|name| (name.to_owned(), String::new()));
        self.draw_with(seed, &choices.into()).plan
    }

    /// Like [`Space::draw`], but the `pinned` choices keep their values where that is possible.
    pub fn draw_with(&self, seed: u64, pinned: &Choices) -> Draw {
        const NAME: &str = "combination";
        let kept = self.bases.iter().find(|(_, base)| pinned.get(NAME) == Some(&base.combination));
        let (target, base) = kept.unwrap_or(self.base_of(seed));
        let seeded = RunPlan { seed, ..base.clone() };
        let mut draw = self.targets[*target].draw(self.registry, seeded, &self.wishes, pinned);
        draw.plan.name = format!("{}-seed{seed}", draw.plan.combination);
        if self.bases.len() > 1 {
            draw.choices.insert(NAME.to_owned(), base.combination.clone());
        }
        draw
    }
}
