//! What one worker tells the others, and learns from them.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, RandomState};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use squall_campaign::{Refused, home};
use squall_reports::hunt::{self, Finding, HuntReport};
use squall_share::{Board, Kind, LEASE, Place, Topic, Worker};

use super::{Sent, Work, failed};
use crate::hunt::cause::cause_of;
use crate::hunt::causes::{Causes, FaultKinds, suffix, symptom_of};
use crate::hunt::groups::{Example, Groups};
use crate::hunt::known::Known;
use crate::hunt::mishaps;
use crate::hunt::recipe::Recipe;
use crate::hunt::record::{Record, now};

/// Each worker draws one of so many ranges of so many seeds, so it needs no number and no agreement with the others. Among
/// 1,000 workers, two draw the same range in one hunt of twenty.
const RANGES: (u64, u64) = (10_000_000, 1_000_000);
/// A place that has been silent for so long has an earlier night's hunt, of programs that may have changed since.
pub(super) const STALE: Duration = Duration::from_secs(12 * 3600);

const STAGGER: Duration = Duration::from_secs(2);

/// The first seed of a new worker.
pub(in crate::hunt) fn first_seed(seed: u64) -> u64 {
    seed.wrapping_add(random() % RANGES.0 * RANGES.1)
}

/// A number that differs between workers, although they have the same seed.
fn random() -> u64 {
    RandomState::new().hash_one(0)
}

/// The signatures of the findings on a board.
pub(super) fn signatures(board: &Board) -> impl Iterator<Item = String> {
    board
        .texts(Kind::Seen)
        .filter_map(|(_, text)| serde_json::from_slice(text).ok())
        .map(|it: Seen| it.signature)
}

/// The note on a finding. With the recipe any worker can make the example again.
#[derive(Serialize, Deserialize)]
struct Seen {
    signature: String,
    recipe: Recipe,
    /// Those of its symptom, so that all workers give a run the same signature.
    causes: Causes,
}

/// The note on an explained finding.
#[derive(Serialize, Deserialize)]
struct Explained {
    signature: String,
    needed: Option<FaultKinds>,
}

/// What some worker must do before the hunt can pass.
pub(in crate::hunt) struct Duties {
    pub harms: bool,
    /// The seeds of earlier hunts' findings.
    pub retries: BTreeSet<u64>,
}

/// This worker among the others.
pub(in crate::hunt) struct Peers {
    worker: Arc<Worker>,
    pub place: Place,
    joined: Instant,
    /// What the board was read for, because this worker met it for the first time.
    looked_up: RefCell<BTreeSet<Topic>>,
    /// The notes that this worker has sent or taken in.
    noted: RefCell<BTreeSet<(Kind, Topic)>>,
    sent_runs: RefCell<BTreeSet<String>>,
    /// The number of findings that the latest report has.
    findings: Cell<usize>,
    /// The recipes of the findings that others have examples of.
    recipes: RefCell<BTreeMap<String, Recipe>>,
    /// The faults that those were shown to need.
    needs: RefCell<BTreeMap<String, FaultKinds>>,
    /// Since when the place is out of reach.
    troubled: Cell<Option<Instant>>,
}

impl Peers {
    /// Joins the workers at `path`. `hunt` is a digest of what is hunted.
    pub fn join(path: &Path, hunt: String, duties: Duties, record: &mut Record) -> anyhow::Result<Peers> {
        let place = Place::at(&home::expand(path)).map_err(failed)?;
        let report = &mut record.report;
        let silence = place.workers().map_err(failed)?.iter().map(|it| it.age).min();
        if let Some(silence) = silence.filter(|it| *it > STALE) {
            return Err(Refused(format!(
                "{place} has a hunt whose last worker ended {} hours ago; name a new place, and continue with `--from {place}`",
                silence.as_secs() / 3600
            ))
            .into());
        }
        // A resumed worker gets a new id, because two copies of its store may be resumed.
        let mut row = report.workers.pop().unwrap_or_default();
        row.resumes.extend((!row.id.is_empty()).then(|| (row.id.clone(), report.runs())));
        // The test may have changed since, and a merge takes the best result of each harm.
        (report.harms, report.evidence.tests, row.harmed_targets) = Default::default();
        let (id, topic) = (Worker::new_id(), Topic::of(&hunt));
        report.workers = vec![hunt::Worker {
            id: id.clone(),
            hunt,
            shard: report.shard.clone(),
            started: now(),
            state: hunt::WorkerState::Running,
            runs: report.runs(),
            tried_harms: duties.harms.then_some(false),
            unretried: row.unretried.or(Some(duties.retries).filter(|it| !it.is_empty())),
            ..row
        }];
        // A new store gets its id before the place does, or a merge would take that of a killed worker for a hunt of its own.
        // A store with runs must stay as it is if the place refuses the worker.
        if record.report.runs() == 0 {
            record.save()?;
        }
        let worker = Worker::join(place.clone(), id, &topic, &serialized(record)).map_err(failed)?;
        let (looked_up, noted, sent_runs, findings, recipes, needs, troubled) = Default::default();
        let (worker, joined) = (Arc::new(worker), Instant::now());
        Ok(Peers { worker, place, joined, looked_up, noted, sent_runs, findings, recipes, needs, troubled })
    }

    async fn blocking<T: Default + Send + 'static>(
        &self,
        call: impl FnOnce(&Worker) -> T + Send + 'static,
    ) -> T {
        let worker = self.worker.clone();
        tokio::task::spawn_blocking(move || call(&worker)).await.unwrap_or_default()
    }

    pub async fn read_board(&self) {
        self.blocking(Worker::read_board).await;
    }

    /// Reads the board if a run has shown something for the first time, because another worker may have just met it too.
    pub async fn look_up(&self, shown: Vec<Topic>) {
        let unseen = |topic: &Topic| self.worker.board().age(Kind::Seen, topic).is_none();
        let new = shown.into_iter().filter(|it| self.looked_up.borrow_mut().insert(it.clone()) && unseen(it));
        if new.count() > 0 {
            self.read_board().await;
        }
    }

    /// Takes in what the board says of examples and causes. Returns the findings that were newly shown to need faults.
    pub fn take_in(&self, groups: &mut Groups, causes: &mut Causes) -> Vec<(String, FaultKinds)> {
        let (board, mut noted) = (self.worker.board(), self.noted.borrow_mut());
        groups.elsewhere.extend(board.topics(Kind::Seen).cloned());
        let mut new = |kind| {
            Vec::from_iter(
                board.texts(kind).filter(|(topic, _)| noted.insert((kind, (*topic).clone()))).map(|it| it.1),
            )
        };
        // A note that cannot be read only leaves its work to be done again.
        for seen in new(Kind::Seen).into_iter().filter_map(|text| serde_json::from_slice::<Seen>(text).ok()) {
            causes.merge(seen.causes);
            self.recipes.borrow_mut().insert(seen.signature, seen.recipe);
        }
        let explained = new(Kind::Done).into_iter().filter_map(|text| serde_json::from_slice(text).ok());
        let needs = Vec::from_iter(explained.filter_map(|it: Explained| Some((it.signature, it.needed?))));
        needs.iter().for_each(|(signature, needed)| causes.record_needed_faults(signature, needed.clone()));
        self.needs.borrow_mut().extend(needs.clone());
        needs
    }

    /// The signatures and recipes of the findings that others have examples of, and that are not `known`.
    pub fn foreign(&self, known: &Known) -> Vec<(String, Recipe)> {
        let (recipes, needs) = (self.recipes.borrow(), self.needs.borrow());
        let with_cause = |signature: &String| {
            needs.get(signature).map(|it| format!("{}{}", symptom_of(signature), suffix(it)))
        };
        recipes
            .iter()
            .filter(|(it, _)| !known.has(it) && !with_cause(it).is_some_and(|it| known.has(&it)))
            .map(|(signature, recipe)| (signature.clone(), recipe.clone()))
            .collect()
    }

    /// Sends the new examples, then the report, and then the notes that tell others of them.
    pub fn publish(&self, record: &Record) {
        let Record { report, state, dir, .. } = record;
        let mut notes = Vec::new();
        let mut is_urgent = !report.running;
        let board = self.worker.board();
        for (topic, run, finding) in examples(report) {
            if self.sent_runs.borrow_mut().insert(run.clone()) {
                self.worker.send_run(run, dir.join(run));
                is_urgent = true;
            }
            let seen = finding.and_then(|Finding { signature, .. }| {
                let (recipe, causes) =
                    (state.examples.get(signature)?.clone(), state.causes.about(signature));
                serde_json::to_vec(&Seen { signature: signature.clone(), recipe, causes }).ok()
            });
            if board.age(Kind::Seen, &topic).is_none()
                && self.noted.borrow_mut().insert((Kind::Seen, topic.clone()))
            {
                notes.push((topic, seen.unwrap_or_default()));
            }
        }
        let findings = report.findings.iter().filter(|it| it.runs > 0).count();
        is_urgent |= self.findings.replace(findings) != findings || !notes.is_empty();
        self.worker.send_report(serialized(record), is_urgent);
        notes.into_iter().for_each(|(topic, text)| self.worker.send_note(topic, Kind::Seen, text));
    }

    /// Waits for a random part of [`STAGGER`]. Workers that end together would otherwise all write claims on the same work.
    pub async fn stagger(&self) {
        tokio::time::sleep(STAGGER.mul_f64((random() % 1000) as f64 / 1000.0)).await;
    }

    /// Whether some worker has finished this.
    pub fn is_done(&self, work: Work<'_>) -> bool {
        is_done(&self.worker.board(), &work.topic(), self.counts_from(work))
    }

    /// The harms count only if they were done since this worker has joined, because the test may have changed before.
    fn counts_from(&self, work: Work<'_>) -> Option<Instant> {
        matches!(work, Work::Harms(_)).then_some(self.joined)
    }

    /// Whether some worker is doing this.
    pub fn is_claimed(&self, work: Work<'_>) -> bool {
        self.worker.board().claimants(&work.topic()).next().is_some()
    }

    /// Tries to become the worker that does this. It must then call [`Peers::release`].
    pub async fn claim(&self, work: Work<'_>) -> bool {
        let (topic, from) = (work.topic(), self.counts_from(work));
        self.blocking(move |worker| worker.claim(&topic, |board| !is_done(board, &topic, from))).await
    }

    /// Sends the result of some work, and says that it is finished.
    pub fn finish(&self, work: Work<'_>, record: &Record) {
        let mut text = Vec::new();
        if let Work::Explanation(signature) = work
            && let Some(finding) = record.report.findings.iter().find(|it| it.signature == signature)
        {
            finding.run.iter().for_each(|run| self.worker.send_run(run, record.dir.join(run)));
            let needed = finding.story.as_ref().and_then(|it| it.needed.clone()).map(FaultKinds::from_iter);
            text = serde_json::to_vec(&Explained { signature: signature.to_owned(), needed })
                .unwrap_or_default();
            self.noted.borrow_mut().insert((Kind::Done, work.topic()));
        }
        self.worker.send_report(serialized(record), true);
        self.worker.send_note(work.topic(), Kind::Done, text);
    }

    pub fn release(&self, work: Work<'_>) {
        self.worker.release(work.topic());
    }

    /// What the user should know about the place since the last call.
    pub fn news(&self) -> Vec<String> {
        let trouble = self.worker.trouble();
        let since = trouble.as_ref().map(|_| self.troubled.get().unwrap_or_else(Instant::now));
        let change = (self.troubled.replace(since).is_some() != since.is_some()).then(|| match trouble {
            Some(error) => format!("warning: {error}; the hunt goes on, and keeps trying"),
            None => format!("{} can be reached again", self.place),
        });
        change
            .into_iter()
            .chain(self.worker.take_unsent_runs().iter().map(|it| format!("warning: {it}")))
            .collect()
    }

    /// Whether the place has been out of reach for so long that the others take this worker for lost.
    pub fn is_cut_off(&self) -> bool {
        self.troubled.get().is_some_and(|since| since.elapsed() > LEASE)
    }

    /// Waits until everything has arrived. An interrupted worker may be about to be killed, and waits less.
    pub async fn leave(&self, is_interrupted: bool) -> Result<(), squall_share::Error> {
        let patience = if is_interrupted || self.is_cut_off() { LEASE / 12 } else { LEASE };
        self.blocking(move |worker| worker.flush(patience).err()).await.map_or(Ok(()), Err)
    }
}

fn is_done(board: &Board, topic: &Topic, from: Option<Instant>) -> bool {
    board.age(Kind::Done, topic).is_some_and(|age| from.is_none_or(|from| age <= from.elapsed()))
}

fn serialized(Record { report, state, .. }: &Record) -> Vec<u8> {
    // Both are written to the hunt's folder as well, which reports a failure.
    serde_json::to_vec(&Sent { report, state }).unwrap_or_default()
}

/// What a report has examples of, with the name of each one's run.
fn examples(report: &HuntReport) -> impl Iterator<Item = (Topic, &String, Option<&Finding>)> {
    let topic = |kind, name: &str| Work::Example(kind, name).topic();
    let findings =
        report.findings.iter().map(move |it| (topic(Example::New, &it.signature), &it.run, Some(it)));
    let problems =
        report.problems.iter().map(move |it| (topic(Example::Problem, &cause_of(it)), &it.run, None));
    let notices =
        report.notices.iter().map(move |it| (topic(Example::Warning, &mishaps::key(it)), &it.run, None));
    findings
        .chain(problems)
        .chain(notices)
        .filter_map(|(topic, run, finding)| Some((topic, run.as_ref()?, finding)))
}
