//! Wall-clock faults, applied per node: jumps, drifts, strobes, freezes and random walks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json, json};
use squall_cluster::{Capability, Clock as NodeClock, ClockChange};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::{Rng, Seed};
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection, units};
use tokio::task::JoinSet;

use crate::held::held;
use crate::plan::Draft;
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{EVERY_KIND, Victims, draw, field, names, resolve};

/// How a clock is harmed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Kind {
    /// One step, forwards or back, undone at the end.
    Jump,
    /// The clock runs fast or slow.
    Drift,
    /// The clock jumps back and forth many times.
    Strobe,
    /// The clock stands still.
    Freeze,
    /// A random walk in small steps.
    Walk,
}

impl Kind {
    const ALL: [Kind; 5] = [Kind::Jump, Kind::Drift, Kind::Strobe, Kind::Freeze, Kind::Walk];

    /// The keys that a plan of this kind has, beside the kind and the victims.
    fn keys(self) -> &'static [&'static str] {
        match self {
            Kind::Jump => &["offset_seconds"],
            Kind::Drift => &["rate"],
            Kind::Strobe => &["offset_seconds", "period_seconds"],
            Kind::Freeze => &[],
            Kind::Walk => &["step_seconds", "period_seconds", "walk"],
        }
    }
}

/// The fault `clock`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Clock {
    /// Kinds of change to choose from.
    kinds: Vec<Kind>,
    /// Smallest offset.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    min_offset: Duration,
    /// Largest offset; every order of magnitude is equally likely.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    max_offset: Duration,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for Clock {
    /// Jepsen's offsets: ±4 ms to ±262 s, every order of magnitude as likely.
    fn default() -> Self {
        Clock {
            kinds: Kind::ALL.to_vec(),
            targets: EVERY_KIND.to_vec(),
            min_offset: Duration::from_millis(4),
            max_offset: Duration::from_secs(262),
        }
    }
}

impl Validate for Clock {
    fn validate(&self) -> Result<(), Error> {
        if self.kinds.is_empty() || self.targets.is_empty() {
            return Err(Error::Config("`kinds` and `targets` of `clock` must not be empty".into()));
        }
        if self.min_offset.is_zero() || self.max_offset < self.min_offset {
            return Err(Error::Config("`clock` needs 0 < min_offset <= max_offset".into()));
        }
        Ok(())
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        // A value such as `offset_seconds` applies only to some kinds.
        let own = |key: &&String| Kind::ALL.iter().any(|kind| kind.keys().contains(&key.as_str()));
        let takes =
            |kind: &Kind| draft.given.keys().filter(own).all(|key| kind.keys().contains(&key.as_str()));
        let kinds = match draft.read::<Kind>("kind")? {
            Some(kind) => vec![kind],
            None => self.kinds.iter().copied().filter(takes).collect(),
        };
        if !kinds.is_empty() && !kinds.contains(&field(&draft.drawn, "kind")?) {
            draft.drawn = Clock { kinds, ..self.clone() }.plan(draft.rng, draft.nodes);
        }
        draft.require("offset_seconds", "a number of seconds other than 0", |offset| offset != 0.0)?;
        draft.require("period_seconds", "below 3600", |period| period < 3600.0)?;
        draft.require("rate", "from 0 to 1000, and not 1", |rate| {
            (0.0..=1000.0).contains(&rate) && rate != 1.0
        })
    }
}

#[async_trait]
impl Fault for Clock {
    fn name(&self) -> &str {
        "clock"
    }

    fn seen_by(&self) -> &'static str {
        "the node's programs"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Clock].into()
    }

    fn variations(&self) -> FaultVariations {
        hunted(4, 1, &[], &[json!({ "min_offset": "500ms", "targets": ["leader", "one", "all"] })])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let kind = self.kinds[rng.index(self.kinds.len())];
        let sign = if rng.chance(0.5) { 1.0 } else { -1.0 };
        let offset = rng.log_uniform(self.min_offset.as_secs_f64(), self.max_offset.as_secs_f64());
        // From 100 ppm fast to five times as fast. A slow clock uses the reciprocal, so its rate stays
        // positive.
        let skew = rng.log_uniform(1e-4, 4.0);
        drawn.insert("kind".into(), serde_json::to_value(kind).expect("a plain enum"));
        match kind {
            Kind::Jump => drawn.insert("offset_seconds".into(), (sign * offset).into()),
            Kind::Drift => {
                let rate = if sign > 0.0 { 1.0 + skew } else { 1.0 / (1.0 + skew) };
                drawn.insert("rate".into(), rate.into())
            }
            Kind::Strobe => {
                drawn.insert("period_seconds".into(), rng.log_uniform(0.005, 0.5).into());
                drawn.insert("offset_seconds".into(), (sign * offset).into())
            }
            Kind::Freeze => None,
            Kind::Walk => {
                drawn.insert("step_seconds".into(), (offset / WALK_STEPS).into());
                drawn.insert("period_seconds".into(), rng.log_uniform(0.01, 0.2).into());
                drawn.insert("walk".into(), rng.next().into())
            }
        };
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let nodes = resolve(plan, deployment)?;
        let kind: Kind = field(plan, "kind")?;
        let (mut before, mut walks) = (Vec::new(), JoinSet::new());
        for &node in &nodes {
            let clock = clock_of(deployment, node)?;
            before.push(clock.read().generation);
            if kind == Kind::Walk {
                walks.spawn(Walk::new(plan, node)?.go(clock));
            } else {
                harm(&*clock, kind, plan).await?;
            }
        }
        let description = describe(kind, plan, &names(deployment, &nodes))?;
        Ok(held(nodes, description, move |nodes, on| async move {
            // A walk ends by itself only if the clock could not be moved.
            while let Some(ended) = walks.try_join_next() {
                ended.map_err(|e| Error::Broken(format!("a fault's background task failed: {e}")))??;
            }
            // Stop the walks first, so that none moves a clock after the reset.
            walks.shutdown().await;
            let mut measured = Map::new();
            let mut saw = 0;
            for (&node, &before) in nodes.iter().zip(&before) {
                let clock = clock_of(&on.deployment, node)?;
                let reading = clock.read();
                // A program of the node has read its clock since it was harmed.
                let seen = reading.seen > before;
                saw += usize::from(seen);
                measured.insert(
                    on.deployment.name(node),
                    json!({ "offset_seconds": reading.offset_nanos as f64 / 1e9, "seen": seen }),
                );
                clock.change(ClockChange::Reset).await?;
            }
            Ok(Evidence {
                effective: saw > 0,
                description: format!("{saw} of {} nodes read the changed clock", nodes.len()),
                measured,
            })
        }))
    }
}

/// The number of maximal steps in one direction that add up to the largest offset.
const WALK_STEPS: f64 = 20.0;

/// A random walk with steps of up to `most` nanoseconds either way. Seeded by plan and node, so that clocks
/// diverge.
#[derive(Debug)]
struct Walk {
    rng: Rng,
    most: i64,
    period: Duration,
}

impl Walk {
    fn new(plan: &Map<String, Json>, node: usize) -> Result<Self, Error> {
        let most = (field::<f64>(plan, "step_seconds")? * 1e9) as i64;
        let period = field::<f64>(plan, "period_seconds")?;
        // The plan may have been edited, and a zero period would cause a busy loop.
        if most < 1 || !(0.001..3600.0).contains(&period) {
            return Err(Error::Config(
                "a clock `walk` needs a step of at least 1 ns and a period from 1 ms to 1 h".into(),
            ));
        }
        let rng = Seed(field::<u64>(plan, "walk")?).fault(node as u64);
        Ok(Walk { rng, most, period: Duration::from_secs_f64(period) })
    }

    /// The next step, from −most to most.
    fn step(&mut self) -> i64 {
        self.rng.below(2 * self.most as u64 + 1) as i64 - self.most
    }

    async fn go(mut self, clock: Arc<dyn NodeClock>) -> Result<(), Error> {
        loop {
            clock.change(ClockChange::Jump(self.step())).await?;
            tokio::time::sleep(self.period).await;
        }
    }
}

fn clock_of(deployment: &Deployment, node: usize) -> Result<Arc<dyn NodeClock>, Error> {
    deployment.nodes[node]
        .clock()
        .ok_or_else(|| Error::Config("this provider cannot move the clocks of nodes".into()))
}

async fn harm(clock: &dyn NodeClock, kind: Kind, plan: &Map<String, Json>) -> Result<(), Error> {
    let nanos = |seconds: f64| (seconds * 1e9) as i64;
    match kind {
        Kind::Jump => clock.change(ClockChange::Jump(nanos(field(plan, "offset_seconds")?))).await?,
        Kind::Drift => clock.change(ClockChange::Rate(field(plan, "rate")?)).await?,
        Kind::Freeze => clock.change(ClockChange::Rate(0.0)).await?,
        Kind::Walk => {}
        Kind::Strobe => {
            let period = Duration::from_secs_f64(field(plan, "period_seconds")?);
            clock.strobe(nanos(field(plan, "offset_seconds")?), period).await?;
        }
    }
    Ok(())
}

fn describe(kind: Kind, plan: &Map<String, Json>, who: &str) -> Result<String, Error> {
    Ok(match kind {
        Kind::Jump => format!("moved the clock of {who} by {:+.3} s", field::<f64>(plan, "offset_seconds")?),
        Kind::Drift => {
            format!("ran the clock of {who} at {:.4} times normal speed", field::<f64>(plan, "rate")?)
        }
        Kind::Freeze => format!("froze the clock of {who}"),
        Kind::Walk => format!(
            "moved the clock of {who} randomly by up to {:.3} s every {:.3} s",
            field::<f64>(plan, "step_seconds")?,
            field::<f64>(plan, "period_seconds")?
        ),
        Kind::Strobe => format!(
            "strobed the clock of {who} by {:+.3} s every {:.3} s",
            field::<f64>(plan, "offset_seconds")?,
            field::<f64>(plan, "period_seconds")?
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(walk: u64, node: usize) -> Vec<i64> {
        let plan = json!({ "step_seconds": 1e-6, "period_seconds": 0.1, "walk": walk });
        let mut walk = Walk::new(plan.as_object().expect("an object"), node).expect("a walk");
        (0..1000).map(|_| walk.step()).collect()
    }

    #[test]
    fn a_walk_is_a_function_of_its_plan_and_its_node() {
        assert_eq!(steps(7, 0), steps(7, 0));
        assert_ne!(steps(7, 0), steps(7, 1));
        assert_ne!(steps(7, 0), steps(8, 0));
    }

    #[test]
    fn a_walk_goes_both_ways_and_no_step_is_too_long() {
        let steps = steps(u64::MAX, 2);
        assert!(steps.iter().all(|step| step.abs() <= 1000));
        let ahead = steps.iter().filter(|step| **step > 0).count();
        assert!((400..600).contains(&ahead), "{ahead}");
    }

    #[test]
    fn a_walk_that_would_never_rest_is_refused() {
        let plan = json!({ "step_seconds": 1.0, "period_seconds": 0.0, "walk": 1 });
        assert!(Walk::new(plan.as_object().expect("an object"), 0).is_err());
    }
}
