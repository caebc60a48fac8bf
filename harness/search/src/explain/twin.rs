//! The passing twin: a run with the same campaign and seed that lacks the anomaly, and where the two part.

use std::collections::{BTreeMap, BTreeSet};

use squall_campaign::internal::remove_tree;
use squall_checkers::Valid;
use squall_checkers::run::{Window, windows};
use squall_facts::activity::{Action, Location, Verb};
use squall_facts::story::Event;
use squall_history::{History, Op, Outcome};
use squall_reports::internal::Step;
use squall_reports::text::at;
use squall_simulated::internal::Witnessed;

use super::code::Code;
use super::episodes::{CALLS, Episodes, Weight};
use super::exchanges::gist;
use super::faults::event;
use super::tell::Teller;
use super::trails::{CLIENTS, Trail, Trails};
use crate::experiment::{Failure, Lab, Plans, with_only};
use crate::run::logs::{lines, template};
use crate::run::stored::{findings, history};
use crate::run::times::origin;

/// The number of other timings that are tried if no fault makes the difference.
const BRANCHES: u64 = 4;
/// A text is all of its call's data if at most so many bytes are missing.
const FRAMING: u64 = 4;
/// A call has stopped if the twin has so many more, and its node is active so many nanoseconds later.
const REGULAR: usize = 4;
const QUIET: u64 = 1_000_000_000;

pub(super) struct Twin {
    /// How it differs, in words.
    pub description: String,
    pub history: History,
    pub trails: Trails,
    /// The kinds of lines that its nodes log once they are ready.
    pub routine_lines: BTreeSet<u64>,
    /// The longest wait that was seen with each stack.
    pub waits: BTreeMap<Vec<Location>, u64>,
}

/// Leaves out the first of the `needed` faults, or else all, or else draws other timings from `since` on.
pub(super) async fn find(
    lab: &mut Lab<'_>,
    failure: &Failure,
    needed: &[Window<'_>],
    since: u64,
    code: &Code,
) -> anyhow::Result<Option<Twin>> {
    let (all, mut candidates) = (windows(&failure.history), Vec::new());
    if let Some(gone) = needed.first().filter(|_| needed.len() == 1) {
        let others = all.iter().map(|it| it.begin.id).filter(|id| *id != gone.begin.id);
        candidates
            .push((format!("without {}", event(&failure.history, gone)), with_only(&failure.plan, others)));
    }
    if all.len() > candidates.len() {
        candidates.push(("without faults".to_owned(), with_only(&failure.plan, [])));
    }
    let faultless = candidates.len();
    candidates.extend((1..=BRANCHES).map(|it| {
        (format!("with other timings from {}", at(since)), failure.branch(&failure.plan, since, it))
    }));
    for (nth, (how, plan)) in candidates.into_iter().enumerate() {
        // Most branches fail too, and a trial through snapshots is cheaper than a recorded run.
        let is_hopeless = nth >= faultless
            && lab.together(vec![plan.clone()], Plans::Same).await?.iter().all(|it| it.failure.is_some());
        if is_hopeless || lab.runner.stop.is_stopped() {
            continue;
        }
        let dir = lab.scratch_folder();
        let (result, recording) = lab.keep(&plan, dir.clone()).await?;
        // Other checks may miss the fault that was left out.
        let mut failed = failure.result.checks.iter().filter(|(_, it)| !it.anomalies.is_empty());
        let is_decided =
            failed.all(|(name, _)| result.checks.get(name).is_none_or(|it| it.valid == Valid::Yes));
        let passes = findings(&result).is_empty() && result.hash.is_some() && is_decided;
        let twin = code.masked(&dir, recording).activity.filter(|_| passes).zip(history(&dir).ok()).map(
            |(activity, history)| {
                let ready = origin(&history) + history.phase_start("warm-up").unwrap_or(0);
                let witnessed = Witnessed::of(&dir).unwrap_or_default();
                let lines = lines(&dir, &witnessed);
                let routine_lines = lines.iter().filter(|it| it.at >= ready).map(|it| it.template).collect();
                Twin {
                    description: format!("the same run {how}"),
                    trails: Trails::of(activity, &history),
                    history,
                    routine_lines,
                    waits: witnessed.places.into_iter().collect(),
                }
            },
        );
        remove_tree(&dir).ok();
        if passes {
            return Ok(twin);
        }
    }
    Ok(None)
}

/// Whether a node changes a file with it, or asks another.
fn is_work(action: &Action) -> bool {
    action.host != CLIENTS
        && match action.verb {
            Verb::Send => action.socket.is_some_and(|it| !it.serves()) && !action.text.is_empty(),
            verb => matches!(verb, Verb::Write | Verb::Flush | Verb::Rename | Verb::Remove),
        }
}

impl Teller<'_> {
    /// The twin's first call with an operation's value that this run never makes with it.
    pub(super) fn never_with(&self, episodes: &Episodes<'_>, op: &Op<'_>) -> Option<Step> {
        let (there, here, value) = (&self.twin?.trails, episodes.trails, self.mark(op)?);
        let is_lacking = |theirs: &Action| {
            let goal = |it: &Action| (it.host, it.verb, it.socket.map(|it| it.hosts), template(&it.file));
            let mut alike = (0..here.trails.len()).filter(|it| goal(here.action(*it)) == goal(theirs));
            alike.all(|it| {
                !here.has(it, &value)
                    && here.action(it).error.is_none()
                    && here.action(it).amount <= here.action(it).text.len() as u64 + FRAMING
            })
        };
        let mut with_value = (0..there.trails.len())
            .filter(|it| is_work(there.action(*it)) && there.has(*it, &value))
            .take(CALLS);
        let index = with_value.find(|it| is_lacking(there.action(*it)))?;
        let (action, call) = (there.action(index), self.call(there, index));
        Some(Step::of(
            &Event::NeverWith { operation: op.index, value, call },
            action.at,
            Some(self.host(action.host)),
        ))
    }

    /// The regular call that a node stops making, although it lives and the twin goes on with it.
    pub(super) fn never_again(&self, episodes: &Episodes<'_>) -> Option<Step> {
        let (there, here) = (&self.twin?.trails, episodes.trails);
        let healed = windows(self.history).iter().map(Window::to).max()?;
        let goal = |it: &Action| {
            (
                it.verb,
                it.socket.map(|it| it.ports[1]),
                template(&it.file),
                it.socket.map(|_| template(gist(&it.text).split(' ').next().unwrap_or_default())),
            )
        };
        let own = (0..here.trails.len()).filter(|it| is_work(here.action(*it)));
        let lasts = BTreeMap::from_iter(own.map(|it| (goal(here.action(it)), it)));
        let later = |index: usize, from: u64| {
            there
                .activity
                .actions
                .iter()
                .filter(|it| it.at > from && is_work(it) && goal(it) == goal(here.action(index)))
                .count()
        };
        let has_stopped = |it: &usize| {
            let last = here.action(*it);
            let lives = here
                .activity
                .actions
                .iter()
                .any(|it| it.host == last.host && it.at > healed.max(last.at) + QUIET);
            let is_own =
                (0..here.trails.len()).any(|it| here.action(it).process == last.process && here.has_line(it));
            is_own && lives && later(*it, healed.max(last.at)) >= REGULAR
        };
        // A server's writes stop because its requests do.
        let index = lasts
            .into_values()
            .filter(has_stopped)
            .min_by_key(|it| (here.action(*it).verb != Verb::Send, *it))?;
        let (action, call) = (here.action(index), self.call(here, index));
        Some(Step::of(
            &Event::NeverAgain { call, in_twin: later(index, action.at) as u64 },
            action.at,
            Some(self.host(action.host)),
        ))
    }

    /// What a node changes or asks for during this operation only in the twin.
    pub(super) fn difference(&self, episodes: &Episodes<'_>, op: &Op<'_>) -> Option<Step> {
        let (Twin { history, trails: there, .. }, here) = (self.twin?, episodes.trails);
        let same = history
            .ops()
            .filter(|it| (it.f, it.key, it.input, it.outcome) == (op.f, op.key, op.input, Outcome::Ok));
        let same = same.min_by_key(|it| it.start.abs_diff(op.start))?;
        let during = (0..here.trails.len()).filter(|it| (op.start..=op.end).contains(&here.action(*it).at));
        // The same call from other lines is not missing.
        let deed = |it: &Action| (it.host, it.verb, template(&it.file), template(&gist(&it.text)));
        let (done, deeds): (BTreeSet<_>, BTreeSet<_>) =
            during.map(|it| (episodes.kinds[it], deed(here.action(it)))).unzip();
        let own = Vec::from_iter(
            here.along(Trail::Operation(op.index)).filter(|it| episodes.weight(*it) > Weight::Nothing),
        );
        let theirs = Vec::from_iter(
            there.along(Trail::Operation(same.index)).filter(|it| there.action(*it).at <= same.end),
        );
        let is_missing = |it: &&usize| {
            let action = there.action(**it);
            is_work(action)
                && !done.contains(&there.kind(**it))
                && !deeds.contains(&deed(action))
                && own.iter().any(|it| here.action(*it).host == action.host)
        };
        let host = there.action(*theirs.iter().find(is_missing)?).host;
        let theirs = || theirs.iter().filter(|it| there.action(**it).host == host);
        let calls =
            Vec::from_iter(theirs().filter(is_missing).take(CALLS / 2).map(|it| self.call(there, *it)));
        let own = Vec::from_iter(own.iter().copied().filter(|it| here.action(*it).host == host));
        let locations = calls.first()?.locations.clone();
        let mut step = Step::of(
            &Event::OnlyInTwin { operation: op.index, calls },
            here.action(*own.last()?).at.min(op.end),
            Some(self.host(host)),
        );
        step.fields.call_at_nanos = Some(here.action(own[0]).at);
        (step.fields.locations, step.fields.calls) = (locations, self.calls(episodes, &own));
        step.fields.twin_calls = theirs().take(CALLS).map(|it| self.call(there, *it)).collect();
        Some(step)
    }
}
