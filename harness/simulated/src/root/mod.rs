//! The root directory of each simulated host.
//!
//! The simulated kernel sends every path here, and gets back the path on the machine. That needs no namespaces.
//!
//! ```text
//! /                      an overlay: the host's own layer above a base: the machine's root, or an image
//! ├─ tmp, run, dev/shm   the host's own; of the base only what the target names
//! ├─ proc, sys, dev      generated
//! └─ squall              the run's folder, the folders of the target and of systems, and squall itself, at fixed paths
//! ```
//!
//! The harness is not confined by Landlock. So it changes only paths that it has built from the run's folder and from
//! names that it has seen to be folders, never a path that a program gave.

mod changes;
mod container;
mod entry;
mod exec;
mod generated;
mod inotify;
mod kept;
mod listing;
mod loader;
mod names;
mod overlay;
mod requests;
mod saved;
mod sdk;
mod search;
mod surroundings;
mod systems;
mod target;
mod walk;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ffi::OsString;
use std::fs::{self, Metadata, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde::{Deserialize, Serialize};
use squall_cluster::container::Volumes;
use squall_cluster::internal::Memory;
use squall_cluster::network::NameServer;
use squall_cluster::private_folders::{PRIVATE, needed};
use squall_kernel::Kernel;
use squall_kernel::files::Op;

use crate::Start;
use crate::disk::{Answer, Ask, Disks, Question};
use container::Contained;
pub use container::show_containers;
pub(crate) use entry::key;
pub(crate) use kept::remove;
pub(crate) use listing::Listing;
pub use listing::Listings;
use listing::Positions;
pub(crate) use loader::COPIES;
pub(crate) use names::addresses_of;
pub(crate) use saved::{FROZEN, SavedFiles};
pub(crate) use search::Search;
pub(crate) use surroundings::Surroundings;
pub use systems::{SYSTEMS_FOLDER, show_folder};
pub use target::{TARGET_FOLDER, show_target_folder};

/// The folder of the run that holds the hosts' own layers while it lasts.
pub(crate) const ROOTS: &str = ".roots";

/// The hosts of a cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Hosts {
    /// The nodes' names, in order.
    pub names: Vec<squall_cluster::NodeName>,
    /// Files of the machine that hosts must see even in their private folders.
    pub visible: Vec<PathBuf>,
}

/// The files of all hosts.
#[derive(Debug)]
pub(crate) struct Files {
    machine: Machine,
    roots: BTreeMap<u8, Root>,
    disks: Disks,
}

/// What all hosts share.
#[derive(Clone, Debug)]
struct Machine {
    /// The run's folder.
    run: PathBuf,
    /// This executable.
    squall: PathBuf,
    around: Surroundings,
    /// The containers of the first hosts.
    containers: Vec<Option<Contained>>,
    volumes: Volumes,
    /// The hosts whose main program has been started.
    started: BTreeSet<u8>,
    /// `None` until there is a cluster.
    hosts: Option<Hosts>,
    name_server: NameServer,
    /// What [`Hosts::visible`] needs in private folders.
    shown: OnceCell<Vec<PathBuf>>,
    /// Files of bases, as they were when the run first looked.
    seen: HashMap<OsString, Option<Metadata>>,
    positions: Positions,
    /// Events in volumes that the watches of other hosts have yet to get.
    events: Vec<inotify::Event>,
    /// The last number that has tied the two events of a rename together.
    cookie: u32,
}

/// One host's root.
#[derive(Clone, Debug)]
struct Root {
    host: u8,
    name: String,
    /// The tree that the host starts with.
    base: PathBuf,
    container: Option<Contained>,
    /// The programs of the base that were copied for their loader.
    copied: BTreeSet<PathBuf>,
    /// The folder with what it has written.
    own: PathBuf,
    /// Paths at and below which the base is hidden, because the host has removed or replaced them.
    removed: BTreeSet<PathBuf>,
    boot_id: Option<String>,
    memory: Option<Memory>,
    inotify: inotify::Inotify,
}

/// A host's files, as one program sees them.
struct View<'a> {
    machine: &'a mut Machine,
    root: &'a mut Root,
    disks: &'a mut Disks,
    kernel: &'a mut Kernel,
    /// The program's place. `None` for one that is about to be started.
    process: Option<usize>,
    /// Whether it finds all files of the base in private folders, as the engine, a container and a program without a
    /// cluster do.
    sees_all: bool,
}

impl Files {
    /// For the run that is kept in `dir`.
    pub fn new(dir: &Path, around: Surroundings) -> io::Result<Files> {
        let run = dir.canonicalize()?;
        kept::remove(&run.join(ROOTS))?;
        fs::create_dir(run.join(ROOTS))?;
        let squall = std::env::current_exe()?;
        std::os::unix::fs::symlink(&squall, run.join(ROOTS).join(exec::SQUALL))?;
        let disks = Disks::new(run.clone());
        let (started, shown, seen, positions, events, cookie) = Default::default();
        target::prepare(&run, around.target.as_deref())?;
        systems::prepare(&run, &around.systems)?;
        let volumes = Volumes::create(&run, &around.contained)?;
        let containers = container::of_hosts(&run, &around.contained);
        let machine = Machine {
            run,
            squall,
            around,
            containers,
            volumes,
            started,
            hosts: None,
            name_server: NameServer::default(),
            shown,
            seen,
            positions,
            events,
            cookie,
        };
        Ok(Files { machine, roots: BTreeMap::new(), disks })
    }

    pub fn surroundings(&mut self) -> &mut Surroundings {
        &mut self.machine.around
    }

    pub fn disks(&self) -> &Disks {
        &self.disks
    }

    /// Answers the running program's question about a path, or hears of its write to a disk.
    pub fn touched(&mut self, kernel: &mut Kernel) -> io::Result<i64> {
        match kernel.fs.request.op {
            Op::None => return self.disks.touched(kernel),
            Op::WriteBack => self.disks.write_back(kernel)?,
            _ => {
                let process = kernel.process();
                self.view(kernel.processes[process].host, Some(process), kernel)?.answer()?;
                self.share_events(kernel);
            }
        }
        Ok(kernel.answer)
    }

    /// Answers the engine.
    pub fn answer(&mut self, question: Question, kernel: &mut Kernel) -> Answer {
        if let (Ask::ResetVolumes, Some(Contained { root, data })) =
            (&question.ask, self.machine.container(question.node))
        {
            let reset = root.reset_data(data);
            return reset
                .map_or_else(|e| Answer::Refused(format!("resetting volumes: {e}")), |()| Answer::Done);
        }
        if matches!(question.ask, Ask::InstallMemory | Ask::LoseMemory) {
            let done = self.view(question.node as u8, None, kernel).and_then(|View { root, .. }| {
                if matches!(question.ask, Ask::InstallMemory) {
                    return Memory::installed(&root.own).map(|memory| root.memory = Some(memory));
                }
                root.memory.as_ref().map_or(Ok(()), |memory| memory.lose(&root.own))
            });
            return done
                .map_or_else(|e| Answer::Refused(format!("/run or /dev/shm: {e}")), |()| Answer::Done);
        }
        if let Ask::Names(command) = question.ask {
            let reply = self.machine.name_server.obey(command);
            self.machine.route_aliases(kernel);
            return Answer::Names(reply);
        }
        let Ask::Hosts(hosts) = question.ask else { return self.disks.answer(&question, kernel) };
        match addresses_of(&hosts.names) {
            Ok(addresses) => kernel.addresses = addresses,
            Err(e) => return Answer::Refused(e.to_string()),
        }
        (self.machine.hosts, self.machine.shown) = (Some(hosts), OnceCell::new());
        self.machine.route_aliases(kernel);
        let named = self.roots.values_mut().try_for_each(|root| root.write_names(&self.machine, kernel));
        named.map_or_else(|e| Answer::Refused(format!("writing /etc/hosts: {e}")), |()| Answer::Done)
    }

    /// The command that starts a program on a host.
    pub fn command(&mut self, start: &Start, host: u8, kernel: &mut Kernel) -> io::Result<Command> {
        let mut command = self.view(host, None, kernel)?.command(start)?;
        self.disks.prepare(&mut command, start, host)?;
        Ok(command)
    }

    /// The main program of a host's container is about to start.
    pub fn start_container(&mut self, host: u8) -> io::Result<()> {
        let was_started = !self.machine.started.insert(host);
        self.roots.get(&host).filter(|_| was_started).map_or(Ok(()), Root::empty_memory)
    }

    /// The user and the group that programs on a host start as.
    pub fn user(&self, host: u8) -> [u32; 2] {
        self.machine.container(host.into()).map_or([0; 2], |container| container.root.user)
    }

    fn view<'a>(
        &'a mut self,
        host: u8,
        process: Option<usize>,
        kernel: &'a mut Kernel,
    ) -> io::Result<View<'a>> {
        use std::collections::btree_map::Entry::{Occupied, Vacant};
        let root = match self.roots.entry(host) {
            Occupied(root) => root.into_mut(),
            Vacant(place) => place.insert(Root::new(host, &self.machine, kernel)?),
        };
        let sees_all = self.machine.hosts.is_none()
            || root.container.is_some()
            || (process.is_some() && kernel.is_engine());
        Ok(View { machine: &mut self.machine, root, disks: &mut self.disks, kernel, process, sees_all })
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        // What cannot be tidied up stays in the run's folder.
        for root in self.roots.values() {
            let folder = self.machine.run.join("nodes").join(&root.name);
            let emptied = root.remove_texts().and_then(|()| root.empty_memory());
            let _ = emptied.and_then(|()| kept::keep(&root.own, &folder, root.memory.as_ref()));
        }
        self.machine.volumes.tidy();
        let _ = kept::remove(&self.machine.run.join(ROOTS));
    }
}

impl Machine {
    fn container(&self, host: usize) -> Option<&Contained> {
        self.containers.get(host)?.as_ref()
    }

    /// Whether a path in a private folder is, contains or lies in something that the target needs.
    fn shows(&self, path: &Path) -> bool {
        let shown = self.shown.get_or_init(|| {
            let visible = self.hosts.iter().flat_map(|hosts| &hosts.visible);
            needed(&visible.map(|path| self.around.outside(path)).collect::<Vec<_>>())
        });
        shown.iter().any(|shown| shown.starts_with(path) || path.starts_with(shown))
    }
}

impl Root {
    fn new(host: u8, machine: &Machine, kernel: &mut Kernel) -> io::Result<Root> {
        let own = machine.run.join(ROOTS).join(host.to_string());
        let folders = [("/", 0o755), ("/etc", 0o755)].into_iter().chain(PRIVATE.map(|path| (path, 0o1777)));
        for (path, mode) in folders {
            let path = below(&own, Path::new(path));
            fs::create_dir_all(&path)?;
            fs::set_permissions(&path, Permissions::from_mode(mode))?;
        }
        let (name, copied, removed, inotify) = Default::default();
        let container = machine.container(host.into()).cloned();
        let base = container.as_ref().map_or_else(|| "/".into(), |container| container.root.image.clone());
        if container.is_some() {
            std::os::unix::fs::symlink(&base, own.with_extension(exec::IMAGE))?;
        }
        let mut root =
            Root { host, name, base, container, copied, own, removed, boot_id: None, memory: None, inotify };
        root.write_names(machine, kernel)?;
        root.prepare_container()?;
        Ok(root)
    }
}

/// An absolute path, moved below a folder.
fn below(folder: &Path, path: &Path) -> PathBuf {
    match path.strip_prefix("/").unwrap_or(path) {
        rest if rest.as_os_str().is_empty() => folder.to_owned(),
        rest => folder.join(rest),
    }
}

/// Writes a new file in place of whatever is there. Programs that have the old one open keep it.
fn replace(path: &Path, contents: &[u8], mode: u32) -> io::Result<()> {
    use std::io::Write as _;
    kept::remove(path)?;
    let mut file = fs::File::create_new(path)?;
    file.set_permissions(Permissions::from_mode(mode))?;
    file.write_all(contents)
}

/// The error that the program gets.
fn refuse<T>(errno: i32) -> io::Result<T> {
    Err(io::Error::from_raw_os_error(errno))
}
