//! The fault `lost-reply`: a request arrives, and its sender gets a reset instead of the reply.

use std::collections::BTreeSet;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::connections::{LOST_REPLY, PATTERN_MAX, ReplyRule};
use squall_cluster::{Capability, Endpoint};
use squall_engine::protocol::{Evidence, Fault, Injected};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection};

use crate::aim::{AimedLinks, PORT};
use crate::held::held;
use crate::validate::Validate;
use crate::variations::{hunted, only};
use crate::victims::{Victims, aimed, draw, field, names, resolve};

/// The shares that are drawn without `contains`. An exchange of many requests gets to its last ones only at a low share.
const SHARES: (f64, f64) = (0.03, 0.4);

/// Loses replies to requests that the victims receive.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct LostReply {
    /// Affects only requests that contain this text, such as `COMMIT`.
    contains: Option<String>,
    /// Share of the requests whose reply is lost; default: all with `contains`, otherwise random from 3 to 40 %.
    share: Option<f64>,
    /// Nodes whose replies are lost, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

impl Default for LostReply {
    fn default() -> Self {
        LostReply { contains: None, share: None, targets: vec![Victims::One, Victims::All] }
    }
}

impl Validate for LostReply {
    fn validate(&self) -> Result<(), Error> {
        if let Some(share) = self.share.filter(|share| !(*share > 0.0 && *share <= 1.0)) {
            return Err(Error::Config(format!(
                "`share` of `{LOST_REPLY}` must be above 0 and at most 1, not {share}"
            )));
        }
        if let Some(length) =
            self.contains.as_ref().map(String::len).filter(|n| !(1..=PATTERN_MAX).contains(n))
        {
            return Err(Error::Config(format!(
                "`contains` of `{LOST_REPLY}` must have 1 to {PATTERN_MAX} bytes, not {length}"
            )));
        }
        aimed(&self.targets, LOST_REPLY)
    }
}

#[async_trait]
impl Fault for LostReply {
    fn name(&self) -> &str {
        LOST_REPLY
    }

    fn seen_by(&self) -> &'static str {
        "the network that does it"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::LinkQuality].into()
    }

    fn variations(&self) -> FaultVariations {
        let mut variations = hunted(12, 1, &["reset"], &[only(Victims::All)]);
        (variations.needs_load, variations.needs_retries) = (true, true);
        variations
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let random = (rng.log_uniform(SHARES.0, SHARES.1) * 100.0).round() / 100.0;
        let share = self.share.unwrap_or(if self.contains.is_some() { 1.0 } else { random });
        drawn.insert("share".into(), share.into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let links = match AimedLinks::of(plan)? {
            Some(links) => links,
            None => {
                let nodes = resolve(plan, deployment)?;
                let sides =
                    vec![(deployment.endpoints(), nodes.iter().copied().map(Endpoint::Node).collect())];
                AimedLinks { sides, description: format!("to {}", names(deployment, &nodes)), nodes }
            }
        };
        let (share, port): (f64, _) = (field(plan, "share")?, field(plan, PORT)?);
        let contains = self.contains.clone().unwrap_or_default().into_bytes();
        for (from, to) in links.sides {
            let rule = ReplyRule { from, to, port, contains: contains.clone(), share };
            deployment.links()?.connections()?.lose_replies(on.id, &rule)?;
        }
        let which = self.contains.as_ref().map(|text| format!(" with `{text}`")).unwrap_or_default();
        let (percent, port) = ((share * 1000.0).round() / 10.0, AimedLinks::on_port(plan));
        let description =
            format!("lost the replies to {percent} % of the requests{which} {}{port}", links.description);
        Ok(held(links.nodes, description, |_, on| async move {
            let lost = on.deployment.links()?.connections()?.keep_replies(on.id)?;
            Ok(Evidence {
                effective: lost > 0,
                description: match lost {
                    1 => "1 reply discarded and its connection reset".to_owned(),
                    _ => format!("{lost} replies discarded and their connections reset"),
                },
                measured: Map::from_iter([("replies_lost".to_owned(), lost.into())]),
            })
        }))
    }
}
