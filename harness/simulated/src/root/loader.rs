//! Runs the programs of an image with the image's dynamic loader.
//!
//! Linux looks for the loader that a program names on the machine, where it is another one or missing. So such a program
//! is executed from a copy that names the image's. Only the kernel reads the changed name: the copy has the old one in
//! memory.

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, Write as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use super::entry::Entry;
use super::{View, below, kept, refuse};

/// The end of the name of the folder with a host's copies, which is beside its layer.
pub(crate) const COPIES: &str = "programs";
const ELF_64_LITTLE_ENDIAN: &[u8] = b"\x7fELF\x02\x01";
const PT_INTERP: u64 = 3;
/// Where the file's header has the place, size and number of program headers.
const TABLE: [(u64, usize); 3] = [(32, 8), (54, 2), (56, 2)];
/// Where a program header has the place and the size of its segment in the file.
const OFFSET: u64 = 8;
const SIZE: u64 = 32;

/// A program's loader.
struct Loader {
    path: PathBuf,
    /// The place of the program header that names it.
    header: u64,
}

impl View<'_> {
    /// The file to execute instead of a program of a container, if it needs a loader.
    pub(super) fn copy_with_loader(&mut self, program: &Entry) -> io::Result<Option<PathBuf>> {
        let Some(file) =
            program.stored().filter(|_| self.root.container.is_some() && program.path.is_absolute())
        else {
            return Ok(None);
        };
        let copy = below(&self.root.own.with_extension(COPIES), &program.path);
        if program.own.is_none() && self.root.copied.contains(&program.path) {
            return Ok(Some(copy));
        }
        let Some(loader) = File::open(&file.real).ok().and_then(|file| loader_of(&file)) else {
            return Ok(None);
        };
        let found = self.walk(libc::AT_FDCWD, &loader.path, true)?.existing()?.entry;
        let Some(found) = found.stored() else { return refuse(libc::EACCES) };
        write_copy(&file.real, &copy, loader.header, &self.stable_path(&found.real))?;
        if program.own.is_none() {
            self.root.copied.insert(program.path.clone());
        }
        Ok(Some(copy))
    }
}

/// `None` for a static program, and for a file that Linux will refuse anyway.
fn loader_of(file: &File) -> Option<Loader> {
    let bytes = |at: u64, length: usize| {
        let mut bytes = vec![0; length];
        file.read_exact_at(&mut bytes, at).ok().map(|()| bytes)
    };
    let number = |(at, length): (u64, usize)| {
        Some(bytes(at, length)?.iter().rev().fold(0, |number: u64, byte| number << 8 | u64::from(*byte)))
    };
    if bytes(0, ELF_64_LITTLE_ENDIAN.len())? != ELF_64_LITTLE_ENDIAN {
        return None;
    }
    let [table, size, count] = [number(TABLE[0])?, number(TABLE[1])?, number(TABLE[2])?];
    let mut headers = (0..count).map_while(|n| table.checked_add(n * size));
    let header = headers.find(|header| number((*header, 4)) == Some(PT_INTERP))?;
    let length = number((header + SIZE, 8))?.min(libc::PATH_MAX as u64);
    let name = bytes(number((header + OFFSET, 8))?, length as usize)?;
    let path = Path::new(OsStr::from_bytes(name.split(|byte| *byte == 0).next()?));
    path.is_absolute().then(|| Loader { path: path.to_owned(), header })
}

fn write_copy(program: &Path, copy: &Path, header: u64, loader: &Path) -> io::Result<()> {
    copy.parent().map_or(Ok(()), fs::create_dir_all)?;
    kept::remove(copy)?;
    let mut file = File::create_new(copy)?;
    let end = io::copy(&mut File::open(program)?, &mut file)?;
    let name = [loader.as_os_str().as_bytes(), b"\0"].concat();
    file.write_all(&name)?;
    file.write_all_at(&end.to_le_bytes(), header + OFFSET)?;
    file.write_all_at(&(name.len() as u64).to_le_bytes(), header + SIZE)?;
    file.set_permissions(Permissions::from_mode(0o755))?;
    // A child that another thread has forked meanwhile has the file open for writing until its `exec`, and executing
    // it would fail with ETXTBSY. The lock lasts as long as any such descriptor.
    file.lock()?;
    drop(file);
    File::open(copy)?.lock_shared()
}
