//! HTTP/2 and gRPC. A fault affects one stream, and the others of its connection go on.
//!
//! Headers are compressed against those before them. So from the first fault on, which drops or reorders some, all headers of
//! the connection are sent as literals.

mod fields;
pub(crate) mod frames;
mod window;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use crate::board::Hit;
use crate::outbox::{ACTING_LIMIT, CLIENT, Out, REPEAT_LIMIT, REPEATED_MAX, SERVER, slices};
use crate::protocols::Decoded;
use crate::session::Context;
use crate::{ErrorReply, Harm, Opaque, When};
use fields::{error_headers, extend_timeout, request};
use frames::{
    DATA, END_STREAM, Frame, HEAD, HEADERS, Headers, PREFACE, PUSH_PROMISE, RST_STREAM, SETTINGS,
    WINDOW_UPDATE, frame,
};

/// Reasons of `RST_STREAM`.
const NO_ERROR: u32 = 0;
const INTERNAL_ERROR: u32 = 2;
const CANCEL: u32 = 8;
/// The setting of a window of 1 GiB, so that the reply to a repetition needs no further grants.
const WIDE_STREAMS: [u8; 6] = [0, 4, 0x40, 0, 0, 0];
/// The most streams with a fault that are remembered. Frames can arrive for one long after its end.
const STREAMS_MAX: usize = 10_000;

/// A frame with its earliest time.
type Delayed = (Instant, Vec<u8>);

/// A stream that a fault has selected.
#[derive(Default)]
struct Stream {
    /// What is still to be done to it.
    hit: Option<Hit>,
    /// Whether each side has ended it.
    has_ended: [bool; 2],
    /// Whether squall has ended it, so that its frames are dropped.
    is_dead: bool,
    /// The delay of its request. A cancellation takes as long, or the server would have no time to act.
    lag: Option<Duration>,
    /// Its request on a connection of its own, if it is to be repeated.
    copy: Vec<u8>,
}

#[derive(Default)]
pub(crate) struct Multiplexed {
    has_preface: bool,
    tables: [loona_hpack::Decoder<'static>; 2],
    is_changed: bool,
    newest: u32,
    /// The streams that the client takes for open, and how many the server allows.
    open: BTreeSet<u32>,
    open_max: Option<u32>,
    /// Whether one side has ended while frames of it are delayed. squall then answers pings for it.
    pub stands_in: bool,
    streams: BTreeMap<u32, Stream>,
    /// The delayed frames for a side and a stream.
    delayed: BTreeMap<(usize, u32), VecDeque<Delayed>>,
    /// The server's `SETTINGS` must be the client's first frame, so those of squall wait here for it.
    early: Vec<u8>,
    has_settings: bool,
    /// The streams whose reply has lost its headers to an error, and when that follows at the latest.
    headless: BTreeMap<u32, Instant>,
    /// Those of what each side gets.
    windows: [window::Window; 2],
}

/// Whether these first bytes of a side are of HTTP/2. A server need not wait for the client.
pub(crate) fn begins(side: usize, bytes: &[u8]) -> bool {
    match side {
        CLIENT => bytes.starts_with(&PREFACE[..12]),
        _ => matches!(bytes, [0, 0, len, SETTINGS, 0, 0, 0, 0, 0, ..] if len % 6 == 0),
    }
}

impl Multiplexed {
    pub fn is_changed(&self) -> bool {
        self.is_changed
    }

    /// Handles a frame from a side, and returns its length.
    pub fn step(&mut self, side: usize, bytes: &[u8], context: &mut Context) -> Decoded<usize> {
        if side == CLIENT && !self.has_preface {
            self.has_preface = bytes.starts_with(PREFACE);
            if !self.has_preface {
                return if PREFACE.starts_with(bytes) { Ok(None) } else { Err(Opaque::Unknown) };
            }
            context.out[SERVER].write(PREFACE);
            return Ok(Some(PREFACE.len()));
        }
        let Some(first) = Frame::first(bytes) else { return Ok(None) };
        let (mut len, mut literal, mut is_interim) = (HEAD + first.payload.len(), None, false);
        if first.kind == RST_STREAM || side == SERVER && first.ends_stream() {
            self.open.remove(&first.stream);
        }
        self.open_max = first.streams_max().filter(|_| side == SERVER).or(self.open_max);
        first.acknowledgement().filter(|_| self.stands_in).inspect(|answer| context.out[side].write(answer));
        if first.kind == PUSH_PROMISE {
            return Err(Opaque::Uses("server push"));
        } else if let (WINDOW_UPDATE, 0, Ok(room)) = (first.kind, first.stream, first.payload.try_into()) {
            literal =
                self.windows[side].widen(u32::from_be_bytes(room), &mut context.out[side]).map(window::grant);
        } else if first.kind == HEADERS {
            let Some((block, all)) = first.block(bytes)? else { return Ok(None) };
            let mut headers = self.tables[side].decode(&block).map_err(|_| Opaque::Malformed)?;
            is_interim = headers.iter().any(|(name, value)| name == b":status" && value.starts_with(b"1"));
            if side == CLIENT && first.stream > self.newest {
                self.open(first, &mut headers, context);
            }
            (len, literal) =
                (all, self.is_changed.then(|| frames::headers(first.stream, &headers, first.ends_stream())));
        }
        let bytes = literal.as_deref().unwrap_or(&bytes[..len]);
        match self.streams.remove(&first.stream) {
            Some(mut stream) => {
                // A client may wait for `100 Continue` before it sends its body.
                match is_interim && !stream.is_dead {
                    true => self.send(1 - side, first.stream, bytes, context),
                    false => self.carry(&mut stream, side, first, bytes, context),
                }
                self.streams.insert(first.stream, stream);
            }
            None => self.write(1 - side, first.stream, bytes, context),
        }
        if side == SERVER && !std::mem::replace(&mut self.has_settings, true) {
            context.out[CLIENT].write(&std::mem::take(&mut self.early));
        }
        Ok(Some(len))
    }

    fn open(&mut self, first: Frame<'_>, headers: &mut Headers, context: &mut Context) {
        self.newest = first.stream;
        self.open.insert(first.stream);
        self.make_room(context);
        let Some(hit) = context.select(&request(headers)) else { return };
        self.is_changed = true;
        if self.streams.len() >= STREAMS_MAX {
            self.streams.pop_first();
        }
        if let Harm::Delay(When::Before, delay) = hit.harm {
            extend_timeout(headers, delay);
        }
        let copy = match hit.harm {
            Harm::Repeat => [
                PREFACE,
                &frame(SETTINGS, 0, 0, &WIDE_STREAMS),
                &window::grant(1 << 30),
                &frames::headers(1, headers, first.ends_stream()),
            ]
            .concat(),
            _ => Vec::new(),
        };
        self.streams.insert(first.stream, Stream { hit: Some(hit), copy, ..Stream::default() });
    }

    /// Ends the delay of requests that the client has given up, as far as the server would otherwise count too many streams.
    fn make_room(&mut self, context: &mut Context) {
        let Some(most) = self.open_max else { return };
        let abandoned = self.delayed.keys().filter(|(to, id)| *to == SERVER && !self.open.contains(id));
        let excess = abandoned.rev().skip((most as usize).saturating_sub(self.open.len()));
        Vec::from_iter(excess.copied()).into_iter().for_each(|(to, id)| self.resume(to, id, context));
    }

    /// Handles a frame of a selected stream. `bytes` are what the other side would get.
    fn carry(
        &mut self,
        stream: &mut Stream,
        side: usize,
        this: Frame<'_>,
        bytes: &[u8],
        context: &mut Context,
    ) {
        stream.has_ended[side] |= this.ends_stream();
        let content = this.content().filter(|_| this.kind == DATA).unwrap_or_default();
        let is_due = |hit: &mut Hit| match (&hit.harm, side) {
            _ if !matches!(this.kind, DATA | HEADERS) => false,
            (Harm::Error { has_acted, .. }, CLIENT) => !has_acted,
            // Streams must begin in order, so only a body can wait. Without one, the reply does.
            (Harm::Delay(When::Before, _), CLIENT) => this.kind == DATA,
            (_, CLIENT) => false,
            (Harm::Delay(When::Before | When::After, _), _) => true,
            (Harm::Error { .. }, _) => this.ends_stream(),
            // A server of gRPC may send its headers before it acts.
            _ => this.ends_stream() || !content.is_empty(),
        };
        // Once the server's headers were held back, the error must follow, unless the stream is reset.
        let is_abandoned = this.kind == RST_STREAM && self.headless.contains_key(&this.stream);
        stream.hit.take_if(|hit| {
            this.kind == RST_STREAM || !self.headless.contains_key(&this.stream) && !hit.is_live()
        });
        let mut passed = 0;
        if let Some(hit) = stream.hit.take_if(is_due) {
            passed = self.harm(hit, stream, (side, this), bytes, context);
        } else {
            let harm = stream.hit.as_ref().map(|hit| &hit.harm);
            let is_replaced =
                side == SERVER && this.kind <= HEADERS && matches!(harm, Some(Harm::Error { .. }));
            if side == CLIENT && this.kind == DATA && matches!(harm, Some(Harm::Repeat)) {
                stream.copy.extend(frame(DATA, this.ends_stream().into(), 1, content));
                stream.hit.take_if(|_| stream.copy.len() > REPEATED_MAX);
            }
            if is_replaced {
                self.headless.entry(this.stream).or_insert_with(|| Instant::now() + ACTING_LIMIT);
            }
            if !stream.is_dead && !is_replaced {
                stream.is_dead = is_abandoned;
                if let Some(lag) = stream.lag.filter(|_| side == CLIENT && this.kind == RST_STREAM) {
                    return self.delay(SERVER, this.stream, (Instant::now() + lag, bytes.to_vec()), context);
                }
                return self.send(1 - side, this.stream, bytes, context);
            }
        }
        // The receiver gives back the connection's window only for what it has got.
        if let (DATA, dropped @ 1..) = (this.kind, (this.payload.len() - passed) as u32) {
            self.send(side, 0, &window::grant(dropped), context);
            if self.headless.contains_key(&this.stream) && !stream.is_dead {
                self.send(side, 0, &frame(WINDOW_UPDATE, 0, this.stream, &dropped.to_be_bytes()), context);
            }
        }
    }

    /// Applies a fault at a frame from a side. Returns how much of its payload the other side gets.
    fn harm(
        &mut self,
        hit: Hit,
        stream: &mut Stream,
        (side, this): (usize, Frame<'_>),
        bytes: &[u8],
        context: &mut Context,
    ) -> usize {
        let (id, content) = (this.stream, this.content().filter(|_| this.kind == DATA).unwrap_or_default());
        let passed = match &hit.harm {
            Harm::Error { .. } => {
                self.fail(&hit, stream, id, context);
                return 0;
            }
            Harm::Repeat => {
                if stream.has_ended[CLIENT] {
                    context.repetitions.push((id, std::mem::take(&mut stream.copy), hit));
                    self.delay(CLIENT, id, (Instant::now() + REPEAT_LIMIT, bytes.to_vec()), context);
                } else {
                    self.send(CLIENT, id, bytes, context);
                }
                return this.payload.len();
            }
            Harm::Cut => {
                if content.len() > 1 {
                    self.send(CLIENT, id, &frame(DATA, 0, id, &content[..content.len() / 2]), context);
                }
                self.kill(stream, id, [Some(INTERNAL_ERROR), Some(CANCEL)], context);
                content.len() / 2
            }
            Harm::Delay(When::Body, delay) if !content.is_empty() => {
                let parts = slices(content, *delay).map(|(due, part)| (due, frame(DATA, 0, id, part)));
                let end = this.ends_stream().then(|| (Instant::now(), frame(DATA, END_STREAM, id, &[])));
                parts.chain(end).for_each(|part| self.delay(CLIENT, id, part, context));
                content.len()
            }
            Harm::Delay(_, delay) => {
                stream.lag = (side == CLIENT).then_some(*delay);
                self.delay(1 - side, id, (Instant::now() + *delay, bytes.to_vec()), context);
                this.payload.len()
            }
        };
        hit.confirm("");
        passed
    }

    /// Answers a stream with the error of its fault.
    fn fail(&mut self, hit: &Hit, stream: &mut Stream, id: u32, context: &mut Context) {
        let Harm::Error { error, has_acted, retry_after } = &hit.harm else { return };
        self.headless.remove(&id);
        if *error == ErrorReply::Reset {
            context.hang_up(Out::Reset);
            return hit.confirm(error);
        }
        let (headers, error) = error_headers(hit.kind.protocol, error, *has_acted, *retry_after);
        self.send(CLIENT, id, &frames::headers(id, &headers, true), context);
        self.kill(
            stream,
            id,
            [(!stream.has_ended[CLIENT]).then_some(NO_ERROR), has_acted.then_some(CANCEL)],
            context,
        );
        hit.confirm(error);
    }

    /// Ends a stream, and tells each side that has a reason here.
    fn kill(&mut self, stream: &mut Stream, id: u32, mut reasons: [Option<u32>; 2], context: &mut Context) {
        stream.is_dead = true;
        self.open.remove(&id);
        reasons[SERVER].take_if(|_| stream.has_ended == [true; 2]);
        for (side, reason) in reasons.into_iter().enumerate().filter_map(|(side, it)| Some((side, it?))) {
            self.send(side, id, &frame(RST_STREAM, 0, id, &reason.to_be_bytes()), context);
        }
    }

    /// Sends frames of a stream to a side, after those that are delayed.
    fn send(&mut self, to: usize, stream: u32, bytes: &[u8], context: &mut Context) {
        if self.delayed.contains_key(&(to, stream)) {
            self.delay(to, stream, (Instant::now(), bytes.to_vec()), context);
        } else if to == CLIENT && !self.has_settings {
            self.early.extend_from_slice(bytes);
        } else {
            self.write(to, stream, bytes, context);
        }
    }

    fn write(&mut self, to: usize, stream: u32, bytes: &[u8], context: &mut Context) {
        match stream {
            0 => context.out[to].write(bytes),
            _ => self.windows[to].write(bytes, &mut context.out[to]),
        }
    }

    fn delay(&mut self, to: usize, stream: u32, (due, bytes): Delayed, context: &mut Context) {
        self.send(1 - to, 0, &window::grant(window::cost(&bytes)), context);
        self.delayed.entry((to, stream)).or_default().push_back((due, bytes));
    }

    /// The time of the next delayed frame or error.
    pub fn due(&self) -> Option<Instant> {
        self.delayed
            .values()
            .filter_map(|queue| Some(queue.front()?.0))
            .chain(self.headless.values().copied())
            .min()
    }

    /// Sends the frames and errors that are delayed up to this time.
    pub fn release(&mut self, until: Instant, context: &mut Context) {
        self.delayed.retain(|(to, _), queue| {
            let count = queue.iter().take_while(|(due, _)| *due <= until).count();
            queue
                .drain(..count)
                .for_each(|(_, bytes)| self.windows[*to].write_delayed(&bytes, &mut context.out[*to]));
            !queue.is_empty()
        });
        while let Some((&id, _)) = self.headless.iter().find(|(_, due)| **due <= until) {
            self.headless.remove(&id);
            let Some(mut stream) = self.streams.remove(&id) else { continue };
            stream.hit.take().into_iter().for_each(|hit| self.fail(&hit, &mut stream, id, context));
            self.streams.insert(id, stream);
        }
    }

    /// Ends the delay of a stream's frames for a side.
    pub fn resume(&mut self, to: usize, stream: u32, context: &mut Context) {
        for (_, bytes) in self.delayed.remove(&(to, stream)).unwrap_or_default() {
            self.windows[to].write_delayed(&bytes, &mut context.out[to]);
        }
    }

    /// Whether frames for a side wait for their time, or for room.
    pub fn holds_for(&self, to: usize) -> bool {
        !self.windows[to].waiting.is_empty() || self.delayed.keys().any(|(side, _)| *side == to)
    }
}
