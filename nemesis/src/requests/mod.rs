//! Faults on single requests. This module has what they share: which requests they select, and their evidence.

mod kinds;

use std::collections::BTreeSet;
use std::fmt::Debug;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::de::{self, DeserializeOwned};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value as Json};
use squall_cluster::{Capability, Endpoint};
use squall_engine::described::roles;
use squall_engine::protocol::{Evidence, Fault, Injected, option_value};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection};
use squall_requests::{Filter, Harm, Outcome, Pick, Protocol, Rule};

use crate::aim::{AimedLinks, PORT};
use crate::held::{held, told};
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{Victims, aimed, counted, draw, field, names, resolve};
pub(crate) use kinds::{CutReply, RepeatRequest, RequestError, SlowRequest};

/// The shares that are drawn for a fault that selects all requests.
const SHARES: (f64, f64) = (0.1, 0.6);
/// The most kinds of request that evidence names.
const NAMED: usize = 6;

/// The options that say what becomes of a request.
pub(crate) trait Treatment:
    DeserializeOwned + JsonSchema + Default + Debug + Send + Sync + 'static
{
    const NAME: &'static str;
    /// See [`FaultVariations::includes`].
    const INCLUDES: &'static [&'static str];

    /// The harm, or what is wrong with the options.
    fn harm(&self) -> Result<Harm, String>;

    /// A sentence about doing it to `requests`.
    fn describe(&self, requests: &str) -> String;
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(default)]
struct Selection {
    /// Affects only this protocol.
    protocol: Option<Protocol>,
    /// Affects only this method of HTTP or gRPC, such as `POST`.
    method: Option<String>,
    /// Affects only this path of HTTP or gRPC; `*` matches within a segment, and `**` anything.
    route: Option<String>,
    /// Affects only this command of Redis, or this first word of SQL, perhaps with a table: `INSERT orders`.
    command: Option<String>,
    /// Affects only requests with this text in their URL, statement or arguments.
    contains: Option<String>,
    /// Affects only requests that have an `Idempotency-Key`.
    keyed: bool,
    /// Share of those requests; default: all if an option above selects them, otherwise random from 10 to 60 %.
    share: Option<f64>,
    /// Affects only so many requests, the first ones of each injection.
    first: Option<u64>,
    /// Affects only the request with this number in each injection, from 1.
    nth: Option<u64>,
    /// Nodes that receive the requests, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for Selection {
    fn default() -> Self {
        let (protocol, method, route, command, contains, share, first, nth) = Default::default();
        Selection {
            protocol,
            method,
            route,
            command,
            contains,
            keyed: false,
            share,
            first,
            nth,
            targets: vec![Victims::All],
        }
    }
}

impl Selection {
    const KEYS: [&str; 10] =
        ["protocol", "method", "route", "command", "contains", "keyed", "share", "first", "nth", "targets"];

    fn filter(&self) -> Filter {
        let [method, route, command, contains] =
            [&self.method, &self.route, &self.command, &self.contains].map(Option::clone);
        Filter { protocol: self.protocol, method, route, command, contains, keyed: self.keyed }
    }

    fn check(&self, harm: &Harm) -> Result<(), String> {
        use Protocol::{Grpc, Http, Mysql, Postgresql, Redis};
        let ways = [self.share.is_some(), self.first.is_some(), self.nth.is_some()];
        Err(match self {
            _ if ways.into_iter().filter(|is_given| *is_given).count() > 1 => "give only one of `share`, `first` and `nth`".into(),
            Selection { share: Some(share), .. } if !(*share > 0.0 && *share <= 1.0) => format!("`share` must be above 0 and at most 1, not {share}"),
            _ if self.first.or(self.nth) == Some(0) => "`first` and `nth` must be at least 1, not 0".into(),
            Selection { route: Some(route), .. } if !route.starts_with(['/', '*']) || route.contains(['?', '{', ' ']) => {
                format!("`route` must be a path such as `/orders/*`, not `{route}`; use `method` and `contains` for the rest")
            }
            Selection { command: Some(command), .. } if !(1..=2).contains(&command.split_whitespace().count()) => {
                format!("`command` must be a word and perhaps a table, such as `INSERT orders`, not `{command}`; or use `contains`")
            }
            _ if [Http, Grpc, Redis, Postgresql, Mysql].into_iter().any(|it| harm.fits(it) && self.filter().fits(it)) => return Ok(()),
            _ => "no request can match: `method`, `route` and repetition are for HTTP and gRPC, `command` is for databases, and an \
                  `error` is of one protocol; remove what does not fit".into(),
        })
    }

    /// Such as ``the first 2 requests `POST /orders` ``.
    fn describe(&self, pick: Pick) -> String {
        let some = match pick {
            Pick::Share(1.0) => "all requests".to_owned(),
            Pick::Share(share) => format!("{} % of the requests", (share * 1000.0).round() / 10.0),
            Pick::First(1) => "the first request".to_owned(),
            Pick::First(count) => format!("the first {count} requests"),
            Pick::Nth(number) => format!("request {number}"),
        };
        let words = Vec::from_iter(
            [&self.method, &self.route, &self.command].into_iter().filter_map(Option::as_deref),
        );
        let kind = if words.is_empty() { String::new() } else { format!(" `{}`", words.join(" ")) };
        format!(
            "{some}{kind}{}",
            self.contains.as_ref().map(|text| format!(" with `{text}`")).unwrap_or_default()
        )
    }
}

/// A fault that treats the requests that it selects.
#[derive(Debug, Default, JsonSchema)]
#[schemars(default, bound = "T: Treatment")]
pub(crate) struct OnRequests<T> {
    #[schemars(flatten)]
    treatment: T,
    #[schemars(flatten)]
    selection: Selection,
}

/// The options are split by hand, because serde cannot combine `flatten` with `deny_unknown_fields`.
impl<'de, T: Treatment> Deserialize<'de> for OnRequests<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let (common, own): (Map<_, _>, Map<_, _>) = Map::deserialize(deserializer)?
            .into_iter()
            .partition(|(key, _)| Selection::KEYS.contains(&&**key));
        let with_others = |e| {
            de::Error::custom(format!("{e}; requests are selected by `{}`", Selection::KEYS.join("`, `")))
        };
        Ok(OnRequests {
            treatment: option_value(&own.into()).map_err(with_others)?,
            selection: option_value(&common.into()).map_err(de::Error::custom)?,
        })
    }
}

impl<T: Treatment> Validate for OnRequests<T> {
    fn validate(&self) -> Result<(), Error> {
        let checked = self.treatment.harm().and_then(|harm| self.selection.check(&harm));
        checked.map_err(|why| Error::Config(format!("options of `{}`: {why}", T::NAME)))?;
        aimed(&self.selection.targets, T::NAME)
    }
}

/// The links that a plan is aimed at, or else those to its victims. Where roles call each other, the test's own requests are
/// spared: it is not what is tested, and may take an error for a wrong answer.
fn links(plan: &Map<String, Json>, deployment: &Deployment) -> Result<AimedLinks, Error> {
    if let Some(links) = AimedLinks::of(plan)? {
        return Ok(links);
    }
    let (nodes, mut senders) = (resolve(plan, deployment)?, deployment.endpoints());
    let spared = deployment.target.described().map(|it| it.spared()).unwrap_or_default();
    let mut description = format!("to {}", names(deployment, &nodes));
    if roles(&*deployment.target).iter().filter(|role| !spared.contains(&role.nodes.start)).count() > 1 {
        senders.retain(|end| matches!(end, Endpoint::Node(node) if !spared.contains(node)));
        description.insert_str(0, "from other nodes ");
    }
    Ok(AimedLinks {
        sides: vec![(senders, nodes.iter().copied().map(Endpoint::Node).collect())],
        nodes,
        description,
    })
}

#[async_trait]
impl<T: Treatment> Fault for OnRequests<T> {
    fn name(&self) -> &str {
        T::NAME
    }

    fn seen_by(&self) -> &'static str {
        "the proxy that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::LinkQuality].into()
    }

    fn variations(&self) -> FaultVariations {
        hunted(0, 1, T::INCLUDES, &[])
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let (own, mut drawn) = (&self.selection, draw(rng, nodes, &self.selection.targets));
        if own.first.or(own.nth).is_none() {
            let random = (rng.log_uniform(SHARES.0, SHARES.1) * 100.0).round() / 100.0;
            let share = own.share.unwrap_or(if own.filter() == Filter::default() { random } else { 1.0 });
            drawn
                .extend([("share".to_owned(), share.into()), ("seed".to_owned(), rng.below(1 << 32).into())]);
        }
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (own, links) = (&self.selection, links(plan, &on.deployment)?);
        let (pick, seed) = match own.first.map(Pick::First).or(own.nth.map(Pick::Nth)) {
            Some(pick) => (pick, 0),
            None => (Pick::Share(field(plan, "share")?), field(plan, "seed")?),
        };
        let node = |end| if let Endpoint::Node(node) = end { Some(node) } else { None };
        let rule = Rule {
            links: links.each().into_iter().filter_map(|(from, to)| Some((node(from), node(to)?))).collect(),
            port: field(plan, PORT)?,
            filter: own.filter(),
            pick,
            seed,
            harm: self.treatment.harm().map_err(Error::Config)?,
        };
        on.deployment.requests()?.add(on.id, T::NAME, rule);
        let requests = format!("{} {}{}", own.describe(pick), links.description, AimedLinks::on_port(plan));
        Ok(held(links.nodes, self.treatment.describe(&requests), |_, on| async move {
            Ok(evidence(on.deployment.requests()?.remove(on.id), &on.deployment))
        }))
    }
}

fn listed(items: impl ExactSizeIterator<Item = String>) -> String {
    let more = if items.len() > NAMED { " and more" } else { "" };
    Vec::from_iter(items.take(NAMED)).join(", ") + more
}

fn evidence(Outcome { matched, hits, kinds, opaque }: Outcome, deployment: &Deployment) -> Evidence {
    let unseen = Vec::from_iter(opaque.into_iter().map(|(ends, why)| deployment.warn_of_opaque(ends, why)));
    let affected: u64 = hits.values().sum();
    let each = hits.iter().map(|((kind, error), count)| {
        format!("{count} `{kind}`{}{error}", if error.is_empty() { "" } else { " got " })
    });
    let description = match unseen.first() {
        _ if affected > 0 => format!("{} affected: {}", counted(affected as usize, "request"), listed(each)),
        _ if matched > 0 => {
            format!("{} matched, and none was affected", counted(matched as usize, "request"))
        }
        Some(unseen) => format!("no request matched; squall does not see {unseen}"),
        None if kinds.is_empty() => "no request was sent".to_owned(),
        None => {
            format!("no request matched; there were {}", listed(kinds.iter().map(|kind| format!("`{kind}`"))))
        }
    };
    let measured = [("requests_matched", matched), ("requests_affected", affected)];
    told(
        affected > 0,
        description,
        measured.map(|(key, count)| (key.to_owned(), count.into())).into_iter().collect(),
    )
}
