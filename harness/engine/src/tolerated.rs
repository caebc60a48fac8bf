//! Programs that have failed without making their run invalid. A hunt counts them, and does not pass over a crash.

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_cluster::{Exit, ExitEvent};
use squall_history::{Entry, History, Note};

use crate::Deployment;
use crate::membership::Standing;

const NOTE: &str = "tolerated-exit";
const SIGSEGV: i32 = 11;
/// The signals with which a program ends because of an error of its own.
const FATAL: [(i32, &str); 6] =
    [(4, "SIGILL"), (5, "SIGTRAP"), (6, "SIGABRT"), (7, "SIGBUS"), (8, "SIGFPE"), (SIGSEGV, "SIGSEGV")];
/// Shells and init programs exit with this plus the signal of their child.
const SIGNALLED: i32 = 128;

/// One such exit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Tolerated {
    /// The program's name.
    pub program: String,
    /// The signal, if the exit is a crash that its circumstances do not explain.
    pub crash: Option<i32>,
}

impl Tolerated {
    /// Those of a run, each with a sentence.
    pub fn of(history: &History) -> impl Iterator<Item = (Tolerated, &str)> {
        history.notes.iter().filter_map(|note| Some((Tolerated::read(note)?, &*note.text)))
    }

    /// The exit that a note records, if it is of this kind.
    pub fn read(note: &Note) -> Option<Tolerated> {
        (note.kind == NOTE).then(|| Tolerated::deserialize(Json::from_iter(note.data.clone())).ok())?
    }
}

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
        (" after a fault of its disk or memory", true)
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
    let Json::Object(data) = json!(Tolerated { program: event.program.clone(), crash }) else { return };
    let (kind, node, data) = (NOTE.to_owned(), Some(name), data.into_iter().collect());
    deployment.recorder.note(|time| Entry::Note(Box::new(Note { time, kind, node, text, data })));
}
