//! The commands that execute runs or check stored ones. Each turns flags into options, calls a library and prints.

mod analyze;
mod campaign;
mod conclude;
mod console;
mod display;
mod preview;
mod search;
mod signals;

pub use analyze::analyze;
pub use campaign::run;
pub use search::{hunt, replay, shrink};

pub(crate) use campaign::run_campaign;
pub(crate) use console::Console;
pub(crate) use signals::{Endings, Signals, interruptible};
