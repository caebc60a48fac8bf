//! Correct and broken histories of every model, to find the inputs on which a checker explodes.
//!
//! Ten clients are always busy, as in [`super::busy`]. Any operation may stay without an answer, and half of those take
//! effect. A broken history has a few more operations after 70 % of its time, which no order explains.

mod objects;
mod play;
mod transactions;

use squall_history::{History, Value};

use crate::consistency::model;
use crate::linear::{Options, check_model, check_reentrant};
use crate::models::ModelName;
use crate::{Budget, Check, Reading, Transactions, Verdict};
use objects as o;
use play::Subject;
use transactions::{Data, Isolation};

/// One kind of history, and how it is judged.
#[derive(Clone, Copy, Debug)]
pub struct Family {
    /// Its name in the table.
    pub name: &'static str,
    by: By,
    subject: fn() -> Subject,
}

#[derive(Clone, Copy, Debug)]
enum By {
    Linear(ModelName, i64),
    Reentrant,
    Consistency(&'static str),
}

impl Family {
    /// A history with this many operations, of which this many percent have no answer.
    pub fn history(&self, operations: u32, unanswered_percent: u64, is_broken: bool, seed: u64) -> History {
        play::history((self.subject)(), operations, unanswered_percent, is_broken, seed)
    }

    /// The options of its linearizability check, if it has one.
    pub fn options(&self) -> Option<Options> {
        let By::Linear(model, initial) = self.by else { return None };
        let initial = if initial == 0 { Value::Nil } else { Value::Int(initial) };
        Some(Options { initial, ..Options::new(model) })
    }

    /// Judges one of its histories.
    pub fn judge(&self, history: &History, certificate: bool, budget: &Budget) -> Verdict {
        match (self.options(), self.by) {
            (Some(options), _) => check_model(history, &Options { certificate, ..options }, budget),
            (None, By::Consistency(name)) => {
                let reading = Reading { initial: Value::Nil, realtime: true };
                Transactions { model: model(name), reading }.check(history, budget)
            }
            (None, _) => check_reentrant(history, budget),
        }
    }
}

/// All of them.
pub fn families() -> Vec<Family> {
    use Data::{Lists, Map, Registers, Rows};
    use Isolation::{Early, ReadCommitted, Serial, Snapshots};
    use ModelName as M;
    let linear = |name, model, subject| Family { name, by: By::Linear(model, 0), subject };
    let of = |name, consistency, subject| Family { name, by: By::Consistency(consistency), subject };
    vec![
        linear("register, unique values", M::Register, || o::register(o::Values::Unique, false)),
        linear("cas-register, 5 values", M::CasRegister, || o::register(o::Values::Few, true)),
        linear("cas-register, unique values", M::CasRegister, || o::register(o::Values::Unique, true)),
        linear("versioned-register", M::VersionedRegister, o::versioned),
        linear("multi-register, 5 values", M::MultiRegister, || o::registers(o::Values::Few)),
        linear("multi-register, unique values", M::MultiRegister, || o::registers(o::Values::Unique)),
        linear("mutex", M::Mutex, || o::permits(1)),
        Family { by: By::Linear(M::Semaphore, 3), ..linear("semaphore", M::Semaphore, || o::permits(3)) },
        linear("owner-mutex", M::OwnerMutex, || o::owned(false, 1)),
        linear("fenced-mutex", M::FencedMutex, || o::owned(true, 1)),
        Family { name: "reentrant-mutex", by: By::Reentrant, subject: || o::owned(false, 3) },
        linear("set", M::Set, o::growing_set),
        linear("set with removals", M::Set, o::changing_set),
        linear("fifo-queue", M::FifoQueue, || o::collection(crate::models::Rule::Oldest)),
        linear("unordered-queue", M::UnorderedQueue, || o::collection(crate::models::Rule::Any)),
        linear("priority-queue", M::PriorityQueue, || o::collection(crate::models::Rule::Least)),
        linear("stack", M::Stack, || o::collection(crate::models::Rule::Newest)),
        linear("counter, increments", M::Counter, || o::counter(&[1])),
        linear("counter, different amounts", M::Counter, || o::counter(&[-2, -1, 1, 2, 3])),
        linear("kv-append", M::KvAppend, o::text),
        of("ordered-map", "linearizable", || transactions::store(Map, Serial)),
        of("list-append, strict-serializable", "strict-serializable", || transactions::store(Lists, Serial)),
        of("list-append, snapshot-isolation", "snapshot-isolation", || transactions::store(Lists, Snapshots)),
        of("rw-register, strict-serializable", "strict-serializable", || {
            transactions::store(Registers, Serial)
        }),
        of("rw-register, serializable", "serializable", || transactions::store(Registers, Early)),
        of("rw-register, snapshot-isolation", "snapshot-isolation", || {
            transactions::store(Registers, Snapshots)
        }),
        of("rw-register, causal", "causal", || transactions::store(Registers, Snapshots)),
        of("rw-register, read-committed", "read-committed", || transactions::store(Registers, ReadCommitted)),
        of("predicates, strict-serializable", "strict-serializable", || transactions::store(Rows, Serial)),
        of("predicates, serializable", "serializable", || transactions::store(Rows, Early)),
        of("predicates, snapshot-isolation", "snapshot-isolation", || transactions::store(Rows, Snapshots)),
        of("predicates, read-committed", "read-committed", || transactions::store(Rows, ReadCommitted)),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Valid;

    #[test]
    fn versions_need_no_search_where_unanswered_changes_took_effect() {
        let family = families().into_iter().find(|it| it.name == "versioned-register").unwrap();
        let (history, answered) = (family.history(100_000, 10, false, 7), family.history(400, 0, false, 1));
        let [verdict, plain] = [history, answered].map(|it| family.judge(&it, false, &Budget::default()));
        assert_eq!((verdict.valid, verdict.algorithm), (Valid::Yes, plain.algorithm));
    }

    #[test]
    fn a_store_with_weaker_isolation_is_convicted_although_its_anomalies_are_many() {
        use transactions::store;
        for family in [
            Family {
                name: "",
                by: By::Consistency("serializable"),
                subject: || store(Data::SameRows, Isolation::Snapshots),
            },
            Family {
                name: "",
                by: By::Consistency("snapshot-isolation"),
                subject: || store(Data::SameRows, Isolation::ReadCommitted),
            },
        ] {
            for seed in 1..=3 {
                let history = family.history(5_000, 2, false, seed);
                let verdict = family.judge(&history, true, &Budget::default());
                assert_eq!(verdict.valid, Valid::No, "{:?}, seed {seed}: {:?}", family.by, verdict.reason);
                assert_eq!(crate::txn::verify::verify(&history, &verdict.certificate.unwrap()), Ok(()));
            }
        }
    }

    #[test]
    fn every_family_is_decided_rightly_with_a_certificate_that_is_accepted() {
        for family in families() {
            for (unanswered, is_broken) in [(0, false), (10, false), (0, true), (10, true)] {
                let history = family.history(400, unanswered, is_broken, 1);
                let verdict = family.judge(&history, true, &Budget::default());
                let about = format!("{}, {unanswered} %: {verdict:?}", family.name);
                assert_eq!(verdict.valid, if is_broken { Valid::No } else { Valid::Yes }, "{about}");
                assert!(verdict.anomalies.iter().all(|it| it.operations.len() <= 30), "{about}");
                let Some(certificate) = &verdict.certificate else {
                    assert!(!is_broken, "{about}");
                    continue;
                };
                let accepted = match certificate.kind.as_str() {
                    "linearization" | "nonlinearizable" => {
                        crate::linear::verify::accept(&history, certificate)
                    }
                    _ => crate::txn::verify::verify(&history, certificate),
                };
                assert_eq!(accepted, Ok(()), "{about}");
            }
        }
    }
}
