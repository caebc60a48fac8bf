//! Faults that degrade links without cutting them.
//!
//! This module has the shared logic: it applies a policy to the victims' links and uses the link counters as
//! evidence. Each fault is a [`Harm`] in `harms`.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value as Json};
use squall_cluster::connections::Forgetting;
use squall_cluster::{Capability, DelayShape, Endpoint, LinkCounters, LinkPolicy};
use squall_engine::protocol::{Evidence, Fault, Injected, option_value};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};

use crate::aim::{AimedLinks, PORT};
use crate::held::held;
use crate::plan::Draft;
use crate::validate::Validate;
use crate::victims::{EVERY_KIND, Victims, draw, field, names, resolve};

/// A kind of link fault.
pub(crate) trait Harm:
    DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static
{
    /// The fault's name.
    const NAME: &'static str;
    /// The name of the counter in the evidence.
    const COUNTED: &'static str;

    /// Draws its intensity.
    fn draw(&self, rng: &mut Rng, drawn: &mut Map<String, Json>);

    /// The policy that was drawn.
    fn policy(drawn: &Map<String, Json>) -> Result<LinkPolicy, Error>;

    /// The words before "traffic" in its description: `dropped 20 % of`.
    fn describe(drawn: &Map<String, Json>) -> Result<String, Error>;

    /// The number of packets that the fault affected.
    fn harmed(counters: &LinkCounters) -> u64;

    /// How a hunt uses the fault.
    fn variations() -> FaultVariations {
        FaultVariations::default()
    }

    /// Whether the open connections of its links never work again.
    fn is_permanent(&self, _is_between: bool) -> bool {
        false
    }

    /// Rejects invalid options.
    fn validate(&self) -> Result<(), Error>;
}

/// The direction of the affected traffic, seen from the victims.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Direction {
    Both,
    Outwards,
    Inwards,
}

const DIRECTIONS: [Direction; 3] = [Direction::Both, Direction::Outwards, Direction::Inwards];

/// A fault that gives links a policy. Options beside those of the harm: `targets`, and `clients` for the links
/// between clients and the victims too.
#[derive(Debug, JsonSchema)]
#[schemars(default, bound = "H: Harm")]
pub(crate) struct OnLinks<H> {
    #[schemars(flatten)]
    harm: H,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Also affects the links between clients and these nodes.
    clients: bool,
}

/// The common options are removed by hand, because serde cannot combine `flatten` with `deny_unknown_fields`.
impl<'de, H: Harm> Deserialize<'de> for OnLinks<H> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut given = Map::deserialize(deserializer)?;
        let targets = given.remove("targets").as_ref().map(option_value).transpose();
        let clients = given.remove("clients").as_ref().map(option_value).transpose();
        Ok(OnLinks {
            targets: targets.map_err(de::Error::custom)?.unwrap_or_else(|| EVERY_KIND.to_vec()),
            clients: clients.map_err(de::Error::custom)?.unwrap_or_default(),
            harm: option_value(&Json::Object(given)).map_err(de::Error::custom)?,
        })
    }
}

impl<H: Harm> Default for OnLinks<H> {
    fn default() -> Self {
        OnLinks { targets: EVERY_KIND.to_vec(), clients: false, harm: H::default() }
    }
}

impl<H: Harm> Validate for OnLinks<H> {
    fn validate(&self) -> Result<(), Error> {
        if self.targets.is_empty() {
            return Err(Error::Config(format!(
                "`targets` of `{}` is empty; list at least one, such as `one` or `leader`",
                H::NAME
            )));
        }
        self.harm.validate()
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.read::<Direction>("direction")?;
        draft.read::<DelayShape>("shape")?;
        draft.require("delay_seconds", "above 0", |delay| delay > 0.0)
    }
}

#[async_trait]
impl<H: Harm> Fault for OnLinks<H> {
    fn name(&self) -> &str {
        H::NAME
    }

    fn seen_by(&self) -> &'static str {
        "the network that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::LinkQuality].into()
    }

    fn variations(&self) -> FaultVariations {
        H::variations()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let direction = DIRECTIONS[rng.index(DIRECTIONS.len())];
        drawn.insert("direction".into(), serde_json::to_value(direction).expect("a plain enum"));
        drawn.insert("clients".into(), (self.clients || nodes == 1).into());
        self.harm.draw(rng, &mut drawn);
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let policy = H::policy(plan)?;
        let (links, victims, which) = affected(plan, field(plan, "direction")?, deployment)?;
        let book = deployment.links()?;
        let before: Vec<u64> = links.iter().map(|(a, b)| H::harmed(&book.counters(*a, *b))).collect();
        book.lay(on.id, links.iter().map(|(a, b)| (*a, *b, policy)).collect()).await?;
        let mut description = format!("{} traffic {which}", H::describe(plan)?);
        // A provider of a custom binary has only the policy.
        let is_between =
            AimedLinks::of(plan)?.is_some_and(|it| it.sides.len() > 1) && book.connections().is_ok();
        let is_permanent = self.harm.is_permanent(is_between);
        let dead = if is_permanent {
            forget(deployment, &links, field(plan, PORT)?, Duration::ZERO, false)?
        } else {
            0
        };
        description.push_str(if is_permanent { ", which never come back" } else { "" });
        Ok(held(victims, description, move |_, on| async move {
            let book = on.deployment.links()?;
            let harmed: u64 = links
                .iter()
                .zip(&before)
                .map(|((a, b), before)| H::harmed(&book.counters(*a, *b)) - before)
                .sum();
            book.lift(on.id).await?;
            let mut measured = Map::new();
            measured.insert("links_harmed".into(), links.len().into());
            measured.insert(format!("packets_{}", H::COUNTED), harmed.into());
            measured.extend(is_permanent.then(|| ("ends_silenced".to_owned(), dead.into())));
            Ok(Evidence {
                effective: harmed + dead > 0,
                description: format!(
                    "{harmed} packets {} on {} directed links",
                    H::COUNTED.replace('_', " "),
                    links.len()
                ),
                measured,
            })
        }))
    }
}

/// Directed links, the nodes that they belong to, and their description.
pub(crate) type Affected = (Vec<(Endpoint, Endpoint)>, Vec<usize>, String);

/// The links that a plan's fault is aimed at, or else those around its victims.
pub(crate) fn affected(
    plan: &Map<String, Json>,
    direction: Direction,
    deployment: &Deployment,
) -> Result<Affected, Error> {
    let port = AimedLinks::on_port(plan);
    if let Some(aimed) = AimedLinks::of(plan)? {
        return Ok((aimed.each(), aimed.nodes, aimed.description + &port));
    }
    let victims = resolve(plan, deployment)?;
    let way = match direction {
        Direction::Both => "to and from",
        Direction::Outwards => "from",
        Direction::Inwards => "to",
    };
    let description = format!("{way} {}{port}", names(deployment, &victims));
    Ok((around(deployment, &victims, direction, field(plan, "clients")?), victims, description))
}

/// Directed links between the victims and everybody else; among all nodes if all are victims.
pub(crate) fn around(
    deployment: &Deployment,
    victims: &[usize],
    direction: Direction,
    clients: bool,
) -> Vec<(Endpoint, Endpoint)> {
    let nodes = deployment.nodes.len();
    let all = victims.len() == nodes;
    let mut links = Vec::new();
    let mut put = |victim: usize, other: Endpoint| {
        if direction != Direction::Inwards {
            links.push((Endpoint::Node(victim), other));
        }
        if direction != Direction::Outwards {
            links.push((other, Endpoint::Node(victim)));
        }
    };
    for &victim in victims {
        for other in (0..nodes).filter(|n| *n != victim && (all || !victims.contains(n))) {
            put(victim, Endpoint::Node(other));
        }
        for client in deployment.clients().into_iter().filter(|_| clients) {
            put(victim, client);
        }
    }
    links.sort_unstable();
    links.dedup();
    links
}

/// Makes these links forget connections as [`Forgetting`] says. Returns how many, once for each direction.
pub(crate) fn forget(
    deployment: &Deployment,
    links: &[(Endpoint, Endpoint)],
    port: Option<u16>,
    idle: Duration,
    resets: bool,
) -> Result<u64, Error> {
    let connections = deployment.links()?.connections()?;
    links.iter().map(|&link| Ok(connections.forget(Forgetting { link, port, idle, resets })?)).sum()
}

/// Cuts these links for a fault.
pub(crate) async fn cut_links(on: &Injection, cut: &[(Endpoint, Endpoint)]) -> Result<(), Error> {
    let wanted = cut.iter().map(|(a, b)| (*a, *b, LinkPolicy::cut())).collect();
    on.deployment.links()?.lay(on.id, wanted).await
}

/// Packets that cut links have dropped so far.
pub(crate) fn dropped(deployment: &Deployment, cut: &[(Endpoint, Endpoint)]) -> Result<u64, Error> {
    let links = deployment.links()?;
    Ok(cut.iter().map(|(a, b)| links.counters(*a, *b).cut).sum())
}
