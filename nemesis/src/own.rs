//! Faults that a description defines by commands on a node.

use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::{Exit, Program};
use squall_engine::described::Signs;
use squall_engine::described::{FaultCommands, Group, UNTESTED};
use squall_engine::protocol::{Fault, Injected, Target, options};
use squall_engine::seed::Rng;
use squall_engine::{Deployment, Error, Injection, Stop, Undo};

use crate::aim::{Aim, Aimed};
use crate::background::{Background, sleep};
use crate::held::told;
use crate::inject::warn;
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
    /// The deployment owns this until healing.
    deployment: Weak<Deployment>,
    commands: FaultCommands,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Healing must end it.
    Open,
    Ended,
    /// It has outlasted `end` while no other fault was active. A later restart that cures it changes nothing about that.
    Stuck,
}

impl Applied {
    /// Runs the command of a key, and says why it has failed.
    async fn run(&self, key: &str, command: &Program) -> Result<(), String> {
        let what = format!("`{key}` of `{}` on {}", command.name, self.node.name());
        let deployment = self.deployment.upgrade().ok_or("the run has ended")?;
        let output = deployment
            .run_command(&*self.node, command, LIMIT, Signs::Crashes)
            .await
            .map_err(|e| format!("{what}: {e}"))?;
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

    async fn is_on(&self) -> bool {
        self.run("prove", &self.commands.prove).await.is_ok()
    }

    fn stuck(&self) -> String {
        let (fault, node) = (&self.commands.prove.name, self.node.name());
        format!(
            "`prove` of `{fault}` on {node} still succeeds after `end`; either the system stays in that state, or `prove` \
             does not fail without the fault"
        )
    }

    /// Ends it in the main phase. Another fault may keep the node down, and this one counts as active until it is back.
    async fn end_beside_others(&self, node: usize, on: &Injection) -> State {
        let deployment = &on.deployment;
        let (mut calm_since, mut has_run, mut lingered) = (Instant::now(), false, None);
        loop {
            has_run = has_run || self.run("end", &self.commands.end).await.is_ok();
            if has_run && !self.is_on().await {
                if lingered.is_some_and(|deaths| deaths != deployment.deaths(node)) {
                    let (fault, node) = (&self.commands.end.name, self.node.name());
                    warn(
                        deployment,
                        format!(
                            "{UNTESTED}whether `{fault}` ends on {node} without a restart; it outlasted `end` until one"
                        ),
                    );
                }
                return State::Ended;
            }
            lingered = lingered.or(has_run.then(|| deployment.deaths(node)));
            let is_over = deployment.main_end.get().is_none_or(|end| *end <= Instant::now());
            if deployment.active().keys().any(|id| *id != on.id) {
                (calm_since, has_run) = (Instant::now(), false);
            } else if has_run && calm_since.elapsed() > LIMIT {
                return State::Stuck;
            }
            let has_given_up = !has_run && calm_since.elapsed() > deployment.ready_limit;
            if is_over || has_given_up || !sleep(&deployment.stop, PROVE_EVERY).await {
                return State::Open;
            }
        }
    }

    async fn end(&self) -> Result<(), String> {
        self.run("end", &self.commands.end).await?;
        let begun = Instant::now();
        while self.is_on().await {
            if begun.elapsed() > LIMIT {
                return Err(self.stuck());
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
        match self.state {
            State::Stuck => return Err(Error::Target(self.stuck())),
            State::Ended if !self.is_on().await => return Ok(()),
            State::Ended | State::Open => {}
        }
        let begun = Instant::now();
        loop {
            match self.end().await {
                Err(_) if begun.elapsed() < LIMIT => tokio::time::sleep(PROVE_EVERY).await,
                ended => return ended.map_err(Error::Target),
            }
        }
    }
}

/// Keeps the fault on a node until `stop`, and says why it had no proven effect.
async fn keep((node, applied): (usize, Applied), on: Injection, stop: Stop) -> Result<(), String> {
    let turn = on.deployment.turns.take(node, &applied.commands.begin.name, &stop).await;
    let _turn = turn.ok_or("an earlier injection was still on")?;
    let proof = applied.begin(&stop).await;
    stop.stopped().await;
    let state = applied.end_beside_others(node, &on).await;
    // A later power loss may take the end back.
    on.deployment.owe(Arc::new(Applied { state, ..applied }));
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
            Some((
                *node,
                Applied {
                    node: deployment.nodes[*node].clone(),
                    deployment: Arc::downgrade(&deployment),
                    commands,
                    state: State::Open,
                },
            ))
        };
        let all = Vec::from_iter(nodes.iter().filter_map(apply));
        let description = format!("began `{}` on {}", self.name, names(&deployment, &nodes));
        let on = on.clone();
        Ok(Background::start(nodes, description, move |stop| async move {
            let kept = all.into_iter().map(|applied| keep(applied, on.clone(), stop.clone()));
            let proofs = tokio::task::JoinSet::from_iter(kept).join_all().await;
            let proven = proofs.iter().flatten().count();
            let failure =
                proofs.into_iter().find_map(Result::err).map(|why| format!("; {why}")).unwrap_or_default();
            let description = format!("proven on {}{failure}", counted(proven, "node"));
            Ok(told(proven > 0, description, counts([("nodes_proven", proven)])))
        }))
    }
}
