//! Operations, events, histories in memory, the run log, import and export.
//!
//! An operation is `{f, key, value}` with a compact generic [`Value`]; what `f` means is for a workload and
//! a model to say. A [`History`] keeps operations in columns and orders their events by rank, so that a
//! checker never looks at a clock. Everything that happened beside the operations (faults with their
//! evidence, phases, leaders, log lines) travels in the same [`Entry`] stream: the one event log of which
//! every report is a fold.
//!
//! Deliberately absent: any idea of a target, a model or a verdict.
//!
//! # Rules
//!
//! - The task that makes a call also reads the times of its start and end. If two times are equal, invocations come before
//!   completions.
//! - A process has one open operation at a time. After an `info` it never acts again: its connection is closed, and a new
//!   process takes its place.
//! - `fail` means that the operation certainly had no effect. Undocumented errors are `info`. A read may return `fail` for
//!   any error.
//! - An operation that was not sent because there was no connection is `fail`.
//! - A float is a marked `Value::Str` (`harness/history/src/float.rs`), because the released enum cannot gain a variant.
//! - A missing value is a state: a read that finds nothing is an observation. A comparison that did not match is `ok` with
//!   the reply `mismatch`.
//! - Other people's answers are read in three steps. `harness/history/src/import/answers` gives them one form.
//!   `harness/cli/src/check/answers` judges those that no model reads, and `check/doubts` refuses a verdict that another
//!   reading of an answer would change.
//! - A frame's watermark W in the log means that every event with time ≤ W is in this or an earlier frame. To guarantee
//!   this, the recorder reads W before it locks any lane, and reads an event's time while its lane is locked. Readers stop
//!   at the last watermark. So a log that is truncated at any byte never leads to a false violation.

mod accesses;
mod clues;
mod entry;
mod event;
pub mod export;
mod fields;
mod float;
mod growing;
mod guard;
mod history;
pub mod import;
pub mod internal;
mod json;
mod lines;
mod list;
mod names;
mod notation;
mod object;
mod pool;
mod reply;
pub mod runlog;
mod scan;
#[cfg(test)]
mod seeds;
mod seen;
mod talk;
#[doc(hidden)]
pub mod testing;
mod times;
mod value;

pub use accesses::{Access, AccessKind, Accesses};
pub use entry::{
    Entry, Fault, FaultPhase, NodeInfo, Note, Phase, ProcessInfo, RunHeader, SCHEMA_VERSION, Skipped,
};
pub use event::{Event, EventKind, Meta, ProcessId};
pub use history::{BadEvent, Builder, History, NEVER, Op, Order, Outcome, RawEvent, RawOperation};
pub use list::List;
pub use names::{plain_name, usual_name};
pub use seen::{MESSAGES_FILE, SeenMessage, read_messages, write_messages};
pub use talk::{Spoken, TALK_FILE, read_talk, write_talk};
pub use value::Value;
