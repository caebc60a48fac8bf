//! What only the simulator sees of a run, for the story of a finding. Looking does not change the run.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_simulated_kernel::address::HARNESS;
use squall_simulated_kernel::{BEGIN, Kernel, Life, Shared};

use crate::disk::Loss;
use crate::gaps::call_name;
use crate::readable::text_of;
use crate::stall::saved_registers;

/// Its name in a run's folder.
pub const WITNESS_FILE: &str = "witness.json";
/// The virtual time between two looks at the threads, and the shortest wait that is noted.
const SURVEY_EVERY: u64 = 1_000_000_000;
const WAITS_MAX: usize = 4096;
/// The number of writes that are noted for one file.
const WRITES_MAX: usize = 50_000;

/// How much of a run is written to `witness.json`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Testimony {
    /// There is no such file.
    #[default]
    Nothing,
    /// Everything but [`Witnessed::writes`] and the traffic, which slow a run down.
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
    /// The latest lost replies, in order.
    pub replies: Vec<LostReply>,
    /// For each file that nodes have written, by its path in the run's folder: the time and the size after each write.
    pub writes: BTreeMap<String, Vec<(u64, u64)>>,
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
    writes: BTreeMap<String, Vec<(u64, u64)>>,
}

impl Witness {
    /// Looks at the threads if that is due. Returns the kernel's time of the next look.
    pub fn survey(&mut self, state: &Shared) -> u64 {
        let kernel = &state.kernel;
        if kernel.now < self.next_survey {
            return self.next_survey;
        }
        for (place, thread) in kernel.threads.iter().enumerate() {
            let process = &kernel.processes[usize::from(thread.process)];
            let is_long = kernel.waits_for_ever(place) && thread.since + SURVEY_EVERY <= kernel.now;
            if !is_long || process.life != Life::Alive || process.host == HARNESS {
                continue;
            }
            let blocked = Blocked {
                host: process.host,
                program: String::from_utf8_lossy(process.name.bytes()).into_owned(),
                call: call_name(saved_registers(&state.stacks[place])[0]),
                peer: kernel.awaited_peer(place),
                since: thread.since.saturating_sub(BEGIN),
                until: kernel.now - BEGIN,
            };
            self.blocked.insert((thread.id, thread.since), blocked);
        }
        // Only the waits that last until the end of a run matter.
        if self.blocked.len() > WAITS_MAX {
            self.blocked.retain(|_, blocked| blocked.until == kernel.now - BEGIN);
        }
        self.next_survey = kernel.now + SURVEY_EVERY;
        self.next_survey
    }

    /// The running thread has written to a descriptor.
    pub fn written(&mut self, kernel: &Kernel, descriptor: u64, dir: &Path) {
        let process = &kernel.processes[kernel.process()];
        let link = format!("/proc/{}/fd/{}", process.real, descriptor as u32);
        if let (Ok(path), Ok(about)) = (std::fs::read_link(&link), std::fs::metadata(&link))
            && let Some(name) = path.strip_prefix(dir).ok().filter(|_| process.host != HARNESS)
        {
            let writes = self.writes.entry(name.display().to_string()).or_default();
            if writes.len() < WRITES_MAX {
                writes.push((kernel.now - BEGIN, about.len()));
            }
        }
    }

    pub fn keep(&self, kernel: &Kernel, losses: &[Loss], dir: &Path) -> io::Result<()> {
        let reply = |lost: &squall_simulated_kernel::LostReply| {
            let [request, reply] = lost.heads.map(|head| text_of(&head, head.last() != Some(&0)));
            LostReply { at: lost.time - BEGIN, hosts: lost.hosts, request, reply }
        };
        let mut replies: Vec<LostReply> = kernel.lost_replies().iter().map(reply).collect();
        replies.sort_by_key(|reply| reply.at);
        let (blocked, writes) = (self.blocked.values().cloned().collect(), self.writes.clone());
        let witnessed = Witnessed { losses: losses.to_vec(), blocked, replies, writes };
        std::fs::write(dir.join(WITNESS_FILE), serde_json::to_vec(&witnessed)?)
    }
}
