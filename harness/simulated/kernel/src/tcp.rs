//! Listening, connecting and accepting.

use crate::address;
use crate::file::ready::{IN, OUT};
use crate::file::{CLOEXEC, Kind, NONBLOCK, has_unknown};
use crate::links::reverse;
use crate::sockaddr::Written;
use crate::socket::option;
use crate::{Kernel, NEVER, Program, Step, THREADS, errno, numbers as nr};

/// The timeout of the first SYN. It doubles with each further one.
const ATTEMPT: u64 = 1_000_000_000;
/// `net.core.somaxconn`.
const BACKLOG_MAX: u32 = 4096;
/// The answer to a SYN that is on its way. A connecting socket keeps it in `period`.
const NOTHING: u64 = 0;
const CONSENT: u64 = 1;
const REFUSAL: u64 = 2;
/// The way back lets only a reset pass, so only a closed port can answer.
const REFUSAL_IF_CLOSED: u64 = 3;

fn syn_timeout(attempts: u64) -> u64 {
    ATTEMPT << attempts.saturating_sub(1).min(7)
}

impl Kernel {
    pub(crate) fn listen(&mut self, file: usize, backlog: u32) -> i64 {
        let f = &self.files[file];
        if !matches!(f.kind, Kind::Socket | Kind::Listener)
            || f.connecting
            || (f.is_unix() && f.name.is_empty())
        {
            return errno::EINVAL;
        }
        if f.kind == Kind::Socket && !f.is_unix() {
            let taken = f.local.port != 0 && self.is_taken(file, f.local, f.families);
            if taken || self.register_port(file) < 0 {
                return errno::EADDRINUSE;
            }
            let end = &mut self.files[file].end;
            (end.finished, end.shut) = (false, false);
        }
        let process = self.mine().id;
        let f = &mut self.files[file];
        (f.kind, f.backlog, f.process) = (Kind::Listener, backlog.min(BACKLOG_MAX) as u16, process);
        self.wake_senders(file);
        0
    }

    /// `connect` on a TCP socket. The call that finds the attempt finished reports its outcome.
    pub(crate) fn connect<P: Program>(
        &mut self,
        file: usize,
        to: [u64; 2],
        program: &mut P,
    ) -> Result<Step, i64> {
        let first = !self.files[file].connecting;
        if first {
            if Written::get(to, program)?.family() == 0 {
                let idle = self.files[file].kind == Kind::Socket;
                return Err(if idle {
                    0
                } else {
                    self.unsupported(nr::CONNECT, "AF_UNSPEC on a TCP connection")
                });
            }
            if self.files[file].kind != Kind::Socket {
                return Err(errno::EISCONN);
            }
            let (to, _) = self.route(file, self.get_destination(file, to, program)?)?;
            let port = match self.files[file].local.port {
                0 => self.free_port(file).ok_or(errno::EADDRNOTAVAIL)?,
                port => port,
            };
            let ip = self.source_ip(file, to);
            let f = &mut self.files[file];
            (f.local.ip, f.local.port, f.remote) = (ip, port, to);
            (f.kind, f.connecting, f.count, f.end.heard, f.end.error) =
                (Kind::Connecting, true, 0, self.now, 0);
            self.attempt(file);
            if self.files[file].nonblocking {
                return Err(errno::EINPROGRESS);
            }
        }
        let f = &mut self.files[file];
        match f.kind {
            Kind::Connecting if f.nonblocking => Err(errno::EALREADY),
            Kind::Connecting => self.block(file, OUT).ok_or(errno::EINPROGRESS),
            Kind::Stream => {
                f.connecting = false;
                Ok(Step::Done(0))
            }
            _ => {
                (f.connecting, f.end.finished, f.end.shut) = (false, false, false);
                Err(f.end.take_error().unwrap_or(errno::ECONNABORTED))
            }
        }
    }

    /// Whether a connection stays within one host and is not subject to a link.
    fn is_near(&self, file: usize) -> bool {
        let f = &self.files[file];
        self.addresses.host_of(f.remote.ip, f.host) == Some(f.host) && self.link(file).is_none()
    }

    /// Sends a SYN, and sets the timer to its answer or its timeout.
    fn attempt(&mut self, file: usize) {
        let f = &mut self.files[file];
        (f.count, f.made) = (f.count + 1, self.now);
        if self.is_near(file) {
            self.files[file].period = CONSENT;
            return self.connect_due(file);
        }
        let Some((answer, takes)) = self.answer_to_syn(file) else { return self.await_timeout(file) };
        self.files[file].period = answer;
        self.timers.set(THREADS + file, self.now + takes);
    }

    /// What the network lets come back for a SYN, and after how long.
    fn answer_to_syn(&mut self, file: usize) -> Option<(u64, u64)> {
        let link = self.link(file);
        if self.links.resets(link) {
            return Some((REFUSAL, crate::stream::ANSWER));
        }
        let takes = self.carry(link, 0, file)? + self.carry(reverse(link), 0, file)?;
        Some((if self.links.resets(reverse(link)) { REFUSAL_IF_CLOSED } else { CONSENT }, takes))
    }

    /// When `TCP_USER_TIMEOUT` ends the attempts to connect. Until they succeed, `heard` is the time of the first.
    fn last_attempt(&self, file: usize) -> u64 {
        self.user_timeout(file).map_or(NEVER, |timeout| self.files[file].end.heard + timeout)
    }

    fn await_timeout(&mut self, file: usize) {
        let (last, f) = (self.last_attempt(file).max(self.now), &mut self.files[file]);
        f.period = NOTHING;
        self.timers.set(THREADS + file, last.min(self.now + syn_timeout(f.count)));
    }

    /// Answers [`crate::own::BACKOFF`].
    pub(crate) fn backoff(&self, host: u8) -> u64 {
        let due = self.files.iter().filter(|f| f.host == host).filter_map(|f| match f.kind {
            Kind::Connecting if f.period == NOTHING => Some(f.made + syn_timeout(f.count)),
            Kind::Stream => f.end.sending.retransmission(),
            _ => None,
        });
        due.max().map_or(0, |due| due.saturating_sub(self.now))
    }

    /// Handles the answer to a SYN, or its timeout.
    pub(crate) fn connect_due(&mut self, file: usize) {
        let f = &self.files[file];
        let host = self.addresses.host_of(f.remote.ip, f.host);
        let listener = host.and_then(|host| self.socket_at(Kind::Listener, f.remote, host, f.local));
        match (f.period, listener) {
            (NOTHING, _)
                if f.count <= f.options[option::SYNCNT].into() && self.now < self.last_attempt(file) =>
            {
                self.attempt(file)
            }
            (NOTHING, _) => _ = self.fail_to_connect(file, errno::ETIMEDOUT),
            (REFUSAL, _) | (_, None) => {
                self.links.count_broken(self.link(file));
                self.fail_to_connect(file, errno::ECONNREFUSED);
            }
            (REFUSAL_IF_CLOSED, _) => self.await_timeout(file),
            // A listener with a full backlog does not answer.
            (_, Some(listener)) => match self.establish(file, listener, self.is_near(file)) {
                true => {
                    self.links.count_accepted(self.link(file));
                    self.announce(file, OUT);
                }
                false => self.await_timeout(file),
            },
        }
    }

    pub(crate) fn fail_to_connect(&mut self, file: usize, error: i64) -> i64 {
        let bound = self.tables.listed.iter().any(|listed| listed == file);
        let f = &mut self.files[file];
        (f.kind, f.end.error, f.end.finished, f.end.shut) = (Kind::Socket, error as i32, true, true);
        if !bound {
            f.local = address::Address::default();
        }
        self.timers.set(THREADS + file, NEVER);
        self.changed(file);
        0
    }

    /// Connects a socket to a new one in a listener's queue. False if that is full.
    pub(crate) fn establish(&mut self, file: usize, listener: usize, near: bool) -> bool {
        if self.is_full(listener) {
            return false;
        }
        let Some(other) = self.make(Kind::Socket, 0) else { return false };
        let Ok([client, server, new]) = self.files.get_disjoint_mut([file, listener, other]) else {
            return false;
        };
        (new.host, new.family, new.protocol) = (server.host, server.family, server.protocol);
        (new.packets, new.families, new.options) = (server.packets, server.families, server.options);
        (new.local, new.remote, new.made) = (self.addresses.behind(client.remote), client.local, client.made);
        if client.is_unix() {
            (new.name, new.peer_name, client.peer_name) = (server.name, client.name, server.name);
            (new.peer_process, client.peer_process) = (client.process, server.process);
        }
        self.join(file, other, near);
        if near || self.links.is_clear(self.link(file)) {
            self.admit(other, listener);
        } else {
            self.begin_handshake(file, other);
        }
        true
    }

    pub(crate) fn is_full(&self, listener: usize) -> bool {
        self.files[listener].queue.len > self.files[listener].backlog
    }

    /// Puts the server's end of a new connection into a listener's queue, which holds a reference to it.
    pub(crate) fn admit(&mut self, file: usize, listener: usize) {
        let file = self.divert(file).unwrap_or(file);
        self.enter_queue(file, listener);
    }

    pub(crate) fn enter_queue(&mut self, file: usize, listener: usize) {
        self.files[file].references = 1;
        let mut queue = self.files[listener].queue;
        queue.push(file, &mut self.files);
        self.files[listener].queue = queue;
        self.announce(listener, IN);
    }

    fn dequeue(&mut self, listener: usize) -> Option<usize> {
        let mut queue = self.files[listener].queue;
        let first = queue.pop(&mut self.files);
        self.files[listener].queue = queue;
        first
    }

    /// `accept4`. `peer` is where the peer's address and its length go.
    pub(crate) fn accept<P: Program>(
        &mut self,
        file: usize,
        peer: [u64; 2],
        flags: u64,
        program: &mut P,
    ) -> Result<Step, i64> {
        let f = &self.files[file];
        if f.kind != Kind::Listener || has_unknown(flags, NONBLOCK | CLOEXEC) {
            return Err(errno::EINVAL);
        }
        if f.queue.len == 0 {
            let result = if f.end.finished && !f.nonblocking { errno::EINVAL } else { errno::EAGAIN };
            return Ok(self.or_block(file, IN, false, result));
        }
        let other = usize::from(f.queue.first);
        if peer[0] != 0 {
            let new = &self.files[other];
            self.written_address(other, new.remote, &new.peer_name).put(peer, program);
        }
        // Without a free descriptor, the connection stays in the queue.
        let made = self.describe(other, flags, program);
        if made >= 0 {
            self.files[other].nonblocking = flags & NONBLOCK != 0;
            self.dequeue(file);
            self.release(other);
            self.wake_senders(file);
        }
        Ok(Step::Done(made))
    }

    /// Resets the connections that were not accepted.
    pub(crate) fn stop_listening(&mut self, file: usize) {
        while let Some(other) = self.dequeue(file) {
            let f = &mut self.files[other];
            f.options.linger = [1, 0];
            let peer = usize::from(f.end.peer);
            if f.is_unix() && peer != 0 {
                self.files[peer].end.error = errno::ECONNRESET as i32;
            }
            self.release(other);
        }
        self.wake_senders(file);
    }
}
