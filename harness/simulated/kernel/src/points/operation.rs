//! The calls at which failpoints fire, with names that are the same in every run.

use core::fmt;

use crate::file::Kind;
use crate::socket::Family;
use crate::{Call, Kernel, Program, address, numbers as nr};

/// Flags of `open`.
const CREATE: u64 = 0o100;
const TRUNCATE: u64 = 0o1000;
/// The number of `pwritev2`.
const PWRITEV2: u64 = 328;

/// What an operation does.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// The call is no operation.
    None,
    /// `open` with `O_CREAT`, `mkdir`, `link`, `symlink`.
    Create,
    /// `open` with `O_TRUNC`, `truncate`, `ftruncate`.
    Truncate,
    /// `fallocate`.
    Allocate,
    /// Any write to a file.
    Write,
    /// `fsync`, `fdatasync`, `msync`.
    Flush,
    /// `rename`; the name is the old one.
    Rename,
    /// `unlink`, `rmdir`.
    Unlink,
    /// A send to another host; the name is `client` or `node`.
    Send,
    /// Any read of a file that a node has written.
    #[cfg(not(released))]
    Read,
    /// Any other `open` of such a file.
    #[cfg(not(released))]
    Open,
    /// `accept` on a TCP socket; the name is `tcp`.
    #[cfg(not(released))]
    Accept,
    /// `connect` on one.
    #[cfg(not(released))]
    Connect,
}

/// The released enum is exhaustive, so these calls are no operations there.
#[cfg(released)]
#[allow(non_upper_case_globals, reason = "they stand in for variants")]
impl Verb {
    pub(super) const Read: Verb = Verb::None;
    pub(super) const Open: Verb = Verb::None;
    pub(super) const Accept: Verb = Verb::None;
    pub(super) const Connect: Verb = Verb::None;
}

impl Verb {
    /// Whether the call changes nothing that outlasts a crash. Only a trigger that names such a call fires there.
    pub(super) fn is_input(self) -> bool {
        self as u8 > Verb::Send as u8
    }
}

const VERBS: [(Verb, &str); 13] = [
    (Verb::None, ""),
    (Verb::Create, "create"),
    (Verb::Truncate, "truncate"),
    (Verb::Allocate, "allocate"),
    (Verb::Write, "write"),
    (Verb::Flush, "flush"),
    (Verb::Rename, "rename"),
    (Verb::Unlink, "unlink"),
    (Verb::Send, "send"),
    (Verb::Read, "read"),
    (Verb::Open, "open"),
    (Verb::Accept, "accept"),
    (Verb::Connect, "connect"),
];

/// A file's name without its folder, with `*` for the parts that vary. Padded with zeros.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Name([u8; Name::LEN]);

impl Name {
    const LEN: usize = 30;
    pub const NONE: Name = Name([0; Name::LEN]);

    /// Masks numbers, hexadecimal ids and the random parts of temporary names.
    pub fn masked(name: &[u8]) -> Name {
        let (mut masked, mut len) = (Name::NONE, 0);
        let mut push = |byte: u8| {
            if len < Name::LEN {
                masked.0[len] = byte;
                len += 1;
            }
        };
        for word in name.chunk_by(|a, b| a.is_ascii_alphanumeric() == b.is_ascii_alphanumeric()) {
            let kept = stable_prefix(word);
            for &byte in &word[..kept] {
                // The excluded characters separate the parts of a site's name, or quote it.
                push(if byte.is_ascii_graphic() && !b">@`".contains(&byte) { byte } else { b'?' });
            }
            if kept < word.len() {
                push(b'*');
            }
        }
        masked
    }

    pub fn is_none(&self) -> bool {
        self.0[0] == 0
    }

    pub fn text(&self) -> &str {
        let len = self.0.iter().position(|byte| *byte == 0).unwrap_or(Name::LEN);
        core::str::from_utf8(&self.0[..len]).unwrap_or("?")
    }
}

/// How many bytes at the start of a word are the same in every run.
fn stable_prefix(word: &[u8]) -> usize {
    let digit = word.iter().position(u8::is_ascii_digit);
    let hexadecimal = word.iter().all(u8::is_ascii_hexdigit) && (digit.is_some() || word.len() >= 8);
    // `mkstemp` makes six letters and digits of both cases.
    let has = |test: fn(&u8) -> bool| word.iter().skip(1).any(test);
    let random = word.len() == 6 && has(u8::is_ascii_uppercase) && has(u8::is_ascii_lowercase);
    match digit {
        _ if hexadecimal || random => 0,
        _ if word.starts_with(b"tmp") => 3,
        Some(digit) => digit,
        None => word.len(),
    }
}

/// A call on a file or a connection. It is written as `write state` or `send client`.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Operation {
    /// What it does.
    pub verb: Verb,
    pub(super) name: Name,
}

impl Operation {
    /// No operation. As a pattern it matches all.
    pub const NONE: Operation = Operation { verb: Verb::None, name: Name::NONE };
    pub(super) const LEN: usize = 1 + Name::LEN;

    /// Reads a verb and an optional name, which is masked like those of files.
    pub fn parse(text: &str) -> Option<Operation> {
        let (verb, name) = text.split_once(' ').unwrap_or((text, ""));
        let verb = VERBS[1..].iter().find(|known| known.1 == verb && known.0 != Verb::None)?.0;
        Some(Operation { verb, name: Name::masked(name.trim().as_bytes()) })
    }

    /// Whether `other` fits this pattern, in which the verb or the name may be missing.
    pub(super) fn matches(&self, other: &Operation) -> bool {
        self.verb == Verb::None || self.verb == other.verb && (self.name.is_none() || self.name == other.name)
    }

    pub(super) fn write(&self, bytes: &mut [u8]) {
        bytes[0] = self.verb as u8;
        bytes[1..Operation::LEN].copy_from_slice(&self.name.0);
    }

    pub(super) fn read(bytes: &[u8]) -> Operation {
        let mut name = Name::NONE;
        name.0.copy_from_slice(&bytes[1..Operation::LEN]);
        Operation { verb: VERBS.get(usize::from(bytes[0])).map_or(Verb::None, |known| known.0), name }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", VERBS[self.verb as usize].1, self.name.text())
    }
}

impl Kernel {
    /// The operation that a call of the running thread is, or [`Operation::NONE`].
    pub(super) fn operation<P: Program>(&self, call: &Call, program: &mut P) -> Operation {
        let [a, b, c, d, ..] = call.args;
        let opening = |flags: u64| match (flags & TRUNCATE, flags & CREATE) {
            (0, 0) => Verb::Open,
            (0, _) => Verb::Create,
            _ => Verb::Truncate,
        };
        let (verb, path) = match call.number {
            nr::WRITE | nr::WRITEV | nr::PWRITE64 | nr::PWRITEV | PWRITEV2 | nr::SENDFILE => {
                return self.on_descriptor(Verb::Write, a);
            }
            nr::SENDTO | nr::SENDMSG | nr::SENDMMSG => return self.on_descriptor(Verb::Write, a),
            nr::COPY_FILE_RANGE | nr::SPLICE => return self.on_descriptor(Verb::Write, c),
            nr::READ | nr::READV | nr::PREAD64 | nr::PREADV | nr::PREADV2 if self.file(a) == 0 => {
                return self.on_data(Verb::Read, self.descriptor_name(a));
            }
            nr::ACCEPT | nr::ACCEPT4 => return self.on_tcp(Verb::Accept, Kind::Listener, a),
            nr::CONNECT => return self.on_tcp(Verb::Connect, Kind::Socket, a),
            nr::FSYNC | nr::FDATASYNC => return self.on_descriptor(Verb::Flush, a),
            nr::FTRUNCATE => return self.on_descriptor(Verb::Truncate, a),
            nr::FALLOCATE => return self.on_descriptor(Verb::Allocate, a),
            nr::MSYNC => return Operation { verb: Verb::Flush, name: Name::masked(b"mapping") },
            nr::OPEN => (opening(b), a),
            nr::OPENAT => (opening(c), b),
            nr::CREAT | nr::TRUNCATE => (Verb::Truncate, a),
            nr::MKDIR => (Verb::Create, a),
            nr::MKDIRAT | nr::LINK | nr::SYMLINK => (Verb::Create, b),
            nr::SYMLINKAT => (Verb::Create, c),
            nr::LINKAT => (Verb::Create, d),
            nr::UNLINK | nr::RMDIR => (Verb::Unlink, a),
            nr::UNLINKAT => (Verb::Unlink, b),
            nr::RENAME => (Verb::Rename, a),
            nr::RENAMEAT | nr::RENAMEAT2 => (Verb::Rename, b),
            _ => (Verb::None, 0),
        };
        if verb == Verb::None {
            return Operation::NONE;
        }
        let name = super::names::of_path(path, program).name;
        if verb.is_input() { self.on_data(verb, name) } else { named(verb, name) }
    }

    /// A program's libraries and modules would add thousands of sites that say nothing about it.
    fn on_data(&self, verb: Verb, name: Name) -> Operation {
        if self.points.names.is_written(name) { named(verb, name) } else { Operation::NONE }
    }

    fn on_tcp(&self, verb: Verb, kind: Kind, descriptor: u64) -> Operation {
        let file = &self.files[self.file(descriptor)];
        let is_tcp = file.kind == kind && matches!(file.family, Family::Four | Family::Six);
        if is_tcp { named(verb, Name::masked(b"tcp")) } else { Operation::NONE }
    }

    fn on_descriptor(&self, verb: Verb, descriptor: u64) -> Operation {
        let file = self.file(descriptor);
        if file == 0 {
            return named(verb, self.descriptor_name(descriptor));
        }
        let file = &self.files[file];
        let peer: &[u8] = match self.addresses.endpoint(file.remote.ip) {
            _ if verb != Verb::Write || !matches!(file.family, Family::Four | Family::Six) => {
                return Operation::NONE;
            }
            Some(endpoint) if endpoint >= address::NODES => b"client",
            Some(node) if Some(node) == self.running_node() => return Operation::NONE,
            Some(_) => b"node",
            None if file.kind == Kind::Datagram && file.remote.ip == 0 => b"node",
            None => return Operation::NONE,
        };
        Operation { verb: Verb::Send, name: Name::masked(peer) }
    }
}

/// Files without a name, such as the standard output and devices, have no operations.
fn named(verb: Verb, name: Name) -> Operation {
    if name.is_none() { Operation::NONE } else { Operation { verb, name } }
}
