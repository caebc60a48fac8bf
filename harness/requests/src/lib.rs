//! Decodes the requests on TCP connections, and applies faults to them. This crate is internal.
//!
//! A provider cuts each connection in two, and [`relay`] joins the halves again. `opening` deals with TLS, a `session` follows
//! the bytes with the decoder of their protocol, and the [`Board`] says which requests get a fault.
//!
//! # Rules
//!
//! - A connection that no fault has touched carries exactly the bytes that were sent.
//! - What a decoder does not understand passes through, and the board keeps the reason.
//! - An error never lies. A database that reports one has really aborted the statement or the transaction, because it was
//!   sent something else that fails. After it has acted, only an error that leaves the outcome open is given.
//! - Sessions do no I/O, so they can be fuzzed.

mod board;
mod certificates;
mod errors;
mod http2;
mod opening;
mod ordered;
mod outbox;
mod protocols;
mod reader;
mod relay;
mod repetition;
mod request;
mod rule;
mod session;
#[cfg(test)]
mod tests;
mod tls;

pub use board::{Board, Ends, Opaque, Outcome, Seen, Survey};
pub use certificates::validity;
pub use errors::ErrorReply;
pub use reader::Reader;
pub use relay::{Dial, Surroundings, relay};
pub use request::{Kind, Protocol};
pub use rule::{Filter, Harm, Pick, Rule, When};
pub use session::exercise;
pub use tls::KeyFiles;
