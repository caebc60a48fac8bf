//! What stands between the ends of a connection: a firewall that forgets it, and the engine's proxy.

use crate::address::{HARNESS, NODES};
use crate::file::Kind;
use crate::socket::{Options, option};
use crate::{Kernel, errno};

/// What the network does with the segments that an end sends.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Passage {
    Open,
    Dropped,
    Reset,
}

/// Where connections are diverted to. All zero diverts none.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Diversion {
    /// The proxy's listener, and its serial number.
    listener: usize,
    serial: u32,
    spared: usize,
}

impl Diversion {
    pub const NONE: Diversion = Diversion { listener: 0, serial: 0, spared: 0 };
}

impl Kernel {
    /// Answers [`crate::own::FORGET`].
    pub(crate) fn forget_connections(&mut self, link: [usize; 2], port: u16, idle: u64, resets: bool) -> i64 {
        let mut count = 0;
        for file in self.tables.slots.used() {
            let f = &self.files[file];
            let is_meant = matches!(f.kind, Kind::Stream | Kind::Orphan)
                && f.end.far
                && !f.end.closed
                && f.end.passage == Passage::Open
                && self.now - f.end.heard.max(self.files[self.peer(file)].end.heard) >= idle
                && self
                    .link(file)
                    .is_some_and(|it| [it.from, it.to] == link && (port == 0 || it.ports.contains(&port)));
            if is_meant {
                count += i64::from(!f.end.shut && !f.end.fin);
                self.files[file].end.passage = if resets { Passage::Reset } else { Passage::Dropped };
            }
        }
        count
    }

    /// Answers [`crate::own::DIVERT`].
    pub(crate) fn begin_to_divert(&mut self, descriptor: u64, spared: usize) -> i64 {
        let listener = self.file(descriptor);
        self.diversion = Diversion { listener, serial: self.files[listener].serial, spared };
        if self.files[listener].kind == Kind::Listener { 0 } else { errno::EINVAL }
    }

    /// Gives the proxy the server's end of a new connection, followed by one end of a pair. Returns the other end, which the server
    /// gets instead, with the same addresses.
    pub(crate) fn divert(&mut self, outer: usize) -> Option<usize> {
        let Diversion { listener, serial, spared } = self.diversion;
        let is_on = self.files[listener].kind == Kind::Listener && self.files[listener].serial == serial;
        (is_on && self.files[outer].end.far)
            .then(|| self.link(outer))?
            .filter(|back| back.from < NODES && back.to != spared)?;
        // A full table ends the run, so the first of the two need not be given back.
        let pair = [self.make(Kind::Socket, 0)?, self.make(Kind::Socket, 0)?];
        let [old, inner, new] = self.files.get_disjoint_mut([outer, pair[0], pair[1]]).ok()?;
        for f in [&mut *inner, &mut *new] {
            (f.family, f.families, f.protocol, f.made) = (old.family, old.families, old.protocol, old.made);
        }
        (inner.host, inner.options, inner.local, inner.remote) =
            (HARNESS, Options::new(true), old.remote, old.local);
        (new.host, new.options, new.local, new.remote) = (old.host, old.options, old.local, old.remote);
        (old.end.is_of_proxy, inner.end.is_of_proxy, new.end.outer) = (true, true, outer as u16);
        self.join(pair[0], pair[1], true);
        self.enter_queue(outer, listener);
        self.enter_queue(pair[0], listener);
        Some(pair[1])
    }

    /// The proxy's socket that must also get this option of a server's, because only there can a dead client be noticed.
    pub(crate) fn outer_for(&self, file: usize, option: usize) -> Option<usize> {
        use option::{KEEPALIVE, KEEPCNT, KEEPIDLE, KEEPINTVL, USER_TIMEOUT};
        let (f, outer) = (&self.files[file], usize::from(self.files[file].end.outer));
        let other = &self.files[outer];
        let is_there = other.kind == Kind::Stream
            && other.end.is_of_proxy
            && (other.local, other.remote) == (f.local, f.remote);
        (is_there && [KEEPALIVE, KEEPIDLE, KEEPINTVL, KEEPCNT, USER_TIMEOUT].contains(&option))
            .then_some(outer)
    }
}
