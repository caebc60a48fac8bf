//! The `PATH` of simulated programs.
//!
//! Each folder of a `PATH` costs system calls and memory, so the user's own would make another run on every machine.
//! Programs get the standard folders, and of the user's only those that the run needs. Which these are shows during the
//! run: the `PATH` begins with [`PROBE`], an empty folder in which every search therefore asks for its name. If the
//! user's `PATH` has another program under that name, the run begins again with its folder.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

/// The first folder of the `PATH`.
const PROBE: &str = "/squall/path";
const STANDARD: [&str; 6] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/// Finds programs where the user's `PATH` does.
#[derive(Clone, Debug, Default)]
pub(crate) struct Search {
    /// The user's folders, in order.
    folders: Vec<PathBuf>,
    /// The places in `folders` of those that the run needs.
    needed: BTreeSet<usize>,
    /// Whether `needed` has grown since the `PATH` was made.
    is_outdated: bool,
    /// The file that each search has led to, if any.
    found: BTreeMap<OsString, Option<PathBuf>>,
}

impl Search {
    /// For the user's `PATH`. Its relative folders begin at the user's working directory.
    pub fn of(path: &OsStr) -> Search {
        let folders = std::env::split_paths(path).filter(|_| !path.is_empty());
        let absolute = |folder: PathBuf| match folder.is_absolute() {
            true => Some(folder),
            false => Path::new(".").join(folder).canonicalize().ok(),
        };
        Search { folders: folders.filter_map(absolute).collect(), ..Search::default() }
    }

    /// Begins a run, and returns its `PATH`. `seen` gives the path under which programs see a folder of the machine.
    pub fn begin(&mut self, seen: impl Fn(&Path) -> PathBuf) -> OsString {
        (self.is_outdated, self.found) = (false, BTreeMap::new());
        let mut path = OsString::from(PROBE);
        for folder in self.needed().map(seen).chain(STANDARD.map(PathBuf::from)) {
            path.push(":");
            path.push(folder);
        }
        path
    }

    /// Whether the run must begin again, because a search needs a folder that its `PATH` lacks.
    pub fn is_outdated(&self) -> bool {
        self.is_outdated
    }

    /// The names that were searched for, each with its file.
    pub fn found(&self) -> &BTreeMap<OsString, Option<PathBuf>> {
        &self.found
    }

    /// A program searches its `PATH` for `name`.
    pub(super) fn asked(&mut self, name: &OsStr) {
        if self.found.contains_key(name) {
            return;
        }
        let simulated = self.needed().chain(STANDARD.map(Path::new)).find_map(|folder| program(folder, name));
        let places = self.folders.iter().enumerate();
        let own: Vec<_> =
            places.filter_map(|(place, folder)| Some((place, program(folder, name)?))).collect();
        if let Some((first, file)) = own.first().filter(|(_, file)| Some(file) != simulated.as_ref()) {
            let before = self.needed.len();
            self.needed.insert(*first);
            // A script may be a wrapper that goes on to the next program of its name, as a shim of pyenv does.
            if is_script(file) {
                let is_standard = |file: &PathBuf| {
                    STANDARD.iter().any(|folder| program(folder.as_ref(), name).as_ref() == Some(file))
                };
                self.needed
                    .extend(own.iter().take_while(|(_, file)| !is_standard(file)).map(|(place, _)| place));
            }
            self.is_outdated |= self.needed.len() > before;
        }
        self.found.insert(name.to_owned(), simulated);
    }

    /// The folders that the run needs, in order, each once.
    fn needed(&self) -> impl Iterator<Item = &Path> {
        let is_first = |place: &&usize| !self.folders[..**place].contains(&self.folders[**place]);
        self.needed.iter().filter(is_first).map(|place| &*self.folders[*place])
    }
}

/// The executable of this name in a folder. A link is not followed: Python finds its virtual environment by the link's place.
fn program(folder: &Path, name: &OsStr) -> Option<PathBuf> {
    let about = folder.join(name).metadata().ok()?;
    let is_executable = about.is_file() && about.permissions().mode() & 0o111 != 0;
    is_executable.then(|| Some(folder.canonicalize().ok()?.join(name))).flatten()
}

fn is_script(file: &Path) -> bool {
    let mut start = [0; 2];
    File::open(file).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"#!"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_folders_with_a_wanted_program_join_the_path_and_keep_their_order() {
        let dir = tempfile::tempdir().unwrap();
        let at = dir.path().canonicalize().unwrap();
        for file in ["a/other", "b/wrapped", "c/first", "a/first", "d/wrapped", "e/sh"] {
            std::fs::create_dir_all(at.join(&file[..1])).unwrap();
            std::fs::write(at.join(file), if file.ends_with("wrapped") { "#!/bin/sh" } else { "binary" })
                .unwrap();
            std::fs::set_permissions(at.join(file), std::fs::Permissions::from_mode(0o755)).unwrap();
        }
        let own = ["b", "c", "a", "d", "/bin", "e", "b"].map(|folder| at.join(folder));
        let mut search = Search::of(&std::env::join_paths(own).unwrap());
        let mut path_after = |name: &str| {
            search.asked(name.as_ref());
            let is_outdated = search.is_outdated();
            let path = search.begin(|folder| folder.strip_prefix(&at).unwrap().to_owned());
            (is_outdated, path.to_str().unwrap().split(":/usr").next().unwrap().to_owned())
        };
        assert_eq!(path_after("sh"), (false, "/squall/path".into()));
        assert_eq!(path_after("nowhere"), (false, "/squall/path".into()));
        assert_eq!(path_after("first"), (true, "/squall/path:c".into()));
        assert_eq!(path_after("wrapped"), (true, "/squall/path:b:c:d".into()));
        assert_eq!(path_after("wrapped"), (false, "/squall/path:b:c:d".into()));
    }
}
