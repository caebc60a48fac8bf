//! Registers whose every state has a version: sort by version, one sweep.
//!
//! Where every completed operation says the version that it made or saw, the order of changes is known, and
//! what is left is whether answers fit it and real time agrees. Changes without an answer are left out, except
//! where an answer needs one. That is one of the things that may have happened; if it explains all, the history is
//! linearizable, and if not, the general search must say.

use std::collections::{BTreeMap, VecDeque};

use rustc_hash::FxHashMap;
use squall_history::{History, NEVER, Op, Outcome, Value};

use super::sweep::{Placed, conflict};
use crate::models::{Model, Register, RegisterOp};

/// Whether the versions show that the operations with these indexes are linearizable. If they do not, that
/// is for the general search to say.
pub(crate) fn linearizable(history: &History, indexes: impl Iterator<Item = u32>, model: &Register) -> bool {
    let mut all: Vec<(i64, RegisterOp, u32)> = Vec::new();
    let mut unanswered = Unanswered::default();
    for index in indexes {
        let op = history.op(index as usize);
        if op.outcome == Outcome::Info {
            unanswered.add(&op, model.project(&op).ok().flatten());
        }
        if op.outcome != Outcome::Ok {
            continue;
        }
        let Ok(projected) = model.project(&op) else { return false };
        let Some(projected) = projected else { continue };
        let version = history.meta(index as usize).and_then(|m| m.revision);
        let Some(version) = version else { return false };
        all.push((version, projected, index));
    }
    // A change comes before what saw its version.
    all.sort_by_key(|(version, op, _)| (*version, !changes(op)));
    placed(history, &all, unanswered, model).is_some_and(|placed| conflict(&placed).is_none())
}

/// The first two operations, with their versions, of which the second has an older version although it began after the first
/// completed, or has the same version for another change or value. Nothing that went unanswered can excuse that.
pub(crate) fn contradiction(
    history: &History,
    indexes: impl Iterator<Item = u32>,
    model: &Register,
) -> Option<[(u32, i64); 2]> {
    let mut answered: Vec<(Op<'_>, i64, RegisterOp)> = Vec::new();
    for op in indexes.map(|index| history.op(index as usize)).filter(|op| op.outcome == Outcome::Ok) {
        let version = history.meta(op.index as usize).and_then(|meta| meta.revision);
        answered.extend(version.zip(model.project(&op).ok()?).map(|(version, did)| (op, version, did)));
    }
    answered.sort_by_key(|(op, ..)| op.completed);
    let value = |did: &RegisterOp| match did {
        RegisterOp::Read(value) | RegisterOp::Write(value) | RegisterOp::Cas(_, value) => Some(value.clone()),
        RegisterOp::Mismatch(_) => None,
    };
    // For each number of completions, the one with the greatest version; for each version, a change or else a read.
    let (mut greatest, mut holders) = (Vec::<usize>::new(), FxHashMap::<i64, usize>::default());
    for (at, (op, version, did)) in answered.iter().enumerate() {
        let before = answered[..at].partition_point(|(other, ..)| other.completed < op.invoked);
        let newer = before.checked_sub(1).map(|last| greatest[last]);
        let newer =
            newer.filter(|&it| answered[it].1 > *version || answered[it].1 == *version && changes(did));
        let differs =
            |&it: &usize| changes(did) && changes(&answered[it].2) || value(did) != value(&answered[it].2);
        let rival = holders.get(version).copied().filter(|it| value(did).is_some() && differs(it));
        if let Some(earlier) = newer.or(rival) {
            return Some([(answered[earlier].0.index, answered[earlier].1), (op.index, *version)]);
        }
        if value(did).is_some() && (changes(did) || !holders.contains_key(version)) {
            holders.insert(*version, at);
        }
        greatest.push(greatest.last().copied().filter(|&it| answered[it].1 >= *version).unwrap_or(at));
    }
    None
}

fn changes(op: &RegisterOp) -> bool {
    matches!(op, RegisterOp::Write(_) | RegisterOp::Cas(..))
}

/// How many values are tried where answers leave the choice.
const TRIED: usize = 64;

/// The unanswered changes that have no place yet, by the value that they write and the one that they expect. The earliest is first.
#[derive(Default)]
struct Unanswered(BTreeMap<Value, BTreeMap<Option<Value>, VecDeque<Placed>>>);

impl Unanswered {
    fn add(&mut self, op: &Op<'_>, did: Option<RegisterOp>) {
        let (old, new) = match did {
            Some(RegisterOp::Write(new)) => (None, new),
            Some(RegisterOp::Cas(old, new)) => (Some(old), new),
            _ => return,
        };
        let place = Placed { invoked: op.invoked, completed: NEVER, level: 0, index: op.index };
        self.0.entry(new).or_default().entry(old).or_default().push_back(place);
    }

    /// Takes a change from one value to another that was invoked before `deadline`. A write serves any value, so it is kept if possible.
    fn take(&mut self, from: &Value, to: &Value, deadline: u32) -> Option<Placed> {
        let ways = self.0.get_mut(to)?;
        [Some(from.clone()), None].iter().find_map(|old| {
            ways.get_mut(old).filter(|all| all.front().is_some_and(|it| it.invoked < deadline))?.pop_front()
        })
    }

    /// The same with two changes if one does not do, and there is room for two versions.
    fn path(&mut self, from: &Value, to: &Value, deadline: u32, room: u64) -> Option<Vec<Placed>> {
        if let Some(change) = (room > 0).then(|| self.take(from, to, deadline))? {
            return Some(vec![change]);
        }
        let ready = self
            .0
            .get(to)?
            .iter()
            .filter(|(_, all)| room > 1 && all.front().is_some_and(|it| it.invoked < deadline));
        let between = Vec::from_iter(ready.filter_map(|(old, _)| old.clone()).take(TRIED));
        between
            .iter()
            .find_map(|value| Some(vec![self.take(from, value, deadline)?, self.take(value, to, deadline)?]))
    }
}

/// The operations with their places, if every answer fits its version.
fn placed(
    history: &History,
    all: &[(i64, RegisterOp, u32)],
    mut unanswered: Unanswered,
    model: &Register,
) -> Option<Vec<Placed>> {
    // The first completion of each operation or a later one. An unanswered change before them must have begun by then.
    let mut deadlines = Vec::from_iter(all.iter().map(|(.., index)| history.op(*index as usize).completed));
    (1..all.len()).rev().for_each(|at| deadlines[at - 1] = deadlines[at - 1].min(deadlines[at]));
    let (mut state, mut current, mut at) = (model.init(), None::<i64>, 0);
    let (mut placed, mut level) = (Vec::with_capacity(all.len()), 0);
    for group in all.chunk_by(|a, b| a.0 == b.0) {
        let (version, first, _) = &group[0];
        let fits =
            |value: &Value| group.iter().try_fold(value.clone(), |state, (_, op, _)| model.step(&state, op));
        // A version that no answered change has made is the initial one, or that of an unanswered change.
        if fits(&state).is_none() || !changes(first) && current.is_some() {
            let room =
                current.map_or(u64::MAX, |current| version.abs_diff(current)) - u64::from(changes(first));
            let needed = all[at..].iter().take(TRIED).find_map(|(_, op, _)| match op {
                RegisterOp::Read(value) | RegisterOp::Cas(value, _) => Some(value),
                _ => None,
            });
            let values = needed
                .into_iter()
                .chain(unanswered.0.keys().take(TRIED))
                .filter(|value| fits(value).is_some());
            let path;
            (path, state) = Vec::from_iter(values.cloned())
                .into_iter()
                .find_map(|value| Some((unanswered.path(&state, &value, deadlines[at], room)?, value)))?;
            for change in path {
                level += 1;
                placed.push(Placed { level, ..change });
            }
        }
        // No two changes make one version.
        if group[1..].iter().any(|(_, op, _)| changes(op)) {
            return None;
        }
        for (_, op, index) in group {
            let Op { invoked, completed, .. } = history.op(*index as usize);
            placed.push(Placed {
                invoked,
                completed,
                level: level + 1 + u64::from(!changes(op)),
                index: *index,
            });
        }
        (state, current, at, level) = (fits(&state)?, Some(*version), at + group.len(), level + 2);
    }
    Some(placed)
}
