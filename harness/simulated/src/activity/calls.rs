//! Turns a system call into an action, as its program saw it.

use std::path::Path;

use nix::errno::Errno;
use squall_facts::activity::{Action, Socket, Verb};
use squall_kernel::{Call, Kernel, numbers as nr};

use crate::backtrace::Memory;
use crate::gaps::call_name;

/// The number of bytes that are noted of an action's data.
pub(super) const HEAD: u64 = 2048;

const READS: [u64; 5] = [nr::READ, nr::READV, nr::PREAD64, nr::RECVFROM, nr::RECVMSG];
const WRITES: [u64; 6] = [nr::WRITE, nr::WRITEV, nr::PWRITE64, nr::PWRITEV, nr::SENDTO, nr::SENDMSG];

/// The connection behind a descriptor of the running process.
pub(super) fn socket(kernel: &Kernel, descriptor: u64) -> Option<Socket> {
    kernel.ends_of(descriptor).map(|(hosts, ports)| Socket { hosts, ports })
}

/// The running process.
pub(super) struct Caller<'a> {
    pub kernel: &'a Kernel,
    pub memory: Memory,
    /// The socket on which the call began, if another thread has closed its descriptor since.
    pub closed: Option<Socket>,
    /// The run's folder.
    pub dir: &'a Path,
}

impl Caller<'_> {
    /// The action with the beginning of its data. `None` for a file that is not the node's own, such as a library.
    pub fn action(&self, call: &Call, result: i64) -> Option<(Action, Vec<u8>)> {
        let ([a, b, c, d, ..], moved) = (call.args, result.max(0) as u64);
        let error = (result < 0).then(|| format!("{:?}", Errno::from_raw(-result as i32)));
        let plain = |verb| Action { verb, error: error.clone(), ..Action::default() };
        let on_file = |verb, file| Action { file, ..plain(verb) };
        let timed_out = |socket| Action { socket: Some(socket), error: None, ..plain(Verb::TimeOut) };
        let opened = |path, flags: u64| match result {
            ..0 => Some(on_file(Verb::Open, self.path(path))).filter(|it| !it.file.starts_with('/')),
            _ if flags as i32 & libc::O_TRUNC != 0 => Some(on_file(Verb::Create, self.file(moved)?)),
            _ if flags as i32 & libc::O_EXCL != 0 => Some(on_file(Verb::Open, self.file(moved)?)),
            _ => None,
        };
        let named = |verb| Action { text: call_name(call.number), ..plain(verb) };
        let action = match call.number {
            _ if [libc::EBADF, libc::EMFILE].contains(&(-result as i32)) => named(Verb::Call),
            nr::FUTEX | nr::NANOSLEEP | nr::CLOCK_NANOSLEEP | nr::SELECT | nr::PSELECT6 => {
                let (entered, _) = self.kernel.call_times(self.kernel.current.into());
                Action { amount: self.kernel.now - entered, error: None, ..named(Verb::Wait) }
            }
            nr::CLOSE => plain(Verb::Close),
            nr::CONNECT if self.memory.number(b, 2)? == libc::AF_UNIX as u64 => return None,
            nr::CONNECT if result == 0 || result == -i64::from(libc::EINPROGRESS) => {
                Action { socket: Some(self.socket(a)?), error: None, ..plain(Verb::Connect) }
            }
            nr::CONNECT => Action {
                amount: (self.memory.number(b + 2, 2)? as u16).swap_bytes().into(),
                ..plain(Verb::Connect)
            },
            nr::POLL | nr::PPOLL => timed_out(self.socket(self.memory.number(a, 4)?)?),
            nr::OPEN => opened(a, b)?,
            nr::OPENAT => opened(b, c)?,
            nr::FSYNC | nr::FDATASYNC => on_file(Verb::Flush, self.file(a)?),
            nr::FTRUNCATE => Action { amount: b, ..on_file(Verb::Truncate, self.file(a)?) },
            nr::TRUNCATE => Action { amount: b, ..on_file(Verb::Truncate, self.path(a)) },
            nr::RENAME => Action { text: self.path(b), ..on_file(Verb::Rename, self.path(a)) },
            nr::RENAMEAT | nr::RENAMEAT2 => {
                Action { text: self.path(d), ..on_file(Verb::Rename, self.path(b)) }
            }
            nr::UNLINK => on_file(Verb::Remove, self.path(a)),
            nr::UNLINKAT => on_file(Verb::Remove, self.path(b)),
            nr::RECVFROM if d as i32 & libc::MSG_PEEK != 0 => return None,
            nr::RECVMSG if c as i32 & libc::MSG_PEEK != 0 => return None,
            _ if result == -i64::from(libc::EAGAIN) => timed_out(self.socket(a)?),
            number if !READS.contains(&number) && !WRITES.contains(&number) => named(Verb::Call),
            number => {
                let reads = READS.contains(&number);
                let action = match self.socket(a) {
                    socket @ Some(_) => {
                        Action { socket, ..plain(if reads { Verb::Receive } else { Verb::Send }) }
                    }
                    None if matches!(a, 1 | 2) && !reads => plain(Verb::Log),
                    None => on_file(if reads { Verb::Read } else { Verb::Write }, self.file(a)?),
                };
                // An exception has its message and its stack in one write.
                let most = if action.verb == Verb::Log { 8 * HEAD } else { HEAD };
                let data = (action.verb != Verb::Read).then(|| self.data(call, moved.min(most))).flatten();
                let offset = matches!(number, nr::PWRITE64 | nr::PWRITEV).then_some(d);
                return Some((Action { amount: moved, offset, ..action }, data.unwrap_or_default()));
            }
        };
        Some((action, Vec::new()))
    }

    fn socket(&self, descriptor: u64) -> Option<Socket> {
        self.closed.or(socket(self.kernel, descriptor))
    }

    fn file(&self, descriptor: u64) -> Option<String> {
        let process = self.kernel.processes[self.kernel.process()].real;
        let path = std::fs::read_link(format!("/proc/{process}/fd/{}", descriptor as u32)).ok()?;
        in_node(&path, self.dir)
    }

    fn path(&self, at: u64) -> String {
        let path = self.memory.text(at);
        in_node(Path::new(&path), Path::new(crate::FOLDER))
            .unwrap_or_else(|| path.trim_start_matches("./").to_owned())
    }

    fn data(&self, call: &Call, len: u64) -> Option<Vec<u8>> {
        let ([_, at, count, ..], memory) = (call.args, &self.memory);
        let (vectors, count) = match call.number {
            _ if len == 0 => return None,
            nr::READV | nr::WRITEV | nr::PWRITEV => (at, count),
            nr::SENDMSG | nr::RECVMSG => (memory.pointer(at + 16)?, memory.word(at + 24)?),
            _ => return memory.bytes(at, len),
        };
        let mut data = Vec::new();
        for vector in (0..count).map(|nth| vectors + 16 * nth) {
            let part = memory.word(vector + 8)?.min(len - data.len() as u64);
            data.extend(memory.bytes(memory.word(vector)?, part).unwrap_or_default());
        }
        Some(data)
    }
}

/// A path below `nodes/NAME` of a run's folder, from its `data` on.
fn in_node(path: &Path, run: &Path) -> Option<String> {
    let mut parts = path.strip_prefix(run.join("nodes")).ok()?.components();
    parts.next();
    let name = parts.as_path().strip_prefix("data").unwrap_or(parts.as_path()).display().to_string();
    Some(if name.is_empty() { ".".to_owned() } else { name })
}
