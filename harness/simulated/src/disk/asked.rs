//! What the engine asks of a node's disk, and the answers.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use squall_cluster::crash_states::{Outcome, Search, Step};
use squall_cluster::network::{NameCommand, NameReply};
use squall_cluster::{Discarded, DiskCounters, DiskFault, PowerLoss};

/// A question about the disk of a node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Question {
    /// The node's place.
    pub node: usize,
    pub ask: Ask,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Ask {
    /// Gives all hosts their names. The question's node does not matter.
    Hosts(crate::root::Hosts),
    /// For the name server. The question's node does not matter.
    Names(NameCommand),
    /// Put the data directory of a container into its first state.
    ResetVolumes,
    /// Note what is in `/run` and `/dev/shm`; remove what has come since.
    InstallMemory,
    LoseMemory,
    /// Watch this folder from now on: nothing of it is at risk yet. The seed decides which calls are harmed where a share is.
    Watch {
        folder: PathBuf,
        seed: u64,
    },
    /// Whatever is there now is durable.
    Settle,
    Lose(PowerLoss),
    SetFaults(Vec<DiskFault>),
    Counters,
    /// How many files became durable to make room since this was last asked.
    SavedEarly,
    /// Whether the injection with this id takes place. The question's node does not matter.
    Permit(u32),
    /// The part with this number of the run's sequel. The question's node does not matter.
    Sequel(usize),
    /// A part of the change of plan at a tick of the main phase. The question's node does not matter.
    Amendment {
        tick: u64,
        part: usize,
    },
    /// Whatever is older than this is durable.
    WriteBack(std::time::Duration),
    /// Begin to search the crash states of this folder.
    Explore {
        folder: PathBuf,
        search: Search,
    },
    /// The command of the search's last step has ended.
    ExploreOn(Outcome),
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Answer {
    Done,
    /// The injection does not take place.
    Denied,
    Part(Vec<u8>),
    Lost(Discarded),
    Counters(DiskCounters),
    Count(u64),
    Step(Step),
    Names(NameReply),
    /// Why not.
    Refused(String),
}
