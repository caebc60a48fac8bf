//! What functions are called: stores and languages have names of their own for them.

/// The functions that read a range of keys.
const SCANS: [&str; 6] = ["scan", "range", "range-scan", "get-range", "list-keys", "list-objects"];

/// The writes that answer the previous value.
const SWAPS: [&str; 3] = ["getset", "get-and-set", "get-and-put"];

/// The delete that answers the removed value.
pub(crate) const GETDEL: &str = TAKES[0];
/// All its names.
const TAKES: [&str; 3] = ["getdel", "get-and-delete", "get-and-remove"];

/// The writes that only fill a missing row.
const CONDITIONAL_PUTS: [&str; 5] = ["put-if-absent", "set-if-absent", "insert-if-absent", "setnx", "set-nx"];

/// The writes that only replace a row.
const UPDATES: [&str; 4] = ["put-if-present", "set-if-present", "setxx", "set-xx"];

/// Names here, and those that mean the same elsewhere.
const NAMES: [(&str, &[&str]); 13] = [
    ("read", &["get", "r", "load"]),
    (
        "write",
        &[
            "put", "set", "w", "store", SWAPS[0], SWAPS[1], SWAPS[2], UPDATES[0], UPDATES[1], UPDATES[2],
            UPDATES[3],
        ],
    ),
    ("cas", &["compare-and-set", "compare-and-swap", "compare-exchange", "compare-and-exchange"]),
    ("delete", &["del", "remove", "erase", TAKES[0], TAKES[1], TAKES[2]]),
    ("scan", &SCANS),
    ("reverse-scan", &["scan-reverse", "rscan", "reverse-range", "range-reverse"]),
    ("delete-range", &["range-delete", "remove-range", "del-range", "clear-range"]),
    ("acquire", &["lock", "try-lock"]),
    ("release", &["unlock"]),
    ("enqueue", &["push", "offer", "enq"]),
    ("dequeue", &["pop", "poll", "deq"]),
    ("increment", &["inc", "incr", "incrby"]),
    ("decrement", &["dec", "decr", "decrby"]),
];

/// `compareAndSet`, `COMPARE_AND_SET` and `compare-and-set` are one name.
pub fn plain_name(f: &str) -> String {
    let mut plain = String::with_capacity(f.len() + 4);
    let mut after_small = false;
    for c in f.chars() {
        if c.is_uppercase() && after_small {
            plain.push('-');
        }
        after_small = c.is_lowercase();
        if c == '_' { plain.push('-') } else { plain.extend(c.to_lowercase()) }
    }
    plain
}

/// The name here of what a [plain name](plain_name) means elsewhere, if it is known.
pub fn usual_name(plain: &str) -> Option<&'static str> {
    NAMES.iter().find(|(name, others)| *name == plain || others.contains(&plain)).map(|(name, _)| *name)
}

/// The same for a name in any spelling.
pub(crate) fn meant(f: &str) -> Option<&'static str> {
    usual_name(f).or_else(|| {
        let plain = plain_name(f);
        usual_name(&plain).or(CONDITIONAL_PUTS.contains(&&*plain).then_some("cas"))
    })
}

pub(crate) fn is_conditional_put(f: &str) -> bool {
    CONDITIONAL_PUTS.contains(&&*plain_name(f))
}

/// Whether a function is a write that only replaces a row.
pub fn is_update(f: &str) -> bool {
    UPDATES.contains(&&*plain_name(f))
}

/// Whether a function of a map is a delete that answers the removed value.
pub(crate) fn is_take(f: &str) -> bool {
    let plain = plain_name(f);
    plain == "pop" || TAKES.contains(&&*plain)
}

/// Whether a function of a map says if its key has a row.
pub(crate) fn is_exists(f: &str) -> bool {
    ["exists", "contains", "contains-key", "has", "has-key", "key-exists"].contains(&&*plain_name(f))
}

/// Whether a function acts on a range of keys, so that its pair is no `[key value]` tuple.
pub(crate) fn is_ranged(f: &str) -> bool {
    matches!(meant(f), Some("scan" | "reverse-scan" | "delete-range"))
}

/// Whether a function is a write that answers the previous value.
pub fn is_swap(f: &str) -> bool {
    SWAPS.contains(&&*plain_name(f))
}
