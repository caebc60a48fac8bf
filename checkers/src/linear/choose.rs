//! The cheapest algorithm that is complete for an object, by the shape of its operations.

use serde_json::json;
use squall_history::{History, Outcome, Value};

use super::chains::{self, Chains};
use super::elements::Patterns;
use super::lock::{self, Locks};
use super::lost;
use super::priority;
use super::problem::{Problem, project};
use super::queue;
use super::set::{self, Chain};
use super::split::Object;
use super::stack;
use super::sums::{self, OutOfBounds, Sums};
use super::vanished::VANISHED;
use super::versions;
use super::zones::{self, Broken, Zones};
use crate::Certificate;
use crate::models::{
    Counter, FencedMutex, FencedOp, LockOp, Model, Mutex, OwnerOp, Register, Rule, Semaphore, SemaphoreOp,
    Set,
};

/// The result of a specialized algorithm.
pub(crate) enum Fast<M> {
    /// The algorithm is not complete for these operations.
    NotThisShape,
    /// Linearizable. Holds the algorithm's name and, if it found one, a legal order of history indexes.
    Linearizable(&'static str, Option<Vec<u32>>),
    /// Not linearizable, as these operations alone show.
    Broken(Suspects<M>),
    /// Not linearizable, and the counterexample needs no search.
    Refuted(Refutation),
}

/// A counterexample that a specialized algorithm has found.
pub(crate) struct Refutation {
    pub algorithm: &'static str,
    /// What is wrong, in two or three words; without it, the function of the fatal operation.
    pub shape: Option<&'static str>,
    /// With [`Proof::Other`], the whole explanation, or nothing if the operations speak for themselves.
    pub sentence: String,
    /// By history index, ascending.
    pub operations: Vec<u32>,
    /// The one of them that has no explanation.
    pub fatal: u32,
    pub proof: Proof,
}

pub(crate) enum Proof {
    /// The operations have no legal order, and the others cannot help them.
    Listed,
    /// The same holds for these, which are too many to show.
    Among(Vec<u32>),
    Other(Option<Certificate>),
}

/// A few operations that have no legal order, whatever the others do.
pub(crate) struct Suspects<M> {
    /// Which algorithm found them.
    pub algorithm: &'static str,
    /// What is wrong, in two or three words.
    pub shape: &'static str,
    /// A one-sentence explanation.
    pub sentence: String,
    /// By history index, ascending.
    pub operations: Vec<u32>,
    /// A model restricted to some elements, and those elements, if all others must be ignored.
    pub only: Option<(M, Vec<Value>)>,
    /// The history index of the operation whose completion shows it, if they are all operations of the object.
    pub last: Option<u32>,
}

const ZONES: &str = "zones";
const PATTERNS: &str = "queue-patterns";
const CHAIN: &str = "inclusion-chain";
const CHAINS: &str = "append-chains";
const VERSIONS: &str = "version-sweep";
const PEELING: &str = "stack-peeling";
const PRIORITIES: &str = "priority-cover";
const HOLDS: &str = "hold-intervals";
const TURNS: &str = "lock-turns";
const STEPS: &str = "counter-steps";
const BOUNDS: &str = "counter-bounds";
/// The general search finds the smallest counterexample of this many operations quickly, with or without answers.
const SEARCHED_MAX: usize = 24;
/// The same for strings, where it finds a shorter one than two whole chains.
const STRINGS_SEARCHED_MAX: usize = 15_000;
/// It takes cubic time to reduce a counterexample whose answers have more texts than this.
const TEXTS_SEARCHED_MAX: usize = 200;

/// Registers with versions: a sweep, where every completed operation has one.
pub(crate) fn versioned<M>(history: &History, object: &Object, model: &Register, keyed: bool) -> Fast<M> {
    let indexes = object.indexes(history);
    if versions::linearizable(history, indexes.clone(), model) {
        return Fast::Linearizable(VERSIONS, None);
    }
    if indexes.clone().nth(SEARCHED_MAX).is_none() {
        return Fast::NotThisShape;
    }
    let Some([(earlier, before), (fatal, after)]) = versions::contradiction(history, indexes, model) else {
        // Values that have no order without their versions have none with them. The general search would name the read too.
        let Fast::Broken(Suspects { algorithm, sentence, operations, .. }) = register(history, object, model)
        else {
            return Fast::NotThisShape;
        };
        return Fast::Broken(Suspects {
            algorithm,
            shape: "read",
            sentence,
            operations,
            only: None,
            last: None,
        });
    };
    let sentence = match before == after {
        true => format!(
            "#{earlier} and #{fatal} both have revision {after}, which cannot stand for what each did."
        ),
        false => format!(
            "#{fatal} has revision {after}, although #{earlier} had completed with revision {before}."
        ),
    };
    let body = json!({"model": "versioned-register", "keyed": keyed, "earlier": earlier, "later": fatal});
    let proof = Proof::Other(Some(Certificate { kind: "nonlinearizable".to_owned(), body }));
    let operations = vec![earlier.min(fatal), earlier.max(fatal)];
    Fast::Refuted(Refutation { algorithm: VERSIONS, shape: None, sentence, operations, fatal, proof })
}

/// Strings, where an answer splits into its texts in one way only.
pub(crate) fn strings<M>(history: &History, object: &Object) -> Fast<M> {
    let indexes = object.indexes(history);
    match chains::judge(history, indexes.clone()) {
        Chains::Linearizable(order) => Fast::Linearizable(CHAINS, Some(order)),
        Chains::Broken { few, all } if all.len() > TEXTS_SEARCHED_MAX => {
            let gets = few.iter().map(|&index| history.op(index as usize)).filter(|op| op.f == "get");
            let fatal = gets.max_by_key(|op| op.completed).map_or(few[0], |op| op.index);
            let sentence = chains::contradiction(history, &few);
            Fast::Refuted(Refutation {
                algorithm: CHAINS,
                shape: None,
                sentence,
                operations: few,
                fatal,
                proof: Proof::Among(all),
            })
        }
        Chains::Broken { all: operations, .. } if indexes.clone().nth(STRINGS_SEARCHED_MAX).is_some() => {
            Fast::Broken(Suspects {
                algorithm: CHAINS,
                // Updates never fail, so the general search names a `get` too.
                shape: "get",
                sentence: "A `get` does not fit the order of the texts.".to_owned(),
                operations,
                only: None,
                last: None,
            })
        }
        Chains::Broken { .. } | Chains::NotThisShape => Fast::NotThisShape,
    }
}

/// Queues and stacks, where every element goes in once.
pub(crate) fn collection<M>(history: &History, object: &Object, rule: Rule, keyed: bool) -> Fast<M> {
    let indexes = object.indexes(history);
    let (algorithm, found) = match rule {
        Rule::Oldest => (PATTERNS, queue::judge(history, indexes, true)),
        Rule::Any => (PATTERNS, queue::judge(history, indexes, false)),
        Rule::Least => (PRIORITIES, priority::judge(history, indexes)),
        Rule::Newest => (PEELING, stack::judge(history, indexes)),
    };
    let found = match found {
        Patterns::NotThisShape => return Fast::NotThisShape,
        Patterns::Linearizable => return Fast::Linearizable(algorithm, None),
        Patterns::Broken(found) => found,
    };
    let is_short = object.indexes(history).nth(SEARCHED_MAX).is_none();
    if found.shape == VANISHED {
        return if is_short {
            Fast::NotThisShape
        } else {
            Fast::Refuted(lost::refutation(history, (object, keyed), (algorithm, rule), found.operations))
        };
    }
    let sentence = match found.shape {
        "unmatched-dequeue" => "An element was removed that was never added.",
        "duplicate-dequeue" => "An element was removed twice.",
        "dequeue-before-enqueue" => "An element was removed before it was added.",
        "reordered-dequeue" => "Elements were not removed in first-in, first-out order.",
        "reordered-pop" => "Elements were not removed in last-in, first-out order.",
        "overtaking-dequeue" => "An element was removed while a smaller one was in the queue.",
        _ => "The collection appeared empty when it was not.",
    };
    // Keep the operations on these elements, and removals with an unknown result, which may have taken any of them.
    let puts = |f: &str| matches!(f, "enqueue" | "push");
    let of = |i: u32| {
        let op = history.op(i as usize);
        if puts(op.f) { op.input } else { op.output }
    };
    let elements: Vec<&Value> = found.operations.iter().map(|&i| of(i)).collect();
    let counts = |&i: &u32| {
        let op = history.op(i as usize);
        let unseen = !puts(op.f) && op.outcome == Outcome::Info;
        op.outcome != Outcome::Fail && (unseen || elements.contains(&of(i)))
    };
    let operations: Vec<u32> = object.indexes(history).filter(counts).collect();
    let sentence = match (found.shape, &found.operations[..]) {
        ("unmatched-dequeue", &[taker]) => format!("{sentence} #{taker} removed {}.", of(taker)),
        _ => sentence.to_owned(),
    };
    let is_unseen =
        |&i: &u32| history.op(i as usize).outcome == Outcome::Info && !puts(history.op(i as usize).f);
    if is_short || !operations.iter().any(is_unseen) {
        return Fast::Broken(Suspects {
            algorithm,
            shape: found.shape,
            sentence,
            operations,
            only: None,
            last: None,
        });
    }
    // All these elements were seen to leave, so no removal with an unknown result took one.
    let is_needed = |i: &u32| !of(*i).is_nil() || found.operations.contains(i);
    let operations: Vec<u32> = operations.into_iter().filter(is_needed).collect();
    let takes = found.operations.iter().copied().filter(|&i| !puts(history.op(i as usize).f));
    let fatal = takes.max_by_key(|&i| history.op(i as usize).completed).unwrap_or(operations[0]);
    Fast::Refuted(Refutation {
        algorithm,
        shape: Some(found.shape),
        sentence,
        operations,
        fatal,
        proof: Proof::Listed,
    })
}

/// Counters: exactly if all additions are equal, and otherwise by the bounds of each read.
pub(crate) fn counter(history: &History, object: &Object, model: &Counter, keyed: bool) -> Fast<Counter> {
    let Ok(problem) = project(model, history, object.indexes(history)) else { return Fast::NotThisShape };
    let index = |call: u32| problem.calls[call as usize].index;
    let stalled = match sums::in_steps(&problem, model.initial) {
        Sums::Order(order) => return Fast::Linearizable(STEPS, Some(order.into_iter().map(index).collect())),
        _ if problem.calls.len() <= SEARCHED_MAX => return Fast::NotThisShape,
        Sums::NotThisShape => None,
        Sums::Broken(call) => Some(index(call)),
    };
    let Some(OutOfBounds { earlier, read, bound }) = sums::out_of_bounds(&problem, model.initial) else {
        let Some(fatal) = stalled else { return Fast::NotThisShape };
        let sentence =
            "The additions cannot have taken effect in time for all sums that were seen.".to_owned();
        let (operations, proof) = (vec![fatal], Proof::Other(None));
        return Fast::Refuted(Refutation {
            algorithm: STEPS,
            shape: None,
            sentence,
            operations,
            fatal,
            proof,
        });
    };
    let (earlier, fatal) = (earlier.map(index), index(read));
    let seen = |index: u32| history.op(index as usize).output;
    let since = match earlier {
        Some(earlier) => format!("#{earlier} had read {} before", seen(earlier)),
        None => format!("the counter began at {}", model.initial),
    };
    let side = if seen(fatal).as_int().is_some_and(|sum| i128::from(sum) < bound) { "least" } else { "most" };
    let sentence = format!(
        "#{fatal} read {}, but {since}, so the sum was at {side} {bound}, whichever additions took effect.",
        seen(fatal)
    );
    let body = json!({"model": "counter", "initial": model.initial, "keyed": keyed, "earlier": earlier, "read": fatal});
    let proof = Proof::Other(Some(Certificate { kind: "nonlinearizable".to_owned(), body }));
    let operations = earlier.into_iter().chain([fatal]).collect();
    Fast::Refuted(Refutation { algorithm: BOUNDS, shape: None, sentence, operations, fatal, proof })
}

/// Locks that anyone may release: acquires and releases in turn.
pub(crate) fn mutex(history: &History, object: &Object) -> Fast<Mutex> {
    locks(history, object, &Mutex, TURNS, |problem| lock::anyones(problem, 1, |op| Some(*op)))
}

/// Semaphores, where every operation takes or returns one permit.
pub(crate) fn semaphore(history: &History, object: &Object, model: &Semaphore) -> Fast<Semaphore> {
    let kind = |op: &SemaphoreOp| match op {
        SemaphoreOp::Acquire(1) => Some(LockOp::Acquire),
        SemaphoreOp::Release(1) => Some(LockOp::Release),
        _ => None,
    };
    match locks(history, object, model, TURNS, |problem| lock::anyones(problem, model.permits, kind)) {
        // The general search names the anomaly by its function, which signatures of findings contain.
        Fast::Broken(suspects) => Fast::Broken(Suspects {
            shape: match suspects.last.map(|last| history.op(last as usize).f) {
                Some("acquire") => "acquire",
                _ => "release",
            },
            sentence: format!(
                "The number of permits in use cannot have stayed between 0 and {}.",
                model.permits
            ),
            ..suspects
        }),
        fast => fast,
    }
}

/// Locks that their holder releases: intervals that must not overlap.
pub(crate) fn owner<M: Model<Op = OwnerOp>>(
    history: &History,
    object: &Object,
    model: &M,
    reentrant: bool,
) -> Fast<M> {
    let who = |op: &OwnerOp| match *op {
        OwnerOp::Acquire(by) => (true, by),
        OwnerOp::Release(by) => (false, by),
    };
    locks(history, object, model, HOLDS, |problem| lock::owned(model, problem, reentrant, who))
}

/// Locks that give their holder a token: intervals that must not overlap, with tokens that grow.
pub(crate) fn fenced(history: &History, object: &Object) -> Fast<FencedMutex> {
    let who = |op: &FencedOp| match *op {
        FencedOp::Acquire(by, _) => (true, by),
        FencedOp::Release(by) => (false, by),
    };
    locks(history, object, &FencedMutex, HOLDS, |problem| lock::owned(&FencedMutex, problem, false, who))
}

fn locks<M: Model>(
    history: &History,
    object: &Object,
    model: &M,
    algorithm: &'static str,
    judge: impl Fn(&Problem<M::Op>) -> Locks,
) -> Fast<M> {
    // The general search reports operations that the model cannot parse.
    let Ok(problem) = project(model, history, object.indexes(history)) else { return Fast::NotThisShape };
    let index = |call: u32| problem.calls[call as usize].index;
    match judge(&problem) {
        Locks::NotThisShape => Fast::NotThisShape,
        Locks::Order(order) => Fast::Linearizable(algorithm, Some(order.into_iter().map(index).collect())),
        Locks::Broken { shape, call } => {
            let sentence = match shape {
                lock::OVERLAP => "Two processes held the lock at the same time.",
                lock::TOKEN => "A token was not greater than the one before it.",
                _ if algorithm == TURNS => "Acquires and releases cannot have alternated.",
                _ => "A process released a lock that it did not hold, or acquired one that it already held.",
            };
            let operations = problem.calls.iter().map(|c| c.index).collect();
            Fast::Broken(Suspects {
                algorithm,
                shape,
                sentence: sentence.to_owned(),
                operations,
                only: None,
                last: Some(index(call)),
            })
        }
    }
}

/// Sets: an inclusion chain, where every element is added once and none is removed.
pub(crate) fn set(history: &History, object: &Object) -> Fast<Set> {
    let found = match set::judge(history, object.indexes(history)) {
        Chain::NotThisShape => return Fast::NotThisShape,
        Chain::Linearizable => return Fast::Linearizable(CHAIN, None),
        Chain::Broken(found) => found,
    };
    let names: Vec<String> = found.elements.iter().map(Value::to_string).collect();
    let sentence = match found.shape {
        "never-added" => format!("{} was read, but never added.", names.join(", ")),
        "element-twice" => format!("{} appears twice in one read, but a set has no duplicates.", names[0]),
        "reads-disagree" => {
            format!(
                "Two reads disagree on {}: each has an element that the other lacks.",
                names.join(" and ")
            )
        }
        _ => format!("The reads of {} contradict the order of operations.", names.join(" and ")),
    };
    let only = Set { only: Some(found.elements.iter().cloned().collect()) };
    Fast::Broken(Suspects {
        algorithm: CHAIN,
        shape: found.shape,
        sentence,
        operations: found.operations,
        only: Some((only, found.elements)),
        last: None,
    })
}

/// Registers: zones, where every write has its own value.
pub(crate) fn register(history: &History, object: &Object, model: &Register) -> Fast<Register> {
    let indexes = object.indexes(history);
    let broken = match zones::judge(history, indexes.clone(), &model.initial, model.nil_reads_unknown) {
        Zones::NotThisShape => return Fast::NotThisShape,
        Zones::Linearizable => return Fast::Linearizable(ZONES, None),
        Zones::Broken(broken) => broken,
    };
    let about = |values: &[&Value]| -> Vec<u32> {
        let seen = |op: &squall_history::Op<'_>| values.contains(&op.output) && op.f == "read";
        let written = |op: &squall_history::Op<'_>| values.contains(&op.input) && op.f == "write";
        let matches = |&i: &u32| {
            let op = history.op(i as usize);
            op.outcome != squall_history::Outcome::Fail && (seen(&op) || written(&op))
        };
        indexes.clone().filter(matches).collect()
    };
    let (shape, sentence, operations) = match broken {
        Broken::ThinAir { read } => {
            let value = history.op(read as usize).output;
            let failed = indexes.clone().find(|&i| {
                let op = history.op(i as usize);
                let is_earlier = op.invoked < history.op(read as usize).completed;
                op.outcome == Outcome::Fail && op.f == "write" && op.input == value && is_earlier
            });
            let sentence = match failed {
                Some(by) => format!(
                    "#{read} read {value}, which the failed #{by} had written. If #{by} timed out, record \
                     it as info (outcome unknown), not as fail."
                ),
                None => format!("#{read} read {value}, which nobody wrote."),
            };
            ("thin-air-read", sentence, vec![read])
        }
        Broken::ReadBeforeWrite { read, write } => {
            let value = history.op(read as usize).output;
            let sentence =
                format!("#{read} read {value} and completed before #{write}, which wrote it, was invoked.");
            ("read-before-write", sentence, vec![read.min(write), read.max(write)])
        }
        Broken::Forward { a, b } => {
            let sentence = format!("At one moment the value must have been both {a} and {b}.");
            ("value-came-back", sentence, about(&[&a, &b]))
        }
        Broken::Backward { outer, inner } => {
            let sentence =
                format!("The value must have been {inner} at a moment when it can only have been {outer}.");
            ("stale-read", sentence, about(&[&outer, &inner]))
        }
    };
    Fast::Broken(Suspects { algorithm: ZONES, shape, sentence, operations, only: None, last: None })
}
