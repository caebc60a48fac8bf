//! What the threads of a simulated run have done, and where in their code.

use serde::{Deserialize, Serialize};

/// A place in a program.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Location {
    /// Empty for a function without a name.
    pub function: String,
    /// As the program knows it. Empty without debug information.
    pub file: String,
    pub line: Option<u32>,
    /// Whether `line` is only where the function begins.
    pub is_approximate: bool,
}

/// What an [`Action`] does, and what its `amount` and `text` are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verb {
    /// So many bytes, which begin with the text.
    #[default]
    Send,
    /// The same. No bytes are the end of the stream.
    Receive,
    Connect,
    /// The amount is the descriptor, if its thread has closed that number before and has not used it since.
    Close,
    /// A wait for one connection ends without data.
    TimeOut,
    /// Opens a file with `O_EXCL`, or fails to open one.
    Open,
    /// Opens a file with `O_TRUNC`.
    Create,
    /// So many bytes of a file. They are not quoted, because a program reads secrets that it never shows.
    Read,
    Write,
    Flush,
    /// The text is the new name.
    Rename,
    Remove,
    /// To so many bytes.
    Truncate,
    Log,
    /// Logs an exception or a panic. The stack is that of the exception.
    Exception,
    /// The fault `threads` holds the thread for so many nanoseconds.
    Stall,
    /// With this code.
    Exit,
    /// By the signal that the text names.
    Crash,
    /// For so many nanoseconds until now, in the call that the text names.
    Wait,
    /// Any other call that fails. The text is its name.
    Call,
}

/// One end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Socket {
    /// Its own host and that of its peer.
    pub hosts: [u8; 2],
    pub ports: [u16; 2],
}

impl Socket {
    pub fn other_end(self) -> Socket {
        Socket { hosts: [self.hosts[1], self.hosts[0]], ports: [self.ports[1], self.ports[0]] }
    }

    /// The end with the lower port is taken for the server's.
    pub fn serves(self) -> bool {
        self.ports[0] < self.ports[1]
    }
}

/// A system call, several of one kind in a row, or an interruption.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Action {
    /// Nanoseconds since the start of the simulation.
    pub at: u64,
    /// The index of a node, or 255 for the clients.
    pub host: u8,
    /// The id of its process, or 0 for squall's own.
    pub process: u32,
    /// Its thread or goroutine within that.
    pub task: u64,
    pub verb: Verb,
    pub socket: Option<Socket>,
    /// Relative to the node's data folder, if it is in there.
    pub file: String,
    pub amount: u64,
    /// Where a write begins, if its call says so.
    pub offset: Option<u64>,
    pub text: String,
    /// The name of the call's error.
    pub error: Option<String>,
    /// An index of [`Activity::stacks`].
    pub stack: usize,
}

/// All actions of a run, in order of time.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    pub actions: Vec<Action>,
    /// Each begins with its innermost frame, and lacks those of the language's runtime.
    pub stacks: Vec<Vec<Location>>,
}
