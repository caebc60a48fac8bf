//! The example systems, which ship inside the binary. One is written to the user's cache when it is first used.

use std::path::{Path, PathBuf};

use crate::campaign::fnv;
use crate::{Refused, Registry};

const DESCRIPTION: &str = "target.yaml";
/// The folder in which a system has the package of its workload.
const PACKAGE: &str = "squall";
const IN_CACHE: &str = "squall/systems";
const SYSTEMS: &[System] = include!(concat!(env!("OUT_DIR"), "/systems.rs"));

/// A description with its client and campaigns.
#[derive(Debug)]
pub struct System {
    pub name: &'static str,
    pub summary: &'static str,
    /// The campaign that `squall run NAME` runs, without `.yaml`.
    pub campaign: &'static str,
    files: &'static [(&'static str, &'static str)],
}

pub fn all() -> &'static [System] {
    SYSTEMS
}

pub fn find(name: &str) -> Option<&'static System> {
    SYSTEMS.iter().find(|system| system.name == name)
}

/// The system with this name, unless a target of the registry has it.
pub fn find_beside(registry: &Registry, name: &str) -> Option<&'static System> {
    find(name).filter(|_| registry.targets().iter().all(|kind| kind.name != name))
}

/// Replaces the name of a system with the path of its description, and leaves any other name alone.
pub fn locate(registry: &Registry, name: &mut String) -> Result<(), Refused> {
    if let Some(system) = find_beside(registry, name) {
        *name = system.folder()?.join(DESCRIPTION).to_string_lossy().into_owned();
    }
    Ok(())
}

/// The folder that holds the systems on this machine.
fn cache() -> Option<PathBuf> {
    let folder = |name: &str| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")))?.join(IN_CACHE))
}

/// The system that is unpacked in `folder`, in the cache of any user and by any version of squall.
pub(crate) fn unpacked_in(folder: &Path) -> Option<&'static System> {
    find(folder.file_name()?.to_str()?)
        .filter(|_| folder.ancestors().nth(2).is_some_and(|it| it.ends_with(IN_CACHE)))
}

impl System {
    pub fn description(&self) -> &'static str {
        self.files.iter().find(|(name, _)| *name == DESCRIPTION).map_or("", |(_, text)| text)
    }

    /// The names of its campaigns, without `.yaml`.
    pub fn campaigns(&self) -> impl Iterator<Item = &'static str> + Clone {
        self.files
            .iter()
            .filter(|(name, _)| ![DESCRIPTION, "compose.yaml", "config.yaml"].contains(name))
            .filter_map(|(name, _)| name.strip_suffix(".yaml"))
    }

    /// Writes its files into an existing folder.
    pub fn write(&self, folder: &Path) -> std::io::Result<()> {
        squall_targets::external::write_project(folder, self.files)
    }

    /// Its folder in the cache. The path depends on the files, so that versions of squall do not disturb each other.
    pub fn folder(&self) -> Result<PathBuf, Refused> {
        let unusable = |why: String| {
            Refused(format!(
                "cannot unpack the system `{}`: {why}; set XDG_CACHE_HOME to a writable folder",
                self.name
            ))
        };
        let mut contents: Vec<&str> = self.files.iter().flat_map(|(name, text)| [*name, *text]).collect();
        contents.extend(squall_targets::external::package_for(self.files).iter().map(|(_, text)| *text));
        let cache = cache().ok_or_else(|| unusable("HOME is not set".into()))?;
        let parent = cache.join(format!("{:016x}", fnv(&contents)));
        let folder = parent.join(self.name);
        if !self.is_whole_in(&folder) {
            // Other processes must not see half of a file.
            let partial = parent.join(format!(".{}-{:?}", std::process::id(), std::thread::current().id()));
            let written = std::fs::create_dir_all(&partial).and_then(|()| self.write(&partial));
            let moved = written.and_then(|()| move_missing(&partial, &folder));
            std::fs::remove_dir_all(&partial).ok();
            if let Some(e) = moved.err().filter(|_| !self.is_whole_in(&folder)) {
                return Err(unusable(format!("{}: {e}", parent.display())));
            }
        }
        Ok(folder)
    }

    /// Tools that trim caches remove files and leave their folders.
    fn is_whole_in(&self, folder: &Path) -> bool {
        let package = squall_targets::external::package_for(self.files);
        self.files.iter().all(|(name, _)| folder.join(name).is_file())
            && package.iter().all(|(name, _)| folder.join(PACKAGE).join(name).is_file())
    }
}

/// Moves what `to` lacks. The rest stays, because a run may be using it, and `install` may have added files.
fn move_missing(from: &Path, to: &Path) -> std::io::Result<()> {
    if to.symlink_metadata().is_err() && std::fs::rename(from, to).is_ok() || to.is_file() {
        return Ok(());
    }
    std::fs::read_dir(from)?.try_for_each(|entry| {
        let name = entry?.file_name();
        move_missing(&from.join(&name), &to.join(&name))
    })
}

#[cfg(test)]
mod tests {
    const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
    const HEAD: &str = "| example | shows |\n| --- | --- |\n";

    /// One row for all examples that show the same.
    fn table(list: &str) -> String {
        let mut rows: Vec<(Vec<String>, &str)> = Vec::new();
        for line in list.lines().filter(|line| !line.starts_with('#')) {
            let (name, shows) = (line.split_once(' ').unwrap().0, line.rsplit_once(" | ").unwrap().1);
            let link = format!("[`{name}`](../examples/{name})");
            match rows.iter_mut().find(|row| row.1 == shows) {
                Some(row) => row.0.push(link),
                None => rows.push((vec![link], shows)),
            }
        }
        rows.iter().map(|(links, shows)| format!("| {} | {shows} |\n", links.join(", "))).collect()
    }

    #[test]
    fn the_manual_lists_every_example() {
        let list = std::fs::read_to_string(format!("{ROOT}/examples/systems.txt")).unwrap();
        let path = format!("{ROOT}/docs/examples.md");
        let page = std::fs::read_to_string(&path).unwrap();
        let (before, rest) = page.split_once(HEAD).unwrap();
        let expected = format!("{before}{HEAD}{}\n{}", table(&list), rest.split_once("\n\n").unwrap().1);
        if std::env::var_os("SQUALL_BLESS").is_some() {
            return std::fs::write(path, expected).unwrap();
        }
        assert_eq!(page, expected, "run with SQUALL_BLESS=1 to update the page");
    }

    /// Each example ships by itself, so each has a copy.
    #[test]
    fn one_check_serves_all_data_pipelines() {
        let check =
            |name| super::find(name).unwrap().files.iter().find(|file| file.0 == "workload.py").unwrap();
        assert!(check("spark") == check("flink") && check("spark") == check("mapreduce"));
    }

    #[test]
    fn the_main_campaign_of_each_example_exists() {
        for system in super::all() {
            assert!(system.campaigns().any(|name| name == system.campaign), "{}", system.name);
        }
    }
}
