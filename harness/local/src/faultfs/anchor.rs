//! A way to a file that stays right whatever happens to its names.

use std::fs::{File, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nix::fcntl::{AT_FDCWD, AtFlags, readlinkat};

/// A descriptor that usually neither reads nor writes, so it needs no permission, and can stand for a link, a pipe or a socket.
#[derive(Clone, Debug)]
pub(super) struct Anchor(Arc<File>);

impl Anchor {
    pub fn at(path: &Path) -> io::Result<Anchor> {
        Ok(Anchor(Arc::new(
            File::options().read(true).custom_flags(libc::O_PATH | libc::O_NOFOLLOW).open(path)?,
        )))
    }

    /// For a file that has no name.
    pub fn of(file: Arc<File>) -> Anchor {
        Anchor(file)
    }

    /// Calls something that needs a path. It must follow that path's last link, which leads to the file and no further.
    pub fn with_path<T>(&self, call: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
        call(Path::new(&format!("/proc/self/fd/{}", self.0.as_raw_fd())))
    }

    pub fn metadata(&self) -> io::Result<Metadata> {
        self.0.metadata()
    }

    pub fn read_link(&self) -> io::Result<PathBuf> {
        Ok(readlinkat(&self.0, "")?.into())
    }

    /// Gives the file one more name.
    pub fn link(&self, name: &Path) -> io::Result<()> {
        self.with_path(|own| {
            Ok(nix::unistd::linkat(AT_FDCWD, own, AT_FDCWD, name, AtFlags::AT_SYMLINK_FOLLOW)?)
        })
    }
}
