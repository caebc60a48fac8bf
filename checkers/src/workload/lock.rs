//! Checks mutual exclusion and fencing of locks from the clients' point of view.
//!
//! Functions: `acquire` → `[token, lease]` (`fail` if the lock is busy), `release`, `renew` (shows only that
//! the process still believes it holds the lock), and on a fenced resource `write` → `[token, before]` or
//! `"refused"`, where `before` is the previous write's token.
//!
//! [`Exclusion`] is complete for a lock without a fence: a process holds from the answer of its acquire until
//! it begins to release, or as long as it showed that it believed so; acquires and releases have a legal order
//! exactly if no two such spans overlap. [`Fencing`] is complete for a fenced resource: operations must fit into
//! the order of their tokens, and as that is a total preorder it is enough to compare pairs.
//!
//! Both also check that leases never expire early, regardless of faults: see [`leases`].

use std::collections::BTreeMap;

use serde_json::json;
use squall_history::{History, Op, Outcome, ProcessId, Value};

use super::findings::{Cover, Findings, judge, of_key};
use super::leases;
use super::reading::{Expected, Object, Reader, answer, in_time, number_or_nil};
use super::report::{brief, seconds};
use crate::{Budget, Check, Verdict};

const FUNCTIONS: &[&str] = &["acquire", "release", "renew", "write"];

/// No two processes hold one lock at a time.
#[derive(Clone, Copy, Debug, Default)]
pub struct Exclusion;

#[derive(Clone, Copy)]
enum LockCall {
    /// An acquire that succeeded. `leased`: the lock can expire.
    Acquire {
        leased: bool,
    },
    Release,
    /// A renewal or a write, which shows that the process believed it held the lock.
    Use,
}

fn call(op: &Op<'_>) -> Result<Option<LockCall>, Expected> {
    match op.f {
        "acquire" => {
            answer(op, "nothing, a token or [token, lease]; an acquire of a busy lock is `fail`", |said| {
                let is_yes =
                    |text: &str| ["ok", "acquired", "success", "true"].contains(&&*text.to_lowercase());
                let is_clear =
                    said == op.input || (said.as_str().is_none_or(is_yes) && said.as_bool() != Some(false));
                is_clear.then(|| LockCall::Acquire {
                    leased: op.input.as_int().is_some() || said.as_pair().is_some(),
                })
            })
        }
        "release" => Ok(Some(LockCall::Release)),
        _ => Ok(Some(LockCall::Use)),
    }
}

/// An interval in which a process believed it held a lock. Both ends are (rank, nanoseconds).
#[derive(Clone, Copy, Debug)]
struct Hold {
    acquire: u32,
    process: ProcessId,
    from: (u32, u64),
    until: (u32, u64),
    // The last operation that shows that the process believed it held the lock.
    last: u32,
    // Whether nothing ends it: it has neither a release nor a lease.
    endless: bool,
}

/// The holds of a lock, in the order in which they began.
fn holds(history: &History, lock: &Object<'_, LockCall>) -> Vec<Hold> {
    let mut open: BTreeMap<ProcessId, Hold> = BTreeMap::new();
    let mut done = Vec::new();
    for call in &lock.calls {
        let (op, process) = (history.op(call.index as usize), call.process);
        if let LockCall::Acquire { leased } = call.what {
            let from = (op.completed, op.end);
            let hold =
                Hold { acquire: op.index, process, from, until: from, last: op.index, endless: !leased };
            // A new acquire by the same process closes its previous hold.
            done.extend(open.insert(process, hold));
        } else if let Some(hold) = open.get_mut(&process) {
            (hold.until, hold.last, hold.endless) = ((op.invoked, op.start), op.index, false);
            if let LockCall::Release = call.what {
                done.extend(open.remove(&process));
            }
        }
    }
    done.extend(open.into_values());
    done.sort_unstable_by_key(|hold| hold.from);
    done
}

impl Check for Exclusion {
    fn name(&self) -> &str {
        "exclusion"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        judge("exclusion", "no lock was acquired", |found| {
            let (mut count, mut longest) = (0, 0u64);
            for lock in (Reader { history, budget, functions: FUNCTIONS }).by_key(call)? {
                let holds = holds(history, &lock);
                count += holds.len();
                // Of all earlier holds, the one that ends last.
                let mut before: Option<Hold> = None;
                for hold in &holds {
                    in_time(budget)?;
                    // With coarse times a release may overlap its own acquire, and then the whole hold may have come first.
                    if let Some(other) = before.filter(|b| hold.from.0 < b.until.0 && b.from.0 < hold.until.0)
                    {
                        longest = longest.max(other.until.1.min(hold.until.1).saturating_sub(hold.from.1));
                        found.add("two-holders", || two_holders(lock.key, &other, hold));
                    }
                    before = before.filter(|b| b.until >= hold.until).or(Some(*hold));
                }
                if let Some([a, b]) =
                    holds.windows(2).find(|two| two[0].endless && two[0].process != two[1].process)
                {
                    found.undecided(|| {
                        format!(
                            "#{} acquired the lock{} that #{} had acquired and never released, and the history \
                             names no lease; for a lock that cannot expire, use the model `mutex`",
                            b.acquire,
                            of_key(lock.key),
                            a.acquire
                        )
                    });
                }
                found.key(lock.key, Cover::of(!holds.is_empty(), false));
            }
            found.extend(leases::cut_short("exclusion", history));
            let released = || history.ops().filter(|op| op.f == "release" && op.outcome == Outcome::Ok);
            found.figure("hold_count", count);
            found.figure("release_count", released().count());
            found.figure("lost_count", released().filter(|op| op.output.as_str() == Some("lost")).count());
            found.figure("overlap_count", found.count("two-holders"));
            found.figure("longest_overlap_seconds", json!(seconds(longest)));
            Ok(())
        })
    }
}

/// "the lock 7", or "the lock" in a history without keys.
fn the_lock(key: &Value) -> String {
    if key.is_nil() { "the lock".to_owned() } else { format!("the lock {}", brief(key)) }
}

fn two_holders(key: &Value, a: &Hold, b: &Hold) -> (String, Vec<u32>) {
    let lock = the_lock(key);
    let text = format!(
        "Process {} held {lock} from #{} ({:.3} s) until at least #{} ({:.3} s); process {} \
         acquired it in #{} at {:.3} s, in between. No store can prevent this if a holder is cut off or \
         paused for longer than its lease: `{{lock: {{fenced: true}}}}` tests what a store can promise.",
        a.process,
        a.acquire,
        seconds(a.from.1),
        a.last,
        seconds(a.until.1),
        b.process,
        b.acquire,
        seconds(b.from.1)
    );
    (text, vec![a.acquire, a.last, b.acquire])
}

/// Tokens only grow, and a resource lets nobody write with a token older than one that was given out.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fencing;

/// An `ok` acquire or write that went through.
#[derive(Clone, Copy, Debug)]
struct Use {
    token: i64,
    index: u32,
    process: ProcessId,
    invoked: u32,
    completed: u32,
    // For a write: the previous write's token. `None` for an acquire.
    before: Option<Option<i64>>,
}

/// Reads an operation on a fenced lock. Only acquires and writes that went through are uses.
fn usage(op: &Op<'_>) -> Result<Option<Use>, Expected> {
    let used = |token, before| Use {
        token,
        index: op.index,
        process: op.process,
        invoked: op.invoked,
        completed: op.completed,
        before,
    };
    match op.f {
        "acquire" => answer(op, "[token, lease], with a whole number as token", |said| {
            Some(used(said.as_pair().map_or(said, |(token, _)| token).as_int()?, None))
        }),
        "write" if matches!(op.output.as_str(), Some("refused" | "lost")) => Ok(None),
        "write" => answer(op, r#"[its token, the token of the write before], or "refused""#, |said| {
            let (token, before) = said.as_pair()?;
            let token =
                token.as_int().filter(|token| op.input.as_int().is_none_or(|asked| asked == *token))?;
            Some(used(token, Some(number_or_nil(before)?)))
        }),
        _ => Ok(None),
    }
}

impl Check for Fencing {
    fn name(&self) -> &str {
        "fencing"
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        judge("fencing", "nothing was written under a lock", |found| {
            let (mut acquires, mut writes) = (0, 0);
            for lock in (Reader { history, budget, functions: FUNCTIONS }).by_key(usage)? {
                in_time(budget)?;
                let uses: Vec<Use> = lock.calls.iter().map(|call| call.what).collect();
                let written = uses.iter().filter(|used| used.before.is_some()).count();
                (acquires, writes) = (acquires + uses.len() - written, writes + written);
                given_twice(lock.key, &uses, found);
                out_of_order(lock.key, &uses, found);
                went_back(lock.key, &uses, found);
                found.key(lock.key, Cover::of(written > 0, false));
            }
            found.extend(leases::cut_short("fencing", history));
            let refused = history.ops().filter(|op| op.f == "write" && op.output.as_str() == Some("refused"));
            found.figure("acquire_count", acquires);
            found.figure("write_count", writes);
            found.figure("refused_count", refused.count());
            found.figure("error_count", found.total());
            Ok(())
        })
    }
}

fn given_twice(key: &Value, uses: &[Use], found: &mut Findings) {
    let mut holder: BTreeMap<i64, &Use> = BTreeMap::new();
    for used in uses.iter().filter(|u| u.before.is_none()) {
        if let Some(first) = holder.insert(used.token, used) {
            found.add("token-given-twice", || {
                let (a, b, token, lock) = (first.index, used.index, used.token, the_lock(key));
                (format!("#{a} and #{b} were both given the token {token} of {lock}."), vec![a, b])
            });
        }
    }
}

/// Finds operations that began after an operation with a greater token had completed.
fn out_of_order(key: &Value, uses: &[Use], found: &mut Findings) {
    let mut ends: Vec<&Use> = uses.iter().collect();
    ends.sort_unstable_by_key(|u| u.completed);
    let (mut next, mut greatest) = (0, None::<&Use>);
    // In order of invocation, as the history has them.
    for used in uses {
        while let Some(end) = ends.get(next).filter(|e| e.completed < used.invoked) {
            greatest = greatest.filter(|g| g.token >= end.token).or(Some(end));
            next += 1;
        }
        let Some(newer) = greatest.filter(|g| g.token > used.token) else { continue };
        let did = |u: &Use| if u.before.is_some() { "wrote with" } else { "was given" };
        let kind = if used.before.is_some() { "stale-token-accepted" } else { "token-went-back" };
        found.add(kind, || {
            let text = format!(
                "#{} (process {}) {} token {} of {}, although #{} (process {}) {} token {} before it began.",
                used.index,
                used.process,
                did(used),
                used.token,
                the_lock(key),
                newer.index,
                newer.process,
                did(newer),
                newer.token
            );
            (text, vec![newer.index, used.index])
        });
    }
}

/// Finds writes whose predecessor had an older token than an earlier write: a stale write with unknown outcome was
/// accepted in between.
fn went_back(key: &Value, uses: &[Use], found: &mut Findings) {
    let writes = || uses.iter().filter(|u| u.before.is_some());
    let mut ends: Vec<&Use> = writes().collect();
    ends.sort_unstable_by_key(|u| u.completed);
    let (mut next, mut greatest) = (0, None::<&Use>);
    for write in writes() {
        while let Some(end) = ends.get(next).filter(|e| e.completed < write.invoked) {
            greatest = greatest.filter(|g| g.token >= end.token).or(Some(end));
            next += 1;
        }
        let before = write.before.flatten();
        if let Some(newer) = greatest.filter(|g| before.is_none_or(|b| b < g.token)) {
            found.add("resource-went-back", || {
                let what = before.map_or("nothing".to_owned(), |b| format!("a write with token {b}"));
                let text = format!(
                    "#{} found {what} as the previous write under {}, although #{} had written with token {}.",
                    write.index,
                    the_lock(key),
                    newer.index,
                    newer.token
                );
                (text, vec![newer.index, write.index])
            });
        }
    }
}

#[cfg(test)]
#[path = "lock_tests.rs"]
mod tests;
