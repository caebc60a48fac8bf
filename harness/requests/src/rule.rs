//! Which requests a fault selects, and what it does to them.

use std::collections::BTreeSet;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::request::{Request, path_of};
use crate::{Ends, ErrorReply, Protocol};

/// A moment in the life of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum When {
    /// Before it reaches the server.
    #[default]
    Before,
    /// After the server has acted.
    After,
    /// While the body of its reply is on the way.
    Body,
}

#[derive(Clone, Debug)]
pub enum Harm {
    Error { error: ErrorReply, has_acted: bool, retry_after: Option<u64> },
    Delay(When, Duration),
    Cut,
    Repeat,
}

/// Conditions that a request must all meet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    pub protocol: Option<Protocol>,
    /// Of HTTP, or the last part of a route of gRPC.
    pub method: Option<String>,
    pub route: Option<String>,
    /// A verb, perhaps followed by a table.
    pub command: Option<String>,
    pub contains: Option<String>,
    /// Whether it must have an `Idempotency-Key`.
    pub keyed: bool,
}

/// Which of the matching requests are affected. They count from 1.
#[derive(Clone, Copy, Debug)]
pub enum Pick {
    Share(f64),
    First(u64),
    Nth(u64),
}

#[derive(Clone, Debug)]
pub struct Rule {
    /// Senders and receivers, as in [`Ends`].
    pub links: BTreeSet<(Option<usize>, usize)>,
    pub port: Option<u16>,
    pub filter: Filter,
    pub pick: Pick,
    pub seed: u64,
    pub harm: Harm,
}

impl Harm {
    pub fn fits(&self, protocol: Protocol) -> bool {
        match self {
            Harm::Error { error, .. } => error.fits(protocol),
            // No proxy repeats the commands of a database.
            Harm::Repeat => protocol.has_routes(),
            Harm::Delay(..) | Harm::Cut => true,
        }
    }
}

impl Filter {
    /// Whether any request of this protocol can match.
    pub fn fits(&self, protocol: Protocol) -> bool {
        let others = if protocol.has_routes() {
            self.command.as_ref()
        } else {
            self.method.as_ref().or(self.route.as_ref())
        };
        others.is_none() && self.protocol.is_none_or(|own| own == protocol)
    }

    fn matches(&self, Request { kind, text, has_idempotency_key, .. }: &Request) -> bool {
        let is_method = |method: &str| {
            let is_call = kind.protocol == Protocol::Grpc && text.rsplit('/').next() == Some(method);
            is_call || method.eq_ignore_ascii_case(&kind.verb)
        };
        let is_command = |command: &str| {
            command.split_whitespace().zip([&kind.verb, &kind.object]).all(|(word, own)| {
                word.eq_ignore_ascii_case(own)
                    || word
                        .rsplit_once('.')
                        .is_some_and(|(_, table)| kind.object == *own && table.eq_ignore_ascii_case(own))
            })
        };
        self.fits(kind.protocol)
            && (!self.keyed || *has_idempotency_key)
            && self.method.as_deref().is_none_or(is_method)
            && self.command.as_deref().is_none_or(is_command)
            && self.route.as_ref().is_none_or(|route| is_match(route.as_bytes(), path_of(text).as_bytes()))
            && self.contains.as_ref().is_none_or(|part| text.contains(part))
    }
}

/// `*` matches any text within a segment, and `**` any text.
fn is_match(pattern: &[u8], path: &[u8]) -> bool {
    // Whether the pattern so far can end before each byte of the path.
    let mut reached = vec![false; path.len() + 1];
    reached[0] = true;
    for (at, &own) in pattern.iter().enumerate() {
        if own == b'*' {
            let crosses = pattern.get(at + 1) == Some(&b'*');
            (0..path.len()).for_each(|n| reached[n + 1] |= reached[n] && (crosses || path[n] != b'/'));
        } else {
            (0..path.len()).rev().for_each(|n| reached[n + 1] = reached[n] && path[n] == own);
            reached[0] = false;
        }
    }
    reached[path.len()]
}

impl Rule {
    pub(crate) fn covers(&self, ends: Ends) -> bool {
        self.links.contains(&(ends.from, ends.to)) && self.port.is_none_or(|port| port == ends.port)
    }

    /// `None` if the request may be a read, which cannot get the rule's error. Whoever names such a request says that it writes.
    pub(crate) fn matches(&self, request: &Request) -> Option<bool> {
        let is_named = self.filter.command.is_some() || self.filter.contains.is_some();
        match &self.harm {
            _ if !self.harm.fits(request.kind.protocol) || !self.filter.matches(request) => Some(false),
            Harm::Error { error, has_acted: false, .. } => {
                error.can_refuse(request).or(is_named.then_some(true))
            }
            _ => Some(true),
        }
    }
}
