//! From a history to a verdict: split, judge each object, put the answers together.

use rayon::prelude::*;
use serde_json::json;
use squall_history::internal::clues;
use squall_history::{History, Value};

use super::choose::{self, Fast, Proof, Refutation, Suspects};
use super::counterexample::{Counterexample, Reducing};
use super::difficulty::advice;
use super::drains::{Meanwhile, drained};
use super::explain::About;
use super::interleaved::Projections;
use super::linearization;
use super::problem::{Call, Problem, project};
use super::search::{Alarm, Effort, Found, Searched, Task, search};
use super::spec::Interned;
use super::split::{Object, objects};
use super::witness::{Stalled, witness};
use crate::models::{Collection, Effect, Model, Rule};
use crate::{Anomaly, Budget, Certificate, Exhausted, Valid, Verdict};

pub(super) const NAME: &str = "linearizable";
const FRONTIER: &str = "frontier";
/// Limit on configurations when searching for the order of a history known to be linearizable: (base, per
/// operation).
const ORDER_SEARCH_LIMIT: (u64, u64) = (250_000, 30);
/// The minimum history length for which parallel checking pays off.
const PARALLEL: usize = 1000;
/// With fewer operations, and fewer unanswered ones, the complete search is quick enough to find a violation.
const MANY_CALLS: usize = 500;
const MANY_UNANSWERED: usize = 8;

type Second<'a, M> = &'a (dyn Fn(&Object) -> Fast<M> + Sync);

/// Maps items with their positions. In parallel they are shared out one by one, because objects are not equally hard.
fn each<T: Send, R: Send>(items: Vec<T>, parallel: bool, map: impl Fn(usize, T) -> R + Sync) -> Vec<R> {
    let map = |(number, item)| map(number, item);
    match parallel {
        true => items.into_par_iter().with_max_len(1).enumerate().map(map).collect(),
        false => items.into_iter().enumerate().map(map).collect(),
    }
}

/// The result for one object.
struct Judged {
    outcome: Answer,
    algorithm: &'static str,
    effort: Effort,
}

enum Answer {
    /// With a legal order of history indexes, if one was asked for.
    Valid(Option<Vec<u32>>),
    Invalid(Box<(Anomaly, Option<Certificate>)>),
    Unknown(String),
    /// An operation that the model cannot read.
    Misfit(String),
}

/// What stays the same for every model and object of one judgement.
#[derive(Clone, Copy)]
pub(super) struct Judge<'a> {
    pub(super) name: &'a str,
    pub(super) history: &'a History,
    pub(super) keyed: bool,
    pub(super) certificate: bool,
    pub(super) initial: &'a Value,
    pub(super) nil_reads_unknown: bool,
    /// Whether the model is [`crate::models::Register`].
    pub(super) registers: bool,
    pub(super) is_built_in: bool,
    pub(super) budget: &'a Budget,
}

impl<'a> Judge<'a> {
    /// A copy of this judge with another budget.
    pub(super) fn within<'b>(self, budget: &'b Budget) -> Judge<'b>
    where
        'a: 'b,
    {
        Judge { budget, ..self }
    }

    /// Checks the history using only the general search.
    pub(super) fn model<M: Model>(self, model: &M) -> Verdict {
        self.either(model, |_| Fast::NotThisShape)
    }

    pub(super) fn collection(self, rule: Rule) -> Verdict {
        let Some(strict) = drained(self.history, rule, Meanwhile::AtItsEnd) else {
            return self.collected(self.history, rule);
        };
        let verdict = self.collected(&strict.history, rule);
        if !strict.ambiguous || verdict.valid == Valid::Yes {
            return verdict;
        }
        let Some(loose) = drained(self.history, rule, Meanwhile::AtAnyTime) else { return verdict };
        let verdict = self.collected(&loose.history, rule);
        if verdict.valid != Valid::Yes {
            return verdict;
        }
        let why = "other operations began or ended during a drain, and the verdict depends on when the drain \
             removed each element";
        Verdict::unknown(NAME, why).with("model", self.name)
    }

    /// Checks a collection history that contains no drains.
    fn collected(self, history: &History, rule: Rule) -> Verdict {
        let by = Judge { history, ..self };
        if clues(history).keeps_process_order {
            return super::in_order::judge_collection(by, rule);
        }
        by.either(&Collection { rule }, |object| choose::collection(history, object, rule, self.keyed))
    }

    /// By a fast algorithm where the shape allows, else by the general search.
    pub(super) fn either<M: Model>(self, model: &M, fast: impl Fn(&Object) -> Fast<M> + Sync) -> Verdict {
        self.staged(model, fast, &|_| Fast::NotThisShape)
    }

    /// Like [`Judge::either`], with another algorithm for a hard object that has no witness.
    pub(super) fn staged<M: Model>(
        self,
        model: &M,
        fast: impl Fn(&Object) -> Fast<M> + Sync,
        second: Second<'_, M>,
    ) -> Verdict {
        if clues(self.history).keeps_process_order {
            return super::in_order::judge(self, model);
        }
        let (objects, object_of) = objects(self.history, self.keyed);
        let parallel = objects.len() > 1 && self.history.len() >= PARALLEL && self.budget.threads > 1;
        let by_shape = each(objects.iter().collect(), parallel, |_, object| match fast(object) {
            Fast::NotThisShape => None,
            fast => Some(self.completely(model, object, fast, None)),
        });
        let wanted: Vec<Option<&[u32]>> = objects
            .iter()
            .zip(&by_shape)
            .map(|(object, judged)| object.operations().filter(|_| judged.is_none()))
            .collect();
        let threads = if parallel { rayon::current_num_threads() } else { 1 };
        let projections = Projections::new(model, self.history, &wanted, &object_of, threads, self.registers);
        drop(object_of);
        let judged = each(by_shape, parallel, |number, judged| {
            let object = &objects[number];
            let problem = || match object.operations() {
                Some(_) => projections.problem(model, self.history, number),
                None => project(model, self.history, object.indexes(self.history)).ok(),
            };
            judged.unwrap_or_else(|| self.searched(model, object, problem(), second))
        });
        self.together(&objects, judged)
    }

    /// Looks for a witness first, then searches completely. Without a problem, the model cannot read an operation, which
    /// the complete search reports.
    fn searched<M: Model>(
        self,
        model: &M,
        object: &Object,
        problem: Option<Problem<M::Op>>,
        second: Second<'_, M>,
    ) -> Judged {
        match problem.ok_or(None).and_then(|problem| self.witness(model, &problem, self.certificate)) {
            Ok(order) => {
                let outcome = Answer::Valid(self.certificate.then_some(order));
                Judged { outcome, algorithm: FRONTIER, effort: Effort { widest: 1, made: 0 } }
            }
            Err(stalled) => self.completely(model, object, Fast::NotThisShape, Some((stalled, second))),
        }
    }

    /// A legal order by history index, if one is found quickly. It is empty unless `traced`.
    fn witness<M: Model>(
        self,
        model: &M,
        problem: &Problem<M::Op>,
        traced: bool,
    ) -> Result<Vec<u32>, Stalled> {
        let effects: Vec<Effect> = problem.classes.iter().map(|op| model.effect(op)).collect();
        let mut spec = Interned::new(model, &problem.classes);
        let path = witness(spec.spec(), &problem.calls, &effects, traced, self.budget)?;
        if !traced {
            return Ok(Vec::new());
        }
        let order = linearization::order(spec.spec(), &problem.calls, &effects, &path).ok_or(None)?;
        Ok(order.into_iter().map(|call| problem.calls[call as usize].index).collect())
    }

    fn together(self, objects: &[Object], judged: Vec<Judged>) -> Verdict {
        let mut verdict = Verdict::valid(NAME);
        let keys = judged.len();
        let mut valid = 0u64;
        let (mut reason, mut misfit) = (None, None);
        let mut widest = 0;
        let mut algorithms: Vec<&str> = Vec::new();
        let mut orders = Vec::new();
        for (object, Judged { outcome, algorithm, effort }) in objects.iter().zip(judged) {
            widest = effort.widest.max(widest);
            algorithms.push(algorithm);
            match outcome {
                Answer::Valid(order) => {
                    valid += 1;
                    orders.extend(order.map(|order| json!({"key": object.key, "order": order})));
                }
                Answer::Unknown(why) => reason = reason.or(Some(why)),
                Answer::Misfit(why) => misfit = misfit.or(Some(why)),
                Answer::Invalid(found) => {
                    let (anomaly, certificate) = *found;
                    verdict.anomalies.push(anomaly);
                    verdict.certificate = verdict.certificate.or(certificate);
                }
            }
        }
        // In somebody else's history, an operation that the model lacks may have changed any key.
        if misfit.is_some() && self.history.run.is_none() {
            (verdict.anomalies, verdict.certificate) = (Vec::new(), None);
        }
        if !verdict.anomalies.is_empty() {
            verdict.valid = Valid::No;
        } else if misfit.is_some() {
            (verdict.valid, verdict.misfit, verdict.reason) = (Valid::Unknown, true, misfit);
        } else if let Some(why) = reason {
            verdict.valid = Valid::Unknown;
            let proven = format!("{valid} of {keys} keys were proven linearizable");
            verdict.reason = Some(if keys > 1 { format!("{why}; {proven}") } else { why });
        }
        if verdict.valid == Valid::Yes && self.certificate && orders.len() == keys {
            let body = json!({
                "model": self.name,
                "initial": self.initial,
                "nil_reads_unknown": self.nil_reads_unknown,
                "keyed": self.keyed,
                "objects": orders,
            });
            verdict.certificate = Some(Certificate { kind: "linearization".to_owned(), body });
        }
        algorithms.sort_unstable();
        algorithms.dedup();
        verdict.algorithm = Some(algorithms.join(", "));
        verdict.with("model", self.name).with("keys", keys).with("widest_frontier", widest)
    }

    /// Checks one object, with the complete search if `fast` does not decide it.
    fn completely<M: Model>(
        self,
        model: &M,
        object: &Object,
        fast: Fast<M>,
        stalled: Option<(Stalled, Second<'_, M>)>,
    ) -> Judged {
        let judged = |outcome, algorithm, effort| Judged { outcome, algorithm, effort };
        let suspects = match fast {
            Fast::NotThisShape => None,
            Fast::Linearizable(algorithm, order) => {
                let order = if self.certificate { order.or_else(|| self.order(model, object)) } else { None };
                return judged(Answer::Valid(order), algorithm, Effort::default());
            }
            Fast::Broken(suspects) => Some(suspects),
            Fast::Refuted(refutation) => {
                let algorithm = refutation.algorithm;
                return judged(
                    Answer::Invalid(Box::new(self.refuted(object, refutation))),
                    algorithm,
                    Effort::default(),
                );
            }
        };
        let algorithm = suspects.as_ref().map_or(FRONTIER, |s| s.algorithm);
        let only = suspects.as_ref().and_then(|s| s.only.as_ref());
        let model = only.map_or(model, |(only, _)| only);
        let operations = || match &suspects {
            Some(suspects) => project(model, self.history, suspects.operations.iter().copied()),
            None => project(model, self.history, object.indexes(self.history)),
        };
        let problem = match operations() {
            Ok(problem) => problem,
            Err(bad) => return judged(Answer::Misfit(bad.to_string()), algorithm, Effort::default()),
        };
        let unanswered = || problem.calls.iter().filter(|c| c.is_open()).count();
        let last = suspects.as_ref().and_then(|s| problem.calls.iter().position(|c| Some(c.index) == s.last));
        let is_hard = problem.calls.len() >= MANY_CALLS || unanswered() >= MANY_UNANSWERED;
        let suspect = stalled.and_then(|(call, _)| call).or(last.map(|call| call as u32)).filter(|_| is_hard);
        let reducing =
            Reducing { model, problem: &problem, is_built_in: self.is_built_in, budget: self.budget };
        if let Some(found) = suspect.and_then(|call| reducing.refute(call)) {
            let outcome = Answer::Invalid(Box::new(self.report(object, &found, suspects.as_ref())));
            return judged(outcome, algorithm, Effort { widest: 1, made: 0 });
        }
        match stalled.filter(|_| is_hard).map(|(_, second)| second(object)) {
            None | Some(Fast::NotThisShape) => {}
            Some(fast) => return self.completely(model, object, fast, None),
        }
        let traced = self.certificate && suspects.is_none();
        let (mut found, mut effort, mut order) = self.race(model, &problem, operations, traced);
        if traced && matches!(found, Found::Spent { why: Exhausted::Memory, .. }) {
            // Tracing may have exhausted the memory; retry without it, as a verdict without a certificate is better
            // than none.
            (found, effort, order) = self.race(model, &problem, operations, false);
        }
        let outcome = match found {
            Found::Fatal { call, .. } => {
                let found = reducing.reduce(call, effort.made);
                Answer::Invalid(Box::new(self.report(object, &found, suspects.as_ref())))
            }
            Found::Linearizable if suspects.is_none() => Answer::Valid(order),
            Found::Linearizable => {
                Answer::Unknown(format!("{algorithm} and the general search disagree: please report this"))
            }
            Found::Spent { why, call } => {
                let end = problem.calls.get(call as usize).map_or(0, |c| c.completed);
                let before = problem.calls.iter().filter(|c| c.completed < end).count();
                Answer::Unknown(format!(
                    "{why}; the first {before} completions are linearizable; {}",
                    advice(self.name, self.history, &problem.calls)
                ))
            }
        };
        judged(outcome, algorithm, effort)
    }

    /// A legal order of a history that is known to have one, by history index, if it is not too hard to find.
    fn order<M: Model>(self, model: &M, object: &Object) -> Option<Vec<u32>> {
        let problem = project(model, self.history, object.indexes(self.history)).ok()?;
        let most = ORDER_SEARCH_LIMIT.0 + ORDER_SEARCH_LIMIT.1 * problem.calls.len() as u64;
        self.witness(model, &problem, true).ok().or_else(|| self.search(model, &problem, true, most, None).2)
    }

    /// Runs the general search. With `traced`, also returns any legal order found, as history indexes.
    pub(super) fn search<M: Model>(
        self,
        model: &M,
        problem: &Problem<M::Op>,
        traced: bool,
        most_made: u64,
        alarm: Option<Alarm<'_>>,
    ) -> (Found, Effort, Option<Vec<u32>>) {
        let effects: Vec<Effect> = problem.classes.iter().map(|op| model.effect(op)).collect();
        let mut spec = Interned::new(model, &problem.classes);
        let task = Task { traced, most_made, alarm, ..Task::new(&problem.calls, &effects) };
        let Searched { found, effort, path } = search(spec.spec(), task, self.budget);
        let order = match found {
            Found::Linearizable if traced => {
                linearization::order(spec.spec(), &problem.calls, &effects, &path)
            }
            _ => None,
        };
        let index = |call: u32| problem.calls[call as usize].index;
        (found, effort, order.map(|calls| calls.into_iter().map(index).collect()))
    }

    fn about<'b>(self, object: &'b Object) -> About<'b>
    where
        'a: 'b,
    {
        let Judge { history, name: model, keyed, initial, nil_reads_unknown, .. } = self;
        About { history, model, object, keyed, initial, nil_reads_unknown }
    }

    fn report<M>(
        self,
        object: &Object,
        found: &Counterexample,
        fast: Option<&Suspects<M>>,
    ) -> (Anomaly, Option<Certificate>) {
        let about = self.about(object);
        let shape = fast.map(|s| (s.shape, s.sentence.as_str()));
        let elements = fast.and_then(|s| s.only.as_ref()).map(|(_, elements)| elements.as_slice());
        (about.anomaly(found, shape), Some(about.certificate(found, elements)))
    }

    fn refuted(self, object: &Object, refutation: Refutation) -> (Anomaly, Option<Certificate>) {
        let Refutation { shape, sentence, operations, fatal, proof, .. } = refutation;
        let call = |index: u32| {
            let op = self.history.op(index as usize);
            Call { class: index, invoked: op.invoked, completed: op.completed, index }
        };
        let calls = operations.into_iter().map(call).collect();
        let (about, found) = (
            self.about(object),
            Counterexample { calls, any_start: false, fatal, first: fatal, last: Vec::new() },
        );
        let shape = shape.unwrap_or(self.history.op(fatal as usize).f);
        match proof {
            Proof::Listed => {
                (about.anomaly(&found, Some((shape, &sentence))), Some(about.certificate(&found, None)))
            }
            Proof::Among(all) => {
                let anomaly = about.told(&found, shape, &sentence);
                let whole = Counterexample { calls: all.into_iter().map(call).collect(), ..found };
                (anomaly, Some(about.certificate(&whole, None)))
            }
            Proof::Other(certificate) if sentence.is_empty() => (about.anomaly(&found, None), certificate),
            Proof::Other(certificate) => (about.told(&found, shape, &sentence), certificate),
        }
    }
}
