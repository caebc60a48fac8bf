//! One connection after its opening: recognizes the protocol, and passes on what cannot be decoded.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::board::Hit;
use crate::http2::{self, Multiplexed};
use crate::ordered::Ordered;
use crate::outbox::{ACTING_LIMIT, CLIENT, Out, Outbox, SERVER};
use crate::protocols::{self, Guess};
use crate::request::Request;
use crate::{Board, Ends, ErrorReply, Filter, Harm, Kind, Opaque, Pick, Rule, When};

/// How long the first bytes are held while they could be of a known protocol.
const PATIENCE: Duration = Duration::from_millis(100);
/// A connection of this age counts as kept for later requests.
const KEPT: Duration = Duration::from_secs(2);
/// The most bytes that are held of an incomplete message.
const HELD_MAX: usize = 32 << 20;

/// What the code of a protocol works with.
pub(crate) struct Context {
    board: Arc<Board>,
    ends: Ends,
    opened: Instant,
    pub out: [Outbox; 2],
    /// Whether a fault has ended the connection.
    pub is_over: bool,
    /// The requests of HTTP/2 that are to be repeated, each with its stream.
    pub repetitions: Vec<(u32, Vec<u8>, Hit)>,
    /// The kinds of its latest requests, if someone collects them.
    pub heard: Option<Vec<Kind>>,
}

impl Context {
    pub fn select(&mut self, request: &Request) -> Option<Hit> {
        self.heard.iter_mut().for_each(|kinds| kinds.push(request.kind.clone()));
        self.board.select(self.ends, request, self.opened.elapsed() > KEPT)
    }

    /// Ends the connection, for the client in this way.
    pub fn hang_up(&mut self, how: Out) {
        self.out[CLIENT].push(how);
        self.out[SERVER].push(Out::Close);
        self.is_over = true;
    }
}

enum State {
    /// With the time at which to give up.
    Guessing(Option<Instant>),
    Ordered(Ordered),
    Multiplexed(Box<Multiplexed>),
    Passing,
}

pub(crate) struct Session {
    pub context: Context,
    state: State,
    /// The beginning of each side's next message.
    held: [Vec<u8>; 2],
    /// A side that has ended while frames of it were delayed, and how.
    ending: Option<(usize, Out)>,
}

impl Session {
    pub fn new(board: Arc<Board>, ends: Ends) -> Session {
        let context = Context {
            board,
            ends,
            opened: Instant::now(),
            out: Default::default(),
            is_over: false,
            repetitions: Vec::new(),
            heard: None,
        };
        Session { context, state: State::Guessing(None), held: Default::default(), ending: None }
    }

    /// The server has sent the greeting of MySQL.
    pub fn expect_mysql(&mut self) {
        self.state = State::Ordered(Ordered::new(protocols::mysql()));
    }

    /// Takes bytes from a side.
    pub fn feed(&mut self, side: usize, bytes: &[u8]) {
        let (mut held, mut at, mut lost) = (std::mem::take(&mut self.held[side]), 0, None);
        held.extend_from_slice(bytes);
        while at < held.len() && lost.is_none() && !self.context.is_over {
            match self.step(side, &held[at..]) {
                Ok(Some(len)) => at += len,
                Ok(None) if held.len() - at > HELD_MAX => lost = Some(Opaque::Uses("a message above 32 MiB")),
                Ok(None) => break,
                Err(why) => lost = Some(why),
            }
        }
        held.drain(..if self.context.is_over { held.len() } else { at });
        self.held[side] = held;
        lost.into_iter().for_each(|why| self.pass(why));
        self.settle();
    }

    /// Passes on the end of a side once its frames have gone. It gets nothing meanwhile, which would draw a reset.
    fn settle(&mut self) {
        let Some((side, how)) = self.ending.take() else { return };
        match &self.state {
            State::Multiplexed(streams) if !self.context.is_over => {
                self.context.out[side] = Outbox::default();
                if streams.holds_for(1 - side) {
                    self.ending = Some((side, how));
                    return;
                }
                self.context.out[side].push(Out::Close);
                if side == CLIENT {
                    self.context.out[SERVER].push(Out::Wait(Instant::now() + ACTING_LIMIT));
                }
            }
            _ => {}
        }
        self.context.out[1 - side].push(how);
    }

    /// The repetition of a stream's request has been answered.
    pub fn resume(&mut self, stream: u32) {
        if let State::Multiplexed(streams) = &mut self.state {
            streams.resume(CLIENT, stream, &mut self.context);
        }
        self.settle();
    }

    /// Handles the beginning of `bytes`, and returns its length. `None` if more is needed.
    fn step(&mut self, side: usize, bytes: &[u8]) -> Result<Option<usize>, Opaque> {
        let context = &mut self.context;
        match &mut self.state {
            State::Ordered(ordered) if side == CLIENT => ordered.request(bytes, context),
            State::Ordered(ordered) => ordered.reply(bytes, context),
            State::Multiplexed(streams) => streams.step(side, bytes, context),
            State::Passing => {
                context.out[1 - side].write(bytes);
                Ok(Some(bytes.len()))
            }
            State::Guessing(due) => {
                self.state = match protocols::guess(bytes) {
                    _ if http2::begins(side, bytes) => State::Multiplexed(Box::default()),
                    Guess::Known(decoder) if side == CLIENT => State::Ordered(Ordered::new(decoder)),
                    Guess::TooShort if side == CLIENT => {
                        due.get_or_insert_with(|| Instant::now() + PATIENCE);
                        return Ok(None);
                    }
                    _ => return Err(Opaque::Unknown),
                };
                Ok(Some(0))
            }
        }
    }

    /// Stops decoding.
    pub fn pass(&mut self, why: Opaque) {
        self.context.board.note_opaque(self.context.ends, why);
        let is_changed = match std::mem::replace(&mut self.state, State::Passing) {
            State::Ordered(ordered) => ordered.is_changed(),
            State::Multiplexed(streams) => streams.is_changed(),
            State::Guessing(_) | State::Passing => false,
        };
        // In the middle of a fault, the two sides no longer agree on what was said.
        if is_changed {
            self.context.hang_up(Out::Reset);
        }
        [CLIENT, SERVER].into_iter().for_each(|side| self.feed(side, &[]));
    }

    /// A side has ended, which the other learns in this way.
    pub fn end(&mut self, side: usize, how: Out) {
        let other = self.ending.take();
        match &mut self.state {
            State::Multiplexed(streams) if other.is_none() && streams.holds_for(1 - side) => {
                (self.ending, streams.stands_in) = (Some((side, how)), true);
                return self.settle();
            }
            State::Ordered(ordered) if side == SERVER => ordered.take_leave(&mut self.context),
            State::Ordered(ordered) => ordered.delay_end(&mut self.context),
            _ => {}
        }
        other.into_iter().for_each(|(_, how)| self.context.out[side].push(how));
        let out = &mut self.context.out[1 - side];
        if !self.context.is_over {
            out.write(&std::mem::take(&mut self.held[side]));
        }
        out.push(how);
    }

    /// When to call [`Session::wake`], and whether healing brings that forward.
    pub fn due(&self) -> Option<(Instant, bool)> {
        match &self.state {
            State::Guessing(due) => due.map(|due| (due, false)),
            State::Ordered(ordered) => ordered.due().map(|due| (due, true)),
            State::Multiplexed(streams) if !self.context.is_over => streams.due().map(|due| (due, true)),
            _ => None,
        }
    }

    /// The time that was `due` has come.
    pub fn wake(&mut self, due: Instant) {
        match &mut self.state {
            State::Multiplexed(streams) => streams.release(due, &mut self.context),
            State::Ordered(ordered) => ordered.take_leave(&mut self.context),
            _ => self.pass(Opaque::Unknown),
        }
        self.settle();
    }

    /// Removes the bytes that wait for a side.
    pub fn take_bytes(&mut self, side: usize) -> Vec<u8> {
        let queue = std::mem::take(&mut self.context.out[side]).queue;
        queue
            .into_iter()
            .flat_map(|out| if let Out::Bytes(bytes) = out { bytes } else { Vec::new() })
            .collect()
    }
}

/// For fuzzing: plays a conversation without a fault and with each kind. Its turns begin with the client's, and are separated by
/// `~`.
///
/// # Panics
///
/// If a byte changes without a fault.
pub fn exercise(conversation: &[u8]) {
    let error = |has_acted| Harm::Error { error: ErrorReply::Usual, has_acted, retry_after: Some(1) };
    let delays = [When::Before, When::After, When::Body].map(|when| Harm::Delay(when, PATIENCE));
    let harms = [error(false), error(true), Harm::Cut, Harm::Repeat].into_iter().chain(delays);
    for harm in harms.map(Some).chain([None]) {
        let (board, is_calm) = (Arc::<Board>::default(), harm.is_none());
        if let Some(harm) = harm {
            let (links, seed) = ([(None, 0)].into(), conversation.len() as u64);
            board.add(
                0,
                "",
                Rule { links, port: None, filter: Filter::default(), pick: Pick::Share(0.5), seed, harm },
            );
        }
        let (mut session, mut sent) =
            (Session::new(board, Ends { from: None, to: 0, port: 1 }), [vec![], vec![]]);
        // A client of MySQL begins with the packet number 1.
        if conversation.get(3) == Some(&1) {
            session.expect_mysql();
        }
        for (turn, bytes) in conversation.split(|byte| *byte == b'~').enumerate() {
            sent[turn % 2].extend_from_slice(bytes);
            session.feed(turn % 2, bytes);
        }
        for side in [CLIENT, SERVER] {
            session.end(side, Out::Close);
            assert!(
                !is_calm || session.take_bytes(1 - side) == sent[side],
                "bytes have changed without a fault"
            );
        }
    }
}
