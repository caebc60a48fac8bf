//! The interleavings. Every round begins with the rows 1 and 2, which have the values 10 and 20.

use squall_history::Value;

use self::Act::{Abort, All, Get, Lock, Multiples, Put, Wait};
use crate::predicates::select;

/// The time between two turns, in milliseconds.
pub(super) const TURN: i64 = 40;
/// The keys of a round begin at a multiple of this.
pub(super) const KEYS: i64 = 8;

#[derive(Clone, Copy, Debug)]
pub(super) enum Act {
    /// Pauses for this many turns.
    Wait(i64),
    Get(i64),
    Put(i64, i64),
    /// Selects all rows of the round, or those whose value is a multiple of this.
    All,
    Multiples(i64),
    /// Later selections lock their rows, as those of `UPDATE` and `DELETE` do.
    Lock,
    Abort,
}

pub(super) struct Script {
    pub anomaly: &'static str,
    /// Whether it tries the anomaly of the script before it, with a predicate that writes.
    pub writes: bool,
    /// A model that the transactions violate only by this anomaly.
    pub model: &'static str,
    pub transactions: &'static [&'static [Act]],
}

pub(super) const INSERT: &[Act] = &[Put(1, 10), Put(2, 20)];
pub(super) const READ_BACK: &[Act] = &[All];

const fn script(
    anomaly: &'static str,
    model: &'static str,
    transactions: &'static [&'static [Act]],
) -> Script {
    Script { anomaly, writes: false, model, transactions }
}

const SERIAL: &str = "serializable";
const COMMITTED: &str = "read-committed";

pub(super) const SCRIPTS: [Script; 12] = [
    script(
        "G0",
        SERIAL,
        &[&[Put(1, 11), Wait(3), Put(2, 21), Wait(1)], &[Wait(1), Put(1, 12), Wait(1), Put(2, 22), Wait(3)]],
    ),
    script("G1a", COMMITTED, &[&[Put(1, 101), Wait(2), Abort], &[Wait(1), All, Wait(2), All]]),
    script("G1b", COMMITTED, &[&[Put(1, 101), Wait(2), Put(1, 11), Wait(1)], &[Wait(1), All, Wait(3), All]]),
    script(
        "G1c",
        COMMITTED,
        &[&[Put(1, 11), Wait(2), Get(2), Wait(2)], &[Wait(1), Put(2, 22), Wait(2), Get(1), Wait(2)]],
    ),
    script(
        "OTV",
        "monotonic-snapshot-read",
        &[
            &[Put(1, 11), Put(2, 19), Wait(2)],
            &[Wait(1), Put(1, 12), Wait(3), Put(2, 18), Wait(2)],
            &[Wait(3), All, Wait(3), All, Wait(2), All],
        ],
    ),
    script("PMP", SERIAL, &[&[Multiples(30), Wait(2), Multiples(3)], &[Wait(1), Put(3, 30)]]),
    Script {
        writes: true,
        ..script(
            "PMP",
            SERIAL,
            &[&[Put(1, 20), Put(2, 30), Wait(3)], &[Wait(1), Multiples(20), Wait(1), Lock, Multiples(20)]],
        )
    },
    script(
        "P4",
        SERIAL,
        &[&[Get(1), Wait(2), Put(1, 11), Wait(2)], &[Wait(1), Get(1), Wait(2), Put(1, 12), Wait(2)]],
    ),
    script("G-single", SERIAL, &[&[Get(1), Wait(2), Get(2)], &[Wait(1), Put(1, 12), Put(2, 18)]]),
    Script {
        writes: true,
        ..script(
            "G-single",
            SERIAL,
            &[&[Get(1), Wait(2), Lock, Multiples(20)], &[Wait(1), Put(1, 12), Put(2, 18)]],
        )
    },
    script(
        "G2-item",
        SERIAL,
        &[
            &[Get(1), Get(2), Wait(2), Put(1, 11), Wait(2)],
            &[Wait(1), Get(1), Get(2), Wait(2), Put(2, 21), Wait(2)],
        ],
    ),
    script(
        "G2",
        SERIAL,
        &[
            &[Multiples(3), Wait(2), Put(3, 30), Wait(2)],
            &[Wait(1), Multiples(3), Wait(2), Put(4, 42), Wait(2)],
        ],
    ),
];

/// A transaction of this round as its client gets it.
pub(super) fn steps(acts: &[Act], round: u64) -> Value {
    let first = KEYS * round as i64;
    let step = |f: &str, key: Value, value: Value| Value::list([f.into(), key, value]);
    let written = |act: &Act| match *act {
        Wait(turns) => step("sleep", (turns * TURN).into(), Value::Nil),
        Get(row) => step("r", (first + row).into(), Value::Nil),
        Put(row, value) => step("w", (first + row).into(), value.into()),
        All => select((first, first + KEYS), 1, 0),
        Multiples(factor) => select((first, first + KEYS), factor, 0),
        Lock => step("lock", Value::Nil, Value::Nil),
        Abort => step("abort", Value::Nil, Value::Nil),
    };
    Value::list(acts.iter().map(written).collect::<Vec<_>>())
}
