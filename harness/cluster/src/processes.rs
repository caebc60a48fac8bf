//! Faults on the single processes of a node. This is not part of the stable API.

use std::time::{Duration, Instant};

use crate::{Error, Exit, Node, Program};

/// A process with at most so many bytes of its own, such as a shell or `tee`, is not killed for memory beside a larger one.
pub const SMALL: u64 = 1 << 20;

/// A descendant of a program has died of an error of its own.
#[derive(Clone, Debug)]
pub struct ChildCrash {
    /// The name of its executable.
    pub name: String,
    /// Such as 11 for SIGSEGV.
    pub signal: i32,
    /// When it died.
    pub at: Instant,
}

/// A descendant of a program has ended with an error, or by a signal that is neither a crash nor a request to end.
#[derive(Clone, Debug)]
pub struct ChildFailure {
    /// The name of its executable.
    pub name: String,
    /// How it ended.
    pub exit: Exit,
    /// When it ended.
    pub at: Instant,
    /// What it was to its parent.
    pub kind: ChildKind,
    /// The process id of its program; 0 if it has none, or that is not known.
    pub program: u32,
    /// For how long that had run by then.
    pub program_age: Duration,
    /// How many equal failures it stands for.
    pub count: u64,
}

/// Tells the processes that may be needed from those whose failure may be an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum ChildKind {
    /// It has lived for a second, or nobody has waited for it.
    Worker,
    /// Any other that has executed a program.
    ShortCommand,
    /// A copy of its parent, such as a subshell.
    ShortCopy,
}

/// The exit that a status of `wait` stands for.
pub fn exit_of(status: i32) -> Exit {
    match status & 0x7f {
        0 => Exit::Code(status >> 8 & 0xff),
        signal => Exit::Signal(signal),
    }
}

/// `programs` are the process ids of the node's programs. Probes and test commands are not among their descendants.
pub trait Processes: Send + Sync {
    /// Kills one of the programs' descendants, which `choice` selects, and returns its name. `None` if none is worth killing.
    fn kill_child(&self, programs: &[u32], choice: u64) -> Result<Option<String>, Error>;

    /// The living descendants of a program, and their orphans, even after its end. Their numbers are for [`Processes::is_alive`], and never come to mean another process.
    fn descendants(&self, _program: u32) -> Result<Vec<u64>, Error> {
        Ok(Vec::new())
    }

    /// Whether one of those has not ended.
    fn is_alive(&self, _process: u64) -> Result<bool, Error> {
        Ok(false)
    }

    /// The first crash of each name and signal since the last call.
    fn take_crashes(&self) -> Result<Vec<ChildCrash>, Error> {
        Ok(Vec::new())
    }

    /// The latest other failure of each kind since the last call.
    fn take_failures(&self) -> Result<Vec<ChildFailure>, Error> {
        Ok(Vec::new())
    }

    /// Why some descendants could not be watched, if that has happened.
    fn why_ends_are_unseen(&self) -> Option<String> {
        None
    }

    /// The time until each of the node's TCP connections that waits after a timeout has tried again.
    fn backoff(&self, _programs: &[u32]) -> Result<Duration, Error> {
        Ok(Duration::ZERO)
    }

    /// Lets the programs and their descendants open only `room` more descriptors than they have.
    fn limit_descriptors(&self, programs: &[u32], room: u32) -> Result<(), Error>;

    /// Whether a limited process is seen to have run out of that `room`.
    fn lacks_descriptors(&self, room: u32) -> Result<bool, Error>;

    /// Takes those limits away.
    fn free_descriptors(&self, programs: &[u32]) -> Result<(), Error>;
}

/// [`Processes::backoff`] for the rows of `/proc/net/tcp`.
pub fn backoff_in(sockets: &str) -> Duration {
    sockets.lines().filter_map(retransmission).max().unwrap_or_default()
}

/// The same for a node whose processes are out of sight.
pub(crate) async fn backoff_by_command(node: &dyn Node) -> Result<Duration, Error> {
    // A kernel without IPv6 lacks the second table.
    let program = Program::new("wait for TCP", ["sh", "-c", "cat /proc/net/tcp*"]);
    let output = node.run(&program, Duration::from_secs(10)).await?;
    match output.exit {
        Exit::Code(0) => Ok(backoff_in(&String::from_utf8_lossy(&output.stdout))),
        exit => Err(Error::Unavailable(format!("`cat /proc/net/tcp` ended with {exit}"))),
    }
}

/// When the socket of such a row retransmits next, if it is open and has done so after a timeout.
fn retransmission(row: &str) -> Option<Duration> {
    let [_, _, _, "01" | "02" | "08", _, timer, count, ..] = Vec::from_iter(row.split_whitespace())[..]
    else {
        return None;
    };
    let hundredths = u64::from_str_radix(timer.strip_prefix("01:")?, 16).ok()?;
    (count != "00000000").then(|| Duration::from_millis(10 * hundredths))
}
