//! `read`, `write`, `send`, `recv` and their variants: their arguments, and when they block or raise SIGPIPE.

use super::{Control, Family, Reception};
use crate::file::Kind;
use crate::file::ready::{IN, OUT};
use crate::sockaddr::Written;
use crate::stream::{Buffers, PARTS_MAX, Span};
use crate::{Call, Kernel, Program, Step, errno, numbers as nr};

/// The `MSG_` flags.
pub(crate) mod flag {
    pub const OOB: u32 = 1;
    pub const PEEK: u32 = 2;
    pub const CTRUNC: u32 = 8;
    pub const TRUNC: u32 = 0x20;
    pub const DONTWAIT: u32 = 0x40;
    pub const WAITALL: u32 = 0x100;
    pub const ERRQUEUE: u32 = 0x2000;
    pub const NOSIGNAL: u32 = 0x4000;
    pub const MORE: u32 = 0x8000;
    pub const WAITFORONE: u32 = 0x1_0000;
    pub const FASTOPEN: u32 = 0x2000_0000;
    pub const CMSG_CLOEXEC: u32 = 0x4000_0000;
}

const SIGPIPE: u64 = 13;
/// The size of a `mmsghdr`, and the offset of its length.
const MESSAGE: u64 = 64;
const MESSAGE_LEN: u64 = 56;

/// A `msghdr`.
struct Header {
    name: [u64; 2],
    span: Span,
    control: [u64; 2],
}

impl Header {
    fn read<P: Program>(at: u64, program: &mut P) -> Result<Header, i64> {
        let [name, name_len, parts, count, control, control_len] =
            [0, 8, 16, 24, 32, 40].map(|n| program.u64(at + n));
        if count > PARTS_MAX {
            return Err(errno::EMSGSIZE);
        }
        let span = Span::whole(Buffers::List(parts, count), program)?;
        Ok(Header { name: [name, u64::from(name_len as u32)], span, control: [control, control_len] })
    }
}

impl Kernel {
    /// `read` and `readv`.
    pub(crate) fn read_file<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        dont_wait: bool,
        program: &mut P,
    ) -> Result<Step, i64> {
        let span = Span::whole(buffers, program)?;
        let result = match self.files[file].kind {
            Kind::PipeEnd => self.read_pipe(file, span, program),
            _ if span.is_empty_list() => 0,
            Kind::Event | Kind::Timer | Kind::Random => self.read_value(file, span, program),
            Kind::Signals => self.read_signals(file, buffers, program),
            Kind::Inotify => self.read_inotify(file, span, program),
            Kind::Epoll | Kind::Process => errno::EINVAL,
            _ if span.len == 0 => 0,
            _ => {
                let reception = &mut Reception::plain(u32::from(dont_wait) * flag::DONTWAIT);
                return Ok(self.receive_span(file, span, reception, program));
            }
        };
        Ok(self.or_block(file, IN, dont_wait, result))
    }

    /// `write` and `writev`.
    pub(crate) fn write_file<P: Program>(
        &mut self,
        file: usize,
        buffers: Buffers,
        dont_wait: bool,
        program: &mut P,
    ) -> Result<Step, i64> {
        let span = Span::whole(buffers, program)?;
        let result = match self.files[file].kind {
            Kind::PipeEnd => {
                // Unlike a socket, a pipe raises SIGPIPE even after a partial write.
                let mut broken = false;
                let step = self.transfer(file, OUT, dont_wait, span.len, |k, done| {
                    let result = k.write_pipe(file, span.after(done), program);
                    broken = result == errno::EPIPE;
                    result
                });
                return Ok(self.or_broken_pipe(step, broken, program));
            }
            _ if span.is_empty_list() => 0,
            Kind::Event => self.write_event(file, span, program),
            Kind::Random => span.len as i64,
            Kind::Inotify => errno::EBADF,
            Kind::Timer | Kind::Signals | Kind::Epoll | Kind::Process => errno::EINVAL,
            _ => {
                let flags = u32::from(dont_wait) * flag::DONTWAIT;
                return self.send_span(file, span, None, &Control::NONE, flags, program);
            }
        };
        Ok(self.or_block(file, OUT, dont_wait, result))
    }

    /// Raises SIGPIPE if `broken`. Returns `step` unless that ends the process.
    pub(crate) fn or_broken_pipe<P: Program>(&mut self, step: Step, broken: bool, program: &mut P) -> Step {
        let thread = self.me().id;
        match broken.then(|| self.kill(self.process(), SIGPIPE, Some(self.current as usize), program)) {
            Some(ended @ Step::Exit(_)) => {
                self.watch.broken_pipe = thread;
                ended
            }
            _ => step,
        }
    }

    /// The calls that send and receive on sockets.
    pub(super) fn on_messages<P: Program>(
        &mut self,
        file: usize,
        call: &Call,
        program: &mut P,
    ) -> Result<Step, i64> {
        let [_, a, b, c, d, e] = call.args;
        match call.number {
            nr::SENDTO => {
                let span = Span::whole(Buffers::One(a, b), program)?;
                self.send_span(file, span, (d != 0).then_some([d, e]), &Control::NONE, c as u32, program)
            }
            nr::SENDMSG => self.send_message(file, a, b as u32, program),
            nr::RECVFROM => {
                let (span, reception) =
                    (Span::whole(Buffers::One(a, b), program)?, &mut Reception::plain(c as u32));
                let step = self.receive_span(file, span, reception, program);
                if matches!(step, Step::Done(0..)) && d != 0 {
                    self.sender_address(file, reception).put([d, e], program);
                }
                Ok(step)
            }
            nr::RECVMSG => self.receive_message(file, a, b as u32, program),
            _ => self.several_messages(file, call, program),
        }
    }

    /// `sendmmsg` and `recvmmsg`.
    fn several_messages<P: Program>(
        &mut self,
        file: usize,
        call: &Call,
        program: &mut P,
    ) -> Result<Step, i64> {
        let [_, messages, count, flags, timeout, _] = call.args;
        let (count, flags) = (u64::from(count as u32).min(PARTS_MAX) as usize, flags as u32);
        let sends = call.number == nr::SENDMMSG;
        if self.files[file].kind != Kind::Datagram && !self.files[file].packets {
            return Err(self.unsupported(call.number, "on a stream socket"));
        }
        if !sends && timeout != 0 && flags & (flag::DONTWAIT | flag::WAITFORONE) == 0 && count > 1 {
            return Err(self.unsupported(call.number, "a timeout without MSG_WAITFORONE"));
        }
        let events = if sends { OUT } else { IN };
        Ok(self.transfer(file, events, flags & flag::DONTWAIT != 0, count, |k, done| {
            if done == count || (done > 0 && k.files[file].end.error != 0) {
                return 0;
            }
            let (at, flags) = (messages + done as u64 * MESSAGE, flags | flag::DONTWAIT);
            let step = match sends {
                true => k.send_message(file, at, flags, program),
                false => k.receive_message(file, at, flags, program),
            };
            match step.unwrap_or_else(Step::Done) {
                Step::Done(errno::EAGAIN) if done > 0 && flags & flag::WAITFORONE != 0 => 0,
                Step::Done(len @ 0..) => {
                    program.put_u32(at + MESSAGE_LEN, &[len as u32]);
                    1
                }
                Step::Done(error) => error,
                _ => errno::EAGAIN,
            }
        }))
    }

    fn send_message<P: Program>(
        &mut self,
        file: usize,
        at: u64,
        flags: u32,
        program: &mut P,
    ) -> Result<Step, i64> {
        let Header { name, span, control } = Header::read(at, program)?;
        let to = Some(name).filter(|name| !name.contains(&0));
        if control[1] == 0
            || self.progress() > 0 && self.files[file].kind == Kind::Stream && !self.files[file].packets
        {
            return self.send_span(file, span, to, &Control::NONE, flags, program);
        }
        let control = self.read_control(file, control, program)?;
        self.send_span(file, span, to, &control, flags, program)
    }

    fn receive_message<P: Program>(
        &mut self,
        file: usize,
        at: u64,
        flags: u32,
        program: &mut P,
    ) -> Result<Step, i64> {
        let Header { name, span, control } = Header::read(at, program)?;
        let reception = &mut Reception::new(flags, control);
        let step = self.receive_span(file, span, reception, program);
        if matches!(step, Step::Done(0..)) {
            if name[0] != 0 {
                self.sender_address(file, reception).put([name[0], at + 8], program);
            }
            program.put_u64(at + 40, &[reception.used]);
            program.put_u32(at + 48, &[reception.reported | flags & flag::CMSG_CLOEXEC]);
        }
        Ok(step)
    }

    /// The address that `recvfrom` reports. It is empty for TCP and for a Unix socket without a name.
    fn sender_address(&self, file: usize, reception: &Reception) -> Written {
        let f = &self.files[file];
        match (f.kind, &reception.sender) {
            (Kind::Stream, _) if f.is_unix() && !f.peer_name.is_empty() && reception.got => {
                self.written_address(file, f.remote, &f.peer_name)
            }
            (Kind::Datagram, Some((address, name))) if !f.is_unix() || !name.is_empty() => {
                self.written_address(file, *address, name)
            }
            _ => Written::EMPTY,
        }
    }

    fn send_span<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        to: Option<[u64; 2]>,
        control: &Control,
        flags: u32,
        program: &mut P,
    ) -> Result<Step, i64> {
        let f = &self.files[file];
        let (bytes, dont_wait) = (f.kind != Kind::Datagram && !f.packets, flags & flag::DONTWAIT != 0);
        if flags & flag::OOB != 0 {
            return Err(if bytes { self.unsupported(nr::SENDTO, "MSG_OOB") } else { errno::EOPNOTSUPP });
        }
        if flags & flag::FASTOPEN != 0 && bytes && !f.is_unix() {
            return Err(self.harmless(nr::SENDTO, "MSG_FASTOPEN"));
        }
        if flags & flag::MORE != 0 && !bytes && !f.is_unix() {
            return Err(self.unsupported(nr::SENDTO, "MSG_MORE on UDP"));
        }
        if !bytes {
            let result = self.send_once(file, span, to, control, program);
            return Ok(self.or_block(file, OUT, dont_wait, result));
        }
        let step = self.transfer(file, OUT, dont_wait, span.len, |k, done| {
            k.send_once(file, span.after(done), to, control, program)
        });
        Ok(self.or_broken_pipe(
            step,
            step == Step::Done(errno::EPIPE) && flags & flag::NOSIGNAL == 0,
            program,
        ))
    }

    /// Sends on any socket without blocking.
    pub(crate) fn send_once<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        to: Option<[u64; 2]>,
        control: &Control,
        program: &mut P,
    ) -> i64 {
        let f = &mut self.files[file];
        let result = match (f.kind, f.family) {
            (Kind::Datagram, Family::Unix) => self.send_unix_datagram(file, span, to, control, program),
            (Kind::Datagram, Family::Netlink) => Ok(self.ask_netlink(file, span, program)),
            (Kind::Datagram, _) => self.send_udp(file, span, to, control, program),
            (Kind::Stream, _) if f.packets => self.send_unix_datagram(file, span, None, control, program),
            (Kind::Stream, Family::Unix) if to.is_some() => Err(errno::EISCONN),
            (Kind::Stream, _) => Ok(self.send(file, span, control, program)),
            (Kind::Connecting, _) => Err(errno::EAGAIN),
            (_, Family::Unix) => {
                Err(if to.is_some() && !f.packets { errno::EOPNOTSUPP } else { errno::ENOTCONN })
            }
            _ => Err(f.end.take_error().unwrap_or(errno::EPIPE)),
        };
        result.unwrap_or_else(|error| error)
    }

    fn receive_span<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        reception: &mut Reception,
        program: &mut P,
    ) -> Step {
        let (f, flags) = (&self.files[file], reception.flags);
        let (bytes, dont_wait) = (f.kind != Kind::Datagram && !f.packets, flags & flag::DONTWAIT != 0);
        if flags & flag::ERRQUEUE != 0 && !f.is_unix() {
            return Step::Done(errno::EAGAIN);
        }
        if flags & flag::OOB != 0 && (bytes || f.is_unix()) {
            return Step::Done(if bytes { errno::EINVAL } else { errno::EOPNOTSUPP });
        }
        if !bytes {
            let result = self.receive_once(file, span, reception, program);
            return self.or_block(file, IN, dont_wait, result);
        }
        let wanted = if flags & flag::WAITALL != 0 { span.len } else { self.low_water(file).min(span.len) };
        if flags & flag::PEEK == 0 {
            return self.transfer(file, IN, dont_wait, wanted, |k, done| match reception.had_rights {
                true => 0,
                false => k.receive_once(file, span.after(done), reception, program),
            });
        }
        // Peeking makes no progress, so TCP waits until everything is there.
        let short = !f.is_unix() && !f.end.finished && (1..wanted).contains(&f.end.unread());
        if short && self.or_block(file, IN, dont_wait, errno::EAGAIN) == Step::Wait {
            return Step::Wait;
        }
        let result = self.receive_once(file, span, reception, program);
        self.or_block(file, IN, dont_wait, result)
    }

    /// Receives on any socket without blocking.
    pub(crate) fn receive_once<P: Program>(
        &mut self,
        file: usize,
        span: Span,
        reception: &mut Reception,
        program: &mut P,
    ) -> i64 {
        let f = &mut self.files[file];
        let result = match f.kind {
            Kind::Datagram => self.receive_datagram(file, span, reception, program),
            Kind::Stream if f.packets => self.receive_datagram(file, span, reception, program),
            Kind::Stream => self.receive(file, span, reception, program),
            Kind::Connecting => errno::EAGAIN,
            _ if f.is_unix() && !f.packets => errno::EINVAL,
            Kind::Socket if f.end.finished && !f.is_unix() => f.end.take_error().unwrap_or(0),
            _ => f.end.take_error().unwrap_or(errno::ENOTCONN),
        };
        reception.got |= result > 0;
        result
    }
}
