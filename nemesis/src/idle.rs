//! The fault `idle-timeout`: a middlebox forgets the connections that carry nothing for a while.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::help::DurationText;
use squall_engine::protocol::{Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::units::{self, format_duration};
use squall_engine::{Error, Injection};

use crate::aim::PORT;
use crate::background::{Background, sleep};
use crate::held::told;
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
        drawn.insert("clients".into(), (self.clients || nodes == 1).into());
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
            let (network, tally) = (deployment.links()?, deployment.recorder.tally());
            let packets =
                || links.iter().map(|(from, to)| network.counters(*from, *to).delivered).sum::<u64>();
            let dropped =
                || links.iter().map(|(from, to)| network.counters(*from, *to).silenced).sum::<u64>();
            let dropped_before = dropped();
            let (mut directions, mut lull, mut looks) = (0, Lull::default(), 0);
            while sleep(&stop, idle / LOOKS).await {
                looks += 1;
                if looks >= LOOKS {
                    directions += forget(&deployment, &links, port, idle, reset)? as usize;
                }
                let [started, ok, fail, info] = [&tally.started, &tally.ok, &tally.fail, &tally.info]
                    .map(|it| it.load(Ordering::Relaxed));
                lull.look(started, started > ok + fail + info, packets());
            }
            // The counters do not show whether the port is in use.
            let is_withstood = port.is_none() && lull.packets_at_end.is_some_and(|before| packets() > before);
            let (forgotten, idle) = (directions.div_ceil(2), format_duration(idle));
            // Otherwise only leftovers were forgotten, and the connections that do the work were never idle.
            let is_felt =
                dropped() > dropped_before || lull.packets_at_end.is_some() || lull.quiet_looks >= LOOKS;
            let description = match forgotten {
                0 if is_withstood => {
                    format!("no connection stayed idle for {idle}, although the workload paused for longer")
                }
                0 => format!("no connection was idle for {idle}; lower `rate` or `idle`"),
                _ if !is_felt => "no forgotten connection was used again; lower `rate` or `idle`".to_owned(),
                _ => format!("{} idle for {idle} and forgotten", counted(forgotten, "connection")),
            };
            Ok(told(
                forgotten > 0 && is_felt || is_withstood,
                description,
                counts([("idle_connections", forgotten)]),
            ))
        }))
    }
}

/// Notices a pause of the workload. A system that has no idle connection even then has withstood the fault.
#[derive(Default)]
struct Lull {
    /// The counts at the last look, and the looks since an operation was open.
    operations: u64,
    packets: u64,
    quiet_looks: u32,
    /// The packets on the links before the operation that ended the first pause.
    packets_at_end: Option<u64>,
}

impl Lull {
    fn look(&mut self, operations: u64, is_any_open: bool, packets: u64) {
        if operations == self.operations && !is_any_open {
            self.quiet_looks += 1;
        } else if std::mem::take(&mut self.quiet_looks) > LOOKS && self.operations > 0 {
            self.packets_at_end.get_or_insert(self.packets);
        }
        (self.operations, self.packets) = (operations, packets);
    }
}
