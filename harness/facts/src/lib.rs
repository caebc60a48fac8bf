//! What squall's crates tell each other about a run, as types. This crate is internal.
//!
//! The run log and the released types carry maps of JSON and sentences. Those are views: a crate writes and reads them through
//! the types here, so that a key is spelt once, and rewording a message changes no decision.

pub mod activity;
mod colours;
pub mod details;
pub mod faults;
pub mod notes;
pub mod panics;
mod quotes;
mod reasons;
mod record;
pub mod story;
mod wordings;

pub use colours::without_colours;
pub use quotes::{first_chars, first_words};
pub use reasons::{Reason, UNTESTED, Warning};
pub use record::Fields;
pub use wordings::Wordings;
