//! Maintenance tasks such as compaction, defragmentation and snapshots, repeated until the fault ends. The
//! target lists and implements them.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::described::{Group, all_tasks};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection, units};

use crate::background::{Background, sleep};
use crate::plan::Draft;
use crate::restarts::counts;
use crate::validate::{OfGroup, Validate};
use crate::victims::{Victims, aimed, draw, field, names, resolve, seconds};

/// The fault `maintenance`. Without `kinds`, whatever the target can be asked for.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Maintain {
    /// Operations to choose from; default: all that the target supports.
    #[schemars(extend("default" = null))]
    kinds: Vec<String>,
    /// Time between two operations.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    every: Duration,
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
}

/// Timeout for one maintenance task. That of a description's command comes first, because it keeps the output.
const LIMIT: Duration = Duration::from_secs(21);

impl Default for Maintain {
    fn default() -> Self {
        let targets = vec![Victims::One, Victims::Leader, Victims::All];
        Maintain { kinds: Vec::new(), targets, every: Duration::from_secs(1) }
    }
}

impl Validate for Maintain {
    fn validate(&self) -> Result<(), Error> {
        if self.every < Duration::from_millis(10) {
            return Err(Error::Config(format!(
                "`every` of `maintenance` must be at least 10ms, not {:?}",
                self.every
            )));
        }
        aimed(&self.targets, "maintenance")
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        if let Some(kind) = draft.read::<String>("kind")? {
            let offered = offered(draft.target)?;
            if !offered.contains(&kind) {
                return Err(
                    draft.must_be("kind", &format!("one of the target's tasks ({})", offered.join(", ")))
                );
            }
            draft.drawn.remove("kind_share");
            draft.drawn.insert("kind".into(), kind.into());
        }
        draft.require("kind_share", "from 0 to 1", |share| (0.0..=1.0).contains(&share))
    }

    fn of_group(&self) -> Option<&dyn OfGroup> {
        Some(self)
    }
}

impl OfGroup for Maintain {
    fn fits_group(&self, group: &Group<'_>, plan: &Map<String, Json>) -> Result<(), Error> {
        let kinds =
            field::<Option<String>>(plan, "kind")?.map_or_else(|| self.kinds.clone(), |kind| vec![kind]);
        check_tasks(group.name, &kinds, &at_least_one(group.name, group.tasks())?)
    }
}

#[async_trait]
impl Fault for Maintain {
    fn name(&self) -> &str {
        "maintenance"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        BTreeSet::new()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        check_tasks(target.name(), &self.kinds, &offered(target)?)
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        // Without `kinds`, the choices depend on the target, so store a fraction and resolve it in `begin`.
        let share = rng.unit();
        match self.kinds.get((share * self.kinds.len() as f64) as usize) {
            Some(kind) => drawn.insert("kind".into(), kind.clone().into()),
            None => drawn.insert("kind_share".into(), share.into()),
        };
        drawn.insert("every_seconds".into(), self.every.as_secs_f64().into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let nodes = resolve(plan, &on.deployment)?;
        let kind = match plan.get("kind") {
            Some(_) => field(plan, "kind")?,
            None => {
                let group = Group::of(&*on.deployment.target, nodes.first().copied().unwrap_or(0));
                let (share, mut all) =
                    (field::<f64>(plan, "kind_share")?, at_least_one(group.name, group.tasks())?);
                let at = (share.clamp(0.0, 1.0) * all.len() as f64) as usize;
                all.swap_remove(at.min(all.len() - 1))
            }
        };
        let every = seconds(plan, "every_seconds")?;
        let description = format!("runs `{kind}` repeatedly on {}", names(&on.deployment, &nodes));
        let (deployment, these) = (on.deployment.clone(), nodes.clone());
        Ok(Background::start(nodes, description, move |stop| async move {
            let (mut done, mut refused, mut last, mut failure) = (0, 0, String::new(), None);
            loop {
                for &node in &these {
                    if stop.is_stopped() && done + refused > 0 {
                        break;
                    }
                    match ask(&deployment, &kind, node).await {
                        Ok(seen) => (done, last) = (done + 1, seen),
                        Err(why) => (refused, failure) = (refused + 1, failure.or(Some(why))),
                    }
                }
                if !sleep(&stop, every).await {
                    break;
                }
            }
            if let Some(left @ 1..) = these.len().checked_sub(done + refused) {
                refused += left;
                failure.get_or_insert_with(|| "the fault ended before each node had its turn".to_owned());
            }
            let mut measured = counts([("done", done), ("not_done", refused)]);
            measured.insert("kind".into(), kind.into());
            let said = match failure {
                Some(why) if done > 0 => format!("{last}; the first failure: {why}"),
                failure => failure.unwrap_or(last),
            };
            Ok(Evidence { effective: done > 0, description: format!("ran {done} times: {said}"), measured })
        }))
    }
}

/// The maintenance tasks of the target, or of any of its roles. Fails if there are none.
fn offered(target: &dyn Target) -> Result<Vec<String>, Error> {
    at_least_one(target.name(), all_tasks(target))
}

/// Fails if the target or role `name` has no `tasks`.
fn at_least_one(name: &str, tasks: Vec<String>) -> Result<Vec<String>, Error> {
    match tasks.is_empty() {
        true => Err(Error::Config(format!("`maintenance`: `{name}` has no maintenance tasks"))),
        false => Ok(tasks),
    }
}

fn check_tasks(name: &str, wanted: &[String], offered: &[String]) -> Result<(), Error> {
    match wanted.iter().find(|kind| !offered.contains(kind)) {
        Some(unknown) => Err(Error::Config(format!(
            "`maintenance`: `{name}` has no task `{unknown}`; supported tasks: {}",
            offered.join(", ")
        ))),
        None => Ok(()),
    }
}

async fn ask(deployment: &Deployment, kind: &str, node: usize) -> Result<String, String> {
    let Some(maintenance) = Group::of(&*deployment.target, node).maintenance else {
        return Err("the target has no maintenance tasks".into());
    };
    let asked = maintenance.maintain(kind, node, deployment.via());
    match tokio::time::timeout(LIMIT, asked).await {
        Ok(done) => done.map_err(|e| e.to_string()),
        Err(_) => Err(format!("no answer within {} s", LIMIT.as_secs())),
    }
}
