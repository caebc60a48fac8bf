//! Graceful stops, rolling restarts and crash loops.

use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_cluster::Exit;
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection, units};

use crate::background::{Background, sleep};
use crate::plan::Draft;
use crate::validate::Validate;
use crate::variations::{hunted, only};
use crate::victims::{EVERY_KIND, Victims, aimed, counted, draw, field, names, resolve, seconds};

/// How long a program may take to end when it is asked to.
pub(crate) const GRACE: Duration = squall_engine::described::STOP_GRACE;
/// How long to wait for a restarted node to become ready before moving on to the next.
const READY_LIMIT: Duration = Duration::from_secs(10);

/// Asks programs to end (SIGTERM); they are started again when the fault ends.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct GracefulStop {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Time to exit before the program is killed.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    grace: Duration,
}

/// Restarts every node, one after the other, each once the one before serves again.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct RollingRestart {
    /// Time to exit before the program is killed.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    grace: Duration,
}

/// Starts programs and kills them soon after, again and again.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct CrashLoop {
    /// Longest time until a started program is killed.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    life: Duration,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for GracefulStop {
    fn default() -> Self {
        GracefulStop { targets: EVERY_KIND.to_vec(), grace: GRACE }
    }
}

impl Default for RollingRestart {
    fn default() -> Self {
        RollingRestart { grace: GRACE }
    }
}

impl Default for CrashLoop {
    fn default() -> Self {
        let targets = vec![Victims::One, Victims::Minority, Victims::Leader];
        CrashLoop { targets, life: Duration::from_secs(1) }
    }
}

impl Validate for GracefulStop {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, "stop")
    }
}

impl Validate for RollingRestart {}

impl Validate for CrashLoop {
    fn validate(&self) -> Result<(), Error> {
        if self.life < Duration::from_millis(10) {
            return Err(Error::Config(format!(
                "`life` of `crash-loop` must be at least 10ms, not {:?}",
                self.life
            )));
        }
        aimed(&self.targets, "crash-loop")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        let invalid =
            |lives: Vec<f64>| lives.is_empty() || lives.iter().any(|share| !(0.0..=1.0).contains(share));
        match draft.read("lives")?.is_some_and(invalid) {
            true => Err(draft.must_be("lives", "a list of shares of `life`, each from 0 to 1")),
            false => Ok(()),
        }
    }
}

#[async_trait]
impl Fault for GracefulStop {
    fn name(&self) -> &str {
        "stop"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        hunted(4, 1, &["kill"], &[only(Victims::One)])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("grace_seconds".into(), self.grace.as_secs_f64().into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let nodes = resolve(plan, deployment)?;
        let grace = seconds(plan, "grace_seconds")?;
        let (on, description) = (on.clone(), format!("stopped {}", names(deployment, &nodes)));
        // The fault begins with the signal, because what a program does while it shuts down belongs to it.
        Ok(Background::start(nodes.clone(), description, move |stop| async move {
            let mut ends = Vec::new();
            for &node in &nodes {
                ends.extend(on.deployment.hold_down_gently(on.id, node, grace).await?);
            }
            stop.stopped().await;
            let gone = nodes.iter().all(|&node| on.deployment.running(node) == 0);
            for &node in &nodes {
                on.deployment.let_up(on.id, node).await?;
            }
            let killed = ends.iter().filter(|exit| **exit == Exit::Signal(9)).count();
            let mut measured = Map::new();
            measured.insert("programs_ended".into(), ends.len().into());
            measured.insert("had_to_be_killed".into(), killed.into());
            measured.insert("gone".into(), gone.into());
            let description =
                format!("{} stopped, {killed} of them needed SIGKILL", counted(ends.len(), "program"));
            Ok(Evidence { effective: !ends.is_empty() && gone, description, measured })
        }))
    }
}

#[async_trait]
impl Fault for RollingRestart {
    fn name(&self) -> &str {
        "rolling-restart"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel and the target"
    }

    fn variations(&self) -> FaultVariations {
        hunted(2, 2, &["kill", "stop"], &[])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &[Victims::All]);
        drawn.insert("grace_seconds".into(), self.grace.as_secs_f64().into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let nodes = resolve(plan, &on.deployment)?;
        let grace = seconds(plan, "grace_seconds")?;
        let order: Vec<_> = nodes.iter().map(|n| on.deployment.name(*n)).collect();
        let description = format!("rolling restart: {}", order.join(", "));
        let (on, these) = (on.clone(), nodes.clone());
        Ok(Background::start(nodes, description, |stop| async move {
            let (mut ended, mut restarted, mut served) = (0, 0, 0);
            for node in these {
                if stop.is_stopped() {
                    break;
                }
                let asked = on.deployment.hold_down_gently(on.id, node, grace).await?.len();
                ended += asked.saturating_sub(on.deployment.running(node));
                restarted += usize::from(on.deployment.let_up(on.id, node).await?);
                served += usize::from(on.deployment.serves(node, READY_LIMIT, &stop).await);
            }
            Ok(Evidence {
                effective: ended > 0 && restarted > 0,
                description: format!(
                    "{} restarted, of which {served} became ready",
                    counted(restarted, "node")
                ),
                measured: counts([
                    ("programs_ended", ended),
                    ("nodes_restarted", restarted),
                    ("served_again", served),
                ]),
            })
        }))
    }
}

/// Converts named counts to the `measured` map of the evidence.
pub(crate) fn counts<const N: usize>(all: [(&str, usize); N]) -> Map<String, Json> {
    all.into_iter().map(|(name, count)| (name.to_owned(), count.into())).collect()
}

#[async_trait]
impl Fault for CrashLoop {
    fn name(&self) -> &str {
        "crash-loop"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel"
    }

    fn variations(&self) -> FaultVariations {
        hunted(3, 1, &["kill"], &[json!({ "life": "300ms" })])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("life_seconds".into(), self.life.as_secs_f64().into());
        // Draw a cycle of lifetimes up front, so that they depend only on the seed.
        let lives: Vec<f64> = (0..8).map(|_| rng.unit()).collect();
        drawn.insert("lives".into(), lives.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let nodes = resolve(plan, &on.deployment)?;
        let life = seconds(plan, "life_seconds")?;
        let lives: Vec<f64> = field(plan, "lives")?;
        if lives.is_empty() || lives.iter().any(|share| !(0.0..=1.0).contains(share)) {
            return Err(Error::Config("`lives` of a planned crash-loop must be between 0 and 1".into()));
        }
        let description = format!("repeatedly kills {}", names(&on.deployment, &nodes));
        let (on, these) = (on.clone(), nodes.clone());
        Ok(Background::start(nodes, description, move |stop| async move {
            let (mut crashes, mut starts) = (0, 0);
            for share in lives.iter().cycle() {
                for &node in &these {
                    let ran = on.deployment.hold_down(on.id, node).await? > 0;
                    crashes += usize::from(ran && on.deployment.running(node) == 0);
                    starts += usize::from(on.deployment.let_up(on.id, node).await?);
                }
                if !sleep(&stop, life.mul_f64(*share).max(Duration::from_millis(5))).await {
                    break;
                }
            }
            Ok(Evidence {
                effective: crashes > 0,
                description: format!("{crashes} crashes, {starts} starts"),
                measured: counts([("crashes", crashes), ("starts", starts)]),
            })
        }))
    }
}
