//! Keeps simulated programs from writing to the machine's own files. They may read all of them, and write below the run's
//! folder.

use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd, RawFd};
use std::path::Path;

use landlock::{ABI, AccessFs, PathBeneath, PathFd, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _};

/// What programs write to as a matter of course: devices that keep nothing of it, and what processes say of themselves. The
/// simulated kernel refuses the machine's settings in /proc.
const OTHERS: [&str; 7] =
    ["/dev/null", "/dev/zero", "/dev/full", "/dev/tty", "/dev/random", "/dev/urandom", "/proc"];

/// What the kernel is to refuse; later versions than this know nothing more about writing.
const KNOWN: ABI = ABI::V3;

/// Rules for programs that are yet to be started.
#[derive(Debug)]
pub(crate) struct Fence(OwnedFd);

impl Fence {
    /// Around this folder.
    pub fn around(folder: &Path) -> io::Result<Fence> {
        let writing = AccessFs::from_write(KNOWN);
        let rules = Ruleset::default().handle_access(writing).and_then(|rules| rules.create());
        let rules = rules.map_err(io::Error::other)?;
        let beneath = |path: &Path, access| {
            PathFd::new(path).map(|path| PathBeneath::new(path, access)).map_err(io::Error::other)
        };
        let mut rules = rules.add_rule(beneath(folder, writing)?).map_err(io::Error::other)?;
        for other in OTHERS.map(Path::new).into_iter().filter(|other| other.exists()) {
            rules = rules.add_rule(beneath(other, AccessFs::WriteFile.into())?).map_err(io::Error::other)?;
        }
        let made: Option<OwnedFd> = rules.into();
        made.map(Fence).ok_or_else(|| io::Error::other(MISSING))
    }

    /// What `confine` wants.
    pub fn descriptor(&self) -> RawFd {
        self.0.as_raw_fd()
    }
}

/// Why there are no simulations here.
pub(crate) const MISSING: &str = "the kernel has no Landlock, which keeps simulated programs from writing to this machine's files \
                                  (Linux 5.13 or newer, unless it is switched off)";

/// Whether the kernel knows such rules.
pub(crate) fn is_possible() -> bool {
    Fence::around(Path::new("/")).is_ok()
}

/// Puts this process, and all that it will start, behind a fence. Between `fork` and `exec`: it allocates nothing.
pub(crate) fn confine(fence: RawFd) -> io::Result<()> {
    nix::sys::prctl::set_no_new_privs()?;
    // SAFETY: the call takes a descriptor and no pointers.
    match unsafe { libc::syscall(libc::SYS_landlock_restrict_self, fence, 0) } {
        0 => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
