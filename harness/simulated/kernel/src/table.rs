//! The class of every system call, and of the flags and options that differ from their call.
//!
//! A dispatcher handles the calls of class [`Class::Linux`] and returns [`Step::Unknown`] for the rest, which are then
//! answered from here. A dispatcher that meets a flag asks [`Kernel::harmless`] or reports [`Kernel::unsupported`].

mod descriptors;
mod files;
mod process;
#[cfg(test)]
mod tests;

use crate::{Call, Kernel, Step, numbers as nr};

/// How faithful the simulation is to a call, flag or option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// It behaves as on Linux.
    Linux,
    /// It has no effect and returns this value. A correct program cannot fail because of that.
    Harmless(i64),
    /// It fails, and the run's verdict is `unknown`.
    Unsupported,
}

/// A call, or one of its flags or options, with its class.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// The call's number.
    pub call: u64,
    /// The flag or option. Empty for the call itself.
    pub detail: &'static str,
    /// Its class.
    pub class: Class,
    /// Why it is harmless, or a remark for the other classes.
    pub note: &'static str,
}

/// Calls that share a class and a note.
#[derive(Clone, Copy, Debug)]
struct Rows {
    calls: &'static [u64],
    detail: &'static str,
    class: Class,
    note: &'static str,
}

const fn linux(calls: &'static [u64]) -> Rows {
    Rows { calls, detail: "", class: Class::Linux, note: "" }
}

const fn harmless(calls: &'static [u64], answer: i64, reason: &'static str) -> Rows {
    Rows { calls, detail: "", class: Class::Harmless(answer), note: reason }
}

const fn unsupported(calls: &'static [u64]) -> Rows {
    Rows { calls, detail: "", class: Class::Unsupported, note: "" }
}

impl Rows {
    /// Restricts the rows to one flag or option.
    const fn flag(self, detail: &'static str) -> Rows {
        Rows { detail, ..self }
    }

    const fn note(self, note: &'static str) -> Rows {
        Rows { note, ..self }
    }
}

/// All rows of the table.
pub fn rows() -> impl Iterator<Item = Row> {
    [descriptors::ROWS, files::ROWS, process::ROWS].into_iter().flatten().flat_map(|rows| {
        let Rows { calls, detail, class, note } = *rows;
        calls.iter().map(move |&call| Row { call, detail, class, note })
    })
}

fn class(call: u64, detail: &str) -> Option<Class> {
    rows().find(|row| row.call == call && row.detail == detail).map(|row| row.class)
}

impl Kernel {
    /// The table's answer to a flag or option that has no effect. Without a harmless row it counts as unsupported.
    pub(crate) fn harmless(&mut self, call: u64, detail: &str) -> i64 {
        match class(call, detail) {
            Some(Class::Harmless(answer)) => answer,
            _ => self.unsupported(call, detail),
        }
    }

    /// Answers a call that no dispatcher has handled.
    #[cold]
    pub(crate) fn unhandled(&mut self, call: &Call) -> Step {
        Step::Done(match class(call.number, "") {
            Some(Class::Linux) => self.unsupported(call.number, "these arguments"),
            // Not every program can do without these two, so they are recorded as refused.
            _ if matches!(call.number, nr::IO_SETUP | nr::IO_URING_SETUP) => {
                self.unsupported(call.number, "")
            }
            _ => self.harmless(call.number, ""),
        })
    }
}
