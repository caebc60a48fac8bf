//! Finds the JavaScript behind the asynchronous calls of Node.js.
//!
//! Its client of HTTP sends, and its pool of threads works on files, after the user's function has returned. But while that function
//! asks for the work, Node.js reads the clock or wakes a thread, and those calls have its stack. A place is given only if all who
//! may have asked agree on it.

use std::collections::BTreeMap;

use squall_facts::activity::{Action, Location, Socket, Verb};
use squall_kernel::{Call, numbers as nr};

/// How the names of Node's modules begin.
const HTTP: [&str; 2] = ["node:_http_agent", "node:internal/deps/undici"];
const FILES: [&str; 2] = ["node:fs", "node:internal/fs/"];
/// Work begins within so many nanoseconds.
const SOON: u64 = 2_000_000;

type Stack = Vec<Location>;

/// The work that one process has been asked for.
#[derive(Debug, Default)]
pub(super) struct Deferred {
    requests: Vec<(u64, Stack)>,
    /// Whether one of the `requests` is under way, so that the next replaces them.
    is_sent: bool,
    connecting: BTreeMap<Socket, Stack>,
    /// The jobs for the pool that no call has followed yet.
    jobs: Vec<(u64, Stack)>,
    /// Who has opened each descriptor. `writeFile` goes on without the user's code.
    opened: BTreeMap<u64, Stack>,
}

impl Deferred {
    /// The main thread makes a call with this stack, through these modules of Node.js.
    pub fn ask(&mut self, call: &Call, now: u64, (stack, modules): (Stack, Vec<String>)) {
        let is_in = |names: &[&str]| modules.iter().any(|it| names.iter().any(|name| it.starts_with(name)));
        if is_in(&HTTP) && !stack.is_empty() {
            self.requests.retain(|(at, _)| !self.is_sent && now < at + SOON);
            self.requests.push((now, stack));
            self.is_sent = false;
        } else if is_in(&FILES) && call.number == nr::FUTEX {
            self.jobs.push((now, stack));
        }
    }

    /// The place of the main thread's action, if that sends a request.
    pub fn request(&mut self, action: &Action, now: u64) -> Option<Stack> {
        let socket =
            action.socket.filter(|it| !it.serves() && matches!(action.verb, Verb::Connect | Verb::Send))?;
        if let stack @ Some(_) = self.connecting.remove(&socket) {
            return stack;
        }
        let stack = common(self.requests.iter().filter(|(at, _)| now < at + SOON).map(|(_, it)| it));
        self.connecting.extend((action.verb == Verb::Connect).then(|| (socket, stack.clone())));
        self.is_sent = true;
        Some(stack)
    }

    /// The place of another thread's call on a file. Each one must be shown, since it ends a job.
    pub fn job(&mut self, call: &Call, result: i64, began: u64) -> Stack {
        let stack =
            common(self.jobs.iter().filter(|(at, _)| (*at..at + SOON).contains(&began)).map(|(_, it)| it));
        self.jobs.retain(|(at, _)| *at > began);
        match call.number {
            nr::OPEN | nr::OPENAT if result >= 0 => drop(self.opened.insert(result as u64, stack.clone())),
            nr::CLOSE => drop(self.opened.remove(&call.args[0])),
            _ if stack.is_empty() => return self.opened.get(&call.args[0]).cloned().unwrap_or_default(),
            _ => {}
        }
        stack
    }
}

/// The innermost frames that all have.
fn common<'a>(mut all: impl Iterator<Item = &'a Stack>) -> Stack {
    let mut shared = all.next().cloned().unwrap_or_default();
    for other in all {
        shared.truncate(shared.iter().zip(other).take_while(|(a, b)| a == b).count());
    }
    shared
}
