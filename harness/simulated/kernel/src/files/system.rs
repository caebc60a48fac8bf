//! What programs learn about their host, and what the harness needs to fill `/proc`.

use super::{Answer, Time};
use crate::arch::MACHINE;
use crate::{Kernel, Program, address};

/// The kernel's release on every simulated host.
pub const KERNEL_RELEASE: &str = "6.1.0";
/// The kernel's version on every simulated host.
pub const KERNEL_VERSION: &str = "#1 SMP Tue Nov 14 22:13:20 UTC 2023";

/// The length of each field of `uname`, with its terminating zero.
pub(super) const FIELD: usize = 65;

/// The harness's name follows those of the nodes.
fn name_place(host: u8) -> usize {
    usize::from(host).min(address::NODES)
}

impl Kernel {
    /// Names a host.
    pub fn set_host_name(&mut self, host: u8, name: &[u8]) {
        let field = &mut self.fs.host_names[name_place(host)];
        *field = [0; FIELD];
        field[..FIELD - 1].iter_mut().zip(name).for_each(|(to, byte)| *to = *byte);
    }

    /// The name of a host. Empty if it has none yet.
    #[doc(hidden)]
    pub fn host_name(&self, host: u8) -> &[u8] {
        self.fs.host_names[name_place(host)].split(|byte| *byte == 0).next().unwrap_or_default()
    }

    pub(super) fn uname<P: Program>(&mut self, to: u64, program: &mut P) -> Answer {
        let host = self.mine().host;
        let name = &self.fs.host_names[name_place(host)][..];
        let (release, version) = (KERNEL_RELEASE.as_bytes(), KERNEL_VERSION.as_bytes());
        let mut fields = [0; 6 * FIELD];
        for (field, text) in
            fields.chunks_mut(FIELD).zip([b"Linux", name, release, version, MACHINE.as_bytes(), b"(none)"])
        {
            field[..text.len()].copy_from_slice(text);
        }
        program.write(to, &fields);
        Ok(0)
    }

    /// The running program's wall clock, for the time of a file. The program has not seen the clock by that.
    pub fn file_time(&self) -> Time {
        Time::of(self.unseen_wall(self.processes[self.process()].host))
    }

    /// Whether the running program is the simulation's first.
    pub fn is_engine(&self) -> bool {
        self.process() == 1
    }

    /// The id of a process's parent.
    pub fn parent_id(&self, process: usize) -> u32 {
        self.shown_parent(process)
    }

    /// The ids of a process's group and session.
    pub fn group_and_session(&self, process: usize) -> (u32, u32) {
        let process = &self.processes[process];
        (self.shown_on(process.host, process.group), self.shown_on(process.host, process.session))
    }

    /// A process's soft and hard resource limits.
    pub fn limits_of(&self, process: usize) -> [[u64; 2]; 16] {
        self.processes[process].limits
    }

    /// The ids of a process's threads.
    pub fn thread_ids(&self, process: usize) -> impl Iterator<Item = u32> {
        let host = self.processes[process].host;
        self.owned[process].iter().map(move |thread| self.shown_on(host, self.threads[thread].id))
    }

    /// The id of the running thread, as its program sees it.
    #[doc(hidden)]
    pub fn my_thread_id(&self) -> u32 {
        self.shown_id(self.threads[usize::from(self.current)].id)
    }

    /// The mode and inode number of the simulated file behind a descriptor of the running process.
    pub fn simulated_file(&self, descriptor: u64) -> Option<(u16, u64)> {
        self.simulated_file_of(self.process(), descriptor as u32 as usize)
    }
}
