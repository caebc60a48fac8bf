//! Sends a request once more, on a connection of its own.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::board::Hit;
use crate::http2::frames::{DATA, Frame, HEAD, RST_STREAM};
use crate::protocols::{self, Decoder, Guess, Part};
use crate::relay::{Task, encrypted};
use crate::tls::Connector;

/// How long the connection stays open for the reply. A server may undo its work if its caller leaves earlier.
const LIMIT: Duration = Duration::from_secs(10);

/// Ends with the reply. The `hit` counts from the reply's content on, because headers may come before the server acts.
pub(crate) async fn repeat(
    dial: Task<io::Result<TcpStream>>,
    connector: Option<Connector>,
    request: Vec<u8>,
    hit: Hit,
) -> io::Result<()> {
    let exchange = async {
        let mut server = match connector {
            Some(connector) => encrypted(connector.connect(dial.await?).await?),
            None => Box::new(dial.await?),
        };
        server.write_all(&request).await?;
        server.flush().await?;
        let mut http1 = match protocols::guess(&request) {
            Guess::Known(mut decoder) => decoder.request(&request).is_ok().then_some(decoder),
            _ => None,
        };
        let (mut reply, mut hit) = (Vec::with_capacity(4096), Some(hit));
        let mut confirm = || hit.take().into_iter().for_each(|hit| hit.confirm(""));
        let mut has_begun = false;
        while server.read_buf(&mut reply).await? > 0 {
            while let Some((len, is_content, is_last)) = first_piece(&mut http1, &reply) {
                if let Some(answer) =
                    Frame::first(&reply).filter(|_| http1.is_none()).and_then(Frame::acknowledgement)
                {
                    server.write_all(&answer).await?;
                }
                reply.drain(..len);
                has_begun = http1.is_some();
                (is_content || is_last).then(&mut confirm);
                if is_last {
                    return server.shutdown().await;
                }
            }
        }
        // A reply of HTTP/1 may have no content, and end with its connection.
        has_begun.then(confirm);
        Ok(())
    };
    tokio::time::timeout(LIMIT, exchange).await?
}

/// Its length, whether it has content, and whether it ends the reply. Without a decoder it is of HTTP/2.
fn first_piece(http1: &mut Option<Box<dyn Decoder>>, bytes: &[u8]) -> Option<(usize, bool, bool)> {
    bytes.first()?;
    match http1 {
        Some(decoder) => decoder
            .reply(bytes)
            .ok()?
            .map(|it| (it.len, matches!(it.part, Part::Content | Part::UntilClose), it.is_last)),
        None => Frame::first(bytes)
            .map(|it| (HEAD + it.payload.len(), it.kind == DATA, it.ends_stream() || it.kind == RST_STREAM)),
    }
}
