//! The beginning of a connection, up to the point where it is known whether TLS follows.

use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::outbox::{CLIENT, SERVER};

/// The length of the packet with which a client of MySQL asks for TLS.
const MYSQL_ASKS: usize = 36;

#[derive(Default)]
pub(crate) struct Opening {
    pub is_mysql: bool,
    /// Whether the client's next bytes begin a handshake of TLS.
    pub is_tls: bool,
}

/// Passes on the messages with which databases negotiate TLS, and reads nothing else.
pub(crate) async fn open(client: &mut TcpStream, server: &mut TcpStream) -> io::Result<Opening> {
    let (mut opening, mut ours, mut theirs) = (Opening::default(), [0; 64], [0; 256]);
    loop {
        let spoken = tokio::select! {
            biased;
            len = client.peek(&mut ours) => (CLIENT, &ours[..len?]),
            len = server.peek(&mut theirs) => (SERVER, &theirs[..len?]),
        };
        match spoken {
            (CLIENT, [0x16, 0x03, 0..=4, _, _, 1, ..]) => return Ok(Opening { is_tls: true, ..opening }),
            // PostgreSQL's requests for TLS and for GSSAPI, which one byte answers.
            (CLIENT, bytes) if asks_postgresql_for_encryption(bytes) => {
                pass(client, server, 8).await?;
                pass(server, client, 1).await?;
            }
            (SERVER, greeting) if is_mysql_greeting(greeting) => {
                opening.is_mysql = true;
                pass(server, client, greeting.len()).await?;
            }
            (CLIENT, [32, 0, 0, 1, ..]) if opening.is_mysql => pass(client, server, MYSQL_ASKS).await?,
            _ => return Ok(opening),
        }
    }
}

pub(crate) fn is_mysql_greeting(bytes: &[u8]) -> bool {
    matches!(bytes, [len, 0, 0, 0, 10, b'0'..=b'9', ..] if bytes.len() == usize::from(*len) + 4)
}

pub(crate) fn asks_postgresql_for_encryption(bytes: &[u8]) -> bool {
    matches!(bytes, [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f | 0x30])
}

async fn pass(from: &mut TcpStream, to: &mut TcpStream, len: usize) -> io::Result<()> {
    let mut bytes = vec![0; len];
    from.read_exact(&mut bytes).await?;
    to.write_all(&bytes).await
}
