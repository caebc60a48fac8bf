//! What the connections of a run share: the active rules, and the requests that they have seen.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};
use squall_cluster::Random;
use tokio::sync::watch;

use crate::request::Request;
use crate::{ErrorReply, Harm, Kind, Pick, Protocol, Rule};

/// The most kinds between two ends. Further requests count only by their verb, up to twice as many.
const KINDS_MAX: usize = 60;

/// Who has connected to whom. Nodes are given by their index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Ends {
    /// `None` for the clients.
    pub from: Option<usize>,
    pub to: usize,
    pub port: u16,
}

/// Why the requests of a connection are not seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Opaque {
    Encrypted,
    Unknown,
    Malformed,
    /// A part of a known protocol.
    Uses(&'static str),
    /// Not the connection, but whether a request on it writes.
    MayRead,
}

impl fmt::Display for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Opaque::Encrypted => {
                f.write_str("use TLS; name the server's certificate and key under `tls` in its role")
            }
            Opaque::Unknown => f.write_str("are not HTTP, gRPC, Redis, PostgreSQL or MySQL"),
            Opaque::Malformed => f.write_str("have a message that squall cannot decode"),
            Opaque::MayRead => f.write_str(
                "call scripts or functions; if these write, select them with `command` or `contains`",
            ),
            Opaque::Uses(what) => write!(f, "use {what}, which squall does not decode"),
        }
    }
}

/// The requests of one kind between two ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Seen {
    #[serde(flatten)]
    pub ends: Ends,
    #[serde(flatten)]
    pub kind: Kind,
    pub count: u64,
    /// Whether a healthy server may refuse them.
    pub can_fail: bool,
    /// Whether any of them has one.
    pub has_idempotency_key: bool,
    /// Whether any has used a connection that was kept open.
    pub is_pooled: bool,
    /// The faults that have affected any.
    pub met: BTreeSet<String>,
    /// The places of the first and the last among all requests between its ends.
    #[serde(skip)]
    span: [u64; 2],
}

/// What a run's nodes have asked of each other in its main phase. It is the data of a note.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Survey {
    pub requests: Vec<Seen>,
    /// Who has looked up the name of which node, and whether that was in the main phase.
    pub lookups: Vec<(usize, usize, bool)>,
    /// The requests between roles that were not decoded, in words.
    #[serde(default)]
    pub undecoded: Vec<String>,
    /// The ends of their connections.
    #[serde(default)]
    pub opaque: BTreeSet<Ends>,
}

impl Survey {
    pub const NOTE: &str = "requests";
}

/// What a rule has done.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    pub matched: u64,
    /// The affected requests, each with the error that it got, if any.
    pub hits: BTreeMap<(Kind, String), u64>,
    /// The kinds that its links have carried so far.
    pub kinds: BTreeSet<Kind>,
    /// The connections on its links that it could not look into.
    pub opaque: Vec<(Ends, Opaque)>,
}

#[derive(Debug)]
struct Active {
    fault: &'static str,
    rule: Rule,
    random: Random,
    /// The requests that it has got. Another rule may take one that it matches.
    taken: u64,
    outcome: Outcome,
}

#[derive(Debug, Default)]
struct State {
    rules: BTreeMap<u32, Active>,
    seen: BTreeMap<Ends, BTreeMap<Kind, Seen>>,
    opaque: BTreeSet<(Ends, Opaque)>,
    /// The callers that have a certificate, and whether any server has asked for it.
    callers: BTreeMap<Option<usize>, (Ends, bool)>,
    trouble: Option<(Ends, String)>,
    /// How many statuses of HTTP each caller has got from a fault instead of a node.
    statuses: BTreeMap<(Option<usize>, usize), u64>,
}

#[derive(Debug, Default)]
pub struct Board {
    state: Mutex<State>,
    healed: watch::Sender<bool>,
    pub(crate) identities: crate::tls::Identities,
}

/// A request that a rule has selected.
#[derive(Clone, Debug)]
pub(crate) struct Hit {
    pub harm: Harm,
    pub kind: Kind,
    rule: u32,
    ends: Ends,
    board: Arc<Board>,
}

impl Hit {
    /// Whether its fault still lasts. A reply can come long after its request was selected.
    pub fn is_live(&self) -> bool {
        self.board.lock().rules.contains_key(&self.rule)
    }

    /// Counts it, now that its harm is done. `error` is what the request has got, or empty.
    pub fn confirm(&self, error: impl fmt::Display) {
        let State { rules, seen, statuses, .. } = &mut *self.board.lock();
        let is_error = matches!(&self.harm, Harm::Error { error, .. } if !matches!(error, ErrorReply::Reset));
        if is_error && self.kind.protocol == Protocol::Http {
            *statuses.entry((self.ends.from, self.ends.to)).or_default() += 1;
        }
        let Some(active) = rules.get_mut(&self.rule) else { return };
        *active.outcome.hits.entry((self.kind.clone(), error.to_string())).or_default() += 1;
        if let Some(seen) = seen.get_mut(&self.ends).and_then(|kinds| kinds.get_mut(&self.kind)) {
            seen.met.insert(active.fault.to_owned());
        }
    }
}

impl Board {
    /// The kind of the note in a run whose proxy has broken a connection by itself.
    pub const TROUBLE: &str = "broken-proxy";

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds the rule of the injection `id`.
    pub fn add(&self, id: u32, fault: &'static str, rule: Rule) {
        let random = Random::new(rule.seed);
        self.lock().rules.insert(id, Active { fault, rule, random, taken: 0, outcome: Outcome::default() });
    }

    pub fn remove(&self, id: u32) -> Outcome {
        let mut state = self.lock();
        let Some(Active { rule, outcome, .. }) = state.rules.remove(&id) else { return Outcome::default() };
        let covered = state.seen.iter().filter(|(ends, _)| rule.covers(**ends));
        Outcome {
            kinds: covered.flat_map(|(_, kinds)| kinds.keys().cloned()).collect(),
            opaque: state
                .opaque
                .iter()
                .copied()
                .filter(|(ends, _)| rule.covers(*ends))
                .chain(outcome.opaque)
                .collect(),
            ..outcome
        }
    }

    /// Removes all rules, and lets everything that is delayed go on.
    pub fn heal(&self) {
        self.lock().rules.clear();
        self.healed.send_replace(true);
    }

    /// Waits until that time, or until the faults are healed.
    pub(crate) async fn wait(self: Arc<Self>, until: std::time::Instant) {
        let mut healed = self.healed.subscribe();
        tokio::time::timeout_at(until.into(), healed.wait_for(|it| *it)).await.ok();
    }

    /// The requests since the last call.
    pub fn take_seen(&self) -> Vec<Seen> {
        std::mem::take(&mut self.lock().seen).into_values().flat_map(with_names_merged).collect()
    }

    /// How many requests of HTTP between these [`Ends`] faults have answered with a status.
    pub fn statuses(&self, from: Option<usize>, to: usize) -> u64 {
        self.lock().statuses.get(&(from, to)).copied().unwrap_or(0)
    }

    /// The connections that were not decoded.
    pub fn opaque(&self) -> BTreeSet<(Ends, Opaque)> {
        self.lock().opaque.clone()
    }

    /// The first connection that the proxy has broken without a fault, and why. Such a run has no verdict.
    pub fn trouble(&self) -> Option<(Ends, String)> {
        self.lock().trouble.clone()
    }

    /// A connection of a caller whose certificate no server has asked for in a handshake.
    pub fn unasked_caller(&self) -> Option<Ends> {
        self.lock().callers.values().find(|(_, is_asked)| !is_asked).map(|(ends, _)| *ends)
    }

    pub(crate) fn note_caller(&self, ends: Ends, is_asked: bool) {
        self.lock().callers.entry(ends.from).or_insert((ends, false)).1 |= is_asked;
    }

    pub(crate) fn note_trouble(&self, ends: Ends, why: String) {
        self.lock().trouble.get_or_insert((ends, why));
    }

    pub(crate) fn note_opaque(&self, ends: Ends, why: Opaque) {
        self.lock().opaque.insert((ends, why));
    }

    /// Counts a request, and gives it to the first rule that wants it.
    pub(crate) fn select(self: &Arc<Self>, ends: Ends, request: &Request, is_pooled: bool) -> Option<Hit> {
        let State { rules, seen, .. } = &mut *self.lock();
        let kind = count(seen.entry(ends).or_default(), ends, request, is_pooled);
        let mut hit = None;
        for (&rule, active) in rules.iter_mut().filter(|(_, it)| it.rule.covers(ends)) {
            match active.rule.matches(request) {
                Some(true) => {}
                None if !active.outcome.opaque.contains(&(ends, Opaque::MayRead)) => {
                    active.outcome.opaque.push((ends, Opaque::MayRead));
                    continue;
                }
                _ => continue,
            }
            active.outcome.matched += 1;
            let is_picked = match active.rule.pick {
                Pick::Share(share) => active.random.hits(share),
                Pick::First(count) => active.taken < count,
                Pick::Nth(number) => active.outcome.matched == number,
            };
            if is_picked && hit.is_none() {
                active.taken += 1;
                hit = Some(Hit {
                    harm: active.rule.harm.clone(),
                    kind: kind.clone(),
                    rule,
                    ends,
                    board: self.clone(),
                });
            }
        }
        hit
    }
}

/// Routes of one method and length that were each in use for only a short time differ in a name, such as a user's. They become one kind.
fn with_names_merged(kinds: BTreeMap<Kind, Seen>) -> Vec<Seen> {
    let total: u64 = kinds.values().map(|it| it.count).sum();
    let is_single = |it: &Seen| 4 * (it.span[1] - it.span[0]) < total && it.kind.protocol == Protocol::Http;
    let (singles, mut all): (Vec<_>, Vec<_>) = kinds.into_values().partition(is_single);
    let mut merged = BTreeMap::new();
    for seen in singles {
        let join = |sum: &mut Seen| {
            let pairs = sum.kind.object.split('/').zip(seen.kind.object.split('/'));
            sum.kind.object = Vec::from_iter(pairs.map(|(a, b)| if a == b { a } else { "*" })).join("/");
            (sum.count, sum.is_pooled) = (sum.count + seen.count, sum.is_pooled || seen.is_pooled);
            sum.has_idempotency_key |= seen.has_idempotency_key;
            sum.met.extend(seen.met.iter().cloned());
        };
        merged
            .entry((seen.kind.verb.clone(), seen.kind.object.matches('/').count()))
            .and_modify(join)
            .or_insert(seen);
    }
    all.extend(merged.into_values());
    all
}

/// Returns the kind under which the request is counted.
fn count<'a>(
    kinds: &'a mut BTreeMap<Kind, Seen>,
    ends: Ends,
    request: &'a Request,
    is_pooled: bool,
) -> &'a Kind {
    let (mut kind, place) = (request.kind.clone(), kinds.values().map(|it| it.count).sum());
    if kinds.len() >= KINDS_MAX && !kinds.contains_key(&kind) {
        kind.object.clear();
        if kinds.len() >= 2 * KINDS_MAX && !kinds.contains_key(&kind) {
            return &request.kind;
        }
    }
    let seen = kinds.entry(kind).or_insert_with_key(|kind| Seen {
        ends,
        kind: kind.clone(),
        count: 0,
        can_fail: request.can_fail,
        has_idempotency_key: false,
        is_pooled,
        met: BTreeSet::new(),
        span: [place; 2],
    });
    (seen.count, seen.span[1]) = (seen.count + 1, place);
    seen.is_pooled |= is_pooled;
    seen.has_idempotency_key |= request.has_idempotency_key;
    &seen.kind
}
