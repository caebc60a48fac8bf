//! Reads what a run has left in its folder. Nothing here starts a run.

pub(crate) mod logs;
pub(crate) mod siblings;
pub(crate) mod signature;
pub(crate) mod sometimes;
pub(crate) mod stored;
pub(crate) mod times;
