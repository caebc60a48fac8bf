//! A user's folder whose system is one shell script.

use std::path::PathBuf;
use std::process::Command;

use crate::support::{Done, finish, squall};

const TARGET: &str = "name: app\nprograms: [{name: app, command: [sh, '{dir}/app.sh']}]\ntrouble: [FATAL]\nready: {command: ['true']}\n";
pub const RUN: &str =
    "run target.yaml --nodes 1 --provider simulated --faults none --warm-up 0s --time-limit 1s --seed 1";

pub struct Scripted(tempfile::TempDir);

impl Scripted {
    /// `keys` are added to the description.
    pub fn new(script: &str, keys: &str) -> Scripted {
        let project = Scripted(tempfile::tempdir().expect("a folder"));
        project.write("target.yaml", format!("{TARGET}{keys}\n"));
        project.set_script(script);
        project
    }

    /// The script finds its folder in `$here`, and stays up afterwards.
    pub fn set_script(&self, script: &str) {
        self.write("app.sh", format!("here=${{0%/*}}\n{script}\nexec sleep 100000\n"));
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), bytes).expect("a file");
    }

    pub fn command(&self, words: &str) -> Command {
        let mut command = squall();
        command
            .current_dir(self.0.path())
            .env("SQUALL_SNAPSHOTS", "verify")
            .args(words.split(' '))
            .args(["--format", "json"]);
        command
    }

    #[track_caller]
    pub fn ends_with(&self, code: i32, words: &str) -> Done {
        let done = finish(&mut self.command(words));
        assert_eq!(done.code, Some(code), "{words}: {}", done.stderr);
        done
    }

    /// The folder of the latest run.
    pub fn latest(&self) -> String {
        crate::support::only_run(&self.path("store")).canonicalize().expect("a run").display().to_string()
    }
}
