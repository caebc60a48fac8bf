//! Chooses the episodes that a story tells.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use squall_facts::activity::{Action, Verb};
use squall_facts::story::{Link, Remark};
use squall_history::{Op, Value};

use super::episodes::{CALLS, Episode, Episodes, Weight, changes_file};
use super::exchanges::gist;
use super::trails::{CLIENTS, words};

/// The most episodes of the anomaly's operations, of one of them, and of anything else.
const OF_OPERATIONS: usize = 5;
const OF_ONE: usize = 4;
const OTHERS: usize = 3;
/// A reply is slow if it takes so many nanoseconds.
const SLOW: u64 = 80_000_000;

impl Episodes<'_> {
    fn actions<'e>(&'e self, episode: &'e [usize]) -> impl Iterator<Item = &'e Action> {
        episode.iter().map(|it| self.trails.action(*it))
    }

    /// Whether the other has all of its kinds of call.
    pub fn is_like(&self, episode: &[usize], other: &[usize]) -> bool {
        episode.iter().all(|own| other.iter().any(|it| self.kinds[*it] == self.kinds[*own]))
    }

    /// Whether a server does with a request only what one of the `callers` shows already, or works in code that has no lines.
    fn is_implied(&self, episode: &[usize], callers: &[&Episode]) -> bool {
        let ((weight, has_line, _), first) = (self.key(episode), self.trails.action(episode[0]));
        let end = first.socket.filter(|it| it.serves() && it.hosts[1] != CLIENTS).map(|it| it.other_end());
        let is_called = |caller: &&Episode| {
            self.key(caller).1 && self.actions(caller).any(|it| it.socket == end && !it.text.is_empty())
        };

        let only_answers = self.actions(episode).all(|it| it.socket == first.socket);
        (only_answers && weight <= Weight::Symptom || !has_line && weight <= Weight::Work)
            && end.is_some()
            && callers.iter().any(is_called)
    }

    /// What it shares with one of the `later` episodes of the anomaly's operations.
    pub fn link(&self, episode: &[usize], later: &[&Episode]) -> Option<Link> {
        let own = self.trails.action(episode[0]);
        let is_rare = |key: &&Value| {
            !key.is_nil() && 3 * self.history.ops().filter(|it| it.key == *key).count() <= self.history.len()
        };
        let key =
            |index| self.trails.operation(index).map(|it| self.history.op(it as usize).key).filter(is_rare);
        let with = |other: &&Episode| {
            let (first, number) = (self.trails.action(other[0]), self.trails.operation(other[0])?);
            let mut sockets = self.actions(episode).filter_map(|it| it.socket).filter(|it| !it.serves());
            // The main thread may serve all requests, and Go gives the record of a goroutine to another.
            let is_thread = own.task != u64::from(own.process) && u32::try_from(own.task).is_ok();
            (sockets
                .any(|own| self.actions(other).any(|it| it.socket == Some(own)))
                .then_some(Link::Connection(number)))
            .or((key(episode[0]).is_some() && key(episode[0]) == key(other[0])).then_some(Link::Key(number)))
            .or((is_thread && (own.process, own.task) == (first.process, first.task))
                .then_some(Link::Thread(number)))
        };
        later.iter().filter(|it| episode[0] < it[0]).filter_map(with).max()
    }

    /// Work that waits for a slow reply, names an object of one of the anomaly's `own` episodes, and is overtaken by that.
    pub fn overtaken<'e>(&self, all: &'e [Episode], own: &[&Episode]) -> Option<&'e Episode> {
        let asks = |it: &Action| {
            it.verb == Verb::Send && it.host != CLIENTS && it.socket.is_some_and(|it| !it.serves())
        };
        let objects = |episode: &[usize]| {
            let texts = Vec::from_iter(self.actions(episode).filter(|it| asks(it)).map(|it| gist(&it.text)));
            BTreeSet::from_iter(
                texts.iter().flat_map(|it| words(it).skip(1)).filter(|it| it.len() > 1).map(str::to_owned),
            )
        };
        let is_slow = |episode: &&Episode| {
            let mut pairs = self.actions(episode).zip(self.actions(episode).skip(1));
            pairs.any(|(request, reply)| {
                asks(request)
                    && reply.verb == Verb::Receive
                    && reply.amount > 0
                    && reply.at > request.at + SLOW
            })
        };
        let shared = |slow: &Episode| {
            let within = own
                .iter()
                .filter(|it| !is_slow(it) && (slow[0]..slow[slow.len() - 1]).contains(&it[it.len() - 1]));
            within.map(|it| objects(it).intersection(&objects(slow)).count()).max().filter(|it| *it > 0)
        };
        all.iter().filter(is_slow).filter_map(|it| Some((shared(it)?, it))).max().map(|(_, it)| it)
    }

    /// The first time that a new process reads a file which the `told` episodes have written, unless that is among them.
    pub fn reload<'e>(&self, all: &'e [Episode], told: &[&Episode]) -> Option<&'e Episode> {
        let writes =
            Vec::from_iter(told.iter().flat_map(|it| self.actions(it)).filter(|it| it.verb == Verb::Write));
        let reloads = |read: &Action| {
            read.verb == Verb::Read
                && writes.iter().any(|it| {
                    (it.host, &it.file) == (read.host, &read.file)
                        && it.process != read.process
                        && it.at < read.at
                })
        };
        all.iter().find(|it| self.actions(it).any(reloads)).filter(|it| self.key(it).1 && !told.contains(it))
    }

    /// The episodes of these operations, without those that only repeat another operation's.
    pub fn of_operations<'e>(&self, all: &'e [Episode], ops: &[Op<'_>]) -> Vec<&'e Episode> {
        let (mut chosen, mut shapes) = (Vec::new(), BTreeMap::new());
        for op in ops {
            let mut own =
                Vec::from_iter(all.iter().filter(|it| self.trails.operation(it[0]) == Some(op.index)));
            own.retain(|episode| {
                let ((weight, has_line, _), host) = (self.key(episode), self.trails.action(episode[0]).host);
                let has_remark = || episode.iter().take(CALLS).any(|it| self.trails.remark(*it).is_some());
                match host {
                    CLIENTS => {
                        episode.iter().take(CALLS).any(|it| {
                            matches!(self.trails.remark(*it), Some(Remark::Repeats(_) | Remark::ReplyTo(_)))
                        }) && weight > Weight::Routine
                    }
                    _ => {
                        weight > Weight::Routine
                            || has_line
                            || !self.trails.action(episode[0]).text.is_empty() && has_remark()
                    }
                }
            });
            let callers = own.clone();
            own.retain(|it| !self.is_implied(it, &callers));
            own.sort_by_cached_key(|it| Reverse(self.key(it)));
            own.retain(|episode| {
                let host = self.trails.action(episode[0]).host;
                let shape = BTreeSet::from_iter(
                    episode.iter().map(|it| (self.kinds[*it], &self.trails.action(*it).file)),
                );
                let (first, first_host, count) = shapes.entry(shape).or_insert((*op, host, 0));
                *count += 1;
                let overlaps =
                    first.start < op.end && op.start < first.end && self.key(episode).0 > Weight::Routine;
                // Two operations with one answer have met somewhere.
                let overlaps = overlaps
                    || ops.len() == 2
                        && first.output == op.output
                        && first.input != op.input
                        && !op.output.is_nil();
                *count == 1
                    || *count == 2 && if first.index == op.index { host == *first_host } else { overlaps }
            });
            chosen.extend(own.into_iter().take(OF_ONE));
        }
        chosen.sort_by_cached_key(|it| Reverse(self.key(it).0));
        chosen.truncate(OF_OPERATIONS);
        chosen
    }

    /// Episodes from this time on with an unusual kind of call that the `told` ones lack.
    pub fn others<'e>(&self, all: &'e [Episode], told: &[&Episode], from: u64) -> Vec<&'e Episode> {
        let told_actions = || told.iter().copied().flatten().map(|it| self.trails.action(*it));
        let mut seen = BTreeSet::from_iter(told.iter().copied().flatten().map(|it| self.kinds[*it]));
        let is_explained = told.iter().any(|it| self.key(it).0 >= Weight::Symptom);
        let is_related = |action: &Action| {
            told_actions().any(|it| {
                !action.file.is_empty() && [&it.file, &it.text].contains(&&action.file)
                    || it.socket.is_some() && it.socket == action.socket
            })
        };
        let mut others = Vec::from_iter(
            all.iter().filter(|it| !self.is_of_anomaly(it[0]) && self.trails.action(it[0]).host != CLIENTS),
        );
        others.retain(|it| {
            self.trails.action(it[it.len() - 1]).at >= from || it.iter().any(|it| self.at_risk.contains(it))
        });
        // A request that fails says so, but a timer's work can fail unnoticed.
        let is_silent = |it: &&Episode| {
            matches!(self.key(it), (Weight::Symptom, true, _))
                && self.trails.operation(it[0]).is_none()
                && self.trails.action(it[0]).verb == Verb::Send
        };
        if others.iter().any(is_silent) {
            others.retain(|it| {
                is_silent(it)
                    || self.key(it).0 != Weight::Symptom
                    || self.actions(it).any(|it| !it.file.is_empty())
                    || self.link(it, told).is_some()
            });
        }
        // Before a crash, the troubles of other nodes are seldom its cause.
        if let Some(culprit) = others
            .iter()
            .find(|it| self.key(it).0 == Weight::Culprit)
            .map(|it| self.trails.action(it[0]).host)
        {
            others.retain(|it| self.trails.action(it[0]).host == culprit || self.key(it).0 > Weight::Symptom);
        }
        // Of those that only suffer the fault, the last that shares something with the anomaly is the likeliest cause.
        let link = |it: &Episode| {
            (self.key(it).0 >= Weight::Symptom)
                .then(|| self.link(it, told))
                .flatten()
                .map(|link| (link, it[0]))
        };
        let nearest = others.iter().filter(|it| self.key(it).1).filter_map(|it| link(it)).max();
        others.sort_by_cached_key(|it| Reverse((self.key(it).0, link(it), self.key(it))));
        let is_news = |episode: &&Episode| {
            let has_line = self.key(episode).1;
            let is_worthy = |it: &&usize| match (self.weight(**it), self.trails.action(**it)) {
                (Weight::Symptom, action) => {
                    has_line
                        && (nearest.map_or(!is_explained, |(_, first)| first == episode[0] && !is_explained)
                            || is_related(action))
                }
                (Weight::Deviation, action) => {
                    has_line || action.verb == Verb::Exit || changes_file(action) && is_related(action)
                }
                (weight, _) => weight > Weight::Symptom,
            };
            episode.iter().filter(is_worthy).filter(|it| seen.insert(self.kinds[**it])).count() > 0
        };
        // How a program ended last matters more than how it did before.
        let last_end = others
            .iter()
            .copied()
            .filter(|it| it.len() > 1 && self.trails.action(it[it.len() - 1]).verb == Verb::Exit)
            .max();
        let mut chosen = Vec::from_iter(others.into_iter().filter(is_news).take(OTHERS));
        chosen.extend(last_end.filter(|it| !chosen.contains(it) && self.key(it).1));
        chosen
    }
}
