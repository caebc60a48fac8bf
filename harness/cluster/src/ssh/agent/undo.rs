//! The undo file: commands that remove all faults, and a reference for restoring the clock. It is written before a
//! fault begins, so that the guard or a later agent can apply it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};

use super::clock::{self, Anchor};
use super::exec::exec;
use super::processes::{self, Process};
use crate::Exit;
use crate::ssh::wire::{Answer, Command, Stands};

/// The list's name in a host's folder.
const UNDO_FILE: &str = "undo.json";
/// How long one command may take.
const UNDO_LIMIT: Duration = Duration::from_secs(10);

/// What is to be undone on this host.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Undo {
    /// Run in this order; one that fails does not keep the next from running.
    pub commands: Vec<Command>,
    /// Where true time is, if the clock was moved.
    pub clock: Option<Anchor>,
}

impl Undo {
    fn path(dir: &Path) -> PathBuf {
        dir.join(UNDO_FILE)
    }

    /// Reads the undo file in a folder, if there is one.
    pub fn read(dir: &Path) -> Option<Undo> {
        serde_json::from_slice(&std::fs::read(Undo::path(dir)).ok()?).ok()
    }

    /// Writes the undo file durably.
    pub fn write(&self, dir: &Path) -> std::io::Result<()> {
        let (path, fresh) = (Undo::path(dir), dir.join("undo.json.new"));
        let mut file = std::fs::File::create(&fresh)?;
        file.write_all(&serde_json::to_vec(self).map_err(std::io::Error::other)?)?;
        file.sync_all()?;
        std::fs::rename(fresh, path)
    }

    /// Undoes the faults. Commands that fail are reported and stay in the file for the next attempt.
    pub fn perform(&self, dir: &Path) -> Vec<String> {
        let (mut trouble, mut left) = (Vec::new(), Undo::default());
        match processes::until(dir, Signal::SIGKILL, <[Process]>::is_empty) {
            Ok(true) => {}
            Ok(false) => trouble.push("some processes could not be killed".to_owned()),
            Err(error) => trouble.push(format!("killing processes: {error}")),
        }
        if let Some(anchor) = &self.clock
            && let Err(error) = clock::restore(anchor)
        {
            trouble.push(format!("restoring the clock: {error}"));
            left.clock = self.clock;
        }
        for command in &self.commands {
            if let Err(why) = undone(command) {
                trouble.push(format!("`{}` {why}", command.argv.join(" ")));
                left.commands.push(command.clone());
            }
        }
        if left != Undo::default() {
            if let Err(error) = left.write(dir) {
                trouble.push(format!("writing {UNDO_FILE}: {error}"));
            }
            return trouble;
        }
        if let Err(error) = std::fs::remove_file(Undo::path(dir))
            && error.kind() != std::io::ErrorKind::NotFound
        {
            trouble.push(format!("removing {UNDO_FILE}: {error}"));
        }
        trouble
    }
}

/// How often an undo command is tried while its fault is still active, and the delay between tries.
const TRIES: usize = 3;
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Runs a command until what it undoes is gone. The error says how it ended.
fn undone(command: &Command) -> Result<(), String> {
    let mut why = String::new();
    for _ in 0..TRIES {
        match ended(command) {
            Ok(()) => return Ok(()),
            Err(failed) => why = failed,
        }
        if let Some(Stands { argv, prints }) = &command.stands {
            let look = Command { argv: argv.clone(), ..Command::default() };
            match exec(&look, UNDO_LIMIT) {
                Ok(Answer::Executed { exit: Exit::Code(0), stdout, .. })
                    if String::from_utf8_lossy(&stdout.0).contains(prints) => {}
                // It was gone already.
                Ok(_) => return Ok(()),
                Err(error) => why = format!("{why}; cannot check whether the fault is still active: {error}"),
            }
        }
        std::thread::sleep(RETRY_DELAY);
    }
    Err(why)
}

fn ended(command: &Command) -> Result<(), String> {
    match exec(command, UNDO_LIMIT) {
        Ok(Answer::Executed { exit: Exit::Code(0), .. }) => Ok(()),
        Ok(Answer::Executed { exit, stderr, .. }) => {
            Err(format!("ended with {exit}: {}", String::from_utf8_lossy(&stderr.0).trim()))
        }
        Ok(other) => Err(format!("ended with {other:?}")),
        Err(error) => Err(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_written_is_done_in_order_and_forgotten() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Undo::read(dir.path()), None);
        let mark = dir.path().join("mark");
        let append = |text: &str| {
            Command::new(["sh", "-c", "cat >> \"$0\"", mark.to_str().unwrap()]).reading(text.to_owned())
        };
        let undo = Undo { commands: vec![append("1"), append("2")], clock: None };
        undo.write(dir.path()).unwrap();
        assert_eq!(Undo::read(dir.path()), Some(undo.clone()));
        assert_eq!(undo.perform(dir.path()), Vec::<String>::new());
        assert_eq!(std::fs::read_to_string(&mark).unwrap(), "12");
        assert_eq!(Undo::read(dir.path()), None);
        let missing = Undo { commands: vec![Command::new(["no-such-program-here"])], clock: None };
        assert_eq!(missing.perform(dir.path()).len(), 1);
    }

    #[test]
    fn what_fails_is_told_and_kept_until_it_is_done() {
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name).to_str().unwrap().to_owned();
        let remove = Command::new(["rmdir", &path("harm")]);
        let gone =
            Command::new(["rmdir", &path("never")]).while_stands(Command::new(["ls", &path("never")]), "");
        std::fs::create_dir_all(path("harm/full")).unwrap();
        let undo = Undo { commands: vec![gone, remove.clone()], clock: None };
        undo.write(dir.path()).unwrap();
        let trouble = undo.perform(dir.path());
        assert_eq!(trouble.len(), 1, "{trouble:?}");
        assert!(trouble[0].starts_with("`rmdir ") && trouble[0].contains("not empty"), "{trouble:?}");
        let left = Undo::read(dir.path()).expect("what is left to do");
        assert_eq!(left.commands, [remove]);
        std::fs::remove_dir(path("harm/full")).unwrap();
        assert_eq!(left.perform(dir.path()), Vec::<String>::new());
        assert_eq!(Undo::read(dir.path()), None);
    }
}
