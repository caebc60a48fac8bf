//! The files that a description lists under `logs`.
//!
//! Each is linked into the node's log folder, so that it is scanned and shown like the programs' output. It belongs to
//! the node, which may truncate, replace or remove it. What it loses that way is saved as `NAME.erased.log`.

mod followed;
mod rotated;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use squall_cluster::Node;
use squall_engine::Error;
pub(super) use squall_engine::inside::ERASED;
use squall_engine::recorder::Recorder;
use squall_facts::UNTESTED;
use squall_facts::notes::warning;
use tokio::sync::broadcast::error::RecvError;

use followed::Followed;
pub(super) use followed::is_same_file;

const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Adds these files to the node's logs. The output of each of `programs` has a log of its name there.
pub(super) fn add_all(
    node: &Arc<dyn Node>,
    paths: BTreeSet<PathBuf>,
    programs: Vec<String>,
    recorder: &Recorder,
) -> Result<(), Error> {
    let mut taken = BTreeSet::from_iter(programs);
    paths.into_iter().try_for_each(|path| add(node, &free_name(&path, &mut taken), path, recorder.clone()))
}

/// The file's name without its extension, and with a number if that is taken. Through a link with a program's name, its
/// output would go into the node's own file.
fn free_name(path: &Path, taken: &mut BTreeSet<String>) -> String {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let names = std::iter::once(stem.to_string()).chain((2..).map(|number| format!("{stem}-{number}")));
    let mut usable = names.filter(|name| !format!("{name}.log").ends_with(ERASED));
    usable.find(|name| taken.insert(name.clone())).unwrap_or_default()
}

/// Links the file at `path` under this name, and follows it for as long as the node exists.
fn add(node: &Arc<dyn Node>, name: &str, path: PathBuf, recorder: Recorder) -> Result<(), Error> {
    std::os::unix::fs::symlink(&path, node.log_dir().join(format!("{name}.log")))
        .map_err(|e| Error::io(format!("adding the log file {}", path.display()), e))?;
    let mut gap = Some(warning(
        Some(node.name()),
        format!(
            "{UNTESTED}some lines of the log `{}`, because a running program truncates it or soon deletes its rotations; keep more rotated files, or log to the output",
            path.strip_prefix(node.data_dir()).unwrap_or(&path).display()
        ),
    ));
    let mut followed = Followed::new(path, node.log_dir().join(format!("{name}{ERASED}")));
    let (mut exits, node) = (node.exits(), Arc::downgrade(node));
    tokio::spawn(async move {
        while node.strong_count() > 0 {
            // Look at once when a program exits, because its next start may truncate the file.
            let exit = tokio::time::timeout(LOOK_EVERY, exits.recv()).await;
            if let Ok(Err(RecvError::Closed)) = exit {
                return;
            }
            // After an error, the next look tries again.
            followed.look(exit.is_ok()).ok();
            gap.take_if(|_| followed.may_have_missed_lines).into_iter().for_each(|note| recorder.tell(note));
        }
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_file_gets_the_name_of_a_program_or_of_another_file() {
        let mut taken = BTreeSet::from(["app".to_owned(), "app-2".to_owned()]);
        let files = ["db.log", "app.log", "app.log.1", "app.log.2", "old/db.txt", "db.erased.log"];
        let names = files.map(|file| free_name(Path::new(file), &mut taken));
        assert_eq!(names, ["db", "app-3", "app.log", "app.log-2", "db-2", "db.erased-2"]);
    }
}
