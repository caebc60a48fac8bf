//! A folder with the Compose files of `project`, and their images, which are built from the machine's programs.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::support::{Done, finish, only_run};

pub const PHRASE: &str = "correct-horse";
const NOBODY: u32 = 65534;
const PROGRAMS: &str =
    "sh bash cat cut flock getent grep hostname id ls mkdir mv perl sleep sort stat sync wc";

pub fn fixture(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/services").join(file)
}

pub fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(folder).output().expect("a shell");
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

pub struct Project {
    dir: TempDir,
    user: Option<u32>,
}

impl Project {
    /// The image `box` has a health check, and `server` exposes a port instead.
    pub fn new() -> Project {
        let dir = tempfile::tempdir().expect("a folder");
        let (project, facts) = (fixture("project"), fixture("facts"));
        let digest = shell(
            dir.path(),
            &format!(
                r#"umask 022; cp -r {project:?} project; mkdir -p root/bin root/etc root/tmp
                for name in {PROGRAMS}; do cp -L "$(ls /usr/bin/$name /bin/$name 2>/dev/null | head -n 1)" root/bin; done
                ldd root/bin/* | grep -o '[[:space:]]/[^ ]*' | sort -u | xargs cp -L --parents -t root
                install -m 755 {facts:?} root/bin
                echo root:x:0:0::/root:/bin/sh > root/etc/passwd; echo 'hosts: files dns' > root/etc/nsswitch.conf
                for name in bare bound filled; do mkdir -p root/seeded/$name; : > root/seeded/$name/seed; done
                tar -cf layer.tar -C root .; sha256sum < layer.tar"#
            ),
        );
        let write =
            |name: &str, json: Json| fs::write(dir.path().join(name), json.to_string()).expect("a file");
        let image = |(name, mut config): (&str, Json)| {
            config["Entrypoint"] = json!(["facts"]);
            let rootfs = json!({"type": "layers", "diff_ids": [format!("sha256:{}", &digest[..64])]});
            write(
                name,
                json!({"architecture": std::env::consts::ARCH, "os": "linux", "rootfs": rootfs, "config": config}),
            );
            json!({"Config": name, "RepoTags": [format!("{name}:latest")], "Layers": ["layer.tar"]})
        };
        let check = json!({"Healthcheck": {"Test": ["CMD-SHELL", "test -e /dev/shm/done"]}});
        write(
            "manifest.json",
            json!([("box", check), ("server", json!({"ExposedPorts": {"9000/tcp": {}}}))].map(image)),
        );
        shell(dir.path(), "tar -cf image.tar manifest.json box server layer.tar");
        Project { dir, user: None }
    }

    /// Gives the project to an ordinary user. Its data has a group that is not the user's.
    pub fn of_nobody(self) -> Project {
        let binary = env!("CARGO_BIN_EXE_squall");
        shell(
            self.path(),
            &format!(
                "install -m 755 {binary:?} squall; chown -R {NOBODY}:{NOBODY} .; chgrp -R 7 project/data"
            ),
        );
        Project { user: Some(NOBODY), ..self }
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    pub fn squall(&self, args: &[&str]) -> Done {
        // The build's own folder may be closed to others.
        let binary = self.user.map_or(env!("CARGO_BIN_EXE_squall").into(), |_| self.path().join("squall"));
        let mut command = Command::new(binary);
        command.env_clear().envs([("PATH", "/usr/bin:/bin"), ("WORD", "word"), ("PHRASE", PHRASE)]);
        command.env("HOME", self.path()).env("SQUALL_IMAGES", self.path().join("image.tar"));
        command.env("CONTAINERS_STORAGE_CONF", self.path().join("storage.conf"));
        self.user.map(|user| command.uid(user).gid(user));
        finish(command.current_dir(self.path()).args(args).args(["--format", "json"]))
    }

    /// Runs a file of the project with these further keys of a campaign. Returns the run's folder too.
    pub fn run(&self, file: &str, provider: &str, keys: &str) -> (Done, PathBuf) {
        let campaign = format!("provider: {provider}\nseed: 1\ntargets: [project/{file}]\n{keys}");
        fs::write(self.path().join("campaign.yaml"), campaign).expect("a file");
        let store = self.path().join("store");
        fs::remove_dir_all(&store).ok();
        let done = self.squall(&["run", "campaign.yaml"]);
        assert!(store.exists(), "{}", done.stderr);
        (done, only_run(&store).canonicalize().expect("the run's folder"))
    }
}

/// The lines that the nodes of a run have printed, each after its node's name, sorted and without repeats.
pub fn facts(run: &Path) -> String {
    let mut lines = BTreeSet::new();
    for node in fs::read_dir(run.join("nodes")).expect("the nodes' folders").flatten() {
        let name = node.file_name().display().to_string();
        let log = fs::read_to_string(node.path().join(format!("{name}.log"))).unwrap_or_default();
        lines.extend(log.lines().map(|line| format!("{name}: {line}\n")));
    }
    lines.into_iter().collect()
}
