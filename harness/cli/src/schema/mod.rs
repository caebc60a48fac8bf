//! JSON Schemas (draft-07) of what squall reads and writes.
//!
//! The history and client protocol schemas are files in `docs`. The others are generated from Rust types. Parsing does
//! not use the schemas, so that it can give better errors; tests check that both agree on keys, defaults and examples.

mod campaign;
mod documents;
mod operations;
mod options;
mod target;
mod tidy;

#[cfg(test)]
mod tests;

/// The schema of a line between the harness and a client program, as text.
pub const CLIENT: &str = include_str!("../../../../docs/schema/client-protocol.schema.json");

/// The schema of a line of a history in JSON lines, as text.
pub const HISTORY: &str = include_str!("../../../../docs/history.schema.json");

pub use campaign::campaign;
pub use documents::{check, run};
pub(crate) use operations::operations;
pub use target::target;
