//! The first start of a described target's nodes.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::time::{Duration, Instant};

use squall_cluster::{Error as Cluster, Exit, Node, Program};
use squall_engine::described::Signs;
use squall_engine::described::UNTESTED;
use squall_engine::{Deployment, Error, failed_start};

use super::definition::{ProbeOf, ProgramOf, Start, StepOf};
use super::image::HookOf;
use super::part::{Part, files, rendered};
use super::properties::Properties;
use super::{excerpt, log_files, probe};

/// How long a step of the set-up, or the bootstrap, may take.
pub(super) const STEP_LIMIT: Duration = Duration::from_secs(120);
/// The minimum timeout for a node to become ready before the next node or the bootstrap starts.
const TURN_LIMIT_MIN: Duration = Duration::from_secs(60);
const ASK_EVERY: Duration = Duration::from_millis(50);
/// The time between the first success of a container's health check and the one that counts.
const SETTLING: Duration = Duration::from_secs(1);

impl Part {
    /// Sets a node up and starts its programs. Called for each node in order. A power loss spares the memory of one that `hosts_test`,
    /// because the commands may keep their records there.
    pub(super) async fn start_first_time(
        &self,
        node: usize,
        hosts_test: bool,
        deployment: &Deployment,
    ) -> Result<(), Error> {
        let d = &self.definition;
        let (early, late): (Vec<_>, Vec<_>) = d
            .shared
            .iter()
            .filter(|_| node == self.group(0).start)
            .partition(|shared| shared.after.is_none());
        for shared in early {
            self.share(shared, deployment).await?;
        }
        let name = deployment.name(node);
        for step in d.setup.iter().filter(|s| self.selects(&s.on, node, &name)) {
            self.step("set-up", step, node, deployment).await?;
        }
        let first = self.first_programs(node, &deployment.layout);
        let (host, values) = (&deployment.nodes[node], self.values(node, &deployment.layout));
        let later = d.programs.iter().chain(d.members.iter().flat_map(|members| &members.joining));
        let names = first.iter().map(|it| it.name.clone()).chain(later.map(|it| it.name.clone())).collect();
        log_files::add_all(
            host,
            d.logs.iter().map(|log| host.data_dir().join(log.render(&values))).collect(),
            names,
            &deployment.recorder,
        )?;
        if !hosts_test {
            host.install_memory().await?;
        }
        for program in first {
            deployment.nodes[node].start(&program).await?;
        }
        if let Some(image) = self.image.as_ref().filter(|it| d.ready.is_empty() && it.probe().is_none()) {
            // Arguments that begin with an option go to the image's own server.
            let has_no_command = |program: &ProgramOf| {
                program.command.argv(&values).first().is_none_or(|word| word.starts_with('-'))
            };
            let is_own_server = image.entrypoint.is_none() && d.programs.iter().all(has_no_command);
            self.ports.begin(node, image, is_own_server, self.start_limit(deployment));
        }
        for shared in late {
            self.wait_for(shared.after.as_ref(), node, deployment).await?;
            self.share(shared, deployment).await?;
        }
        match d.start {
            Start::Together => Ok(()),
            Start::OneByOne => self.wait_for(None, node, deployment).await,
        }
    }

    /// How long a node may take to become ready for the first time.
    fn start_limit(&self, on: &Deployment) -> Duration {
        let usual = on.ready_limit.max(TURN_LIMIT_MIN);
        self.image.as_ref().map_or(usual, |image| image.start_limit(usual))
    }

    /// Waits until the health checks of a role's containers have passed, and then a little longer.
    ///
    /// The entrypoints of databases run a temporary server while they set up, which passes a check such as `pg_isready`.
    /// Docker asks too seldom to meet that moment often, but squall would start the dependents in it every time.
    pub(super) async fn let_settle(&self, on: &Deployment) -> Result<(), Error> {
        let Some(image) = &self.image else { return Ok(()) };
        let of_image = image.probe().filter(|_| self.definition.ready.is_empty());
        if self.definition.ready.iter().chain(&of_image).any(|probe| matches!(probe, ProbeOf::Command { .. }))
        {
            for node in self.group(on.nodes.len()) {
                self.wait_for(None, node, on).await?;
            }
            tokio::time::sleep(SETTLING).await;
        }
        Ok(())
    }

    /// Runs the hooks of the role's image on a host whose program has started.
    pub(super) async fn run_hooks(
        &self,
        host: &dyn Node,
        values: &BTreeMap<String, String>,
        on: &Deployment,
    ) -> Result<(), Error> {
        for (place, hook) in self.image.iter().flat_map(|image| &image.hooks).enumerate() {
            let program = Program {
                env: self.image_env(values).into_iter().chain(rendered(&hook.env, values)).collect(),
                cwd: hook.working_dir.clone(),
                ..Program::new(&HookOf::name(place), hook.command.iter().map(|word| word.render(values)))
            };
            output_on(&program, host, on, Signs::CrashesAndErrors).await?;
        }
        Ok(())
    }

    /// Warns of what a node that is ready lacks: open ports, faults on its shared folders, or the sharing itself.
    pub(super) fn warn_of_gaps(&self, node: usize, on: &Deployment) {
        let (name, properties) = (on.name(node), Properties::new(on.recorder.clone()));
        if let Some((ports, waited)) = self.ports.unused(node) {
            let ports = Vec::from_iter(ports.iter().map(u16::to_string)).join(", ");
            properties.warn(format!(
                "{UNTESTED}whether `{name}` serves: it opened none of its ports ({ports}) within {} s; give it a health \
                 check, which also ends this wait",
                waited.as_secs()
            ));
        }
        let obtained = self.image.as_ref().and_then(|image| image.obtained.get());
        let Some(obtained) = obtained.filter(|_| node == self.group(0).start) else { return };
        for at in obtained.beside_disks.iter().filter(|_| on.nodes[node].disk().is_some()) {
            properties.warn(format!(
                "{UNTESTED}disk faults do not reach {} on `{name}`, because other nodes can write there too; mount it \
                 read-only on all nodes but one",
                at.display()
            ));
        }
        for at in &obtained.unshared {
            properties.warn(format!(
                "`{name}` does not see what other nodes write to {}: the project's own folder, or one that is large or \
                 partly unreadable, is not shared; mount a volume where they exchange files",
                at.display()
            ));
        }
    }

    /// Runs the `bootstrap` command, if there is one. All nodes of the part were started.
    pub(super) async fn bootstrap(&self, on: &Deployment) -> Result<(), Error> {
        let Some(bootstrap) = &self.definition.bootstrap else { return Ok(()) };
        let group = self.group(on.nodes.len());
        if let Some(after) = &bootstrap.after {
            for node in group.clone() {
                self.wait_for(Some(after), node, on).await?;
            }
        }
        let node = group.clone().find(|n| self.selects(&bootstrap.on, *n, &on.name(*n)));
        let step = StepOf { command: Some(bootstrap.command.clone()), ..StepOf::default() };
        self.step("bootstrap", &step, node.unwrap_or(group.start), on).await.map(drop)
    }

    /// Does a step on a node, and gives what it printed.
    pub(super) async fn step(
        &self,
        what: &str,
        step: &StepOf,
        node: usize,
        on: &Deployment,
    ) -> Result<Vec<u8>, Error> {
        let values = self.values(node, &on.layout);
        let argv = step
            .command
            .as_ref()
            .map_or_else(|| vec!["true".to_owned()], |c| self.definition.on_node(c, &values));
        let program = Program {
            env: rendered(&step.env, &values),
            files: files(&step.files, &values),
            ..Program::new(what, argv)
        };
        match output_on(&program, &*on.nodes[node], on, Signs::CrashesAndErrors).await {
            // An image need not have `true`. The files are written before a program is looked for, so they are in place if
            // the step fails in the same way without them.
            Err(error @ Error::Cluster(_)) if step.command.is_none() => {
                let without_files = output_of(&Program::new(what, vec!["true".to_owned()]), node, on).await;
                let is_missing = match &error {
                    Error::Cluster(Cluster::Io { source, .. }) => source.kind() == ErrorKind::NotFound,
                    other => matches!(other, Error::Cluster(Cluster::Invalid(_))),
                };
                let is_same = without_files.is_err_and(|it| it.to_string() == error.to_string());
                if is_missing && is_same { Ok(Vec::new()) } else { Err(error) }
            }
            output => output,
        }
    }

    /// Polls a node until `probe` succeeds or, without a probe, until the node is ready.
    pub(super) async fn wait_for(
        &self,
        probe: Option<&ProbeOf>,
        node: usize,
        on: &Deployment,
    ) -> Result<(), Error> {
        let (begun, limit) = (Instant::now(), self.start_limit(on));
        loop {
            if on.stop.is_stopped() {
                return Err(Error::Interrupted);
            }
            let asked = match probe {
                Some(probe) => probe::ask(self, probe, node, on.via()).await,
                None => self.ready(node, on.via()).await,
            };
            let Err(why) = asked else { return Ok(()) };
            on.set_awaited(Some(format!("{}: {why}", on.name(node))));
            failed_start::none_exited(on, node..on.nodes.len())?;
            if begun.elapsed() > limit {
                return Err(failed_start::not_ready(on, node, limit, &why.to_string()));
            }
            tokio::time::sleep(ASK_EVERY).await;
        }
    }
}

/// Runs a program on a node and returns its standard output. Fails unless it exits with code 0.
pub(super) async fn output_of(program: &Program, node: usize, on: &Deployment) -> Result<Vec<u8>, Error> {
    output_on(program, &*on.nodes[node], on, Signs::Crashes).await
}

async fn output_on(
    program: &Program,
    host: &dyn Node,
    on: &Deployment,
    signs: Signs,
) -> Result<Vec<u8>, Error> {
    let (what, name) = (&program.name, host.name());
    on.set_awaited(Some(format!("the {what} on {name}")));
    let output = on.run_command(host, program, STEP_LIMIT, signs).await?;
    if output.exit == Exit::Code(0) {
        return Ok(output.stdout);
    }
    let shown = program.argv.join(" ".as_ref());
    let said = excerpt::all_lines(&output);
    Err(Error::Target(format!(
        "the {what} `{}` on {name} ended with {}:{said}",
        shown.display(),
        output.exit
    )))
}
