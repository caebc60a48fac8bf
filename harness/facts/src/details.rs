//! The parts of an anomaly's details, and of an injection's plan and evidence, that other crates than their writer read.

use serde_json::{Map, Value as Json};

use crate::notes::Unready;
use crate::record::records;

records! {
    /// Where and when an anomaly showed, and what its node said.
    Circumstances<'a> {
        node: Option<&'a str>,
        /// The time of a violated property, in nanoseconds.
        time: Option<u64>,
        /// The time of a crash or of a node's state.
        at_seconds: Option<f64>,
        /// The line of a log that shows a panic, and the complaint in it if the node broke its protocol.
        line: Option<&'a str>,
        complaint: Option<&'a str>,
        /// Set for a panic after which no program of its node ended, and for an exit that no panic of its node led to.
        stands_alone: Option<bool>,
        /// As in [`crate::notes::Panic`].
        exception: Option<&'a str>,
        function: Option<&'a str>,
        /// As in [`crate::notes::Property`].
        cases: Option<Vec<&'a str>>,
        /// The sentence that a program has ended, its name, and the last lines of its log.
        ended: Option<&'a str>,
        program: Option<&'a str>,
        log_end: Option<&'a str>,
        /// As in [`crate::notes::Recovered`].
        unready: Option<Vec<Unready<'a>>>,
        cause: Option<&'a str>,
    }

    /// What an injection was meant to do. Times count from the start of the main phase.
    Intent {
        plan: Map<String, Json>,
        /// The entry of the campaign that it comes from.
        origin: Json,
        planned_begin_nanos: Option<u64>,
        planned_end_nanos: Option<u64>,
    }

    /// What was measured at the end of an injection.
    Measured {
        links_cut: Option<u64>,
        packets_dropped: Option<u64>,
        /// Whether it cut only links that carried no messages.
        links_idle: Option<bool>,
        /// What a power loss has taken.
        discarded_bytes: Option<u64>,
        discarded_names: Option<u64>,
    }
}

/// The report of a panic or an exception in a program's output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoggedError {
    pub error: Uncaught,
    /// Its bytes in the output.
    pub span: std::ops::Range<usize>,
    pub ended: Victim,
}

/// What an error has ended, as far as its report tells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Victim {
    /// The program may have handled it.
    Nothing,
    /// A thread, a task, or a worker of `multiprocessing`.
    Thread,
    Process,
}

/// A panic or an exception.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uncaught {
    pub message: String,
    /// Whether it is about a connection or a timeout. Many programs leave those to their restart policy.
    pub is_outage: bool,
}

impl Uncaught {
    /// Whether a message begins with a class that means a bug in the code, whatever it quotes.
    pub fn names_bug(message: &str) -> bool {
        const BUGS: [&str; 9] = [
            "AttributeError",
            "EOFError: Ran out of input",
            "IndexError",
            "KeyError",
            "NameError",
            "ReferenceError",
            "TypeError",
            "UnboundLocalError",
            "java.lang.NullPointerException",
        ];
        BUGS.iter().any(|class| message.starts_with(class))
    }

    /// Whether it is about an early end of data, and names no connection. A file that was cut gives the same error.
    pub fn may_be_of_file(&self) -> bool {
        let message = self.message.to_lowercase();
        message.contains("eof")
            && !["connect", "socket", "peer", "client", "server", "tcp", "ssl", "tls"]
                .iter()
                .any(|it| message.contains(it))
    }

    /// Whether it has such a class or is a failed assertion, and is no outage.
    pub fn is_bug(&self) -> bool {
        let is_assertion = self.message.trim_start_matches("java.lang.").starts_with("AssertionError");
        !self.is_outage && (is_assertion || Uncaught::names_bug(&self.message))
    }
}
