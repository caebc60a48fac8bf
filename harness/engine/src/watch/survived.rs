//! Notes the panics and exceptions in the nodes' logs that have ended no program: those of threads, tasks and children.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use squall_facts::details::{LoggedError, Victim};
use squall_facts::notes::Warned;

use super::logged::Logged;
use super::longlogs::{LOOK_EVERY, LongLogs};
use super::{logscan, tolerated};
use crate::described::{Described, is_twin};
use crate::{Deployment, Error};

/// A log is read in pieces, each with a margin on both sides for the reports that it would cut.
const PIECE: u64 = 1 << 20;
const MARGIN: u64 = 32 << 10;
/// How many errors of a node are noted that have ended something.
const FATAL_MAX: usize = 100;
/// A program prints the error that ends it at most so long before its exit.
const DYING: Duration = Duration::from_secs(1);
/// The usual grace of a stop.
const STOPPING: Duration = Duration::from_secs(5);

/// What tells these errors from those of a start or an exit. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survived {
    reported: Arc<Mutex<Vec<Reported>>>,
}

/// An exit that may explain the errors just before it.
#[derive(Debug)]
struct Reported {
    node: usize,
    at: Instant,
    explains: Explains,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Explains {
    /// It is an anomaly or a crash itself.
    All,
    /// It is tolerated, and its note has this message.
    Only(String),
    /// The program was asked to stop, and may have closed what its threads were using. Its log had this length then.
    Shutdown(u64),
}

impl Explains {
    fn covers(&self, asked: &Explains) -> bool {
        self == asked
            || matches!((self, asked), (Explains::Shutdown(length), Explains::Shutdown(end)) if end <= length)
    }
}

impl Survived {
    pub fn note_exit(&self, node: usize, at: Instant, explains: Explains) {
        self.reported.lock().unwrap_or_else(PoisonError::into_inner).push(Reported { node, at, explains });
    }

    /// Whether there was such an exit when an error was first `seen` in the log.
    fn has_exit(&self, node: usize, seen: Option<Instant>, explains: &Explains) -> bool {
        let lead = if matches!(explains, Explains::Shutdown(_)) { STOPPING } else { DYING };
        let is_near = |at: Instant| seen.is_some_and(|seen| at <= seen + lead && seen <= at + 2 * LOOK_EVERY);
        let all = self.reported.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().any(|it| it.node == node && it.explains.covers(explains) && is_near(it.at))
    }

    /// Reads all logs, after the programs have ended.
    pub fn note_all(&self, deployment: &Deployment, logs: &LongLogs) -> Result<(), Error> {
        let mut others = Logged::default();
        for node in (0..deployment.nodes.len()).filter(|node| !is_twin(&*deployment.target, *node)) {
            match self.note_node(deployment, logs, node, &mut others) {
                Err(e) if e.kind() != io::ErrorKind::NotFound => {
                    return Err(Error::io(
                        format!("the logs of {} cannot be read", deployment.name(node)),
                        e,
                    ));
                }
                _ => {}
            }
        }
        others.warnings().into_iter().for_each(|it| deployment.recorder.tell(it));
        note_jobs(deployment).map_err(|e| Error::io("the logs of a set-up cannot be read", e))
    }

    fn note_node(
        &self,
        deployment: &Deployment,
        logs: &LongLogs,
        node: usize,
        others: &mut Logged,
    ) -> io::Result<()> {
        let (Some(target), Some(served)) = (deployment.target.described(), deployment.started.get()) else {
            return Ok(());
        };
        let (name, mut fatal) = (deployment.name(node), BTreeSet::new());
        for log in logscan::files(deployment.nodes[node].log_dir())? {
            let file = log.file_name().unwrap_or_default().to_string_lossy();
            let program = file.trim_end_matches(logscan::ERASED).trim_end_matches(".log");
            read(target, &log, |report, end, LoggedError { error, ended, .. }| {
                // A file under `logs` has no times, because it may have been rotated.
                let seen = logs.written(&log, end).filter(|_| !file.ends_with(logscan::ERASED));
                let is_trouble = logs.patterns().iter().any(|it| it.is_in(report));
                let has_exit = |explains| self.has_exit(node, seen, &explains);
                if is_trouble || has_exit(Explains::All) || has_exit(Explains::Only(error.message.clone())) {
                    return;
                }
                // A process may be started again until what it needs is up. Nothing starts a thread again.
                let serves = |at| at >= *served || ended == Victim::Thread;
                let is_fatal = ended != Victim::Nothing;
                let is_excused = error.is_outage
                    || has_exit(Explains::Shutdown(end))
                    || seen.map_or(deployment.excuses.ever(node), |seen| {
                        [seen - LOOK_EVERY, seen]
                            .into_iter()
                            .any(|at| tolerated::reason_to_abort(deployment, node, at, serves(at)).is_some())
                    });
                let (message, kind) =
                    (&error.message, error.message.replace(|c: char| c.is_ascii_digit(), ""));
                if is_fatal && !is_excused {
                    if fatal.len() < FATAL_MAX && fatal.insert(kind) {
                        tolerated::note_part(deployment, node, program, message);
                    }
                } else if is_fatal || !error.is_outage || error.may_be_of_file() {
                    others.add(&name, error, is_fatal, seen.is_none_or(|at| at >= *served));
                }
            })?;
        }
        Ok(())
    }
}

/// Warns of the errors of the roles that run once. Such a role may be repeated until it succeeds.
fn note_jobs(deployment: &Deployment) -> io::Result<()> {
    let Some(target) = deployment.target.described() else { return Ok(()) };
    for host in deployment.job_hosts.iter().filter(|it| it.log_dir().is_dir()) {
        let mut worst = None;
        for log in logscan::files(host.log_dir())? {
            read(target, &log, |_, _, LoggedError { error, ended, .. }| {
                worst =
                    worst.take().max((!error.is_outage).then_some((ended != Victim::Nothing, error.message)));
            })?;
        }
        if let Some((is_fatal, message)) = worst {
            let text = format!(
                "the set-up {} logged an error ({message}); if it did not finish, let it fail",
                host.name()
            );
            deployment
                .recorder
                .tell(Warned { is_of_log: Some(!is_fatal), ..Warned::default() }.note(None, text));
        }
    }
    Ok(())
}

/// Tells each error of a log, with its text and the offset of its end.
fn read(target: &dyn Described, log: &Path, mut found: impl FnMut(&str, u64, LoggedError)) -> io::Result<()> {
    let file = File::open(log)?;
    let length = file.metadata()?.len();
    for start in (0..length).step_by(PIECE as usize) {
        let from = start.saturating_sub(MARGIN);
        let mut bytes = vec![0; (length.min(start + PIECE + MARGIN) - from) as usize];
        file.read_exact_at(&mut bytes, from)?;
        // The replacements keep the offsets.
        let text =
            String::from_iter(bytes.utf8_chunks().flat_map(|it| [it.valid(), &"???"[..it.invalid().len()]]));
        for error in target.logged_errors(&text) {
            if (start..start + PIECE).contains(&(from + error.span.start as u64)) {
                found(&text[error.span.clone()], from + error.span.end as u64, error);
            }
        }
    }
    Ok(())
}
