//! Signals as files: `signalfd`.

use crate::file::Kind;
use crate::stream::Buffers;
use crate::{Kernel, Program, errno};

/// The length of what is read for each signal.
const RECORD: u64 = 128;

impl Kernel {
    /// `signalfd4`: a new file, or other signals for one that there is.
    pub(crate) fn open_signals<P: Program>(&mut self, args: [u64; 6], flags: u64, program: &mut P) -> i64 {
        let [descriptor, mask, ..] = args;
        let wanted = program.u64(mask);
        if descriptor as i32 >= 0 {
            let file = self.file(descriptor);
            if self.files[file].kind != Kind::Signals {
                return errno::EINVAL;
            }
            self.files[file].count = wanted;
            return descriptor as i64;
        }
        let Some(file) = self.make(Kind::Signals, flags) else { return errno::EMFILE };
        self.files[file].count = wanted;
        self.tables.listed.insert(file);
        self.describe(file, flags, program)
    }

    /// Signals of the running thread and its process that can be read from a file.
    pub(crate) fn waiting_signals(&self, file: usize) -> u64 {
        self.pending_signals() & self.files[file].count
    }

    pub(crate) fn read_signals<P: Program>(&mut self, file: usize, buffers: Buffers, program: &mut P) -> i64 {
        let Buffers::One(to, len) = buffers else { return errno::EINVAL };
        if len < RECORD {
            return errno::EINVAL;
        }
        let mut read = 0;
        while read + RECORD <= len
            && let Some(info) = self.take_signal(self.files[file].count)
        {
            info.write_record(to + read, program);
            read += RECORD;
        }
        if read == 0 { errno::EAGAIN } else { read as i64 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;
    use crate::{Step, numbers as nr};

    const HERE: u64 = 0x1000;
    const THERE: u64 = 0x2000;

    #[test]
    fn a_blocked_signal_is_read_from_its_file() {
        simulate(&[0, 0], |w| {
            let own = w.done(1, nr::GETPID, &[]) as u64;
            // SIGURG, which is ignored unless somebody wants it.
            w.memory.put_u64(HERE, &[1 << 22]);
            assert_eq!(w.done(1, nr::RT_SIGPROCMASK, &[0, HERE, 0, 8]), 0);
            let signals = w.done(1, nr::SIGNALFD4, &[u64::MAX, HERE, 8, 0]) as u64;
            assert_eq!(w.call(1, nr::READ, &[signals, THERE, 128]), Step::Wait);
            assert_eq!(w.done(2, nr::KILL, &[own, 23]), 0);
            assert_eq!(w.finish(1, nr::READ, &[signals, THERE, 128]), 128);
            assert_eq!(w.memory.u32(THERE), 23);
            assert_eq!(w.call(1, nr::READ, &[signals, THERE, 128]), Step::Wait);
        });
    }
}
