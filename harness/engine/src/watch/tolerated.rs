//! Programs that have failed without making their run invalid. A hunt counts them, and does not pass over a crash.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use squall_cluster::processes::ChildCrash;
use squall_cluster::{Endpoint, Exit, ExitEvent};
use squall_facts::details::Uncaught;
use squall_facts::notes::{Tolerated, plain};

use crate::described::is_twin;
use crate::membership::Standing;
use crate::{Deployment, Error};

pub(super) const SIGSEGV: i32 = 11;
/// The signals with which a program ends because of an error of its own.
const FATAL: [(i32, &str); 6] =
    [(4, "SIGILL"), (5, "SIGTRAP"), (6, "SIGABRT"), (7, "SIGBUS"), (8, "SIGFPE"), (SIGSEGV, "SIGSEGV")];
/// Shells and init programs exit with this plus the signal of their child.
pub(crate) const SIGNALLED: i32 = 128;
/// A wrapper ends within this time after its child.
pub(crate) const WRAPPER_DELAY: Duration = Duration::from_secs(1);

/// The number and the name of the signal, if a crash has caused this exit.
pub(super) fn fatal(exit: Exit) -> Option<(i32, &'static str)> {
    let signal = match exit {
        Exit::Signal(signal) => signal,
        Exit::Code(code) => code - SIGNALLED,
    };
    FATAL.into_iter().find(|(number, _)| *number == signal)
}

/// Aborting is a way to give up, which a program may do if it has a reason. A segmentation fault is none.
pub(super) fn reason_to_abort(
    deployment: &Deployment,
    node: usize,
    at: Instant,
    serves: bool,
) -> Option<&'static str> {
    if deployment.excuses.at(node, at) {
        Some(deployment.excuses.reason(node))
    } else if deployment.roll.standing(node) != Standing::Member {
        Some(" while it was no member")
    } else {
        (!serves).then_some(" while the cluster started")
    }
}

/// Whether a node's only program is seen to have tried no connection to another node, so that it cannot have missed one that starts later.
fn is_self_contained(deployment: &Deployment, node: usize) -> bool {
    let Some(connections) = deployment.links().ok().and_then(|links| links.connections().ok()) else {
        return false;
    };
    let is_untried = |other| {
        let (from, to) = (Endpoint::Node(node), Endpoint::Node(other));
        connections.accepted(from, to) == Some(0)
            && connections.received(to, from).is_some_and(|it| it.resets == 0)
    };
    deployment.programs(node).len() == 1 && (0..deployment.nodes.len()).all(is_untried)
}

/// The end of a process on a node.
struct Death<'a> {
    node: usize,
    name: &'a str,
    exit: Exit,
    uncaught: Option<Uncaught>,
    is_process_1: bool,
    at: Instant,
    /// Whether the start of the cluster is no excuse. It always is one for a child, which may only be probing the processor.
    serves: bool,
    /// The end of the note if nothing allowed the process to abort.
    otherwise: &'a str,
}

impl<'a> Death<'a> {
    fn of_program(deployment: &Deployment, node: usize, event: &'a ExitEvent, serves: bool) -> Death<'a> {
        Death {
            node,
            name: &event.program,
            exit: event.exit,
            uncaught: None,
            is_process_1: deployment
                .target
                .described()
                .is_some_and(|it| it.is_process_1(node, &event.program)),
            at: Instant::now(),
            serves: serves || is_self_contained(deployment, node),
            otherwise: if event.expected { " while it was being stopped" } else { "; it was restarted" },
        }
    }

    fn reason_to_abort(&self, deployment: &Deployment) -> Option<&'static str> {
        reason_to_abort(deployment, self.node, self.at, self.serves)
    }

    /// Returns the text of the note, and whether it counts as a crash. A twin gets no note.
    fn record(&self, deployment: &Deployment) -> Option<(String, bool)> {
        if is_twin(&*deployment.target, self.node) {
            return None;
        }
        let (fatal, reason) = (fatal(self.exit), self.reason_to_abort(deployment));
        // The C library ends `abort()` with a segmentation fault if the signal is ignored.
        let may_be_abort = self.is_process_1 && self.exit == Exit::Signal(SIGSEGV);
        let crash =
            fatal.map(|(number, _)| number).filter(|it| *it == SIGSEGV && !may_be_abort || reason.is_none());
        let is_spoilt = deployment.excuses.was_spoilt(self.node, self.at);
        let crash = crash.filter(|_| !is_spoilt);
        let panic = self.uncaught.as_ref().filter(|it| !it.is_outage && reason.is_none() && !is_spoilt);
        let panic = panic.map(|it| &*it.message);
        let (node, when) = (deployment.name(self.node), reason.unwrap_or(self.otherwise));
        let called = fatal.map(|(_, name)| name).or(self.uncaught.as_ref().map(|it| &*it.message));
        let called = called.map(|name| format!(" ({name})")).unwrap_or_default();
        let doubt = if may_be_abort {
            "; in process 1 `abort()` ends so too, unless the service has `init: true`"
        } else {
            ""
        };
        let text = format!("`{}` on {node} ended with {}{called}{when}{doubt}", self.name, self.exit);
        let tolerated = Tolerated { program: self.name, crash, panic };
        deployment.recorder.tell(tolerated.note(Some(&node), &text));
        Some((text, tolerated.is_crash()))
    }
}

/// Records an exit that nobody has asked for and that is excused. `serves` says whether the cluster has started.
/// Returns a warning if it is a crash.
pub(crate) fn note(
    deployment: &Deployment,
    node: usize,
    event: &ExitEvent,
    serves: bool,
    uncaught: Option<Uncaught>,
) -> Option<String> {
    let death = Death { uncaught, ..Death::of_program(deployment, node, event, serves) };
    let (text, is_crash) = death.record(deployment)?;
    is_crash.then_some(text)
}

/// Records a program that squall has ended, if it crashed on its way out. Returns a warning then, even if a fault excuses the crash:
/// the stop is as likely a cause.
pub(crate) fn note_stopped(
    deployment: &Deployment,
    node: usize,
    event: &ExitEvent,
    serves: bool,
) -> Option<String> {
    let (signal, _) = fatal(event.exit)?;
    let hosts = deployment.target.described().map(|it| it.hosts()).unwrap_or_default();
    if hosts.get(node).and_then(|it| it.container.as_ref()).is_some_and(|it| it.stop_signal == signal) {
        return None;
    }
    Death::of_program(deployment, node, event, serves).record(deployment).map(|(text, _)| text)
}

/// Whether the exit of a wrapper already reports its child's crash: by the same signal, or because it `is_anomaly`.
pub(crate) fn reports(event: &ExitEvent, is_anomaly: bool, child: &ChildCrash) -> bool {
    let is_same = fatal(event.exit).is_some_and(|(signal, _)| signal == child.signal);
    (is_anomaly || is_same) && event.at.saturating_duration_since(child.at) < WRAPPER_DELAY
}

/// Records the crashes of the processes that a node's programs have started, except for each that `is_reported`.
pub(crate) fn note_children(
    deployment: &Deployment,
    node: usize,
    serves: bool,
    is_reported: impl Fn(&ChildCrash) -> bool,
) -> Result<(), Error> {
    let Some(processes) = deployment.nodes[node].processes() else { return Ok(()) };
    let (all, mut told) = (processes.take_crashes()?, BTreeSet::new());
    for child in all.iter().filter(|it| !is_reported(it)) {
        let seconds = deployment.recorder.clock().at(child.at) as f64 / 1e9;
        let death = Death {
            node,
            name: &child.name,
            exit: Exit::Signal(child.signal),
            uncaught: None,
            is_process_1: false,
            at: child.at,
            serves,
            otherwise: &format!(" at {seconds:.1} s; it is a child process, so its node went on"),
        };
        if told.insert((&child.name, child.signal, death.reason_to_abort(deployment)))
            && let Some((text, _)) = death.record(deployment)
        {
            deployment.recorder.tell(plain("warning", None, text));
        }
    }
    Ok(())
}

/// Records that a panic or an exception has ended a thread, a task or a child of a program.
pub(super) fn note_part(deployment: &Deployment, node: usize, program: &str, message: &str) {
    let node = deployment.name(node);
    let text =
        format!("an error has reached the top of a thread or a process of `{program}` on {node} ({message})");
    deployment
        .recorder
        .tell(Tolerated { program, crash: None, panic: Some(message) }.note(Some(&node), &text));
    deployment.recorder.tell(plain("warning", None, text));
}
