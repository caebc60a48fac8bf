//! Rolling upgrades: each node is stopped gracefully and restarted on the same data with another version or
//! configuration, once the previous node is ready. The nodes are spread over the
//! fault, so that both versions serve side by side. The upgrade is not undone.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use squall_engine::protocol::{Evidence, Fault, Injected, Target, merged};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection};
use squall_facts::UNTESTED;
use squall_facts::notes::warning;

use crate::background::{Background, sleep};
use crate::held::told;
use crate::restarts::counts;
use crate::validate::Validate;
use crate::variations::restarting;
use crate::victims::{Victims, counted, draw, names, resolve};

/// The fault `upgrade`. `to` holds the target's options after the upgrade, beside those that it has.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Upgrade {
    /// Options of the target for the restarted nodes.
    #[schemars(extend("default" = null))]
    to: Map<String, Json>,
}

const GRACE: Duration = squall_engine::described::STOP_GRACE;
/// The share of the fault over which the restarts are spread. The rest allows for slow starts.
const SPREAD: f64 = 0.8;

impl Validate for Upgrade {}

impl Upgrade {
    /// `to` with its secrets, which plans do not hold.
    fn options(&self) -> Result<Json, Error> {
        squall_secrets::known::restore(&Json::Object(self.to.clone())).map_err(Error::Config)
    }

    fn target(&self, from: &dyn Target) -> Result<Arc<dyn Target>, Error> {
        let name = from.name();
        let upgraded = from.upgraded(&self.options()?)?;
        upgraded.ok_or_else(|| Error::Config(format!("`upgrade`: `{name}` cannot be upgraded")))
    }
}

#[async_trait]
impl Fault for Upgrade {
    fn name(&self) -> &str {
        "upgrade"
    }

    fn seen_by(&self) -> &'static str {
        "the kernel and the target"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        if self.to.is_empty() {
            let text = "an `upgrade` needs `to`: the options that the target has afterwards";
            return Err(Error::Config(text.into()));
        }
        self.target(target).map(drop)
    }

    fn variations(&self) -> FaultVariations {
        restarting()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &[Victims::All])
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let nodes = resolve(plan, &on.deployment)?;
        let upgraded = self.target(&*on.deployment.target)?;
        let version = upgraded.prepare().await?;
        let order: Vec<_> = nodes.iter().map(|n| on.deployment.name(*n)).collect();
        let description = format!("upgrades to version {version}, one after the other: {}", order.join(", "));
        let (on, these, to) = (on.clone(), nodes.clone(), self.options()?);
        Ok(Background::start(nodes, description, |stop| async move {
            let (mut started, mut served, mut deaf) = (0, 0, 0);
            let mut programs = BTreeMap::new();
            for &node in &these {
                // An upgrade builds on the earlier ones of its node.
                let options = merged(&on.deployment.upgrade_options(Some(node), &json!({})), &to);
                let own = if options == to { None } else { on.deployment.target.upgraded(&options)? };
                programs
                    .insert(node, own.as_ref().unwrap_or(&upgraded).programs(node, &on.deployment.layout));
            }
            let mut left = Vec::from_iter(
                these.iter().copied().filter(|it| programs[it] != on.deployment.programs(*it)),
            );
            let changing = left.len();
            let begun = Instant::now();
            let migrated = match on.deployment.target.described() {
                Some(described) => described.migrate(&to, &on.deployment).await,
                None => Ok(0),
            };
            let migrated = match migrated {
                Err(Error::Target(why)) => {
                    let description = format!("no node was upgraded, because {why}");
                    on.deployment.recorder.tell(warning(None, description.clone()));
                    return Ok(told(false, description, counts([("nodes_upgraded", 0)])));
                }
                other => other?,
            };
            let lasts = on.deployment.main_end.get().map_or(on.lasts, |end| on.lasts.min(*end - begun));
            let (remains, begun) = (lasts.saturating_sub(begun.elapsed()), Instant::now());
            if migrated > 0 && changing > 1 && remains < lasts / 2 {
                let text = "both versions side by side for long, because the migration took most of the `upgrade`; let it last longer";
                on.deployment.recorder.tell(warning(None, format!("{UNTESTED}{text}")));
            }
            let turn = remains.mul_f64(SPREAD) / these.len().max(1) as u32;
            for (node, number) in these.into_iter().zip(0..) {
                if !sleep(&stop, (turn * number).saturating_sub(begun.elapsed())).await || stop.is_stopped() {
                    break;
                }
                on.deployment.hold_down_gently(on.id, node, GRACE).await?;
                let gone = on.deployment.running(node) == 0;
                on.deployment.run_instead(node, programs[&node].clone());
                on.deployment.upgrade_options(Some(node), &to);
                left.retain(|other| *other != node);
                started += usize::from(on.deployment.let_up(on.id, node).await? && gone);
                if on.deployment.serves(node, on.deployment.ready_limit, &stop).await {
                    served += 1;
                } else {
                    deaf += usize::from(!stop.is_stopped());
                    let text =
                        format!("{} did not become ready during its `upgrade`", on.deployment.name(node));
                    on.deployment.recorder.tell(warning(None, text));
                }
            }
            if !left.is_empty() {
                let text = format!(
                    "{UNTESTED}the `upgrade` of {}, because the fault ended first; let it last longer",
                    names(&on.deployment, &left)
                );
                on.deployment.recorder.tell(warning(None, text));
            }
            let mut measured = counts([("nodes_upgraded", started), ("served_again", served)]);
            measured.insert("version".into(), version.into());
            // A target in Rust may change what its programs are in `prepare`.
            if changing + migrated == 0 && on.deployment.target.described().is_some() {
                return Ok(told(false, "`to` changes none of their programs".to_owned(), measured));
            }
            Ok(Evidence {
                // Other roles are only restarted.
                effective: started > deaf && (changing == 0 || left.len() + deaf < changing),
                description: format!(
                    "{} restarted, of which {served} became ready",
                    counted(started, "node")
                ),
                measured,
            })
        }))
    }
}
