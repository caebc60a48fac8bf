//! Tries the states in which a crash can leave the files that one command writes.
//!
//! The provider records the command's changes, prepares one state after the other in the node's data directory, and says
//! which command to run next. The caller runs the commands and judges them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Error;

/// A way to go wrong, from the plainest to the most involved.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Crash {
    /// The program ends, and all that it wrote stays.
    Kill,
    /// Nothing stays that was not flushed.
    PowerLoss,
    /// A part of that stays.
    TornWrite,
    /// The recovery from one of these is interrupted by another.
    SecondCrash,
    /// A call fails, and the program goes on as it likes.
    DiskError,
}

impl Crash {
    pub const ALL: [Crash; 5] =
        [Crash::Kill, Crash::PowerLoss, Crash::TornWrite, Crash::SecondCrash, Crash::DiskError];

    /// Its name in YAML and JSON.
    pub fn name(self) -> &'static str {
        ["kill", "power-loss", "torn-write", "second-crash", "disk-error"][self as usize]
    }
}

/// What to try.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Search {
    pub crashes: Vec<Crash>,
    /// The bytes that the disk writes as one.
    pub sector: u64,
    /// The most states to try.
    pub states: u64,
    /// Decides the order within each kind of state.
    pub seed: u64,
    /// A crash in which no acknowledged write may be lost, if there is one.
    pub survived: Option<Crash>,
}

/// What to run next. Standard input and `SQUALL_CRASH` are provided.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Step {
    /// The writer, undisturbed. It must pass.
    Write,
    /// The writer, of whose calls some fail. It may end in any way, and wait for space on a full disk.
    WriteAndFail {
        is_full: bool,
        words: String,
    },
    /// The verifier on a crash state, of whose calls some fail. It may end in any way too.
    VerifyAndFail {
        is_full: bool,
        words: String,
    },
    /// The verifier, on what the writer left. It must pass.
    VerifyIntact,
    /// The verifier, on what it has left itself. It must pass.
    VerifyAgain,
    /// The verifier, on files that no crash could leave. It should fail on one of these.
    VerifyBroken,
    /// The verifier, on a crash state.
    Verify(Trial),
    Done(Coverage),
}

/// One crash state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Trial {
    pub crash: Crash,
    /// Where the crash came and what it left, for people.
    pub words: String,
    /// Whether the writer had printed nothing yet, although it does later.
    pub is_early: bool,
}

/// How the command of a step has ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Outcome {
    Passed,
    /// With the folder of the run that gets a copy of the state, if one is wanted.
    Failed(Option<String>),
}

/// How much was tried.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    /// The moments between the writer's changes and flushes, and those of them at which a state was tried.
    pub points: u64,
    pub points_covered: u64,
    /// Different states that were tried, by the name of the crash.
    pub states: BTreeMap<String, u64>,
    /// Kinds of state: a call with the one before it, and a pattern of loss.
    pub kinds: u64,
    pub kinds_covered: u64,
    /// States that were left out, some of which may equal others.
    pub untried: u64,
    pub failed: u64,
    /// Whether the verifier has passed each [`Step::VerifyBroken`].
    pub is_blind: bool,
    /// Whether it has missed the files, but passed when they lacked what was written to them.
    pub ignores_contents: bool,
    /// Whether the writer's lines came as if from a buffer.
    pub is_output_late: bool,
    /// Folders outside the data directory in which it has left data.
    pub outside: Vec<String>,
    /// Whether it stored to mapped files, and the points at which the unknown order of these stores ruled out a kill.
    pub has_stores: bool,
    pub points_unreal: u64,
}

/// The crash states of one node.
pub trait CrashStates: Send + Sync + std::fmt::Debug {
    /// Begins with the data directory as it is now.
    fn begin(&self, search: Search) -> Result<Step, Error>;

    /// The command of the last step has ended, and none of its processes is left.
    fn next(&self, outcome: Outcome) -> Result<Step, Error>;
}
