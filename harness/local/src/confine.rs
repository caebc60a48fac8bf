//! The launcher for programs that keep this machine's network and user, but must not change its files.
//!
//! Such a program sees the files through overlays, as a node does, and what it writes is thrown away. Where the kernel refuses
//! that, as in a container, Landlock lets it write only to temporary folders and caches.

use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use landlock::{
    ABI, AccessFs, CompatLevel, Compatible as _, Ruleset, RulesetAttr as _, RulesetCreatedAttr as _,
    path_beneath_rules,
};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getgid, getuid};

use crate::keeper::NOTHING;

/// The first argument of an executable that is to become the launcher. The way of confining and the command follow.
pub(crate) const WORD: &str = "__squall-confined";
const OVERLAYS: &str = "overlays";
const LANDLOCK: &str = "landlock";
const EXECUTABLE: &str = "/proc/self/exe";

/// The words before a confined command.
pub(crate) fn launcher() -> Vec<OsString> {
    // A process cannot leave a namespace in which mounting has failed, so another one tries first.
    static HAS_OVERLAYS: LazyLock<bool> = LazyLock::new(|| {
        let mut probe = Command::new(EXECUTABLE);
        probe.args([WORD, OVERLAYS, EXECUTABLE, NOTHING]).current_dir("/").stdin(Stdio::null());
        let has_overlays = probe.output().is_ok_and(|it| it.status.success());
        if !has_overlays && !has_landlock() {
            tracing::warn!(
                "this machine has neither user namespaces nor Landlock, so a model or a `version` command can change your files; \
                 `squall doctor` says how to allow namespaces"
            );
        }
        has_overlays
    });
    [EXECUTABLE, WORD, if *HAS_OVERLAYS { OVERLAYS } else { LANDLOCK }].map(OsString::from).into()
}

fn has_landlock() -> bool {
    let strict = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    strict.handle_access(AccessFs::WriteFile).and_then(Ruleset::create).is_ok()
}

/// Confines this process, and replaces it with the command. Exits as a shell does if that fails.
pub(crate) fn launch(mut words: impl Iterator<Item = OsString>) -> ! {
    let (way, program) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
    match if way == OVERLAYS { enter_overlays() } else { restrict_writes() } {
        Ok(()) => eprintln!(
            "`{}` cannot be started: {}",
            program.display(),
            Command::new(&program).args(words).exec()
        ),
        Err(e) => eprintln!("`{}` cannot be kept from changing this machine's files: {e}", program.display()),
    }
    std::process::exit(127)
}

fn enter_overlays() -> io::Result<()> {
    let (folder, own) = (std::env::current_dir()?, (getuid().as_raw(), getgid().as_raw()));
    // Root needs no user namespace, and would lose the right to read other users' files in one.
    let is_privileged = unshare(CloneFlags::CLONE_NEWNS).is_ok();
    if !is_privileged {
        become_user((0, 0))?;
        unshare(CloneFlags::CLONE_NEWNS)?;
    }
    crate::view::enter_copy(&folder)
        .map_err(|e| io::Error::other(format!("{}: {}", e.step, io::Error::from_raw_os_error(e.errno))))?;
    std::env::set_current_dir(folder)?;
    if is_privileged { Ok(()) } else { become_user(own) }
}

/// Enters a user namespace in which this process has these ids.
fn become_user((user, group): (u32, u32)) -> io::Result<()> {
    let maps = [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("{user} {} 1", getuid())),
        ("gid_map", format!("{group} {} 1", getgid())),
    ];
    unshare(CloneFlags::CLONE_NEWUSER)?;
    maps.iter().try_for_each(|(file, text)| std::fs::write(format!("/proc/self/{file}"), text))
}

fn restrict_writes() -> io::Result<()> {
    let (project, writing) = (std::env::current_dir()?, AccessFs::from_write(ABI::V3));
    let cache = std::env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .or_else(|| Some(std::env::home_dir()?.join(".cache")));
    let writable = ["/dev".into(), "/tmp".into(), std::env::temp_dir()].into_iter().chain(cache);
    let rules = path_beneath_rules(writable.filter(|folder| !project.starts_with(folder)), writing);
    let restrict = || Ruleset::default().handle_access(writing)?.create()?.add_rules(rules)?.restrict_self();
    restrict().map(drop).map_err(io::Error::other)
}
