//! Unix sockets: their names, connecting, and datagrams. A path leads to a socket through the number of its file on disk.

use crate::datagram::Head;
use crate::file::Kind;
use crate::file::ready::OUT;
use crate::sockaddr::Written;
use crate::socket::{Control, Family, option};
use crate::stream::Span;
use crate::{BUFFER, Kernel, Program, Step, errno};

/// The size of `sun_path`.
const NAME_MAX: usize = 108;

/// The name of a socket: a path, or an abstract name that begins with a zero byte. Empty if it has none.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Name {
    len: u8,
    bytes: [u8; NAME_MAX],
}

impl Name {
    pub const NONE: Name = Name { len: 0, bytes: [0; NAME_MAX] };

    /// A name of `len` bytes that `fill` writes.
    pub fn filled(len: usize, fill: impl FnOnce(&mut [u8])) -> Name {
        let mut name = Name { len: len as u8, ..Name::NONE };
        fill(&mut name.bytes[..len]);
        name
    }

    /// Reads a `sockaddr_un`.
    fn get<P: Program>(at: [u64; 2], program: &mut P) -> Result<Name, i64> {
        let written = Written::get(at, program)?;
        if written.family() != Family::Unix as u16 || written.len > 2 + NAME_MAX {
            return Err(errno::EINVAL);
        }
        let given = &written.bytes[2..written.len];
        let len = given.iter().position(|byte| *byte == 0).filter(|len| *len > 0).unwrap_or(given.len());
        Ok(Name::filled(len, |bytes| bytes.copy_from_slice(&given[..len])))
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes[..self.len.into()]
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    fn is_path(&self) -> bool {
        self.bytes[0] != 0
    }

    /// Writes it as `sun_path`. Returns its length, which includes the terminator of a path.
    pub fn write(&self, to: &mut [u8]) -> usize {
        to[..self.len.into()].copy_from_slice(self.bytes());
        usize::from(self.len) + usize::from(self.is_path())
    }
}

impl Kernel {
    /// The socket with an abstract name. Each host and each type of socket has its own names.
    fn abstract_socket(&self, like: usize, name: &Name) -> Option<usize> {
        let host = self.files[like].host;
        self.tables.listed.iter().find(|other| {
            self.files[*other].host == host
                && self.files[*other].name == *name
                && self.same_type(like, *other)
        })
    }

    fn socket_with_key(&self, key: u64) -> Option<usize> {
        self.tables.listed.iter().find(|file| self.files[*file].is_unix() && self.files[*file].key == key)
    }

    fn same_type(&self, a: usize, b: usize) -> bool {
        let [a, b] = [a, b].map(|file| (self.files[file].kind == Kind::Datagram, self.files[file].packets));
        a == b
    }

    pub(crate) fn bind_unix<P: Program>(
        &mut self,
        file: usize,
        at: [u64; 2],
        program: &mut P,
    ) -> Result<i64, i64> {
        let mut name = Name::get(at, program)?;
        if !self.files[file].name.is_empty() {
            return if name.is_empty() { Ok(0) } else { Err(errno::EINVAL) };
        }
        if name.is_empty() {
            // Linux chooses five hexadecimal digits.
            let serial = self.files[file].serial as usize;
            name = Name::filled(6, |bytes| {
                for (digit, byte) in bytes[1..].iter_mut().rev().enumerate() {
                    *byte = b"0123456789abcdef"[serial >> (4 * digit) & 15];
                }
            });
        }
        if name.is_path() {
            let key = self.socket_file(name.bytes(), true, program)?;
            // The file is new, so a socket with the same number has lost its own.
            if let Some(stale) = self.socket_with_key(key) {
                self.files[stale].key = 0;
            }
            self.files[file].key = key;
        } else if self.abstract_socket(file, &name).is_some() {
            return Err(errno::EADDRINUSE);
        }
        self.files[file].name = name;
        self.tables.listed.insert(file);
        let peer = usize::from(self.files[file].end.peer);
        if peer != 0 && self.unix_peer(peer) == Some(file) {
            self.files[peer].peer_name = name;
        }
        Ok(0)
    }

    /// The socket that `file` reaches at a `sockaddr_un`.
    pub(crate) fn find_unix<P: Program>(
        &mut self,
        file: usize,
        at: [u64; 2],
        program: &mut P,
    ) -> Result<usize, i64> {
        let name = Name::get(at, program)?;
        if name.is_empty() {
            return Err(errno::EINVAL);
        }
        if !name.is_path() {
            return self.abstract_socket(file, &name).ok_or(errno::ECONNREFUSED);
        }
        let key = self.socket_file(name.bytes(), false, program)?;
        let found = self.socket_with_key(key).ok_or(errno::ECONNREFUSED)?;
        if self.same_type(file, found) { Ok(found) } else { Err(errno::EPROTOTYPE) }
    }

    /// `connect` on a stream or seqpacket socket. It succeeds at once unless the backlog is full.
    pub(crate) fn connect_unix<P: Program>(
        &mut self,
        file: usize,
        at: [u64; 2],
        program: &mut P,
    ) -> Result<Step, i64> {
        let listener = self.find_unix(file, at, program)?;
        if self.files[listener].kind != Kind::Listener || self.files[listener].end.finished {
            return Err(errno::ECONNREFUSED);
        }
        match self.files[file].kind {
            Kind::Socket => {}
            Kind::Stream => return Err(errno::EISCONN),
            _ => return Err(errno::EINVAL),
        }
        self.files[file].process = self.mine().id;
        if self.establish(file, listener, true) {
            self.announce(file, OUT);
            return Ok(Step::Done(0));
        }
        self.files[listener].end.crowded = true;
        Ok(self.or_block(file, OUT, false, errno::EAGAIN))
    }

    pub(crate) fn set_unix_peer(&mut self, file: usize, peer: usize) {
        let (serial, name) = (self.files[peer].serial, self.files[peer].name);
        let f = &mut self.files[file];
        (f.end.peer, f.end.peer_serial, f.peer_name) = (peer as u16, serial, name);
    }

    /// The peer of a Unix socket, if that is still open.
    pub(crate) fn unix_peer(&self, file: usize) -> Option<usize> {
        let (f, peer) = (&self.files[file], usize::from(self.files[file].end.peer));
        let same = f.kind == Kind::Stream || self.files[peer].serial == f.end.peer_serial;
        (same && self.files[peer].kind != Kind::Free).then_some(peer)
    }

    /// A connected datagram socket takes messages only from its peer.
    pub(crate) fn may_send(&self, file: usize, to: usize) -> Result<(), i64> {
        let open_to_it = self.files[to].end.peer == 0 || self.unix_peer(to) == Some(file);
        if open_to_it { Ok(()) } else { Err(errno::EPERM) }
    }

    /// Sends a message on a datagram or seqpacket socket. Unlike UDP, it waits for room instead of being dropped.
    pub(crate) fn send_unix_datagram<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        to: Option<[u64; 2]>,
        control: &Control,
        program: &mut P,
    ) -> Result<i64, i64> {
        let f = &mut self.files[file];
        if to.is_none() && f.end.peer == 0 && !f.packets {
            return Err(errno::ENOTCONN);
        }
        if span.len > (f.options[option::SNDBUF] as usize - 32).min(BUFFER - Head::LEN - NAME_MAX) {
            return Err(errno::EMSGSIZE);
        }
        if let Some(error) = f.end.take_error().or(f.end.shut.then_some(errno::EPIPE)) {
            return Err(error);
        }
        let to = match (to, self.unix_peer(file)) {
            (Some(at), _) => self.find_unix(file, at, program)?,
            (None, Some(peer)) => peer,
            (None, None) => {
                self.disconnect_datagrams(file);
                return Err(errno::ECONNREFUSED);
            }
        };
        self.may_send(file, to)?;
        if self.files[to].end.finished {
            return Err(errno::EPIPE);
        }
        let head = Head { at: self.now, process: self.mine().id, ..Head::ZERO };
        let name = self.files[file].name;
        if self.enqueue(to, head, &name, span, control, program)? {
            return Ok(span.len as i64);
        }
        self.files[to].end.crowded = true;
        Err(errno::EAGAIN)
    }

    /// If a sender has found no room at `file`, lets those that may be waiting for it try again.
    pub(crate) fn wake_senders(&mut self, file: usize) {
        if !core::mem::take(&mut self.files[file].end.crowded) {
            return;
        }
        for other in self.tables.slots.used() {
            let f = &self.files[other];
            let may_wait =
                usize::from(f.end.peer) == file || (f.kind != Kind::Stream && f.writers.count() > 0);
            if f.kind != Kind::Free && f.is_unix() && may_wait {
                self.announce(other, OUT);
            }
        }
    }
}
