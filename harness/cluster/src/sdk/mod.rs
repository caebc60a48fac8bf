//! The files through which programs that use an Antithesis SDK report to squall.
//!
//! Each node has one folder, outside its faulty disk:
//!
//! ```text
//! library.jsonl  what squall's libvoidstar.so appends
//! sdk.jsonl      what scripts and Go without cgo write
//! 1.jsonl, …     the file of one program or command whose SDK cannot load the library
//! state          the seed and the coverage, shared with the library
//! stop-faults    the program in ANTITHESIS_STOP_FAULTS, beside its files `quiet` and `quiet.granted`
//! ```
//!
//! They are regular files, because some SDKs give up if they cannot truncate their output. For the same reason no two
//! running programs share a numbered file, and one that was used is replaced before the next start. So is `sdk.jsonl`
//! on a node with one program, whose entrypoint may overwrite it.

mod followed;
mod quiet;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::fs::{File, Permissions};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use nix::fcntl::{OFlag, openat};
use nix::sys::stat::Mode;
use nix::unistd::{UnlinkatFlags, unlinkat};

use crate::{Error, Program};
use followed::Followed;
use quiet::QuietFiles;
pub use quiet::QuietRequest;

/// The folder as programs see it on nodes that have a `/run` of their own.
pub const FOLDER: &str = "/run/antithesis";
/// The folder's name in a node's folder of the run, for providers that keep it there.
pub const STORED: &str = "sdk";

const SHARED: &str = "sdk.jsonl";
const OF_LIBRARY: &str = "library.jsonl";
const STATE: &str = "state";
/// The layout of `state`, as in `harness/local/voidstar/library.rs`: the seed, a counter, and one bit for each edge.
const STATE_HEAD: u64 = 16;
const EDGE_BYTES: usize = 1 << 17;
/// How many replaced files are still read, because a program's children may outlive it.
const REPLACED_MAX: usize = 8;

/// Whether a line is the notice that the Python SDK prints to standard output when it writes to a file. Protocols on
/// standard output skip it, because squall has caused it by setting the variable.
pub fn is_notice(line: &[u8]) -> bool {
    line.starts_with(b"Assertion output will be sent to: ")
}

/// What was read from a node.
#[derive(Debug, PartialEq, Eq)]
pub enum Piece<'a> {
    /// A line, without its newline.
    Line(&'a [u8]),
    /// Output was or may have been lost, for this reason.
    Lost(&'a str),
}

/// What the SDKs on one node write. No file exists before the first program starts.
#[derive(Debug)]
pub struct SdkOutput {
    /// The folder's path for programs.
    seen_as: PathBuf,
    /// Its path for squall, if squall creates and removes it.
    stored: Option<PathBuf>,
    seed: u64,
    files: Mutex<Files>,
}

#[derive(Debug, Default)]
struct Files {
    folder: Option<OwnedFd>,
    shared: Option<Followed>,
    of_library: Option<Followed>,
    quiet: Option<QuietFiles>,
    state: Option<File>,
    slots: Vec<Slot>,
    replaced: VecDeque<Followed>,
    /// Whether what is read is dropped.
    is_muted: bool,
}

/// A numbered file.
#[derive(Debug)]
struct Slot {
    /// The program that it belongs to. Without one, commands take turns.
    program: Option<String>,
    /// Shared with the [`Turn`] of a running command.
    turn: Arc<()>,
    file: Option<Followed>,
}

/// Keeps a command's file from being given to another command.
#[derive(Debug)]
pub struct Turn(#[allow(dead_code, reason = "only its count is read")] Arc<()>);

impl SdkOutput {
    /// For a folder that is created at `stored`, and that programs find at `seen_as`.
    pub fn at(stored: PathBuf, seen_as: Option<&str>) -> Arc<Self> {
        let seen_as = seen_as.map_or_else(|| std::path::absolute(&stored).unwrap_or_default(), PathBuf::from);
        Arc::new(SdkOutput { seen_as, stored: Some(stored), seed: 0, files: Mutex::default() })
    }

    /// For the open [`FOLDER`] of a node whose SDKs are to draw their random numbers from `seed`.
    pub fn inside(folder: OwnedFd, seed: u64) -> Arc<Self> {
        let files = Mutex::new(Files { folder: Some(folder), ..Files::default() });
        Arc::new(SdkOutput { seen_as: FOLDER.into(), stored: None, seed: seed.max(1), files })
    }

    fn files(&self) -> MutexGuard<'_, Files> {
        self.files.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The program with the variables of the SDKs, unless it sets them itself. Call this before each start.
    pub fn for_program(&self, program: &Program) -> Result<Program, Error> {
        self.prepare(program, Some(&program.name)).map(|(program, _)| program)
    }

    /// The same for a command, of which several may run under one name. Keep the turn until it has ended.
    pub fn for_command(&self, command: &Program) -> Result<(Program, Turn), Error> {
        self.prepare(command, None)
    }

    fn prepare(&self, program: &Program, owner: Option<&str>) -> Result<(Program, Turn), Error> {
        let mut files = self.files();
        let is_free = |slot: &Slot| owner.is_some() || Arc::strong_count(&slot.turn) == 1;
        let free = files.slots.iter().position(|slot| slot.program.as_deref() == owner && is_free(slot));
        let index = free.unwrap_or_else(|| {
            files.slots.push(Slot { program: owner.map(str::to_owned), turn: Arc::default(), file: None });
            files.slots.len() - 1
        });
        let name = format!("{}.jsonl", index + 1);
        let is_alone =
            owner.is_some() && files.slots.iter().filter(|slot| slot.program.is_some()).count() == 1;
        let renewed = self.open(&mut files).and_then(|()| files.renew(index, &name));
        match renewed.and_then(|()| if is_alone { files.renew_shared() } else { Ok(()) }) {
            // A program has emptied `/run`. That matters only with an SDK, and `finish` reports it then.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            made => made.map_err(|e| Error::io(format!("creating the SDK output of {}", program.name), e))?,
        }
        let mut program = program.clone();
        let own = self.seen_as.join(name);
        let paths = [("ANTITHESIS_OUTPUT_DIR", &self.seen_as), ("ANTITHESIS_SDK_LOCAL_OUTPUT", &own)];
        let stop_faults = self.seen_as.join(quiet::PROGRAM);
        let stop_faults = files.quiet.as_ref().map(|_| ("ANTITHESIS_STOP_FAULTS", &stop_faults));
        for (variable, path) in paths.into_iter().chain(stop_faults) {
            program.env.entry(variable.to_owned()).or_insert_with(|| path.to_string_lossy().into_owned());
        }
        Ok((program, Turn(files.slots[index].turn.clone())))
    }

    fn open(&self, files: &mut Files) -> io::Result<()> {
        if let Some(stored) = self.stored.as_ref().filter(|_| files.folder.is_none()) {
            std::fs::create_dir_all(stored)?;
            files.folder = Some(File::open(stored)?.into());
        }
        if files.shared.is_none() {
            let state = files.create(STATE)?;
            state.set_len(STATE_HEAD + EDGE_BYTES as u64)?;
            state.write_all_at(&self.seed.to_le_bytes(), 0)?;
            (files.state, files.shared) = (Some(state), Some(Followed::shared(files.create(SHARED)?)));
            files.of_library = Some(Followed::new(files.create(OF_LIBRARY)?));
            // The program knows only this place.
            if self.seen_as.as_os_str() == FOLDER && !squall_voidstar::STOP_FAULTS.is_empty() {
                files.quiet = Some(QuietFiles::create(files)?);
            }
        }
        Ok(())
    }

    /// Whether [`SdkOutput::read`] has something to read. It costs one `fstat` for each file.
    pub fn has_news(&self) -> bool {
        let mut files = self.files();
        files.follow_replacement();
        files.followed().any(|file| file.has_news())
    }

    /// The new requests for a time without faults, if there are any. Their programs wait for [`SdkOutput::grant`].
    pub fn quiet_request(&self) -> Option<QuietRequest> {
        self.files().quiet.as_mut()?.read()
    }

    /// Tells programs that the faults have stopped.
    pub fn grant(&self, request: QuietRequest) {
        self.files().quiet.iter().for_each(|quiet| quiet.grant(request));
    }

    /// Reads the next part of each file. Returns whether more is waiting.
    pub fn read(&self, each: &mut dyn FnMut(Piece<'_>)) -> bool {
        let mut files = self.files();
        let each = if files.is_muted { &mut |_: Piece<'_>| () } else { each };
        let more = files.followed().fold(false, |more, file| file.read(u64::MAX, each) | more);
        let surplus = files.replaced.len().saturating_sub(REPLACED_MAX);
        files.replaced.drain(..surplus).for_each(|mut file| file.finish(each));
        more
    }

    /// Drops all that has not been read yet, until [`SdkOutput::unmute`].
    #[doc(hidden)]
    pub fn mute(&self) {
        self.files().is_muted = true;
    }

    #[doc(hidden)]
    pub fn unmute(&self) {
        while self.has_news() && self.read(&mut |_| ()) {}
        self.files().is_muted = false;
    }

    /// Reads the rest and removes the files. Returns the coverage, one bit for each edge, or nothing if the node
    /// has no SDK.
    pub fn finish(&self, each: &mut dyn FnMut(Piece<'_>)) -> Vec<u8> {
        let mut files = std::mem::take(&mut *self.files());
        let each = if files.is_muted { &mut |_: Piece<'_>| () } else { each };
        files.follow_replacement();
        files.followed().for_each(|file| file.finish(each));
        let mut edges = Vec::new();
        if files.followed().any(|file| file.was_used()) {
            let state = files.state.as_ref();
            if state.and_then(|state| state.metadata().ok()).is_some_and(|state| state.nlink() == 0) {
                each(Piece::Lost("a program removed the folder that the SDKs write to"));
            }
            edges.resize(EDGE_BYTES, 0);
            // Coverage decides no verdict.
            state.map(|state| state.read_exact_at(&mut edges, STATE_HEAD));
        }
        if let Some(stored) = self.stored.as_ref().filter(|_| files.folder.is_some()) {
            // What cannot be removed stays in the run's folder.
            std::fs::remove_dir_all(stored).ok();
        }
        edges
    }
}

impl Files {
    /// Creates a file that every user of the node can write to, in place of whatever has its name.
    fn create(&self, name: &str) -> io::Result<File> {
        let folder = self.folder.as_ref().ok_or(io::ErrorKind::NotFound)?;
        // If something is left there, creating fails and says so.
        unlinkat(folder, name, UnlinkatFlags::NoRemoveDir).ok();
        let flags = OFlag::O_RDWR | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_CLOEXEC;
        let file = File::from(openat(folder, name, flags, Mode::from_bits_truncate(0o666))?);
        file.set_permissions(Permissions::from_mode(0o666))?;
        Ok(file)
    }

    /// Gives a slot an empty file.
    fn renew(&mut self, index: usize, name: &str) -> io::Result<()> {
        if self.slots[index].file.as_ref().is_none_or(|file| file.was_used() || file.has_news()) {
            let new = Followed::new(self.create(name)?);
            self.replaced.extend(self.slots[index].file.replace(new));
        }
        Ok(())
    }

    fn renew_shared(&mut self) -> io::Result<()> {
        self.follow_replacement();
        if self.shared.as_ref().is_some_and(|file| file.was_used() || file.has_news()) {
            let new = Followed::shared(self.create(SHARED)?);
            self.replaced.extend(self.shared.replace(new));
        }
        Ok(())
    }

    /// Also follows the file that a program has put in the place of `sdk.jsonl`, as `mv` does.
    fn follow_replacement(&mut self) {
        let Some(folder) =
            self.folder.as_ref().filter(|_| self.shared.as_ref().is_some_and(Followed::is_removed))
        else {
            return;
        };
        let flags = OFlag::O_RDONLY | OFlag::O_NOFOLLOW | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
        let file = openat(folder, SHARED, flags, Mode::empty()).ok().map(File::from);
        if let Some(file) = file.filter(|file| file.metadata().is_ok_and(|it| it.is_file())) {
            self.replaced.extend(self.shared.replace(Followed::shared(file)));
        }
    }

    /// The files, oldest first.
    fn followed(&mut self) -> impl Iterator<Item = &mut Followed> {
        let slots = self.slots.iter_mut().filter_map(|slot| slot.file.as_mut());
        self.replaced.iter_mut().chain(&mut self.shared).chain(&mut self.of_library).chain(slots)
    }
}
