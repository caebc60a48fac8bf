//! The steps of a story that tell system calls: those for the anomaly's operations, and those that the passing twin lacks.
//!
//! An episode is what one process does for one trail in one go.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use squall_facts::activity::{Action, Verb};
use squall_facts::story::{Call, Event, Rank, Remark};
use squall_history::{History, Op};
use squall_reports::internal::{Step, StepFields, StepKind};

use super::sequences::reversals;
use super::tell::Teller;
use super::trails::{CLIENTS, Trail, Trails};

/// The most calls of a step.
pub(super) const CALLS: usize = 12;
/// An episode ends with a pause of so many nanoseconds, unless it waits for a reply.
const PAUSE: u64 = 100_000_000;

/// How much a call says, the least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Weight {
    /// It is left out.
    Nothing,
    /// A request or an answer, as the operation's step has them.
    Routine,
    /// A call on a file or to another node.
    Work,
    /// The twin lacks it, but it only suffers the fault.
    Symptom,
    /// It changes a file that a fault harms.
    AtRisk,
    /// The twin lacks it.
    Deviation,
    /// A crash, or a stall between two operations of the anomaly.
    Culprit,
}

/// The indexes of actions.
pub(super) type Episode = Vec<usize>;

pub(super) struct Episodes<'a> {
    pub trails: &'a Trails,
    /// For each action.
    pub kinds: Vec<u64>,
    /// The kinds of the twin's actions.
    usual: Option<BTreeSet<u64>>,
    operations: BTreeSet<u32>,
    /// See [`Teller::at_risk`].
    pub at_risk: BTreeSet<usize>,
    /// The kinds of lines that a timer logs. One that comes during an operation has nothing to do with it.
    periodic: BTreeSet<u64>,
    /// See [`reversals`].
    reversals: BTreeMap<usize, (u64, usize)>,
    pub history: &'a History,
    /// Each process's first action in the user's code.
    first_lines: BTreeMap<u32, usize>,
    /// Whether the anomaly is a crash.
    is_crash: bool,
}

pub(super) fn changes_file(action: &Action) -> bool {
    matches!(action.verb, Verb::Create | Verb::Write | Verb::Rename | Verb::Remove | Verb::Truncate)
}

impl Episodes<'_> {
    fn is_only_here(&self, index: usize) -> bool {
        !matches!(self.trails.action(index).verb, Verb::Stall | Verb::Wait)
            && self.usual.as_ref().is_some_and(|it| !it.contains(&self.kinds[index]))
    }

    pub fn is_of_anomaly(&self, index: usize) -> bool {
        self.trails.operation(index).is_some_and(|it| self.operations.contains(&it))
    }

    fn is_within_operation(&self, index: usize) -> bool {
        self.trails
            .operation(index)
            .is_some_and(|it| self.trails.action(index).at <= self.history.op(it as usize).end)
    }

    pub fn weight(&self, index: usize) -> Weight {
        let action = self.trails.action(index);
        let (serves, stack) =
            (action.socket.is_some_and(|it| it.serves()), &self.trails.activity.stacks[action.stack]);
        let is_opaque = action.text.is_empty() && stack.iter().all(|it| it.file.is_empty());
        let is_new = self.is_only_here(index);
        match action.verb {
            _ if action.process == 0 => Weight::Nothing,
            Verb::Crash => Weight::Culprit,
            Verb::Exception if self.usual.is_some() && !is_new => Weight::Routine,
            Verb::Exception if self.trails.is_fatal(index) && self.is_crash => Weight::Culprit,
            Verb::Exception => Weight::Deviation,
            // Runtimes keep files of their own, and probe for what may not exist.
            _ if stack.is_empty()
                && (action.verb == Verb::Call
                    || !action.file.is_empty() && self.first_lines.get(&action.process) > Some(&index)) =>
            {
                Weight::Nothing
            }
            _ if self.reversals.contains_key(&index) && self.is_of_anomaly(index) => Weight::Deviation,
            Verb::Wait if self.trails.trails[index] == Trail::Other(index) => Weight::Nothing,
            Verb::Wait => Weight::Routine,
            Verb::Call | Verb::Close if !is_new => Weight::Nothing,
            Verb::Call | Verb::Close if action.amount > 0 || action.error.is_some() => Weight::Deviation,
            Verb::Close if serves && !is_opaque => Weight::Routine,
            Verb::Log if self.periodic.contains(&self.kinds[index]) => Weight::Nothing,
            Verb::Stall => match self.trails.meanwhile(index) {
                others if others.is_empty() || stack.is_empty() => Weight::Nothing,
                others if self.is_of_anomaly(index) && !others.is_disjoint(&self.operations) => {
                    Weight::Culprit
                }
                others if !others.is_disjoint(&self.operations) => Weight::Deviation,
                _ => Weight::Symptom,
            },
            Verb::Close | Verb::TimeOut | Verb::Receive if action.amount == 0 && (serves || !is_new) => {
                Weight::Nothing
            }
            Verb::Connect if action.error.is_none() => {
                let next =
                    self.trails.activity.actions[index + 1..].iter().find(|it| it.socket == action.socket);
                if next.is_some_and(|it| it.verb == Verb::Close) && !is_opaque {
                    Weight::Routine
                } else {
                    Weight::Nothing
                }
            }
            Verb::Exit if !is_new => Weight::Nothing,
            Verb::Log if is_opaque => Weight::Nothing,
            Verb::Send | Verb::Receive if is_opaque => Weight::Routine,
            Verb::Send if is_new && action.error.is_none() && !serves => Weight::Deviation,
            Verb::Send | Verb::Receive | Verb::Close | Verb::TimeOut | Verb::Connect | Verb::Log
                if is_new =>
            {
                Weight::Symptom
            }
            _ if self.at_risk.contains(&index) && !(is_new && action.verb == Verb::Create) => Weight::AtRisk,
            verb if is_new && (verb == Verb::Read || action.error.is_some()) => Weight::Symptom,
            _ if is_new => Weight::Deviation,
            _ if serves || action.host == CLIENTS => Weight::Routine,
            _ => Weight::Work,
        }
    }

    /// All that begin until this time, in order.
    fn all(&self, until: u64) -> Vec<Episode> {
        let (mut all, mut current): (Vec<Episode>, _) = (Vec::new(), BTreeMap::new());
        for (index, action) in self.trails.activity.actions.iter().enumerate() {
            let key = (self.trails.trails[index], action.process);
            let goes_on = |place: &&usize| {
                let last = self.trails.action(all[**place][all[**place].len() - 1]);
                let is_request = action.verb == Verb::Receive
                    && action.amount > 0
                    && action.socket.is_some_and(|it| it.serves());
                let awaits = last.verb == Verb::Stall
                    || action.verb == Verb::Wait
                    || self.is_within_operation(index)
                    || last.socket.is_some_and(|it| !it.serves());
                (!is_request || last.verb == Verb::Receive) && (action.at < last.at + PAUSE || awaits)
            };
            match current.get(&key).filter(goes_on) {
                Some(place) => all[*place].push(index),
                None if action.at <= until => {
                    current.insert(key, all.len());
                    all.push(vec![index]);
                }
                None => drop(current.remove(&key)),
            }
        }
        all.iter_mut().for_each(|episode| episode.retain(|it| self.weight(*it) > Weight::Nothing));
        all.retain(|it| !it.is_empty());
        all
    }

    /// Its most telling call: the first of the heaviest that has a line.
    pub fn key(&self, episode: &[usize]) -> (Weight, bool, Reverse<usize>) {
        episode
            .iter()
            .map(|it| (self.weight(*it), self.trails.has_line(*it), Reverse(*it)))
            .max()
            .unwrap_or((Weight::Nothing, false, Reverse(0)))
    }

    /// Its calls, with reads in a row from one place as one.
    fn groups<'e>(&self, episode: &'e [usize]) -> Vec<&'e [usize]> {
        let read = |it: &usize| {
            let Action { verb, socket, stack, amount, .. } = *self.trails.action(*it);
            (matches!(verb, Verb::Read | Verb::Receive) && amount > 0).then_some((socket, stack))
        };
        episode.chunk_by(|a, b| read(a).is_some() && read(a) == read(b)).collect()
    }

    /// At most [`CALLS`] of these actions: the heaviest, if there are more each kind twice at most, and both ends.
    pub fn shortened(&self, episode: &[usize]) -> Episode {
        let (mut kept, mut counts) = (episode.to_vec(), BTreeMap::new());
        let (weight, _, Reverse(key)) = self.key(episode);
        let has_culprit = weight == Weight::Culprit;
        kept.retain(|it| {
            !has_culprit || self.trails.action(*it).verb != Verb::Stall || self.weight(*it) == Weight::Culprit
        });
        kept.retain(|it| {
            *counts.entry(self.kinds[*it]).and_modify(|count| *count += 1).or_insert(1) <= 2
                || episode.len() <= CALLS
        });
        let ends = [kept.first().copied(), kept.last().copied()];
        kept.sort_by_cached_key(|it| {
            (Reverse((ends.contains(&Some(*it)), self.weight(*it))), it.abs_diff(key))
        });
        kept.truncate(CALLS);
        kept.sort_unstable();
        kept
    }
}

impl Teller<'_> {
    pub(super) fn episodes(&mut self, ops: &[Op<'_>]) {
        let Some(trails) = self.trails else { return };
        let kinds = |of: &Trails| Vec::from_iter((0..of.trails.len()).map(|it| of.kind(it)));
        let episodes = Episodes {
            trails,
            kinds: kinds(trails),
            usual: self.twin.map(|twin| kinds(&twin.trails).into_iter().collect()),
            operations: ops.iter().map(|op| op.index).collect(),
            at_risk: self.at_risk(trails, ops),
            periodic: self.twin.map(|twin| periodic(&twin.trails)).unwrap_or_default(),
            reversals: self.twin.map(|twin| reversals(trails, &twin.trails)).unwrap_or_default(),
            history: self.history,
            first_lines: (0..trails.trails.len())
                .rev()
                .filter(|it| trails.has_line(*it))
                .map(|it| (trails.action(it).process, it))
                .collect(),
            is_crash: self.is_crash,
        };
        let all = episodes.all(self.until);
        let mut told = episodes.of_operations(&all, ops);
        let own = told.clone();
        told.extend(episodes.others(&all, &told, self.trouble_begins()));
        let overtaken = episodes.overtaken(&all, &own).filter(|it| !told.contains(it));
        told.extend(overtaken);
        told.extend(episodes.reload(&all, &told));
        // If no operation shows the anomaly, the last answer before it may.
        let answers = |it: &&Episode| {
            it.iter().any(|it| {
                episodes.is_only_here(*it)
                    && trails.action(*it).socket.is_some_and(|it| it.hosts[1] == CLIENTS)
            })
        };
        told.extend(all.iter().rfind(answers).filter(|it| {
            ops.is_empty()
                && !self.is_crash
                && episodes.key(it).1
                && !told.iter().any(|other| episodes.is_like(it, other) && episodes.is_like(other, it))
        }));
        let decisive =
            told.iter().map(|it| episodes.key(it)).max().filter(|(weight, ..)| *weight > Weight::Work);
        let decisive = overtaken
            .filter(|_| decisive.is_none_or(|it| it.0 <= Weight::Symptom))
            .map(|it| episodes.key(it))
            .or(decisive);
        for episode in told {
            let key @ (weight, _, Reverse(index)) = episodes.key(episode);
            let (calls, first) = (self.calls(&episodes, episode), trails.action(episode[0]));
            let (operation, more) =
                (trails.operation(index), (episodes.groups(episode).len() - calls.len()) as u64);
            let link = episodes.link(episode, &own).filter(|_| !own.contains(&episode));
            let is_after = [0, episode.len() - 1].map(|at| !episodes.is_within_operation(episode[at]));
            let mut step = Step::of(
                &Event::Calls { operation, is_after, calls, more, link },
                first.at,
                Some(self.host(first.host)),
            );
            (step.fields.decisive, step.fields.locations) =
                (Some(key) == decisive, self.call(trails, index).locations);
            step.fields.call_at_nanos = (first.host != CLIENTS).then(|| stop_time(trails, index));
            if self.join_operation(&step) {
                continue;
            }
            self.facts.push((if weight > Weight::Work { Rank::Evidence } else { Rank::Reaction }, step));
        }
        let difference = ops.iter().find_map(|op| self.difference(&episodes, op));
        let difference = difference.or_else(|| ops.iter().find_map(|op| self.never_with(&episodes, op)));
        let absent = difference.into_iter().chain(self.never_again(&episodes));
        self.facts.extend(absent.map(|step| (Rank::Reaction, step)));
    }

    /// Lets an operation's own step stand for one that has only its request and its answer, and says whether it does.
    fn join_operation(&mut self, Step { fields, node, .. }: &Step) -> bool {
        let op = fields.operation.map(|it| self.history.op(it as usize));
        let wire = op.zip(node.as_ref()).and_then(|(op, node)| self.on_the_wire(&op, node));
        let client = Some(self.host(CLIENTS));
        let is_plain = |it: &Call| it.peer == client && it.remark.is_none() && it.error.is_none();
        let mut steps = self.facts.iter_mut().map(|(_, it)| it);
        let own = steps.find(|it| it.kind == StepKind::Operation && it.fields.operation == fields.operation);
        match (&fields.calls[..], own) {
            ([request, answer], Some(own))
                if wire.is_some() && is_plain(request) && is_plain(answer) && own.fields.calls.is_empty() =>
            {
                own.add_answer(StepFields { locations: answer.locations.clone(), ..fields.clone() });
                true
            }
            ([request, .., answer], Some(own))
                if [request, answer].iter().all(|it| it.peer == client && !it.text.is_empty()) =>
            {
                own.text = own.text.replace(&wire.unwrap_or_default(), "");
                false
            }
            _ => false,
        }
    }

    pub(super) fn calls(&self, episodes: &Episodes<'_>, episode: &[usize]) -> Vec<Call> {
        let (trails, groups) = (episodes.trails, episodes.groups(episode));
        let kept = episodes.shortened(&Vec::from_iter(groups.iter().map(|it| it[0])));
        let part = |it: &usize| match self.call(trails, *it) {
            Call { verb: Verb::Read, file, .. } => file,
            Call { text, amount, .. } if text.is_empty() => format!("({amount} bytes)"),
            Call { text, .. } => text,
        };
        let call = |group: &[usize]| Call {
            only_here: group.iter().any(|it| episodes.is_only_here(*it)),
            remark: self.remark(episodes, group[0]),
            parts: group.iter().filter(|_| group.len() > 1).map(part).collect(),
            ..self.call(trails, group[0])
        };
        groups.into_iter().filter(|it| kept.contains(&it[0])).map(call).collect()
    }

    fn remark(&self, episodes: &Episodes<'_>, index: usize) -> Option<Remark> {
        let Episodes { trails, kinds, reversals, .. } = episodes;
        if let Some((number, earlier)) = reversals.get(&index) {
            let Call { text, at_nanos, .. } = self.call(trails, *earlier);
            return Some(Remark::GoesBack { number: number.to_string(), earlier: text, at_nanos });
        }
        let abandoned = || {
            (0..kinds.len()).filter(|it| kinds[*it] == kinds[index] && trails.is_abandoned(*it)).count()
                as u64
        };
        trails.remark(index).or_else(|| {
            (episodes.is_only_here(index) && trails.is_abandoned(index))
                .then(|| Remark::Abandoned(abandoned()))
        })
    }
}

/// The kinds of lines that a run logs by itself once it serves.
fn periodic(run: &Trails) -> BTreeSet<u64> {
    let alone = (0..run.trails.len())
        .filter(|it| run.action(*it).verb == Verb::Log && run.trails[*it] == Trail::Other(*it));
    let is_starting = |it: &usize| {
        run.activity.actions[..*it]
            .iter()
            .all(|other| other.process != run.action(*it).process || other.verb != Verb::Receive)
    };
    alone.filter(|it| !is_starting(it)).map(|it| run.kind(it)).collect()
}

/// The time for `--stop-at`: a call's return, the microsecond after a stall, or the last return before the end of a process.
fn stop_time(trails: &Trails, index: usize) -> u64 {
    let own = trails.action(index);
    if own.verb == Verb::Stall {
        return own.at + 1000;
    }
    let returns = |it: &&Action| {
        (it.process, it.task) == (own.process, own.task)
            && !matches!(it.verb, Verb::Stall | Verb::Exit | Verb::Crash)
    };
    trails.activity.actions[..=index].iter().rfind(returns).unwrap_or(own).at
}
