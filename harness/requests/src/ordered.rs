//! Faults on a connection whose replies come in the order of their requests.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::board::Hit;
use crate::outbox::{ACTING_LIMIT, CLIENT, Out, REPEATED_MAX, SERVER, slices};
use crate::protocols::{Decoder, Part, Piece, Refusal};
use crate::session::Context;
use crate::{ErrorReply, Harm, Opaque, When};

/// More bytes than follow the last row of a result.
const CUT_OFF: usize = 24;

/// A request whose reply has not ended.
#[derive(Default)]
struct Pending {
    /// What is still to be done to it.
    hit: Option<Hit>,
    /// A reply that the server knows nothing of, and whether the connection ends with it.
    answer: Option<(Vec<u8>, bool)>,
    is_refused: bool,
    /// Its delay on the way to the server.
    lag: Option<Duration>,
    /// Whether the client has sent all of it.
    is_whole: bool,
    /// Its bytes, if it is to be repeated.
    copy: Vec<u8>,
}

pub(crate) struct Ordered {
    decoder: Box<dyn Decoder>,
    pending: VecDeque<Pending>,
    /// What the client gets in place of the current reply, and when at the latest. No bytes mean a reset.
    farewell: Option<(Instant, Vec<u8>)>,
}

impl Ordered {
    pub fn new(decoder: Box<dyn Decoder>) -> Ordered {
        Ordered { decoder, pending: VecDeque::new(), farewell: None }
    }

    /// Whether the server has got something else than a request that is still open.
    pub fn is_changed(&self) -> bool {
        self.farewell.is_some() || self.pending.iter().any(|it| it.is_refused)
    }

    /// The client leaves. That reaches the server as late as its open requests, which the server might otherwise cancel at once.
    pub fn delay_end(&self, context: &mut Context) {
        if let Some(lag) = self.pending.iter().filter_map(|it| it.lag).max() {
            context.out[SERVER].push(Out::Wait(Instant::now() + lag));
        }
    }

    /// When to call [`Ordered::take_leave`].
    pub fn due(&self) -> Option<Instant> {
        self.farewell.as_ref().map(|(due, _)| *due)
    }

    /// Ends the connection if an error is waiting.
    pub fn take_leave(&mut self, context: &mut Context) {
        if let Some((_, bytes)) = self.farewell.take().filter(|_| !context.is_over) {
            context.out[CLIENT].write(&bytes);
            context.hang_up(if bytes.is_empty() { Out::Reset } else { Out::Close });
        }
    }

    /// Handles a piece from the client, and returns its length.
    pub fn request(&mut self, bytes: &[u8], context: &mut Context) -> Result<Option<usize>, Opaque> {
        // A server reads nothing after the request at which it closes the connection.
        if self.pending.back().is_some_and(|last| matches!(last.answer, Some((_, true)))) {
            return Ok(Some(bytes.len()));
        }
        let Some((mut piece, request)) = self.decoder.request(bytes)? else { return Ok(None) };
        if let Some(request) = request {
            let pending = context.select(&request).map(|hit| self.begin(hit, &mut piece, context));
            self.pending.push_back(pending.unwrap_or_default());
        }
        let mut bytes = piece.bytes(bytes);
        // A server may answer before the end of a request, which is then no longer pending.
        if let Some(last) = self.pending.back_mut().filter(|_| piece.part != Part::Aside) {
            last.is_whole = piece.is_last;
            if last.answer.is_some() {
                bytes = &[];
            } else if last.hit.as_ref().is_some_and(|hit| matches!(hit.harm, Harm::Repeat)) {
                last.copy.extend_from_slice(bytes);
                last.hit.take_if(|_| last.copy.len() > REPEATED_MAX);
            }
        }
        if !context.is_over {
            context.out[SERVER].write(bytes);
        }
        self.answer(context);
        Ok(Some(piece.len))
    }

    /// Does what comes before the server has a request, of which `piece` is the first.
    fn begin(&mut self, hit: Hit, piece: &mut Piece, context: &mut Context) -> Pending {
        let mut pending = Pending::default();
        match &hit.harm {
            Harm::Error { error: ErrorReply::Reset, has_acted: false, .. } => {
                context.hang_up(Out::Reset);
                hit.confirm(ErrorReply::Reset);
            }
            Harm::Error { error, has_acted: false, retry_after } => {
                let (refusal, error) = self.decoder.refuse(&hit.kind, error, *retry_after);
                match refusal {
                    Refusal::Answer(bytes, closes) => {
                        pending.answer = Some((bytes, closes));
                        if let Some(flush) = self.decoder.flush().filter(|_| closes) {
                            context.out[SERVER].write(&flush);
                            context.out[SERVER].push(Out::Close);
                        }
                    }
                    Refusal::Instead(bytes) => piece.edit = Some(bytes),
                }
                pending.is_refused = true;
                hit.confirm(error);
            }
            Harm::Delay(When::Before, delay) => {
                pending.lag = Some(*delay);
                context.out[SERVER].push(Out::Wait(Instant::now() + *delay));
                hit.confirm("");
            }
            _ => pending.hit = Some(hit),
        }
        pending
    }

    /// Sends the answers whose turn it is.
    fn answer(&mut self, context: &mut Context) {
        while let Some(first) = self.pending.front_mut().filter(|_| !context.is_over)
            && let Some((bytes, closes)) = first.answer.take_if(|(_, closes)| first.is_whole || *closes)
        {
            self.pending.pop_front();
            context.out[CLIENT].write(&bytes);
            if closes {
                context.hang_up(Out::Close);
            }
        }
    }

    /// Handles a piece from the server, and returns its length.
    pub fn reply(&mut self, bytes: &[u8], context: &mut Context) -> Result<Option<usize>, Opaque> {
        let Some(piece) = self.decoder.reply(bytes)? else { return Ok(None) };
        let (arrived, bytes, is_alone) = (bytes, piece.bytes(bytes), self.pending.len() == 1);
        let is_due = |hit: &mut Hit| {
            let is_about_body = matches!(hit.harm, Harm::Cut | Harm::Delay(When::Body, _));
            !bytes.is_empty() && (!is_about_body || piece.part != Part::Framing || piece.is_last)
        };
        let first = self.pending.front_mut().filter(|_| piece.part != Part::Aside);
        match first.and_then(|it| it.hit.take_if(is_due)).filter(Hit::is_live) {
            // The first piece of a result has no rows yet, and a cut among them is the one that programs overlook.
            Some(hit @ Hit { harm: Harm::Cut, .. }) if is_alone && !hit.kind.protocol.has_routes() => {
                context.out[CLIENT].write(&arrived[..arrived.len() - CUT_OFF.min(arrived.len().div_ceil(2))]);
                context.hang_up(Out::Close);
                hit.confirm("");
            }
            Some(hit) => self.harm_reply(hit, piece.part, bytes, context),
            None if self.farewell.is_some() => {}
            None => context.out[CLIENT].write(bytes),
        }
        if piece.is_last {
            self.take_leave(context);
            self.pending.pop_front();
            self.answer(context);
        }
        Ok(Some(piece.len))
    }

    fn harm_reply(&mut self, hit: Hit, part: Part, bytes: &[u8], context: &mut Context) {
        let out = &mut context.out[CLIENT];
        match &hit.harm {
            Harm::Error { error, retry_after, .. } => {
                let farewell =
                    self.decoder.farewell(error, *retry_after).filter(|_| *error != ErrorReply::Reset);
                let (bytes, error) = farewell.unwrap_or((Vec::new(), ErrorReply::Reset));
                self.farewell = Some((Instant::now() + ACTING_LIMIT, bytes));
                return hit.confirm(error);
            }
            Harm::Repeat => {
                if let Some(first) = self.pending.front_mut().filter(|it| it.is_whole) {
                    out.push(Out::Repeat(std::mem::take(&mut first.copy), hit));
                }
                return out.write(bytes);
            }
            Harm::Delay(When::Body, delay) => slices(bytes, *delay).for_each(|(due, slice)| {
                out.push(Out::Wait(due));
                out.write(slice);
            }),
            Harm::Delay(_, delay) => {
                out.push(Out::Wait(Instant::now() + *delay));
                out.write(bytes);
            }
            Harm::Cut => {
                out.write(if part == Part::Framing { &[] } else { &bytes[..bytes.len() / 2] });
                // No client could tell an orderly close from the end of such a body.
                context.hang_up(if part == Part::UntilClose { Out::Reset } else { Out::Close });
            }
        }
        hit.confirm("");
    }
}
