//! Signs of bugs in the commands that squall runs for a description. These are often the system's own tools. Their exit codes
//! show no bug, because a fault may be the cause.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use squall_cluster::{Exit, Node, Output, Program};
use squall_facts::notes::{Panic, Tolerated, plain};

use super::tolerated::{SIGSEGV, fatal};
use crate::Deployment;
use crate::described::is_twin;

/// The most warnings about the output of commands.
const WARNINGS_MAX: usize = 20;
const OVERFLOW: &str =
    "commands printed more kinds of errors than squall lists; narrow the patterns of `trouble`";
const LINE_CHARS_MAX: usize = 300;

/// What counts in a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signs {
    /// For a command that is expected to fail and to say why, as a probe is.
    Crashes,
    /// Also `trouble` and uncaught errors in what it prints.
    CrashesAndErrors,
}

/// What was told so far, because a command may fail in one way many times.
#[derive(Debug, Default)]
pub(crate) struct Told {
    ends: Mutex<BTreeSet<String>>,
    errors: Mutex<BTreeSet<String>>,
}

impl Deployment {
    /// Runs a command on a host, and records its signs of a bug.
    #[doc(hidden)]
    pub async fn run_command(
        &self,
        host: &dyn Node,
        command: &Program,
        limit: Duration,
        signs: Signs,
    ) -> Result<Output, squall_cluster::Error> {
        let ended = host.run_watched(command, limit).await;
        let what = format!("the command `{}` on {}", command.name, host.name());
        let exit = ended.as_ref().ok().map(|it| it.exit);
        if let Some(exit) = exit.filter(|it| fatal(*it).is_some()) {
            self.note_end(
                host.name(),
                &command.name,
                exit,
                format!("{what} ended with {}", with_signal(exit)),
            );
        }
        if signs == Signs::CrashesAndErrors {
            let said = match &ended {
                Ok(it) => String::from_utf8_lossy(&[&*it.stdout, &it.stderr].join(&b'\n')).into_owned(),
                Err(error) => error.output().unwrap_or_default().to_owned(),
            };
            self.warn_of_errors(&what, exit, &said);
        }
        ended
    }

    fn warn_of_errors(&self, what: &str, exit: Option<Exit>, said: &str) {
        let Some(target) = self.target.described() else { return };
        let uncaught =
            if let Some(Exit::Code(code @ 1..)) = exit { target.uncaught(said, code) } else { None };
        let errors = uncaught.into_iter().chain(target.logged_errors(said).into_iter().map(|it| it.error));
        for error in errors.filter(|it| !it.is_outage) {
            self.warn_once(what, "an error", &error.message);
        }
        let patterns = self.target.log_patterns();
        for line in said.lines().filter(|line| patterns.iter().any(|it| it.is_in(line))) {
            self.warn_once(what, "`trouble`", line);
        }
    }

    fn warn_once(&self, what: &str, kind: &str, line: &str) {
        let line = squall_facts::first_chars(line.trim(), LINE_CHARS_MAX);
        let mut told = self.told.errors.lock().unwrap_or_else(PoisonError::into_inner);
        if told.len() <= WARNINGS_MAX && told.insert(Panic::default().message(&line)) {
            let text = match told.len() > WARNINGS_MAX {
                true => OVERFLOW.to_owned(),
                false => format!("{what} printed {kind}: {line}"),
            };
            self.recorder.tell(plain("warning", None, text));
        }
    }

    /// Records the end of a program that may have missed another node. So only a segmentation fault is a crash, unless a fault has
    /// harmed its own node.
    pub(super) fn note_end(&self, host: &str, program: &str, exit: Exit, text: String) {
        let is_excused = self.nodes.iter().position(|it| it.name() == host).is_some_and(|node| {
            self.excuses.now(node) || self.excuses.is_spoilt(node) || is_twin(&*self.target, node)
        });
        let crash = fatal(exit).map(|(number, _)| number).filter(|it| *it == SIGSEGV && !is_excused);
        let key = format!("{text} {crash:?}");
        if self.told.ends.lock().unwrap_or_else(PoisonError::into_inner).insert(key) {
            self.recorder.tell(Tolerated { program, crash, panic: None }.note(Some(host), &text));
            self.recorder.tell(plain("warning", None, text));
        }
    }
}

/// An exit with the name of the signal, if it is a crash.
pub(super) fn with_signal(exit: Exit) -> String {
    fatal(exit).map_or_else(|| exit.to_string(), |(_, name)| format!("{exit} ({name})"))
}
