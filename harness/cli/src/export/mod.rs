//! `squall export`: a run's history in the forms that other tools read. The forms are `squall_history::export`'s.

mod command;
mod unpack;

#[cfg(test)]
mod tests;

pub(crate) use command::export_renaming;
pub use command::{To, export};
