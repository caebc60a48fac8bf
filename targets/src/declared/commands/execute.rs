//! Runs one test command, and records it as an operation.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use squall_cluster::{Exit, Node, Output, Program};
use squall_engine::described::COMMANDS;
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error, Operation, Stop};
use squall_history::{Entry, Event, EventKind, Meta, ProcessInfo, Value};

use super::plan::{Kind, TestCommand};
use super::settings::TestOf;
use crate::declared::excerpt::{end_of, last_chars};
use crate::declared::image::ImageOf;
use crate::declared::part::{Part, rendered};
use crate::declared::{CommandOf, Definition, Template};

/// The interval between looks for a node that no fault keeps down or paused.
const LOOK_EVERY: Duration = Duration::from_millis(50);
const SIGKILL: i32 = 9;
/// The exit codes with which a shell says that it cannot start a program.
const NOT_STARTED: [i32; 2] = [126, 127];
/// How much of the output fits into an operation's one line in the report.
const ERROR_CHARS: usize = 180;

/// How an execution ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ended {
    Passed,
    /// It ended by itself with another exit than code 0.
    Failed(Exit),
    TimedOut,
    /// A fault on its own node, or the end of the drivers, cut it short.
    Killed,
}

/// One execution of a command.
#[derive(Clone, Debug)]
pub(super) struct Execution {
    pub ended: Ended,
    /// Such as `exit code 1 on app`.
    pub how: String,
    /// The last lines of its output.
    pub output: String,
    /// Its operation, if it is in the history.
    pub invoked: Option<Event>,
}

impl Execution {
    /// How it ended and what it printed last, in one line.
    pub fn summary(&self) -> String {
        match last_chars(&self.output, ERROR_CHARS) {
            end if end.is_empty() => self.how.clone(),
            end => format!("{}: {end}", self.how),
        }
    }
}

/// Runs commands in slots. A slot runs one command at a time, and each execution is a process of its own.
pub(super) struct Executor<'a> {
    pub test: &'a TestOf,
    pub on: Arc<Deployment>,
    pub seed: Seed,
    /// The part of the description whose nodes run the commands, or give them their placeholders.
    host: &'a Part,
    /// The description that has the test. A role with a `system` has another folder.
    whole: &'a Definition,
    /// The number of executions of each slot. The last slot is that of `anytime_` commands.
    executions: Vec<AtomicU32>,
}

impl<'a> Executor<'a> {
    pub fn new(
        test: &'a TestOf,
        whole: &'a Definition,
        host: &'a Part,
        on: Arc<Deployment>,
        seed: Seed,
    ) -> Self {
        let executions = (0..=test.concurrency()).map(|_| AtomicU32::new(0)).collect();
        Executor { test, on, seed, host, whole, executions }
    }

    pub fn nodes(&self) -> Vec<usize> {
        let is_first = self.test.on.as_deref() == Some("first");
        self.host.group(self.on.nodes.len()).take(if is_first { 1 } else { usize::MAX }).collect()
    }

    /// The image in which the commands run.
    pub fn image(&self) -> Option<&ImageOf> {
        self.test.on.as_ref().and(self.host.image.as_deref())
    }

    /// A text with the placeholder values of the first node.
    pub fn render(&self, text: &Template) -> String {
        text.render(&self.host.values(self.nodes()[0], &self.on.layout))
    }

    /// A command with the placeholder values of `node`, and the host that runs it.
    fn program(&self, command: &CommandOf, node: usize) -> Result<(Program, &dyn Node), Error> {
        let (definition, values) = (&self.host.definition, self.host.values(node, &self.on.layout));
        let env = rendered(&self.test.env, &values);
        if self.test.on.is_some() {
            let env = self.host.image_env(&values).into_iter().chain(env).collect();
            let program = Program { env, ..Program::new("test", definition.on_node(command, &values)) };
            return Ok((program, &*self.on.nodes[node]));
        }
        let cwd = Some(self.whole.dir.clone());
        Ok((Program { env, cwd, ..Program::new("test", command.argv(&values)) }, &*self.host.clients()?.host))
    }

    /// The nodes that must serve, without those for which this command is the same as for the one before.
    pub fn distinct_nodes(&self, command: &TestCommand) -> Vec<usize> {
        let mut nodes = self.nodes();
        nodes.retain(|node| !self.on.roll.is_out(*node) && !self.on.excuses.is_spoilt(*node));
        if self.test.on.is_none() {
            nodes.dedup_by_key(|node| {
                self.program(&command.command, *node).ok().map(|(it, _)| (it.argv, it.env))
            });
        }
        nodes
    }

    /// Runs a command of squall's own where the test commands run.
    pub async fn ask(&self, argv: &[&str]) -> Result<Output, Error> {
        let command = CommandOf::Arguments(argv.iter().map(|word| Template::literal(word)).collect());
        let (program, host) = self.program(&command, self.nodes()[0])?;
        Ok(host.run(&program, self.test.timeout()).await?)
    }

    /// The first of `nodes` on which a command can start. `None` if `give_up` is raised first.
    async fn free_node(&self, nodes: &[usize], give_up: &Stop) -> Option<usize> {
        loop {
            let free = nodes.iter().copied().find(|node| self.test.on.is_none() || self.on.is_free(*node));
            if free.is_some() || give_up.is_stopped() {
                return free;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }

    /// Runs a command until it ends or `cancel` resolves. `None` if no node could run it before `give_up` was raised.
    /// Its node is `only`, or else a random one.
    pub async fn execute(
        &self,
        slot: usize,
        command: &TestCommand,
        only: Option<usize>,
        give_up: &Stop,
        cancel: impl Future<Output = ()>,
    ) -> Result<Option<Execution>, Error> {
        let (on, index) = (&self.on, self.executions[slot].fetch_add(1, Ordering::Relaxed));
        let mut nodes = only.map_or_else(|| self.nodes(), |node| vec![node]);
        self.seed.operation(slot as u64, index.into()).shuffle(&mut nodes);
        let Some(node) = self.free_node(&nodes, give_up).await else { return Ok(None) };
        let (program, host) = self.program(&command.command, node)?;
        let is_failing =
            || on.excuses.is_spoilt(node) || command.kind.runs_during_faults() && on.excuses.now(node);
        let (kills, was_failing) = (on.kills(node), is_failing());
        // The checks of a client's workload refuse operations that they do not know.
        let invoked = (!self.whole.has_client() && command.kind != Kind::Control)
            .then(|| self.invoke(slot, index, node, &command.name));
        let result = tokio::select! {
            biased;
            result = host.run(&program, self.test.timeout()) => Some(result),
            () = cancel => None,
        };
        let on_node = self.test.on.is_some();
        let place = if on_node { format!(" on {}", on.name(node)) } else { String::new() };
        let was_hit = on_node && (on.kills(node) != kills || was_failing || is_failing());
        let hit = || (Ended::Killed, format!("cut short by a fault{place}"));
        let not_started = |why: String| {
            Error::Target(format!("the test command `{}` cannot be started{place}: {why}", command.name))
        };
        let output = match &result {
            Some(Ok(output)) => end_of(&[&output.stdout, &output.stderr]),
            // Providers put the output of a command that timed out into the error.
            Some(Err(squall_cluster::Error::Timeout(text))) => {
                end_of(&[text.split_once("; output: ").map_or("", |(_, output)| output).as_bytes()])
            }
            _ => String::new(),
        };
        let (ended, how) = match result.map(|result| result.map(|output| output.exit)) {
            None => (Ended::Killed, "killed at the end of the faults".to_owned()),
            Some(Ok(Exit::Code(0))) => (Ended::Passed, String::new()),
            Some(_) if was_hit => hit(),
            Some(Ok(Exit::Signal(SIGKILL))) => (Ended::Killed, format!("killed by SIGKILL{place}")),
            Some(Ok(Exit::Code(code))) if NOT_STARTED.contains(&code) => {
                return Err(not_started(format!("exit code {code}: {}", last_chars(&output, ERROR_CHARS))));
            }
            Some(Ok(exit)) => (Ended::Failed(exit), format!("{exit}{place}")),
            Some(Err(squall_cluster::Error::Timeout(_))) => {
                (Ended::TimedOut, format!("no exit within the `timeout` of {:?}{place}", self.test.timeout()))
            }
            // A pause may have begun since the node was chosen.
            Some(Err(_)) if on_node && !on.is_free(node) => hit(),
            Some(Err(error)) => return Err(not_started(error.to_string())),
        };
        let execution = Execution { ended, how, output, invoked };
        self.complete(slot, &execution);
        Ok(Some(execution))
    }

    fn invoke(&self, slot: usize, index: u32, node: usize, name: &str) -> Event {
        let (recorder, node, worker) = (&self.on.recorder, self.on.name(node), slot as u32);
        let process = index * self.executions.len() as u32 + worker;
        let now = recorder.note(|time| Entry::Process(ProcessInfo { time, process, worker, node }));
        let op = Operation::new(&name.into(), Value::Nil, Value::Nil).on(COMMANDS);
        recorder.invoke(slot % self.on.workers, process, &op, now)
    }

    /// A command that did not pass may have had any effect, so its outcome is `info`.
    fn complete(&self, slot: usize, execution: &Execution) {
        let Some(invoked) = &execution.invoked else { return };
        let row = match execution.ended {
            Ended::Passed => None,
            Ended::Failed(_) => Some("failed"),
            Ended::TimedOut => Some("timeout"),
            Ended::Killed => Some("killed"),
        };
        let meta = row.map(|row| {
            let more = BTreeMap::from([("output".to_owned(), execution.output.clone().into())]);
            Box::new(Meta {
                row: Some(row.into()),
                error: Some(execution.summary()),
                more,
                ..Meta::default()
            })
        });
        let kind = if meta.is_none() { EventKind::Ok } else { EventKind::Info };
        self.on.recorder.complete(slot % self.on.workers, invoked, (kind, Value::Nil, meta));
    }
}
