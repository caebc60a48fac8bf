//! The short way to decide the models that one order of all transactions proves: read committed, read atomic and causal.

use super::causal::check::{Prepared, prepared};
use super::causal::columns::ReadWriteHistory;
use super::causal::convergence::{Conflicts, is_wide};
use super::causal::isolation::Axiom;
use super::causal::order::{is_serial, linear};
use super::causal::{frontier, total};
use super::decide::{Answer, ModelDecider};
use crate::Budget;
use crate::consistency::Consistency;

/// The most bytes of vector clocks for a history with times, whose order is nearly right and so cheap to correct; and for one
/// without.
const CLOCK_BYTES_MAX: (u64, u64) = (4 << 20, 1 << 30);

/// What a model demands of the order.
#[derive(Clone, Copy)]
enum Demands {
    /// An axiom, and whether sessions count.
    Isolation(Option<Axiom>, bool),
    Causal,
}

impl Demands {
    fn of(model: &Consistency) -> Option<Demands> {
        Some(match model.name {
            "read-committed" => Demands::Isolation(None, false),
            "read-atomic" => Demands::Isolation(Some(Axiom::ReadAtomic), false),
            "strong-session-read-committed" => Demands::Isolation(Some(Axiom::ReadCommitted), true),
            "strong-session-read-atomic" => Demands::Isolation(Some(Axiom::SessionReadAtomic), true),
            "causal" | "weak-causal" => Demands::Causal,
            _ => return None,
        })
    }
}

/// Prepares a history for one model. Without times, the search for a serial order takes longer than these models do.
pub(super) fn prepared_for(plain: ReadWriteHistory, model: &Consistency) -> Prepared {
    if Demands::of(model).is_none() || !total::is_untimed(&plain) || !is_plain(&plain) {
        return prepared(plain);
    }
    let order = linear(&plain);
    let serial = order.as_deref().is_some_and(|order| is_serial(&plain, order));
    Prepared { plain, order, serial }
}

/// Whether each read names its writer, and nothing else is known of the order of versions.
fn is_plain(p: &ReadWriteHistory) -> bool {
    p.findings.iter().next().is_none() && p.open.is_none() && p.ordered.is_empty()
}

/// The conflicts of the first readers in `order` that contradict each other. Among all of them, short cycles take long to find.
fn earliest(p: &ReadWriteHistory, order: &[u32], mut all: Conflicts) -> Conflicts {
    let mut position = vec![0; p.len()];
    (0..).zip(order).for_each(|(at, &t)| position[t as usize] = at);
    if !all.initial.is_empty() {
        all.initial.sort_unstable_by_key(|c| position[c.reader as usize]);
        return Conflicts { edges: Vec::new(), ..all };
    }
    for end in std::iter::successors(Some(64u32), |end| end.checked_add(end / 2))
        .take_while(|&end| (end as usize) < p.len())
    {
        let edges = Vec::from_iter(all.edges.iter().copied().filter(|c| position[c.reader as usize] < end));
        if total::sorted(p, true, edges.iter().map(|c| (c.before, c.after))).is_none() {
            return Conflicts { edges, ..all };
        }
    }
    all
}

impl ModelDecider {
    /// `None` leaves the history to the model's full procedure, which explains violations.
    pub(crate) fn by_total_order(&self, model: &Consistency, budget: &Budget) -> Option<Answer> {
        let (prepared, p) = (&self.prepared, &self.prepared.plain);
        let order = match Demands::of(model).filter(|_| is_plain(p))? {
            _ if prepared.serial => prepared.order.clone()?,
            Demands::Isolation(axiom, sessions) => total::commits(p, axiom, sessions, budget)?,
            Demands::Causal => {
                let most = if total::is_untimed(p) { CLOCK_BYTES_MAX.1 } else { CLOCK_BYTES_MAX.0 };
                let order = prepared.order.as_ref().filter(|_| frontier::bytes(p) <= most)?;
                let found = frontier::conflicts(p, order, budget).ok()?;
                let pairs = found.initial.iter().chain(&found.edges).map(|c| (c.before, c.after));
                let Some(order) = total::sorted(p, true, pairs) else {
                    let converging = model.name == "causal";
                    let explain = || {
                        prepared.of_conflicts(self.check, &earliest(p, order, found), converging, budget).0
                    };
                    let anomalies = is_wide(p).then(explain);
                    return anomalies.filter(|all| !all.is_empty()).map(Answer::Violated);
                };
                order
            }
        };
        Some(Answer::Holds(self.arbitration_certificate(model, &order)))
    }
}
