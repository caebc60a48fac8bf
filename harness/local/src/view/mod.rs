//! A node's view of the machine's files: all of them are there, and none can be changed.
//!
//! A node's root is a tree of its own. Each folder of the machine's root is an overlay there: what the node
//! writes lands in a layer of its own, in its folder of the run, and the machine's files stay below, untouched.
//! Where the kernel refuses an overlay the folder is shown read-only instead.
//!
//! ```text
//! /                      a file system in memory, with the machine's root folders in it
//! ├─ etc, usr, home, …   overlays: the machine's below, what the node wrote above
//! ├─ tmp, run, dev/shm   in memory, empty but for what the cluster was asked to show of the machine's
//! ├─ dev                 the devices that every user of the machine may use, and those that squall needs
//! ├─ proc, sys           the node's own; /sys and the machine's settings in /proc read-only
//! └─ …/nodes/NAME/data   the one folder that node and machine share; the rest of the store's runs is hidden
//! ```
//!
//! Invariants:
//! - The machine's folders are only ever the lower layer of an overlay or the source of a read-only mount; the
//!   data directory alone is bound writable. What cannot be made so is left out.
//! - Nothing is created, opened for writing or changed by a path of the machine's: only below the new root, in
//!   private memory, and in the node's folder of the run.
//! - The old root is gone before the first program starts.

mod container;
mod devices;
mod kept;
mod layers;
mod mounts;
mod seen;
mod tree;

use std::fs;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::stat::{Mode, umask};
use nix::unistd::{AccessFlags, access, pivot_root};
use squall_cluster::network::{Naming, RESOLV_CONF};
use squall_cluster::stored_runs::folders_of_runs;

use crate::procfs::mount_proc;
use crate::protocol::{Failed, NodePlan, Plan};
use crate::surroundings::failed;
use layers::Layers;
use mounts::{bind, by_descriptor, memory, refer};
use tree::Tree;

pub(crate) use container::{disk_place, mount_all};
pub(crate) use kept::tidy_all;
pub(crate) use seen::{Keeping, View};
pub(crate) use squall_cluster::private_folders::{PRIVATE, is_covered, needed};

/// Gives this process, in its fresh mount namespace, the view that its node is to have.
pub(crate) fn enter(plan: &Plan, node: &NodePlan) -> Result<View, Failed> {
    // Every user of the node has to get through the folders that are made here.
    let given = umask(Mode::from_bits_truncate(0o022));
    let entered = mount_proc().and_then(|()| match &node.container {
        Some(container) => container::enter(plan, node, container),
        None => build(plan, node),
    });
    umask(given);
    entered
}

fn build(plan: &Plan, node: &NodePlan) -> Result<View, Failed> {
    let inherited = mounts::points().map_err(failed("reading the machine's mounts"))?;
    // Opened before anything covers them.
    let (covered, used): (Vec<_>, Vec<_>) = plan.visible.iter().cloned().partition(|path| is_covered(path));
    let shown = open_all(&covered)?;
    let mut runs =
        node.own.as_deref().and_then(|own| own.parent()?.parent()).map(folders_of_runs).unwrap_or_default();
    runs.retain(|folder| !plan.visible.iter().any(|path| path.starts_with(folder)));
    let data = node.own.as_ref().map(|_| open_all(std::slice::from_ref(&node.data))).transpose()?;
    let data = data.and_then(|mut opened| opened.pop());
    let own = open_all(node.own.as_slice())?.pop().map(|(_, fd)| fd);

    let place = place()?;
    let step = || "making a node's root".to_owned();
    let (root, layers) = (place.join("root"), place.join("layers"));
    for folder in [&root, &layers] {
        fs::create_dir(folder).map_err(failed(step()))?;
    }
    memory(&root, "mode=0755").map_err(Failed::at(step()))?;
    let layers = Layers::new(layers, own, plan.overlays);
    let base = Path::new("/");
    crate::sdk::add_library(&layers.above(base), base).map_err(failed("writing libvoidstar.so"))?;
    let mut tree = Tree::new(root.clone(), inherited, layers, used);
    tree.grow().map_err(failed("mounting the machine's files"))?;
    devices::make(&root)?;
    kernel(&root)?;
    for directory in PRIVATE {
        let on = tree.at(Path::new(directory));
        fs::create_dir_all(&on).map_err(failed(step()))?;
        memory(&on, "mode=1777").map_err(Failed::at(format!("mounting a private {directory}")))?;
    }
    for (path, fd) in &shown {
        tree.show(path, fd).map_err(failed(format!("mounting {}", path.display())))?;
    }
    for folder in runs.iter().map(|folder| tree.at(folder)).filter(|folder| folder.is_dir()) {
        // Another squall may have removed it since.
        memory(&folder, "mode=0755").ok();
    }
    let on = tree.at(&node.data);
    fs::create_dir_all(&on).map_err(failed(format!("creating a mount point for {}", node.data.display())))?;
    if let Some((_, data)) = &data {
        bind(&by_descriptor(data), &on).map_err(Failed::at("binding the data directory"))?;
    }
    tree.replace(Path::new("/etc/hosts"), &plan.directory.hosts_file(node.port.into()))
        .map_err(failed("writing /etc/hosts"))?;
    if plan.directory.naming(node.port.into()) != Naming::Hosts {
        tree.replace(Path::new("/etc/resolv.conf"), RESOLV_CONF)
            .map_err(failed("writing /etc/resolv.conf"))?;
    }
    let view = tree.view();
    drop((tree, shown, data));
    change_root(&root).map_err(Failed::at("entering a node's root"))?;
    plan.visible.iter().chain([&node.data]).for_each(|path| open_way_to(path, &node.data));
    std::env::set_current_dir(&node.data)
        .map_err(failed(format!("entering the data directory {}", node.data.display())))?;
    Ok(view)
}

/// Lets every user of the node pass the closed folders on the way to `path`, such as a home of mode 750 under
/// `sudo`. Those of root are opened only on the way to `data`. A program that gives up root could not reach its files otherwise. Outside of `data`, only the node's own layer changes.
fn open_way_to(path: &Path, data: &Path) {
    const PASS: u32 = 0o055;
    for folder in path.canonicalize().iter().flat_map(|path| path.ancestors()) {
        let is_closed =
            |it: &fs::Metadata| it.is_dir() && (it.uid() != 0 || path == data) && it.mode() & PASS != PASS;
        let is_shared = || data.canonicalize().map_or(true, |data| folder.starts_with(data));
        if let Some(closed) = folder.metadata().ok().filter(|it| is_closed(it) && !is_shared()) {
            // A folder that is shown read-only stays closed, and the program that needs it says so.
            fs::set_permissions(folder, fs::Permissions::from_mode(closed.mode() | PASS)).ok();
        }
    }
}

/// Gives this process, in its fresh mount namespace, a copy of the machine's files that ends with it. Unlike a node, it keeps the
/// machine's devices, processes and sockets. `project` is the folder that it works in.
pub(crate) fn enter_copy(project: &Path) -> Result<(), Failed> {
    const STEP: &str = "mounting a copy of the machine's files";
    mount::<str, str, str, str>(None, "/", None, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None)
        .map_err(Failed::at(STEP))?;
    let inherited = mounts::points().map_err(failed(STEP))?;
    let shared = open_all(&["/proc", "/sys", "/dev", "/run"].map(PathBuf::from))?;
    let is_apart = is_covered(project) && !project.starts_with("/tmp");
    let copied = open_all(&Vec::from_iter(
        std::iter::once("/tmp".into()).chain(is_apart.then(|| project.to_owned())),
    ))?;
    // /tmp must become a lower layer, so the new root is built elsewhere.
    let place = Path::new("/dev/shm");
    memory(place, "mode=1777").map_err(Failed::at(STEP))?;
    let (root, layers) = (place.join("root"), place.join("layers"));
    [&root, &layers].into_iter().try_for_each(fs::create_dir).map_err(failed(STEP))?;
    memory(&root, "mode=0755").map_err(Failed::at(STEP))?;
    let mut tree =
        Tree::new(root.clone(), inherited, Layers::new(layers, None, true), vec![project.to_owned()]);
    for (path, fd) in &shared {
        fs::create_dir(tree.at(path)).map_err(failed(STEP))?;
        bind(&by_descriptor(fd), &tree.at(path)).map_err(Failed::at(STEP))?;
    }
    tree.grow().map_err(failed(STEP))?;
    copied.iter().try_for_each(|(path, fd)| tree.show(path, fd)).map_err(failed(STEP))?;
    change_root(&root).map_err(Failed::at(STEP))
}

/// A folder of the machine that can be covered while the new root is built: what is needed below it is open.
fn place() -> Result<PathBuf, Failed> {
    let step = "finding a mount point for a node's root";
    let place = PRIVATE.map(PathBuf::from).into_iter().find(|path| path.is_dir());
    let place = place.ok_or(Errno::ENOENT).map_err(Failed::at(step))?;
    memory(&place, "mode=0700").map_err(Failed::at(step))?;
    Ok(place)
}

/// Opens the paths for later mounting. Missing or inaccessible paths are skipped; a program that needs one fails at
/// `exec`.
fn open_all(paths: &[PathBuf]) -> Result<Vec<(PathBuf, OwnedFd)>, Failed> {
    let mut all = Vec::new();
    for path in paths {
        match refer(path) {
            Ok(fd) => all.push((path.clone(), fd)),
            Err(Errno::ENOENT | Errno::EACCES | Errno::ENOTDIR | Errno::ELOOP) => {}
            Err(error) => return Err(Failed::at(format!("opening {}", path.display()))(error)),
        }
    }
    Ok(all)
}

/// What in /proc belongs to the whole machine; `sys/net` is a node's own.
const SETTINGS: [&str; 9] =
    ["sys/vm", "sys/kernel", "sys/fs", "sys/dev", "sys/debug", "sysrq-trigger", "irq", "bus", "fs"];

/// Whether nodes could change the machine's settings: a harness that is the machine's root lends them that right,
/// whatever their namespace. Elsewhere nothing in /proc is covered, so that programs can mount one of their own.
fn lends_settings() -> bool {
    access("/proc/sys/vm/swappiness", AccessFlags::W_OK).is_ok()
}

/// Makes the machine's settings read-only in the /proc at this path, if they could be changed.
pub(crate) fn protect_settings(proc: &Path) -> Result<(), Failed> {
    let lends = lends_settings();
    for settings in SETTINGS.map(|name| proc.join(name)).iter().filter(|path| lends && path.exists()) {
        mounts::show_read_only(settings, settings)
            .map_err(Failed::at("protecting the machine's settings"))?;
    }
    Ok(())
}

/// Puts /proc and /sys into the new root.
fn kernel(root: &Path) -> Result<(), Failed> {
    let (proc, sys) = (root.join("proc"), root.join("sys"));
    for folder in [&proc, &sys] {
        fs::create_dir_all(folder).map_err(failed("making a node's root"))?;
    }
    bind(Path::new("/proc"), &proc).map_err(Failed::at("binding /proc"))?;
    protect_settings(&proc)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC | MsFlags::MS_RDONLY;
    // The kernel forbids a fresh mount if the machine's own is partly covered.
    if mount::<str, Path, str, str>(Some("sysfs"), &sys, Some("sysfs"), flags, None).is_err() {
        mounts::show_read_only(Path::new("/sys"), &sys).map_err(Failed::at("mounting /sys"))?;
    }
    Ok(())
}

/// Makes `root` this process's root and lets go of the old one with everything mounted there.
fn change_root(root: &Path) -> nix::Result<()> {
    nix::unistd::chdir(root)?;
    match pivot_root(".", ".") {
        // The old root lies on top of the new one now.
        Ok(()) => umount2(".", MntFlags::MNT_DETACH)?,
        // A machine that runs from its initial ramdisk has a root that cannot be exchanged, only covered.
        Err(Errno::EINVAL) => {
            mount::<str, str, str, str>(Some("."), "/", None, MsFlags::MS_MOVE, None)?;
            nix::unistd::chroot(".")?;
        }
        Err(error) => return Err(error),
    }
    nix::unistd::chdir("/")
}
