//! Clients in any language: a program that is spoken to in JSON lines over its standard input and output.
//!
//! The protocol is documented for people in `docs/client-protocol.md`, with a JSON Schema beside it; this is the
//! harness's side. One program a node serves many processes, told apart by number, or (`per_process`) each
//! process has a program of its own. Nothing here knows what is on the other end of the client.
//!
//! Invariants: each request has one response. An unanswered operation is `info` (`fail` for a read), and one
//! that was never sent is `fail`. A program that sends an unsolicited or malformed response is killed, and
//! [`Program::trouble`] gives the reason.

mod client;
#[cfg(any(test, fuzzing))]
pub mod fuzz;
mod host;
mod log;
mod message;
mod packages;
mod program;
mod unbound;

pub use client::ExternalClient;
pub(crate) use host::temporary_paths;
pub use host::{Host, Spec};
pub(crate) use message::{Assertion, OwnWorkload, Question, hello_line};
pub use message::{Hello, NodeHello, Open};
#[doc(hidden)]
pub use packages::{package_for, write_project};
pub(crate) use program::{Greeting, Reply, Report};
pub use program::{Program, Trouble};
pub(crate) use unbound::UnboundTraffic;

/// The version of the protocol that is spoken here.
pub const PROTOCOL: u32 = 1;

#[cfg(test)]
mod tests;
