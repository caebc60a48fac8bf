//! The steps of a story that quote logs: lines that set failing runs apart, and what the nodes that take part say about
//! their state.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use squall_checkers::Anomaly;
use squall_facts::details::Circumstances;
use squall_facts::story::{Event, Rank};
use squall_reports::internal::Story;

use super::tell::Teller;
use crate::run::logs::{Line, lines, readable, template};
use crate::run::siblings::Siblings;

/// A kind of line sets failing runs apart if its share among them exceeds that among passing ones by this much.
const CONTRAST: f64 = 0.25;
/// One step quotes at most this many lines of a node, which were written within this many nanoseconds.
const TOGETHER: (usize, u64) = (3, 20_000_000);
/// The most steps that quote lines, and the number of them that take the place of less important facts.
const STEPS: (usize, usize) = (7, 3);

struct Quote {
    at: u64,
    node: String,
    text: String,
    /// Whether no passing run has such a line.
    is_special: bool,
    /// Its place among all lines.
    place: usize,
    /// Its place in the order of importance.
    order: usize,
}

impl Teller<'_> {
    /// `said` are the last words of a program, which the anomaly's step has.
    pub(super) fn quotes(&mut self, dir: &Path, siblings: &Siblings, anomaly: &Anomaly, said: Option<&str>) {
        let room = (Story::STEPS_MAX - 1)
            .saturating_sub(self.facts.iter().filter(|(rank, _)| *rank <= Rank::Context).count());
        // Once calls show a cause in the code, lines are only background, and those of that node are among its calls.
        let (located, room) =
            self.located().map_or((None, room.clamp(STEPS.1, STEPS.0)), |it| (it.node.clone(), 1));
        let mut chosen: Vec<Quote> = Vec::new();
        let worthy = self
            .worth_quoting(dir, siblings, anomaly)
            .into_iter()
            .filter(|it| said != Some(&it.text) && (it.is_special || located.as_ref() != Some(&it.node)));
        for (quote, order) in worthy.take(STEPS.0 * TOGETHER.0).zip(0..) {
            let place = chosen.partition_point(|it| it.place < quote.place);
            chosen.insert(place, Quote { order, ..quote });
            if self.grouped(&chosen).len() > room {
                chosen.remove(place);
            }
        }
        let mut groups = self.grouped(&chosen);
        groups.sort_by_key(|group| group.iter().map(|it| it.order).min());
        for (number, group) in groups.into_iter().enumerate() {
            let lines = group.iter().map(|it| (it.text.clone(), it.is_special)).collect();
            let rank = if number < STEPS.1 { Rank::LogLine } else { Rank::Repetition };
            self.add(
                rank,
                group[0].at,
                Some(group[0].node.clone()),
                &Event::Logged { lines, passing_runs: siblings.passing.runs },
            );
        }
    }

    /// Cuts lines that are in order of time into steps. No other step comes between the lines of one.
    fn grouped<'q>(&self, quotes: &'q [Quote]) -> Vec<&'q [Quote]> {
        let is_between =
            |a: &Quote, b: &Quote| self.facts.iter().any(|(_, it)| (a.at..=b.at).contains(&it.at_nanos));
        let runs = quotes.chunk_by(|a, b| a.node == b.node && b.at - a.at <= TOGETHER.1 && !is_between(a, b));
        runs.flat_map(|run| run.chunks(TOGETHER.0)).collect()
    }

    /// The last line of each kind and node before the anomaly, the most telling first.
    fn worth_quoting(&self, dir: &Path, siblings: &Siblings, anomaly: &Anomaly) -> Vec<Quote> {
        let steps = || self.facts.iter().filter(|(rank, _)| *rank <= Rank::Reaction).map(|(_, step)| step);
        let from = steps().map(|it| it.at_nanos).min().unwrap_or_else(|| self.trouble_begins());
        // The nodes of the anomaly, and the victims of the faults that are told.
        let named = Circumstances::read(&anomaly.details).node;
        let involved: BTreeSet<&str> = steps().filter_map(|it| it.node.as_deref()).chain(named).collect();
        let mut all = lines(dir, self.witnessed);
        // Indented lines continue another one.
        all.retain(|line| line.text.contains(' ') && !line.text.starts_with([' ', '\t']));
        // Of a write with several lines, such as a traceback, the first and the last say the most.
        let is_inner = |near: &[Line]| near.iter().all(|it| (it.at, &it.node) == (near[0].at, &near[0].node));
        let mut inner = [false].into_iter().chain(Vec::from_iter(all.windows(3).map(is_inner)));
        all.retain(|_| inner.next() != Some(true));
        all.iter_mut()
            .for_each(|line| (line.at, line.text) = (self.since_origin(line.at), readable(&line.text)));
        // What the twin says too is no step, nor is what a step of calls has quoted.
        let calls = self.facts.iter().flat_map(|(_, step)| &step.fields.calls);
        let quoted = BTreeSet::from_iter(calls.map(|it| template(&it.text)));
        all.retain(|it| {
            self.twin.is_none_or(|twin| !twin.routine_lines.contains(&it.template))
                && !quoted.contains(&template(&it.text))
        });
        let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
        all.iter().for_each(|line| *counts.entry(line.template).or_default() += 1);
        // What a node has said word for word at its first start is no news.
        let start = self.history.phase_start("warm-up").unwrap_or(0).min(from);
        let usual: BTreeSet<_> =
            all.iter().take_while(|it| it.at < start).map(|it| (&it.node, timeless(&it.text))).collect();
        let is_special = |line: &Line| siblings.is_only_in_failing(line.template);
        let takes_part = |line: &Line| involved.contains(&*line.node);
        let mut seen = BTreeSet::new();
        let lines = all.iter().enumerate().rev().filter(|(_, line)| {
            let is_news = line.at >= from
                && line.text.split(' ').count() > 2
                && !usual.contains(&(&line.node, timeless(&line.text)));
            let is_telling = takes_part(line) || siblings.contrast(line.template) >= CONTRAST;
            line.at <= self.until
                && (is_special(line) || is_news && is_telling)
                && seen.insert((line.template, takes_part(line).then_some(&line.node)))
        });
        let mut lines = Vec::from_iter(lines);
        let weight = |line: &Line| {
            let contrast = if is_special(line) { 1.0 } else { siblings.contrast(line.template).max(0.0) };
            let lateness =
                line.at.saturating_sub(from) as f64 / self.until.saturating_sub(from).max(1) as f64;
            contrast + f64::from(u8::from(takes_part(line))) + 1.0 / counts[&line.template] as f64 + lateness
        };
        lines.sort_by(|(_, a), (_, b)| weight(b).total_cmp(&weight(a)));
        // Each kind once, before any of them again from another node in other words.
        let mut kinds = BTreeSet::new();
        let (first, again): (Vec<_>, Vec<_>) =
            lines.into_iter().partition(|(_, line)| kinds.insert(line.template));
        let mut said = BTreeSet::from_iter(first.iter().map(|(_, line)| line.text.replace(&line.node, "")));
        let again = again.into_iter().filter(|(_, line)| said.insert(line.text.replace(&line.node, "")));
        let quote = |(place, line): (usize, &Line)| Quote {
            at: line.at,
            node: line.node.clone(),
            text: line.text.clone(),
            is_special: is_special(line),
            place,
            order: 0,
        };
        first.into_iter().chain(again).map(quote).collect()
    }
}

/// The words of a line other than times of day and process ids, which differ at each start.
fn timeless(line: &str) -> Vec<&str> {
    let is_stamp = |word: &str| word.starts_with(|c: char| c.is_ascii_digit()) && word.contains(':');
    line.split(' ').filter(|word| !is_stamp(word) && !word.starts_with("pid=")).collect()
}
