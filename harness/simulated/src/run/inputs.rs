//! The files of the machine that a simulated run has read: programs, libraries, scripts and their configuration.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Metadata};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use super::machine::Machine;
use super::uncontrolled;
use crate::arch::{UNCONTROLLED, Uncontrolled};
use crate::birth::Placement;
use crate::root::{COPIES, Listing, ROOTS, Surroundings};

/// The file's name in a run's folder.
const FILE: &str = "inputs.json";
/// This executable, even if it has been replaced on disk.
const SQUALL: &str = "/proc/self/exe";
/// Of larger files, only this much goes into the digest, with the size.
const HASHED_MAX: u64 = 1 << 30;

/// SHA-256 digests of what a run has read outside its own folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Inputs {
    /// The digest of squall itself, or of its build id.
    pub squall: String,
    /// The digest of every other file, by path. squall is among them if a node runs it.
    pub files: BTreeMap<String, String>,
    /// Those of `files` that no program of the system has read.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) only_of_test: BTreeSet<String>,
    /// Those that both its system and its test have read.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) also_of_test: BTreeSet<String>,
    /// The `PATH` of its programs.
    #[serde(default)]
    pub(crate) path: String,
    /// The folders and files that programs saw at fixed paths. Where they are does not matter.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) shown: BTreeSet<String>,
    /// The names that were searched for on the `PATH`, each with the file that was found.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) programs: BTreeMap<String, Option<String>>,
    /// The folders that were listed, with the keys of [`crate::root::Listings`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) folders: BTreeMap<String, Listing>,
    /// Those of `files` that could draw the processor's random numbers, because it could not hide them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) hardware_random: Vec<String>,
    /// Those of `files` that could read the real time from the processor's counter, because Linux could not trap that.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) real_counter: Vec<String>,
    #[serde(default)]
    pub(crate) machine: Machine,
}

impl Inputs {
    /// Reads them from a run's folder. None if the run has not recorded any.
    pub fn of(dir: &Path) -> Option<Inputs> {
        serde_json::from_slice(&std::fs::read(dir.join(FILE)).ok()?).ok()
    }

    /// The names of those of `names` that are gone or have other content.
    pub(crate) fn edited<'a>(&self, names: impl Iterator<Item = &'a String>, project: &Path) -> Vec<String> {
        let is_own = |path: &&Path| !["/usr", "/lib", "/etc"].iter().any(|it| path.starts_with(it));
        let is_shared = |folder: &Path| folder.parent().is_none() || folder == std::env::temp_dir();
        let checkout = project.parent().filter(|it| !is_shared(it)).unwrap_or(project);
        let edited = names.filter_map(|name| {
            let path = Some(Path::new(name)).filter(is_own)?;
            // The project may be another checkout. The longest end of the path that exists there, or else above it, is taken for the same file.
            let parts = Vec::from_iter(path.iter().skip(1));
            let ends = || (0..parts.len()).map(|at| std::path::PathBuf::from_iter(&parts[at..]));
            let mut moved = project.ancestors().flat_map(|base| ends().map(|end| base.join(end)));
            let differs = |now: &Path| {
                now.metadata().is_ok_and(|about| self.files.get(name) != digest(now, &about).as_ref())
            };
            let is_edited = match moved.find(|it| it.is_file()) {
                // That may also be a copy which the run has not read.
                Some(now) => {
                    differs(&now)
                        || now != path && path.starts_with(checkout) && (!path.exists() || differs(path))
                }
                // A description may lie in a folder beside the sources.
                None => path.starts_with(checkout) || path.parent().is_some_and(Path::is_dir),
            };
            is_edited.then_some(path.file_name()?.to_string_lossy().into_owned())
        });
        edited.collect()
    }

    /// The files that a later run has read with other content than any that this run has read, each with `changed` or
    /// `is new`. A file that has only moved is not among them.
    pub fn changes(&self, later: &Inputs) -> Vec<String> {
        let known: BTreeSet<&String> = self.files.values().collect();
        let names: BTreeSet<_> = self.files.keys().map(|path| Path::new(path).file_name()).collect();
        let differs = |(path, digest): &(&String, &String)| match self.files.get(*path) {
            Some(before) => before != *digest,
            None => !known.contains(digest),
        };
        let (changed, new): (Vec<_>, Vec<_>) = later
            .files
            .iter()
            .filter(differs)
            .partition(|(path, _)| names.contains(&Path::new(path).file_name()));
        let changed = changed.into_iter().map(|(path, _)| format!("{path} changed"));
        changed.chain(new.into_iter().map(|(path, _)| format!("{path} is new"))).collect()
    }
}

/// Collects the [`Inputs`] of a running simulation.
#[derive(Debug)]
pub(super) struct Recorder {
    dir: PathBuf,
    inputs: Inputs,
    squall: Option<Version>,
    /// Each file, with whether a program of the system has read it.
    seen: BTreeSet<(Version, bool)>,
    /// Whether programs can use instructions that no seed controls.
    pub is_exposed: bool,
}

impl Recorder {
    pub fn new(dir: &Path, placement: Placement) -> io::Result<Recorder> {
        let squall = std::fs::metadata(SQUALL).ok();
        Ok(Recorder {
            dir: dir.canonicalize()?,
            inputs: Inputs {
                squall: own_digest().unwrap_or_default(),
                machine: Machine::with(placement),
                ..Inputs::default()
            },
            squall: squall.as_ref().map(version),
            seen: BTreeSet::new(),
            is_exposed: false,
        })
    }

    /// A running executable cannot be written, so its inode identifies it. Its time of change moves with each new link.
    fn is_squall(&self, about: &Metadata) -> bool {
        self.squall.is_some_and(|(file, _)| file == version(about).0)
    }

    /// Records the executable of a process that has just started, and its dynamic loader.
    pub fn started(&mut self, pid: u32, on_node: bool, by_system: bool) {
        let exe = PathBuf::from(format!("/proc/{pid}/exe"));
        if on_node || !std::fs::metadata(&exe).is_ok_and(|about| self.is_squall(&about)) {
            self.follow(&exe, by_system);
        }
        let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap_or_default();
        let own = std::fs::read_link(exe).ok();
        let paths: BTreeSet<&Path> =
            maps.lines().filter_map(|line| Some(Path::new(&line[line.find('/')?..]))).collect();
        for path in paths.into_iter().filter(|path| Some(*path) != own.as_deref()) {
            self.add(path, path, by_system);
        }
    }

    /// Records a file that a process has opened.
    pub fn opened(&mut self, pid: u32, descriptor: i64, by_system: bool) {
        self.follow(Path::new(&format!("/proc/{pid}/fd/{descriptor}")), by_system);
    }

    fn follow(&mut self, link: &Path, by_system: bool) {
        if let Ok(path) = std::fs::read_link(link) {
            self.add(&path, link, by_system);
        }
    }

    /// Records the file called `path`, which can be opened as `through`.
    fn add(&mut self, path: &Path, through: &Path, by_system: bool) {
        // Projects may lie in /dev/shm, which holds ordinary files.
        let simulated = ["/proc", "/sys", "/dev"].iter().any(|folder| path.starts_with(folder))
            && !path.starts_with("/dev/shm");
        // A program of an image runs from a copy in the run's folder, and is recorded by its path in the image.
        let copies = path.ancestors().filter(|folder| folder.parent() == Some(&self.dir.join(ROOTS)));
        let copies = copies.last().filter(|folder| folder.extension() == Some(COPIES.as_ref()));
        let in_image = copies.and_then(|folder| path.strip_prefix(folder).ok());
        if simulated || in_image.is_none() && path.starts_with(&self.dir) {
            return;
        }
        if let Some(source) = python_source(path) {
            self.add(&source, &source, by_system);
        }
        let path = in_image.map_or_else(|| path.to_owned(), |rest| Path::new("/").join(rest));
        // Files without a name are memory that the simulation has made up.
        let Some(about) = std::fs::metadata(through).ok().filter(|it| it.is_file() && it.nlink() > 0) else {
            return;
        };
        if self.seen.insert((version(&about), by_system))
            && let Some(digest) = if self.is_squall(&about) { own_digest() } else { digest(through, &about) }
        {
            let name = path.to_string_lossy().into_owned();
            let is_new = self.inputs.files.insert(name.clone(), digest).is_none();
            let Inputs { only_of_test, also_of_test, .. } = &mut self.inputs;
            let is_shared =
                if by_system { only_of_test.remove(&name) } else { !is_new && !only_of_test.contains(&name) };
            if is_shared {
                also_of_test.insert(name.clone());
            } else if is_new && !by_system {
                only_of_test.insert(name.clone());
            }
            if is_new && self.is_exposed && !self.is_squall(&about) && is_uncontrolled(&path, through, &about)
            {
                match UNCONTROLLED {
                    Uncontrolled::RandomNumbers => self.inputs.hardware_random.push(name),
                    Uncontrolled::RealTime => self.inputs.real_counter.push(name),
                }
            }
        }
    }

    /// Records every file at or below a path.
    fn add_all(&mut self, path: &Path) {
        match path.symlink_metadata() {
            Ok(about) if about.is_dir() => {
                path.read_dir().into_iter().flatten().flatten().for_each(|entry| self.add_all(&entry.path()));
            }
            Ok(about) if about.is_file() => self.add(path, path, true),
            _ => {}
        }
    }

    pub fn finish(mut self, around: &Surroundings) -> io::Result<()> {
        // Programs open only the copies.
        BTreeSet::from_iter(around.copied()).into_iter().for_each(|path| self.add_all(path));
        (self.inputs.path, self.inputs.shown) = (around.path.display().to_string(), around.hidden_places());
        (self.inputs.programs, self.inputs.folders) = (around.programs(), around.listed.clone());
        std::fs::write(self.dir.join(FILE), serde_json::to_string_pretty(&self.inputs)? + "\n")
    }
}

/// The source of a project's compiled Python module. Python does not open it while its time and size are the same.
fn python_source(compiled: &Path) -> Option<PathBuf> {
    let cache = compiled.parent().filter(|it| it.ends_with("__pycache__"))?;
    let (module, _) = compiled.file_name()?.to_str()?.split_once('.')?;
    let is_installed = compiled.iter().any(|part| part.as_encoded_bytes().starts_with(b"python3"));
    (!is_installed).then(|| cache.with_file_name(format!("{module}.py")))
}

/// Identifies a file's content without reading it: device, inode and size, and the time of the latest change.
type Version = ([u64; 3], [i64; 2]);

fn version(about: &Metadata) -> Version {
    ([about.dev(), about.ino(), about.size()], [about.ctime(), about.ctime_nsec()])
}

/// The digest of squall. Its linker has hashed it already, and reading all of it again would cost as much as a short run.
fn own_digest() -> Option<String> {
    /// The header of an ELF note with a build id of 20 bytes. Notes follow the program headers.
    const NOTE: &[u8; 16] = b"\x04\0\0\0\x14\0\0\0\x03\0\0\0GNU\0";
    let mut start = Vec::new();
    File::open(SQUALL).ok()?.take(4096).read_to_end(&mut start).ok()?;
    match start.windows(NOTE.len() + 20).find(|note| note.starts_with(NOTE)) {
        Some(note) => Some(hex(ring::digest::digest(&SHA256, note))),
        None => digest(Path::new(SQUALL), &std::fs::metadata(SQUALL).ok()?),
    }
}

fn hex(digest: ring::digest::Digest) -> String {
    digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// A file's digest. Each version is read once in the life of this process, because a hunt runs the same files many times.
fn digest(path: &Path, about: &Metadata) -> Option<String> {
    static KNOWN: Mutex<BTreeMap<Version, String>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(digest) = known.get(&version(about)) {
        return Some(digest.clone());
    }
    let (mut file, mut hash) = (File::open(path).ok()?.take(HASHED_MAX), Context::new(&SHA256));
    let mut piece = vec![0; 1 << 16];
    while let read @ 1.. = file.read(&mut piece).ok()? {
        hash.update(&piece[..read]);
    }
    if about.size() > HASHED_MAX {
        hash.update(&about.size().to_le_bytes());
    }
    let digest = hex(hash.finish());
    known.insert(version(about), digest.clone());
    Some(digest)
}

/// Whether a file has instructions that no seed controls. As for digests, each version is read once.
fn is_uncontrolled(path: &Path, through: &Path, about: &Metadata) -> bool {
    static KNOWN: Mutex<BTreeMap<Version, bool>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let search = || File::open(through).is_ok_and(|file| uncontrolled::has_any(path, &file));
    *known.entry(version(about)).or_insert_with(search)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_and_new_files_are_named_and_moved_ones_are_not() {
        let inputs = |files: &[(&str, &str)]| Inputs {
            files: files.iter().map(|(path, digest)| ((*path).into(), (*digest).into())).collect(),
            ..Inputs::default()
        };
        let before = inputs(&[("/ci/server", "1"), ("/ci/client", "2"), ("/lib/c", "3"), ("/lib/m", "4")]);
        let now = inputs(&[("/me/server", "5"), ("/me/client", "2"), ("/lib/c", "4"), ("/lib/a", "6")]);
        assert_eq!(before.changes(&now), ["/lib/c changed", "/me/server changed", "/lib/a is new"]);
        assert_eq!(before.changes(&before), [""; 0]);
    }

    #[test]
    fn a_new_link_to_squall_does_not_make_it_an_input() {
        let own = std::env::current_exe().unwrap();
        let dir = tempfile::tempdir_in(own.parent().unwrap()).unwrap();
        let mut recorder = Recorder::new(dir.path(), Placement::ByLinux).unwrap();
        std::fs::hard_link(&own, dir.path().join("link")).unwrap();
        recorder.started(std::process::id(), false, false);
        assert!(!recorder.inputs.files.contains_key(own.to_str().unwrap()), "{:?}", recorder.inputs.files);
    }

    #[test]
    fn a_project_in_shared_memory_is_an_input() {
        let (run, script) =
            (tempfile::tempdir().unwrap(), tempfile::NamedTempFile::new_in("/dev/shm").unwrap());
        let mut recorder = Recorder::new(run.path(), Placement::ByLinux).unwrap();
        recorder.add_all(script.path());
        recorder.add_all(Path::new("/proc/version"));
        assert_eq!(Vec::from_iter(recorder.inputs.files.keys().map(Path::new)), [script.path()]);
    }

    #[test]
    fn the_source_of_a_compiled_module_is_an_input() {
        let (run, project) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        std::fs::create_dir(project.path().join("__pycache__")).unwrap();
        let files = ["__pycache__/check.cpython-311.pyc", "check.py"].map(|it| project.path().join(it));
        files.iter().for_each(|file| std::fs::write(file, "").unwrap());
        let mut recorder = Recorder::new(run.path(), Placement::ByLinux).unwrap();
        recorder.add(&files[0], &files[0], false);
        assert_eq!(Vec::from_iter(recorder.inputs.only_of_test.iter().map(Path::new)), files);
    }

    #[test]
    fn a_rewritten_file_gets_a_new_digest() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("script");
        let digest_of = |text: &str| {
            std::fs::write(&path, text).unwrap();
            digest(&path, &path.metadata().unwrap()).unwrap()
        };
        assert!(digest_of("abc").starts_with("ba7816bf8f01cfea"));
        assert!(digest_of("").starts_with("e3b0c44298fc1c14"));
    }
}
