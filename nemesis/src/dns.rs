//! The fault `dns`: lookups of the nodes' names fail, take long or give an address that leads nowhere.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_cluster::network::{NameCommand, NameFault};
use squall_cluster::{Capability, Endpoint};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::units::{self, format_duration};
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection};

use crate::aim::{AimedLinks, PORT};
use crate::held::{held, told};
use crate::plan::Draft;
use crate::quality::{Direction, around};
use crate::restarts::counts;
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{Victims, aimed, counted, draw, field, names, resolve};

/// No resolver waits longer.
const DELAY_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
enum Answer {
    NotFound,
    Failure,
    Timeout,
    Slow,
    Stale,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Dns {
    /// What lookups get, chosen at random from: not-found, failure, timeout, slow, stale.
    kinds: Vec<Answer>,
    /// Time until a slow answer.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    delay: Duration,
    /// Nodes whose lookups and whose names are affected, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for Dns {
    fn default() -> Self {
        Dns {
            kinds: vec![Answer::NotFound, Answer::Failure, Answer::Slow],
            delay: Duration::from_secs(2),
            targets: vec![Victims::All],
        }
    }
}

impl Validate for Dns {
    fn validate(&self) -> Result<(), Error> {
        if self.kinds.is_empty() {
            return Err(Error::Config(
                "`kinds` of `dns` is empty; list at least one, such as `not-found`".into(),
            ));
        }
        if self.delay.is_zero() || self.delay > DELAY_MAX {
            return Err(Error::Config(format!(
                "`delay` of `dns` must be above 0 and at most 60s, not {:?}",
                self.delay
            )));
        }
        aimed(&self.targets, "dns")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.read::<Answer>("kind").map(drop)
    }
}

#[async_trait]
impl Fault for Dns {
    fn name(&self) -> &str {
        "dns"
    }

    fn seen_by(&self) -> &'static str {
        "the name server"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::LinkQuality].into()
    }

    fn variations(&self) -> FaultVariations {
        hunted(0, 2, &["partition"], &[])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        drawn.insert("kind".into(), serde_json::json!(self.kinds[rng.index(self.kinds.len())]));
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        if let Some(port) = plan.get(PORT) {
            return Err(Error::Config(format!("a name has no port; remove `port: {port}`")));
        }
        let (deployment, victims) = (&on.deployment, resolve(plan, &on.deployment)?);
        let (links, which, nodes) = match AimedLinks::of(plan)? {
            Some(aimed) => (aimed.each(), aimed.description, aimed.nodes),
            None => (
                around(deployment, &victims, Direction::Both, false),
                format!("by and of {}", names(deployment, &victims)),
                victims,
            ),
        };
        let (fault, what) = match field(plan, "kind")? {
            Answer::NotFound => (NameFault::NotFound, "NXDOMAIN".to_owned()),
            Answer::Failure => (NameFault::Failure, "SERVFAIL".to_owned()),
            Answer::Timeout => (NameFault::Silence, "no answer".to_owned()),
            Answer::Slow => {
                (NameFault::Slow(self.delay), format!("an answer after {}", format_duration(self.delay)))
            }
            Answer::Stale => (NameFault::Stale, "an address that leads nowhere".to_owned()),
        };
        let lookup =
            |link| if let (Endpoint::Node(by), Endpoint::Node(of)) = link { Some((by, of)) } else { None };
        let lookups = links.into_iter().filter_map(lookup).collect();
        deployment.links()?.connections()?.names(NameCommand::Begin(on.id, lookups, fault))?;
        Ok(held(nodes, format!("gave the lookups {which} {what}"), move |_, on| async move {
            let count = on.deployment.links()?.connections()?.names(NameCommand::End(on.id))?.count as usize;
            let description = match count {
                0 => "no name was looked up; add `reset` if the program keeps its connections, or use `new-address` if it keeps addresses".to_owned(),
                _ => format!("{} got {what}", counted(count, "lookup")),
            };
            Ok(told(count > 0, description, counts([("lookups_affected", count)])))
        }))
    }
}
