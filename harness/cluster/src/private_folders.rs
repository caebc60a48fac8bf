//! Which files below private directories a node has to be shown so that what it was asked to run works there.

use std::collections::{BTreeSet, VecDeque};
use std::fs;
use std::path::{Component, Path, PathBuf};

/// Directories that every node has for itself.
pub const PRIVATE: [&str; 3] = ["/tmp", "/run", "/dev/shm"];

/// Whether a private directory covers this path.
pub fn is_covered(path: &Path) -> bool {
    PRIVATE.iter().any(|directory| path.starts_with(directory))
}

/// Whether a file's folders or its ending say that it holds no data which must survive a crash.
pub fn is_passing(file: &Path) -> bool {
    const FOLDERS: [&str; 8] = ["log", "logs", "run", "tmp", "cache", ".cache", "__pycache__", "dev"];
    const ENDINGS: [&str; 3] = ["pid", "lock", "pyc"];
    file.extension().is_some_and(|own| ENDINGS.iter().any(|it| own == *it))
        || file.parent().into_iter().flatten().any(|folder| FOLDERS.iter().any(|it| folder == *it))
}

/// Entries of folders that are looked through for links.
const LOOKED_AT_MAX: usize = 10_000;
/// Links that lead to links, as the kernel allows.
const LINKS_MAX: usize = 40;

/// What is covered of these paths and of all that they lead to, without what lies in another of them.
///
/// A folder is looked through for links, because a virtual environment has little more than links to an interpreter
/// elsewhere. Whoever needs a program in a folder `bin` needs what was installed with it.
pub fn needed(paths: &[PathBuf]) -> Vec<PathBuf> {
    let mut needed = Needed::default();
    needed.waiting.extend(paths.iter().cloned());
    while let Some(path) = needed.waiting.pop_front() {
        if needed.seen.insert(path.clone()) {
            needed.follow(&path);
        }
    }
    let mut outer: Vec<PathBuf> = Vec::new();
    // In order, so that a folder comes before what lies in it.
    for path in needed.covered {
        if !outer.iter().any(|folder| path.starts_with(folder)) {
            outer.push(path);
        }
    }
    outer
}

#[derive(Default)]
struct Needed {
    waiting: VecDeque<PathBuf>,
    seen: BTreeSet<PathBuf>,
    covered: BTreeSet<PathBuf>,
    looked_at: usize,
}

impl Needed {
    fn follow(&mut self, path: &Path) {
        let mut at = path.to_owned();
        for _ in 0..LINKS_MAX {
            let Some(place) = placed(&at) else { return };
            // By its own name as well: a folder on the way may be a link.
            let plain = !at.components().any(|part| part == Component::ParentDir);
            for name in [&at, &place].into_iter().filter(|name| plain || **name == place) {
                self.take(name);
            }
            match fs::read_link(&place) {
                Ok(target) => at = place.parent().unwrap_or(Path::new("/")).join(target),
                Err(_) => {
                    at = place;
                    break;
                }
            }
        }
        if at.is_dir() {
            self.look_through(&at);
        }
    }

    fn take(&mut self, path: &Path) {
        if !is_covered(path) || !path.exists() {
            return;
        }
        let folder = path.parent().filter(|folder| folder.ends_with("bin") && !path.is_dir());
        let installed = folder.and_then(Path::parent).filter(|above| is_below_private(above));
        let whole = installed.unwrap_or(path);
        if self.covered.insert(whole.to_owned()) && installed.is_some() {
            self.waiting.push_back(whole.to_owned());
        }
    }

    /// Follows the links in a folder, and in those below it as far as is reasonable.
    fn look_through(&mut self, folder: &Path) {
        let mut folders = VecDeque::from([folder.to_owned()]);
        while let Some(folder) = folders.pop_front() {
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                self.looked_at += 1;
                if self.looked_at > LOOKED_AT_MAX {
                    return;
                }
                let path = entry.path();
                match entry.file_type() {
                    Ok(kind) if kind.is_dir() => folders.push_back(path),
                    Ok(kind) if kind.is_symlink() && leads_to_covered(&path) => self.waiting.push_back(path),
                    _ => {}
                }
            }
        }
    }
}

/// A path whose folders are no links; its last part may be one.
fn placed(path: &Path) -> Option<PathBuf> {
    match (path.parent(), path.file_name()) {
        (Some(folder), Some(name)) => Some(folder.canonicalize().ok()?.join(name)),
        // It ends in `..`, or is the root.
        _ => path.canonicalize().ok(),
    }
}

/// Whether something more than the private directory itself.
fn is_below_private(path: &Path) -> bool {
    is_covered(path) && !PRIVATE.iter().any(|directory| path == Path::new(directory))
}

/// Whether a link, or one that it leads to, needs something that a node would not see.
fn leads_to_covered(link: &Path) -> bool {
    let mut at = link.to_owned();
    for _ in 0..LINKS_MAX {
        let Some(place) = placed(&at) else { return false };
        let Ok(target) = fs::read_link(&place) else { return is_covered(&place) };
        at = place.parent().unwrap_or(Path::new("/")).join(target);
        if is_covered(&at) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    fn file(path: &Path) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
    }

    #[test]
    fn an_interpreter_is_found_through_the_links_of_a_virtual_environment() {
        let home = tempfile::tempdir_in("/var/tmp").unwrap();
        let machine = tempfile::tempdir_in("/tmp").unwrap();
        let python = machine.path().join("python");
        file(&python.join("bin/python3.11"));
        symlink("python3.11", python.join("bin/python3")).unwrap();
        let alias = machine.path().join("alias");
        symlink(python.join("bin/python3"), &alias).unwrap();
        let project = home.path().join("project");
        file(&project.join("venv/pyvenv.cfg"));
        fs::create_dir(project.join("venv/bin")).unwrap();
        symlink(&alias, project.join("venv/bin/python")).unwrap();
        symlink("/usr/bin/env", project.join("venv/bin/env")).unwrap();
        symlink("nowhere", project.join("dangling")).unwrap();
        assert_eq!(needed(&[project]), [alias, python]);
    }

    #[test]
    fn what_lies_in_a_shown_folder_is_shown_once_and_what_is_covered_by_nothing_not_at_all() {
        let dir = tempfile::tempdir_in("/tmp").unwrap();
        let own = dir.path().canonicalize().unwrap();
        file(&own.join("bin/server"));
        file(&own.join("data"));
        let alone = tempfile::NamedTempFile::new_in("/tmp").unwrap();
        let asked = [
            own.join("bin/server"),
            own.join("data"),
            own.clone(),
            "/usr/bin/env".into(),
            "/tmp/none".into(),
        ];
        assert_eq!(needed(&asked), std::slice::from_ref(&own));
        assert_eq!(needed(&[own.join("bin/server")]), [own]);
        assert_eq!(needed(&[alone.path().to_owned()]), [alone.path()]);
    }
}
