//! Adversarial schedules for the threads of a node. Each is one that Linux could produce on a busy machine.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};
use squall_cluster::interception::{Schedule, Stalls};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection, units};

use crate::failpoint::{fits_like, interceptor};
use crate::held::held;
use crate::plan::Draft;
use crate::validate::Validate;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, field, names, resolve, seconds};

const STALL_MIN: Duration = Duration::from_millis(1);
const STALL_MAX: Duration = Duration::from_secs(3600);

/// A kind of schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Mode {
    /// Stalls threads between instructions.
    Preempt,
    /// Stalls threads at system calls.
    Stall,
    /// Runs threads by random priorities that change rarely.
    Priorities,
    /// Switches threads at every system call.
    Switch,
}

impl Mode {
    fn schedule(self) -> Schedule {
        match self {
            Mode::Preempt => Schedule::Preempt,
            Mode::Stall => Schedule::Stall,
            Mode::Priorities => Schedule::Priorities,
            Mode::Switch => Schedule::Switch,
        }
    }

    /// The range of an injection's longest stall, as shares of the option. Preemptions are short, so that many fit.
    fn shares(self) -> (f64, f64) {
        if self == Mode::Preempt { (0.02, 0.2) } else { (0.02, 1.0) }
    }

    fn does(self) -> &'static str {
        match self {
            Mode::Preempt => "preempted between instructions",
            Mode::Stall => "stalled at system calls",
            Mode::Priorities => "run by random priorities",
            Mode::Switch => "switched at every system call",
        }
    }
}

/// Stalls, preempts and reorders the threads of some nodes.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Threads {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Schedules, chosen at random from: preempt, stall, priorities, switch.
    modes: Vec<Mode>,
    /// Longest time for which a thread is stalled.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    stall: Duration,
}

impl Default for Threads {
    fn default() -> Self {
        // Preemption reaches the most interleavings, so it gets two of five injections.
        let modes = vec![Mode::Preempt, Mode::Preempt, Mode::Stall, Mode::Priorities, Mode::Switch];
        Threads { targets: EVERY_KIND.to_vec(), modes, stall: Duration::from_millis(500) }
    }
}

impl Validate for Threads {
    fn validate(&self) -> Result<(), Error> {
        if self.modes.is_empty() {
            return Err(Error::Config(
                "`modes` of `threads` is empty; list at least one, such as `preempt`".into(),
            ));
        }
        if !(STALL_MIN..=STALL_MAX).contains(&self.stall) {
            return Err(Error::Config(format!(
                "`stall` of `threads` must be from 1ms to 1h, not {:?}",
                self.stall
            )));
        }
        aimed(&self.targets, "threads")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.read::<Mode>("mode")?;
        draft.require("stall_seconds", "above 0", |seconds| seconds > 0.0)
    }
}

/// The sum of the stalls of `nodes` so far.
fn stalls(deployment: &Deployment, nodes: &[usize]) -> Result<Stalls, Error> {
    let mut sum = Stalls::default();
    for &node in nodes {
        let Stalls { count, preemptions, time } = interceptor(deployment, node)?.stalls()?;
        sum = Stalls {
            count: sum.count + count,
            preemptions: sum.preemptions + preemptions,
            time: sum.time + time,
        };
    }
    Ok(sum)
}

#[async_trait]
impl Fault for Threads {
    fn name(&self) -> &str {
        "threads"
    }

    fn seen_by(&self) -> &'static str {
        "the simulated kernel"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        fits_like("threads", "pause", target)
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let mode = self.modes[rng.index(self.modes.len())];
        let (least, most) = mode.shares();
        drawn.insert("mode".into(), json!(mode));
        drawn
            .insert("stall_seconds".into(), (self.stall.as_secs_f64() * rng.log_uniform(least, most)).into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let (nodes, mode) = (resolve(plan, deployment)?, field::<Mode>(plan, "mode")?);
        let (longest, before) = (seconds(plan, "stall_seconds")?, stalls(deployment, &nodes)?);
        for &node in &nodes {
            interceptor(deployment, node)?.begin_schedule(mode.schedule(), longest)?;
        }
        let description = format!("the threads of {} are {}", names(deployment, &nodes), mode.does());
        Ok(held(nodes, description, move |nodes, on| async move {
            for &node in &nodes {
                interceptor(&on.deployment, node)?.end_schedule(mode.schedule())?;
            }
            let after = stalls(&on.deployment, &nodes)?;
            let (count, preemptions) = (after.count - before.count, after.preemptions - before.preemptions);
            let time = after.time - before.time;
            let mut measured = Map::new();
            measured.insert("stalls".into(), count.into());
            measured.insert("preemptions".into(), preemptions.into());
            measured.insert("stalled_seconds".into(), time.as_secs_f64().into());
            let description = format!(
                "threads stalled {count} times for {} ms in all, {preemptions} times between system calls",
                time.as_millis()
            );
            Ok(Evidence { effective: count > 0, description, measured })
        }))
    }
}
