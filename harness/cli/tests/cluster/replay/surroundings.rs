//! A simulated run on another user's machine: what does not change it, and how `replay` names what does.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use squall_testing::Test;

use crate::support::{Done, finish, move_to_another_machine, only_run, squall};

pub fn tests() -> Vec<Test> {
    let with_python = [
        Test::new("a_users_surroundings_do_not_change_a_simulated_run", surroundings_do_not_change_a_run),
        Test::new(
            "a_new_file_is_hidden_from_a_replay_unless_it_is_read",
            a_new_file_is_hidden_unless_it_is_read,
        ),
    ];
    let others = [
        Test::new("the_random_device_of_cpp_draws_from_the_seed", random_device_draws_from_the_seed)
            .needs_program("c++", "g++"),
        Test::new("a_replay_names_another_machine", a_replay_names_another_machine),
        Test::new("a_program_that_the_path_finds_elsewhere_is_named", a_program_found_elsewhere_is_named),
        Test::new(
            "only_programs_with_uncontrolled_instructions_cause_a_warning",
            only_uncontrolled_instructions_cause_a_warning,
        ),
    ];
    with_python
        .map(|test| test.needs_program("/usr/bin/python3", "python3"))
        .into_iter()
        .chain(others)
        .collect()
}

const STANDARD: &str = "/usr/bin:/bin";
const WITH_CLIENT: &str = "name: idle
programs: [{name: idle, command: 'exec sleep 1000'}]
ready: {command: ['true']}
client: {command: [python3, workload.py]}
";
const WORKLOAD: &str = "import squall
try:
    import plugin
except ImportError:
    pass

@squall.operation()
def nothing(node, op):
    squall.always('it is done', True)

squall.main()
";

/// A folder with a project in `project`, outside the folders that every node has for itself.
struct Machine(tempfile::TempDir);

impl Machine {
    fn with(description: &str) -> Machine {
        let machine = Machine(tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
        machine.write("project/target.yaml", description);
        machine
    }

    fn at(&self, path: &str) -> PathBuf {
        self.0.path().canonicalize().unwrap().join(path)
    }

    /// Writes an executable file.
    fn write(&self, path: &str, text: &str) {
        let file = self.at(path);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(&file, text).unwrap();
        std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// A `PATH` with these folders before the standard ones.
    fn path(&self, folders: &[&str]) -> String {
        folders.iter().map(|folder| format!("{}:", self.at(folder).display())).collect::<String>() + STANDARD
    }

    fn run(&self, squall: &mut Command) -> Done {
        squall
            .arg("run")
            .arg("--target")
            .arg(self.at("project/target.yaml"))
            .arg("--store")
            .arg(self.at("store"));
        let flags = "--provider simulated -n 1 --concurrency 1 --rate 100 --faults none --warm-up 0s --time-limit 1s --seed 1";
        let done = finish(squall.args(flags.split(' ')).args(["--format", "json"]));
        assert!(done.json["runs"][0]["hash"].is_string(), "{}", done.stderr);
        done
    }

    fn replay(&self, run: &Path, path: &str) -> Done {
        let mut replay = squall();
        replay.arg("replay").arg(run).arg("--store").arg(self.at("replays")).args(["--format", "json"]);
        finish(replay.env("PATH", path))
    }
}

#[track_caller]
fn says(done: &Done, same: u32, words: &str) {
    assert!(done.json["same"] == same && done.stderr.contains(words), "{words}: {}", done.stderr);
}

fn surroundings_do_not_change_a_run() {
    let machine = Machine::with(WITH_CLIENT);
    machine.write("project/workload.py", WORKLOAD);
    let first = machine.run(squall().env("PATH", STANDARD).current_dir(machine.at("project")));

    machine.write("home of another user/bin/unrelated", "#!/bin/sh\n");
    let home = machine.at("home of another user");
    std::fs::hard_link(squall().get_program(), home.join("bin/squall")).unwrap();
    let mut other = Command::new(home.join("bin/squall"));
    other.env("PATH", format!("{}:/bin:/usr/bin", home.join("bin").display())).current_dir(&home);
    let second = machine.run(other.env("HOME", &home).env("XDG_CACHE_HOME", home.join("cache")));
    assert_eq!(first.json["runs"][0]["hash"], second.json["runs"][0]["hash"]);
    assert!(second.stderr.contains("the same seed gives the same run"), "{}", second.stderr);
}

fn a_new_file_is_hidden_unless_it_is_read() {
    let machine = Machine::with(WITH_CLIENT);
    machine.write("project/workload.py", WORKLOAD);
    machine.write("project/only on the first machine/log", "");
    machine.run(squall().env("PATH", STANDARD));
    let run = only_run(&machine.at("store"));

    std::fs::remove_dir_all(machine.at("project/only on the first machine")).unwrap();
    machine.write("project/notes.txt", "");
    let done = machine.replay(&run, STANDARD);
    says(&done, 1, "project/notes.txt is new");
    says(&done, 1, "project/only on the first machine/ is gone");

    machine.write("project/plugin.py", "");
    says(&machine.replay(&run, STANDARD), 0, "project/plugin.py is new");
}

fn a_program_found_elsewhere_is_named() {
    // Only the running script says which program it needs.
    let machine = Machine::with(
        "name: idle\nprograms: [{name: idle, command: ['{dir}/start']}]\nready: {command: ['true']}\n",
    );
    machine.write("project/start", "#!/bin/sh\nexec serve\n");
    for folder in ["ci", "laptop"] {
        machine.write(&format!("{folder}/serve"), "#!/bin/sh\necho \"$0\"\nexec sleep 1000\n");
    }
    let done = machine.run(squall().env("PATH", machine.path(&["ci", "laptop"])));
    assert_eq!(done.code, Some(0), "{}", done.stderr);
    let run = only_run(&machine.at("store"));
    let said = std::fs::read_to_string(run.join("nodes/n1/idle.log")).unwrap();
    assert_eq!(said, format!("{}\n", machine.at("ci/serve").display()));

    says(&machine.replay(&run, &machine.path(&["project", "ci", "missing", "laptop"])), 1, "same run");
    let (now, before) = (machine.at("laptop/serve"), machine.at("ci/serve"));
    let words = format!("the PATH finds `serve` at {} instead of at {}", now.display(), before.display());
    says(&machine.replay(&run, &machine.path(&["laptop"])), 0, &words);
}

fn only_uncontrolled_instructions_cause_a_warning() {
    const PROGRAM: &str =
        "#include <unistd.h>\nint main(int n, char **_) { unsigned r; if (n > 1) DRAW; pause(); }";
    let machine = Machine::with(
        "name: idle\nprograms: [{name: idle, command: ['{dir}/idle']}]\nready: {command: ['true']}\n",
    );
    machine.write("idle.c", PROGRAM);
    let doctor = squall().args(["doctor", "--provider", "simulated"]).output().unwrap().stdout;
    let is_exposed = String::from_utf8_lossy(&doctor).contains("so a run warns");
    let instruction = match std::env::consts::ARCH {
        "x86_64" => r#"asm volatile("rdrand %0; setc %%al" : "=d"(r) :: "eax")"#,
        _ => r#"asm volatile("mrs %x0, cntvct_el0" : "=r"(r))"#,
    };
    for (draw, warns) in [("r = 4", false), (instruction, is_exposed)] {
        let mut cc = Command::new("cc");
        cc.args([&format!("-DDRAW={draw}"), "-o", "project/idle", "idle.c"]);
        assert!(cc.current_dir(machine.at("")).status().unwrap().success());
        let said = machine.run(&mut squall()).stderr;
        assert_eq!(said.contains("project/idle may behave differently"), warns, "{said}");
        assert_eq!(said.contains("the same seed gives the same run"), !warns, "{said}");
    }
}

fn random_device_draws_from_the_seed() {
    const PROGRAM: &str = "#include <cstdio>\n#include <random>\n#include <unistd.h>
        int main() { std::random_device d; for (int i = 0; i < 20; i++) dprintf(1, \"drew %u\\n\", d()); pause(); }";
    let machine = Machine::with(
        "name: idle\nprograms: [{name: idle, command: ['{dir}/idle']}]\nready: {command: ['true']}\n",
    );
    machine.write("idle.cc", PROGRAM);
    let mut compile = Command::new("c++");
    assert!(
        compile
            .args(["-o", "project/idle", "idle.cc"])
            .current_dir(machine.at(""))
            .status()
            .unwrap()
            .success()
    );
    let [first, second] = [(); 2].map(|()| {
        let said = machine.run(&mut squall()).stderr;
        assert!(said.contains("the same seed gives the same run"), "{said}");
        let log = std::fs::read_to_string(only_run(&machine.at("store")).join("nodes/n1/idle.log")).unwrap();
        std::fs::remove_dir_all(machine.at("store")).unwrap();
        log.lines().filter(|line| line.starts_with("drew ")).map(str::to_owned).collect::<BTreeSet<_>>()
    });
    assert_eq!(first.len(), 20, "{first:?}");
    assert_eq!(first, second);
}

fn a_replay_names_another_machine() {
    let machine = Machine::with(
        "name: idle\nprograms: [{name: idle, command: [sleep, '1000']}]\nready: {command: ['true']}\n",
    );
    machine.run(squall().env("PATH", STANDARD));
    let run = only_run(&machine.at("store"));
    assert!(!machine.replay(&run, STANDARD).stderr.contains("cannot be repeated"));
    move_to_another_machine(&run);
    let said = machine.replay(&run, STANDARD).stderr;
    let words = format!(
        "it was made on aarch64 with pages of 256 KiB, and this machine is {} with",
        std::env::consts::ARCH
    );
    assert!(said.contains("cannot be repeated exactly") && said.contains(&words), "{said}");
}
