//! What the simulated kernel needs of the program that calls it.

/// One system call: its number and arguments.
#[repr(C)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Call {
    /// Its number.
    pub number: u64,
    /// Its arguments.
    pub args: [u64; 6],
}

/// The calling program: its memory, and what Linux does for it.
pub trait Program {
    /// Copies from its memory.
    fn read(&mut self, from: u64, into: &mut [u8]);

    /// Copies into its memory.
    fn write(&mut self, to: u64, from: &[u8]);

    /// Lets Linux do a system call.
    fn native(&mut self, call: &Call) -> i64;

    /// Takes the lowest free descriptor, which then stands for something simulated.
    fn descriptor(&mut self, close_on_exec: bool) -> i64;

    /// Ends another process, by its real id, and waits until it is gone.
    fn end(&mut self, process: u32);

    /// Lets the harness answer the kernel's open [`crate::files::Request`]. No other thread runs meanwhile.
    fn consult(&mut self, _kernel: &mut crate::Kernel) {}

    /// Its stack pointer at the call.
    fn stack_pointer(&mut self) -> u64 {
        0
    }

    /// Reads a number of 4 bytes.
    fn u32(&mut self, from: u64) -> u32 {
        let mut bytes = [0; 4];
        self.read(from, &mut bytes);
        u32::from_le_bytes(bytes)
    }

    /// Reads a number of 8 bytes.
    fn u64(&mut self, from: u64) -> u64 {
        let mut bytes = [0; 8];
        self.read(from, &mut bytes);
        u64::from_le_bytes(bytes)
    }

    /// Writes numbers of 4 bytes.
    fn put_u32(&mut self, to: u64, values: &[u32]) {
        for (at, value) in (to..).step_by(4).zip(values) {
            self.write(at, &value.to_le_bytes());
        }
    }

    /// Writes numbers of 8 bytes.
    fn put_u64(&mut self, to: u64, values: &[u64]) {
        for (at, value) in (to..).step_by(8).zip(values) {
            self.write(at, &value.to_le_bytes());
        }
    }

    /// Reads a `timespec` as nanoseconds; what is before the epoch counts as 0, what is too far off as never.
    fn time(&mut self, from: u64) -> u64 {
        let (seconds, nanos) = (self.u64(from) as i64, self.u64(from + 8));
        match u64::try_from(seconds) {
            Err(_) => 0,
            Ok(seconds) => seconds.saturating_mul(1_000_000_000).saturating_add(nanos),
        }
    }

    /// Writes nanoseconds as a `timespec`.
    fn put_time(&mut self, to: u64, nanos: u64) {
        self.put_u64(to, &[nanos / 1_000_000_000, nanos % 1_000_000_000]);
    }

    /// Whether a text in its memory begins so.
    fn text_begins(&mut self, from: u64, part: &[u8]) -> bool {
        let mut byte = [0];
        // Byte by byte: nothing may be there beyond the end of a shorter text.
        (from..).zip(part).all(|(at, wanted)| {
            self.read(at, &mut byte);
            byte[0] == *wanted
        })
    }

    /// Whether a text in its memory, ended by a zero, has a part.
    fn text_has(&mut self, from: u64, part: &[u8]) -> bool {
        let mut text = [0; 256];
        let mut len = 0;
        while len < text.len() {
            self.read(from + len as u64, &mut text[len..=len]);
            if text[len] == 0 {
                break;
            }
            len += 1;
        }
        text[..len].windows(part.len()).any(|w| w == part)
    }
}
