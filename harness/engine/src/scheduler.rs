//! The scheduler: each worker is a task that asks the generator, waits until the operation is due, and has
//! its client do it.
//!
//! Invariants: a process has one operation open at a time; after `info` it never acts again, its client is
//! dropped and a fresh process takes its place; an operation that was not sent for want of a connection is
//! `fail`. The task that makes the call reads the times of both ends (see the recorder).

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use squall_cluster::ClientNet;
use squall_history::{Entry, Event, EventKind, ProcessInfo};
use tokio::sync::Notify;
use tokio::task::JoinSet;

use crate::described::{OWN, OwnWorkload, TO_GENERATE, client_nodes};
use crate::generator::{Context, Generator, Next};
use crate::operation::{Completion, Operation};
use crate::protocol::{Client, Layout, Target, Via};
use crate::recorder::Recorder;
use crate::run::criteria::Attempt;
use crate::run::selection::Selection;
use crate::run::stuck::{Draw, Unanswered};
use crate::seed::Seed;
use crate::stop::Stop;
use crate::timer::Timer;
use crate::{Deployment, Error};

/// A worker that found no connection pauses before its next operation: a refused connection costs nothing,
/// and unpaced load would spin on it.
const PAUSE_AFTER_NO_CONNECTION: Duration = Duration::from_millis(20);

/// How often a worker polls a pending generator when it gets no notification.
const ASK_AGAIN: Duration = Duration::from_millis(5);

/// At the end of a phase, how many operations of one worker that were due but never started are counted.
const OVERDUE_MAX: u64 = 10_000_000;

/// When a load is resumed, a worker pauses for a quarter of the time so far, within these nanoseconds. So a system that
/// the rate has overloaded can catch up.
const GENTLE_PAUSES: (u64, u64) = (2_000_000, 1_000_000_000);
/// It waits no longer for an operation to be due. At a low rate, none might try whether the system has recovered.
const GENTLE_WAIT_MAX: u64 = 2_000_000_000;
/// After so many nanoseconds of a resumed load, half of its operations are drawn again, up to so often, until they have a
/// function that has yet to succeed. A rare one would otherwise never be tried.
const REDRAW_AFTER: u64 = 5_000_000_000;
/// An operation on a connection that its peer has closed fails within this time.
const RESET_WITHIN: Duration = Duration::from_millis(500);
/// How long after a fault a client that works may still meet a connection that it has broken.
const POOLS_RENEWED: Duration = Duration::from_secs(5);
const REDRAWS_MAX: i64 = 200;
/// After so many new seeds in a row that give none of its keys, a worker gives them up. The second is for keys that seem stuck.
const MISSES_MAX: (u32, u32) = (500, 5000);

/// The row of an operation that was not sent.
#[doc(hidden)]
pub const NO_CONNECTION: &str = "no-connection";

/// Everything that workers share.
#[derive(Clone, Debug)]
pub struct Stage {
    /// The system under test.
    pub target: Arc<dyn Target>,
    /// How nodes are reached.
    pub net: Arc<dyn ClientNet>,
    /// The nodes' names, addresses and data directories.
    pub layout: Arc<Layout>,
    /// Where events go.
    pub recorder: Recorder,
    /// Ends everything early.
    pub stop: Stop,
    /// The source of all randomness.
    pub seed: Seed,
    /// How long an operation may take.
    pub op_timeout: Duration,
}

/// A slot that runs one process at a time.
pub struct Worker {
    id: usize,
    process: u32,
    node: usize,
    index: u64,
    // The process's current node. Differs from `node` only if the workload moved it.
    at: usize,
    client: Option<Box<dyn Client>>,
    // The newest version that the process has seen, across connections.
    seen: Option<u64>,
    announced: bool,
    // Whether its last operation has failed on a connection that it had before and still has.
    has_kept_failing: bool,
    /// The start of the time without faults in which its last operation has succeeded.
    served_in: Option<std::time::Instant>,
    // Whether a new process replaces it after its next failure.
    must_reconnect: bool,
    // An operation that was drawn too late for its phase, and when it is due. A generator may rely on it being sent.
    held: Option<(Operation, u64)>,
}

impl std::fmt::Debug for Worker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Worker").field("id", &self.id).field("process", &self.process).finish_non_exhaustive()
    }
}

impl Worker {
    /// Workers in order, spread evenly over the nodes.
    pub fn all(workers: usize, nodes: usize) -> Vec<Worker> {
        (0..workers)
            .map(|id| Worker {
                id,
                process: id as u32,
                node: id % nodes,
                index: 0,
                at: id % nodes,
                client: None,
                seen: None,
                announced: false,
                has_kept_failing: false,
                served_in: None,
                must_reconnect: false,
                held: None,
            })
            .collect()
    }
}

/// Operation counts of a phase.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Driven {
    /// Operations that were due.
    pub offered: u64,
    /// Operations that were invoked.
    pub started: u64,
}

type Shared = Arc<Mutex<Box<dyn Generator>>>;

/// Runs a generator with these workers until it is done for all of them, or until `until` (nanoseconds of
/// the run's clock; nothing due later is started), or until stopped.
pub async fn drive(
    stage: &Stage,
    generator: Box<dyn Generator>,
    workers: Vec<Worker>,
    until: Option<u64>,
) -> Result<(Vec<Worker>, Box<dyn Generator>, Driven), Error> {
    let mut load = Load::new(stage, generator, workers, None);
    load.drive(until, &already_over()).await?;
    load.finish()
}

/// Like [`drive`], but a worker moves to the next node after a failure, unless the operation named its node.
pub(crate) async fn drive_with_failover(
    stage: &Stage,
    generator: Box<dyn Generator>,
    workers: Vec<Worker>,
) -> Result<Vec<Worker>, Error> {
    let mut load = Load::new(stage, generator, workers, None);
    load.run(Mode { until: None, over: &already_over(), failover: true, pace: Pace::Given }).await?;
    Ok(load.workers)
}

fn already_over() -> Stop {
    let over = Stop::default();
    over.stop("there is nothing else to wait for");
    over
}

struct Mode<'a> {
    until: Option<u64>,
    over: &'a Stop,
    failover: bool,
    pace: Pace,
}

#[derive(Clone)]
enum Pace {
    /// That of the generator.
    Given,
    /// With growing pauses, since the load was first resumed at this time.
    Gentle(u64),
    /// One operation after the other, on these keys only.
    Keys(Arc<[Unanswered]>),
}

/// What is left of a load.
type Spent = (Vec<Worker>, Box<dyn Generator>, Driven);

/// A generator with its workers. It can be resumed until it is finished.
pub(crate) struct Load {
    stage: Stage,
    generator: Shared,
    workers: Vec<Worker>,
    /// The deployment whose criteria hear of each operation.
    observer: Option<Arc<Deployment>>,
    driven: Driven,
    /// What was due before this time counts as offered.
    until: u64,
    resumed: Option<u64>,
    /// What [`Load::drive`] sends, if not everything.
    pub only: Option<Arc<Selection>>,
}

impl Load {
    pub fn new(
        stage: &Stage,
        generator: Box<dyn Generator>,
        workers: Vec<Worker>,
        observer: Option<Arc<Deployment>>,
    ) -> Load {
        let (stage, generator) = (stage.clone(), Arc::new(Mutex::new(generator)));
        Load {
            stage,
            generator,
            workers,
            observer,
            driven: Driven::default(),
            until: 0,
            resumed: None,
            only: None,
        }
    }

    /// Like [`drive`], but continues past `until` as long as `over` has not been signalled.
    pub async fn drive(&mut self, until: Option<u64>, over: &Stop) -> Result<(), Error> {
        self.until = until.unwrap_or(0);
        self.run(Mode { until, over, failover: false, pace: Pace::Given }).await
    }

    /// Goes on at a falling rate until `enough` is raised, for at most `limit`.
    pub async fn resume(&mut self, limit: Duration, enough: &Stop, failover: bool) -> Result<(), Error> {
        let now = self.stage.recorder.clock().now();
        let (until, pace) =
            (Some(now + limit.as_nanos() as u64), Pace::Gentle(*self.resumed.get_or_insert(now)));
        self.run(Mode { until, over: enough, failover, pace }).await
    }

    /// Sends one more operation on each of these keys to its node, for at most `limit`.
    pub async fn repeat(&mut self, keys: Vec<Unanswered>, limit: Duration) -> Result<(), Error> {
        let until = Some(self.stage.recorder.clock().now() + limit.as_nanos() as u64);
        let pace = Pace::Keys(keys.into());
        self.run(Mode { until, over: &already_over(), failover: false, pace }).await
    }

    /// Like [`Load::resume`], but the rate falls from its full value again.
    pub async fn resume_anew(&mut self, limit: Duration, enough: &Stop, failover: bool) -> Result<(), Error> {
        self.resumed = None;
        self.resume(limit, enough, failover).await
    }

    /// Lets the workers that fail without ever giving up their connection open a new one. Returns whether there are any.
    pub fn renew_failing_connections(&mut self) -> bool {
        self.workers.iter_mut().for_each(|worker| worker.must_reconnect = worker.has_kept_failing);
        self.workers.iter().any(|worker| worker.must_reconnect)
    }

    /// Counts the operations that were due but not sent because their worker was busy, which uses up the generator.
    pub fn finish(self) -> Result<Spent, Error> {
        let Load { stage, generator, mut workers, mut driven, until, only, .. } = self;
        let mut generator = Arc::into_inner(generator)
            .ok_or_else(|| Error::Broken("a worker task did not release the generator".into()))?
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner);
        let (count, now) = (workers.len(), stage.recorder.clock().now());
        let has_overdue = (1..=now).contains(&until) && !stage.stop.is_stopped() && only.is_none();
        let most = if has_overdue { OVERDUE_MAX } else { 0 };
        for worker in &mut workers {
            let mut held = worker.held.take().map(|(op, due)| Next::Op(op, due));
            for _ in 0..most {
                let mut ctx = Context::new(stage.seed, worker.id, count, worker.process, worker.index, now);
                let next = held.take().unwrap_or_else(|| generator.next(&mut ctx));
                if !matches!(next, Next::Op(_, due) if due < until) {
                    break;
                }
                worker.index += 1;
                driven.offered += 1;
            }
        }
        Ok((workers, generator, driven))
    }

    async fn run(&mut self, Mode { until, over, failover, pace }: Mode<'_>) -> Result<(), Error> {
        let listens = self.generator.lock().unwrap_or_else(PoisonError::into_inner).listens();
        let (told, count) = (Arc::new(Notify::new()), self.workers.len());
        let mut tasks = JoinSet::new();
        for mut worker in self.workers.drain(..) {
            let mut task = Task {
                stage: self.stage.clone(),
                generator: self.generator.clone(),
                observer: self.observer.clone(),
                told: told.clone(),
                listens,
                workers: count,
                until: until.unwrap_or(u64::MAX),
                over: over.clone(),
                ended_early: self
                    .observer
                    .as_ref()
                    .map(|it| it.signals.ended_early.clone())
                    .unwrap_or_default(),
                failover,
                timer: Timer::new()?,
                only: self.only.clone(),
                left_out: 0,
            };
            let pace = pace.clone();
            tasks.spawn(async move {
                let before = worker.index;
                match pace {
                    Pace::Given => task.run(&mut worker).await,
                    Pace::Gentle(since) => task.run_gently(&mut worker, since).await,
                    Pace::Keys(keys) => task.run_on_keys(&mut worker, &keys).await,
                }
                // Others may wait at a barrier for this worker.
                task.told.notify_waiters();
                (worker.index - before - task.left_out, worker)
            });
        }
        while let Some(joined) = tasks.join_next().await {
            let (started, worker) =
                joined.map_err(|e| Error::Broken(format!("a worker task failed: {e}")))?;
            self.driven.offered += started;
            self.driven.started += started;
            self.workers.push(worker);
        }
        self.workers.sort_by_key(|w| w.id);
        Ok(())
    }
}

struct Task {
    stage: Stage,
    generator: Shared,
    observer: Option<Arc<Deployment>>,
    told: Arc<Notify>,
    listens: bool,
    workers: usize,
    until: u64,
    over: Stop,
    /// Ends the phase whatever `until` says.
    ended_early: Stop,
    failover: bool,
    timer: Timer,
    only: Option<Arc<Selection>>,
    left_out: u64,
}

impl Task {
    async fn run(&mut self, worker: &mut Worker) {
        while !self.stage.stop.is_stopped() {
            let now = self.stage.recorder.clock().now();
            let over = self.over.is_stopped();
            if over && now >= self.until || self.ended_early.is_stopped() {
                break;
            }
            if self.only.as_ref().is_some_and(|only| only.is_exhausted(worker.id, worker.index)) {
                self.sleep_until(self.until, over).await;
                break;
            }
            match self.ask(worker, now) {
                Next::Done => break,
                Next::Pending => self.wait().await,
                Next::Op(op, due)
                    if self.only.as_ref().is_some_and(|only| !only.has(worker.id, worker.index)) =>
                {
                    self.leave_out(worker, op, due);
                }
                Next::Op(op, due) => {
                    if over && due >= self.until || due > now && !self.sleep_until(due, over).await {
                        worker.held = Some((op, due));
                        break;
                    }
                    self.start(worker, op, due).await;
                }
            }
        }
    }

    /// Like [`Task::run`], with growing pauses, and ends at `until` or `over`, whichever comes first.
    async fn run_gently(&mut self, worker: &mut Worker, since: u64) {
        let clock = self.stage.recorder.clock();
        while !self.stage.stop.is_stopped() && !self.over.is_stopped() && clock.now() < self.until {
            let now = clock.now();
            match worker.held.take().map_or_else(|| self.ask(worker, now), |(op, due)| Next::Op(op, due)) {
                Next::Done => break,
                Next::Pending => self.wait().await,
                Next::Op(op, due) => {
                    let at = due
                        .min(now + GENTLE_WAIT_MAX)
                        .max(now + ((now - since) / 4).clamp(GENTLE_PAUSES.0, GENTLE_PAUSES.1));
                    let is_time = at < self.until
                        && tokio::select! {
                            biased;
                            () = self.stage.stop.stopped() => false,
                            () = self.over.stopped() => false,
                            () = self.timer.sleep_until(clock.instant(at)) => true,
                        };
                    if !is_time {
                        worker.held = Some((op, due));
                        break;
                    }
                    let redraws = at - since > REDRAW_AFTER && worker.index.is_multiple_of(2);
                    let owed =
                        if redraws { self.draw_owed(&op, worker.id, worker.index).await } else { None };
                    match owed {
                        Some((owed, draw)) => self.send(worker, &owed, Some(draw), at).await,
                        None => self.start(worker, op, at).await,
                    }
                }
            }
        }
    }

    /// Sends the worker's keys again, until `until`. Each is drawn anew, because a test may use a key only for a while, or only
    /// on one connection.
    async fn run_on_keys(&mut self, worker: &mut Worker, keys: &[Unanswered]) {
        let clock = self.stage.recorder.clock();
        let (own, moved): (Vec<_>, Vec<_>) =
            keys.iter().filter(|it| it.draw.worker == worker.id).partition(|it| it.node == worker.at);
        let mut missing = own.clone();
        let mut functions = Vec::from_iter(own.iter().map(|it| it.op.f.clone()));
        functions.sort();
        functions.dedup();
        let (mut repeatable, mut given_up) = (Vec::new(), Vec::new());
        // A write gets another seed, because the test may rely on each value being sent once.
        let mut seeds = own.iter().filter(|it| it.op.read_only).map(|it| it.draw.seed);
        let (mut rng, mut misses) = (self.stage.seed.key(worker.id as u64, worker.index), 0);
        while !missing.is_empty() {
            let seed = match seeds.next() {
                Some(seed) => seed,
                None if misses < MISSES_MAX.0
                    || misses < MISSES_MAX.1 && missing.iter().any(|it| it.seems_stuck()) =>
                {
                    misses += 1;
                    (rng.next() >> 12) as i64
                }
                None => break,
            };
            if self.stage.stop.is_stopped() || clock.now() >= self.until {
                return;
            }
            let Some(op) = self.generated(seed, worker.id, worker.index, &functions).await else { return };
            if let Some(at) = missing.iter().position(|it| it.is_like(&op)) {
                missing.swap_remove(at);
                misses = 0;
                let draw = Draw { worker: worker.id, seed, is_repeat: true };
                self.send(worker, &op, Some(draw), clock.now()).await;
            } else if functions.contains(&op.f) && !repeatable.contains(&op.f) {
                if self.is_repeatable(worker, &op, seed).await {
                    repeatable.push(op.f);
                } else {
                    functions.retain(|it| *it != op.f);
                    given_up.extend(missing.extract_if(.., |it| it.op.f == op.f));
                }
            }
        }
        let gone = missing.into_iter().chain(given_up).filter(|it| !it.draw.is_repeat).chain(moved);
        gone.for_each(|key| self.observer.iter().for_each(|it| it.criteria.forget_key(key)));
    }

    /// Whether its seed gives this key once more, and the same value if that is a number. Otherwise each draw may use something
    /// up, such as a counter or a list of keys to check, so both are sent instead of being discarded.
    async fn is_repeatable(&self, worker: &mut Worker, op: &Operation, seed: i64) -> bool {
        let again = self.generated(seed, worker.id, worker.index, std::slice::from_ref(&op.f)).await;
        let Some(again) = again.filter(|it| it.f == op.f) else { return true };
        let has_other_value = again.value != op.value;
        if again.key == op.key && !(has_other_value && (op.read_only || op.value.as_int().is_some())) {
            return true;
        }
        // The test may rely on each value being written once.
        for op in [op, &again].into_iter().filter(|it| it.read_only || has_other_value) {
            // Without a draw it is not owed again.
            self.send(worker, op, None, self.stage.recorder.clock().now()).await;
        }
        false
    }

    async fn start(&self, worker: &mut Worker, op: Operation, due: u64) {
        let Some(seed) = self.seed_of(&op) else { return self.send(worker, &op, None, due).await };
        let Some(drawn) = self.generated(seed, worker.id, worker.index, &[]).await else { return };
        self.send(worker, &drawn, Some(Draw { worker: worker.id, seed, is_repeat: false }), due).await;
    }

    async fn send(&self, worker: &mut Worker, op: &Operation, draw: Option<Draw>, due: u64) {
        worker.index += 1;
        self.perform(worker, op, draw, due).await;
        // A client that answers without ever waiting must not starve the others.
        tokio::task::consume_budget().await;
    }

    /// The generator hears that the operation has failed, which any operation may. The log does not have it.
    fn leave_out(&mut self, worker: &mut Worker, Operation { f, key, value, .. }: Operation, due: u64) {
        (worker.index, self.left_out) = (worker.index + 1, self.left_out + 1);
        if self.listens {
            let (kind, process) = (EventKind::Fail, worker.process);
            let failed = Event { kind, process, time: due, intended: due, f, key, value, meta: None };
            self.generator.lock().unwrap_or_else(PoisonError::into_inner).update(&failed);
            self.told.notify_waiters();
        }
    }

    fn own_workload(&self) -> Option<&dyn OwnWorkload> {
        self.stage.target.described().map(|target| target.own_workload())
    }

    /// The seed of a placeholder, for which the client program draws an operation.
    fn seed_of(&self, op: &Operation) -> Option<i64> {
        (op.on == TO_GENERATE && self.own_workload().is_some()).then(|| op.value.as_int().unwrap_or(0))
    }

    /// The operation that the client program draws. `None` if that fails, which ends the run.
    async fn generated(&self, seed: i64, worker: usize, index: u64, only: &[Arc<str>]) -> Option<Operation> {
        let via = Via { net: &*self.stage.net, slot: worker, layout: &self.stage.layout };
        let drawn = self.own_workload()?.generate_only(worker, index, seed, only, via).await;
        drawn.inspect_err(|e| self.stage.stop.stop(&e.to_string())).ok()
    }

    /// Draws for a placeholder with other seeds, until the function is one that the recovery waits for.
    async fn draw_owed(
        &self,
        placeholder: &Operation,
        worker: usize,
        index: u64,
    ) -> Option<(Operation, Draw)> {
        let owed = self.observer.as_ref()?.criteria.open_functions();
        let first = self.seed_of(placeholder)?;
        // They take turns, or a frequent one would crowd out the others.
        let wanted = &owed[(worker + index as usize / 2).checked_rem(owed.len())?];
        for seed in (0..REDRAWS_MAX).map(|attempt| first ^ attempt) {
            let drawn = self.generated(seed, worker, index, std::slice::from_ref(wanted)).await?;
            if drawn.f == *wanted {
                return Some((drawn, Draw { worker, seed, is_repeat: false }));
            }
        }
        None
    }

    fn ask(&self, worker: &Worker, now: u64) -> Next {
        let mut ctx =
            Context::new(self.stage.seed, worker.id, self.workers, worker.process, worker.index, now);
        self.generator.lock().unwrap_or_else(PoisonError::into_inner).next(&mut ctx)
    }

    async fn wait(&self) {
        tokio::select! {
            () = self.told.notified() => {}
            () = tokio::time::sleep(ASK_AGAIN) => {}
        }
    }

    /// Sleeps until `due`. Returns false if the run stops or the phase ends first. `over` says whether the
    /// `over` flag was already set.
    async fn sleep_until(&mut self, due: u64, over: bool) -> bool {
        let Task { stage, over: flag, until, ended_early, timer, .. } = self;
        let at = stage.recorder.clock().instant(due);
        let ended = async {
            flag.stopped().await;
            // An operation due before `until` must still start.
            if due < *until {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
                    () = timer.sleep_until(at) => true,
                    () = stage.stop.stopped() => false,
                    () = ended, if !over => false,
        () = ended_early.stopped() => false,
                }
    }

    async fn perform(&self, worker: &mut Worker, op: &Operation, draw: Option<Draw>, due: u64) {
        let recorder = &self.stage.recorder;
        self.announce(worker);
        let invoked = recorder.invoke(worker.id, worker.process, op, due);
        let began_calmly = self.observer.as_ref().is_some_and(|it| !it.was_harmed());
        let quiet_since = self.observer.as_ref().and_then(|it| it.quiet_since());
        let had_connection = worker.client.is_some();
        let begun = tokio::time::Instant::now();
        let deadline = begun + self.stage.op_timeout;
        if let Some(node) = op.node.filter(|node| *node != worker.at) {
            worker.at = node;
            worker.client = None;
        }
        let refused = match worker.client {
            Some(_) => None,
            None => self.connect(worker, deadline).await.err(),
        };
        let completion = match &mut worker.client {
            Some(client) => {
                match tokio::time::timeout_at(deadline, client.invoke(op)).await {
                    Ok(completion) => {
                        worker.seen = worker.seen.max(client.seen());
                        if !client.is_usable() {
                            worker.client = None;
                        }
                        completion
                    }
                    Err(_) => {
                        // A late reply could be mistaken for that of the next operation, so drop the connection.
                        worker.client = None;
                        Completion::unclear(op, "op-timeout", "no answer within op_timeout")
                    }
                }
            }
            None => {
                let why = refused.as_ref().map(|e| format!(": {e}")).unwrap_or_default();
                Completion::fail(NO_CONNECTION, format!("not sent: no connection{why}"))
            }
        };
        if let Some(deployment) = &self.observer {
            // A connection that has served since the last fault was not broken by it. One in a pool may show that only later.
            let is_proven =
                worker.served_in == quiet_since && quiet_since.is_some_and(|it| it.elapsed() > POOLS_RENEWED);
            worker.served_in =
                quiet_since.filter(|_| matches!(completion.outcome, crate::operation::Outcome::Ok(_)));
            let attempt = Attempt {
                node: worker.at,
                life: deployment.lives[worker.at].number(),
                is_calm: !deployment.was_harmed(),
                began_calmly,
                quiet_since: quiet_since.filter(|_| deployment.quiet_since() == quiet_since),
                may_be_stale: had_connection && begun.elapsed() < RESET_WITHIN && !is_proven,
                took: begun.elapsed(),
                must_serve: deployment.must_serve(worker.at),
                keeps_connection: worker.client.is_some(),
                draw,
            };
            deployment.criteria.observe(op, &completion, attempt);
            deployment.taps.observe(op, worker.at, &completion);
        }
        let mut event = completion.event(op);
        if worker.at != worker.node {
            let node = self.stage.layout.nodes[worker.at].name.clone();
            event.2.get_or_insert_default().node.get_or_insert(node);
        }
        let nodes = client_nodes(&*self.stage.target, self.stage.layout.nodes.len());
        let moves = self.failover && event.0 != EventKind::Ok && op.node.is_none() && nodes > 1;
        if moves {
            worker.node = (worker.at + 1) % nodes;
        }
        let reconnects = event.0 != EventKind::Ok && std::mem::take(&mut worker.must_reconnect);
        // The next node may lag, so it gets a new process: the old one's session would seem to go back in time.
        let retired = event.0 == EventKind::Info || moves || reconnects;
        worker.has_kept_failing =
            event.0 != EventKind::Ok && had_connection && worker.client.is_some() && !retired;
        let own = (op.on == OWN).then(|| self.own_workload()).flatten();
        // The recorder keeps `meta` for the log, and the client's checks read it too.
        let meta = own.as_ref().and_then(|_| event.2.clone());
        let mut completed = recorder.complete(worker.id, &invoked, event);
        completed.meta = meta;
        if let Some(own) = own {
            own.remember(&invoked, &completed);
        }
        if retired {
            worker.process += self.workers as u32;
            worker.at = worker.node;
            worker.client = None;
            worker.seen = None;
            worker.announced = false;
        }
        if self.listens {
            let mut generator = self.generator.lock().unwrap_or_else(PoisonError::into_inner);
            generator.update(&completed);
            drop(generator);
            self.told.notify_waiters();
        }
        if refused.is_some() {
            tokio::time::sleep(PAUSE_AFTER_NO_CONNECTION).await;
        }
    }

    fn announce(&self, worker: &mut Worker) {
        if !std::mem::replace(&mut worker.announced, true) {
            let node = self.stage.layout.nodes[worker.node].name.clone();
            let (process, worker) = (worker.process, worker.id as u32);
            self.stage.recorder.note(|time| Entry::Process(ProcessInfo { time, process, worker, node }));
        }
    }

    async fn connect(&self, worker: &mut Worker, deadline: tokio::time::Instant) -> Result<(), Error> {
        let via = Via { net: &*self.stage.net, slot: worker.id, layout: &self.stage.layout };
        let open = self.stage.target.connect(worker.at, via);
        let mut client = tokio::time::timeout_at(deadline, open)
            .await
            .map_err(|_| Error::Target("connecting took longer than op_timeout".into()))??;
        if let Some(seen) = worker.seen {
            client.resume(seen);
        }
        worker.client = Some(client);
        Ok(())
    }
}

/// Closes the workers' clients, each bounded by `limit`.
pub async fn close(workers: Vec<Worker>, limit: Duration) {
    for worker in workers {
        if let Some(client) = worker.client {
            // A client that does not close in time is dropped, which closes its connection.
            let _ = tokio::time::timeout(limit, client.close()).await;
        }
    }
}
