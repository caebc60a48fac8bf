//! What one target supports, and the draw of a run from it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use squall_campaign::campaign::{Campaign, Choice, Concurrency, RunPlan, drawn};
use squall_campaign::internal::descriptions;
use squall_campaign::{Refused, Registry};
use squall_cluster::{Capability, Provider};
use squall_engine::described::{Group, OWN, OWN_FAULT, UNTESTED, client_nodes, roles, tries_crash_states};
use squall_engine::losses::{MayLose, PREFIX};
use squall_engine::protocol::Target;
use squall_engine::vary::TargetVariations;
use squall_facts::faults::{CRASHES, Trait};

use super::catalog::{self, Catalog, Supported};
use super::dice::{Choices, Dice, SPECIAL};
use super::faults::Faults;
use super::fixed::{Fixed, Open};
use super::request::{SIZE, SWEEP, Track};
use super::scenario::{Load, SHARES, Scenario, TAKEOVERS_WITH_LEASES};
use super::scope::{QUORUM, Scope, WHOLE};
use super::workloads::{Candidate, Workloads};
use super::{Draw, errors, load, quorums, storage, timeouts};

/// Tries to find a possible run, first with the pinned choices and then without them.
const ATTEMPTS: u64 = 16;
/// The share of a scenario's time that its brief runs get.
const SHARE_OF_BRIEF: f64 = 0.55;
/// The share of random faults in all roles at once: about the sum of the [`SHARES`] that one role can have.
const SHARE_OF_WHOLE: u32 = 47;
const WARM_UP: Duration = Duration::from_millis(500);

/// What the user asked for, beside the plans.
#[derive(Debug)]
pub(super) struct Wishes {
    pub open: Open,
    /// Whether each run has a random subset of the faults that the user named.
    pub swarm: bool,
    /// Whether the schedule of threads may be varied.
    pub threads: bool,
    /// Whether faults may strike at system calls.
    pub failpoints: bool,
    pub concurrency: Concurrency,
    /// Whether the user named the model to check.
    pub consistency: bool,
}

/// What one target supports.
#[derive(Debug)]
pub(super) struct Support {
    pub target: Choice,
    declared: TargetVariations,
    workloads: Vec<(Candidate, Choice)>,
    /// The faults and the maintenance tasks of each [`Scope`], by its name.
    scopes: BTreeMap<String, (Vec<Supported>, Vec<String>)>,
}

impl Support {
    /// Asks the target what it supports. The faults are added once the provider is known.
    pub fn of(registry: &Registry, choice: &Choice, open: &Open) -> anyhow::Result<Support> {
        let target = registry.make_target(&choice.name, &choice.options)?;
        let declared = match descriptions(registry).variations(choice)? {
            Some(declared) => declared,
            None if open.has("options") => target.variations(),
            None => TargetVariations::default(),
        };
        let is_lossy =
            descriptions(registry).of(choice)?.is_some_and(|loaded| loaded.system.keys.may_lose.is_some());
        let workloads = Workloads { registry, target: &*target, declared: &declared }.candidates(is_lossy);
        Ok(Support { target: choice.clone(), declared, workloads, scopes: BTreeMap::new() })
    }

    pub fn add_faults(
        &mut self,
        registry: &Registry,
        provider: &dyn Provider,
        missing: &BTreeSet<Capability>,
    ) -> anyhow::Result<()> {
        let target = registry.make_target(&self.target.name, &self.target.options)?;
        let workloads = || self.workloads.iter().map(|(candidate, _)| &candidate.variations);
        let has_load = self.workloads.is_empty() || workloads().any(|workload| !workload.is_idle);
        // Roles call each other, and may repeat their requests too.
        let has_retries =
            roles(&*target).len() > 1 || workloads().any(|workload| workload.is_defined_by_target);
        let catalog = Catalog { registry, provider, missing, target: &*target, has_load, has_retries };
        let entry = |scope: Scope<'_>| (scope.name().to_owned(), (catalog.supported(scope), scope.tasks()));
        self.scopes = Scope::all(&*target).into_iter().map(entry).collect();
        if self.may_rule_out_restarts(&*target) {
            let faults = self.scopes.values_mut().flat_map(|(faults, _)| faults);
            let variants = faults.filter(|it| it.name == "membership").flat_map(|it| &mut it.variants);
            for kinds in variants.filter_map(|it| it.options.get_mut("kinds")?.as_array_mut()) {
                kinds.retain(|kind| kind != "rejoin");
            }
        }
        Ok(())
    }

    /// Whether the target, with any of its options, promises nothing after a kill and nothing after a stop.
    fn may_rule_out_restarts(&self, target: &dyn Target) -> bool {
        let lists = |name: &str| self.declared.left_out.iter().any(|it| it.name == name);
        let refuses = |name| target.refuses(name).is_some();
        lists("kill") || (lists(CRASHES) || refuses("kill")) && (lists("stop") || refuses("stop"))
    }

    /// Sentences on what the target's description offers and no run will use.
    pub fn left_out(&self, registry: &Registry, open: &Open) -> anyhow::Result<Vec<String>> {
        let Some(loaded) = descriptions(registry).of(&self.target)? else { return Ok(Vec::new()) };
        let target = registry.make_target(&self.target.name, &self.target.options)?;
        let (name, mut left_out) = (target.name(), Vec::new());
        if open.has("workloads") {
            let workloads = Workloads { registry, target: &*target, declared: &self.declared };
            let sent: BTreeSet<&str> =
                self.workloads.iter().flat_map(|(it, _)| workloads.functions(it)).collect();
            let supported = loaded.system.whole.supports.iter().map(String::as_str);
            let unsent: Vec<&str> = supported.filter(|f| !sent.contains(f) && target.supports(f)).collect();
            if !unsent.is_empty() {
                let (unsent, promise) = (unsent.join("`, `"), target.promises());
                left_out.push(format!(
                    "no run sends `{unsent}` to `{name}`: no drawn workload checks that against `{promise}`; \
                     `squall list workloads` shows what each needs, and `--workload` chooses one"
                ));
            }
        }
        let has_prefix = self.workloads.iter().any(|(it, _)| it.name == PREFIX);
        let draws_faults = open.has("faults") && !tries_crash_states(&*target);
        if let Some(fault) = MayLose::of(&*target).filter(|_| draws_faults && !has_prefix).map(MayLose::fault)
        {
            left_out.push(format!(
                "{UNTESTED}`{fault}` of `{name}` and the faults that include it, because only the workload `prefix` knows which \
                 losses `may_lose` allows; if your test knows that too, remove `may_lose`"
            ));
        }
        if !open.has("options") && !self.declared.options.is_empty() {
            left_out.push(format!(
                "the campaign is fixed, so `vary` of `{name}` is not used; hunt the description to use it"
            ));
        }
        Ok(left_out)
    }

    /// Whether a supported fault has a name that begins with `prefix`.
    pub fn has_fault(&self, prefix: &str) -> bool {
        self.scopes.values().flat_map(|(faults, _)| faults).any(|fault| fault.name.starts_with(prefix))
    }

    /// `campaign` for this target alone. What is open gets values that suit the target, so that only the user's can be refused.
    pub fn filled(
        &self,
        registry: &Registry,
        campaign: &Campaign,
        fixed: &Fixed,
    ) -> Result<Campaign, Refused> {
        let mut campaign = Campaign { targets: vec![self.target.clone()], ..campaign.clone() };
        let (open, patience) = (fixed.open(), self.declared.patience);
        let declared = |key: &str, time: Option<Duration>| time.filter(|_| fixed.is_open(key));
        campaign.op_timeout = declared("op_timeout", patience.op_timeout).or(campaign.op_timeout);
        campaign.ready_limit = declared("ready_limit", patience.ready_limit).unwrap_or(campaign.ready_limit);
        campaign.recovery_limit =
            declared("recovery_limit", patience.recovery_limit).unwrap_or(campaign.recovery_limit);
        if open.has("workloads") {
            let Some((_, example)) =
                self.workloads.iter().find(|(w, _)| !self.leaves_out(w.name, &self.target))
            else {
                return Err(Refused(format!(
                    "no workload can check the target `{}` with its operations and the model that it promises; \
                     `squall list workloads` shows what each needs, and `--workload` chooses one",
                    self.target.name
                )));
            };
            campaign.workloads = vec![example.clone()];
        }
        if open.has("faults") {
            campaign.faults = vec![Vec::new()];
        }
        if open.has("nodes") {
            campaign.nodes = self.declared.nodes.iter().copied().max().unwrap_or(5);
        }
        // With `may_lose`, the faults that the user has named may fit no other workload.
        let scheduled = campaign.schedule.iter().flat_map(|step| &step.faults);
        let restarts = campaign
            .faults
            .iter()
            .flatten()
            .chain(scheduled)
            .any(|it| squall_facts::faults::restarts(&it.name));
        if open.has("workloads")
            && restarts
            && registry
                .make_target(&self.target.name, &self.target.options)
                .is_ok_and(|it| MayLose::of(&*it).is_some())
            && let Some((_, prefix)) = self.workloads.iter().find(|(it, _)| it.name == PREFIX)
            && campaign.nodes == 1
        {
            campaign.workloads = vec![prefix.clone()];
        }
        Ok(campaign)
    }

    /// Whether the target with these options promises nothing under the fault or workload `name`.
    fn leaves_out(&self, name: &str, target: &Choice) -> bool {
        self.declared.leaves_out(name, &target.options)
    }

    fn survives(&self, fault: &Supported, target: &Choice) -> bool {
        self.declared.survives(fault.name, &fault.variations, &target.options)
    }

    /// The faults that a hunt can aim at a role of a run that has so many `replicas`, or at all its nodes.
    pub fn drawable(
        &self,
        target: &dyn Target,
        plan: &RunPlan,
        role: &str,
        replicas: usize,
    ) -> BTreeSet<&'static str> {
        let scope = self.scopes.get(role).or(self.scopes.values().next().filter(|_| self.scopes.len() == 1));
        let is_drawn = |fault: &&Supported| {
            let least = fault.variations.nodes_min;
            let fits = match errors::ERRORS.iter().any(|(name, _)| *name == fault.name) {
                true => replicas != 2 || Trait::Interception.is_of(fault.name),
                false if timeouts::WAYS.iter().any(|(name, _)| *name == fault.name) => true,
                false => least <= if least < QUORUM { plan.nodes } else { replicas as u32 },
            };
            fits && (fault.variations.weight > 0 || Trait::Interception.is_of(fault.name))
                && self.survives(fault, &plan.target)
                && !loses_unchecked(fault, target, plan.workload.name == PREFIX)
        };
        scope.into_iter().flat_map(|(faults, _)| faults).filter(is_drawn).map(|fault| fault.name).collect()
    }

    pub fn may_sweep(&self, plan: &RunPlan, fault: &str) -> bool {
        let mut supported = self.scopes.get(WHOLE).into_iter().flat_map(|(faults, _)| faults);
        match fault.starts_with(OWN_FAULT) {
            true => !self.leaves_out(fault, &plan.target),
            false => supported.any(|it| it.name == fault && self.survives(it, &plan.target)),
        }
    }

    /// The kinds of run that the target with this `index` may have. Only a draw shows whether one is possible.
    pub fn tracks(&self, registry: &Registry, index: usize) -> Vec<Track> {
        let Ok(target) = registry.make_target(&self.target.name, &self.target.options) else {
            return Vec::new();
        };
        let has_leases = self.workloads.iter().any(|(it, _)| it.variations.checks_timeouts);
        let has_sweep = roles(&*target).len() > 1
            && self.has_fault("request-error")
            && !target.supports(squall_engine::described::HEALTH)
            || Group::all(&*target).iter().any(|group| !group.own_faults().is_empty());
        let mut tracks = Vec::new();
        for (scenario, share) in SHARES {
            let share =
                if has_leases && scenario == Scenario::Takeovers { TAKEOVERS_WITH_LEASES } else { share };
            for scope in Scope::all(&*target).into_iter().filter(|it| match scenario {
                Scenario::Requests => has_sweep && it.role.is_none(),
                _ => it.has_scenarios() || scenario == Scenario::Random,
            }) {
                let weight = f64::from(
                    scope.weight()
                        * if scope.has_scenarios() || scenario == Scenario::Requests {
                            share
                        } else {
                            SHARE_OF_WHOLE
                        },
                );
                for (is_brief, part) in [(true, SHARE_OF_BRIEF), (false, 1.0 - SHARE_OF_BRIEF)] {
                    tracks.push(Track {
                        target: index,
                        role: scope.name().to_owned(),
                        scenario,
                        is_brief,
                        weight: weight * part,
                    });
                }
            }
        }
        // The random faults on all nodes have already tried some of those on a role.
        tracks.sort_by_key(|it| it.scenario == Scenario::Random && it.role != WHOLE);
        tracks
    }

    /// All choices of a run that has the `requested` ones, if there is such a run.
    pub fn complete(
        &self,
        registry: &Registry,
        base: &RunPlan,
        wishes: &Wishes,
        requested: &Choices,
    ) -> Option<Choices> {
        let mut dice = Dice::for_request(base.seed, requested);
        dice.retry(ATTEMPTS, |dice| self.attempt(registry, base.clone(), wishes, dice))?;
        Some(dice.made)
    }

    /// Varies `base`, which is valid and has its seed.
    pub fn draw(&self, registry: &Registry, base: RunPlan, wishes: &Wishes, pinned: &Choices) -> Draw {
        let base = if wishes.swarm && !wishes.open.has("faults") { drawn(base) } else { base };
        let attempt = |pinned| {
            let mut dice = Dice::new(base.seed, pinned);
            let plan = dice.retry(ATTEMPTS, |dice| self.attempt(registry, base.clone(), wishes, dice))?;
            Some(Draw { plan, choices: dice.made })
        };
        let draw = attempt(Some(pinned)).or_else(|| attempt(None));
        draw.unwrap_or_else(|| Draw { plan: base.clone(), choices: Choices::new() })
    }

    fn attempt(
        &self,
        registry: &Registry,
        mut plan: RunPlan,
        wishes: &Wishes,
        dice: &mut Dice<'_>,
    ) -> Option<RunPlan> {
        let (open, base) = (&wishes.open, plan.clone());
        if open.has("options") {
            dice.options("target", &self.declared.options, &mut plan.target.options);
        }
        let target = registry.make_target(&plan.target.name, &plan.target.options).ok()?;
        let serving = |plan: &RunPlan| client_nodes(&*target, plan.nodes as usize) as u32;
        if open.has("nodes") {
            let named = registry.make_workload(&plan.workload.name, &plan.workload.options).ok();
            let workload = named.filter(|_| !open.has("workloads")).map_or(1, |w| w.variations().nodes_min);
            let least = plan
                .faults
                .iter()
                .map(|fault| catalog::nodes_min(registry, &fault.name))
                .fold(workload, u32::max);
            plan.nodes = load::nodes(&self.declared.nodes, least, dice)?;
            plan.workers = wishes.concurrency.workers(serving(&plan));
        }
        let parts = self.workload(registry, &target, &mut plan, wishes, dice)?;
        let first = registry.make_workload(parts.first()?, &serde_json::Value::Null);
        let is_transaction = |f: &&str| f.ends_with("txn") || ["bank.transfer", "skew.insert"].contains(f);
        let has_transactions =
            first.as_ref().is_ok_and(|workload| workload.functions().iter().any(is_transaction));
        let first = first.map(|workload| workload.variations()).unwrap_or_default();
        let (scope, has_scenarios) =
            if open.has("faults") { Scope::draw(&*target, dice) } else { (Scope::whole(&*target), false) };
        let (supported, tasks) = self.scopes.get(scope.name())?;
        let is_survived = |fault: &&Supported| {
            self.survives(fault, &plan.target) && !loses_unchecked(fault, &*target, parts == [PREFIX])
        };
        let survived = || supported.iter().filter(is_survived);
        let is_error = |name: &&str| plan.nodes == 1 && errors::ERRORS.iter().any(|(error, _)| error == name);
        let faults = Faults {
            kinds: survived()
                .filter(|fault| fault.name != "stop" || !self.leaves_out(CRASHES, &plan.target))
                .filter(|fault| scope.has_nodes(fault.variations.nodes_min, plan.nodes))
                .collect(),
            errors: survived().map(|fault| fault.name).filter(is_error).collect(),
            allowed: survived().map(|fault| fault.name).collect(),
            tasks,
            favoured: &first.faults,
            scope,
            is_lone_server: plan.nodes == 1 && target.described().is_some() && !first.is_idle,
        };
        let is_load_open = ["workloads", "rate", "time_limit"].iter().all(|key| open.has(key));
        let has_rate = open.has("rate") && open.has("time_limit") && !first.is_defined_by_target;
        // Only a guided hunt knows how much an application sustains. A long warm-up at such a rate would cost too much.
        let can_saturate = ["rate", "time_limit", "warm_up"].iter().all(|key| open.has(key))
            && self.declared.patience.warm_up.is_none()
            && (has_rate && !first.is_idle || parts == [OWN] && dice.given::<String>(SIZE).is_some());
        let load = Load { checks_timeouts: first.checks_timeouts, has_transactions, has_rate, can_saturate };
        let is_swept = open.has("faults")
            && dice.given::<String>(SWEEP).is_some()
            && dice.given::<String>(SIZE).is_some();
        if !dice.is_older() && (!has_scenarios || is_swept) && !open.is_empty() {
            dice.chance(SPECIAL, 0.0);
        }
        let scenario = match (has_scenarios, open.has("faults")) {
            _ if is_swept => Scenario::Requests.record(dice),
            (true, _) => Scenario::draw(&faults, scope.nodes(plan.nodes).len(), load, dice)?,
            (false, true) => Scenario::Random.record(dice),
            (false, false) => Scenario::Random,
        };
        // A mix spreads the clients over more objects, and a part that waits for leases would stretch the run.
        if scenario == Scenario::Saturated && parts.len() > 1 && open.has("workloads") {
            return None;
        }
        if scenario == Scenario::Membership && open.has("nodes") && self.declared.nodes.is_empty() {
            plan.nodes = quorums::size_for_changes(plan.nodes, dice);
            plan.workers = wishes.concurrency.workers(serving(&plan));
        }
        let size = (serving(&plan), parts.len() as u32);
        if open.has("warm_up") {
            plan.warm_up = self.declared.patience.warm_up.unwrap_or(WARM_UP);
        }
        load::draw(&mut plan, open, size, (scenario, first.checks_timeouts), dice)?;
        if open.has("workloads") && plan.workers < size.0 * size.1 && parts.len() > 1 {
            return None;
        }
        if is_load_open {
            let workloads = Workloads { registry, target: &*target, declared: &self.declared };
            if !dice.is_older() {
                storage::keys(workloads, &mut plan, scenario, dice);
            }
            workloads.in_bursts(&mut plan, &parts, scenario.share_of_bursts(), dice);
        }
        if open.has("faults") {
            faults.draw(&mut plan, scenario, dice)?;
            plan.lanes = if open.has("lanes") { plan.lanes } else { base.lanes };
        }
        let may_wait = parts == [PREFIX]
            && ![Scenario::Saturated, Scenario::Requests].contains(&scenario)
            && ["faults", "time_limit", "rate"].iter().all(|key| open.has(key));
        let is_calm = MayLose::of(&*target)
            .is_some_and(|may| may_wait && storage::crash_after_calm(may, &faults, &mut plan, dice));
        if wishes.failpoints && !is_calm && !is_swept && scenario != Scenario::Blackout {
            faults.sharpen(&mut plan, wishes.threads, dice);
            if !dice.is_older() {
                storage::age(&mut plan, dice);
            }
        }
        plan.faults = plan.faults.into_iter().map(|fault| scope.aim_random(fault, dice)).collect();
        if open.has("workloads") || open.has("faults") {
            plan.combination = combination(target.name(), &parts, &plan);
        }
        let spec = plan.spec(registry, PathBuf::new()).ok()?;
        (squall_engine::run::check(&spec).is_ok() && plan.check_feasible(registry).is_ok()).then_some(plan)
    }

    /// Sets the plan's workload and the model to check, and returns the names of the workload's parts.
    fn workload(
        &self,
        registry: &Registry,
        target: &Arc<dyn Target>,
        plan: &mut RunPlan,
        wishes: &Wishes,
        dice: &mut Dice<'_>,
    ) -> Option<Vec<String>> {
        let workloads = Workloads { registry, target: &**target, declared: &self.declared };
        let consistency = wishes.consistency.then(|| plan.consistency.clone());
        let parts = if wishes.open.has("workloads") {
            let candidates = self.workloads.iter().map(|(candidate, _)| candidate);
            let candidates: Vec<_> = candidates.filter(|c| !self.leaves_out(c.name, &plan.target)).collect();
            let (workload, parts) =
                workloads.draw(&candidates, client_nodes(&**target, plan.nodes as usize) as u32, dice)?;
            plan.workload = workload;
            parts.into_iter().map(str::to_owned).collect()
        } else if wishes.open.has("options") {
            plan.workload = workloads.complete(&plan.workload, consistency.as_deref(), dice);
            // Each part of the user's mix needs clients on every node too.
            let shares = plan.workload.options["shares"]
                .as_array()
                .map(|all| all.iter().filter_map(|n| n.as_u64()).sum::<u64>() as usize);
            let count = shares.or(plan.workload.options["of"].as_array().map(Vec::len)).unwrap_or(1);
            vec![plan.workload.name.clone(); count.max(1)]
        } else {
            return Some(vec![plan.workload.name.clone()]);
        };
        let made = registry.make_workload(&plan.workload.name, &plan.workload.options).ok()?;
        plan.consistency = consistency.unwrap_or_else(|| made.consistency(target.promises()));
        Some(parts)
    }
}

/// A name such as `etcd-watch+lock-kill+maintenance`. The options are left to the seed, which follows it.
fn combination(target: &str, workloads: &[String], plan: &RunPlan) -> String {
    const NAMES_MAX: usize = 4;
    let joined = |names: &mut dyn Iterator<Item = &String>| {
        let mut seen = BTreeSet::new();
        let names: Vec<&str> = names.map(String::as_str).filter(|name| seen.insert(*name)).collect();
        match names.len() {
            0 => "none".to_owned(),
            1..=NAMES_MAX => names.join("+"),
            all => format!("{}+{}more", names[..NAMES_MAX].join("+"), all - NAMES_MAX),
        }
    };
    let faults = plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults));
    let name = format!("{target}-{}-{}", joined(&mut workloads.iter()), joined(&mut faults.map(|f| &f.name)));
    let is_safe = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '+');
    name.chars().map(|c| if is_safe(c) { c } else { '_' }).take(180).collect()
}

/// Whether the fault may take writes of a store with a weaker promise. Only the workload `prefix` knows which.
fn loses_unchecked(fault: &Supported, target: &dyn Target, is_prefix: bool) -> bool {
    !is_prefix && MayLose::of(target).is_some_and(|may| fault.harms().any(|harm| harm == may.fault()))
}
