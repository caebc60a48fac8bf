//! Finding programs in a host's root.
//!
//! Linux copies the path that it executes onto the new program's stack. So that path must not depend on where the run's
//! folder or squall is: both are reached through a descriptor that every program has.

use std::ffi::{OsStr, OsString};
use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use nix::sys::stat::{Mode, umask};
use nix::unistd::{AccessFlags, access};
use squall_kernel::files::Origin;

use super::entry::key;
use super::walk::Walk;
use super::{ROOTS, View, refuse};
use crate::Start;

/// The link to this executable, among the hosts' layers.
pub(super) const SQUALL: &str = "squall";
/// The end of the name of the link to a host's image, which is beside its layer.
pub(super) const IMAGE: &str = "image";
/// The run's folder as Linux shows it to a simulated program.
const RUN: &str = "/proc/self/fd/733";
const _: () = assert!(*squall_kernel::RESERVED.start() + 3 == 733);
/// Linux reads this much of a script's first line, and allows this many scripts as interpreters of scripts.
const FIRST_LINE: u64 = 256;
const NESTING: u32 = 4;
const SHELL: &str = "/bin/sh";

/// What Linux is to execute.
struct Executable {
    path: PathBuf,
    /// What replaces the first argument, if the path is that of a script's interpreter.
    words: Vec<OsString>,
    /// Whether it is neither a binary nor has an interpreter. `execvp` gives such a file to the shell.
    is_plain_text: bool,
}

impl Executable {
    fn at(path: PathBuf) -> Executable {
        Executable { path, words: Vec::new(), is_plain_text: false }
    }
}

impl View<'_> {
    /// Answers `execve`.
    pub fn exec(&mut self) -> io::Result<()> {
        let (walk, given) = (self.lookup()?, self.path(0));
        let at = self.kernel.fs.request.at[0];
        let name = match given.is_absolute() || at == libc::AT_FDCWD {
            true => given,
            false => format!("/dev/fd/{at}/{}", given.display()).trim_end_matches('/').into(),
        };
        let found = self.executable(walk, &name, NESTING)?;
        let words = found.words.iter().flat_map(|word| word.as_bytes().iter().copied().chain([0]));
        self.reply_data(&words.collect::<Vec<u8>>())?;
        self.reply(0, &found.path)
    }

    /// The command that starts a program.
    pub fn command(&mut self, start: &Start) -> io::Result<Command> {
        let (name, arguments) = start.argv.split_first().ok_or(io::ErrorKind::InvalidInput)?;
        let mut folder = self.walk(libc::AT_FDCWD, &start.folder, true)?.existing()?.entry;
        let search = start.env.get(OsStr::new("PATH")).map_or(OsStr::new("/bin:/usr/bin"), |path| path);
        let found = self.search(Path::new(name), &folder.path, search)?;
        let mut command = Command::new(found.path);
        command.arg0(found.words.first().unwrap_or(name)).args(found.words.iter().skip(1)).args(arguments);
        command.env_clear().envs(&start.env).current_dir(self.readable(&mut folder)?);
        let output = if start.pipes.is_some() { Stdio::null() } else { self.log(&start.output)?.into() };
        command.stdin(Stdio::null()).stdout(output).stderr(self.log(&start.errors)?);
        // SAFETY: `umask` allocates nothing and takes no lock.
        unsafe {
            command.pre_exec(|| {
                umask(Mode::from_bits_truncate(0o022));
                Ok(())
            })
        };
        Ok(command)
    }

    /// Opens the file for a program's output. Like any other path, it cannot lead to a file of the machine.
    fn log(&mut self, path: &Path) -> io::Result<File> {
        let mut walk = self.walk(libc::AT_FDCWD, path, true)?;
        let is_new = !walk.entry.exists();
        let real = if is_new { self.place(&mut walk)? } else { self.open_for_writing(&mut walk, false)? };
        let file = OpenOptions::new().create(true).append(true).open(real)?;
        let (metadata, now) = (file.metadata()?, self.kernel.file_time());
        let inodes = &mut self.kernel.fs.inodes;
        if is_new {
            inodes.create(key(&metadata), Origin::Log, None, now);
        } else if metadata.is_file() {
            inodes.get(key(&metadata), Origin::Log, None).origin = Origin::Log;
        }
        Ok(file)
    }

    /// Finds a program as `execvp` does in the working directory `folder`.
    fn search(&mut self, name: &Path, folder: &Path, search: &OsStr) -> io::Result<Executable> {
        if name == Path::new("/proc/self/exe") {
            return Ok(Executable::at(name.to_owned()));
        }
        let candidates = match name.as_os_str().as_bytes().contains(&b'/') {
            true => vec![name.to_owned()],
            false => std::env::split_paths(search).map(|place| place.join(name)).collect(),
        };
        let mut error = libc::ENOENT;
        for path in candidates {
            let walk = self.walk(libc::AT_FDCWD, &folder.join(&path), true);
            match walk.and_then(|walk| self.executable(walk, &path, NESTING)) {
                Ok(found) if found.is_plain_text => {
                    let walk = self.walk(libc::AT_FDCWD, Path::new(SHELL), true)?;
                    let shell = self.executable(walk, Path::new(SHELL), 0)?;
                    return Ok(Executable { words: vec![SHELL.into(), path.into()], ..shell });
                }
                Err(e) if e.raw_os_error() == Some(libc::EACCES) => error = libc::EACCES,
                Err(e) if matches!(e.raw_os_error(), Some(libc::ENOENT | libc::ENOTDIR)) => {}
                found => return found,
            }
        }
        refuse(error)
    }

    /// What to execute for the file that a program has called `name`.
    fn executable(&mut self, walk: Walk, name: &Path, nesting: u32) -> io::Result<Executable> {
        let entry = walk.existing()?.entry;
        let Some(file) = entry.stored().filter(|file| file.metadata.is_file()) else {
            return refuse(libc::EACCES);
        };
        access(&file.real, AccessFlags::X_OK)?;
        self.disks.release((file.metadata.dev(), file.metadata.ino()));
        if let Some(copy) = self.copy_with_loader(&entry)? {
            return Ok(Executable::at(self.stable_path(&copy)));
        }
        // Linux names a process after the path, so the program's own is kept if it means the same on the machine.
        let is_same = name.is_absolute() && name.canonicalize().is_ok_and(|real| real == file.real);
        let path =
            if is_same && entry.own.is_none() { name.to_owned() } else { self.stable_path(&file.real) };
        let start = first_bytes(&file.real);
        let Some(line) = interpreter(&start) else {
            let is_plain_text = nesting == NESTING && !start.is_empty() && !start.contains(&0);
            return Ok(Executable { is_plain_text, ..Executable::at(path) });
        };
        if nesting == 0 {
            return refuse(libc::ELOOP);
        }
        let program = Path::new(&line[0]);
        let walk = self.walk(libc::AT_FDCWD, program, true)?;
        let mut found = self.executable(walk, program, nesting - 1)?;
        if path == name && found.path == program && found.words.is_empty() {
            return Ok(Executable::at(path));
        }
        let skipped = usize::from(!found.words.is_empty());
        found.words.extend(line.into_iter().skip(skipped).chain([name.into()]));
        Ok(found)
    }

    pub(super) fn stable_path(&self, real: &Path) -> PathBuf {
        if real == self.machine.squall {
            return Path::new(RUN).join(ROOTS).join(SQUALL);
        }
        if let Some(rest) = self.root.container.as_ref().and_then(|_| real.strip_prefix(&self.root.base).ok())
        {
            return self.stable_path(&self.root.own.with_extension(IMAGE)).join(rest);
        }
        let target = self.machine.around.target.as_ref().filter(|_| !real.starts_with(&self.machine.run));
        if let Some(rest) = target.and_then(|folder| real.strip_prefix(folder).ok()) {
            return Path::new(RUN).join(ROOTS).join(super::target::LINK).join(rest);
        }
        for (number, shown) in self.machine.around.systems.iter().enumerate() {
            if let Ok(rest) = real.strip_prefix(&shown.real)
                && !real.starts_with(&self.machine.run)
            {
                return Path::new(RUN).join(ROOTS).join(super::systems::link(number)).join(rest);
            }
        }
        let folders = [(self.machine.run.clone(), RUN), (self.real_proc(), "/proc/self")];
        let moved =
            |(folder, seen): (PathBuf, &str)| Some(Path::new(seen).join(real.strip_prefix(folder).ok()?));
        folders.into_iter().find_map(moved).unwrap_or_else(|| real.to_owned())
    }
}

/// The start of a program. Empty if it may only be executed.
fn first_bytes(program: &Path) -> Vec<u8> {
    let mut start = Vec::new();
    let read = File::open(program).and_then(|file| file.take(FIRST_LINE).read_to_end(&mut start));
    read.map(|_| start).unwrap_or_default()
}

/// The interpreter in a script's first line, and its argument if it has one.
fn interpreter(start: &[u8]) -> Option<Vec<OsString>> {
    let line = start.strip_prefix(b"#!")?.split(|byte| matches!(byte, b'\n' | 0)).next()?.trim_ascii();
    let words = line.splitn(2, |byte| matches!(byte, b' ' | b'\t')).map(<[u8]>::trim_ascii);
    (!line.is_empty()).then(|| words.map(|word| OsStr::from_bytes(word).to_owned()).collect())
}
