//! Further folders of the machine that programs see at fixed paths, so that a run does not depend on where they are.

use std::fs;
use std::io;
use std::path::{Component, Path, PathBuf};

use super::ROOTS;

/// The folder below which [`show_folder`] shows folders.
pub const SYSTEMS_FOLDER: &str = "/squall/systems";
/// The file in the run's folder that holds the folders until the simulation begins.
const NAMED: &str = ".folders";
/// The base of [`SYSTEMS_FOLDER`], among the hosts' layers. It has an empty folder for each that is shown.
const BASE: &str = "systems";

/// A folder of the machine, and where programs see it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub(super) struct Shown {
    pub at: PathBuf,
    pub real: PathBuf,
}

/// Lets the next simulation in `run_dir` show the folder `real` at `at`, which must be below [`SYSTEMS_FOLDER`] and
/// neither in nor above another such folder. Showing the same folder at the same place again has no effect.
pub fn show_folder(run_dir: &Path, real: &Path, at: &Path) -> io::Result<()> {
    let refuse = |why: String| {
        let text = format!("{} cannot be shown at {}: {why}", real.display(), at.display());
        Err(io::Error::new(io::ErrorKind::InvalidInput, text))
    };
    let is_plain = |rest: &Path| rest.components().all(|part| matches!(part, Component::Normal(_)));
    if !at.strip_prefix(SYSTEMS_FOLDER).is_ok_and(|rest| rest.file_name().is_some() && is_plain(rest)) {
        return refuse(format!("use a path below {SYSTEMS_FOLDER}"));
    }
    let new = Shown { at: at.components().collect(), real: real.canonicalize()? };
    let mut all = read(run_dir)?;
    all.retain(|shown| *shown != new);
    if let Some(other) = all.iter().find(|other| other.at.starts_with(at) || at.starts_with(&other.at)) {
        return refuse(format!("{} is shown at {}", other.real.display(), other.at.display()));
    }
    all.push(new);
    all.sort();
    fs::write(run_dir.join(NAMED), postcard::to_stdvec(&all).map_err(io::Error::other)?)
}

fn read(run: &Path) -> io::Result<Vec<Shown>> {
    match fs::read(run.join(NAMED)) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        bytes => postcard::from_bytes(&bytes?).map_err(io::Error::other),
    }
}

/// Takes over the folders that [`show_folder`] has named.
pub(super) fn take(run: &Path) -> io::Result<Vec<Shown>> {
    let all = read(run)?;
    super::kept::remove(&run.join(NAMED))?;
    Ok(all)
}

/// Creates the base of [`SYSTEMS_FOLDER`], and the links through which the folders' programs are executed.
pub(super) fn prepare(run: &Path, all: &[Shown]) -> io::Result<()> {
    for (number, shown) in all.iter().enumerate() {
        fs::create_dir_all(base(run).join(shown.at.strip_prefix(SYSTEMS_FOLDER).map_err(io::Error::other)?))?;
        std::os::unix::fs::symlink(&shown.real, run.join(ROOTS).join(link(number)))?;
    }
    Ok(())
}

pub(super) fn base(run: &Path) -> PathBuf {
    run.join(ROOTS).join(BASE)
}

/// The name of the link to a shown folder, among the hosts' layers.
pub(super) fn link(number: usize) -> String {
    format!("system-{number}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_below_the_folder_of_systems_and_do_not_overlap() {
        let dir = tempfile::tempdir().unwrap();
        let show = |at: &str| show_folder(dir.path(), dir.path(), Path::new(at)).is_ok();
        assert!(show("/squall/systems/a/b") && show("/squall/systems/a/b") && show("/squall/systems/a/c"));
        for at in ["/squall/systems", "/opt/a", "/squall/systems/../run", "/squall/systems/a"] {
            assert!(!show(at), "{at}");
        }
        assert_eq!(take(dir.path()).unwrap().len(), 2);
        assert_eq!(take(dir.path()).unwrap(), []);
    }
}
