//! Reading with more settings than [`Options`] has, and with the exact name of the format.

use std::fmt;
use std::io::{self, Read};

use super::ahead::Ahead;
use super::{Held, ImportError, Imported, Keyed, Options, detect};
use crate::guard::{Guard, unguarded};
use crate::notation::{Notation, USUAL};

/// Reads histories in any format that squall knows.
#[derive(Clone, Copy)]
pub struct Reader<'a> {
    pub(super) options: &'a Options,
    pub(super) renames: &'a [(String, String)],
    pub(super) notation: &'a Notation,
    pub(super) guard: Guard<'a>,
    pub(super) pace: Pace,
}

/// How lines in the plainest form are read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    TwoThreads,
    OneThread,
    /// Like all others, to compare the results.
    #[cfg(test)]
    General,
}

impl Pace {
    /// A parser of plain lines, if there is to be one.
    pub fn ahead<R: Send + 'static>(self) -> Option<Ahead<R>> {
        #[cfg(test)]
        if self == Pace::General {
            return None;
        }
        Some(Ahead::new(self == Pace::TwoThreads))
    }
}

/// An imported history and the name of its format.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Recognized {
    /// The history. Its `format` is the closest one that [`super::Format`] has: for dbcop's files that is AWDIT's text,
    /// which also consists of sessions without times.
    pub imported: Imported<Held>,
    /// The format's name, as in `docs/format.md`.
    pub format_name: &'static str,
}

impl From<Imported<Held>> for Recognized {
    fn from(imported: Imported<Held>) -> Self {
        Recognized { format_name: imported.format.name(), imported }
    }
}

impl<'a> Reader<'a> {
    /// A reader that renames nothing and never stops early.
    pub fn new(options: &'a Options) -> Self {
        Reader { options, renames: &[], notation: &USUAL, guard: &unguarded, pace: Pace::TwoThreads }
    }

    /// Starts no second thread, for a process that has little address space.
    #[doc(hidden)]
    #[must_use]
    pub fn on_one_thread(self) -> Self {
        Reader { pace: Pace::OneThread, ..self }
    }

    /// Reads the first function of each pair as the second, before answers and keys are interpreted. This also applies
    /// to the steps of transactions.
    #[must_use]
    pub fn renaming(self, renames: &'a [(String, String)]) -> Self {
        Reader { renames, ..self }
    }

    /// Reads fields, statuses and missing rows as `notation` says.
    #[doc(hidden)]
    #[must_use]
    pub fn with_notation(self, notation: &'a Notation) -> Self {
        Reader { notation, ..self }
    }

    /// Calls `guard` with the size of each piece that is read or unpacked, at every level of compression. Its error
    /// stops the read. Once it has failed, it must keep failing.
    #[must_use]
    pub fn guarded(self, guard: &'a dyn Fn(usize) -> io::Result<()>) -> Self {
        Reader { guard, ..self }
    }

    /// Like [`super::read_held`].
    pub fn read(&self, input: impl Read) -> Result<Recognized, ImportError> {
        let read = detect::read(Box::new(input), self, false)?;
        Ok(read.expect("without `compact` whatever is read is given"))
    }

    /// Like [`super::read_columns`].
    pub fn read_columns(&self, input: impl Read) -> Result<Option<Recognized>, ImportError> {
        if self.options.keyed == Keyed::Yes
            || self.options.clock_error > 0
            || !self.renames.is_empty()
            || !self.notation.is_usual()
        {
            return Ok(None);
        }
        detect::read(Box::new(input), self, true)
    }
}

impl fmt::Debug for Reader<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reader")
            .field("options", self.options)
            .field("renames", &self.renames)
            .finish_non_exhaustive()
    }
}
