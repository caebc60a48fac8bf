//! The network's state and message routing.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::io::Write as _;
use std::time::Instant;

use rustc_hash::FxHashMap;
use serde_json::{Map, Value as Json, json};
use squall_checkers::run::COMPLAINT;
use squall_cluster::{Endpoint, SaidMessage};
use tokio::sync::{mpsc, watch};

use super::exact;
use super::journal::{Entry, Journal};
use super::links::{Fate, LinkTable};
use super::message::{Envelope, is_reply, reply_to};
use super::peer::{Peer, Stage};
use super::services::{SERVICES, Service, Services};
use super::tally::Tally;
use super::whole;

/// The maximum number of protocol errors that are logged per node.
const COMPLAINTS_MAX: u32 = 10;
/// The client slot that sends `init`. Faults never affect its links.
const GREETER: usize = u32::MAX as usize;
const LINE_CHARS_MAX: usize = 2000;

/// A sender or recipient of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Party {
    /// A node, by index.
    Node(usize),
    /// A client, by its number, with the slot whose links it uses.
    Client(u64, usize),
    /// A service.
    Service(Service),
}

/// The destination of messages addressed to a client.
#[derive(Debug)]
enum Inbox {
    Task(usize, mpsc::UnboundedSender<Vec<u8>>),
    /// The network itself, which greets a node at its start.
    Greeter {
        node: usize,
        start: u32,
    },
}

/// A message on its way.
#[derive(Debug)]
struct Flight {
    at: Instant,
    // Breaks ties between equal arrival times by send order.
    number: u64,
    sent: Instant,
    from: Party,
    to: Party,
    kind: String,
    line: Vec<u8>,
}

impl PartialEq for Flight {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Flight {}

impl PartialOrd for Flight {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Flight {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.number).cmp(&(other.at, other.number))
    }
}

/// Which messages are printed for debugging.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Trace {
    /// Each message as it is sent.
    pub sent: bool,
    /// Each message as it arrives.
    pub received: bool,
}

/// The nodes, clients, services and in-flight messages of a network.
#[derive(Debug)]
pub struct State {
    /// The nodes.
    pub peers: Vec<Peer>,
    /// Their links.
    pub links: LinkTable,
    /// What is printed.
    pub trace: Trace,
    /// How many messages there were.
    pub tally: Tally,
    journal: Journal,
    /// Raised whenever a node has begun to serve.
    pub serving: watch::Sender<u64>,
    /// Whether the network has been shut down.
    pub closed: bool,
    // Nodes with something to be written.
    dirty: Vec<usize>,
    names: FxHashMap<String, Party>,
    services: Services,
    clients: FxHashMap<u64, Inbox>,
    next_client: u64,
    next_message: u64,
    // Set-up messages sent to each node after `init`.
    greetings: Vec<Map<String, Json>>,
    flights: BinaryHeap<Reverse<Flight>>,
}

impl State {
    /// A network of nodes that do not run yet.
    pub fn new(names: &[String], seed: u64) -> Self {
        let nodes = names.iter().enumerate().map(|(n, name)| (name.clone(), Party::Node(n)));
        let services = SERVICES.iter().map(|(name, service)| ((*name).to_owned(), Party::Service(*service)));
        State {
            peers: names.iter().map(|name| Peer::new(name)).collect(),
            links: LinkTable::new(seed),
            trace: Trace::default(),
            tally: Tally::default(),
            journal: Journal::default(),
            serving: watch::channel(0).0,
            closed: false,
            dirty: Vec::new(),
            names: services.chain(nodes).collect(),
            services: Services::new(seed),
            clients: FxHashMap::default(),
            next_client: 0,
            next_message: 0,
            greetings: Vec::new(),
            flights: BinaryHeap::new(),
        }
    }

    /// When the next message arrives, if one is on its way.
    pub fn next_arrival(&self) -> Option<Instant> {
        self.flights.peek().map(|flight| flight.0.at)
    }

    /// Delivers all messages that are due.
    pub fn tick(&mut self, now: Instant) {
        while self.flights.peek().is_some_and(|flight| flight.0.at <= now) {
            let Some(Reverse(flight)) = self.flights.pop() else { break };
            self.arrive(flight.from, flight.to, &flight.kind, &flight.line, flight.sent);
        }
    }

    /// Flushes buffered messages to the nodes' standard input.
    pub fn flush(&mut self) {
        for node in std::mem::take(&mut self.dirty) {
            self.peers[node].flush();
        }
    }

    /// A new client.
    pub fn open(&mut self, slot: usize) -> (u64, mpsc::UnboundedReceiver<Vec<u8>>) {
        let (sender, receiver) = mpsc::unbounded_channel();
        let id = self.next_client;
        self.next_client += 1;
        self.clients.insert(id, Inbox::Task(slot, sender));
        (id, receiver)
    }

    /// Closes a client. Later replies to it are dropped.
    pub fn close(&mut self, client: u64) {
        self.clients.remove(&client);
    }

    /// Sends a client's request.
    pub fn request(&mut self, client: u64, slot: usize, to: usize, body: &Map<String, Json>) {
        let line = self.write(&format!("c{client}"), &self.peers[to].name.clone(), body);
        let kind = body.get("type").and_then(Json::as_str).unwrap_or_default();
        self.send(Party::Client(client, slot), Party::Node(to), kind, &line);
    }

    fn write(&mut self, from: &str, to: &str, body: &Map<String, Json>) -> Vec<u8> {
        self.next_message += 1;
        exact::json(&json!({ "id": self.next_message - 1, "src": from, "dest": to, "body": body }))
            .into_bytes()
    }

    /// Adds a set-up message that every node receives after `init` on each future start.
    pub fn greet_with(&mut self, body: &Map<String, Json>) {
        if !self.greetings.contains(body) {
            self.greetings.push(body.clone());
        }
    }

    /// Sends startup message number `step` to a node: `init` for 0, then the set-up messages.
    pub fn greet(&mut self, node: usize, step: usize) {
        let mut body = match step.checked_sub(1) {
            None => {
                let names: Vec<&String> = self.peers.iter().map(|peer| &peer.name).collect();
                let init = json!({ "type": "init", "node_id": self.peers[node].name, "node_ids": names });
                init.as_object().cloned().unwrap_or_default()
            }
            Some(at) => self.greetings[at].clone(),
        };
        body.insert("msg_id".to_owned(), 1.into());
        let id = self.next_client;
        self.next_client += 1;
        let start = self.peers[node].start;
        self.clients.insert(id, Inbox::Greeter { node, start });
        let to = self.peers[node].name.clone();
        let line = self.write(&format!("c{id}"), &to, &body);
        self.peers[node].stage = Stage::Greeted { step };
        let kind = body.get("type").and_then(Json::as_str).unwrap_or_default();
        self.tally.sent(kind, true);
        self.tally.received(kind, true);
        self.trace(&line, &line);
        self.peers[node].push(&line);
        self.dirty.push(node);
    }

    fn greeted(&mut self, client: u64, node: usize, start: u32, line: &[u8]) {
        let Stage::Greeted { step } = self.peers[node].stage else { return };
        if self.peers[node].start != start {
            return;
        }
        let asked = match step.checked_sub(1) {
            None => "init",
            Some(at) => self.greetings[at].get("type").and_then(Json::as_str).unwrap_or_default(),
        };
        let expected = format!("{asked}_ok");
        match Envelope::read(line) {
            // Each startup message comes from a new client, so its `msg_id` is 1.
            Ok((_, reply))
                if reply.kind() == expected && reply_to(line).as_ref().and_then(whole) != Some(1) =>
            {
                let why = format!("answered `{asked}` without its `msg_id`, 1, as `in_reply_to`");
                self.complain(node, &why, line);
            }
            Ok((_, reply)) if reply.kind() == expected => {
                self.clients.remove(&client);
                if step < self.greetings.len() {
                    self.greet(node, step + 1);
                    return;
                }
                let peer = &mut self.peers[node];
                peer.stage = Stage::Serving;
                for line in std::mem::take(&mut peer.held) {
                    peer.push(&line);
                }
                self.dirty.push(node);
                self.serving.send_modify(|count| *count += 1);
            }
            _ => {
                let why = format!("did not answer `{asked}` with `{expected}`");
                self.complain(node, &why, line);
            }
        }
    }

    /// Routes each line of a node's output as a message.
    pub fn printed(&mut self, node: usize, lines: &[u8]) {
        for line in lines.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii).filter(|line| !line.is_empty())
        {
            let envelope = match Envelope::read(line) {
                Ok((_, envelope)) => envelope,
                Err(_) if squall_cluster::sdk::is_notice(line) => continue,
                Err(why) => {
                    self.complain(node, &format!("printed an invalid message: {why}"), line);
                    continue;
                }
            };
            // A node may forward a request unchanged, so `src` can be any known participant.
            if envelope.from() != self.peers[node].name && self.find(envelope.from()).is_err() {
                let why = format!(
                    "sent a message from `{}`, which is not a node, client or service",
                    envelope.from()
                );
                self.complain(node, &why, line);
                continue;
            }
            match self.find(envelope.to()) {
                Ok(Some(to)) => {
                    let line = envelope.numbered(line, self.next_message);
                    self.next_message += 1;
                    self.send(Party::Node(node), to, envelope.kind(), &line);
                }
                // A client that has given up.
                Ok(None) => self.tally.sent(envelope.kind(), true),
                Err(()) => {
                    let why = format!(
                        "sent a message to `{}`, which is not a node, client or service",
                        envelope.to()
                    );
                    self.complain(node, &why, line);
                }
            }
        }
    }

    /// Looks up a name. Returns `None` for a closed client, and an error for a name that never existed.
    fn find(&self, name: &str) -> Result<Option<Party>, ()> {
        if let Some(party) = self.names.get(name) {
            return Ok(Some(*party));
        }
        let number = name.strip_prefix('c').and_then(|number| number.parse::<u64>().ok());
        match number.filter(|number| *number < self.next_client) {
            Some(number) => Ok(self.clients.get(&number).map(|inbox| match inbox {
                Inbox::Task(slot, _) => Party::Client(number, *slot),
                Inbox::Greeter { .. } => Party::Client(number, GREETER),
            })),
            None => Err(()),
        }
    }

    /// Writes a protocol error and the offending message to a node's log.
    pub fn complain(&mut self, node: usize, why: &str, line: &[u8]) {
        let peer = &mut self.peers[node];
        peer.complaints += 1;
        if peer.complaints > COMPLAINTS_MAX {
            return;
        }
        let line = squall_facts::first_chars(&String::from_utf8_lossy(line), LINE_CHARS_MAX);
        if let Some(log) = &mut peer.log {
            // There is nowhere to report a failed log write.
            let _ = writeln!(log, "{COMPLAINT}{why}: {line}");
        }
    }

    fn trace(&self, sent: &[u8], received: &[u8]) {
        for (wanted, what, line) in [(self.trace.sent, "send", sent), (self.trace.received, "recv", received)]
        {
            if wanted && !line.is_empty() {
                eprintln!("{what} {}", crate::follow::printable(line));
            }
        }
    }

    fn send(&mut self, from: Party, to: Party, kind: &str, line: &[u8]) {
        self.send_at(from, to, kind, line, Instant::now());
    }

    fn send_at(&mut self, from: Party, to: Party, kind: &str, line: &[u8], now: Instant) {
        self.tally.sent(kind, is_client(from) || is_client(to));
        self.trace(line, &[]);
        let fate = self.links.send(ends(from, to), line.len(), now);
        let waits = match fate {
            Fate::Lost => {
                self.journal.keep(from, to, now, None, line);
                return;
            }
            Fate::Once(wait) => [Some(wait), None],
            Fate::Twice(first, second) => [Some(first), Some(second)],
        };
        for wait in waits.into_iter().flatten() {
            // A message without delay must not overtake those that are already due.
            if wait.is_zero() && self.next_arrival().is_none_or(|due| due > now) {
                self.arrive(from, to, kind, line, now);
                continue;
            }
            self.next_message += 1;
            self.flights.push(Reverse(Flight {
                at: now + wait,
                number: self.next_message,
                sent: now,
                from,
                to,
                kind: kind.to_owned(),
                line: line.to_vec(),
            }));
        }
    }

    fn arrive(&mut self, from: Party, to: Party, kind: &str, line: &[u8], sent: Instant) {
        let heard = self.links.arrive(ends(from, to), line.len());
        let runs = !matches!(to, Party::Node(node) if self.peers[node].stage == Stage::Down);
        let arrived = (heard && runs).then(Instant::now);
        self.journal.keep(from, to, sent, arrived, line);
        if arrived.is_none() {
            return;
        }
        self.tally.received(kind, is_client(from) || is_client(to));
        self.trace(&[], line);
        match to {
            Party::Node(node) => {
                let peer = &mut self.peers[node];
                // A node may ask others before it answers `init`: their answers cannot wait.
                let awaited = || matches!(from, Party::Service(_)) || is_reply(line);
                if peer.stage == Stage::Serving || awaited() {
                    peer.push(line);
                    if self.dirty.last() != Some(&node) {
                        self.dirty.push(node);
                    }
                } else {
                    peer.held.push(line.to_vec());
                }
            }
            Party::Client(client, _) => {
                match self.clients.get(&client) {
                    // Drop the reply if the client has gone.
                    Some(Inbox::Task(_, sender)) => drop(sender.send(line.to_vec())),
                    Some(&Inbox::Greeter { node, start }) => self.greeted(client, node, start, line),
                    None => {}
                }
            }
            Party::Service(service) => self.serve(service, line),
        }
    }

    fn serve(&mut self, service: Service, line: &[u8]) {
        let Ok(request) = exact::parse(line) else { return };
        let asker = request["src"].as_str().unwrap_or_default();
        let mut answer = self.services.handle(service, asker, &request["body"]);
        answer["in_reply_to"] = request["body"]["msg_id"].clone();
        // Reply to `src`, which differs from the sender if the request was forwarded.
        let Ok(Some(to)) = self.find(asker) else { return };
        let body = answer.as_object().cloned().unwrap_or_default();
        let line = self.write(service.name(), asker, &body);
        let kind = body.get("type").and_then(Json::as_str).unwrap_or_default();
        self.send(Party::Service(service), to, kind, &line);
    }

    /// The most recent messages of all participants, in send order.
    pub fn said(&self) -> Vec<SaidMessage> {
        let name = |party: Party| match party {
            Party::Node(node) => self.peers[node].name.clone(),
            Party::Client(client, _) => format!("c{client}"),
            Party::Service(service) => service.name().to_owned(),
        };
        let said = |entry: &Entry| SaidMessage {
            from: name(entry.from),
            to: name(entry.to),
            sent: entry.sent,
            arrived: entry.arrived,
            text: entry.text(),
        };
        self.journal.last().into_iter().map(said).collect()
    }

    /// How many messages there were, by name.
    pub fn counts(&self) -> BTreeMap<String, u64> {
        self.tally.counts()
    }
}

fn is_client(party: Party) -> bool {
    matches!(party, Party::Client(..))
}

/// The ends of the link between two parties. Services have none.
fn ends(from: Party, to: Party) -> Option<(Endpoint, Endpoint)> {
    let end = |party: Party| match party {
        Party::Node(node) => Some(Endpoint::Node(node)),
        Party::Client(_, slot) => Some(Endpoint::Client(slot)),
        Party::Service(_) => None,
    };
    Some((end(from)?, end(to)?))
}

#[cfg(test)]
mod link_contract;
