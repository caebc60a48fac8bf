//! Takes nodes out of the cluster in turns, so that it always depends on the node that has just returned.
//!
//! While every node is up, a majority hides what one node has lost or skipped. This module has the options and plans,
//! and `turns` carries them out.

mod turns;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_cluster::Capability;
use squall_engine::help::DurationText;
use squall_engine::protocol::{Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection, units};

use crate::background::Background;
use crate::failpoint::{Action, fits_like, sites_problem};
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{Victims, draw, field, names, resolve};

const NAME: &str = "rotate";
const HOLD: std::ops::RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_secs(3600);

/// How a node is taken out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Way {
    /// Its links to the other nodes are cut.
    Partition,
    /// Its programs get SIGSTOP.
    Pause,
    /// Its programs get SIGKILL.
    Kill,
    /// Its programs get SIGTERM.
    Stop,
    /// Its programs are killed, and what they have not flushed is lost.
    PowerLoss,
}

impl Way {
    /// The fault that does the same.
    fn fault(self) -> &'static str {
        match self {
            Way::Partition => "partition",
            Way::Pause => "pause",
            Way::Kill => "kill",
            Way::Stop => "stop",
            Way::PowerLoss => "power-loss",
        }
    }

    /// What does the same at a failpoint; `None` if the node's programs survive.
    fn action(self) -> Option<Action> {
        match self {
            Way::Partition | Way::Pause => None,
            Way::Kill => Some(Action::Kill),
            Way::Stop => Some(Action::Stop),
            Way::PowerLoss => Some(Action::PowerLoss),
        }
    }

    fn needs(self) -> &'static [Capability] {
        match self {
            Way::Partition => &[Capability::Links],
            Way::Pause | Way::Kill | Way::Stop => &[Capability::Nodes],
            Way::PowerLoss => &[Capability::Nodes, Capability::Disk],
        }
    }
}

/// Keeps a minority of the nodes out of the cluster, and exchanges one of them whenever the rest has served for a while.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Rotate {
    /// How nodes are taken out, chosen at random from: partition, pause, kill, stop, power-loss.
    by: Vec<Way>,
    /// Longest time for which the cluster serves between two turns.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    hold: Duration,
    /// Share of returning nodes that crash while they catch up.
    interrupt: f64,
    /// Share of turns before which the nodes that stayed crash and restart.
    restart: f64,
    /// How nodes crash for `interrupt` and `restart`: kill, stop or power-loss.
    crash: Way,
    /// Factors from 0 to 1000 for the chances of failpoints, by the names in a run's `sites.json`.
    sites: BTreeMap<String, f64>,
}

impl Default for Rotate {
    fn default() -> Self {
        Rotate {
            by: vec![Way::Partition, Way::Kill],
            hold: Duration::from_secs(2),
            interrupt: 0.3,
            restart: 0.2,
            crash: Way::Kill,
            sites: BTreeMap::new(),
        }
    }
}

impl Rotate {
    /// Every way in which a node may be taken out.
    fn ways(&self) -> impl Iterator<Item = Way> {
        self.by.iter().copied().chain((self.interrupt > 0.0 || self.restart > 0.0).then_some(self.crash))
    }
}

impl Validate for Rotate {
    fn validate(&self) -> Result<(), Error> {
        let wrong = |key: &str, problem: String| Err(Error::Config(format!("`{key}` of `{NAME}` {problem}")));
        if self.by.is_empty() {
            return wrong("by", "is empty; list at least one way, such as `partition` or `kill`".into());
        }
        if !HOLD.contains(&self.hold) {
            return wrong("hold", format!("must be from 10ms to 1h, not {:?}", self.hold));
        }
        for (key, share) in [("interrupt", self.interrupt), ("restart", self.restart)] {
            if !(0.0..=1.0).contains(&share) {
                return wrong(key, format!("must be from 0 to 1, not {share}"));
            }
        }
        if self.crash.action().is_none() {
            return wrong(
                "crash",
                format!("must be `kill`, `stop` or `power-loss`, not `{}`", self.crash.fault()),
            );
        }
        sites_problem(&self.sites).map_or(Ok(()), |problem| wrong("sites", problem))
    }
}

#[async_trait]
impl Fault for Rotate {
    fn name(&self) -> &str {
        NAME
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.ways().flat_map(Way::needs).copied().collect()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.ways().try_for_each(|way| fits_like(NAME, way.fault(), target))
    }

    fn variations(&self) -> FaultVariations {
        // Without the ways that a target refuses, a rotation is still possible.
        hunted(
            0,
            3,
            &[],
            &[json!({ "by": ["partition"], "interrupt": 0, "restart": 0 }), json!({ "by": ["kill"] })],
        )
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &[Victims::All]);
        drawn.insert("seed".into(), (rng.next() >> 11).into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (nodes, seed) = (resolve(plan, &on.deployment)?, field(plan, "seed")?);
        if let Some(interceptor) = on.deployment.nodes[0].interceptor() {
            self.sites.iter().try_for_each(|(site, weight)| interceptor.weigh(site, *weight))?;
        }
        let description = format!("takes {} out in turns", names(&on.deployment, &nodes));
        let (options, on, these) = (self.clone(), on.clone(), nodes.clone());
        Ok(Background::start(nodes, description, move |stop| turns::run(options, these, seed, on, stop)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rotate(options: Json) -> Rotate {
        serde_json::from_value(options).unwrap()
    }

    #[test]
    fn wrong_options_are_named() {
        for (options, key) in [
            (json!({ "by": [] }), "`by`"),
            (json!({ "hold": "0s" }), "`hold`"),
            (json!({ "interrupt": 1.5 }), "`interrupt`"),
            (json!({ "restart": -1 }), "`restart`"),
            (json!({ "crash": "pause" }), "`crash`"),
            (json!({ "sites": { "flush db": -1 } }), "`sites`"),
        ] {
            assert!(rotate(options).validate().unwrap_err().to_string().contains(key), "{key}");
        }
    }

    #[test]
    fn crashes_are_needed_only_if_they_happen() {
        let needs = |restart| {
            rotate(json!({ "by": ["partition"], "crash": "power-loss", "interrupt": 0, "restart": restart }))
                .needs()
        };
        assert_eq!(needs(0.0), [Capability::Links].into());
        assert_eq!(needs(0.1), [Capability::Links, Capability::Nodes, Capability::Disk].into());
    }
}
