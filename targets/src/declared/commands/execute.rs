//! Runs one test command, and records it as an operation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures_util::future::OptionFuture;
use squall_cluster::{Exit, Node, Output, Program};
use squall_engine::described::{COMMANDS, TestLinks};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error, Operation, Stop};
use squall_facts::first_words;
use squall_history::{Entry, Event, EventKind, Meta, ProcessInfo, Value};

use super::evidence::{Disturbance, Failures, LateRequests, Timeline, Watcher};
use super::outcome::{Reader, Traces};
use super::plan::{Kind, TestCommand};
use super::reporters::Reporters;
use super::settings::TestOf;
use super::suite::{Case, Cause, Sign, without_colours};
use super::toolchain;
use crate::declared::excerpt::{end_of, last_chars};
use crate::declared::image::ImageOf;
use crate::declared::part::{Part, rendered};
use crate::declared::properties::Properties;
use crate::declared::{CommandOf, Definition, Template};

/// The interval between looks for a node that no fault keeps down or paused.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// For so long after a fault, a server may report the outage of one behind it although the test has passed again.
const AFTERMATH: Duration = Duration::from_secs(5);
const SIGKILL: i32 = 9;
/// The exit codes with which a shell says that it cannot start a program.
const NOT_STARTED: [i32; 2] = [126, 127];
/// How much of the output fits into an operation's one line in the report.
const ERROR_CHARS: usize = 180;

/// How an execution ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ended {
    Passed,
    /// It ended by itself with another exit than code 0, or with failed test cases.
    Failed(Exit),
    /// It exited with 0, but has skipped its tests.
    Skipped,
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
    /// What its failed test cases say, or else the last lines of its output.
    pub output: String,
    /// All its output.
    pub whole: String,
    /// The errors that only squall's reporters have seen.
    pub withheld: Vec<super::reporters::Withheld>,
    /// Whether the end of a stream is missing. Only set without a reader.
    pub is_cut: bool,
    /// A command that names no test cases is one itself.
    pub cases: Vec<Case>,
    /// Whether it has named the cases that have failed.
    pub has_failed_cases: bool,
    /// Its operation, if it is in the history.
    pub invoked: Option<Event>,
    /// Whether the description itself says that it has a wrong answer.
    pub is_declared_wrong: bool,
    /// The worst error in its output, with the message, if it has passed.
    pub hidden: Option<(super::hidden::Hidden, String)>,
    /// The name of its Python script, if it is nothing else.
    pub script: Option<String>,
    /// The node on which it ran, or whose placeholders it had.
    pub node: usize,
    /// Its traffic, if the network has seen it and its causes depend on it.
    pub timeline: Option<Arc<Timeline>>,
}

impl Execution {
    pub fn new(ended: Ended, how: String, output: String, invoked: Option<Event>) -> Self {
        Execution {
            ended,
            how,
            output,
            invoked,
            whole: String::new(),
            withheld: Vec::new(),
            is_cut: false,
            cases: Vec::new(),
            has_failed_cases: false,
            is_declared_wrong: false,
            hidden: None,
            script: None,
            node: 0,
            timeline: None,
        }
    }

    /// Its failed cases, the worst first.
    pub fn failures(&self) -> Vec<&Case> {
        let mut failures: Vec<&Case> =
            self.cases.iter().filter(|case| case.state.cause().is_some()).collect();
        failures.sort_by_key(|case| std::cmp::Reverse(case.state));
        failures
    }

    /// Whether a fault has touched one of its connections.
    pub fn is_broken(&self) -> bool {
        self.timeline.as_ref().is_some_and(|it| it.is_harmed())
    }

    /// Whether an outage may have ended it between a change and its clean-up.
    pub fn is_cut_short(&self) -> bool {
        let Some(timeline) = self.timeline.as_ref().filter(|it| it.requests() > 0) else { return false };
        // A clean-up may also ignore its errors.
        self.has_outage()
            || timeline.exposure(None).ends_broken
            || timeline.has_lost_request(Duration::MAX)
            || timeline.turned_away().next().is_some()
            || self.ended != Ended::Passed && self.is_broken()
    }

    /// Whether its exit code is declared to be no violation, and it tells of no outage either.
    pub fn may_be_refused(&self) -> bool {
        matches!(self.ended, Ended::Failed(_))
            && self.cause() == Some(Cause::Excused)
            && self.failures().iter().all(|it| Sign::of(it) != Sign::Outage)
    }

    fn has_outage(&self) -> bool {
        self.cases.iter().any(|it| it.state.cause() == Some(Cause::Outage))
    }

    /// The worst cause of its failures.
    pub fn cause(&self) -> Option<Cause> {
        self.cases.iter().filter_map(|case| case.state.cause()).max()
    }

    /// How it ended and what its worst case said, or else what it printed last, in one line.
    pub fn summary(&self) -> String {
        let worst = self.failures().into_iter().next().filter(|it| self.has_failed_cases || it.was_replaced);
        let said = worst.map(|case| {
            let text = format!("“{}”: {}", case.name, case.messages.last().map_or("no message", |it| it));
            first_words(&Vec::from_iter(text.split_whitespace()).join(" "))
        });
        match said.unwrap_or_else(|| last_chars(&self.output, ERROR_CHARS)) {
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
    /// The parts of the description whose nodes run the commands, or give them their placeholders. At least one.
    hosts: Vec<&'a Part>,
    /// The nodes that have each command of a template.
    pub places: BTreeMap<String, Vec<usize>>,
    /// `None` in a test of crash states, where only exits count.
    reader: Option<Reader>,
    /// The description that has the test. A role with a `system` has another folder.
    whole: &'a Definition,
    /// The number of executions of each slot. The last slot is that of `anytime_` commands.
    executions: Vec<AtomicU32>,
    reporters: Option<Reporters>,
    /// What executions have got that passed before the faults.
    usual: Mutex<Failures>,
    late: LateRequests,
    /// The commands that were cut short, and have not run undisturbed since.
    untidy: Mutex<BTreeSet<String>>,
    /// The start of the last time without faults in which each command has passed.
    passed_since: Mutex<BTreeMap<String, Instant>>,
    hidden: super::hidden::Told,
    lines: super::panics::Lines,
}

impl<'a> Executor<'a> {
    pub fn new(
        test: &'a TestOf,
        whole: &'a Definition,
        hosts: Vec<&'a Part>,
        on: Arc<Deployment>,
        seed: Seed,
    ) -> Self {
        let executions = (0..=test.concurrency()).map(|_| AtomicU32::new(0)).collect();
        let reader = test.write.is_none().then(|| Reader::new(test));
        Executor {
            test,
            on,
            seed,
            hosts,
            places: BTreeMap::new(),
            reader,
            whole,
            executions,
            reporters: None,
            usual: Mutex::default(),
            late: LateRequests::default(),
            untidy: Mutex::default(),
            passed_since: Mutex::default(),
            hidden: Default::default(),
            lines: Default::default(),
        }
    }

    /// The nodes of each role that runs commands.
    pub fn groups(&self) -> Vec<Vec<usize>> {
        let count = if self.test.on.as_deref() == Some("first") { 1 } else { usize::MAX };
        self.hosts.iter().map(|host| host.group(self.on.nodes.len()).take(count).collect()).collect()
    }

    pub fn nodes(&self) -> Vec<usize> {
        self.groups().concat()
    }

    fn nodes_of(&self, command: &TestCommand) -> Vec<usize> {
        self.places.get(&command.name).cloned().unwrap_or_else(|| self.nodes())
    }

    fn host(&self, node: usize) -> &Part {
        let has_node = |host: &&&Part| host.group(self.on.nodes.len()).contains(&node);
        self.hosts.iter().find(has_node).unwrap_or(&self.hosts[0])
    }

    /// The image in which commands run on a node.
    pub fn image(&self, node: usize) -> Option<&ImageOf> {
        self.test.on.as_ref().and(self.host(node).image.as_deref())
    }

    /// A text with the placeholder values of the first node.
    pub fn render(&self, text: &Template) -> String {
        self.render_for(text, self.nodes()[0])
    }

    pub fn render_for(&self, text: &Template, node: usize) -> String {
        text.render(&self.host(node).values(node, &self.on.layout))
    }

    /// A command with the placeholder values of `node`, and the host that runs it.
    fn program(&self, command: &CommandOf, node: usize) -> Result<(Program, &dyn Node), Error> {
        let host = self.host(node);
        let values = host.values(node, &self.on.layout);
        let mut env =
            if self.test.on.is_some() { host.image_env(&values) } else { self.test.toolchain.clone() };
        env.extend(rendered(&self.test.env, &values));
        if self.reader.is_some() && !self.test.has_templates() {
            let obtained = self.image(node).and_then(|image| image.obtained.get());
            toolchain::adapt(&mut env, obtained.map(|it| &it.container.env));
        }
        if self.test.on.is_some() {
            let program = Program { env, ..Program::new("test", host.definition.on_node(command, &values)) };
            return Ok((program, &*self.on.nodes[node]));
        }
        let cwd = Some(self.whole.dir.clone());
        Ok((Program { env, cwd, ..Program::new("test", command.argv(&values)) }, &*host.clients()?.host))
    }

    /// The nodes that must serve, without those for which this command is the same as for the one before.
    pub fn distinct_nodes(&self, command: &TestCommand) -> Vec<usize> {
        let mut nodes = self.nodes_of(command);
        nodes.retain(|node| !self.on.roll.is_out(*node) && !self.on.excuses.is_spoilt(*node));
        if self.test.on.is_none() {
            nodes.dedup_by_key(|node| {
                self.program(&command.command, *node).ok().map(|(it, _)| (it.argv, it.env))
            });
        }
        nodes
    }

    /// Runs a command of squall's own where the test commands of `node` run.
    pub async fn ask(&self, node: usize, argv: &[&str]) -> Result<Output, Error> {
        let command = CommandOf::Arguments(argv.iter().map(|word| Template::literal(word)).collect());
        let (program, host) = self.program(&command, node)?;
        Ok(host.run(&program, self.test.timeout()).await?)
    }

    /// Installs the reporters, if the commands run beside the nodes. Providers that do not see their traffic do not confine them either.
    pub async fn install_reporters(&mut self) -> Result<(), Error> {
        if self.test.on.is_none() && TestLinks::of(&self.on, None).is_some() {
            let (like, host) = self.program(&CommandOf::default(), self.nodes()[0])?;
            self.reporters = Some(Reporters::install(host, like).await?);
        }
        Ok(())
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
        disturbance: &mut Disturbance,
    ) -> Result<Option<Execution>, Error> {
        let (on, index) = (&self.on, self.executions[slot].fetch_add(1, Ordering::Relaxed));
        let mut nodes = only.map_or_else(|| self.nodes_of(command), |node| vec![node]);
        self.seed.operation(slot as u64, index.into()).shuffle(&mut nodes);
        let Some(node) = self.free_node(&nodes, give_up).await else { return Ok(None) };
        let (mut program, host) = self.program(&command.command, node)?;
        let reporting = self.reporters.as_ref().and_then(|it| {
            Some((it, it.add_to(&mut program.env, &command.name, &format!("{slot}-{index}"))?))
        });
        let is_failing =
            || on.excuses.is_spoilt(node) || command.kind.runs_during_faults() && on.excuses.now(node);
        let (kills, was_failing) = (on.kills(node), is_failing());
        // Reports of earlier executions stay where they are, because they may be the user's files.
        let stale = self.reports(node).await;
        let quiet_since = on.quiet_since();
        let is_settled = quiet_since.is_some_and(|it| {
            it.elapsed() > AFTERMATH && self.passed_since().get(&command.name) == Some(&it)
        });
        let links = self
            .reader
            .as_ref()
            // A final command is repeated after a server's error, whatever its exit code means.
            .filter(|it| it.needs_evidence() || command.kind == Kind::Finally)
            .and_then(|_| TestLinks::of(on, self.test.on.as_ref().map(|_| node)));
        let mark = links
            .as_ref()
            .map(|_| self.late.mark(&command.name).unwrap_or_else(|| (self.late_requests(), false)));
        let mut watcher = links.map(|links| Watcher::new(on, links, host, *self.usual()));
        // The checks of a client's workload refuse operations that they do not know.
        let invoked = (!self.whole.has_client() && command.kind != Kind::Control)
            .then(|| self.invoke(slot, index, node, &command.name));
        let result = tokio::select! {
            biased;
            Some(Err(error)) = OptionFuture::from(watcher.as_mut().map(|it| it.run(disturbance))) => return Err(error),
            result = host.run(&program, self.test.timeout()) => Some(result),
            () = cancel => None,
        };
        let finished = watcher.zip(mark).map(async |(watcher, (mark, follows_late))| {
            let count = self.late_requests();
            let timeline = watcher.finish(disturbance, count.saturating_sub(mark), follows_late).await?;
            self.late.set_mark(&command.name, (count, timeline.has_late_request));
            Ok::<_, Error>(timeline)
        });
        let mut timeline = OptionFuture::from(finished).await.transpose()?;
        timeline.iter_mut().filter(|_| command.kind == Kind::Control).for_each(Timeline::trust_hidden);
        let timeline = timeline.map(Arc::new);
        let on_node = self.test.on.is_some();
        let place = if on_node { format!(" on {}", on.name(node)) } else { String::new() };
        let was_hit = on_node && (on.kills(node) != kills || was_failing || is_failing());
        let hit = || (Ended::Killed, format!("cut short by a fault{place}"));
        let not_started = |why: String| {
            Error::Target(format!("the test command `{}` cannot be started{place}: {why}", command.name))
        };
        let mut traces = Traces::default();
        let result = result.map(|result| match result {
            Ok(Output { exit, stdout, stderr }) => {
                (traces.stdout, traces.stderr) = (stdout, stderr);
                Ok(exit)
            }
            Err(error) => {
                if let Some(output) = error.output() {
                    traces.stdout = output.into();
                }
                Err(error)
            }
        });
        let plain = [&traces.stdout, &traces.stderr].map(|it| without_colours(&String::from_utf8_lossy(it)));
        let output = end_of(&[plain[0].as_bytes(), plain[1].as_bytes()]);
        let (ended, how) = match result {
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
        let script = super::hidden::lone_script(&program.argv);
        let mut execution =
            Execution { node, timeline, script, ..Execution::new(ended, how, output, invoked) };
        if let Some((reporters, file)) = reporting {
            let properties = Properties::new(on.recorder.clone());
            (traces.reported, execution.withheld) =
                reporters.take(host, &file, &command.name, ended == Ended::Passed, &properties).await?;
        }
        if let Some(reader) = self.reader.as_ref().filter(|_| ended != Ended::Killed) {
            let is_of_workload = matches!(command.kind, Kind::Parallel | Kind::Control);
            traces.may_have_leftovers = is_of_workload && on.was_harmed() && !self.untidy().is_empty();
            if let Some((stale, now)) = stale.zip(self.reports(node).await) {
                traces.has_reports = now.iter().any(super::reports::Report::has_cases);
                traces.lacks_reports = now.iter().any(|report| report.is_cut);
                traces.reports = now.into_iter().filter(|report| !stale.contains(report)).collect();
            }
            traces.is_calm = !on.was_harmed();
            let is_near_fault = on.was_harmed() && !(is_settled && quiet_since == on.quiet_since());
            let is_beside_server = on_node && self.hosts.iter().any(|it| !it.definition.ports.is_empty());
            traces.may_hide_outage = is_of_workload && is_near_fault && is_beside_server;
            if plain[0].contains("test result: FAILED. ") {
                traces.assertions = self.lines.assertions(self, node, &plain[0]).await;
            }
            reader.complete(&command.name, &mut execution, &traces);
            // Other commands are judged by their first execution, which has no faults.
            let is_judged_late =
                self.test.has_templates() || matches!(command.kind, Kind::Eventually | Kind::Finally);
            if let Some(line) = super::loading::error(&execution).filter(|_| is_judged_late) {
                return Err(not_started(first_words(line)));
            }
            self.hidden.tell(on, command, &execution);
            if is_of_workload {
                self.learn_from(&command.name, &execution);
                let passed = quiet_since.filter(|_| execution.ended == Ended::Passed);
                self.passed_since().extend(passed.map(|it| (command.name.clone(), it)));
            }
            let is_first = command.kind == Kind::Parallel
                && self.test.workload.len() == 1
                && index as usize == self.test.setup.len();
            if is_first && ended == Ended::Passed && !self.test.reports.is_empty() && !traces.has_reports {
                return Err(Error::Target(format!(
                    "`reports` matches no file after the test command `{}` has passed{place}; correct the pattern",
                    command.name
                )));
            }
        }
        if self.reader.is_none() {
            execution.is_cut = traces.is_cut();
            execution.whole =
                [&traces.stdout, &traces.stderr].map(|it| String::from_utf8_lossy(it)).join("\n");
        }
        self.complete(slot, &execution);
        Ok(Some(execution))
    }

    fn usual(&self) -> MutexGuard<'_, Failures> {
        self.usual.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn late_requests(&self) -> u64 {
        match self.test.on {
            Some(_) => LateRequests::count(&self.on, self.nodes().into_iter().map(Some)),
            None => LateRequests::count(&self.on, [None]),
        }
    }

    fn untidy(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.untidy.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn passed_since(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.passed_since.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn learn_from(&self, name: &str, execution: &Execution) {
        let Some(timeline) = &execution.timeline else { return };
        if execution.ended == Ended::Passed && !self.on.was_harmed() {
            let mut usual = self.usual();
            *usual = usual.with(timeline.failures, u64::max);
        }
        if execution.is_cut_short() {
            self.untidy().insert(name.to_owned());
        } else if !execution.is_broken() && !execution.has_outage() {
            self.untidy().remove(name);
        }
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
            Ended::Skipped => Some("skipped"),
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
