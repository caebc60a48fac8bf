//! One worker's side of a place. Two threads send its files and keep it alive, so a slow or absent place never stops a hunt.

use std::collections::{BTreeSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::board::{self, Board, Kind, Topic};
use crate::place::{Error, Place, patiently, report_key, run_key};
use crate::{PERIOD, archive};

/// The pause after a request has failed.
const RETRY: Duration = Duration::from_secs(2);
/// How often, and how long each time, a claim waits for those of others to be given up.
const CONTEST: (u32, Duration) = (10, Duration::from_millis(200));
const HELD: &[u8] = b"held\n";

enum Outgoing {
    Run(String, PathBuf),
    /// With whether it must not wait for the next sign of life.
    Report(Vec<u8>, bool),
    Note(Topic, Kind, Vec<u8>),
    Release(Topic),
}

#[derive(Default)]
struct Queue {
    /// The first stays here until it has arrived.
    waiting: VecDeque<Arc<Outgoing>>,
    /// The latest request that has failed, and whether one has succeeded since.
    failure: Option<(Error, Instant, bool)>,
    unsent_runs: Vec<String>,
    has_left: bool,
}

/// What is written again in each period. Its lock is held while writing, so an old version never replaces a new one.
#[derive(Default)]
struct Alive {
    report: Option<Vec<u8>>,
    claims: BTreeSet<Topic>,
}

struct Inner {
    id: String,
    place: Place,
    queue: Mutex<Queue>,
    changed: Condvar,
    alive: Mutex<Alive>,
    board: Mutex<Arc<Board>>,
}

/// A worker in a place. Its threads end when it is dropped.
pub struct Worker(Arc<Inner>);

impl std::fmt::Debug for Worker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "worker {} in {}", self.0.id, self.0.place)
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Worker {
    /// An id that no other worker has.
    pub fn new_id() -> String {
        format!("{:012x}", RandomState::new().hash_one(std::process::id()) >> 16)
    }

    /// Joins the workers of `hunt`, and sends a first report. Fails if the place has another hunt, or cannot be written.
    pub fn join(place: Place, id: String, hunt: &Topic, report: &[u8]) -> Result<Worker, Error> {
        let board = Board::of(&place)?;
        if board.topics(Kind::Hunt).any(|it| it != hunt) {
            return Err(Error::lasting(format!(
                "{place} has a hunt with another description, campaign or provider; give each hunt a place of its own"
            )));
        }
        let is_first = board.topics(Kind::Hunt).next().is_none();
        let (queue, changed, alive) = Default::default();
        let inner = Arc::new(Inner { id, place, queue, changed, alive, board: Mutex::new(Arc::new(board)) });
        if is_first {
            patiently(|| inner.put_note(hunt, Kind::Hunt, &[]))?;
        }
        patiently(|| inner.deliver(&Outgoing::Report(report.to_vec(), true)))?;
        let worker = Worker(inner);
        for job in [Inner::send_all, Inner::keep_alive] {
            let inner = worker.0.clone();
            let spawned = std::thread::Builder::new().name("share".into()).spawn(move || job(&inner));
            spawned.map_err(|e| Error::passing(format!("a thread cannot be started: {e}")))?;
        }
        Ok(worker)
    }

    /// The board as it was last read.
    pub fn board(&self) -> Arc<Board> {
        locked(&self.0.board).clone()
    }

    /// Reads the board now, unless the place is out of reach. Blocks.
    pub fn read_board(&self) {
        if self.trouble().is_none() {
            self.0.noting(self.0.read_board()).ok();
        }
    }

    /// Why the latest request has failed, if it has.
    pub fn trouble(&self) -> Option<Error> {
        locked(&self.0.queue).failure.clone().filter(|it| !it.2).map(|it| it.0)
    }

    /// Why the example runs since the last call could not be packed.
    pub fn take_unsent_runs(&self) -> Vec<String> {
        std::mem::take(&mut locked(&self.0.queue).unsent_runs)
    }

    /// Sends the folder of an example run, or a newer version of it.
    pub fn send_run(&self, name: &str, dir: PathBuf) {
        self.send(Outgoing::Run(name.to_owned(), dir));
    }

    /// Replaces the report, at once if it `is_urgent`.
    pub fn send_report(&self, report: Vec<u8>, is_urgent: bool) {
        let mut queue = locked(&self.0.queue);
        // Reports must not pile up while the place is out of reach.
        if queue.waiting.len() > 1
            && queue.waiting.back().is_some_and(|it| matches!(**it, Outgoing::Report(_, false)))
        {
            queue.waiting.pop_back();
        }
        drop(queue);
        self.send(Outgoing::Report(report, is_urgent));
    }

    /// Leaves a note.
    pub fn send_note(&self, topic: Topic, kind: Kind, text: Vec<u8>) {
        self.send(Outgoing::Note(topic, kind, text));
    }

    /// Gives up a claim, once all that was sent before has arrived.
    pub fn release(&self, topic: Topic) {
        self.send(Outgoing::Release(topic));
    }

    fn send(&self, outgoing: Outgoing) {
        locked(&self.0.queue).waiting.push_back(Arc::new(outgoing));
        self.0.changed.notify_all();
    }

    /// Tries to become the only worker on a topic that `is_open`. Blocks for up to some seconds.
    ///
    /// A worker wins if it sees no other claim after it has written its own, so two cannot both win. Of those that see each
    /// other, all but the one with the lowest id give up.
    pub fn claim(&self, topic: &Topic, is_open: impl Fn(&Board) -> bool) -> bool {
        let inner = &self.0;
        // After an outage, the claims of others look lapsed until they have renewed them.
        if locked(&inner.queue).failure.as_ref().is_some_and(|it| !it.2 || it.1.elapsed() < PERIOD) {
            return false;
        }
        let rival =
            |board: &Board| board.claimants(topic).filter(|it| *it != inner.id).min().map(str::to_owned);
        if !inner.noting(inner.read_board()).is_ok_and(|board| is_open(&board) && rival(&board).is_none()) {
            return false;
        }
        let contest = || {
            let mut alive = locked(&inner.alive);
            alive.claims.insert(topic.clone());
            inner.put_note(topic, Kind::Claim, HELD)?;
            drop(alive);
            for _ in 0..CONTEST.0 {
                let board = inner.read_board()?;
                match rival(&board) {
                    Some(other) if other > inner.id && is_open(&board) => std::thread::sleep(CONTEST.1),
                    rival => return Ok(rival.is_none() && is_open(&board)),
                }
            }
            Ok(false)
        };
        let has_won = inner.noting(contest()).unwrap_or(false);
        if !has_won {
            // The claim is no longer renewed, so it lapses if this fails.
            inner.noting(inner.deliver(&Outgoing::Release(topic.clone()))).ok();
        }
        has_won
    }

    /// Waits until all that was sent has arrived. Fails once nothing has arrived for `patience`.
    pub fn flush(&self, patience: Duration) -> Result<(), Error> {
        let mut queue = locked(&self.0.queue);
        let (mut left, mut since) = (queue.waiting.len(), Instant::now());
        while !queue.waiting.is_empty() {
            if queue.waiting.len() < left {
                (left, since) = (queue.waiting.len(), Instant::now());
            }
            if let Some((error, at, _)) = queue.failure.as_ref().filter(|_| since.elapsed() > patience)
                && *at > since
            {
                return Err(error.clone());
            }
            queue = self.0.wait(queue, RETRY);
        }
        Ok(())
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        locked(&self.0.queue).has_left = true;
        self.0.changed.notify_all();
    }
}

impl Inner {
    fn wait<'a>(&self, queue: MutexGuard<'a, Queue>, most: Duration) -> MutexGuard<'a, Queue> {
        self.changed.wait_timeout(queue, most).unwrap_or_else(PoisonError::into_inner).0
    }

    /// Sleeps, and returns whether the worker is still there.
    fn pause(&self, time: Duration) -> bool {
        let waited = self.changed.wait_timeout_while(locked(&self.queue), time, |it| !it.has_left);
        !waited.unwrap_or_else(PoisonError::into_inner).0.has_left
    }

    /// Remembers how a request has ended.
    fn noting<T>(&self, result: Result<T, Error>) -> Result<T, Error> {
        let failure = &mut locked(&self.queue).failure;
        match &result {
            Ok(_) => failure.iter_mut().for_each(|it| it.2 = true),
            Err(error) => *failure = Some((error.clone(), Instant::now(), false)),
        }
        result
    }

    fn put_note(&self, topic: &Topic, kind: Kind, text: &[u8]) -> Result<(), Error> {
        self.place.files.put(&board::key(topic, kind, &self.id), text)
    }

    fn read_board(&self) -> Result<Arc<Board>, Error> {
        let old = locked(&self.board).clone();
        let new = Arc::new(old.renewed(&self.place)?);
        *locked(&self.board) = new.clone();
        Ok(new)
    }

    fn deliver(&self, outgoing: &Outgoing) -> Result<(), Error> {
        match outgoing {
            Outgoing::Run(name, dir) => match archive::pack(dir).or_else(|_| archive::pack(dir)) {
                Ok(packed) => self.place.files.put(&run_key(&self.id, name), &packed),
                // What follows must arrive all the same. The second try is for a file that was replaced meanwhile.
                Err(e) => {
                    locked(&self.queue).unsent_runs.push(format!("{} cannot be shared: {e}", dir.display()));
                    Ok(())
                }
            },
            Outgoing::Report(report, is_urgent) => {
                let packed = archive::compress(report).map_err(|e| Error::passing(e.to_string()))?;
                let mut alive = locked(&self.alive);
                let packed = alive.report.insert(packed);
                if *is_urgent { self.place.files.put(&report_key(&self.id), packed) } else { Ok(()) }
            }
            Outgoing::Note(topic, kind, text) => self.put_note(topic, *kind, text),
            Outgoing::Release(topic) => {
                let mut alive = locked(&self.alive);
                alive.claims.remove(topic);
                self.put_note(topic, Kind::Claim, &[])
            }
        }
    }

    fn send_all(&self) {
        let mut queue = locked(&self.queue);
        while !queue.has_left {
            let Some(first) = queue.waiting.front().cloned() else {
                queue = self.wait(queue, PERIOD);
                continue;
            };
            drop(queue);
            // A report that can wait makes no request, and so says nothing about the place.
            let delivered = match *first {
                Outgoing::Report(_, false) => self.deliver(&first),
                _ => self.noting(self.deliver(&first)),
            };
            if delivered.is_err() {
                self.pause(RETRY);
            }
            queue = locked(&self.queue);
            if delivered.is_ok() {
                queue.waiting.pop_front();
                self.changed.notify_all();
            }
        }
    }

    fn keep_alive(&self) {
        let mut time = PERIOD;
        while self.pause(time) {
            let renew = || {
                let alive = locked(&self.alive);
                alive.claims.iter().try_for_each(|topic| self.put_note(topic, Kind::Claim, HELD))?;
                alive.report.iter().try_for_each(|it| self.place.files.put(&report_key(&self.id), it))
            };
            time = self.noting(renew().and_then(|()| self.read_board())).map_or(RETRY, |_| PERIOD);
        }
    }
}
