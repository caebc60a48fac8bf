//! Runs one program on a node whose faults are armed but harm nothing, and through snapshots. Neither may change what it does.
//!
//! The conformance tests and `squall-simulate --armed` share this file. Their executable is also the driver, which takes
//! the engine's place.

use std::error::Error;
use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::time::Duration;

use squall_cluster::interception::{Effect, Failpoint, Point, Schedule};
use squall_cluster::{
    Capability, ClusterSpec, DiskCall, DiskError, DiskFault, Exit, Node, Program, Provider,
};
use squall_simulated::internal::{Snapshots, continue_with, read_sequel, use_snapshots};
use squall_simulated::{Controls, FOLDER, Simulated, Summary, run_with};

/// The argument that makes the executable the driver.
const WORD: &str = "drive-an-armed-node";
/// The files in which the program's output and its exit are kept.
const OUTPUT: &str = "output";
const EXIT: &str = "exit.json";
/// The name of a file that no program uses, so that faults which aim at it stay idle.
const UNUSED: &str = "unused-by-anybody";
/// The virtual time until the first snapshot. Each further pause is half as long again.
const FIRST_PAUSE: Duration = Duration::from_millis(1);

type Outcome<T> = Result<T, Box<dyn Error>>;

fn block_on<T>(future: impl Future<Output = Outcome<T>>) -> Outcome<T> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(future)
}

/// Simulates a command twice: through snapshots and from its start. It is an error if the two differ. The command sees the
/// files of `dir` in the run's folder, and the files that the run leaves there, such as `output`, are copied back.
pub fn simulate(seed: u64, dir: &Path, command: &[OsString]) -> Outcome<(Exit, Summary)> {
    let snapshots = Snapshots::verifying(&dir.join("snapshots"))?;
    let (run, mut controls) = (snapshots.run_folder(), Controls::default());
    fs::create_dir(&run)?;
    copy_files(dir, &run)?;
    continue_with(&mut controls, Vec::new(), seed);
    use_snapshots(&mut controls, snapshots.clone(), Vec::new());
    let driver = ["/proc/self/exe".into(), WORD.into()].into_iter().chain(command.iter().cloned()).collect();
    let summary = block_on(async { Ok(run_with(driver, run.clone(), seed, controls, || false).await?) });
    copy_files(&run, dir)?;
    let summary = summary?;
    if snapshots.restored() == 0 {
        return Err("no snapshot could be taken".into());
    }
    Ok((serde_json::from_slice(&fs::read(dir.join(EXIT))?)?, summary))
}

fn copy_files(from: &Path, to: &Path) -> Outcome<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() && !to.join(entry.file_name()).exists() {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}

/// Acts as the driver and exits, if this process was started as one.
pub fn drive_if_asked() {
    let mut args = std::env::args_os().skip(1);
    if args.next().is_some_and(|word| word == WORD) {
        let driven = block_on(drive(args.collect())).inspect_err(|e| eprintln!("{e}"));
        std::process::exit(driven.is_err().into());
    }
}

async fn drive(command: Vec<OsString>) -> Outcome<()> {
    let (dir, needs) = (Path::new(FOLDER), [Capability::Nodes, Capability::Disk].into());
    // The files of the machine that the command names must not be hidden by the node's own `/tmp` or home.
    let visible = command.iter().map(Path::new).filter(|path| path.is_absolute() && path.exists());
    let visible =
        visible.filter(|path| !path.starts_with("/proc") && !path.starts_with(dir)).map(Into::into).collect();
    let spec = ClusterSpec { nodes: 1, clients: 1, seed: 1, dir: dir.into(), needs, pcap: false, visible };
    let cluster = Simulated.provision(&spec).await?;
    let node = &*cluster.nodes[0];
    arm(node).await?;
    fs::write(dir.join(OUTPUT), "")?;
    fs::hard_link(dir.join(OUTPUT), node.log_dir().join("program.log"))?;
    let mut program = Program::new("program", command);
    // Temporary files lie on the faulty disk.
    program.env.insert("TMPDIR".into(), node.data_dir().display().to_string());
    let (mut exits, mut pause) = (node.exits(), FIRST_PAUSE);
    node.start(&program).await?;
    let exit = loop {
        // The simulator takes a snapshot whenever a sequel is asked for.
        read_sequel()?;
        match tokio::time::timeout(pause, exits.recv()).await {
            Ok(event) => break event?.exit,
            Err(_) => pause += pause / 2,
        }
    };
    Ok(fs::write(dir.join(EXIT), serde_json::to_vec(&exit)?)?)
}

async fn arm(node: &dyn Node) -> Outcome<()> {
    let calls = vec![DiskCall::Open, DiskCall::Create, DiskCall::Write, DiskCall::Fsync, DiskCall::Rename];
    let refusal = DiskFault::Refuse { calls, files: UNUSED.into(), error: DiskError::Io, share: 1.0 };
    node.disk().ok_or("the node has no disk")?.set_faults(&[refusal]).await?;
    let interceptor = node.interceptor().ok_or("the node's calls cannot be intercepted")?;
    let point = Point { after: None, before: Some(format!("write {UNUSED}")) };
    interceptor.arm(&Failpoint { effect: Effect::InputOutput, point, mean: Duration::ZERO })?;
    // Threads are single-stepped and preempted, but go on at once.
    Ok(interceptor.begin_schedule(Schedule::Preempt, Duration::ZERO)?)
}
