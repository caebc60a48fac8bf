//! One snapshot: the stopped processes, their files, the simulated kernel and the harness's own state.

use std::fs;
use std::io;
use std::mem::offset_of;
use std::os::fd::AsRawFd as _;
use std::path::{Path, PathBuf};

use nix::fcntl::{FallocateFlags, fallocate};
use nix::sched::{sched_getaffinity, sched_setaffinity};
use nix::sys::socket::{MsgFlags, recv};
use nix::unistd::Pid;
use squall_kernel::{Ask, Life, Shared};

use super::process::{Description, Mould};
use super::tracee::Tracee;
use super::tree::{Sparse, Tree, id_of};
use super::{clear, move_entries};
use crate::memory::{STATE, State};
use crate::root::{SavedFiles, remove};
use crate::run::AppliedControls;
use crate::world::{Base, Children, World};

/// A simulation at a moment at which the harness has yet to answer `ask`.
pub(super) struct Snapshot {
    pub ask: Ask,
    pub past: AppliedControls,
    /// The number of system calls until then.
    pub calls: u64,
    /// The memory and disk space that it takes.
    pub bytes: u64,
    /// The descriptors that it keeps open in the harness, for files of which something may be lost.
    pub descriptors: usize,
    moulds: Vec<Mould>,
    descriptions: Vec<Description>,
    tree: Tree,
    state: Sparse,
    files: SavedFiles,
    /// The processes of the moulds, once they no longer belong to the simulation.
    owned: Children,
    /// The folder with the run's files, once they were moved.
    folder: Option<PathBuf>,
}

impl Snapshot {
    /// Stops and reads a simulation in the folder `run`. After an error it can go on as if nothing had happened.
    pub fn read(world: &mut World<'_>, run: &Path, ask: Ask, past: AppliedControls) -> io::Result<Snapshot> {
        world.traps.disarm();
        let mut stopped = Vec::new();
        let snapshot = Snapshot::stop_and_read(world, run, ask, past, &mut stopped);
        if snapshot.is_err() {
            stopped.iter().try_for_each(Tracee::release)?;
        }
        snapshot
    }

    fn stop_and_read(
        world: &World<'_>,
        run: &Path,
        ask: Ask,
        past: AppliedControls,
        stopped: &mut Vec<Tracee>,
    ) -> io::Result<Snapshot> {
        let kernel = &world.state.kernel;
        let places = kernel.places().filter(|place| kernel.processes[*place].life == Life::Alive);
        let places: Vec<usize> = places.collect();
        if places.iter().any(|place| kernel.processes[*place].borrows)
            || has_message(world.inherited.depot()[1])
        {
            return Err(io::Error::other("a `vfork` or a descriptor is under way"));
        }
        let (mut tree, mut moulds, mut descriptions) = (Tree::of(run)?, Vec::new(), Vec::new());
        for place in places {
            let flag = STATE + (offset_of!(Shared, turns) + place * size_of::<u32>()) as u64;
            let tracee = Tracee::seize(Pid::from_raw(kernel.processes[place].real as i32), flag)?;
            stopped.push(tracee);
            moulds.push(Mould::of(tracee, place, &mut tree, &mut descriptions)?);
        }
        let mut descriptors = 0;
        for file in world.files.disks().files() {
            descriptors += 1;
            tree.add(Path::new(&format!("/proc/self/fd/{}", file.as_raw_fd())))?;
        }
        moulds.iter_mut().try_for_each(|mould| mould.add_mappings(&mut tree))?;
        let (state, files) = (Sparse::of(&world.state.file)?, SavedFiles::of(&world.files)?);
        let bytes = moulds.iter().map(|mould| mould.bytes).sum::<u64>() + tree.bytes() + state.bytes();
        let (calls, owned) = (kernel.calls, Children(Vec::new()));
        Ok(Snapshot {
            ask,
            past,
            calls,
            bytes,
            descriptors,
            moulds,
            descriptions,
            tree,
            state,
            files,
            owned,
            folder: None,
        })
    }

    /// Takes the processes away from the simulation that was read, and moves its files to `folder`.
    pub fn take_over(&mut self, mut world: World<'_>, run: &Path, folder: PathBuf) -> io::Result<()> {
        let moulds = self.moulds.iter().map(|mould| mould.tracee.pid);
        self.owned.0.extend(moulds);
        world.children.0.retain(|child| !self.owned.0.contains(child));
        self.moulds.iter().try_for_each(Mould::seal)?;
        fs::create_dir(self.folder.insert(folder.clone()))?;
        move_entries(run, &folder)
    }

    /// Makes the simulation go on from here in the folder `run`, whose contents are replaced. No other may use `base`.
    pub fn restore<'a>(&self, base: &'a mut Base, run: &Path) -> io::Result<World<'a>> {
        clear(run)?;
        let copies = self.tree.copy(self.folder.as_deref().ok_or(io::ErrorKind::NotFound)?)?;
        // An earlier run may have left descriptors under way.
        while recv(base.inherited.depot()[1].as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT).is_ok() {}
        let opened = self.descriptions.iter().map(|it| it.reopen(&copies)).collect::<io::Result<Vec<_>>>()?;
        let (mut children, mut tracees) = (Children(Vec::new()), Vec::new());
        let processors = sched_getaffinity(Pid::from_raw(0))?;
        for mould in &self.moulds {
            // Its copy inherits the processor, and would only be slower on another.
            let _ = sched_setaffinity(mould.tracee.pid, &processors);
            let copy = mould.tracee.fork()?;
            children.0.push(copy.pid);
            mould.attach(&copy, base, &copies, &opened)?;
            tracees.push((mould.place, copy));
        }
        let zeroes = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
        fallocate(&base.state.file, zeroes, 0, State::len() as i64)?;
        self.state.write(&base.state.file)?;
        let kernel = &mut base.state.kernel;
        copies.keys.iter().for_each(|[original, copy]| kernel.fs.inodes.inherit(*original, *copy));
        for (place, copy) in &tracees {
            kernel.processes[*place].real = copy.pid.as_raw() as u32;
            copy.release()?;
        }
        let files = self.files.restore(&|file| copies.open(id_of(&file.metadata()?), libc::O_RDWR))?;
        Ok(World::of(base, children, files, run))
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        // What cannot be removed goes with the folder of all snapshots.
        let _ = self.folder.as_deref().map(remove);
    }
}

fn has_message(socket: &fs::File) -> bool {
    let mut bytes: libc::c_int = 0;
    // SAFETY: the call writes one `int`.
    unsafe { libc::ioctl(socket.as_raw_fd(), libc::FIONREAD, &raw mut bytes) != 0 || bytes > 0 }
}
