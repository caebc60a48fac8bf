//! People's files come out of squall as they went in.

use std::collections::BTreeMap;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt, chown, symlink};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{Done, finish, only_run, squall};

const NOBODY: u32 = 65534;
/// Programs that every user may run.
const PATH: &str = "/usr/local/bin:/usr/bin:/bin";

/// A program that writes beside itself and over itself, and forgets each tenth write, so that there is something to
/// be found again.
const SERVER: &str = "#!/usr/bin/env python3\nimport os, sys\nfolder = os.path.dirname(os.path.realpath(__file__))\n\
    for name in ('../written', 'myserver', '../client.py'):\n    open(os.path.join(folder, name), 'a').write('\\n# by a node\\n')\n";

/// A target as people have it: a program and a client of their own, a virtual environment, links.
fn project(folder: &Path) -> PathBuf {
    let write = |path: &Path, text: &str| std::fs::write(path, text).expect("own folder");
    let made = finish(squall().current_dir(folder).args(["new-target", "mydb"]));
    assert_eq!(made.code, Some(0), "{}", made.stderr);
    let own = folder.join("mydb");
    let read = |name: &str| std::fs::read_to_string(own.join(name)).expect("the skeleton has it");
    let program = own.join("bin/myserver");
    std::fs::create_dir(own.join("bin")).expect("own folder");
    let kept = "    save(words[1], words[-1])\n";
    let server = read("server.py");
    assert!(server.contains(kept), "{server}");
    let forgets =
        format!("    store['n'] = store.get('n', 0) + 1\n    if store['n'] % 10: {}", kept.trim_start());
    write(&program, &format!("{SERVER}{}", server.replace(kept, &forgets)));
    std::fs::set_permissions(&program, PermissionsExt::from_mode(0o755)).expect("own file");
    std::fs::remove_file(own.join("server.py")).expect("own file");
    symlink("bin/myserver", own.join("current")).expect("own folder");
    symlink("nowhere", own.join("dangling")).expect("own folder");
    let mut venv = Command::new("python3");
    venv.args(["-m", "venv", "--without-pip", "venv"]).env("PATH", PATH).current_dir(&own);
    assert!(venv.status().expect("python3").success());
    // Python keeps what it compiled beside a module, where it can.
    write(&own.join("mine.py"), "VERSION = 'mydb 1'\n");
    write(&own.join("client.py"), &read("client.py").replace("import squall", "import mine, squall"));
    let target = read("target.yaml")
        .replace("[python3, \"{dir}/server.py\"", "[\"{dir}/current\"")
        .replace("[python3, client.py]", "[venv/bin/python, client.py]")
        .replace(
            "# version: [mydb, --version]",
            "version: [venv/bin/python, -c, \"import mine; print(mine.VERSION)\"]",
        );
    assert!(
        target.contains("/current") && target.contains("[venv/bin") && target.contains("\nversion: "),
        "{target}"
    );
    write(&own.join("target.yaml"), &target);
    // On a busy machine, the overlapping writes of several clients could explain every loss.
    let campaign = "seed: 3\nnodes: 1\nconcurrency: 1\nrate: 200\nwarm_up: 0s\ntime_limit: 2s\n\
                    targets: [./target.yaml]\nworkloads: [{register: {keys: 1}}]\nfaults: [none]\n";
    write(&own.join("campaign.yaml"), campaign);
    own
}

/// Everything below a folder: what it is, whose, since when, and what is in it.
fn contents(folder: &Path) -> BTreeMap<PathBuf, (u32, u32, i64, i64, Vec<u8>)> {
    let mut all = BTreeMap::new();
    let mut waiting = vec![folder.to_owned()];
    while let Some(path) = waiting.pop() {
        let meta = std::fs::symlink_metadata(&path).expect("it is there");
        let held = if meta.is_dir() {
            waiting.extend(
                std::fs::read_dir(&path).expect("a folder").map(|entry| entry.expect("an entry").path()),
            );
            Vec::new()
        } else if meta.is_symlink() {
            std::fs::read_link(&path).expect("a link").into_os_string().into_encoded_bytes()
        } else {
            std::fs::read(&path).expect("a file")
        };
        all.insert(path, (meta.mode(), meta.uid(), meta.mtime(), meta.mtime_nsec(), held));
    }
    all
}

fn give(folder: &Path, user: u32) {
    for path in contents(folder).keys() {
        std::os::unix::fs::lchown(path, Some(user), Some(user)).expect("root may");
    }
}

/// What every command that starts a target leaves behind: nothing.
fn stays(parent: &str, user: Option<u32>) {
    let dir = tempfile::tempdir_in(parent).expect("a folder");
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755)).expect("own folder");
    // The build's own folder may be closed to others.
    let binary = dir.path().join("squall");
    std::fs::copy(env!("CARGO_BIN_EXE_squall"), &binary).expect("the binary can be copied");
    let own = project(dir.path());
    let store = dir.path().join("store");
    std::fs::create_dir(&store).expect("own folder");
    if let Some(user) = user {
        give(&own, user);
        chown(&store, Some(user), Some(user)).expect("root may");
    }
    let before = contents(&own);
    let go = |args: &[&str], keeps: bool| -> Done {
        let mut command = Command::new(&binary);
        command.env_clear().env("PATH", PATH).current_dir(&own).args(args);
        if keeps {
            command.arg("--store").arg(&store);
        }
        if let Some(user) = user {
            command.uid(user).gid(user);
        }
        let done = finish(command.args(["--format", "json"]));
        let after = contents(&own);
        let changed: Vec<&PathBuf> =
            before.keys().chain(after.keys()).filter(|p| before.get(*p) != after.get(*p)).collect();
        assert!(
            changed.is_empty(),
            "{args:?} as {user:?} changed {changed:?}\n{}\n{}",
            done.json,
            done.stderr
        );
        done
    };
    let doctor = go(&["doctor", "./target.yaml"], false);
    assert_eq!(doctor.code, Some(0), "{}\n{}", doctor.json, doctor.stderr);
    assert_eq!(doctor.json["version"], "mydb 1", "{}", doctor.json);
    let logs = Path::new(doctor.json["logs"].as_str().expect("the doctor keeps its logs"));
    std::fs::remove_dir_all(logs.parent().expect("a temporary folder")).expect("own files");
    let done = go(&["run", "campaign.yaml"], true);
    assert_eq!(done.code, Some(1), "{}\n{}", done.json, done.stderr);
    let run = only_run(&store).canonicalize().expect("a run");
    let run = run.to_str().expect("plain text");
    let again = go(&["replay", run], true);
    assert_eq!(again.code, Some(1), "{}\n{}", again.json, again.stderr);
    let shrunk = go(&["shrink", run, "--times", "1", "--time-limit", "6s"], true);
    assert_eq!(shrunk.code, Some(0), "{}\n{}", shrunk.json, shrunk.stderr);
}

/// As whoever runs this, and as an ordinary user: below a folder that nodes have for themselves, and one that they
/// share.
pub fn the_users_own_files_stay_as_they_are() {
    stays("/tmp", None);
    stays("/var/tmp", nix::unistd::geteuid().is_root().then_some(NOBODY));
}
