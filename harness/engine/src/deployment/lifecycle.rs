//! What a node's role says about the ends of its program and about its health check, beyond [`Restart`].

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::{Duration, Instant};

use nix::libc::{SIGKILL, SIGTERM};
use squall_cluster::processes::Processes;
use squall_cluster::{Exit, ExitEvent, ProgramState};
use squall_facts::notes::{RuledOutCrash, plain};

use crate::described::{Restart, role_of};
use crate::{Deployment, Error};

/// How long a program may take to end when it is asked to, unless the fault or the role has a time of its own.
pub const STOP_GRACE: Duration = Duration::from_secs(5);
/// The same for a system that rules out crashes. The SIGKILL that ends the grace would be one.
const STOP_GRACE_WITHOUT_CRASHES: Duration = Duration::from_secs(60);
/// How much of that the children get that outlive their program. It may have passed the signal on.
const ORPHANS_END: Duration = Duration::from_secs(10);
/// The same if it has died of the signal, so that they can only notice its end.
const UNSIGNALLED_ORPHANS_END: Duration = Duration::from_secs(1);

/// The limits of one node's restart policy, and how far it has got.
#[derive(Debug, Default)]
pub struct Lifecycle {
    max_restarts: Option<u32>,
    may_finish: bool,
    stop_grace: Option<Duration>,
    restarts: AtomicU32,
    has_finished: AtomicBool,
    has_given_up: AtomicBool,
}

/// The times that a node's health check is allowed.
#[derive(Clone, Copy, Debug, Default)]
pub struct HealthLimits {
    /// For one check.
    pub timeout: Duration,
    /// After each start, in addition to the campaign's limits.
    pub start_period: Duration,
    /// Whether a probe is a command, which may be slow by itself.
    pub has_command: bool,
}

/// What follows when a program has ended by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AfterExit {
    RestartAfter(Duration),
    /// It was a set-up, and its node has no program from now on.
    Finished,
    /// It would be restarted, but has been so many times already.
    NoAttemptsLeft(u32),
    /// It would have been a set-up, had it ended before the faults.
    TooLate,
    Nothing,
}

impl Lifecycle {
    /// With `may_finish`, an exit with code 0 before any fault is the end of a set-up.
    pub fn new(max_restarts: Option<u32>, may_finish: bool) -> Self {
        Lifecycle { max_restarts, may_finish, ..Lifecycle::default() }
    }

    /// Replaces [`STOP_GRACE`] for the node.
    #[doc(hidden)]
    #[must_use]
    pub fn with_stop_grace(self, stop_grace: Option<Duration>) -> Self {
        Lifecycle { stop_grace, ..self }
    }

    /// Whether its program was a set-up, and has ended.
    pub fn has_finished(&self) -> bool {
        self.has_finished.load(Relaxed)
    }

    /// Whether its program has ended, and will not be restarted.
    #[doc(hidden)]
    pub fn has_given_up(&self) -> bool {
        self.has_given_up.load(Relaxed)
    }
}

fn of(deployment: &Deployment, node: usize) -> Option<&Lifecycle> {
    deployment.target.described()?.lifecycle(node)
}

fn restart(deployment: &Deployment, node: usize) -> Restart {
    role_of(&*deployment.target, node).map(|role| role.keys.restart).unwrap_or_default()
}

/// How long a node's programs may take to end, if a fault gives them `asked`.
pub(crate) fn stop_grace(deployment: &Deployment, node: usize, asked: Duration) -> Duration {
    let patient = rules_out_crashes(deployment).then_some(STOP_GRACE_WITHOUT_CRASHES);
    let own = of(deployment, node).and_then(|it| it.stop_grace);
    match asked {
        STOP_GRACE => own.max(patient).unwrap_or(asked),
        STOP_GRACE_WITHOUT_CRASHES if patient.is_some() => own.unwrap_or(asked).max(asked),
        _ => asked,
    }
}

/// Stops a program within `left` of its `grace`. If that comes to a crash which the system rules out, nothing after it can be
/// judged: that is noted, or an error if the program does not end in any reasonable time.
pub(super) async fn stop(
    deployment: &Deployment,
    node: usize,
    program: &str,
    (grace, left): (Duration, Duration),
) -> Result<Exit, Error> {
    let (host, _ending) = (&deployment.nodes[node], deployment.begin_ending(node));
    if !rules_out_crashes(deployment) || grace.is_zero() {
        return Ok(host.stop(program, left).await?);
    }
    let family = match (host.state(program), host.processes()) {
        (ProgramState::Running { pid }, Some(processes)) => {
            Some(Family { processes, pid, known: processes.descendants(pid)? })
        }
        _ => None,
    };
    let (name, seconds, begun) = (host.name(), grace.as_secs_f64(), Instant::now());
    let exit = host.stop(program, left).await?;
    let patience = if exit == Exit::Signal(SIGTERM) { UNSIGNALLED_ORPHANS_END } else { ORPHANS_END };
    let text = if exit == Exit::Signal(SIGKILL) {
        let text = format!(
            "`{program}` on {name} did not end within {seconds} s of SIGTERM, and the description rules out SIGKILL; let it handle \
             the signal, or give `stop` a longer `grace`"
        );
        if grace >= STOP_GRACE_WITHOUT_CRASHES {
            return Err(Error::Target(text));
        }
        text
    } else if let Some(family) = family
        && !family.ends_by((Instant::now() + patience).min(begun + left)).await?
    {
        format!(
            "`{program}` on {name} left child processes behind at a stop, and the description rules out the SIGKILL that they get; \
             let it `exec` its server, or stop its children and wait for them"
        )
    } else {
        return Ok(exit);
    };
    note_ruled_out_crash(deployment, node, program, text);
    Ok(exit)
}

/// Notes a program that a fault has made fail, also during its stop, and that squall will start again unasked. If the system needs clean shutdowns, it
/// promises no more after that than after SIGKILL.
pub(crate) fn note_provoked_exit(deployment: &Deployment, node: usize, event: &ExitEvent) {
    let is_by = |signal| [Exit::Signal(signal), Exit::Code(128 + signal)].contains(&event.exit);
    let has_failed = event.exit != Exit::Code(0) && !(event.expected && (is_by(SIGTERM) || is_by(SIGKILL)));
    let is_provoked = has_failed && deployment.excuses.now(node) && deployment.may_fail(node);
    if is_provoked && rules_out_crashes(deployment) && !rules_out_restarts(deployment, node) {
        let (program, name, reason) =
            (&event.program, deployment.name(node), deployment.excuses.reason(node));
        let text = format!(
            "`{program}` on {name} ended with {}{reason}, and the description rules out crashes; leave out that fault too",
            event.exit
        );
        note_ruled_out_crash(deployment, node, program, text);
    }
}

fn note_ruled_out_crash(deployment: &Deployment, node: usize, program: &str, text: String) {
    deployment.recorder.tell(RuledOutCrash { program }.note(Some(&deployment.name(node)), &text));
    deployment.recorder.tell(plain("warning", None, text));
}

/// The processes that a program has started.
struct Family<'a> {
    processes: &'a dyn Processes,
    pid: u32,
    /// Those from before its end, which may have left its session.
    known: Vec<u64>,
}

impl Family<'_> {
    async fn ends_by(&self, deadline: Instant) -> Result<bool, Error> {
        const LOOK_EVERY: Duration = Duration::from_millis(20);
        while self.is_alive()? {
            if Instant::now() >= deadline {
                return Ok(false);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        Ok(true)
    }

    fn is_alive(&self) -> Result<bool, Error> {
        for child in &self.known {
            if self.processes.is_alive(*child)? {
                return Ok(true);
            }
        }
        // A shutdown can start further ones.
        Ok(!self.processes.descendants(self.pid)?.is_empty())
    }
}

/// Whether the system promises nothing after SIGKILL.
pub(super) fn rules_out_crashes(Deployment { target, .. }: &Deployment) -> bool {
    target.described().is_some_and(|it| it.keys().leaves_out_crashes) || target.refuses("kill").is_some()
}

/// Whether the system promises nothing after any restart of this node.
pub(super) fn rules_out_restarts(deployment: &Deployment, node: usize) -> bool {
    let target = &deployment.target;
    let rules_out_stops =
        target.described().is_some_and(|it| it.keys().leaves_out_stops) || target.refuses("stop").is_some();
    rules_out_crashes(deployment) && rules_out_stops && restart(deployment, node) == Restart::Never
}

pub(crate) fn health_limits(deployment: &Deployment, node: usize) -> HealthLimits {
    deployment.target.described().map(|described| described.health_limits(node)).unwrap_or_default()
}

/// The longest start period of these nodes.
pub(crate) fn start_period(deployment: &Deployment, nodes: &[usize]) -> Duration {
    nodes.iter().map(|node| health_limits(deployment, *node).start_period).max().unwrap_or_default()
}

pub(crate) fn has_finished(deployment: &Deployment, node: usize) -> bool {
    of(deployment, node).is_some_and(Lifecycle::has_finished)
}

/// Whether nothing will make up for this exit. That may show only once [`decide`] has seen it.
pub(crate) fn is_final(deployment: &Deployment, node: usize, exit: Exit) -> bool {
    let lifecycle = of(deployment, node);
    let may_finish = exit == Exit::Code(0) && lifecycle.is_some_and(|it| it.may_finish);
    let has_given_up = lifecycle.is_some_and(|it| it.has_given_up.load(Relaxed));
    has_given_up || (restart(deployment, node).after(exit).is_none() && !may_finish)
}

/// A fault has ended the node's program. Docker counts restarts anew after a start from outside.
pub(crate) fn count_anew(deployment: &Deployment, node: usize) {
    of(deployment, node).inspect(|lifecycle| lifecycle.restarts.store(0, Relaxed));
}

/// Decides on an exit that nobody has asked for.
pub(crate) fn decide(deployment: &Deployment, node: usize, exit: Exit) -> AfterExit {
    let delay = restart(deployment, node).after(exit);
    let Some(lifecycle) = of(deployment, node) else {
        return delay.map_or(AfterExit::Nothing, AfterExit::RestartAfter);
    };
    let is_last = (0..deployment.nodes.len()).all(|other| other == node || has_finished(deployment, other));
    let after_exit = match (delay, lifecycle.max_restarts) {
        (Some(_), Some(most)) if lifecycle.restarts.fetch_add(1, Relaxed) >= most => {
            AfterExit::NoAttemptsLeft(most)
        }
        (Some(delay), _) => AfterExit::RestartAfter(delay),
        (None, _) if exit != Exit::Code(0) || !lifecycle.may_finish || is_last => AfterExit::Nothing,
        (None, _) if deployment.was_harmed() => AfterExit::TooLate,
        (None, _) => AfterExit::Finished,
    };
    lifecycle.has_finished.fetch_or(after_exit == AfterExit::Finished, Relaxed);
    lifecycle
        .has_given_up
        .store(!matches!(after_exit, AfterExit::Finished | AfterExit::RestartAfter(_)), Relaxed);
    after_exit
}
