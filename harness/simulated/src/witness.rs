//! What only the simulator sees of a run, for the story of a finding. Looking does not change the run.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_facts::activity::Location;
use squall_kernel::address::HARNESS;
use squall_kernel::numbers::FTRUNCATE;
use squall_kernel::{BEGIN, Call, Kernel, Life, Shared, State};

use crate::backtrace::Symbols;
use crate::disk::Loss;
use crate::gaps::call_name;
use crate::readable::text_of;
use crate::stall::saved_frame;

/// Its name in a run's folder.
pub const WITNESS_FILE: &str = "witness.json";
/// The virtual time between two looks at the threads, and the shortest wait that is noted.
const SURVEY_EVERY: u64 = 1_000_000_000;
const WAITS_MAX: usize = 4096;
/// The number of writes that are noted for one file.
const WRITES_MAX: usize = 50_000;

/// How much of a run is written to `witness.json`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TraceLevel {
    /// There is no such file.
    #[default]
    Nothing,
    /// Power losses, waits and lost replies. The rest slows a run down.
    Cheap,
    /// Everything.
    Everything,
}

/// The contents of `witness.json`. Times are nanoseconds since the start of the simulation, and hosts are indexes of
/// nodes, or 255 for the clients.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Witnessed {
    /// The power losses, in order.
    pub losses: Vec<Loss>,
    /// The threads of nodes that waited for long without a timeout.
    pub blocked: Vec<Blocked>,
    /// If everything is witnessed: the goroutines that waited at the last look, and the threads that did with a timeout.
    pub waiting: Vec<Blocked>,
    /// Each stack with which a thread or goroutine was ever seen to wait, and the longest such wait.
    pub places: Vec<(Vec<Location>, u64)>,
    /// The latest lost replies, in order.
    pub replies: Vec<LostReply>,
    /// For each file that nodes have written, by its path in the run's folder: the time and the size after each write.
    pub writes: BTreeMap<String, Vec<(u64, u64)>>,
    /// The files that nodes have made shorter, in order.
    pub cuts: Vec<Cut>,
    /// The threads that failpoints have held, in order.
    pub held: Vec<Held>,
}

/// A call of `ftruncate` that leaves a file shorter than its last write did.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cut {
    /// When.
    pub at: u64,
    /// Its host.
    pub host: u8,
    /// The file's path in the run's folder.
    pub name: String,
    /// The time of the last write, and the size after it.
    pub written: (u64, u64),
    /// The new size.
    pub size: u64,
}

/// A thread at a failpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Held {
    /// When the failpoint fired.
    pub at: u64,
    /// Its host.
    pub host: u8,
    /// Its frames, the innermost first. Empty without symbols.
    #[serde(default)]
    pub stack: Vec<Location>,
}

impl Witnessed {
    /// Reads it from a run's folder. `None` if there is no readable file.
    pub fn of(dir: &Path) -> Option<Witnessed> {
        serde_json::from_slice(&std::fs::read(dir.join(WITNESS_FILE)).ok()?).ok()
    }
}

/// A thread in one long system call.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blocked {
    /// Its host.
    pub host: u8,
    /// The id of its process.
    #[serde(default)]
    pub process: u32,
    /// The name of its process.
    pub program: String,
    /// The name of the call.
    pub call: String,
    /// The host and port at the other end of the connection on which it waits.
    pub peer: Option<(u8, u16)>,
    /// When it last got the processor.
    pub since: u64,
    /// When it was last seen to wait.
    pub until: u64,
    /// The timeout of its call.
    #[serde(default)]
    pub timeout: Option<u64>,
    /// Its frames, the innermost first, if everything is witnessed.
    #[serde(default)]
    pub stack: Vec<Location>,
}

impl Blocked {
    fn of(state: &Shared, place: usize, symbols: Option<&mut Symbols>) -> Blocked {
        let (kernel, thread) = (&state.kernel, &state.kernel.threads[place]);
        let process = &kernel.processes[usize::from(thread.process)];
        Blocked {
            stack: symbols.map(|it| it.stack(state, place, None)).unwrap_or_default(),
            host: process.host,
            process: process.id,
            program: String::from_utf8_lossy(process.name.bytes()).into_owned(),
            call: call_name(saved_frame(&state.stacks[place]).call().number),
            peer: kernel.awaited_peer(place),
            since: thread.since.saturating_sub(BEGIN),
            until: kernel.now - BEGIN,
            timeout: kernel.call_times(place).1,
        }
    }
}

/// A reply that the fault `lost-reply` has discarded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LostReply {
    /// When.
    pub at: u64,
    /// The hosts of the client and of the server.
    pub hosts: [u8; 2],
    /// The text at the beginning of the request.
    pub request: String,
    /// That of the reply.
    pub reply: String,
}

/// Collects what is [`Witnessed`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Witness {
    next_survey: u64,
    /// By the thread's id and the beginning of the wait.
    blocked: BTreeMap<(u32, u64), Blocked>,
    /// By the id of the process and a goroutine's stack pointer or a thread's id.
    waiting: BTreeMap<(u32, u64), Blocked>,
    places: BTreeMap<Vec<Location>, u64>,
    writes: BTreeMap<String, Vec<(u64, u64)>>,
    /// The time of the last write to each file, and the size after it, by its name and inode.
    latest: BTreeMap<(String, u64), (u64, u64)>,
    cuts: Vec<Cut>,
    held: Vec<Held>,
}

impl Witness {
    /// Looks at the threads if that is due. Returns the kernel's time of the next look.
    pub fn survey(&mut self, state: &Shared, mut symbols: Option<&mut Symbols>) -> u64 {
        let kernel = &state.kernel;
        if kernel.now < self.next_survey {
            return self.next_survey;
        }
        for (place, thread) in kernel.thread_places().map(|place| (place, &kernel.threads[place])) {
            let process = &kernel.processes[usize::from(thread.process)];
            let is_long = kernel.waits_for_ever(place) && thread.since + SURVEY_EVERY <= kernel.now;
            if !is_long || process.life != Life::Alive || process.host == HARNESS {
                continue;
            }
            let blocked = || Blocked::of(state, place, symbols.as_deref_mut());
            self.blocked.entry((thread.id, thread.since)).or_insert_with(blocked).until = kernel.now - BEGIN;
        }
        symbols.into_iter().for_each(|symbols| self.survey_places(state, symbols));
        // Only the waits that last until the end of a run matter.
        if self.blocked.len() > WAITS_MAX {
            self.blocked.retain(|_, blocked| blocked.until == kernel.now - BEGIN);
        }
        self.next_survey = kernel.now + SURVEY_EVERY;
        self.next_survey
    }

    fn survey_places(&mut self, state: &Shared, symbols: &mut Symbols) {
        let kernel = &state.kernel;
        let (earlier, until) = (std::mem::take(&mut self.waiting), kernel.now - BEGIN);
        let mut untimed = Vec::new();
        for (place, thread) in kernel.thread_places().map(|place| (place, &kernel.threads[place])) {
            let process = &kernel.processes[usize::from(thread.process)];
            if thread.state == State::Waiting && process.life == Life::Alive && process.host != HARNESS {
                match Blocked::of(state, place, Some(symbols)) {
                    wait @ Blocked { timeout: None, .. } => untimed.push(wait),
                    wait => drop(self.waiting.insert((process.id, thread.id.into()), wait)),
                }
            }
        }
        for it in
            kernel.processes[kernel.places()].iter().filter(|it| it.life == Life::Alive && it.host != HARNESS)
        {
            for (sp, call, stack) in symbols.waiting_goroutines(it) {
                let since =
                    earlier.get(&(it.id, sp)).filter(|old| old.stack == stack).map_or(until, |old| old.since);
                let (program, call) =
                    (String::from_utf8_lossy(it.name.bytes()).into_owned(), call.to_owned());
                let blocked = Blocked {
                    host: it.host,
                    process: it.id,
                    program,
                    call,
                    peer: None,
                    since,
                    until,
                    timeout: None,
                    stack,
                };
                self.waiting.insert((it.id, sp), blocked);
            }
        }
        for wait in self.waiting.values().chain(&untimed) {
            let longest = self.places.entry(wait.stack.clone()).or_default();
            *longest = (until - wait.since).max(*longest);
        }
    }

    /// A failpoint holds the thread at this place since this time.
    pub fn held(&mut self, state: &Shared, (thread, since): (usize, u64), symbols: &mut Symbols) {
        let process = &state.kernel.processes[usize::from(state.kernel.threads[thread].process)];
        let (at, host) = (since - BEGIN, process.host);
        if process.life == Life::Alive && self.held.iter().all(|it| (it.at, it.host) != (at, host)) {
            self.held.push(Held { at, host, stack: symbols.stack(state, thread, None) });
        }
    }

    /// The running thread has written to a descriptor, or has set the length of its file.
    pub fn written(&mut self, kernel: &Kernel, call: &Call, dir: &Path) {
        let process = &kernel.processes[kernel.process()];
        let link = format!("/proc/{}/fd/{}", process.real, call.args[0] as u32);
        if let (Ok(path), Ok(about)) = (std::fs::read_link(&link), std::fs::metadata(&link))
            && let Some(name) = path.strip_prefix(dir).ok().filter(|_| process.host != HARNESS)
        {
            let (name, at, size) = (name.display().to_string(), kernel.now - BEGIN, about.len());
            let last = self.latest.insert((name.clone(), about.ino()), (at, size));
            let is_cut = |(_, before): &(u64, u64)| call.number == FTRUNCATE && size < *before;
            if let Some(written) = last.filter(is_cut).filter(|_| self.cuts.len() < WRITES_MAX) {
                self.cuts.push(Cut { at, host: process.host, name: name.clone(), written, size });
            }
            let writes = self.writes.entry(name).or_default();
            if writes.len() < WRITES_MAX {
                writes.push((at, size));
            }
        }
    }

    pub fn keep(&self, kernel: &Kernel, losses: &[Loss], dir: &Path) -> io::Result<()> {
        let reply = |lost: &squall_kernel::LostReply| {
            let [request, reply] = lost.heads.map(|head| text_of(&head, head.last() != Some(&0)));
            LostReply { at: lost.time - BEGIN, hosts: lost.hosts, request, reply }
        };
        let mut replies: Vec<LostReply> = kernel.lost_replies().iter().map(reply).collect();
        replies.sort_by_key(|reply| reply.at);
        let (blocked, writes) = (self.blocked.values().cloned().collect(), self.writes.clone());
        let (cuts, held) = (self.cuts.clone(), self.held.clone());
        let (waiting, places) =
            (self.waiting.values().cloned().collect(), Vec::from_iter(self.places.clone()));
        let witnessed =
            Witnessed { losses: losses.to_vec(), blocked, waiting, places, replies, writes, cuts, held };
        std::fs::write(dir.join(WITNESS_FILE), serde_json::to_vec(&witnessed)?)
    }
}
