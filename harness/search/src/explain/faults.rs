//! The steps of a story that tell what the faults did: to nodes, to files and to replies.

use std::collections::BTreeSet;

use squall_checkers::run::{Window, leader_at, reigns, windows};
use squall_cluster::internal::CUT_WITHIN_PAGE;
use squall_facts::activity::Location;
use squall_facts::notes::{FailpointHit, ProgramExit};
use squall_facts::story::{Event, Rank, SizeBefore, Unflushed};
use squall_history::{History, Note, Op, Outcome};
use squall_reports::text::{self, shorten};
use squall_simulated::internal::{Cut, FileLoss, Loss, LostReply};

use super::exchanges::gist;
use super::operations::writes;
use super::tell::{SAME_MOMENT, Teller};
use crate::reduce::events::parts;

/// The number of files that one power loss names.
const FILES_NAMED: usize = 3;
/// The number of injections that are tested and told.
const NEAREST: usize = 4;

/// The victims of a fault at a time, with the leader marked.
fn victims(history: &History, nodes: &[String], time: u64) -> String {
    let (reigns, mut nodes) = (reigns(history), nodes.to_vec());
    nodes.sort();
    let leads = |node: &str| leader_at(&reigns, time).is_some_and(|reign| reign.node == Some(node));
    let names = nodes
        .iter()
        .map(|node| if leads(node) { format!("{node} (last seen to lead)") } else { node.clone() });
    names.collect::<Vec<_>>().join(", ")
}

/// The injections that are tested and told: all if there are few, or else the last ones up to the time `until`, and the first
/// after the time `since`, because a value that it has destroyed may be missed much later.
pub(super) fn nearest(history: &History, (since, until): (u64, u64)) -> Vec<Window<'_>> {
    let mut all = windows(history);
    // If no fault has a proven effect, only an experiment can show that none is needed.
    if all.iter().any(|window| window.effective() != Some(false)) {
        all.retain(|window| window.effective() != Some(false));
    }
    if all.len() > NEAREST {
        all.retain(|window| window.from() <= until);
    }
    let mut last = all.split_off(all.len().saturating_sub(NEAREST));
    if let Some(first) = all.into_iter().find(|window| window.from() >= since) {
        last[0] = first;
    }
    last
}

/// An injection in a few words.
pub(super) fn event(history: &History, window: &Window<'_>) -> String {
    let hits: Vec<_> = parts(history, window).collect();
    let time = if let [(hit, _)] = hits[..] { hit.time } else { window.from() };
    match victims(history, &window.begin.nodes, time) {
        names if names.is_empty() => format!("the {} at {}", window.begin.kind, text::at(time)),
        names => format!("the {} of {names} at {}", window.begin.kind, text::at(time)),
    }
}

impl Teller<'_> {
    pub(super) fn faults(&mut self, unneeded: &[u32]) {
        let history = self.history;
        let (all, near) = (windows(history), nearest(history, (self.since, self.until)));
        for window in all.into_iter().filter(|it| !unneeded.contains(&it.begin.id)) {
            let rank = if near.iter().any(|it| it.begin.id == window.begin.id) {
                Rank::Cause
            } else {
                Rank::Distant
            };
            let hits: Vec<_> = parts(history, &window).collect();
            let until = self.until;
            for (number, (hit, _)) in hits.iter().rev().filter(|(hit, _)| hit.time <= until).enumerate() {
                let was_leader =
                    leader_at(&reigns(history), hit.time).is_some_and(|it| it.node == hit.node.as_deref());
                // An error strikes at once, and the engine notes it later.
                let fired = FailpointHit::read(&hit.data)
                    .fired_nanos
                    .filter(|_| window.begin.kind == "failpoint-error");
                let event = Event::Hit {
                    description: hit.text.clone(),
                    was_leader,
                    backtrace: self.backtrace(hit).unwrap_or_default(),
                };
                self.add(
                    if number < 2 { rank } else { rank.max(Rank::Earlier) },
                    fired.unwrap_or(hit.time),
                    hit.node.clone(),
                    &event,
                );
            }
            if hits.is_empty()
                && window.effective() != Some(false)
                && (window.from() <= until || rank == Rank::Cause)
            {
                let (begin, leader) = (
                    window.begin,
                    leader_at(&reigns(history), window.from()).and_then(|it| it.node.map(str::to_owned)),
                );
                let ended = window.end.map(|end| (end.time - begin.time, end.description.clone()));
                let event = Event::Fault {
                    kind: begin.kind.clone(),
                    description: begin.description.clone(),
                    ended,
                    leader,
                };
                let only = begin.nodes.first().filter(|_| begin.nodes.len() == 1).cloned();
                self.add(rank, begin.time, only, &event);
            }
        }
    }

    /// Where the thread of a failpoint's hit was.
    fn backtrace(&self, hit: &Note) -> Option<Vec<Location>> {
        let FailpointHit { fired_nanos: Some(fired), before, after, .. } = FailpointHit::read(&hit.data)
        else {
            return None;
        };
        let is_send = before.or(after)?.starts_with("send ");
        let own = self.witnessed.held.iter().filter(|it| self.node(it.host) == hit.node.as_deref());
        let held = own.min_by_key(|it| self.since_origin(it.at).abs_diff(fired))?;
        // Without files, a send shows only the same functions of a library whatever it is for.
        let is_telling = !is_send || held.stack.iter().any(|it| it.line.is_some());
        (is_telling && self.since_origin(held.at).abs_diff(fired) < SAME_MOMENT)
            .then(|| self.code.locations(&held.stack))
    }

    /// The files that nodes have made shorter after a restart, as they do to repair them.
    pub(super) fn cuts(&mut self) {
        let (history, witnessed, mut told) = (self.history, self.witnessed, BTreeSet::new());
        for Cut { at, host, name, written: (written, before), size } in witnessed.cuts.iter().rev() {
            let (at, written, node) = (self.since_origin(*at), self.since_origin(*written), self.host(*host));
            let ended = |it: &Note| {
                it.kind == ProgramExit::KIND
                    && it.node.as_ref() == Some(&node)
                    && (written..at).contains(&it.time)
            };
            let name = name.split_once("/data/").map_or(&**name, |(_, within)| within);
            let is_between = |it: &&Loss| {
                it.node == usize::from(*host) && (written..at).contains(&self.since_origin(it.at))
            };
            let mut lost = witnessed.losses.iter().filter(is_between).flat_map(|it| &it.files);
            let had = match lost.rfind(|it| it.name == name).and_then(|it| it.after) {
                Some(left) if left == *size => continue,
                Some(left) => SizeBefore::LeftByPowerLoss(left),
                None => SizeBefore::Written { size: *before, at: written },
            };
            let mut steps =
                self.facts.iter().map(|(_, it)| it).filter(|it| it.at_nanos.abs_diff(at) < 50 * SAME_MOMENT);
            let is_in_calls = steps.any(|it| {
                it.fields
                    .calls
                    .iter()
                    .any(|it| it.file == name && it.locations.iter().any(|it| it.line.is_some()))
            });
            if at <= self.until && !is_in_calls && history.notes.iter().any(ended) && told.insert(*host) {
                let cut = Event::Cut { file: name.to_owned(), size: *size, before: had };
                self.add(
                    if told.len() <= 2 { Rank::Reaction } else { Rank::Repetition },
                    at,
                    Some(node),
                    &cut,
                );
            }
        }
    }

    /// How many writes were confirmed while a file that a power loss has changed was not flushed.
    fn unflushed(&self, files: &[&FileLoss], at: u64) -> Option<Unflushed> {
        let file = files.iter().take(FILES_NAMED).filter(|it| it.bytes > 0).max_by_key(|it| it.age)?;
        let (since, at) = (self.since_origin(at.saturating_sub(file.age)), self.since_origin(at));
        let is_since = |op: &Op<'_>| op.outcome == Outcome::Ok && since < op.end && op.end <= at;
        let count = self.history.ops().filter(is_since).filter(writes).count() as u64;
        Some(Unflushed { file: file.name.clone(), since, confirmed: count })
    }

    pub(super) fn losses(&mut self) {
        let witnessed = self.witnessed;
        for (number, loss) in witnessed.losses.iter().rev().filter(|it| !it.files.is_empty()).enumerate() {
            // Lost data and a missing file say more than a change that leaves no trace.
            let mut files: Vec<&FileLoss> = loss.files.iter().collect();
            files.sort_by_key(|file| (file.after.is_some_and(|size| size > 0), file.bytes == 0));
            let cut = files.iter().find(|it| it.is_cut_within_page);
            let event = Event::Loss {
                files: files.iter().take(FILES_NAMED).map(|file| lost(file)).collect(),
                more: files.len().saturating_sub(FILES_NAMED) as u64,
                unflushed: self.unflushed(&files, loss.at),
                caveat: cut.map(|it| format!("{CUT_WITHIN_PAGE} (`{}`)", it.name)),
            };
            let rank = if number < 2 { Rank::Evidence } else { Rank::Repetition };
            self.add(rank, self.since_origin(loss.at), Some(self.host(loss.node as u8)), &event);
        }
    }

    /// When a request whose reply was lost is repeated. One that is common, such as a `COMMIT`, is not the same request.
    fn sent_again(&self, lost: &LostReply) -> Option<u64> {
        let messages = &self.traffic?.messages;
        let first = messages
            .iter()
            .rfind(|it| it.at <= lost.at && it.hosts == lost.hosts && it.text.starts_with(&lost.request))?;
        let same = Vec::from_iter(messages.iter().filter(|it| it.is_whole && it.text == first.text));
        let [once, again, ..] = same[..] else { return None };
        (once.at == first.at && same.len() <= 4 && !lost.request.is_empty())
            .then(|| self.since_origin(again.at))
    }

    pub(super) fn lost_replies(&mut self) {
        let witnessed = self.witnessed;
        // Replies to one kind of request are told once.
        let mut kinds = BTreeSet::new();
        for reply in
            witnessed.replies.iter().filter(|it| self.since_origin(it.at) <= self.until).collect::<Vec<_>>()
        {
            let kind = crate::run::logs::template(&shorten(&gist(&reply.request), 30));
            if kinds.insert(kind) {
                let [client, server] = reply.hosts.map(|host| self.host(host));
                let event = Event::LostReply {
                    client,
                    request: gist(&reply.request),
                    reply: gist(&reply.reply),
                    sent_again: self.sent_again(reply),
                };
                let rank = if kinds.len() <= 3 { Rank::Evidence } else { Rank::Repetition };
                self.add(rank, self.since_origin(reply.at), Some(server), &event);
            }
        }
    }
}

/// What a power loss did to a file.
fn lost(FileLoss { name, before, after, is_replaced, bytes, span, is_torn, .. }: &FileLoss) -> String {
    let (Some(before), Some(after)) = (before, after) else {
        return match after {
            Some(size) => {
                format!("`{name}` ({size} bytes) is back, because its removal or renaming was not flushed")
            }
            None => {
                format!("`{name}` ({} bytes) is gone, because its name was not flushed", before.unwrap_or(0))
            }
        };
    };
    let size = match (before, after) {
        _ if before == after => format!("keeps its size of {after} bytes"),
        (_, 0) => format!("is now empty, from {before} bytes"),
        _ => format!("goes from {before} to {after} bytes"),
    };
    match span {
        _ if *is_replaced => {
            format!("`{name}` is an older file again, because its replacement was not flushed, and {size}")
        }
        Some((from, to)) if *bytes > 0 => {
            // A torn write counts as lost, although some of its sectors survive.
            let (most, torn) = if *is_torn { ("up to ", ", a torn part of those") } else { ("", "") };
            format!(
                "`{name}` loses {most}{bytes} unflushed bytes{torn} written between offsets {from} and {to}, and {size}"
            )
        }
        _ => format!("`{name}` loses an unflushed change of its length, and {size}"),
    }
}
