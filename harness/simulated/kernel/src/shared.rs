//! The memory that the harness and all simulated processes share.

use core::sync::atomic::AtomicU32;

use crate::{Kernel, PROCESSES, RECORDS, Record, THREADS};

/// Everything in it. Its first field is read by the shim's entry code.
#[repr(C)]
#[derive(Debug)]
pub struct Shared {
    /// The top of the running thread's stack in the shim.
    pub stack: u64,
    /// The size of this, as the harness sees it.
    pub size: u64,
    /// Whose turn it is: one word for each process, 0 for the harness.
    pub turns: [AtomicU32; PROCESSES],
    /// The simulated kernel.
    pub kernel: Kernel,
    /// The last calls, in a ring.
    pub records: [Record; RECORDS],
    /// What a program asks of the harness, or why the shim gave up.
    pub message: Message,
    /// The stacks on which the shim runs, one for each thread.
    pub stacks: [Stack; THREADS],
    /// The stacks on which the shim handles real signals, one for each process.
    pub traps: [Stack; PROCESSES],
    /// Vector registers of threads that do not run.
    pub vectors: [Vectors; THREADS],
}

/// A text for the harness.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Message {
    /// Its length.
    pub len: usize,
    /// Its bytes.
    pub bytes: [u8; 65536],
}

impl Message {
    /// What it says.
    pub fn get(&self) -> &[u8] {
        &self.bytes[..self.len.min(self.bytes.len())]
    }
}

impl core::fmt::Write for Message {
    fn write_str(&mut self, text: &str) -> core::fmt::Result {
        let room = self.bytes.get_mut(self.len..self.len + text.len()).ok_or(core::fmt::Error)?;
        room.copy_from_slice(text.as_bytes());
        self.len += text.len();
        Ok(())
    }
}

/// One of the shim's stacks.
#[repr(C, align(4096))]
#[derive(Clone, Copy, Debug)]
pub struct Stack(pub [u8; 32768]);

/// Vector registers, as `xsave` has them. On ARM those are in the frame, and the first of these has the state of
/// single-stepping.
#[repr(C, align(4096))]
#[derive(Clone, Copy, Debug)]
pub struct Vectors(pub [u8; 4096]);
