//! Draws a run's faults: a few random kinds, and conditions that last for most of the run.
//!
//! Few kinds at a time find more bugs than all at once (Groce and others, "Swarm testing", ISSTA 2012). Conditions
//! that cost no availability, such as slow disks or maintenance, run in the background, where they widen the windows
//! that the random faults must hit.

use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_facts::faults::Profile;
use squall_nemesis::internal::{hitting, hitting_one, isolating_first};

use super::catalog::Supported;
use super::dice::Dice;
use super::scenario::Scenario;
use super::scope::Scope;
use super::steps::{rounds, share, step};

/// How many kinds of random faults a run has, with weights.
const KINDS: [(usize, u32); 5] = [(0, 1), (1, 8), (2, 6), (3, 2), (6, 1)];
/// The same beside a long outage, which more faults would turn into one of the whole cluster.
const KINDS_IN_OUTAGE: [(usize, u32); 2] = [(0, 2), (1, 1)];
/// The factor of the weight of a fault that the workload favours.
const FAVOUR: u32 = 4;
/// Below this many operations per second few of them overlap, so the schedule of threads matters less.
const RATE_OF_RACES: f64 = 100.0;
/// What else may hit the links between a lone server and its clients, with weights.
const OF_CLIENTS: [(&str, u32); 3] = [("half-open", 2), ("partition", 1), ("reset", 1)];
const SHARE_OF_CLIENTS: f64 = 0.3;
/// How long one round of maintenance lasts. Each round draws its nodes anew, so a node that hangs delays only one.
const ROUND: Duration = Duration::from_secs(2);

/// Draws the faults of one run.
pub(super) struct Faults<'a> {
    /// The kinds that suit the run's target, options and number of nodes.
    pub kinds: Vec<&'a Supported>,
    /// The faults that may fail file operations although the run has only one node.
    pub errors: Vec<&'a str>,
    /// The kinds that the target survives, whatever its number of nodes.
    pub allowed: Vec<&'a str>,
    /// The maintenance tasks of the scope.
    pub tasks: &'a [String],
    /// The faults that disturb what the run's first workload checks.
    pub favoured: &'a [String],
    pub scope: Scope<'a>,
    /// Whether it is an application on one node, whose only links are those to its clients.
    pub is_lone_server: bool,
}

impl Faults<'_> {
    pub fn has(&self, name: &str) -> bool {
        self.kinds.iter().any(|supported| supported.name == name)
    }

    /// The weighted faults, with the weight 0 for those that do not suit the run.
    pub fn among<const N: usize>(&self, faults: [(&'static str, u32); N]) -> [(&'static str, u32); N] {
        faults.map(|(name, weight)| (name, weight * u32::from(self.has(name))))
    }

    pub fn allows(&self, name: &str) -> bool {
        self.allowed.contains(&name)
    }

    /// Whether the target survives `stop` but no crash. Another fault could hold up a stop until it becomes a kill, so only
    /// the scenario `crashes` has it then.
    pub fn has_only_stops(&self) -> bool {
        self.allows("stop") && !self.allows("kill")
    }

    /// Like [`Faults::among`], for a scenario that makes its faults fit a single node too.
    pub fn allowed_among<const N: usize>(
        &self,
        faults: [(&'static str, u32); N],
    ) -> [(&'static str, u32); N] {
        faults.map(|(name, weight)| (name, weight * u32::from(self.allows(name))))
    }

    fn favours(&self, name: &str) -> bool {
        self.favoured.iter().any(|favoured| favoured == name)
    }

    /// Replaces the faults and the schedule of `plan`, whose length and nodes are decided. The random faults are not aimed
    /// at the scope yet, so that they can be [sharpened](Faults::sharpen).
    pub fn draw(&self, plan: &mut RunPlan, scenario: Scenario, dice: &mut Dice<'_>) -> Option<()> {
        (plan.schedule, plan.faults, plan.lanes) = (Vec::new(), Vec::new(), None);
        scenario.schedule(self, plan, dice)?;
        if [Scenario::Dense, Scenario::Requests].contains(&scenario) {
            return Some(());
        }
        // A snapshot would save what the store itself has not flushed. And clients go on until a task has ended, which a
        // compaction may never do while they saturate the store.
        if ![Scenario::Blackout, Scenario::Saturated].contains(&scenario) {
            self.maintenance(plan, scenario, dice);
        }
        plan.schedule = plan.schedule.drain(..).map(|step| self.scope.aim_step(step)).collect();
        // These need the system's own pace.
        let saves_at_stops = scenario == Scenario::Crashes && self.has_only_stops();
        if !saves_at_stops
            && ![Scenario::Saturated, Scenario::Timeouts, Scenario::Blackout].contains(&scenario)
        {
            self.background(plan, scenario, dice);
        }
        if scenario == Scenario::Random {
            self.random(plan, dice);
        }
        Some(())
    }

    fn random(&self, plan: &mut RunPlan, dice: &mut Dice<'_>) {
        let outage = self.outage(plan, dice);
        let counts = if outage { &KINDS_IN_OUTAGE[..] } else { &KINDS[..] };
        let mut left: Vec<&Supported> = self.kinds.clone();
        for place in 1..=dice.pick("faults", counts).unwrap_or(0) {
            let weight =
                |kind: &Supported| kind.variations.weight * if self.favours(kind.name) { FAVOUR } else { 1 };
            let weights: Vec<_> = left.iter().map(|s| (s.name, weight(s))).collect();
            let Some(name) = dice.pick(&format!("fault{place}"), &weights) else { break };
            let variants = left.iter().filter(|s| s.name == name).flat_map(|s| &s.variants);
            let variants: Vec<_> = variants.map(|choice| (choice.clone(), 1)).collect();
            plan.faults.extend(dice.pick(&format!("fault.{name}"), &variants));
            left.retain(|supported| supported.name != name);
        }
        let most = plan.faults.len().min(2) as u32;
        // Stored runs from before this choice must stay what they were.
        if self.is_lone_server
            && most > 0
            && !dice.is_pinned_without(&["client_links"])
            && dice.chance("client_links", SHARE_OF_CLIENTS)
        {
            plan.faults
                .extend(dice.pick("client_links.fault", &self.allowed_among(OF_CLIENTS)).map(Choice::named));
        }
        plan.lanes = match most {
            0 => None,
            1 => Some(1),
            _ => dice.pick("lanes", &[(1, 1), (2, 2)]),
        };
    }

    /// Lets faults strike at system calls, and varies the schedule of threads. Both only decide what a real system
    /// leaves to chance, so they also apply to faults that the user chose.
    pub fn sharpen(&self, plan: &mut RunPlan, threads: bool, dice: &mut Dice<'_>) {
        for fault in &mut plan.faults {
            let Profile { name: plain, failpoint, .. } = Profile::of(&fault.name);
            let form =
                failpoint.filter(|(sharp, _)| self.has(sharp) && (plain != "torn-write" || !dice.is_older()));
            if let Some((sharp, share)) = form.filter(|_| has_failpoint_form(fault))
                && dice.chance(&format!("fault.{plain}.at_failpoints"), share)
            {
                *fault = Choice { options: fault.options.clone(), ..Choice::named(sharp) };
            }
        }
        let named = plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults));
        let is_named = named.into_iter().any(|fault| fault.name == "threads");
        let share = match plan.rate.0 {
            _ if plan.faults.is_empty() && plan.schedule.is_empty() => 0.7,
            Some(rate) if rate < RATE_OF_RACES => 0.15,
            _ => 0.5,
        };
        if threads && !is_named && self.has("threads") && dice.chance("threads", share) {
            plan.schedule.push(self.scope.aim_step(thread_schedules(plan.time_limit)));
        }
    }

    /// Takes one node away for most of the run, so that it must catch up from far behind.
    fn outage(&self, plan: &mut RunPlan, dice: &mut Dice<'_>) -> bool {
        let ways = self.among([("partition", 4), ("kill", 2), ("pause", 1)]);
        // An outage would keep the faults that make leases expire from the nodes that hold them.
        let behind = if self.favours("pause") { 0.1 } else { 0.25 };
        let nodes = self.scope.nodes(plan.nodes);
        if nodes.len() < 3 || plan.time_limit <= ROUND || !dice.chance("outage", behind) {
            return false;
        }
        let Some(way) = dice.pick("outage.by", &ways) else { return false };
        let mut order: Vec<usize> = nodes.clone().collect();
        dice.rng("outage.node").shuffle(&mut order);
        let (begin, lasts) = (share(plan.time_limit, 0.05), share(plan.time_limit, 0.65));
        let victim = match way {
            "partition" => {
                let others = (0..plan.nodes as usize).filter(|node| !nodes.contains(node));
                isolating_first(order.iter().copied().chain(others).collect())
            }
            _ => hitting_one(order[0]),
        };
        plan.schedule.push(StepPlan { plan: victim, ..step(way, Json::Null, begin, lasts) });
        // Peers that were restarted no longer have the recent log in memory, and must send what is on their disks.
        if self.has("kill") && dice.chance("outage.peers_restart", 0.6) {
            let restart = step("kill", Json::Null, begin + share(lasts, 0.75), Duration::from_millis(100));
            plan.schedule.push(StepPlan { plan: hitting(&order[1..]), ..restart });
        }
        true
    }

    fn maintenance(&self, plan: &mut RunPlan, scenario: Scenario, dice: &mut Dice<'_>) {
        let share = match (scenario, self.favours("maintenance")) {
            (Scenario::Crashes | Scenario::Tears, true) => 0.85,
            (Scenario::Crashes | Scenario::Tears | Scenario::Errors, false) | (_, true) => 0.7,
            (_, false) => 0.35,
        };
        if !self.has("maintenance") || !dice.chance("maintenance", share) {
            return;
        }
        let tasks: Vec<_> = self.tasks.iter().map(|task| (task, 1)).collect();
        let Some(sure) = dice.pick("maintenance.task", &tasks) else { return };
        for task in self.tasks {
            if task == sure || dice.chance(&format!("maintenance.{task}"), 0.3) {
                let every = [("100ms", 1), ("300ms", 2), ("1s", 2)];
                let every = dice.pick(&format!("maintenance.{task}.every"), &every);
                let mut options = json!({ "kinds": [task], "every": every });
                // Without `targets`, a step would always take all nodes of the role.
                if self.scope.role.is_some() {
                    options["targets"] = json!(["one", "leader", "all"]);
                }
                plan.schedule
                    .push(rounds(step("maintenance", options, Duration::ZERO, ROUND), plan.time_limit));
            }
        }
    }

    fn background(&self, plan: &mut RunPlan, scenario: Scenario, dice: &mut Dice<'_>) {
        let (whole, has_peers) = (plan.time_limit, self.scope.nodes(plan.nodes).len() > 1);
        let mut slow = |name: &str, option: &str, times: &[(&str, u32)]| {
            let time = self.has(name).then(|| dice.pick(&format!("background.{name}"), times)).flatten();
            if let Some(time) = time.filter(|time| *time != "none") {
                let options = json!({ "targets": ["all"], option: time, "jitter": time });
                plan.schedule.push(step(name, options, Duration::ZERO, whole));
            }
        };
        match scenario {
            // Writes queue up behind a slow flush, and then go to the disk as one that can be torn. A slower disk would
            // leave a store that flushes each write with a backlog of minutes.
            Scenario::Tears => slow("slow-disk", "delay", &[("none", 1), ("20ms", 3)]),
            _ => slow("slow-disk", "delay", &[("none", 6), ("3ms", 2), ("20ms", 2)]),
        }
        match scenario {
            Scenario::Elections => {}
            // On slow links, later requests are already under way when one fails.
            Scenario::Errors if has_peers => slow("delay", "mean", &[("none", 1), ("3ms", 1), ("20ms", 2)]),
            _ => slow("delay", "mean", &[("none", 8), ("3ms", 1), ("20ms", 1)]),
        }
        let wrong = if self.favours("clock") { 0.35 } else { 0.05 };
        if self.has("clock") && dice.chance("background.clock", wrong) {
            let options = json!({ "kinds": ["jump"], "min_offset": "5s", "targets": ["all", "leader"] });
            plan.schedule.push(step("clock", options, share(whole, 0.1), share(whole, 0.9)));
        }
    }
}

/// One schedule of threads after the other, for a run of this length.
pub(super) fn thread_schedules(length: Duration) -> StepPlan {
    rounds(step("threads", json!({ "targets": ["one", "all"] }), Duration::ZERO, ROUND), length)
}

/// Whether the fault can strike at a system call. Failpoint faults share only some options with their plain forms.
pub(super) fn has_failpoint_form(fault: &Choice) -> bool {
    let mut options = fault.options.as_object().into_iter().flatten();
    Profile::of(&fault.name).failpoint.is_some()
        && options.all(|(name, _)| ["targets", "write_back", "sector"].contains(&name.as_str()))
}
