//! The steps of a story that tell what the faults did: to nodes, to files and to replies.

use squall_checkers::run::{Window, leader_at, reigns, windows};
use squall_history::History;
use squall_reports::internal::StepKind;
use squall_reports::text::{self, counted, duration, shorten};
use squall_simulated::internal::FileLoss;

use super::exchanges::gist;
use super::tell::Teller;
use crate::shrink::events::parts;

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

/// The injections that are tested and told: the last ones up to the time `until`, or all if there are few.
pub(super) fn nearest(history: &History, until: u64) -> Vec<Window<'_>> {
    let mut all = windows(history);
    if all.len() > NEAREST {
        all.retain(|window| window.from() <= until);
    }
    all.split_off(all.len().saturating_sub(NEAREST))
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
    pub(super) fn faults(&mut self) {
        let history = self.history;
        let (all, near) = (windows(history), nearest(history, self.until));
        for window in all {
            let rank = if near.iter().any(|it| it.begin.id == window.begin.id) { 0 } else { 7 };
            let hits: Vec<_> = parts(history, &window).collect();
            for (number, (hit, _)) in hits.iter().rev().enumerate() {
                let was_leader =
                    leader_at(&reigns(history), hit.time).is_some_and(|it| it.node == hit.node.as_deref());
                let text =
                    format!("{}{}.", hit.text, if was_leader { "; it was last seen to lead" } else { "" });
                self.add(
                    if number < 2 { rank } else { rank.max(6) },
                    hit.time,
                    hit.node.clone(),
                    StepKind::Fault,
                    text,
                );
            }
            if hits.is_empty() {
                let (begin, leader) = (
                    window.begin,
                    leader_at(&reigns(history), window.from()).and_then(|it| it.node.map(str::to_owned)),
                );
                let leader = leader.map(|node| format!(" {node} was last seen to lead.")).unwrap_or_default();
                let (lasts, effect) = window.end.map_or(Default::default(), |end| {
                    (
                        format!(" for {}", duration(end.time - begin.time)),
                        format!(" ({})", shorten(&end.description, 120)),
                    )
                });
                let text = format!("The fault {}{lasts}: {}{effect}.{leader}", begin.kind, begin.description);
                let only = begin.nodes.first().filter(|_| begin.nodes.len() == 1).cloned();
                self.add(rank, begin.time, only, StepKind::Fault, text);
            }
        }
    }

    pub(super) fn losses(&mut self) {
        let witnessed = self.witnessed;
        for (number, loss) in witnessed.losses.iter().rev().filter(|it| !it.files.is_empty()).enumerate() {
            // Lost data and a missing file say more than a change that leaves no trace.
            let mut files: Vec<&FileLoss> = loss.files.iter().collect();
            files.sort_by_key(|file| (file.after.is_some_and(|size| size > 0), file.bytes == 0));
            let mut told: Vec<String> = files.iter().take(FILES_NAMED).map(|file| lost(file)).collect();
            told.extend(files.get(FILES_NAMED).map(|_| {
                format!("and {} changed", counted((files.len() - FILES_NAMED) as u64, "more file"))
            }));
            let node = self.host(loss.node as u8);
            let text = format!("On the disk of {node}, {}.", told.join("; "));
            self.add(
                if number < 2 { 1 } else { 5 },
                self.since_origin(loss.at),
                Some(node),
                StepKind::Loss,
                text,
            );
        }
    }

    pub(super) fn lost_replies(&mut self) {
        let witnessed = self.witnessed;
        // Replies to one kind of request are told once.
        let mut kinds = std::collections::BTreeSet::new();
        for reply in
            witnessed.replies.iter().filter(|it| self.since_origin(it.at) <= self.until).collect::<Vec<_>>()
        {
            let kind = crate::hunt::features::template(&shorten(&gist(&reply.request), 30));
            if kinds.insert(kind) {
                let [client, server] = reply.hosts.map(|host| self.host(host));
                let quoted = |what: &str, text: &str| {
                    if text.is_empty() { String::new() } else { format!(" The {what} begins “{text}”.") }
                };
                let (request, answer) =
                    (quoted("request", &gist(&reply.request)), quoted("reply", &gist(&reply.reply)));
                let text = format!(
                    "{server} has handled a request from {client}, but its reply is lost.{request}{answer}"
                );
                self.add(
                    if kinds.len() <= 3 { 1 } else { 5 },
                    self.since_origin(reply.at),
                    Some(server),
                    StepKind::Reply,
                    text,
                );
            }
        }
    }
}

/// What a power loss did to a file.
fn lost(FileLoss { name, before, after, is_replaced, bytes, span, is_torn }: &FileLoss) -> String {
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
        _ if before == after => format!("keeps its {after} bytes"),
        (_, 0) => format!("is now empty, from {before} bytes"),
        _ => format!("goes from {before} to {after} bytes"),
    };
    match span {
        _ if *is_replaced => {
            format!("`{name}` is an older file again, because its replacement was not flushed, and {size}")
        }
        Some((from, to)) if *bytes > 0 => {
            let torn = if *is_torn { ", a torn part of those" } else { "" };
            format!(
                "`{name}` loses {bytes} unflushed bytes{torn} written between offsets {from} and {to}, and {size}"
            )
        }
        _ => format!("`{name}` loses an unflushed change of its length, and {size}"),
    }
}
