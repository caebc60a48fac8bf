//! What the functions of a history are called: stores and languages have names of their own for them.

use squall_checkers::models::ModelName;
use squall_history::{History, Op, Value, plain_name, usual_name};

/// Those of registers.
pub(crate) const REGISTER: &[&str] = &["read", "write", "cas"];
/// Function names in transactional histories, including the single operations beside transactions.
pub(crate) const TRANSACTIONS: &[&str] =
    &["txn", "read", "write", "cas", "append", "delete", "delete-range", "scan"];
/// Those of locks.
pub(crate) const LOCK: &[&str] = &["acquire", "release"];

/// What a model has.
pub(crate) fn of_model(model: ModelName) -> &'static [&'static str] {
    match model {
        ModelName::Register | ModelName::CasRegister | ModelName::VersionedRegister => REGISTER,
        ModelName::MultiRegister => &["txn"],
        ModelName::Mutex | ModelName::OwnerMutex | ModelName::FencedMutex | ModelName::Semaphore => LOCK,
        ModelName::Set => &["add", "remove", "read"],
        ModelName::FifoQueue | ModelName::UnorderedQueue | ModelName::PriorityQueue => {
            &["enqueue", "dequeue", "drain"]
        }
        ModelName::Stack => &["push", "pop"],
        ModelName::Counter => &["add", "increment", "decrement", "add-and-get", "read"],
        ModelName::KvAppend => &["put", "append", "get"],
    }
}

/// Whether an operation is a delete that says what it has found.
pub(crate) fn tells_of_rows(op: &Op<'_>) -> bool {
    matches!(op.output, Value::Bool(false) | Value::Map(_) | Value::List(_))
        && op.output != op.input
        && usual_name(&plain_name(op.f)).is_some_and(|f| f.starts_with("delete"))
}

/// Gives functions the names that `known` has for them. Gives what people should know of it.
pub(crate) fn settle(history: &mut History, known: &[&'static str]) -> Vec<String> {
    let written: Vec<String> = history.functions().iter().map(|f| f.to_string()).collect();
    let is_of_registers = known.starts_with(REGISTER);
    // An answer that says what there was to delete is a read, which `ordered-map` checks.
    let is_blind = |op: &Op<'_>| op.input.is_nil() && matches!(op.output, Value::Nil | Value::Bool(true));
    let meant = |f: &str| {
        let plain = plain_name(f);
        let name = match known.iter().copied().find(|name| *name == plain).or_else(|| usual_name(&plain))? {
            // Jepsen's tests of several keys name a transaction after what it does.
            "read" | "write" if known == ["txn"] => "txn",
            "write" if known.contains(&"put") => "put",
            "read" if known.contains(&"get") => "get",
            "delete" if is_of_registers && history.ops().all(|op| op.f != f || is_blind(&op)) => "write",
            name => name,
        };
        (known.contains(&name) && !known.contains(&f)).then_some(name)
    };
    let renamed: Vec<(&String, &str)> = written.iter().filter_map(|f| Some((f, meant(f)?))).collect();
    for (from, to) in &renamed {
        history.rename_function(from, to);
    }
    let of_nil = |from: &str, to| {
        if to == "write" && usual_name(&plain_name(from)) == Some("delete") { " of null" } else { "" }
    };
    renamed.iter().map(|(from, to)| format!("`{from}` is read as `{to}`{}", of_nil(from, *to))).collect()
}
