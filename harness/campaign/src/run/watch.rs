//! Stops a run at the first anomaly. Operations are checked on a separate thread as they arrive, so that the recorder
//! never waits for the checker. Unexpected exits, two leaders in one term and assertions are checked inline.

use std::sync::mpsc::{Receiver, channel};

use squall_checkers::run::{Assertions, Exits, Terms};
use squall_checkers::{Budget, Check, IncrementalCheck, Valid};
use squall_engine::Stop;
use squall_engine::recorder::{Flushed, Watcher};
use squall_facts::notes::{Fact, SdkAssertion};
use squall_history::runlog::Merger;
use squall_history::{Entry, Event, History, Note};

/// The stop reason when a live check finds an anomaly.
pub(super) const FOUND: &str = "an anomaly was found and `stop_on_anomaly` is set";

/// A watcher that raises `stop` as soon as the recorded history is invalid.
pub(crate) fn watcher(live: Option<Box<dyn IncrementalCheck>>, stop: Stop) -> Watcher {
    let mut operations = live.map(|live| {
        let (send, batches) = channel();
        // Ends when the recorder drops the watcher.
        let stop = stop.clone();
        std::thread::spawn(move || judge(live, &batches, &stop));
        (send, Merger::new())
    });
    let mut cluster = ClusterNotes::default();
    Box::new(move |flushed: Flushed<'_>| {
        for entry in flushed.entries {
            match (entry, &mut operations) {
                (Entry::Op(event), Some((_, merger))) => merger.push(event.clone()),
                // The workload has no live check.
                (Entry::Op(_), None) => {}
                (entry, _) => cluster.push(entry),
            }
        }
        if cluster.has_anomaly() {
            stop.stop(FOUND);
        }
        if let Some((send, merger)) = &mut operations {
            // The checker thread exits once it has a verdict.
            let _ = send.send(merger.advance(flushed.watermark));
        }
    })
}

/// The notes and faults recorded so far.
#[derive(Debug, Default)]
struct ClusterNotes {
    history: History,
    news: bool,
}

impl ClusterNotes {
    fn push(&mut self, entry: &Entry) {
        match entry {
            Entry::Note(note) if may_convict(note) => {
                self.news = true;
                self.history.notes.push((**note).clone());
            }
            Entry::Fault(fault) => self.history.faults.push((**fault).clone()),
            _ => {}
        }
    }

    fn has_anomaly(&mut self) -> bool {
        if !std::mem::take(&mut self.news) {
            return false;
        }
        self.history.notes.sort_by_key(|note| note.time);
        let checks: [&dyn Check; 3] = [&Exits, &Terms, &Assertions::default()];
        checks.iter().any(|check| check.check(&self.history, &Budget::default()).valid == Valid::No)
    }
}

fn may_convict(note: &Note) -> bool {
    matches!(
        Fact::of(note),
        Fact::ProgramExit(_) | Fact::Term(_) | Fact::SdkAssertion(SdkAssertion { holds: Some(false), .. })
    )
}

fn judge(mut live: Box<dyn IncrementalCheck>, batches: &Receiver<Vec<Event>>, stop: &Stop) {
    while let Ok(batch) = batches.recv() {
        // Check all queued batches together.
        for event in batch.into_iter().chain(batches.try_iter().flatten()) {
            live.push(event);
        }
        if live.judge(&Budget::default()).valid == Valid::No {
            stop.stop(FOUND);
            return;
        }
    }
}
