//! The entry points: each model with the specialized algorithms that suit it.

use serde_json::json;
use squall_history::{History, Outcome, Value};

use super::as_rows::{AsRows, has_many_values};
use super::choose::{self, Fast};
use super::judge::{Judge, NAME};
use super::options::Options;
use super::strings::Strings;
use crate::models::{
    Counter, FencedMutex, Model, ModelName, MultiRegister, Mutex, OwnerMutex, ReentrantMutex, Register, Rule,
    Semaphore, Set, VersionedRegister,
};
use crate::txn::rows::Initial;
use crate::{Budget, Check, Valid, Verdict};

/// The name of the model of reentrant locks.
pub const REENTRANT: &str = "reentrant-mutex";
/// The maximum number of operations in a linearization certificate, to limit its file size.
const MAX_CERTIFIED_OPS: usize = 3_000_000;

/// The check by a built-in model.
#[derive(Clone, Debug)]
pub struct Linearizable {
    options: Options,
}

impl Linearizable {
    /// A check by these options.
    pub fn new(options: Options) -> Self {
        Linearizable { options }
    }
}

impl Check for Linearizable {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, budget: &Budget) -> Verdict {
        check_model(history, &self.options, budget)
    }
}

/// Judges a history by a built-in model.
pub fn check_model(history: &History, options: &Options, budget: &Budget) -> Verdict {
    let name = options.model.as_str();
    let by_value = matches!(
        options.model,
        ModelName::Register
            | ModelName::CasRegister
            | ModelName::VersionedRegister
            | ModelName::MultiRegister
    );
    let (nil_reads_unknown, ignored) =
        if by_value { nil_reads(history, &options.initial) } else { (false, 0) };
    let initial = options.initial.clone();
    let number = |default| if options.initial.is_nil() { Some(default) } else { options.initial.as_int() };
    let by = Judge {
        name,
        history,
        keyed: options.keyed,
        certificate: options.certificate && history.len() <= MAX_CERTIFIED_OPS,
        initial: &options.initial,
        nil_reads_unknown,
        registers: matches!(options.model, ModelName::Register | ModelName::CasRegister),
        is_built_in: true,
        budget,
    };
    let register = Register { initial: initial.clone(), nil_reads_unknown };
    let rows = |initial| AsRows {
        history,
        name,
        initial,
        claim: json!({"consistency": NAME, "model": name, "initial": options.initial, "nil_reads_unknown": nil_reads_unknown}),
        keyed: options.keyed,
        budget,
    };
    let verdict = match options.model {
        ModelName::Register | ModelName::CasRegister => {
            let rows = rows(Initial { rows: Vec::new(), other: initial });
            let fast = |object: &_| match choose::register(history, object, &register) {
                Fast::NotThisShape if has_many_values(history, object) => rows.judge(&register, object),
                fast => fast,
            };
            by.staged(&register, fast, &|object| match has_many_values(history, object) {
                true => Fast::NotThisShape,
                false => rows.judge(&register, object),
            })
        }
        ModelName::VersionedRegister => {
            let model = VersionedRegister { history, register: register.clone() };
            let rows = rows(Initial { rows: Vec::new(), other: initial });
            // What no order of the values explains, no order with versions does.
            let second = |object: &_| match rows.judge(&register, object) {
                Fast::Refuted(refutation) => Fast::Refuted(refutation),
                _ => Fast::NotThisShape,
            };
            by.staged(&model, |object| choose::versioned(history, object, &register, options.keyed), &second)
        }
        ModelName::MultiRegister => {
            let rows = rows(match initial.as_map() {
                Some(rows) => Initial { rows: rows.to_vec(), other: Value::Nil },
                None => Initial { rows: Vec::new(), other: initial.clone() },
            });
            let model = MultiRegister { initial, nil_reads_unknown };
            by.either(&model, |object| rows.judge(&model, object))
        }
        ModelName::Mutex => by.either(&Mutex, |object| choose::mutex(history, object)),
        ModelName::OwnerMutex => {
            by.either(&OwnerMutex, |object| choose::owner(history, object, &OwnerMutex, false))
        }
        ModelName::FencedMutex => by.either(&FencedMutex, |object| choose::fenced(history, object)),
        ModelName::Semaphore => match number(1).filter(|&n| n >= 0) {
            Some(permits) => {
                let model = Semaphore { permits };
                by.either(&model, |object| choose::semaphore(history, object, &model))
            }
            None => Verdict::misfit(
                NAME,
                format!("the initial value of a semaphore must be a number of permits, not {initial}"),
            ),
        },
        ModelName::Counter => match number(0) {
            Some(initial) => {
                let model = Counter { initial };
                by.either(&model, |object| choose::counter(history, object, &model, options.keyed))
            }
            None => Verdict::misfit(
                NAME,
                format!("the initial value of a counter must be a number, not {initial}"),
            ),
        },
        ModelName::Set => {
            let (model, rows) = (Set::default(), rows(Initial::default()));
            by.either(&model, |object| match choose::set(history, object) {
                Fast::NotThisShape => rows.judge(&model, object),
                fast => fast,
            })
        }
        ModelName::FifoQueue => by.collection(Rule::Oldest),
        ModelName::UnorderedQueue => by.collection(Rule::Any),
        ModelName::PriorityQueue => by.collection(Rule::Least),
        ModelName::Stack => by.collection(Rule::Newest),
        ModelName::KvAppend => Judge { keyed: true, ..by }
            .either(&Strings::of(history), |object| choose::strings(history, object)),
    };
    let mut verdict = if ignored > 0 { verdict.with("nil_reads_ignored", ignored) } else { verdict };
    if options.certificate && verdict.valid == Valid::Yes && verdict.certificate.is_none() {
        let why = if history.len() > MAX_CERTIFIED_OPS {
            format!("it has more than {MAX_CERTIFIED_OPS} operations")
        } else {
            "a legal order was shown to exist, but finding one would take too long".to_owned()
        };
        verdict.warnings.push(format!("there is no certificate for this history: {why}"));
    }
    verdict
}

/// Judges a history by any model. `name` is what the model is called in the verdict.
pub fn check_with<M: Model>(
    model: &M,
    name: &str,
    history: &History,
    keyed: bool,
    budget: &Budget,
) -> Verdict {
    let (certificate, initial, nil_reads_unknown) = (false, &Value::Nil, false);
    Judge {
        name,
        history,
        keyed,
        certificate,
        initial,
        nil_reads_unknown,
        registers: false,
        is_built_in: false,
        budget,
    }
    .model(model)
}

/// Judges a history of reentrant locks, one for each key.
pub(crate) fn check_reentrant(history: &History, budget: &Budget) -> Verdict {
    let (certificate, initial) = (history.len() <= MAX_CERTIFIED_OPS, &Value::Nil);
    let by = Judge {
        name: REENTRANT,
        history,
        keyed: true,
        certificate,
        initial,
        nil_reads_unknown: false,
        registers: false,
        is_built_in: true,
        budget,
    };
    by.either(&ReentrantMutex, |object| choose::owner(history, object, &ReentrantMutex, true))
}

/// Whether ok reads of nil carry no information, and how many there are.
fn nil_reads(history: &History, initial: &Value) -> (bool, u64) {
    if !history.nil_reads_may_be_unknown || initial.is_nil() {
        return (false, 0);
    }
    let writes = |f: &Value| matches!(f.as_str(), Some("w" | "write"));
    let access = |item: &Value| matches!(item.as_list(), Some([f, _, v]) if writes(f) && v.is_nil());
    let writes_nil = |op: squall_history::Op<'_>| match op.f {
        "write" => op.input.is_nil(),
        "cas" => op.input.as_pair().is_some_and(|(_, new)| new.is_nil()),
        "txn" => op.input.as_list().is_some_and(|items| items.iter().any(access)),
        _ => false,
    };
    if history.ops().any(writes_nil) {
        return (false, 0);
    }
    let nil_read = |item: &Value| matches!(item.as_list(), Some([f, _, v]) if !writes(f) && v.is_nil());
    let unknown = |op: squall_history::Op<'_>| match op.f {
        _ if op.outcome != Outcome::Ok => 0,
        "read" => usize::from(op.output.is_nil()),
        "txn" => op.output.as_list().map_or(0, |items| items.iter().filter(|i| nil_read(i)).count()),
        _ => 0,
    };
    (true, history.ops().map(unknown).sum::<usize>() as u64)
}
