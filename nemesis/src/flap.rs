//! Flapping links, which stay up for longer after each outage.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection, units};

use crate::background::{Background, sleep};
use crate::plan::Draft;
use crate::quality::{Direction, affected, cut_links, dropped};
use crate::restarts::counts;
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, seconds};

/// The links between some nodes and the others go down and come up in turn. Each time up is longer than the
/// last, and each time down shorter.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Flap {
    /// Initial time that links stay down, and then up; later periods are longer.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    period: Duration,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Also affects the links between clients and these nodes.
    clients: bool,
}

/// After each flap, the up time is multiplied by this factor and the down time is divided by it.
const GROWTH: f64 = 1.3;
/// The minimum down time.
const SHORTEST: Duration = Duration::from_millis(10);

impl Default for Flap {
    fn default() -> Self {
        Flap { targets: EVERY_KIND.to_vec(), clients: false, period: Duration::from_millis(400) }
    }
}

impl Validate for Flap {
    fn validate(&self) -> Result<(), Error> {
        if self.period < SHORTEST {
            return Err(Error::Config(format!(
                "`period` of `flap` must be at least 10ms, not {:?}",
                self.period
            )));
        }
        aimed(&self.targets, "flap")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.require("period_seconds", "at least 0.01", |period| period >= SHORTEST.as_secs_f64())
    }
}

#[async_trait]
impl Fault for Flap {
    fn name(&self) -> &str {
        "flap"
    }

    fn seen_by(&self) -> &'static str {
        "the network that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Links].into()
    }

    fn variations(&self) -> FaultVariations {
        hunted(2, 2, &["partition"], &[])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("clients".into(), (self.clients || nodes == 1).into());
        drawn.insert("period_seconds".into(), self.period.as_secs_f64().into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let period = seconds(plan, "period_seconds")?;
        let (cut, nodes, which) = affected(plan, Direction::Both, &on.deployment)?;
        let description = format!("flapped the links {}", which.replacen("to and from", "of", 1));
        let before = dropped(&on.deployment, &cut)?;
        // Cut the links before the fault is recorded as begun.
        cut_links(on, &cut).await?;
        let on = on.clone();
        Ok(Background::start(nodes, description, move |stop| async move {
            let (mut down, mut up, mut flaps) = (period, period, 1);
            loop {
                if !sleep(&stop, down.max(SHORTEST)).await {
                    break;
                }
                on.deployment.links()?.lift(on.id).await?;
                if !sleep(&stop, up).await {
                    break;
                }
                cut_links(&on, &cut).await?;
                flaps += 1;
                (down, up) = (down.div_f64(GROWTH), up.mul_f64(GROWTH));
            }
            on.deployment.links()?.lift(on.id).await?;
            let lost = dropped(&on.deployment, &cut)? - before;
            let mut measured = counts([("links_cut", cut.len()), ("times_down", flaps)]);
            measured.insert("packets_dropped".into(), lost.into());
            let description = format!("{lost} packets dropped, links went down {flaps} times");
            Ok(Evidence { effective: lost > 0, description, measured })
        }))
    }
}
