//! Decides when each test command runs.

mod finals;
mod steadiness;
mod template_end;

use std::collections::BTreeMap;
use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use futures_util::future::try_join_all;
use squall_engine::described::{TestCommands, TrafficSince};
use squall_engine::{Error, Stop};
use tokio::sync::RwLock;

use super::discover::{TEMPLATES, files_of_templates};
use super::doubts::{Doubt, Doubts};
use super::evidence::Disturbance;
use super::execute::{Ended, Execution, Executor};
use super::first;
use super::judge::{AGAIN, EVENTUALLY, FINALLY, Judge};
use super::ledger::Ledger;
use super::pace::Pace;
use super::plan::{self, Kind, TestCommand};
use super::suite::Cause;
use crate::declared::backlog::{Backlog, Prospect, still_draining};

/// The properties that some driver of a template has passed, and that one of its final commands could run.
const ANY_DRIVER: (&str, &str) = ("template-command", "any driver");
const ANY_FINAL: (&str, &str) = ("template-command", "any eventually_ or finally_");
const DRIVERS: [Kind; 3] = [Kind::Parallel, Kind::Serial, Kind::Singleton];
const NOT_RUN: &str = "it was not run";
const ONLY_REFUSED: &str = "it exited with 0, but none of its connections carried any data; check its ports, and that it fails when it cannot connect";
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The pause between two tries of a check is a tenth of the time so far, within these bounds.
const PAUSES: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(5));
/// For so long a first execution is repeated after outages, because a role may be ready before it serves.
const WARMING: Duration = Duration::from_secs(10);

/// The test commands of one run.
pub(super) struct Driver<'a> {
    executor: Executor<'a>,
    judge: Judge,
    ledger: Ledger,
    commands: Vec<TestCommand>,
    /// Parallel drivers share this lock, and a serial one has it alone.
    turn: RwLock<()>,
    /// Whether a check has ended while the system was still working off a backlog.
    is_draining: AtomicBool,
    /// How each workload command has run before the faults.
    paces: BTreeMap<String, Pace>,
    doubts: Doubts,
    relapses: steadiness::Relapses,
}

impl<'a> Driver<'a> {
    /// Chooses the commands, and runs those that come before the faults.
    pub async fn prepare(mut executor: Executor<'a>) -> Result<Self, Error> {
        let test = executor.test;
        let judge = Judge::new(test, executor.on.recorder.clone());
        let commands = if test.has_templates() {
            let dir =
                test.templates.as_ref().map_or_else(|| TEMPLATES.to_owned(), |dir| executor.render(dir));
            let wanted =
                test.template.as_ref().map(|name| executor.render(name)).filter(|name| !name.is_empty());
            let mut files = Vec::new();
            for nodes in executor.groups() {
                for found in files_of_templates(&executor, nodes[0], &dir).await? {
                    executor
                        .places
                        .entry(format!("{}/{}", found.template, found.file))
                        .or_default()
                        .extend(&nodes);
                    files.push(found);
                }
            }
            judge.note_inventory(&plan::Inventory::of(&files, wanted.as_deref()));
            plan::of_template(&dir, files, wanted.as_deref(), &mut executor.seed.key(u64::MAX, 0))?
        } else {
            executor.install_reporters().await?;
            plan::listed(test)
        };
        let ledger = Ledger::new(executor.on.recorder.clone());
        let mut driver = Driver {
            executor,
            judge,
            ledger,
            commands,
            turn: RwLock::new(()),
            is_draining: AtomicBool::new(false),
            paces: BTreeMap::new(),
            doubts: Doubts::default(),
            relapses: Default::default(),
        };
        if test.has_templates() {
            driver.begin_template().await?
        } else {
            driver.paces = driver.begin_listed().await?
        }
        Ok(driver)
    }

    fn of(&self, kinds: &[Kind]) -> Vec<&TestCommand> {
        self.commands.iter().filter(|command| kinds.contains(&command.kind)).collect()
    }

    /// Runs a command while nothing else runs. `None` if the run is stopped first.
    async fn alone(&self, command: &TestCommand, node: Option<usize>) -> Result<Option<Execution>, Error> {
        let on = &self.executor.on;
        on.set_awaited(Some(format!("the test command `{}`", command.name)));
        let none = &mut Disturbance::default();
        tokio::select! {
            biased;
            () = on.stop.stopped() => Ok(None),
            execution = self.executor.execute(0, command, node, &on.stop, pending(), none) => execution,
        }
    }

    async fn begin_template(&self) -> Result<(), Error> {
        self.judge.expect(ANY_DRIVER.0, ANY_DRIVER.1, "none ran to its end with exit code 0");
        if !self.of(&[Kind::Eventually, Kind::Finally]).is_empty() {
            self.judge.expect(ANY_FINAL.0, ANY_FINAL.1, "none was run");
        }
        self.set_up().await
    }

    async fn set_up(&self) -> Result<(), Error> {
        for command in self.of(&[Kind::First, Kind::Control]) {
            let execution = self.alone(command, None).await?.ok_or(Error::Interrupted)?;
            if command.kind == Kind::First || execution.ended != Ended::Passed {
                self.ledger.record(&command.name, &execution, true);
            }
            if execution.ended != Ended::Passed {
                let (name, how, output) = (&command.name, &execution.how, first::quoted(&execution));
                return Err(Error::Target(format!("the test's set-up `{name}` failed: {how}{output}")));
            }
        }
        Ok(())
    }

    /// Runs each workload command once, which shows whether it can pass at all.
    async fn begin_listed(&self) -> Result<BTreeMap<String, Pace>, Error> {
        for TestCommand { name, kind, .. } in &self.commands {
            match kind {
                Kind::Eventually => self.judge.expect(EVENTUALLY, name, NOT_RUN),
                Kind::Finally => self.judge.expect(FINALLY, name, NOT_RUN),
                Kind::Control => {}
                _ => self.judge.expect_driver(name),
            }
        }
        self.set_up().await?;
        let (mut paces, mut idle) = (BTreeMap::new(), Vec::new());
        for command in self.of(&[Kind::Parallel]) {
            let (execution, time) = self.first_execution(command).await?;
            idle.extend(first::idleness(&command.name, &execution));
            paces.insert(command.name.clone(), Pace::of(&execution, time));
        }
        let are_all_idle = idle.len() == paces.len();
        idle.pop().filter(|_| are_all_idle).map_or(Ok(paces), Err)
    }

    /// A wrong answer counts if the next try passes, which shows that the test is set up rightly.
    async fn first_execution(&self, command: &TestCommand) -> Result<(Execution, Duration), Error> {
        let (end, mut wrong, mut is_tidy) = (Instant::now() + WARMING, None, true);
        loop {
            let begun = Instant::now();
            let execution = self.alone(command, None).await?.ok_or(Error::Interrupted)?;
            let Some(error) = first::failure(&command.name, &execution) else {
                wrong.iter().chain([&execution]).for_each(|it| self.judge_driver(command, it));
                return Ok((execution, begun.elapsed()));
            };
            match execution.cause() {
                // This try may only have met what the ones before it have left.
                Some(Cause::WrongAnswer) if !is_tidy => is_tidy = true,
                Some(Cause::WrongAnswer) if wrong.is_none() => wrong = Some(execution),
                Some(Cause::Outage) if Instant::now() < end => {
                    is_tidy &= !execution.is_cut_short();
                    self.ledger.record(&command.name, &execution, false);
                    tokio::time::sleep(WARMING / 10).await;
                }
                _ => {
                    wrong
                        .iter()
                        .chain([&execution])
                        .for_each(|it| self.ledger.record(&command.name, it, true));
                    return Err(wrong.and_then(|it| first::failure(&command.name, &it)).unwrap_or(error));
                }
            }
        }
    }

    /// Judges executions that have waited for experiments.
    fn judge_doubts(&self, all: &[Doubt]) {
        for doubt in all {
            self.ledger.record(doubt.name(), &doubt.execution, false);
            self.judge.driver(doubt.name(), &doubt.execution, false);
        }
    }

    fn judge_driver(&self, command: &TestCommand, execution: &Execution) {
        if self.doubts.defers(command, execution) {
            return;
        }
        self.ledger.record(&command.name, execution, false);
        if execution.ended == Ended::Passed && !self.judge.has_passed(&command.name) {
            if !self.executor.test.has_templates() {
                self.judge.expect(AGAIN, &command.name, "it was not run after the faults");
            } else if command.kind != Kind::Anytime || self.of(&DRIVERS).is_empty() {
                self.judge.satisfy(ANY_DRIVER.0, ANY_DRIVER.1);
            }
        }
        self.judge.driver(&command.name, execution, !self.executor.on.was_harmed());
    }

    /// Runs a command that may meet faults.
    async fn run_driver(
        &self,
        slot: usize,
        command: &TestCommand,
        over: &Stop,
        mut disturbance: Disturbance,
    ) -> Result<(), Error> {
        let ends_with_eventually = self.executor.test.has_templates()
            && self
                .of(&[Kind::Eventually, Kind::Finally])
                .first()
                .is_some_and(|last| last.kind == Kind::Eventually);
        let (begun, quiet_since) = (Instant::now(), self.executor.on.quiet_since());
        let cancel = async {
            over.stopped().await;
            // A command that has yet to pass may finish, so that the run can have a verdict.
            if !ends_with_eventually || !self.judge.has_passed(&command.name) {
                pending::<()>().await;
            }
            self.judge.suspect_if_overdue(&command.name, begun.elapsed());
            // The other slots do the same meanwhile. Drivers that run again must not meet what a kill has left.
            tokio::time::sleep(LOOK_EVERY).await;
            if self.commands.iter().any(|it| self.is_suspect(it)) {
                pending::<()>().await;
            }
        };
        if let Some(execution) =
            self.executor.execute(slot, command, None, over, cancel, &mut disturbance).await?
        {
            self.judge_driver(command, &execution);
            // A fault does not explain the timeout of a command that was overdue before it began.
            let time = match execution.ended {
                Ended::TimedOut => self.judge.overdue_after(&command.name).min(begun.elapsed()),
                _ => begun.elapsed(),
            };
            let is_quiet = self.executor.on.quiet_since_at(begun + time) == quiet_since;
            self.relapses.add(&command.name, &execution, quiet_since.filter(|_| is_quiet));
            if execution.ended == Ended::Passed {
                self.judge.add_time_of_pass(&command.name, begun.elapsed());
            }
        }
        if let Some(pace) = self.paces.get(&command.name) {
            let stalled = pace.stall(begun.elapsed());
            self.executor.on.signals.add_stall(stalled / self.executor.test.concurrency() as u32);
        }
        Ok(())
    }

    /// Runs commands of these kinds in a slot until `over`. Each round has each of them once, in a random order.
    async fn repeat(&self, slot: usize, kinds: &[Kind], over: &Stop) -> Result<(), Error> {
        let mut commands = self.of(kinds);
        if commands.is_empty() {
            return Ok(());
        }
        for round in 0.. {
            let mut rng = self.executor.seed.key(slot as u64, round);
            rng.shuffle(&mut commands);
            for command in &commands {
                // A simulated command can take no time, so the pause is never zero.
                let pause = self.executor.test.pause().mul_f64(0.1 + 1.8 * rng.unit());
                let turn = async {
                    tokio::time::sleep(pause).await;
                    match command.kind {
                        Kind::Serial => (None, Some(self.turn.write().await)),
                        Kind::Parallel => (Some(self.turn.read().await), None),
                        _ => (None, None),
                    }
                };
                let _turn = tokio::select! {
                    biased;
                    () = over.stopped() => return Ok(()),
                    turn = turn => turn,
                };
                // Of several commands at once, one would always be starting.
                let pace = self.paces.get(&command.name).filter(|_| self.executor.test.concurrency() == 1);
                let mut disturbance = Disturbance::default();
                disturbance.grace = pace.and_then(|it| it.grace(&mut rng));
                self.run_driver(slot, command, over, disturbance).await?;
            }
        }
        Ok(())
    }

    /// Starts the singleton with the first fault, because a short one would otherwise meet none.
    async fn singleton(&self, over: &Stop, at_latest: Duration) -> Result<(), Error> {
        let begun = Instant::now();
        for command in self.of(&[Kind::Singleton]) {
            while self.executor.on.active().is_empty() && begun.elapsed() < at_latest {
                tokio::time::sleep(LOOK_EVERY).await;
            }
            self.run_driver(0, command, over, Disturbance::default()).await?;
        }
        Ok(())
    }

    /// Judges a command that may be repeated. One of the workload must pass for each node, or a hung one would go unnoticed.
    async fn until_passed(&self, kind: &str, command: &TestCommand, limit: Duration) -> Result<bool, Error> {
        let nodes = match self.executor.distinct_nodes(command) {
            nodes if kind == AGAIN && nodes.len() > 1 => nodes.into_iter().map(Some).collect(),
            _ => vec![None],
        };
        for node in nodes {
            if !self.passes(kind, command, node, limit).await? {
                return Ok(false);
            }
        }
        self.judge.satisfy(kind, &command.name);
        Ok(true)
    }

    /// Repeats a command until it passes, or fails although it began after `limit` and shows no progress. Returns
    /// whether it has passed; any other result is recorded.
    async fn passes(
        &self,
        kind: &str,
        command: &TestCommand,
        node: Option<usize>,
        limit: Duration,
    ) -> Result<bool, Error> {
        let (mut begun, mut backlog) = (Instant::now(), Backlog::default());
        let (mut others, mut has_restarted) = (self.suppliers(command).into_iter().cycle(), false);
        // An earlier pass would satisfy the kind `AGAIN`.
        let undecided = if kind == AGAIN { FINALLY } else { kind };
        loop {
            let waited = begun.elapsed();
            let traffic = TrafficSince::now(&self.executor.on);
            let Some(execution) = self.beside_suppliers(command, node).await? else { return Ok(false) };
            if kind == AGAIN {
                self.relapses.add(&command.name, &execution, self.executor.on.quiet_since());
            }
            if kind == AGAIN
                && (waited < limit || !execution.is_broken())
                && waited < 3 * limit
                && self.doubts.defers(command, &execution)
            {
                tokio::time::sleep(PAUSES.0).await;
                continue;
            }
            // An `eventually` is expected to fail at first, so only its last try is a result.
            let conclude = |decides| self.ledger.record(&command.name, &execution, decides);
            let is_wrong = kind == AGAIN && execution.cause() == Some(Cause::WrongAnswer);
            let mut when = match execution.ended {
                Ended::Passed if kind == EVENTUALLY && traffic.is_only_refusals() => {
                    self.judge.expect(kind, &command.name, ONLY_REFUSED);
                    return Ok(false);
                }
                Ended::Passed
                    if has_restarted
                        && (kind == EVENTUALLY || self.executor.on.restart_may_cure_others()) =>
                {
                    conclude(true);
                    self.is_draining.store(true, Ordering::Relaxed);
                    self.judge.expect(
                        undecided,
                        &command.name,
                        &self.executor.on.doubt_cure(Some(&command.name)),
                    );
                    return Ok(false);
                }
                Ended::Passed => {
                    conclude(true);
                    self.judge.warn_if_slow(&command.name, waited, limit);
                    if kind == EVENTUALLY {
                        self.judge.note_time(&command.name, begun.elapsed());
                    }
                    return Ok(true);
                }
                _ if is_wrong => Some(" after recovery".to_owned()),
                Ended::Failed(_) => match backlog.after(waited, limit, &execution.output, 0) {
                    Prospect::TryAgain => None,
                    Prospect::Stuck => Some(format!(", still {} s after recovery", waited.as_secs())),
                    Prospect::Draining => {
                        conclude(true);
                        self.is_draining.store(true, Ordering::Relaxed);
                        self.judge.expect(kind, &command.name, &still_draining(&execution.summary(), waited));
                        return Ok(false);
                    }
                },
                // It may be waiting for another driver.
                Ended::TimedOut
                    if waited < limit
                        && !self.suppliers(command).is_empty()
                        && !self.judge.has_hung(&command.name) =>
                {
                    self.run_each(&self.suppliers(command)).await?;
                    None
                }
                Ended::Skipped | Ended::TimedOut | Ended::Killed => {
                    (begun.elapsed() >= limit).then(String::new)
                }
            };
            let (on, is_stalled) = (&self.executor.on, when.is_some() && !is_wrong);
            if is_stalled && on.restart_for_check().await {
                (when, begun, backlog, has_restarted) = (None, Instant::now(), Backlog::default(), true);
            } else if let Some(why) = on.doubt_of_stall(&execution.summary()).filter(|_| is_stalled) {
                conclude(false);
                self.is_draining.fetch_or(kind == EVENTUALLY, Ordering::Relaxed);
                self.judge.count_kill(&command.name, &execution);
                self.judge.expect(undecided, &command.name, &why);
                return Ok(false);
            }
            if when.is_some() && self.may_lack_work(&execution) && !traffic.is_only_refusals() {
                conclude(false);
                self.judge.count_kill(&command.name, &execution);
                self.judge.doubt_driver(&command.name, &execution.summary());
                return Ok(false);
            } else if let Some(when) = when {
                conclude(true);
                let unnamed = node.filter(|_| self.executor.test.on.is_none());
                let place =
                    unnamed.map(|node| format!(" for {}", self.executor.on.name(node))).unwrap_or_default();
                self.judge.check(kind, &command.name, &execution, &(place + &when));
                return Ok(false);
            } else if kind == AGAIN {
                conclude(false);
                self.judge.count_kill(&command.name, &execution);
                self.judge.doubt_if_unclear(&command.name, &execution);
            }
            self.run_each(others.next().as_slice()).await?;
            tokio::time::sleep((begun.elapsed() / 10).clamp(PAUSES.0, PAUSES.1)).await;
        }
    }

    async fn conclude_listed(&self, limit: Duration) -> Result<(), Error> {
        let mut has_written = false;
        for command in &self.commands {
            if matches!(command.kind, Kind::Eventually | Kind::Finally) && std::mem::take(&mut has_written) {
                self.await_healed(limit).await;
            }
            match command.kind {
                Kind::Eventually => _ = self.until_passed(EVENTUALLY, command, limit).await?,
                Kind::Finally => self.once(command, limit).await?,
                Kind::Parallel if self.judge.has_passed(&command.name) => {
                    has_written |= self.until_served(command, limit).await?;
                }
                _ => {}
            }
        }
        if has_written {
            self.await_healed(limit).await;
        }
        Ok(())
    }
}

#[async_trait]
impl TestCommands for Driver<'_> {
    async fn drive(&self, over: &Stop, midway: Duration) -> Result<(), Error> {
        let slots = self.executor.test.concurrency();
        let drivers = (0..slots).map(|slot| self.repeat(slot, &[Kind::Parallel, Kind::Serial], over));
        let anytime = self.repeat(slots, &[Kind::Anytime], over);
        tokio::try_join!(try_join_all(drivers), anytime, self.singleton(over, midway)).map(drop)
    }

    async fn conclude(&self, limit: Duration) -> Result<(), Error> {
        match self.executor.test.has_templates() {
            true => self.conclude_template(limit).await?,
            false => self.conclude_listed(limit).await?,
        }
        let settled = self.doubts.settle(&self.executor).await?;
        self.judge_doubts(&settled.doubts);
        self.judge.warn_of_fragile(&settled.excused);
        self.judge.warn_of_presumed(&settled.presumed);
        self.judge.warn_of_tolerated();
        self.judge.doubt_if_unusable();
        // A final check judges what the commands have left behind, however they ended.
        if self.of(&[Kind::Eventually, Kind::Finally]).is_empty() {
            self.judge.doubt_if_untested();
        }
        Ok(())
    }
}

impl Drop for Driver<'_> {
    /// In a run that ends early, doubts stay unclear.
    fn drop(&mut self) {
        self.judge_doubts(&self.doubts.take());
    }
}
