//! The record of what programs asked for and the simulation cannot do. Any entry makes the run's verdict `unknown`.

use crate::{Kernel, errno, numbers as nr};

/// How many different entries are kept. One is enough for the verdict.
const ENTRIES: usize = 64;

/// A short text in shared memory, padded with zeros.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Text<const N: usize>([u8; N]);

impl<const N: usize> Text<N> {
    pub(crate) const EMPTY: Self = Text([0; N]);

    /// The first `N` bytes of `text`.
    pub fn new(text: &[u8]) -> Self {
        let mut bytes = [0; N];
        bytes.iter_mut().zip(text).for_each(|(to, byte)| *to = *byte);
        Text(bytes)
    }

    /// The text without its padding.
    pub fn bytes(&self) -> &[u8] {
        self.0.split(|byte| *byte == 0).next().unwrap_or_default()
    }
}

/// An unsupported call, flag or option that a program has used.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Use {
    /// The program's name.
    pub program: Text<16>,
    /// The host of the first use.
    pub host: u8,
    /// Whether the call was only refused, as some kernels do. That leaves the verdict alone, but may explain a failure.
    pub refused: bool,
    /// Whether `value` belongs to the detail.
    pub has_value: bool,
    /// The call's number.
    pub call: u64,
    /// The flag or option. Empty if the whole call is unsupported.
    pub detail: Text<96>,
    /// The number of the flag or option.
    pub value: u64,
    /// The virtual time of the first use.
    pub first: u64,
    /// How often it was used.
    pub count: u64,
}

/// All uses so far, in the order of their first occurrence.
#[repr(C)]
#[derive(Debug)]
pub struct Uses {
    len: usize,
    entries: [Use; ENTRIES],
}

impl Uses {
    pub(crate) const NONE: Uses = {
        let (program, detail) = (Text::EMPTY, Text::EMPTY);
        let entry = Use {
            program,
            host: 0,
            refused: false,
            has_value: false,
            call: 0,
            detail,
            value: 0,
            first: 0,
            count: 0,
        };
        Uses { len: 0, entries: [entry; ENTRIES] }
    };

    /// The entries.
    pub fn all(&self) -> &[Use] {
        &self.entries[..self.len.min(ENTRIES)]
    }

    fn add(&mut self, new: Use) {
        let key = |entry: &Use| (entry.program, entry.call, entry.detail, entry.value);
        match self.all().iter().position(|entry| key(entry) == key(&new)) {
            Some(known) => self.entries[known].count += 1,
            None if self.len < ENTRIES => {
                self.entries[self.len] = new;
                self.len += 1;
            }
            // The verdict depends on this entry, and on no refusal.
            None if !new.refused => {
                self.entries.iter_mut().filter(|it| it.refused).take(1).for_each(|it| *it = new)
            }
            None => {}
        }
    }
}

impl Kernel {
    /// Records that the running program needs a call, or with `detail` one of its flags, that is not simulated. Returns
    /// the error for the program: `ENOSYS` for a call, `EINVAL` for a flag.
    pub fn unsupported(&mut self, call: u64, detail: &str) -> i64 {
        self.record_use(call, detail, None)
    }

    /// As [`Kernel::unsupported`], for a flag or option that is known only by its number.
    pub fn unsupported_value(&mut self, call: u64, detail: &str, value: u64) -> i64 {
        self.record_use(call, detail, Some(value))
    }

    #[cold]
    fn record_use(&mut self, call: u64, detail: &str, value: Option<u64>) -> i64 {
        let process = &self.processes[self.process()];
        self.uses.add(Use {
            program: process.name,
            host: process.host,
            refused: matches!(
                call,
                nr::IO_SETUP | nr::IO_URING_SETUP | nr::SETXATTR | nr::LSETXATTR | nr::FSETXATTR
            ),
            has_value: value.is_some(),
            call,
            detail: Text::new(detail.as_bytes()),
            value: value.unwrap_or(0),
            first: self.now,
            count: 1,
        });
        if detail.is_empty() { errno::ENOSYS } else { errno::EINVAL }
    }
}
