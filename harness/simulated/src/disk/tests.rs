//! A program that changes files, told of as the simulated kernel tells it, and power that fails.

use std::fs::File;
use std::io::{Seek as _, SeekFrom, Write as _};
use std::os::fd::AsRawFd as _;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use nix::sys::mman::{MapFlags, ProtFlags, mmap, munmap};
use squall_cluster::{DiskCall, DiskError, DiskFault, PowerLoss, Torn};
use squall_kernel::NEVER;
use squall_kernel::disk::{DONE, Touch, Touched};

use super::node::NodeDisk;
use super::program::Caller;

const NOTHING: Touched = Touched { how: Touch::Not, at: [0; 2], offset: 0, len: 0, flags: 0 };
const HERE: u64 = -100_i64 as u64;

/// This process, as if it were simulated.
struct Program {
    run: tempfile::TempDir,
    disk: NodeDisk,
    now: Instant,
}

impl Program {
    fn new() -> Program {
        let run = tempfile::tempdir().unwrap();
        let data = run.path().join("data");
        std::fs::create_dir(&data).unwrap();
        std::fs::write(data.join("old"), "old").unwrap();
        let now = Instant::now();
        Program { disk: NodeDisk::new(&data, 1, now).unwrap(), run, now }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.run.path().join("data").join(name)
    }

    fn tell(&mut self, touched: Touched, names: [&str; 2]) -> i64 {
        let paths = names.map(|name| if name.is_empty() { PathBuf::new() } else { self.path(name) });
        let caller = Caller {
            process: std::process::id(),
            thread: 7,
            paths: paths.each_ref().map(|path| &**path),
            of_node: Vec::new(),
        };
        self.disk.touched(&touched, &caller, self.now).unwrap()
    }

    fn create(&mut self, name: &str) -> File {
        assert_eq!(self.tell(Touched { how: Touch::Appear, at: [HERE; 2], ..NOTHING }, [name, ""]), 0);
        File::create_new(self.path(name)).unwrap()
    }

    fn write(&mut self, file: &mut File, text: &str) {
        let (at, len) = ([file.as_raw_fd() as u64, 0], text.len() as u64);
        assert_eq!(self.tell(Touched { how: Touch::Write, at, offset: NEVER, len, flags: 0 }, ["", ""]), 0);
        file.seek(SeekFrom::End(0)).unwrap();
        file.write_all(text.as_bytes()).unwrap();
    }

    fn begin_flush(&mut self, file: &File) -> i64 {
        self.tell(Touched { how: Touch::Flush, at: [file.as_raw_fd() as u64, 0], ..NOTHING }, ["", ""])
    }

    fn flush(&mut self, file: &File) {
        assert_eq!(self.begin_flush(file), 0);
        self.tell(Touched { how: Touch::Flushed, ..NOTHING }, ["", ""]);
    }

    fn rename(&mut self, from: &str, to: &str) -> i64 {
        self.tell(Touched { how: Touch::Rename, at: [HERE; 2], ..NOTHING }, [from, to])
    }

    fn remove(&mut self, name: &str) -> i64 {
        self.tell(Touched { how: Touch::Remove, at: [HERE; 2], ..NOTHING }, [name, ""])
    }

    fn read(&self, name: &str) -> Option<String> {
        std::fs::read_to_string(self.path(name)).ok()
    }
}

#[test]
fn what_was_flushed_survives_and_nothing_else_does() {
    let mut program = Program::new();
    let mut log = program.create("log");
    program.write(&mut log, "one ");
    program.flush(&log);
    program.write(&mut log, "two ");
    // Killed in the middle of a flush: it never ended.
    program.begin_flush(&log);
    let mut new = program.create("new");
    program.write(&mut new, "new");
    assert_eq!(program.disk.unsynced_bytes(), 7);
    let (lost, _) = program.disk.lose(PowerLoss::default(), program.now).unwrap();
    assert_eq!((lost.bytes, lost.names, lost.files), (7, 1, 2));
    assert_eq!((program.read("log").as_deref(), program.read("new")), (Some("one "), None));
    assert_eq!(program.read("old").as_deref(), Some("old"));
}

#[test]
fn a_file_can_be_flushed_where_it_is_mapped() {
    let mut program = Program::new();
    let mut log = program.create("log");
    program.write(&mut log, "mapped");
    let (size, access) = (std::num::NonZeroUsize::new(6).unwrap(), ProtFlags::PROT_READ);
    // SAFETY: the kernel chooses a free address, and the mapping is never accessed.
    let at = unsafe { mmap(None, size, access, MapFlags::MAP_SHARED, &log, 0) }.unwrap();
    let mapped = Touched { how: Touch::FlushMapped, at: [HERE, at.addr().get() as u64], len: 6, ..NOTHING };
    assert_eq!(program.tell(mapped, ["", ""]), 0);
    program.tell(Touched { how: Touch::Flushed, ..NOTHING }, ["", ""]);
    // SAFETY: it was mapped above, and nothing refers to it.
    unsafe { munmap(at, 6) }.unwrap();
    program.disk.lose(PowerLoss::default(), program.now).unwrap();
    assert_eq!(program.read("log").as_deref(), Some("mapped"));
}

#[test]
fn a_file_that_replaces_another_does_so_once_a_flush_has_committed_it() {
    for flushed in [false, true] {
        let mut program = Program::new();
        let mut new = program.create("new");
        program.write(&mut new, "new");
        program.flush(&new);
        assert_eq!(program.rename("new", "old"), DONE, "it is done already");
        assert_eq!(program.read("old").as_deref(), Some("new"));
        if flushed {
            let folder = File::open(program.path("")).unwrap();
            program.flush(&folder);
        }
        program.disk.lose(PowerLoss::default(), program.now).unwrap();
        let left = [program.read("old"), program.read("new")];
        let wanted = if flushed { [Some("new"), None] } else { [Some("old"), Some("new")] };
        assert_eq!(left.each_ref().map(Option::as_deref), wanted);
    }
}

#[test]
fn a_removed_file_comes_back_with_what_was_durable() {
    let mut program = Program::new();
    let mut old = File::options().append(true).open(program.path("old")).unwrap();
    program.write(&mut old, " and new");
    assert_eq!(program.remove("old"), DONE);
    assert_eq!(program.read("old"), None);
    assert_eq!(program.remove("old"), 0, "Linux says that it is not there");
    program.disk.lose(PowerLoss::default(), program.now).unwrap();
    assert_eq!(program.read("old").as_deref(), Some("old"));
}

#[test]
fn after_half_a_minute_everything_is_durable() {
    let mut program = Program::new();
    let mut new = program.create("new");
    program.write(&mut new, "new");
    program.now += Duration::from_secs(31);
    program.create("newer");
    program.disk.lose(PowerLoss::default(), program.now).unwrap();
    assert_eq!((program.read("new").as_deref(), program.read("newer")), (Some("new"), None));
}

#[test]
fn torn_writes_survive_in_part_and_the_same_seed_tears_the_same() {
    let torn = |seed| {
        let mut program = Program::new();
        let mut log = program.create("log");
        program.flush(&log);
        program.write(&mut log, &"x".repeat(4096));
        program.disk.lose(PowerLoss { torn: Some(Torn { sector_bytes: 512, seed }) }, program.now).unwrap();
        program.read("log").map(|text| text.len())
    };
    let lengths: Vec<_> = (0..20).map(torn).collect();
    assert_eq!(lengths, (0..20).map(torn).collect::<Vec<_>>());
    assert!(lengths.iter().any(|len| len.is_some_and(|len| len > 0 && len < 4096)), "{lengths:?}");
}

#[test]
fn faults_refuse_and_delay_and_a_flush_that_lies_keeps_nothing() {
    let mut program = Program::new();
    let mut log = program.create("log");
    let refuse = DiskFault::Refuse {
        calls: vec![DiskCall::Fsync],
        files: "log".into(),
        error: DiskError::Io,
        share: 1.0,
    };
    program.disk.rules.set(&[refuse]).unwrap();
    program.write(&mut log, "one");
    assert_eq!(program.begin_flush(&log), -5);
    let slow = DiskFault::Slow {
        calls: vec![DiskCall::Fsync],
        files: "**".into(),
        delay: Duration::from_millis(3),
        jitter: Duration::ZERO,
    };
    program.disk.rules.set(&[slow]).unwrap();
    assert_eq!(program.begin_flush(&log), 3_000_000);
    program.disk.rules.set(&[DiskFault::LostFsync { files: "log".into() }]).unwrap();
    program.flush(&log);
    assert_eq!(program.disk.lose(PowerLoss::default(), program.now).unwrap().0.bytes, 3);
    let counts = program.disk.rules.counts.all(0);
    assert_eq!((counts.io_errors, counts.delayed, counts.lost_fsyncs, counts.power_losses), (1, 1, 1, 1));
}

/// After an early append to `log`, three steps at successive times: a truncation of `old`, the creation of `new`, and another append.
fn resize_create_and_append(gaps: [Duration; 2]) -> Program {
    let mut program = Program::new();
    let mut log = program.create("log");
    program.flush(&log);
    program.write(&mut log, "early ");
    program.now += gaps[0];
    let old = File::options().write(true).open(program.path("old")).unwrap();
    let at = [old.as_raw_fd() as u64, 0];
    assert_eq!(program.tell(Touched { how: Touch::Resize, at, ..NOTHING }, ["", ""]), 0);
    old.set_len(0).unwrap();
    program.now += gaps[1];
    program.create("new");
    program.now += gaps[1];
    program.write(&mut log, "late");
    program
}

fn surviving_steps(program: &Program) -> [bool; 3] {
    let has_late = program.read("log").unwrap().ends_with("late");
    [program.read("old").unwrap().is_empty(), program.read("new").is_some(), has_late]
}

#[test]
fn a_torn_power_loss_keeps_names_and_sizes_of_all_files_in_order() {
    let states = std::collections::BTreeSet::from_iter((0..100).map(|seed| {
        let mut program = resize_create_and_append([Duration::from_micros(1); 2]);
        program.disk.lose(PowerLoss { torn: Some(Torn { sector_bytes: 512, seed }) }, program.now).unwrap();
        surviving_steps(&program)
    }));
    assert_eq!(Vec::from_iter(states), [0, 1, 2, 3].map(|kept| [0, 1, 2].map(|step| step < kept)));
}

#[test]
fn an_append_that_is_written_back_saves_earlier_names_and_sizes() {
    let mut program = resize_create_and_append([Duration::from_secs(20), Duration::from_secs(1)]);
    program.now += Duration::from_secs(1);
    program.create("later");
    program.disk.lose(PowerLoss::default(), program.now + Duration::from_secs(9)).unwrap();
    assert_eq!((surviving_steps(&program), program.read("later")), ([true; 3], None));
}
