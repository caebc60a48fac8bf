//! Ordinary children of the harness with a clock of their own: this executable is started in a program's place and
//! becomes the program.

use std::ffi::{CString, OsStr, OsString};
use std::fs::OpenOptions;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::ffi::{OsStrExt, OsStringExt};

use squall_cluster::Program;

use super::{ClockPage, Launch, exec_with_clock};

/// The first argument of a process that is to become a program with a clock.
const PLACE: &str = "squall-clock-child";

/// The same program with this clock. Its executable must be a path. For harnesses that call [`run_if_asked`] first
/// thing in `main`; the clock must live as long as the program.
pub fn with_clock(clock: &ClockPage, program: &Program) -> Program {
    let page = format!("/proc/{}/fd/{}", std::process::id(), clock.fd().as_raw_fd());
    let own = ["/proc/self/exe", PLACE, &page].map(OsString::from);
    Program { argv: own.into_iter().chain(program.argv.iter().cloned()).collect(), ..program.clone() }
}

/// If this process was started to become a program with a clock, becomes it.
pub fn run_if_asked() {
    let mut args = std::env::args_os().skip(1);
    if args.next().is_none_or(|first| first != PLACE) {
        return;
    }
    let page = args.next().unwrap_or_default();
    eprintln!("squall: this program was not started: {}", become_program(&page, args));
    std::process::exit(127);
}

/// Executes the program. Returns only on failure, with the reason.
fn become_program(page: &OsStr, argv: impl Iterator<Item = OsString>) -> String {
    // The harness has it open for as long as there are programs.
    let page = match OpenOptions::new().read(true).write(true).open(page) {
        Ok(page) => page,
        Err(error) => return format!("its clock cannot be opened: {error}"),
    };
    let text = |part: Vec<u8>| CString::new(part).unwrap_or_default();
    let argv: Vec<CString> = argv.map(|word| text(word.into_vec())).collect();
    let variable =
        |(name, value): (OsString, OsString)| text([name.as_bytes(), b"=", value.as_bytes()].concat());
    let env: Vec<CString> = std::env::vars_os().map(variable).collect();
    let Some(path) = argv.first() else { return "the command is empty".to_owned() };
    exec_with_clock(&Launch { page: page.as_fd(), report: None, path, argv: &argv, env: &env }).to_string()
}
