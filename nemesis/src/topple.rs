//! Isolates each new leader some time after its election. The previous leader is reconnected once its
//! successor has led for a second or is isolated in turn.
//!
//! This leaves several nodes with conflicting, unreplicated log suffixes from different terms (Figure 8 of
//! the Raft paper). The leaders' times in office cycle through `reigns`.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_cluster::Capability;
use squall_engine::described::Group;
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection, Stop};

use crate::aim::{aimed_nodes, aimed_or_all};
use crate::background::{Background, sleep};
use crate::plan::Draft;
use crate::quality::{Direction, around, cut_links, dropped};
use crate::validate::{OfGroup, Reach, Validate};
use crate::variations::hunted;
use crate::victims::{field, leader_among};

/// The fault `topple`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Topple {
    /// How long each new leader stays connected, in turn.
    reigns: Vec<String>,
}

/// Polling interval for the cached leader. The nodes themselves are queried less often.
const LOOK_EVERY: Duration = Duration::from_millis(10);
/// How long a new leader leads before the previous one is reconnected.
const BACK_AFTER: Duration = Duration::from_secs(1);

impl Default for Topple {
    /// One leader is isolated at once, one after a few messages, and one after leading for a while.
    fn default() -> Self {
        Topple { reigns: ["0ms", "300ms", "2s"].map(str::to_owned).to_vec() }
    }
}

impl Topple {
    fn reigns(&self) -> Result<Vec<Duration>, Error> {
        let bad = |e| Error::Config(format!("`reigns` of `topple`: {e}"));
        self.reigns.iter().map(|text| squall_engine::units::parse_duration(text).map_err(bad)).collect()
    }
}

impl Validate for Topple {
    fn validate(&self) -> Result<(), Error> {
        match self.reigns()?.is_empty() {
            true => Err(Error::Config(
                "`reigns` of `topple` is empty; list at least one duration, such as 300ms".into(),
            )),
            false => Ok(()),
        }
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        let reigns = self.reigns.len();
        draft.require("first", &format!("a position in `reigns`, below {reigns}"), |first| {
            first < reigns as f64
        })
    }

    fn reach(&self) -> Reach {
        Reach::Cluster
    }

    fn of_group(&self) -> Option<&dyn OfGroup> {
        Some(self)
    }
}

impl OfGroup for Topple {
    fn fits_group(&self, group: &Group<'_>, _plan: &Map<String, Json>) -> Result<(), Error> {
        let name = group.name;
        let none =
            || Error::Config(format!("`topple` needs a role that reports its leader, and `{name}` does not"));
        group.status.map(drop).ok_or_else(none)
    }
}

#[async_trait]
impl Fault for Topple {
    fn name(&self) -> &str {
        "topple"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        [Capability::Links].into()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        let name = target.name();
        match target.status() {
            Some(_) => Ok(()),
            None => Err(Error::Config(format!(
                "`topple` needs a target that reports its leader, and `{name}` does not"
            ))),
        }
    }

    fn variations(&self) -> FaultVariations {
        hunted(3, 3, &["partition"], &[json!({ "reigns": ["0ms", "400ms", "2s"] })])
    }

    fn plan(&self, rng: &mut Rng, _nodes: usize) -> Map<String, Json> {
        // The index of the first reign to use.
        let first = rng.index(self.reigns.len());
        [("first".to_owned(), first.into())].into_iter().collect()
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let first: usize = field(plan, "first")?;
        let reigns = self.reigns()?;
        on.deployment.links()?;
        let description = "each leader is cut off some time after its election".to_owned();
        let (nodes, aimed) = (aimed_or_all(plan, &on.deployment)?, aimed_nodes(plan)?);
        let on = on.clone();
        Ok(Background::start(nodes, description, move |stop| topple(on, aimed, reigns, first, stop)))
    }
}

/// Topples the leaders among the `aimed` nodes, or else those of the run.
async fn topple(
    on: Injection,
    aimed: Option<Vec<usize>>,
    reigns: Vec<Duration>,
    first: usize,
    stop: Stop,
) -> Result<Evidence, Error> {
    let deployment = &on.deployment;
    let links = deployment.links()?;
    let mut fallen: Vec<String> = Vec::new();
    let (mut lost, mut cut, mut before) = (0, Vec::new(), 0);
    let mut last_term = 0;
    while sleep(&stop, LOOK_EVERY).await {
        let leader =
            aimed.as_ref().map_or_else(|| deployment.leader.now(), |nodes| leader_among(deployment, nodes));
        let Some((leader, term)) = leader.filter(|(_, term)| *term > last_term) else {
            continue;
        };
        let reign = reigns[(first + fallen.len()) % reigns.len()];
        last_term = term;
        let alone = reign.min(BACK_AFTER);
        if !sleep(&stop, alone).await {
            break;
        }
        // Reconnect the previous leader, which will catch up or compete.
        lost += dropped(deployment, &cut)? - before;
        links.lift(on.id).await?;
        (cut, before) = (Vec::new(), 0);
        if !sleep(&stop, reign - alone).await {
            break;
        }
        cut = around(deployment, &[leader], Direction::Both, false);
        before = dropped(deployment, &cut)?;
        cut_links(&on, &cut).await?;
        fallen.push(format!("{} of term {term}", deployment.name(leader)));
    }
    lost += dropped(deployment, &cut)? - before;
    links.lift(on.id).await?;
    let mut measured = Map::new();
    measured.insert("leaders_cut_off".into(), fallen.len().into());
    measured.insert("packets_dropped".into(), lost.into());
    let (count, who) = (fallen.len(), fallen.join(", "));
    let description = format!("{count} leaders were cut off ({who}), {lost} packets dropped");
    Ok(Evidence { effective: lost > 0, description, measured })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reigns_are_times_and_there_is_one() {
        let of = |reigns: &[&str]| Topple { reigns: reigns.iter().map(|r| r.to_string()).collect() };
        assert!(Topple::default().validate().is_ok());
        assert!(of(&[]).validate().is_err());
        assert!(of(&["soon"]).validate().is_err());
    }
}
