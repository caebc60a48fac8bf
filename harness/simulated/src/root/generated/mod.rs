//! `/proc`, `/sys`, `/dev` and `/squall`. Their contents come from the simulation, so they are the same in every run.
//!
//! When a program opens one of these files, the harness writes it into the host's own layer, where Linux serves it.

mod machine;
mod process;
mod sockets;

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};

use squall_kernel::files::{Origin, Time};

pub(super) use process::virtual_device;

use super::entry::{Entry, Stored, number_of};
use super::{View, below, kept, replace};

/// The generated folders.
pub(super) const TOP: [&str; 4] = ["/dev", "/proc", "/squall", "/sys"];
/// Where programs see this executable.
pub(super) const SQUALL: &str = "/squall/bin/squall";
/// The machine's devices that programs may write to, because they store nothing.
const SINKS: [&str; 3] = ["full", "null", "zero"];
/// Devices that the simulated kernel opens itself. The machine's `/dev/null` stands for them in `stat`.
const SIMULATED: [&str; 4] = ["ptmx", "random", "tty", "urandom"];
/// Links in `/dev`.
const LINKS: [(&str, &str); 4] = [
    ("fd", "/proc/self/fd"),
    ("stdin", "/proc/self/fd/0"),
    ("stdout", "/proc/self/fd/1"),
    ("stderr", "/proc/self/fd/2"),
];

/// A generated file.
#[derive(Clone, Debug)]
pub(super) enum Generated {
    Folder(Vec<String>),
    Text(Vec<u8>),
    Link(PathBuf),
    /// A link in the caller's `/proc/self/fd`. It leads to the descriptor's file, whatever its text says.
    DescriptorLink(i32, PathBuf),
    /// The socket, pipe or other simulated file behind one of the caller's descriptors.
    Simulated(i32),
    /// A file of the machine.
    Real(PathBuf),
}

impl Generated {
    fn folder<'a>(names: impl IntoIterator<Item = &'a str>) -> Generated {
        Generated::Folder(names.into_iter().map(str::to_owned).collect())
    }

    fn text(text: impl Into<Vec<u8>>) -> Generated {
        Generated::Text(text.into())
    }
}

/// Whether programs may open a generated file for writing.
pub(super) fn is_writable(path: &Path) -> bool {
    match names(path).as_slice() {
        ["dev", name] => SINKS.contains(name),
        ["proc", id, .., name] => id.parse::<u32>().is_ok() && process::WRITABLE.contains(name),
        _ => false,
    }
}

fn names(path: &Path) -> Vec<&str> {
    path.iter().skip(1).map(|name| name.to_str().unwrap_or("?")).collect()
}

impl View<'_> {
    /// The entry at a path in one of the generated folders.
    pub(super) fn generate(&mut self, path: PathBuf) -> io::Result<Entry> {
        let generated = match names(&path).as_slice() {
            ["squall"] => Some(Generated::folder(["bin", "run"])),
            ["squall", "bin"] => Some(Generated::folder(["squall"])),
            ["squall", "bin", "squall"] => Some(Generated::Real(self.machine.squall.clone())),
            ["squall", "path"] => Some(Generated::folder([])),
            ["squall", "path", _] => {
                let name = path.file_name().filter(|_| self.root.container.is_none());
                name.into_iter().for_each(|name| self.machine.around.search.asked(name));
                None
            }
            ["squall", "_", ..] => self.near_target(&path),
            ["dev"] => {
                let links = LINKS.map(|(name, _)| name);
                Some(Generated::folder(SINKS.into_iter().chain(SIMULATED).chain(links).chain(["shm"])))
            }
            ["dev", name] if SINKS.contains(name) => Some(Generated::Real(path.clone())),
            ["dev", name] if SIMULATED.contains(name) => {
                Some(Generated::Real(if path.exists() { path.clone() } else { "/dev/null".into() }))
            }
            ["dev", name] => {
                LINKS.iter().find(|link| link.0 == *name).map(|link| Generated::Link(link.1.into()))
            }
            ["proc", "self"] => self.own_id().map(|id| Generated::Link(id.to_string().into())),
            ["proc", "thread-self"] => self
                .own_id()
                .map(|id| Generated::Link(format!("{id}/task/{}", self.kernel.my_thread_id()).into())),
            ["proc", id, rest @ ..] if id.starts_with(|first: char| first.is_ascii_digit()) => {
                self.process_file(id, rest)
            }
            _ => self.machine_file(&path),
        };
        Ok(match generated {
            Some(Generated::Real(real)) => Entry { path, base: Stored::at(real)?, ..Entry::default() },
            generated => Entry { path, generated, ..Entry::default() },
        })
    }

    fn own_id(&self) -> Option<u32> {
        self.process.map(|process| self.kernel.shown_id(self.kernel.processes[process].id))
    }

    /// Gives a generated entry a real file.
    pub(super) fn write_generated(&mut self, entry: &mut Entry) -> io::Result<()> {
        let Some(generated) = entry.generated.as_ref().filter(|_| entry.path.is_absolute()) else {
            return Ok(());
        };
        // The link to the run's folder can be anywhere in the base, so links are not written at their own paths.
        let is_link = matches!(generated, Generated::Link(_) | Generated::DescriptorLink(..));
        let real = below(&self.root.own, if is_link { Path::new("/squall/link") } else { &entry.path });
        let folder = if entry.is_folder() { &real } else { real.parent().unwrap_or(&real) };
        DirBuilder::new().recursive(true).mode(0o755).create(folder)?;
        match generated {
            Generated::Text(text) => replace(&real, text, 0o644)?,
            Generated::Link(target) | Generated::DescriptorLink(_, target) => {
                kept::remove(&real)?;
                symlink(target, &real)?;
            }
            _ => {}
        }
        let own = Stored { metadata: fs::symlink_metadata(&real)?, real };
        self.kernel.fs.inodes.create(own.key(), Origin::Run, Some(number_of(&entry.path)), Time::BEGIN);
        entry.own = Some(own);
        Ok(())
    }
}
