//! The fault `idle-timeout`: a middlebox forgets the connections that carry nothing for a while.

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
use squall_engine::units::{self, format_duration};
use squall_engine::{Error, Injection};

use crate::aim::PORT;
use crate::background::{Background, sleep};
use crate::quality::{Direction, affected, forget};
use crate::restarts::counts;
use crate::validate::Validate;
use crate::victims::{Victims, aimed, counted, draw, field};

const NAME: &str = "idle-timeout";
/// How often the connections are looked at within `idle`.
const LOOKS: u32 = 8;

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct IdleTimeout {
    /// Time without a packet after which a connection is forgotten. The fault must last longer.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    idle: Duration,
    /// Answers its later packets with a reset, instead of dropping them.
    reset: bool,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Also affects the links between clients and these nodes.
    clients: bool,
}

impl Default for IdleTimeout {
    fn default() -> Self {
        IdleTimeout {
            idle: Duration::from_millis(500),
            reset: false,
            targets: vec![Victims::All],
            clients: false,
        }
    }
}

impl Validate for IdleTimeout {
    fn validate(&self) -> Result<(), Error> {
        if self.idle < Duration::from_millis(50) {
            return Err(Error::Config(format!(
                "`idle` of `{NAME}` must be at least 50ms, not {:?}",
                self.idle
            )));
        }
        aimed(&self.targets, NAME)
    }
}

#[async_trait]
impl Fault for IdleTimeout {
    fn name(&self) -> &str {
        NAME
    }

    fn seen_by(&self) -> &'static str {
        "the network that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::LinkQuality].into()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("clients".into(), self.clients.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (deployment, IdleTimeout { idle, reset, .. }, port) =
            (on.deployment.clone(), self.clone(), field(plan, PORT)?);
        let (links, nodes, which) = affected(plan, Direction::Both, &deployment)?;
        // A middlebox has one entry for both directions.
        let links =
            Vec::from_iter(BTreeSet::from_iter(links.into_iter().flat_map(|(a, b)| [(a, b), (b, a)])));
        // This forgets nothing, and lets the network begin to measure.
        forget(&deployment, &links, port, Duration::MAX, reset)?;
        let description =
            format!("forgot the connections {which} that were idle for {}", format_duration(idle));
        Ok(Background::start(nodes, description, move |stop| async move {
            let (mut directions, mut pause) = (0, idle);
            while sleep(&stop, std::mem::replace(&mut pause, idle / LOOKS)).await {
                directions += forget(&deployment, &links, port, idle, reset)? as usize;
            }
            let forgotten = directions.div_ceil(2);
            Ok(Evidence {
                effective: forgotten > 0,
                description: format!(
                    "{} idle for {} and forgotten",
                    counted(forgotten, "connection"),
                    format_duration(idle)
                ),
                measured: counts([("connections_forgotten", forgotten)]),
            })
        }))
    }
}
