//! Every state in which a crash can leave the files of one command.
//!
//! - `image` is a data folder in memory, and `tape` the changes that a command has made to it, as `recorder` sees them.
//! - `cut` says which of those changes a crash has left, and builds that folder. `patterns` lists the cuts worth trying.
//! - `search` puts them in order, and leads the engine through them.
//! - `controls`, `output` and `outside` notice a test that proves less than it seems to.
//!
//! # Who does what
//!
//! The engine only runs the two commands and logs their results (`targets/src/declared/commands/crashes.rs`). The outer
//! squall does the rest, because it sees each call and has the real files (`harness/simulated/src/crash`): it records a tape
//! of changes, lists states, writes one after the other into the data directory, and tells the engine what to run next. Each
//! tape is compared with the real folder at its end. No snapshot is taken during a search. `harness/cluster/src/journals.rs`
//! decides which flush saves names, here and for the power losses of both providers.

mod controls;
mod cut;
mod image;
mod output;
mod outside;
mod patterns;
mod recorder;
mod search;
mod tape;
#[cfg(test)]
mod tests;

pub(crate) use recorder::Recorder;
pub(crate) use search::Explorer;
