//! Steps shared by all recipes: read keys, then write if their versions are unchanged.

use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::{Change, Guarded, Held};

/// Fails an invalid operation without sending it.
pub(super) fn not_asked(why: impl Into<String>) -> Completion {
    Completion::fail("not-asked", why)
}

/// Writes `changes` if no key in `seen` has changed, and completes with `answer`.
pub(super) async fn commit(
    store: &mut dyn Guarded,
    op: &Operation,
    seen: &[(String, Held)],
    changes: &[Change],
    answer: impl Into<Value> + Send,
) -> Result<Completion, Completion> {
    let guards: Vec<_> = seen.iter().map(|(key, held)| (key.clone(), held.version)).collect();
    match store.commit(op, &guards, changes).await? {
        Some(version) => Ok(Completion::ok_at(answer, version)),
        None => Err(Completion::fail("guard", "a key was changed concurrently: nothing was written")),
    }
}

/// Reads keys in preparation for a write. Returns each key with its state.
pub(super) async fn look(
    store: &mut dyn Guarded,
    keys: Vec<String>,
) -> Result<Vec<(String, Held)>, Completion> {
    let (held, _) = store.look(&keys, false).await?;
    Ok(keys.into_iter().zip(held).collect())
}
