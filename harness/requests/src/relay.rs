//! Moves the bytes between the two halves of a connection and its session.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::outbox::{CLIENT, Out, REPEAT_LIMIT, SERVER};
use crate::repetition::repeat;
use crate::session::Session;
use crate::tls::{self, Connector, Failure};
use crate::{Board, Ends, KeyFiles, Opaque, opening};

/// A side is not read while so much waits for the other, so that a slow reader slows its writer.
const WAITING_MAX: usize = 128 << 10;
const READ_MAX: usize = 32 << 10;
/// A reset would discard the bytes before it, which their sender takes for delivered. It waits until none has arrived for this long.
const DRAIN_LIMIT: Duration = Duration::from_secs(3);
const DRAIN_POLL: Duration = Duration::from_millis(5);

pub(crate) type Task<T> = Pin<Box<dyn Future<Output = T> + Send>>;
/// Opens another connection to the server.
pub type Dial = Box<dyn Fn() -> Task<io::Result<TcpStream>> + Send + Sync>;

/// What a connection needs beside its sockets.
pub struct Surroundings {
    pub board: Arc<Board>,
    pub ends: Ends,
    /// Those of the client and of the server.
    pub keys: [Option<KeyFiles>; 2],
    pub dial: Dial,
    /// Counts the bytes of a socket that are still on their way.
    pub unacknowledged: fn(&TcpStream) -> usize,
}

impl std::fmt::Debug for Surroundings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Surroundings").field("ends", &self.ends).finish_non_exhaustive()
    }
}

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {
    fn tcp(&mut self) -> &mut TcpStream;
}

impl Stream for TcpStream {
    fn tcp(&mut self) -> &mut TcpStream {
        self
    }
}

impl Stream for tokio_rustls::TlsStream<TcpStream> {
    fn tcp(&mut self) -> &mut TcpStream {
        self.get_mut().0
    }
}

pub(crate) fn encrypted(stream: impl Into<tokio_rustls::TlsStream<TcpStream>>) -> Box<dyn Stream> {
    Box::new(stream.into())
}

struct Side {
    stream: Box<dyn Stream>,
    /// Whether it sends no more, and whether it is sent no more.
    has_ended: bool,
    is_closed: bool,
    /// Whether a write to it has failed.
    is_gone: bool,
    /// What its next bytes wait for.
    waiting: Option<Task<()>>,
    /// The bytes that a reset waits for, and since when they are so many.
    draining: Option<(usize, Instant)>,
}

impl Side {
    /// Whether a reset must still wait for this many bytes.
    fn is_draining(&mut self, left: usize) -> bool {
        self.draining.take_if(|(before, _)| left < *before);
        left > 0
            && !self.is_gone
            && self.draining.get_or_insert_with(|| (left, Instant::now())).1.elapsed() < DRAIN_LIMIT
    }
}

struct Relay {
    sides: [Side; 2],
    session: Session,
    around: Surroundings,
    connector: Option<Connector>,
    timer: Option<(Instant, Task<()>)>,
    /// The repetitions that streams of HTTP/2 wait for. Each returns its stream.
    repetitions: JoinSet<u32>,
    buffer: Vec<u8>,
}

/// Serves a connection to its end. It is boxed so that it is compiled here, and not in the caller's crate.
pub fn relay(client: TcpStream, server: TcpStream, around: Surroundings) -> Task<()> {
    Box::pin(async move {
        if let Some(mut relay) = Relay::open(client, server, around).await {
            std::future::poll_fn(|cx| relay.poll(cx)).await;
        }
    })
}

impl Relay {
    async fn open(mut client: TcpStream, mut server: TcpStream, around: Surroundings) -> Option<Relay> {
        let opened = async {
            client.set_nodelay(true).and(server.set_nodelay(true))?;
            opening::open(&mut client, &mut server).await
        };
        let Ok(opening) = opened.await else {
            let _ = (client.set_zero_linger(), server.set_zero_linger());
            return None;
        };
        let mut session = Session::new(around.board.clone(), around.ends);
        if opening.is_mysql {
            session.expect_mysql();
        }
        let (streams, connector): ([Box<dyn Stream>; 2], _) = match &around.keys {
            [of_client, Some(of_server)] if opening.is_tls => {
                match tls::intercept(
                    (client, of_client.as_ref()),
                    (server, of_server),
                    &around.board.identities,
                )
                .await
                {
                    Ok((client, server, connector)) => {
                        if of_client.is_some() {
                            around.board.note_caller(around.ends, connector.is_mutual());
                        }
                        ([encrypted(client), encrypted(server)], Some(connector))
                    }
                    Err(Failure::Ended) => return None,
                    Err(Failure::Ours(why)) => {
                        around.board.note_trouble(around.ends, why);
                        return None;
                    }
                }
            }
            _ => ([Box::new(client), Box::new(server)], None),
        };
        if opening.is_tls && connector.is_none() {
            session.pass(Opaque::Encrypted);
        }
        let sides = streams.map(|stream| Side {
            stream,
            has_ended: false,
            is_closed: false,
            is_gone: false,
            waiting: None,
            draining: None,
        });
        Some(Relay {
            sides,
            session,
            around,
            connector,
            timer: None,
            repetitions: JoinSet::new(),
            buffer: vec![0; READ_MAX],
        })
    }

    fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            let mut has_moved = self.poll_timer(cx).is_ready() | self.poll_repetitions(cx).is_ready();
            for side in [CLIENT, SERVER] {
                has_moved |= self.poll_read(side, cx).is_ready();
                match self.poll_write(1 - side, cx) {
                    Poll::Ready(Ok(false)) => return Poll::Ready(()),
                    Poll::Ready(Ok(true)) => has_moved = true,
                    Poll::Ready(Err(_)) => has_moved |= self.lose(1 - side),
                    Poll::Pending => {}
                }
            }
            // After a fault has ended the connection, the server may go on sending for ever.
            let is_quiet = self.sides[CLIENT].has_ended
                && (self.sides[SERVER].has_ended || self.session.context.is_over);
            if is_quiet && self.sides.iter().all(|side| side.is_closed) {
                return Poll::Ready(());
            } else if !has_moved {
                return Poll::Pending;
            }
        }
    }

    /// A write to a side has failed. What it has sent before is still read. Returns whether that is news.
    fn lose(&mut self, at: usize) -> bool {
        let side = &mut self.sides[at];
        if side.has_ended {
            self.session.context.out[1 - at].push(Out::Reset);
        }
        side.is_closed = true;
        !std::mem::replace(&mut side.is_gone, true)
    }

    fn poll_timer(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some((due, is_of_fault)) = self.session.due() else { return Poll::Pending };
        self.timer.take_if(|(set, _)| *set != due);
        let (_, timer) = self.timer.get_or_insert_with(|| match is_of_fault {
            true => (due, Box::pin(self.around.board.clone().wait(due))),
            false => (due, Box::pin(tokio::time::sleep_until(due.into()))),
        });
        ready!(timer.as_mut().poll(cx));
        self.timer = None;
        self.session.wake(due);
        Poll::Ready(())
    }

    fn poll_repetitions(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        for (stream, request, hit) in self.session.context.repetitions.drain(..) {
            // It goes on if this connection ends.
            let task = tokio::spawn(repeat((self.around.dial)(), self.connector.clone(), request, hit));
            self.repetitions.spawn(async move {
                task.await.ok();
                stream
            });
        }
        let Some(Ok(stream)) = ready!(self.repetitions.poll_join_next(cx)) else { return Poll::Pending };
        self.session.resume(stream);
        Poll::Ready(())
    }

    fn poll_read(&mut self, at: usize, cx: &mut Context<'_>) -> Poll<()> {
        let (side, mut buffer) = (&mut self.sides[at], ReadBuf::new(&mut self.buffer));
        if side.has_ended || self.session.context.out[1 - at].len > WAITING_MAX {
            return Poll::Pending;
        }
        let end = match ready!(Pin::new(&mut side.stream).poll_read(cx, &mut buffer)) {
            Ok(()) if !buffer.filled().is_empty() => {
                self.session.feed(at, buffer.filled());
                return Poll::Ready(());
            }
            Ok(()) if !side.is_gone => Out::Close,
            Err(e) if !side.is_gone && e.kind() == io::ErrorKind::UnexpectedEof => Out::Vanish,
            _ => Out::Reset,
        };
        side.has_ended = true;
        self.session.end(at, end);
        Poll::Ready(())
    }

    /// Does the next thing that waits for a side. Returns whether the connection goes on.
    fn poll_write(&mut self, at: usize, cx: &mut Context<'_>) -> Poll<io::Result<bool>> {
        let (side, out) = (&mut self.sides[at], &mut self.session.context.out[at]);
        if let Some(waiting) = &mut side.waiting {
            ready!(waiting.as_mut().poll(cx));
            side.waiting = None;
        }
        if !side.is_closed {
            ready!(Pin::new(&mut side.stream).poll_flush(cx))?;
        }
        match out.queue.front_mut() {
            None => return Poll::Pending,
            Some(Out::Reset) => {
                let left = (self.around.unacknowledged)(side.stream.tcp());
                if side.is_draining(left) {
                    side.waiting = Some(Box::pin(tokio::time::sleep(DRAIN_POLL)));
                    return Poll::Ready(Ok(true));
                }
                let _ = side.stream.tcp().set_zero_linger();
                return Poll::Ready(Ok(false));
            }
            Some(Out::Bytes(bytes)) => {
                let len = if side.is_closed {
                    bytes.len()
                } else {
                    ready!(Pin::new(&mut side.stream).poll_write(cx, bytes))?
                };
                out.len -= len;
                if len < bytes.len() {
                    bytes.drain(..len);
                    return Poll::Ready(Ok(true));
                }
            }
            Some(_) if side.is_closed => {}
            Some(Out::Close) => {
                side.is_closed = ready!(Pin::new(&mut side.stream).poll_shutdown(cx)).map(|()| true)?
            }
            Some(Out::Vanish) => {
                side.is_closed = ready!(Pin::new(side.stream.tcp()).poll_shutdown(cx)).map(|()| true)?
            }
            Some(Out::Wait(due)) => side.waiting = Some(Box::pin(self.around.board.clone().wait(*due))),
            Some(Out::Repeat(_, hit)) if !hit.is_live() => {}
            Some(Out::Repeat(bytes, hit)) => {
                let repeated =
                    repeat((self.around.dial)(), self.connector.clone(), std::mem::take(bytes), hit.clone());
                side.waiting = Some(Box::pin(async {
                    _ = tokio::time::timeout(REPEAT_LIMIT, tokio::spawn(repeated)).await
                }));
            }
        }
        out.queue.pop_front();
        Poll::Ready(Ok(true))
    }
}
