//! Where a simulation runs. Only one of its threads runs at a time, and the next one begins sooner on the same processor.

use std::io::ErrorKind;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

/// How many simulations may be pinned to one processor. Further ones are not pinned.
const SEATS: u32 = 64;

/// This thread, and the processes that it starts, stay on one processor until this is dropped.
#[derive(Debug)]
pub(crate) struct Processor {
    before: CpuSet,
    /// Tells other simulations, also those of other processes and users, that the processor is in use. It is the name
    /// of an abstract socket, which needs no file and is released however the process ends.
    _seat: UnixDatagram,
}

impl Processor {
    /// Pins this thread to the processor with the fewest simulations, preferring the one that it is on. None if that is
    /// not possible: then the simulation runs anywhere.
    pub fn take() -> Option<Processor> {
        Processor::take_among("squall")
    }

    fn take_among(group: &str) -> Option<Processor> {
        let this = Pid::from_raw(0);
        let before = sched_getaffinity(this).ok()?;
        let here = sched_getcpu().ok()?;
        let mut cores: Vec<usize> =
            (0..CpuSet::count()).filter(|core| before.is_set(*core) == Ok(true)).collect();
        cores.sort_by_key(|core| *core != here);
        for (seat, core) in (0..SEATS).flat_map(|seat| cores.iter().map(move |core| (seat, *core))) {
            let name = SocketAddr::from_abstract_name(format!("{group}/processor/{core}/{seat}")).ok()?;
            let seat = match UnixDatagram::bind_addr(&name) {
                Err(e) if e.kind() == ErrorKind::AddrInUse => continue,
                bound => bound.ok()?,
            };
            let mut only = CpuSet::new();
            only.set(core).ok()?;
            sched_setaffinity(this, &only).ok()?;
            return Some(Processor { before, _seat: seat });
        }
        None
    }
}

impl Drop for Processor {
    fn drop(&mut self) {
        // A thread that cannot go back works on, only slower.
        let _ = sched_setaffinity(Pid::from_raw(0), &self.before);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed() -> Vec<usize> {
        let set = sched_getaffinity(Pid::from_raw(0)).unwrap();
        (0..CpuSet::count()).filter(|core| set.is_set(*core).unwrap()).collect()
    }

    #[test]
    fn simulations_spread_evenly_and_leave_no_trace() {
        let (cores, all) = (allowed(), sched_getaffinity(Pid::from_raw(0)).unwrap());
        let group = format!("squall-test-{}", std::process::id());
        let (mut held, mut used) = (Vec::new(), Vec::new());
        for _ in 0..2 * cores.len() {
            sched_setaffinity(Pid::from_raw(0), &all).unwrap();
            held.push(Processor::take_among(&group).unwrap());
            used.extend(allowed());
        }
        used.sort_unstable();
        assert_eq!(used, cores.iter().flat_map(|core| [*core; 2]).collect::<Vec<_>>());
        drop(held);
        assert_eq!(allowed(), cores);
    }
}
