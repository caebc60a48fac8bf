//! Decodes a recorded connection, so that a story can name the requests whose bytes do not: prepared statements and HTTP/2.

use std::sync::Arc;

use crate::opening::{asks_postgresql_for_encryption, is_mysql_greeting};
use crate::outbox::{CLIENT, SERVER};
use crate::session::Session;
use crate::{Ends, Kind};

/// Follows one connection from its first byte.
#[derive(Default)]
pub struct Reader {
    /// `None` during the opening.
    session: Option<Session>,
}

impl std::fmt::Debug for Reader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reader").finish_non_exhaustive()
    }
}

impl Reader {
    /// Takes the next bytes of a side, and returns the kinds of the requests that they make known.
    pub fn read(&mut self, is_from_client: bool, bytes: &[u8]) -> Vec<Kind> {
        let is_first = self.session.is_none();
        if is_first && (asks_postgresql_for_encryption(bytes) || bytes == b"N") {
            return Vec::new();
        }
        let session = self
            .session
            .get_or_insert_with(|| Session::new(Arc::default(), Ends { from: None, to: 0, port: 0 }));
        session.context.heard = Some(Vec::new());
        if is_first && is_mysql_greeting(bytes) {
            session.expect_mysql();
        } else {
            session.feed(if is_from_client { CLIENT } else { SERVER }, bytes);
        }
        session.context.out = Default::default();
        session.context.heard.take().unwrap_or_default()
    }
}
