//! Programs whose calls on files take other paths when the disk is watched, or after a snapshot.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;
use std::time::Duration;

use super::sys::{self, show, sys};

pub const PROGRAMS: &[(&str, fn())] = &[("copies_into_files", copies), ("files_stay_open", stay_open)];

fn open(path: &Path, flags: i32) -> File {
    let writes = flags & libc::O_ACCMODE != libc::O_RDONLY;
    File::options().read(true).write(writes).custom_flags(flags).mode(0o600).open(path).expect("a file")
}

fn copies() {
    let dir = tempfile::tempdir().expect("a folder");
    fs::write(dir.path().join("source"), "0123456789").expect("room on the disk");
    let source = open(&dir.path().join("source"), libc::O_RDONLY);
    let [out, into] = sys::pipe();
    for flags in [0, libc::O_DSYNC] {
        let path = dir.path().join(format!("copy-{flags}"));
        let copy = open(&path, libc::O_RDWR | libc::O_CREAT | flags);
        let (from, to, mut read, mut written) = (source.as_raw_fd(), copy.as_raw_fd(), 2_i64, 12_i64);
        sys::write(into, b"abcdef");
        let results = [
            sys!(SYS_sendfile, to, from, 0, 3),
            sys!(SYS_sendfile, to, from, &raw mut read, 4),
            // Its length is the number of an open descriptor.
            sys!(SYS_splice, out, 0, to, 0, 2, 0),
            sys!(SYS_copy_file_range, from, 0, to, 0, 2, 0),
            sys!(SYS_splice, out, 0, to, &raw mut written, 100, 0),
            sys!(SYS_copy_file_range, from, &raw mut read, to, &raw mut written, 100, 0),
            sys!(SYS_sendfile, to, from, &raw mut read, 4),
            sys!(SYS_ftruncate, to, -1),
            sys!(SYS_fallocate, to, 0, -1, 5),
            sys!(SYS_fallocate, to, 0, 5, -1),
        ];
        println!("{:?} at {read} and {written}", results.map(show));
        println!("{:?}", fs::read_to_string(path).expect("the copy"));
    }
    let script = dir.path().join("script");
    fs::write(&script, "#!/bin/sh\necho a new file runs").expect("room on the disk");
    fs::set_permissions(&script, fs::Permissions::from_mode(0o700)).expect("its owner");
    println!("{:?}", std::process::Command::new(script).status().map_err(|e| e.kind()));
    for wrong in [source.as_raw_fd(), 99, -1] {
        let results = [
            sys!(SYS_ftruncate, wrong, 1),
            sys!(SYS_fallocate, wrong, 0, 0, 1),
            sys!(SYS_sendfile, wrong, out, 0, 1),
        ];
        println!("{:?}", results.map(show));
    }
}

fn stay_open() {
    use libc::{
        O_APPEND, O_CREAT, O_DIRECTORY, O_DSYNC, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR, O_TMPFILE,
    };
    let dir = tempfile::tempdir().expect("a folder");
    let mut files = vec![open(dir.path(), O_RDWR | O_TMPFILE)];
    for (name, flags) in [
        ("plain", 0),
        ("log", O_APPEND | O_DSYNC),
        ("careful", O_NOFOLLOW | O_NONBLOCK),
        ("removed", O_NOFOLLOW),
    ] {
        files.push(open(&dir.path().join(name), O_RDWR | O_CREAT | flags));
    }
    files.iter().for_each(|mut file| file.write_all(b"before").expect("room on the disk"));
    fs::remove_file(dir.path().join("removed")).expect("a name");
    files.push(open(dir.path(), O_RDONLY | O_DIRECTORY));
    let memory = [0, libc::MFD_ALLOW_SEALING].map(|flags| sys!(SYS_memfd_create, c"memory".as_ptr(), flags));
    sys!(SYS_fcntl, memory[1], libc::F_ADD_SEALS, libc::F_SEAL_GROW);

    std::thread::sleep(Duration::from_millis(10));

    for file in files.iter().map(File::as_raw_fd) {
        // The simulation does not report how a file was found. The whole result is part of the run's hash all the same.
        let flags = sys!(SYS_fcntl, file, libc::F_GETFL) & i64::from(!(O_NOFOLLOW | O_TMPFILE));
        println!(
            "{flags:o} {} at {}",
            sys!(SYS_fcntl, file, libc::F_GETFD),
            sys!(SYS_lseek, file, 0, libc::SEEK_CUR)
        );
    }
    for memory in memory {
        println!(
            "seals {}, write {}",
            sys!(SYS_fcntl, memory, libc::F_GET_SEALS),
            show(sys::write(memory, b"more"))
        );
    }
    let (unnamed, folder) = (format!("/proc/self/fd/{}\0", files[0].as_raw_fd()), files[5].as_raw_fd());
    let linked = sys!(
        SYS_linkat,
        libc::AT_FDCWD,
        unnamed.as_ptr(),
        folder,
        c"named".as_ptr(),
        libc::AT_SYMLINK_FOLLOW
    );
    println!("{} {:?}", show(linked), fs::read_to_string(dir.path().join("named")).ok());
}
