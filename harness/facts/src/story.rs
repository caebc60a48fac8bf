//! The events of which a failure's story is made. `squall-reports` words them. Times are nanoseconds by the history's clock.

use serde::{Deserialize, Serialize};
use squall_history::Outcome;

use crate::activity::{Location, Verb};

/// How much an event deserves a place in a story, the most first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rank {
    /// A fault near the anomaly.
    Cause,
    /// What was lost or stuck, and the operations that show it.
    Evidence,
    /// What the nodes did about it.
    Reaction,
    LogLine,
    Context,
    /// More of a kind that is told already.
    Repetition,
    /// An earlier election, crash or hit of a failpoint.
    Earlier,
    /// A fault far from the anomaly.
    Distant,
}

/// Something that has happened on the way to a failure.
#[derive(Clone, Debug, PartialEq)]
pub enum Event {
    /// `ended` has its duration and its measured effect.
    Fault {
        kind: String,
        description: String,
        ended: Option<(u64, String)>,
        leader: Option<String>,
    },
    /// A turn of `rotate` or a hit of a failpoint, with the functions of its thread, the innermost first.
    Hit {
        description: String,
        was_leader: bool,
        backtrace: Vec<Location>,
    },
    /// A node shortens a file after its restart.
    Cut {
        file: String,
        size: u64,
        before: SizeBefore,
    },
    /// What a power loss did to some files, and to how many more.
    Loss {
        files: Vec<String>,
        more: u64,
        unflushed: Option<Unflushed>,
        caveat: Option<String>,
    },
    LostReply {
        client: String,
        request: String,
        reply: String,
        sent_again: Option<u64>,
    },
    /// The requests on one connection that concern a `value`.
    Requests {
        server: String,
        value: String,
        requests: Vec<Request>,
    },
    /// A kind of request that `usual.0` of the `usual.1` earlier operations had, and this one lacks.
    MissingRequest {
        example: String,
        hosts: [String; 2],
        operation: u32,
        value: String,
        usual: (usize, usize),
    },
    /// `remarks` are sentences about its messages.
    Operation {
        index: u32,
        process: u32,
        what: String,
        outcome: Outcome,
        end: u64,
        error: Option<String>,
        remarks: String,
    },
    /// The first operation that fails with an error.
    Refusal {
        index: u32,
        what: String,
        error: String,
    },
    /// What later reads have seen.
    Aftermath(String),
    /// Each line says whether all `passing_runs` lack it.
    Logged {
        lines: Vec<(String, bool)>,
        passing_runs: u32,
    },
    Elected,
    Crash {
        description: String,
        last_line: Option<String>,
    },
    /// A call that never returns, and does in all `passing_runs`.
    Blocked {
        program: String,
        call: String,
        peer: Option<(String, u16)>,
        waited: u64,
        passing_runs: u32,
        backtrace: Vec<Location>,
    },
    /// So many threads or goroutines wait at one place until the run ends.
    Stuck {
        call: String,
        count: u64,
        timeout: Option<u64>,
        waited: u64,
        backtrace: Vec<Location>,
    },
    /// What a node does in one go. `more` of its calls are left out.
    Calls {
        operation: Option<u32>,
        /// Whether the operation has ended by the first call, and by the last.
        is_after: [bool; 2],
        calls: Vec<Call>,
        more: u64,
        link: Option<Link>,
    },
    /// What a node does during an operation in the passing twin, and not here.
    OnlyInTwin {
        operation: u32,
        calls: Vec<Call>,
    },
    /// A call of the twin with an operation's `value`. No call like it has that value here.
    NeverWith {
        operation: u32,
        value: String,
        call: Call,
    },
    /// A call that its node never makes again, and that the twin makes so many more times.
    NeverAgain {
        call: Call,
        in_twin: u64,
    },
}

/// What connects calls with one of the anomaly's operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Link {
    Thread(u32),
    Key(u32),
    Connection(u32),
}

/// The size of a file before its node cut it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum SizeBefore {
    LeftByPowerLoss(u64),
    Written { size: u64, at: u64 },
}

/// A file whose data was not flushed for a time, in which so many writes were confirmed.
#[derive(Clone, Debug, PartialEq)]
pub struct Unflushed {
    pub file: String,
    pub since: u64,
    pub confirmed: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Request {
    pub text: String,
    pub is_lost: bool,
    pub reply_has_value: bool,
    pub is_reply_lost: bool,
}

/// An [`Action`](crate::activity::Action) as a story tells it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Call {
    pub at_nanos: u64,
    pub verb: Verb,
    /// The other end of its connection, and whether that has made it.
    pub peer: Option<String>,
    pub serves: bool,
    pub file: String,
    pub amount: u64,
    pub offset: Option<u64>,
    pub text: String,
    /// If it stands for several reads in a row: their files, or their data.
    pub parts: Vec<String>,
    pub error: Option<String>,
    /// The innermost first.
    pub locations: Vec<Location>,
    /// Whether the passing twin has no call like it.
    pub only_here: bool,
    pub remark: Option<Remark>,
}

/// What other calls show about one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Remark {
    NeverRead,
    ReadAt(u64),
    /// The connection has no data after this request.
    NeverAnswered,
    /// A stream ends after so many of the bytes that were sent.
    EndsEarly(u64, u64),
    /// It is the reply to this earlier request.
    ReplyTo(String),
    /// It repeats a request, with other values of these headers.
    Repeats(Vec<String>),
    /// Other threads work on these operations during a stall.
    Meanwhile(Vec<u32>),
    /// Its connection is never used again, nor closed. The same follows so many calls of its kind.
    Abandoned(u64),
    /// A number that only rises in the twin does not exceed that of an earlier call.
    GoesBack {
        number: String,
        earlier: String,
        at_nanos: u64,
    },
}
