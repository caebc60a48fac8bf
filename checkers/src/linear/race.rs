//! Both orders of search side by side, as soon as the first has not been quick.
//!
//! Which of them is done first depends on the history and on the machine; what they say does not: whether there is a
//! legal order, and which completion is the first that nothing explains.

use std::cell::Cell;
use std::thread;

use super::deep::{Deep, deep};
use super::judge::Judge;
use super::problem::Problem;
use super::search::{Alarm, Effort, Found, Task};
use super::spec::Interned;
use crate::models::{BadOp, Effect, Model};

/// Configurations that the first search makes alone: so many, and so many for each operation.
const QUICK: (u64, u64) = (100_000, 30);

/// What was found, how hard it was, and of a legal history the order, if one was asked for.
pub(super) type Outcome = (Found, Effort, Option<Vec<u32>>);

impl Judge<'_> {
    /// The general search. `again` projects the same operations for a thread of its own.
    pub(super) fn race<M: Model>(
        self,
        model: &M,
        problem: &Problem<M::Op>,
        again: impl Fn() -> Result<Problem<M::Op>, BadOp> + Sync,
        traced: bool,
    ) -> Outcome {
        if self.budget.threads < 2 {
            return self.search(model, problem, traced, u64::MAX, None);
        }
        let spent = |found: &Found| matches!(found, Found::Spent { .. });
        let (ours, mut theirs) = (self.budget.until_ended(), self.budget.until_ended());
        // Both hold from the same memory, and the second must not take it from the first.
        theirs.memory_bytes /= 4;
        let rival = || {
            let outcome = again().ok().map(|problem| {
                let effects: Vec<Effect> = problem.classes.iter().map(|op| model.effect(op)).collect();
                let mut spec = Interned::new(model, &problem.classes);
                let Deep { found, effort, order } =
                    deep(spec.spec(), Task::new(&problem.calls, &effects), &theirs);
                let order = order.into_iter().map(|call| problem.calls[call as usize].index).collect();
                (found, effort, traced.then_some(order))
            });
            let outcome = outcome.filter(|(found, ..)| !spent(found));
            if outcome.is_some() {
                ours.end();
            }
            outcome
        };
        thread::scope(|scope| {
            let started = Cell::new(None);
            let ring = || started.set(Some(scope.spawn(rival)));
            let after = QUICK.0 + QUICK.1 * problem.calls.len() as u64;
            let alarm = Some(Alarm { after, ring: &ring });
            let first = self.within(&ours).search(model, problem, traced, u64::MAX, alarm);
            if !spent(&first.0) {
                theirs.end();
            }
            let Some(rival) = started.take() else { return first };
            // A panic there is a mistake of ours, and goes on here.
            let second = rival.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            if spent(&first.0) { second.unwrap_or(first) } else { first }
        })
    }
}
