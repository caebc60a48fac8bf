//! What the documentation tells people to type is typed: every command of every page, in a folder where the files
//! that it names are there, with a short time limit. What is not run is named here, with the reason.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::support::{finish, squall, wait_until};

/// Commands that are not run, by how they begin.
const NOT_RUN: [(&str, &str); 25] = [
    ("squall new-target claims --from ", "`.ci/examples` installs and runs this example"),
    ("squall run bug.yaml", "`.ci/examples` runs it"),
    ("squall run kubernetes", "`.ci/examples` runs it"),
    ("squall new-target mail --from ", "the tests of `languages` copy and install these examples"),
    ("squall run mail/", "the tests of `languages` run the example's campaigns"),
    ("squall run twice.yaml", "the tests of `languages` run the example's campaigns"),
    ("pip install ", "`.ci/installed` installs the wheel"),
    ("squall new-target myshop", "the test of the tutorial runs it"),
    ("squall doctor myshop", "the test of the tutorial runs it"),
    ("squall run myshop", "the test of the tutorial runs it"),
    ("cargo ", "it builds squall, which `.ci/run` does"),
    (
        "bash .ci/nightly",
        "it builds squall and takes its time; the tests of `ready_made` understand each of its commands",
    ),
    ("bash .ci/release", "it builds squall, which `.ci/run` does"),
    ("bash .ci/installed", "`.ci/run` does it"),
    ("squall run examples/kubernetes-chaos-mesh/", "it needs Kubernetes with Chaos Mesh"),
    ("squall run examples/", "the tests of the examples run each of them, as long as it needs"),
    ("squall run --target '{etcd: {reads: serializable}}'", "it finds a stale read only given its time"),
    ("squall run sound.yaml", "it lies in the folder of an example, whose test runs it"),
    ("squall run compose.yaml", "it needs an image, which the tests of `images` build"),
    ("squall hunt", "a test of `simulated` runs it"),
    ("squall replay", "a test of `simulated` repeats what it found"),
    ("squall explain", "the tests of `explained` run it"),
    ("squall shrink", "a test of `simulated` reduces what it found"),
    ("squall doctor --provider", "it needs hosts that may be broken; the tests of `ssh` have some"),
    ("sudo ", "it changes the machine"),
];

/// What each command must show, by how it begins: the first that fits counts. A command that is not here has not been
/// thought about, and fails. All of them end with 0, but for what must be found to be invalid.
const SHOWS: [(&str, &str); 26] = [
    ("squall init", "wrote squall.yaml"),
    ("squall run", "Valid: not violated in "),
    ("squall check history.edn --consistency strongest", "serializable"),
    ("squall check history.edn --model bank", "valid: "),
    (
        "squall check history.edn --model cas-register",
        "linearizable cas-register is not violated in 2 operations",
    ),
    ("squall check a.edn b.edn.gz", "\"file\":\"b.edn.gz\",\"valid\":true"),
    ("squall check store/my-test/latest", "strict-serializable list-append is not violated in 2 operations"),
    ("squall check execution.json", "is not violated in 2 operations"),
    ("zstdcat history.jsonl.zst", "linearizable register is not violated in "),
    ("squall analyze", "Valid: not violated in "),
    ("squall trend store --name etcd --format json", "\"name\":\"etcd-register"),
    ("squall trend", "raftkv-register"),
    ("squall diff", "2 pairs of runs"),
    ("squall export store/latest --to junit", "<testsuites"),
    ("squall list faults clock", "max_offset"),
    ("squall doctor mydb/target.yaml", "Ready to be tested."),
    ("squall doctor", "Ready: `squall run` works here."),
    ("squall raftkv serve --help", "--data-dir"),
    ("squall new-target --maelstrom mynode", "mynode/ has a node"),
    ("squall new-target mydb", "mydb/ has a target, a client and a campaign"),
    ("sed ", ""),
    ("squall maelstrom test -w broadcast --bin mynode/once.py", INVALID),
    ("squall maelstrom test", "Valid: not violated in "),
    ("squall check-client --server", "200 of 200 operations of four processes were answered"),
    ("squall check-client", "No problems found."),
    ("squall serve", "http://127.0.0.1:"),
];

const INVALID: &str = "INVALID: ";

pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("the repository")
}

/// Every page, in the order of its path.
fn pages() -> Vec<PathBuf> {
    let mut pages = vec![root().join("README.md")];
    let mut folders = vec![root().join("docs"), root().join("examples")];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).expect("a folder").filter_map(Result::ok) {
            let path = entry.path();
            if path.is_dir() {
                // An example's `install` makes these, and they have other projects' pages.
                if !["env", "venv", "lib", "node_modules"].iter().any(|name| path.ends_with(name)) {
                    folders.push(path);
                }
            } else if path.extension().is_some_and(|e| e == "md") {
                pages.push(path);
            }
        }
    }
    pages.sort();
    pages
}

/// The commands of a page: of what stands in blocks for a shell, the lines that begin with `$` or a known program.
pub fn commands(page: &Path) -> Vec<String> {
    let text = std::fs::read_to_string(page).expect("a page");
    let (mut within, mut shell) = (false, false);
    let mut found = Vec::new();
    for line in text.lines() {
        if let Some(kind) = line.strip_prefix("```") {
            within = !within;
            shell = within && matches!(kind, "console" | "sh" | "");
            continue;
        }
        let begins = ["squall ", "cargo ", "bash ", "sudo "].iter().any(|p| line.starts_with(p));
        if shell && (begins || line.starts_with("$ ")) {
            // Notes stand after a gap.
            let command = line.trim_start_matches("$ ").split("   ").next().unwrap_or(line);
            found.push(command.split("  #").next().unwrap_or(command).trim().to_owned());
        }
    }
    found
}

const REGISTER: &str = "{:type :invoke, :f :write, :value 1, :process 0, :time 0, :index 0}\n\
    {:type :ok, :f :write, :value 1, :process 0, :time 10, :index 1}\n\
    {:type :invoke, :f :cas, :value [1 2], :process 1, :time 20, :index 2}\n\
    {:type :ok, :f :cas, :value [1 2], :process 1, :time 30, :index 3}\n";

const APPENDS: &str = "{:type :invoke, :f :txn, :value [[:append 1 1] [:r 2 nil]], :process 0, :time 0, :index 0}\n\
    {:type :ok, :f :txn, :value [[:append 1 1] [:r 2 []]], :process 0, :time 10, :index 1}\n\
    {:type :invoke, :f :txn, :value [[:r 1 nil] [:append 2 2]], :process 1, :time 20, :index 2}\n\
    {:type :ok, :f :txn, :value [[:r 1 [1]] [:append 2 2]], :process 1, :time 30, :index 3}\n";

const BALANCES: &str = "{:type :invoke, :f :transfer, :value {:from 0 :to 1 :amount 5}, :process 0, :time 0, :index 0}\n\
    {:type :ok, :f :transfer, :value {:from 0 :to 1 :amount 5}, :process 0, :time 10, :index 1}\n\
    {:type :invoke, :f :read, :value nil, :process 1, :time 20, :index 2}\n\
    {:type :ok, :f :read, :value {0 45, 1 55}, :process 1, :time 30, :index 3}\n";

const DBCOP: &str =
    r#"[[{"events": [["w", 0, 1]], "committed": true}], [{"events": [["r", 0, 1]], "committed": true}]]"#;

/// A folder with everything that the pages name.
struct Desk {
    dir: tempfile::TempDir,
    run: String,
}

impl Desk {
    fn set_up() -> Self {
        let dir = tempfile::tempdir().expect("a folder");
        let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).expect("a file");
        let short = "nodes: 3\nwarm_up: 200ms\nrate: 300\nfaults: [none]\nseed: 5\n";
        write("campaign.yaml", &format!("name: mine\n{short}targets: [raftkv]\nworkloads: [register]\n"));
        let workload = "workloads: [{register: {cas: 0}}]\ntargets: [raftkv, etcd]\ntime_limit: 1s\n";
        for name in ["weekly", "nightly"] {
            write("made.yaml", &format!("name: {name}\n{short}{workload}"));
            let done = finish(squall().current_dir(dir.path()).args(["run", "made.yaml"]));
            assert_eq!(done.code, Some(0), "{}", done.stderr);
        }
        write("a.edn", APPENDS);
        write("b.edn", APPENDS);
        write("execution.json", DBCOP);
        let packed = Command::new("gzip").arg("b.edn").current_dir(dir.path()).status();
        assert!(packed.expect("gzip").success());
        let runs = std::fs::read_dir(dir.path().join("store/latest")).expect("a campaign");
        let mut runs: Vec<String> =
            runs.filter_map(Result::ok).map(|e| e.file_name().to_string_lossy().into_owned()).collect();
        runs.sort();
        let run = runs.into_iter().find(|name| name.starts_with("raftkv-")).expect("a run");
        let log = dir.path().join("store/latest").join(&run).join("history.jsonl.zst");
        std::fs::copy(log, dir.path().join("history.jsonl.zst")).expect("its log");
        // `latest` is another one once a page has run something.
        let night = std::fs::canonicalize(dir.path().join("store/latest")).expect("a campaign");
        let run = night.join(run).to_string_lossy().into_owned();
        Desk { dir, run }
    }

    /// A page has a history of its own kind under a name that others use, too.
    fn turn_to(&self, page: &Path, command: &str) {
        let of_lists = page.ends_with("checkers-transactions.md") || command.contains("strongest");
        let text = match of_lists {
            _ if command.contains("--model bank") => BALANCES,
            true => APPENDS,
            false => REGISTER,
        };
        std::fs::write(self.dir.path().join("history.edn"), text).expect("a file");
        // A test of Jepsen's lies there as long as it is asked for: other pages count what the store has.
        let jepsen = self.dir.path().join("store/my-test");
        if command.contains("my-test") {
            std::fs::create_dir_all(jepsen.join("latest")).expect("a folder");
            std::fs::write(jepsen.join("latest/history.edn"), APPENDS).expect("a history");
            std::fs::write(jepsen.join("latest/results.edn"), "{:valid? true, :workload :append}")
                .expect("results");
        } else if jepsen.exists() {
            std::fs::remove_dir_all(jepsen).expect("it is ours");
        }
        // Clients are tried out in the folder of one.
        let client = self.dir.path().join("mydb/client.py");
        if client.exists() {
            std::fs::copy(client, self.dir.path().join("client.py")).expect("a client");
        }
    }

    fn shell(&self, command: &str) -> Command {
        let bin = Path::new(env!("CARGO_BIN_EXE_squall")).parent().expect("a folder").display().to_string();
        let path = std::env::var("PATH").expect("a PATH");
        let command = command.replace("store/latest/RUN", &self.run);
        let mut shell = Command::new("timeout");
        shell.args(["300", "bash", "-o", "pipefail", "-c", &command]).current_dir(self.dir.path());
        shell.env("PATH", format!("{bin}:{path}"));
        shell.env("SQUALL_TIME_LIMIT", "5s").env("SQUALL_SEED", "7").env("SQUALL_SETTLE", "2s");
        // The doctor keeps its logs in a temporary folder.
        shell.envs(command.contains("squall doctor").then(|| ("TMPDIR", self.dir.path())));
        shell.stdin(Stdio::null());
        shell
    }

    /// The skeleton's server, where a command stands in front of one of the reader's.
    fn stand_in(&self) -> Server {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("it is bound").to_string();
        drop(listener);
        let port = address.rsplit(':').next().expect("a port");
        let mut server = Command::new("python3");
        server.args(["mydb/server.py", "127.0.0.1", port]).current_dir(self.dir.path());
        let server = Server { child: server.spawn().expect("python3"), address };
        wait_until("the server listens", || std::net::TcpStream::connect(&server.address).is_ok());
        server
    }

    /// One that goes on until it is ended says where it is; then it has answered.
    fn serve(&self, command: &str) -> String {
        let elsewhere = format!("exec {command} --listen 127.0.0.1:0");
        let mut child = self.shell(&elsewhere).stdout(Stdio::piped()).spawn().expect("a shell");
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("a pipe")).read_line(&mut line).expect("a line");
        let pid = nix::unistd::Pid::from_raw(child.id() as i32);
        nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGTERM).expect("it runs");
        child.wait().expect("it ends");
        line
    }
}

/// Where a page takes it that the reader's own server is.
const THEIR_SERVER: &str = "127.0.0.1:7777";

/// Ends with its command.
struct Server {
    child: std::process::Child,
    address: String,
}

impl Drop for Server {
    fn drop(&mut self) {
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Commands that run a campaign in real time. They take most of the time, so only the nightly tests run them.
const CAMPAIGNS: [&str; 2] = ["squall run", "squall maelstrom test"];

pub fn commands_without_a_campaign_run() {
    commands_run(|_, command| !CAMPAIGNS.iter().any(|begins| command.starts_with(begins)));
}

/// The pages are shared between two tests, which run side by side. The second begins with this one.
const SECOND_HALF: &str = "docs/first-run.md";

pub fn commands_of_the_first_pages_run() {
    commands_run(|page, _| page < root().join(SECOND_HALF));
}

pub fn commands_of_the_other_pages_run() {
    commands_run(|page, _| page >= root().join(SECOND_HALF));
}

/// Runs the selected commands, and counts those of all pages.
fn commands_run(selected: impl Fn(&Path, &str) -> bool) {
    let desk = Desk::set_up();
    let (mut ran, mut left_out) = (0, 0);
    let mut before = BTreeSet::new();
    let mut thought_of: BTreeSet<usize> = (0..SHOWS.len()).collect();
    for page in pages() {
        for command in commands(&page) {
            if let Some((_, why)) = NOT_RUN.iter().find(|(begins, _)| command.starts_with(begins)) {
                // What another test runs is not left out.
                left_out += u32::from(!why.contains("test"));
                continue;
            }
            // What two pages say alike is typed once, where it takes long.
            if command.starts_with("squall run") && !before.insert(command.clone()) {
                continue;
            }
            let shows = SHOWS.iter().position(|(begins, _)| command.starts_with(begins));
            let shows = shows.unwrap_or_else(|| panic!("{}: what must {command} show?", page.display()));
            thought_of.remove(&shows);
            ran += 1;
            if !selected(&page, &command) {
                continue;
            }
            desk.turn_to(&page, &command);
            let server = command.contains(THEIR_SERVER).then(|| desk.stand_in());
            let command = match &server {
                Some(server) => command.replace(THEIR_SERVER, &server.address),
                None => command,
            };
            let said = if command.starts_with("squall serve") {
                desk.serve(&command)
            } else {
                let output = desk.shell(&command).output().expect("a shell");
                let said = [output.stdout, output.stderr].concat();
                let said = String::from_utf8_lossy(&said).into_owned();
                let code = i32::from(SHOWS[shows].1 == INVALID);
                assert_eq!(output.status.code(), Some(code), "{}: {command}\n{said}", page.display());
                said
            };
            assert!(said.contains(SHOWS[shows].1), "{}: {command} shows:\n{said}", page.display());
        }
    }
    let unused: Vec<&str> = thought_of.into_iter().map(|at| SHOWS[at].0).collect();
    assert!(unused.is_empty(), "no page has these any more: {unused:?}");
    assert!(ran >= 25 && left_out < ran, "{ran} commands ran, {left_out} were left out");
}
