//! The commands that execute runs or check stored ones. Each turns flags into options, calls a library and prints.

mod analyze;
mod campaign;
mod conclude;
mod console;
mod display;
mod explain;
mod hunt;
mod levels;
mod preview;
mod replay;
mod search;
mod signals;

pub use analyze::analyze;
pub use campaign::run;
pub use hunt::hunt;
pub use replay::replay;
pub use search::shrink;

pub(crate) use campaign::run_campaign;
pub(crate) use console::Console;
pub(crate) use explain::{EXPLAIN, explain, explain_command};
pub(crate) use hunt::{harm_lines, hunt_with};
pub(crate) use replay::{replay_flags, replay_with};
pub(crate) use signals::{Endings, Signals, interruptible};
