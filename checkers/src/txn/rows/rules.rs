//! What a consistency model asks of an order of snapshots and commits.

/// When a transaction reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// At its commit.
    Serial,
    /// From one snapshot, after which nobody else commits a key that it writes.
    Snapshot,
    /// From one snapshot.
    Prefix,
    /// From a new snapshot in each step.
    Statements,
}

/// Which reads see the latest version. The others see any that was committed before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fresh {
    All,
    /// All but those of rows that a predicate did not return.
    Items,
    Nothing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Rules {
    pub(super) shape: Shape,
    pub(super) fresh: Fresh,
    /// Whether the order follows each process.
    pub(super) sessions: bool,
    /// Whether it follows real time.
    pub(super) realtime: bool,
}

impl Rules {
    pub const LINEARIZABLE: Rules = Rules::new(Shape::Serial, false, true);
    pub(super) const READ_COMMITTED: Rules =
        Rules { fresh: Fresh::Nothing, ..Rules::unordered(Shape::Serial) };
    pub(super) const REPEATABLE_READ: Rules =
        Rules { fresh: Fresh::Items, ..Rules::unordered(Shape::Serial) };

    pub const fn new(shape: Shape, sessions: bool, realtime: bool) -> Rules {
        Rules { shape, fresh: Fresh::All, sessions, realtime }
    }

    pub(super) const fn unordered(shape: Shape) -> Rules {
        Rules::new(shape, false, false)
    }

    /// The rules that define a model, if there are any.
    pub(super) fn of(model: &str) -> Option<Rules> {
        Some(match model {
            "read-committed" => Rules::READ_COMMITTED,
            "repeatable-read" => Rules::REPEATABLE_READ,
            "monotonic-snapshot-read" => Rules::unordered(Shape::Statements),
            "prefix" => Rules::unordered(Shape::Prefix),
            "snapshot-isolation" => Rules::unordered(Shape::Snapshot),
            "strong-session-snapshot-isolation" => Rules::new(Shape::Snapshot, true, false),
            "strong-snapshot-isolation" => Rules::new(Shape::Snapshot, true, true),
            "serializable" => Rules::unordered(Shape::Serial),
            "strong-session-serializable" | "sequential" => Rules::new(Shape::Serial, true, false),
            "strict-serializable" | "linearizable" => Rules::new(Shape::Serial, true, true),
            _ => return None,
        })
    }

    /// Rules that prove a model which they do not define. SQL's read committed keeps them.
    pub(super) fn proving(model: &str) -> Option<Rules> {
        Some(match model {
            "monotonic-atomic-view" => Rules::unordered(Shape::Statements),
            "strong-session-read-committed" => Rules::new(Shape::Statements, true, false),
            "strong-read-committed" => Rules::new(Shape::Statements, true, true),
            _ => return None,
        })
    }
}
