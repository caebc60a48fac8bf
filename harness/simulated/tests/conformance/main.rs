//! The same small programs on Linux and in a simulation: they must say the same. This executable is the programs, too.

#[cfg_attr(target_arch = "aarch64", path = "arch/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "arch/x86_64.rs")]
mod arch;
mod armed;
mod descriptors;
mod processes;
mod processor;
mod programs;

use std::path::Path;
use std::process::Command;

use libtest_mimic::{Arguments, Failed, Trial};
use programs::PROGRAMS;
use squall_cluster::Exit;
use squall_kernel::address::HARNESS;
use squall_simulated::{FOLDER, Gaps, Simulation, Start, simulate};

const PROGRAM: &str = "be-the-program";

fn main() {
    armed::drive_if_asked();
    let args: Vec<String> = std::env::args().collect();
    if descriptors::run_program(&args) {
        return;
    }
    if let [_, word, name] = &args[..]
        && word == PROGRAM
    {
        match &**name {
            "hosts" => return programs::hosts(),
            "server" => return programs::server(),
            "unsupported" => return processes::unsupported(),
            "stuck" => return processes::stuck(),
            "counter" => return processor::counter(),
            _ => {}
        }
        let program = PROGRAMS
            .iter()
            .chain(processes::PROGRAMS)
            .chain(processor::PROGRAMS)
            .find(|p| p.0 == name)
            .expect("a program's name");
        return program.1();
    }
    let mut trials: Vec<_> = PROGRAMS
        .iter()
        .chain(processes::PROGRAMS)
        .chain(processor::PROGRAMS)
        .map(|(name, _)| {
            // There is nothing to compare with on a machine without it.
            let missing = *name == "ipv6" && std::net::UdpSocket::bind("[::1]:0").is_err();
            Trial::test(format!("{name}_says_the_same_as_on_linux"), || same_as_linux(name))
                .with_ignored_flag(missing)
        })
        .collect();
    for (name, _) in PROGRAMS.iter().chain(processes::PROGRAMS).chain(processor::PROGRAMS) {
        let trial = Trial::test(format!("armed::{name}"), || unmoved(&["/proc/self/exe", PROGRAM, name]));
        trials.push(trial.with_ignored_flag(true));
    }
    trials.push(Trial::test("ten_runs_of_a_seed_are_one", ten_runs));
    trials.push(Trial::test("busy_loops_end_at_the_same_moment_in_every_run", busy_loops_repeat));
    let counter = Trial::test("the_processors_counter_reads_virtual_time", counter_is_virtual);
    trials.push(counter.with_ignored_flag(!arch::can_trap_counter()));
    trials.push(Trial::test("hosts_talk_unless_their_link_is_cut", hosts));
    trials.push(Trial::test("what_is_not_simulated_is_named", not_simulated));
    trials.push(Trial::test("a_deadlock_lists_what_each_thread_waits_for", deadlock));
    trials.push(Trial::test("it_makes_no_difference_where_a_run_is_kept", one_run_anywhere));
    trials.push(Trial::test("the_machines_files_stay_as_they_are", files_stay));
    trials.push(Trial::test("the_files_of_the_machines_jvms_are_hidden", jvms_are_hidden));
    trials.extend(descriptors::trials());
    libtest_mimic::run(&Arguments::from_args(), trials).exit();
}

fn jvms_are_hidden() -> Result<(), Failed> {
    let folder = |prefix| tempfile::Builder::new().prefix(prefix).tempdir_in("/tmp");
    let (of_jvms, other) = (folder("hsperfdata_")?, folder("hsperf")?);
    let [of_jvms, other] = [of_jvms.path(), other.path()].map(Path::to_string_lossy);
    let script = r#"for folder; do test -d "$folder" && echo seen || echo hidden; done"#;
    assert_eq!(simulated(1, &["/bin/sh", "-c", script, "sh", &of_jvms, &other])?.0, "hidden\nseen\n");
    Ok(())
}

/// What a program says in a simulation, and the simulation's hash.
fn simulated(seed: u64, argv: &[&str]) -> Result<(String, u64), Failed> {
    simulated_in(tempfile::tempdir()?.path(), seed, argv)
}

fn simulated_in(dir: &Path, seed: u64, argv: &[&str]) -> Result<(String, u64), Failed> {
    let output = Path::new(FOLDER).join("output");
    let first = Start {
        host: HARNESS,
        argv: argv.iter().map(Into::into).collect(),
        folder: "/".into(),
        output: output.clone(),
        errors: output,
        ..Start::default()
    };
    let ended = simulate(&Simulation { seed, dir: dir.to_owned(), first }, &|| false)?;
    let said = std::fs::read_to_string(dir.join("output"))?;
    if ended.status != 0 {
        return Err(format!("status {}: {said}", ended.status).into());
    }
    Ok((said, ended.hash))
}

/// What a program says on a node with idle faults, through snapshots.
fn armed(argv: &[&str]) -> Result<String, Failed> {
    let dir = tempfile::tempdir()?;
    let (exit, _) = armed::simulate(1, dir.path(), &argv.iter().map(Into::into).collect::<Vec<_>>())?;
    let said = std::fs::read_to_string(dir.path().join("output"))?;
    if exit != Exit::Code(0) {
        return Err(format!("{exit}: {said}").into());
    }
    Ok(said)
}

/// Idle faults and snapshots must not change what a program says.
fn unmoved(argv: &[&str]) -> Result<(), Failed> {
    let (wanted, said) = (simulated(1, argv)?.0, armed(argv)?);
    if said == wanted {
        return Ok(());
    }
    let mut pairs = said.lines().chain(["its end"]).zip(wanted.lines().chain(["its end"]));
    let (ours, theirs) = pairs.find(|(ours, theirs)| ours != theirs).unwrap_or_default();
    Err(format!("with idle faults and snapshots: {ours}\n                  without them: {theirs}").into())
}

fn same_as_linux(name: &str) -> Result<(), Failed> {
    let real = Command::new("/proc/self/exe").args([PROGRAM, name]).output()?;
    let wanted = String::from_utf8_lossy(&real.stdout).into_owned();
    if !real.status.success() || wanted.is_empty() {
        return Err(format!("on Linux: {wanted}{}", String::from_utf8_lossy(&real.stderr)).into());
    }
    for seed in 1..=5 {
        let (said, _) = simulated(seed, &["/proc/self/exe", PROGRAM, name])?;
        if said != wanted {
            return Err(format!("seed {seed} says:\n{said}\nand Linux:\n{wanted}").into());
        }
    }
    Ok(())
}

fn ten_runs() -> Result<(), Failed> {
    let run = |seed| simulated(seed, &["/proc/self/exe", PROGRAM, "runtime"]);
    let first = run(1)?;
    for _ in 1..10 {
        if run(1)? != first {
            return Err("the same seed gave another run".into());
        }
    }
    if run(2)?.1 == first.1 {
        return Err("another seed gave the same run".into());
    }
    Ok(())
}

fn busy_loops_repeat() -> Result<(), Failed> {
    let run = || simulated(1, &["/proc/self/exe", PROGRAM, "busy_loops"]);
    let first = run()?;
    for _ in 0..3 {
        assert_eq!(run()?, first);
    }
    Ok(())
}

fn counter_is_virtual() -> Result<(), Failed> {
    let run = || simulated(1, &["/proc/self/exe", PROGRAM, "counter"]);
    let first = run()?;
    assert!(first.0.trim().parse::<u64>()? >= 1_000_000_000_000, "{first:?}");
    assert_eq!(run()?, first);
    Ok(())
}

fn hosts() -> Result<(), Failed> {
    let (said, _) = simulated(1, &["/proc/self/exe", PROGRAM, "hosts"])?;
    match &*said {
        "open: Ok(5)\ncut: true\nhealed: Ok(5)\n" => Ok(()),
        _ => Err(said.into()),
    }
}

fn not_simulated() -> Result<(), Failed> {
    let dir = tempfile::tempdir()?;
    simulated_in(dir.path(), 1, &["/proc/self/exe", PROGRAM, "unsupported"])?;
    match &Gaps::of(dir.path()).unsupported[..] {
        [first, second] if first.starts_with("ptrace, called by exe") && second.starts_with("msgget") => {
            Ok(())
        }
        other => Err(format!("{other:?}").into()),
    }
}

fn deadlock() -> Result<(), Failed> {
    match simulated(1, &["/bin/sh", "-c", "kill -STOP $$ | cat; wait"]) {
        Err(e) if e.message().is_some_and(|m| m.contains("sh on the harness (thread 1000) is stopped")) => {}
        other => return Err(format!("{other:?}").into()),
    }
    match simulated(1, &["/proc/self/exe", PROGRAM, "stuck"]) {
        Err(e) if e.message().is_some_and(|m| m.contains("(thread 1001, reader) waits in read(3)")) => Ok(()),
        other => Err(format!("{other:?}").into()),
    }
}

/// A program that does its worst to a folder of the machine's, and then to one of its own.
fn files_stay() -> Result<(), Failed> {
    const WORST: &str = "echo changed > $1/file; echo more >> $1/file; chmod 777 $1/file; touch -d 2001-01-01 $1/file
                         rm $1/file; mv $1/file $1/other; mkdir $1/folder; ln -s file $1/link; cat $1/file; ls $1";
    let theirs = tempfile::tempdir()?;
    let file = theirs.path().join("file");
    std::fs::write(&file, "as it was\n")?;
    let before = std::fs::metadata(&file)?;
    let run = |at: &str| {
        let script = format!("exec 2>/dev/null; set -- {at}; {WORST}");
        simulated(1, &["/bin/sh", "-c", &script]).map(|(said, _)| said)
    };
    let said = run(&theirs.path().display().to_string())?;
    let after = std::fs::metadata(&file)?;
    // The program sees its changes, which went to the host's own copy.
    if said != "folder\nlink\n" || after.permissions() != before.permissions() {
        return Err(format!("{said} {after:?}").into());
    }
    if std::fs::read_to_string(&file)? != "as it was\n" || std::fs::read_dir(theirs.path())?.count() != 1 {
        return Err("the machine's folder has changed".into());
    }
    if after.modified()? != before.modified()? {
        return Err("the file has another time".into());
    }
    let setting = "cat /proc/sys/vm/swappiness > /proc/sys/vm/swappiness || echo refused";
    if simulated(1, &["/bin/sh", "-c", setting])?.0.lines().last() != Some("refused") {
        return Err("the machine's settings can be changed".into());
    }
    match &*run(FOLDER)? {
        "calls.zst\nfolder\nlink\noutput\n" => Ok(()),
        said => Err(format!("in the run's folder: {said}").into()),
    }
}

/// Paths of other lengths, and a file system that lists the entries of a folder in another order.
fn one_run_anywhere() -> Result<(), Failed> {
    let script = format!(
        "cd {FOLDER}; mkdir one two three four five six; cd two; pwd -P; cd ..; ls -U; ls -ld three | wc -w
         readlink /proc/self/cwd; stat -c %F /proc/self {FOLDER}; realpath three"
    );
    let run = |dir: &Path| simulated_in(dir, 1, &["/bin/sh", "-c", &script]);
    let short = tempfile::tempdir()?;
    let first = run(short.path())?;
    let listed = "calls.zst\nfive\nfour\none\noutput\nsix\nthree\ntwo\n";
    let wanted = format!("{FOLDER}/two\n{listed}9\n{FOLDER}\nsymbolic link\ndirectory\n{FOLDER}/three\n");
    if first.0 != wanted {
        return Err(format!("{}\nin place of\n{wanted}", first.0).into());
    }
    let long = tempfile::Builder::new().prefix(&"long-".repeat(20)).tempdir_in("/dev/shm")?;
    if run(long.path())? != first {
        return Err("another folder gave another run".into());
    }
    Ok(())
}
