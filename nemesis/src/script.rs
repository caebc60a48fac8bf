//! Fixed timelines and triggers: each step says when it begins, what it does and for how long.
//!
//! A timed step can repeat periodically. A step triggered by a log line can target the node that wrote it,
//! which may be the only node that knows of a vote or a new leader yet.
//!
//! A triggered step is armed when the main phase begins, and again after each execution. A step that never runs leaves
//! a warning in the log. A fault's plan is derived from the seed and the step's position, unless the step overrides it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::protocol::{Fault, Nemesis, Target};
use squall_engine::seed::Seed;
use squall_engine::units::format_duration;
use squall_engine::{Deployment, Error};
use tokio::task::JoinSet;

use crate::inject::{Origin, Planned, fits, join_all, perform, warn};
use crate::victims::{EXACT, INSTEAD, NODES, Named, TARGETS};

/// What a step waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// Another node leads, or the same one in a later term.
    LeaderChange,
    /// This many further operations completed with `ok`.
    OkOperations(u64),
    /// This text is written to a log of any node.
    Log(String),
}

/// When a step begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum When {
    /// At this offset into the main phase, with an optional repeat interval.
    At(Duration, Option<Duration>),
    /// After an event, with this delay.
    After(Event, Duration),
}

/// One step. Its faults act together.
#[derive(Clone, Debug)]
pub struct Step {
    /// The start time or trigger.
    pub when: When,
    /// The faults to inject.
    pub faults: Vec<Arc<dyn Fault>>,
    /// How long the faults stay active.
    pub lasts: Duration,
    /// The maximum number of executions of a triggered step.
    pub times: u32,
    /// Overrides for fields of the randomly drawn plan, such as `nodes`.
    pub plan: Map<String, Json>,
    /// Whether to target the node that logged the trigger text, overriding the faults' `targets`.
    pub on_writer: bool,
}

/// A fixed schedule of faults.
#[derive(Debug)]
pub struct Script {
    seed: Seed,
    steps: Vec<Step>,
}

/// The first injection ID of a script. A storm's IDs start at 0, and the ranges must not overlap.
const FIRST_ID: u32 = 1_000_000;
/// The maximum number of repetitions of a periodic step.
const TIMES_MAX: u32 = 100_000;

impl When {
    fn comes_back(&self) -> bool {
        matches!(self, When::At(_, Some(_)))
    }
}

impl Step {
    /// Checks that the step's faults can carry out its `plan` and `on_writer` on a cluster of `nodes` nodes.
    pub fn check(&self, nodes: usize, target: &dyn Target) -> Result<(), Error> {
        if let Some(key) = [NODES, TARGETS, EXACT].into_iter().find(|key| self.plan.contains_key(*key))
            && self.on_writer
        {
            return Err(Error::Config(format!(
                "`{key}` in the `plan` and `on: writer` both choose the victim; remove one"
            )));
        }
        // Any node may be the writer.
        let writers: Vec<Option<usize>> =
            if self.on_writer { (0..nodes).map(Some).collect() } else { vec![None] };
        for fault in &self.faults {
            for writer in &writers {
                fault.plan_with(&self.given(*writer), &mut Seed(0).fault(0), nodes, target)?;
            }
        }
        Ok(())
    }

    /// The values that the step fixes, if `writer` is its victim.
    fn given(&self, writer: Option<usize>) -> Map<String, Json> {
        let mut given = self.plan.clone();
        Named { exact: writer.map(|node| vec![node]), ..Named::default() }.put_into(&mut given);
        given
    }

    /// Why the step did not run. `triggered` says whether its event occurred.
    fn why_skipped(&self, triggered: bool) -> String {
        match &self.when {
            When::At(at, _) => format!("it is due at {}, after the main phase", format_duration(*at)),
            When::After(..) if triggered => "the main phase ended during its delay".to_owned(),
            When::After(Event::LeaderChange, _) => "the leader did not change".to_owned(),
            When::After(Event::OkOperations(count), _) => format!("fewer than {count} operations were ok"),
            When::After(Event::Log(text), _) => format!("no node logged `{text}`"),
        }
    }
}

impl Script {
    /// Creates a script whose steps run independently.
    pub fn new(seed: Seed, steps: Vec<Step>) -> Self {
        Script { seed, steps }
    }

    /// Runs the steps from the index `first` on, in a main phase between these times.
    #[doc(hidden)]
    pub async fn run_steps_from(
        self,
        first: usize,
        deployment: Arc<Deployment>,
        (from, until): (u64, u64),
    ) -> Result<(), Error> {
        let mut steps = JoinSet::new();
        for (index, (step, id)) in self.numbered().into_iter().enumerate().skip(first) {
            let turn = Turn { index, seed: self.seed, deployment: deployment.clone(), from, until };
            steps.spawn(async move { turn.run(step, id).await });
        }
        join_all(steps, &deployment).await
    }

    /// Each step with the number of its first injection.
    fn numbered(&self) -> Vec<(Step, u32)> {
        let mut next = FIRST_ID;
        let number = |step: &Step| {
            let first = next;
            let times = if step.when.comes_back() { TIMES_MAX } else { step.times.max(1) };
            next += times * step.faults.len() as u32;
            (step.clone(), first)
        };
        self.steps.iter().map(number).collect()
    }
}

#[async_trait]
impl Nemesis for Script {
    fn kinds(&self) -> Vec<String> {
        self.steps.iter().flat_map(|s| &s.faults).map(|f| f.name().to_owned()).collect()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.steps.iter().flat_map(|s| &s.faults).flat_map(|f| f.needs()).collect()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        let leader = |s: &Step| matches!(s.when, When::After(Event::LeaderChange, _));
        if self.steps.iter().any(leader) && target.status().is_none() {
            let target = target.name();
            return Err(Error::Config(format!(
                "`leader-change` needs a target that reports its leader, and `{target}` does not"
            )));
        }
        self.steps.iter().flat_map(|s| &s.faults).try_for_each(|fault| fits(&**fault, target))
    }

    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error> {
        let from = deployment.recorder.clock().now();
        self.run_steps_from(0, deployment, (from, until)).await
    }
}

/// A step being carried out.
struct Turn {
    /// The place of the step in the schedule.
    index: usize,
    seed: Seed,
    deployment: Arc<Deployment>,
    from: u64,
    until: u64,
}

impl Turn {
    async fn run(&self, step: Step, first: u32) -> Result<(), Error> {
        let clock = self.deployment.recorder.clock();
        let times = match step.when {
            When::At(_, None) => 1,
            When::At(_, Some(_)) => TIMES_MAX,
            When::After(..) => step.times,
        };
        let skipped = |turn: u32, triggered: bool| {
            // In a run that was stopped early, the step may still have been to come.
            if turn == 0 && !self.deployment.stop.is_stopped() {
                let faults: Vec<&str> = step.faults.iter().map(|fault| fault.name()).collect();
                let (number, faults, why) =
                    (self.index + 1, faults.join("`, `"), step.why_skipped(triggered));
                warn(
                    &self.deployment,
                    format!("step {number} of the schedule (`{faults}`) never ran: {why}"),
                );
            }
            Ok(())
        };
        for turn in 0..times {
            let mut writer = None;
            let begin = match &step.when {
                When::At(at, every) => self.from + (*at + every.unwrap_or_default() * turn).as_nanos() as u64,
                When::After(event, delay) => {
                    let Some(seen) = self.happens(event).await else { return skipped(turn, false) };
                    writer = seen.filter(|_| step.on_writer);
                    clock.now() + delay.as_nanos() as u64
                }
            };
            // Skip repetitions that are overdue, as happens when a step outlasts its period. One that fits into its period
            // may begin late, because ending the previous one takes a moment.
            let fits = matches!(step.when, When::At(_, Some(every)) if step.lasts <= every);
            let slack = if fits { step.lasts.as_nanos() as u64 / 2 } else { 0 };
            let missed = step.when.comes_back() && turn > 0 && begin + slack < clock.now();
            if missed {
                continue;
            }
            if begin >= self.until || !self.sleep_until(begin).await {
                return skipped(turn, true);
            }
            self.inject(&step, first + turn * step.faults.len() as u32, begin, writer).await?;
        }
        Ok(())
    }

    /// All faults of a step, begun and ended together.
    async fn inject(&self, step: &Step, first: u32, begin: u64, on: Option<usize>) -> Result<(), Error> {
        let end = begin + step.lasts.as_nanos() as u64;
        let (nodes, target, given) = (self.deployment.nodes.len(), &*self.deployment.target, step.given(on));
        // Plan all faults first, so that an error leaves none of them active.
        let plans =
            step.faults.iter().zip(first..).map(|(fault, id)| {
                fault.plan_with(&given, &mut self.seed.fault(u64::from(id)), nodes, target)
            });
        let plans = plans.collect::<Result<Vec<_>, _>>()?;
        let mut together = JoinSet::new();
        for (place, (fault, mut plan)) in step.faults.iter().zip(plans).enumerate() {
            let id = first + place as u32;
            // Scripted steps use no substitute victims, even if another fault already affects the chosen
            // nodes.
            plan.remove(INSTEAD);
            let origin = Origin::Schedule(self.index, place);
            let planned = Planned { id, begin: begin - self.from, end: end - self.from, plan, origin };
            let (fault, deployment, until) = (fault.clone(), self.deployment.clone(), self.until);
            together.spawn(async move {
                let clock = deployment.recorder.clock();
                let over = async {
                    tokio::select! {
                        () = tokio::time::sleep_until(clock.instant(end.min(until)).into()) => {}
                        () = deployment.stop.stopped() => {}
                    }
                };
                perform(&*fault, &planned, over, &deployment).await.map(drop)
            });
        }
        join_all(together, &self.deployment).await
    }

    /// False if stopped meanwhile.
    async fn sleep_until(&self, at: u64) -> bool {
        let clock = self.deployment.recorder.clock();
        tokio::select! {
            () = tokio::time::sleep_until(clock.instant(at.min(self.until)).into()) => true,
            () = self.deployment.stop.stopped() => false,
        }
    }

    /// Waits for an event. Returns `None` if the main phase ends first. For a log event, the inner value is
    /// the node that wrote the text.
    async fn happens(&self, event: &Event) -> Option<Option<usize>> {
        let deployment = &self.deployment;
        let leader = deployment.leader.now();
        let ok = deployment.recorder.tally().ok.load(Relaxed);
        let mut logs = Logs::default();
        if let Event::Log(_) = event {
            logs.skip(deployment);
        }
        while deployment.recorder.clock().now() < self.until {
            let (seen, again) = match event {
                Event::LeaderChange => {
                    let now = deployment.leader.now();
                    ((now.is_some() && now != leader).then_some(None), Duration::from_millis(10))
                }
                Event::OkOperations(count) => {
                    let now = deployment.recorder.tally().ok.load(Relaxed);
                    ((now.saturating_sub(ok) >= *count).then_some(None), Duration::from_millis(2))
                }
                Event::Log(text) => (logs.writer(deployment, text).map(Some), LOOK_EVERY),
            };
            if seen.is_some() {
                return seen;
            }
            if !self.sleep_until(deployment.recorder.clock().now() + again.as_nanos() as u64).await {
                return None;
            }
        }
        None
    }
}

/// How far each log has been read.
#[derive(Debug, Default)]
struct Logs(BTreeMap<PathBuf, u64>);

/// The maximum number of bytes read from a log per poll.
const LOOK_BYTES_MAX: u64 = 1 << 20;
/// Interval between polls of the logs.
const LOOK_EVERY: Duration = Duration::from_millis(10);

impl Logs {
    /// Skips the existing log contents, so that only new lines trigger the step.
    fn skip(&mut self, deployment: &Deployment) {
        for path in (0..deployment.nodes.len()).flat_map(|node| logs(deployment, node)) {
            let size = std::fs::metadata(&path).map_or(0, |m| m.len());
            self.0.insert(path, size);
        }
    }

    /// The first node that logged `text` since the last poll. Advances all logs, even after a match.
    fn writer(&mut self, deployment: &Deployment, text: &str) -> Option<usize> {
        let mut writer = None;
        for node in 0..deployment.nodes.len() {
            for path in logs(deployment, node) {
                if self.news(path).contains(text) {
                    writer = writer.or(Some(node));
                }
            }
        }
        writer
    }

    /// The complete lines written since the last poll. Empty if the log cannot be read.
    fn news(&mut self, path: PathBuf) -> String {
        let mut news = Vec::new();
        let Ok(mut file) = std::fs::File::open(&path) else { return String::new() };
        let size = file.metadata().map_or(0, |m| m.len());
        let seen = self.0.entry(path).or_default();
        if size > *seen && file.seek(SeekFrom::Start(*seen)).is_ok() {
            file.take(LOOK_BYTES_MAX).read_to_end(&mut news).unwrap_or(0);
            // Leave an incomplete last line for the next poll.
            let whole = news.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
            news.truncate(whole);
            *seen += whole as u64;
        }
        String::from_utf8_lossy(&news).into_owned()
    }
}

/// All logs of a node.
fn logs(deployment: &Deployment, node: usize) -> Vec<PathBuf> {
    let Ok(folder) = std::fs::read_dir(deployment.nodes[node].log_dir()) else { return Vec::new() };
    let paths = folder.filter_map(Result::ok).map(|entry| entry.path());
    paths.filter(|path| path.extension().is_some_and(|e| e == "log")).collect()
}

/// Several nemeses at once.
#[derive(Debug)]
pub struct Together(
    /// The nemeses to run concurrently.
    pub Vec<Box<dyn Nemesis>>,
);

#[async_trait]
impl Nemesis for Together {
    fn kinds(&self) -> Vec<String> {
        self.0.iter().flat_map(|n| n.kinds()).collect()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.0.iter().flat_map(|n| n.needs()).collect()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.0.iter().try_for_each(|n| n.fits(target))
    }

    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error> {
        let mut all = JoinSet::new();
        for nemesis in self.0 {
            all.spawn(nemesis.run(deployment.clone(), until));
        }
        join_all(all, &deployment).await
    }
}
