//! Compares a simulated run with its repetition: their system calls, and the files that they read.

use std::path::Path;

use squall_reports::text::inert;
use squall_simulated::{Inputs, Summary, calls};

/// How many changed files are named.
const NAMED: usize = 5;

/// How a run compares with its repetition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Comparison {
    /// Whether each system call was the same.
    pub same: bool,
    /// Where the system calls differ, as a sentence.
    pub text: String,
    /// The files that differ. None if the stored run has no digests.
    pub changes: Option<Vec<String>>,
    /// Whether another build of squall made the stored run.
    other_squall: bool,
}

impl Comparison {
    /// Compares two runs' folders. None if one of them was not simulated to its end.
    pub fn of(stored: &Path, again: &Path) -> Option<Comparison> {
        let (before, now) = (Summary::of(stored)?, Summary::of(again)?);
        let inputs = Inputs::of(stored).zip(Inputs::of(again));
        let text = match before == now {
            true => format!("same run, hash {}", now.hash),
            false => {
                let hashes = format!("the replay diverged: its hash is {}, not {}", now.hash, before.hash);
                match calls::difference(stored, again) {
                    Ok(Some(difference)) => format!("{hashes}; they differ first in {difference}"),
                    Ok(None) => format!("{hashes}; the system calls are the same, but not the bytes sent"),
                    Err(e) => format!("{hashes}; their system calls cannot be read: {e}"),
                }
            }
        };
        Some(Comparison {
            same: before == now,
            text,
            changes: inputs.as_ref().map(|(before, now)| before.changes(now)),
            other_squall: inputs.is_some_and(|(before, now)| before.squall != now.squall),
        })
    }

    /// Whether a program, library, script or other file of the target is known to have changed.
    pub fn has_changes(&self) -> bool {
        self.changes.as_ref().is_some_and(|changes| !changes.is_empty())
    }

    /// What has changed since the stored run, or else why it could not be repeated. None if there is nothing to explain.
    pub fn cause(&self) -> Option<String> {
        let squall = if self.other_squall { "; squall itself is another build" } else { "" };
        Some(match &self.changes {
            Some(changes) if !changes.is_empty() => {
                let named: Vec<String> = changes.iter().take(NAMED).map(|change| inert(change)).collect();
                let more = changes.len() - named.len();
                let more = if more > 0 { format!(", and {more} more files") } else { String::new() };
                format!("since the stored run: {}{more}{squall}", named.join(", "))
            }
            _ if self.same => return None,
            None => "the stored run cannot be repeated exactly: an older squall made it, which recorded no digests of \
                     its programs"
                .to_owned(),
            Some(_) if self.other_squall => {
                "the stored run cannot be repeated exactly: another build of squall made it".to_owned()
            }
            Some(_) => "no file that the run reads has changed; it may depend on their paths, the user or the processor"
                .to_owned(),
        })
    }
}
