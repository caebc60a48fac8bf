//! Every state in which a crash can leave the files of one command.
//!
//! - `image` is a data folder in memory, and `tape` the changes that a command has made to it, as `recorder` sees them.
//! - `cut` says which of those changes a crash has left, and builds that folder. `patterns` lists the cuts worth trying.
//! - `search` puts them in order, and leads the engine through them.
//! - `controls`, `output` and `outside` notice a test that proves less than it seems to.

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
