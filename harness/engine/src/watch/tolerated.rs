//! Programs that have failed without making their run invalid. A hunt counts them, and does not pass over a crash.

use squall_cluster::{Exit, ExitEvent};
use squall_facts::notes::Tolerated;

use crate::Deployment;
use crate::membership::Standing;

const SIGSEGV: i32 = 11;
/// The signals with which a program ends because of an error of its own.
const FATAL: [(i32, &str); 6] =
    [(4, "SIGILL"), (5, "SIGTRAP"), (6, "SIGABRT"), (7, "SIGBUS"), (8, "SIGFPE"), (SIGSEGV, "SIGSEGV")];
/// Shells and init programs exit with this plus the signal of their child.
const SIGNALLED: i32 = 128;

/// Records an exit that nobody has asked for and that is excused. `serves` says whether the cluster has started.
pub(crate) fn note(deployment: &Deployment, node: usize, event: &ExitEvent, serves: bool) {
    if crate::described::is_twin(&*deployment.target, node) {
        return;
    }
    let signal = match event.exit {
        Exit::Signal(signal) => signal,
        Exit::Code(code) => code - SIGNALLED,
    };
    let fatal = FATAL.into_iter().find(|(number, _)| *number == signal);
    // Aborting is a way to give up, which a program may do if it has a reason. A segmentation fault is none.
    let (when, may_abort) = if deployment.excuses.now(node) {
        let is_for_data = deployment.excuses.is_for_data(node);
        (
            if is_for_data { " after a fault of its disk or memory" } else { " after an error of a socket" },
            true,
        )
    } else if deployment.roll.standing(node) != Standing::Member {
        (" while it was no member", true)
    } else if !serves {
        (" while the cluster started", true)
    } else {
        ("; it was restarted", false)
    };
    // The C library ends `abort()` with a segmentation fault if the signal is ignored.
    let is_process_1 = deployment.target.described().is_some_and(|it| it.is_process_1(node, &event.program));
    let may_be_abort = is_process_1 && event.exit == Exit::Signal(SIGSEGV);
    let crash =
        fatal.map(|(number, _)| number).filter(|number| *number == SIGSEGV && !may_be_abort || !may_abort);
    let crash = crash.filter(|_| !deployment.excuses.is_spoilt(node));
    let (name, called) =
        (deployment.name(node), fatal.map(|(_, name)| format!(" ({name})")).unwrap_or_default());
    let doubt = if may_be_abort {
        "; in process 1 `abort()` ends so too, unless the service has `init: true`"
    } else {
        ""
    };
    let text = format!("`{}` on {name} ended with {}{called}{when}{doubt}", event.program, event.exit);
    deployment.recorder.tell(Tolerated { program: &event.program, crash }.note(Some(&name), text));
}
