//! Faults that a description defines by commands on a node.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::{Exit, Program};
use squall_engine::described::{FaultCommands, Group};
use squall_engine::protocol::{Fault, Injected, Target, options};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection, Stop, Undo};

use crate::aim::{Aim, Aimed};
use crate::background::{Background, sleep};
use crate::held::told;
use crate::restarts::counts;
use crate::validate::{OfGroup, Validate, Validated};
use crate::victims::{Victims, aimed, counted, draw, names, resolve};

/// How long a command may take, and how long `prove` may still succeed after `end`.
const LIMIT: Duration = Duration::from_secs(10);
const PROVE_EVERY: Duration = Duration::from_millis(250);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct OwnFault {
    #[serde(skip)]
    name: String,
    targets: Vec<Victims>,
}

impl Default for OwnFault {
    fn default() -> Self {
        OwnFault { name: String::new(), targets: vec![Victims::One, Victims::All] }
    }
}

/// The fault with this name in the description of whichever target it is used on.
pub fn own_fault(name: &str, given: &Json) -> Result<Arc<dyn Fault>, Error> {
    let (aim, given) = Aim::split(name, &["on"], given)?;
    let fault = OwnFault { name: name.to_owned(), ..options(name, &given)? };
    Ok(Arc::new(Aimed::new(Validated::new(Box::new(fault), &given)?, aim, &given)?))
}

impl Validate for OwnFault {
    fn validate(&self) -> Result<(), Error> {
        aimed(&self.targets, &self.name)
    }

    fn of_group(&self) -> Option<&dyn OfGroup> {
        Some(self)
    }
}

impl OwnFault {
    /// Fails unless it is among the faults that `owner` defines.
    fn is_among(&self, defined: &[String], owner: &str) -> Result<(), Error> {
        let cure = if defined.is_empty() {
            "define it under `faults` of a role".to_owned()
        } else {
            format!("it has: {}", defined.join(", "))
        };
        defined
            .contains(&self.name)
            .then_some(())
            .ok_or_else(|| Error::Config(format!("`{owner}` defines no fault `{}`; {cure}", self.name)))
    }
}

impl OfGroup for OwnFault {
    fn fits_group(&self, group: &Group<'_>, _: &Map<String, Json>) -> Result<(), Error> {
        self.is_among(&group.own_faults(), group.name)
    }
}

/// The fault on one node.
#[derive(Debug)]
struct Applied {
    node: Arc<dyn squall_cluster::Node>,
    commands: FaultCommands,
    has_ended: bool,
}

impl Applied {
    /// Runs the command of a key, and says why it has failed.
    async fn run(&self, key: &str, command: &Program) -> Result<(), String> {
        let what = format!("`{key}` of `{}` on {}", command.name, self.node.name());
        let output = self.node.run(command, LIMIT).await.map_err(|e| format!("{what}: {e}"))?;
        let said =
            String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
        let last = said.trim_end().lines().last().map(|line| format!(": {line}")).unwrap_or_default();
        (output.exit == Exit::Code(0))
            .then_some(())
            .ok_or_else(|| format!("{what} ended with {}{last}", output.exit))
    }

    /// Begins the fault, and asks for its proof until there is one.
    async fn begin(&self, stop: &Stop) -> Result<(), String> {
        self.run("begin", &self.commands.begin).await?;
        loop {
            let proof = self.run("prove", &self.commands.prove).await;
            if proof.is_ok() || !sleep(stop, PROVE_EVERY).await {
                return proof;
            }
        }
    }

    async fn end(&self) -> Result<(), String> {
        self.run("end", &self.commands.end).await?;
        let begun = Instant::now();
        while self.run("prove", &self.commands.prove).await.is_ok() {
            if begun.elapsed() > LIMIT {
                let (fault, node) = (&self.commands.prove.name, self.node.name());
                return Err(format!(
                    "`prove` of `{fault}` on {node} still succeeds after `end`; it must fail without the fault"
                ));
            }
            tokio::time::sleep(PROVE_EVERY).await;
        }
        Ok(())
    }
}

#[async_trait]
impl Undo for Applied {
    /// Healing may have started the node only just now.
    async fn undo(&self) -> Result<(), Error> {
        if self.has_ended && self.run("prove", &self.commands.prove).await.is_err() {
            return Ok(());
        }
        let begun = Instant::now();
        loop {
            match self.end().await {
                Err(_) if begun.elapsed() < LIMIT => tokio::time::sleep(PROVE_EVERY).await,
                ended => return ended.map_err(Error::Config),
            }
        }
    }
}

/// Keeps the fault on a node until `stop`, and says why it had no proven effect.
async fn keep(
    (node, applied): (usize, Applied),
    deployment: Arc<Deployment>,
    stop: Stop,
) -> Result<(), String> {
    let _turn = deployment
        .turns
        .take(node, &applied.commands.begin.name, &stop)
        .await
        .ok_or("an earlier injection was still on")?;
    let proof = applied.begin(&stop).await;
    stop.stopped().await;
    // Another fault may keep the node down now, and a later power loss may take the end back.
    let has_ended = applied.end().await.is_ok();
    deployment.owe(Arc::new(Applied { has_ended, ..applied }));
    proof
}

#[async_trait]
impl Fault for OwnFault {
    fn name(&self) -> &str {
        &self.name
    }

    fn seen_by(&self) -> &'static str {
        "its command `prove`"
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.is_among(&Vec::from_iter(Group::all(target).iter().flat_map(Group::own_faults)), target.name())
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        draw(rng, nodes, &self.targets)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let (deployment, nodes) = (on.deployment.clone(), resolve(plan, &on.deployment)?);
        let apply = |node: &usize| {
            let commands = deployment.target.described()?.own_fault(&self.name, *node, &deployment.layout)?;
            Some((*node, Applied { node: deployment.nodes[*node].clone(), commands, has_ended: false }))
        };
        let all = Vec::from_iter(nodes.iter().filter_map(apply));
        let description = format!("began `{}` on {}", self.name, names(&deployment, &nodes));
        Ok(Background::start(nodes, description, move |stop| async move {
            let kept = all.into_iter().map(|applied| keep(applied, deployment.clone(), stop.clone()));
            let proofs = tokio::task::JoinSet::from_iter(kept).join_all().await;
            let proven = proofs.iter().flatten().count();
            let failure =
                proofs.into_iter().find_map(Result::err).map(|why| format!("; {why}")).unwrap_or_default();
            let description = format!("proven on {}{failure}", counted(proven, "node"));
            Ok(told(proven > 0, description, counts([("nodes_proven", proven)])))
        }))
    }
}
