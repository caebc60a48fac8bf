//! Observes the nodes during a run, and notes what they do: exits, logs, leaders, states, traffic and disk space.

pub(crate) mod commands;
pub(crate) mod crash_loops;
pub(crate) mod exits;
pub mod inside;
pub(crate) mod jobs;
pub(crate) mod last_words;
mod lives;
mod logged;
pub(crate) mod logscan;
pub(crate) mod longlogs;
pub(crate) mod monitor;
mod near_misses;
pub(crate) mod notes;
pub(crate) mod room;
pub(crate) mod survived;
pub(crate) mod test_links;
mod text_lines;
pub(crate) mod tolerated;
pub(crate) mod traffic;
pub(crate) mod twins;
