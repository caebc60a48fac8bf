//! Bounds of what campaigns, flags and the schema accept.

/// The maximum number of nodes. More would overload one machine.
pub const MAX_NODES: i64 = 99;
/// The maximum number of repeats. A larger number is probably a typo.
pub const MAX_REPEAT: i64 = 100_000;
