//! Reads the workers' reports and examples from a place.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::{Duration, Instant};

use squall_campaign::Refused;
use squall_history::SCHEMA_VERSION;
use squall_reports::hunt::{Doubt, HuntReport, WorkerState};
use squall_reports::text::counted;
use squall_share::{Board, PERIOD, Place, Present};

use super::peers::{STALE, signatures};
use super::sum::missing_shards;
use super::{Sent, failed};
use crate::SearchObserver;
use crate::hunt::record::{Record, State};

/// The number of requests at a time.
const READERS: usize = 16;
/// `--from` reads so many workers beside those with examples. Each worker of the next hunt does that, and all of them reach
/// nearly the same places.
const INHERITED: usize = 16;

/// The workers of one place.
#[derive(Debug)]
pub(in crate::hunt) struct Gathered {
    place: Place,
    /// Their folders are their ids, until their examples are fetched.
    pub records: Vec<Record>,
    /// The signatures on its board.
    found: BTreeSet<String>,
    silence: Option<Duration>,
}

impl Gathered {
    /// Reads all workers, after waiting up to `wait` for them to end.
    pub fn all(path: &Path, wait: Duration, observer: &dyn SearchObserver) -> anyhow::Result<Gathered> {
        let (place, begun) = (Place::at(path).map_err(failed)?, Instant::now());
        let mut records: BTreeMap<String, Record> = BTreeMap::new();
        let mut awaited = String::new();
        let (board, silence) = loop {
            // The board comes first, because a report is there before the notes on its findings.
            let (board, present) = match Board::of(&place).and_then(|board| Ok((board, place.workers()?))) {
                Err(error) if !error.is_lasting && begun.elapsed() < wait => {
                    observer.hunt_noted(&format!("warning: {error}; trying again"));
                    continue;
                }
                read => read.map_err(failed)?,
            };
            // A report is read again only if its worker may have gone on, and none is read while waiting is certain.
            let has_ended =
                |it: &&Present| records.get(&it.id).is_some_and(|it| is_in(it, WorkerState::Ended));
            let unread = Vec::from_iter(present.iter().filter(|it| !has_ended(it)));
            let is_last = begun.elapsed() >= wait;
            let mut is_running = false;
            for batch in unread.chunks(READERS) {
                let read = read_all(&place, batch)?;
                is_running |= read.iter().any(|it| is_in(it, WorkerState::Running));
                records.extend(batch.iter().map(|it| it.id.clone()).zip(read));
                if is_running && !is_last {
                    break;
                }
            }
            let missing = missing_shards(records.values().flat_map(|it| &it.report.workers)).len() as u64;
            let now = match (is_running, missing) {
                _ if is_last => None,
                (true, _) => Some("the workers to end".to_owned()),
                (_, 1..) => Some(format!("{} to begin", counted(missing, "shard"))),
                _ => records.is_empty().then(|| "the first worker".to_owned()),
            };
            let Some(now) = now else { break (board, present.iter().map(|it| it.age).min()) };
            if now != awaited {
                observer.hunt_noted(&format!("waiting for {now}"));
                awaited = now;
            }
            std::thread::sleep(
                (begun.elapsed() / 10).clamp(PERIOD / 15, PERIOD).min(wait.saturating_sub(begun.elapsed())),
            );
        };
        if records.is_empty() {
            return Err(Refused(format!(
                "--merge: no worker has written to {place}; name the place of their `--share`"
            ))
            .into());
        }
        Ok(Gathered {
            place,
            records: records.into_values().collect(),
            found: signatures(&board).collect(),
            silence,
        })
    }

    /// Adds to a merged hunt what the place as a whole says.
    pub fn complete(&self, report: &mut HuntReport) {
        report.workers.first_mut().into_iter().for_each(|it| it.found_by_others.extend(self.found.clone()));
        if let Some(hours) = self.silence.filter(|it| *it > STALE).map(|it| it.as_secs() / 3600) {
            let reason = format!(
                "no worker has written to {} for {hours} hours, so its runs may be of older programs",
                self.place
            );
            report.evidence.of_parts.push(Doubt::untested(reason));
        }
    }

    /// Reads enough workers for a later hunt to continue from.
    pub fn some(path: &Path) -> anyhow::Result<Vec<Record>> {
        let place = Place::at(path).map_err(failed)?;
        let finders = place.workers_with_runs().map_err(failed)?;
        let present = place.workers().map_err(failed)?;
        let chosen = present.iter().zip(0..).filter(|(it, at)| *at < INHERITED || finders.contains(&it.id));
        let batches = Vec::from_iter(chosen.map(|it| it.0));
        let read =
            batches.chunks(READERS).map(|batch| read_all(&place, batch)).collect::<Result<Vec<_>, _>>()?;
        Ok(read.into_iter().flatten().collect())
    }

    /// Unpacks each worker's examples into a folder of its own below `scratch`.
    pub fn take_with_examples(&mut self, scratch: &Path) -> anyhow::Result<Vec<Record>> {
        for Record { dir, report, .. } in &mut self.records {
            let id = dir.to_string_lossy().into_owned();
            *dir = scratch.join(&id);
            let HuntReport { findings, problems, notices, .. } = report;
            let runs =
                findings.iter_mut().map(|it| &mut it.run).chain(problems.iter_mut().map(|it| &mut it.run));
            for run in runs.chain(notices.iter_mut().map(|it| &mut it.run)) {
                // The name comes from a file, and must not lead out of the folder.
                let Some(name) =
                    run.take().filter(|it| Path::new(it).file_name().is_some_and(|name| name == &**it))
                else {
                    continue;
                };
                let to = dir.join(&name);
                *run =
                    (to.is_dir() || self.place.fetch_run(&id, &name, &to).map_err(failed)?).then_some(name);
            }
        }
        Ok(std::mem::take(&mut self.records))
    }
}

fn is_in(record: &Record, state: WorkerState) -> bool {
    record.report.workers_that_are(state) > 0
}

fn read_all(place: &Place, workers: &[&Present]) -> anyhow::Result<Vec<Record>> {
    std::thread::scope(|scope| {
        let readers = Vec::from_iter(workers.iter().map(|worker| scope.spawn(|| read(place, worker))));
        readers
            .into_iter()
            .map(|it| it.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    })
}

fn read(place: &Place, present: &Present) -> anyhow::Result<Record> {
    let refused =
        |what: String| Refused(format!("the report of the worker {} in {place} {what}", present.id));
    let Sent::<HuntReport, State> { mut report, state } =
        serde_json::from_slice(&place.report(&present.id).map_err(failed)?)
            .map_err(|e| refused(format!("cannot be read: {e}; use the squall that wrote it")))?;
    if report.schema_version > SCHEMA_VERSION {
        return Err(refused("was written by a newer squall; use that one".into()).into());
    }
    match &mut report.workers[..] {
        [worker] if worker.state == WorkerState::Running && present.is_silent() => {
            worker.state = WorkerState::Lost
        }
        [_] => {}
        _ => return Err(refused("is not that of one worker; remove it".into()).into()),
    }
    Ok(Record::in_memory(present.id.clone().into(), report, state))
}
