//! The steps of a story that tell what nodes said to each other about an operation's value, and what they did not say.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::story::{Event, Rank, Request};
use squall_history::{Op, Outcome};
use squall_reports::text::shorten;
use squall_simulated::internal::{Sent, Traffic};

use super::tell::Teller;

/// The most connections that are told for one operation, the most requests of one, and the characters of a request.
const CONNECTIONS: usize = 3;
const REQUESTS: usize = 8;
const CHARS: usize = 70;
/// The characters of a client's request, and of its reply.
const WIRE_CHARS: usize = 130;
/// A kind of request is usual if this share of the earlier operations has one, and at least that many.
const USUAL: (f64, usize) = (0.75, 2);
/// The number of words that make a kind of request.
const KIND_WORDS: usize = 3;

/// The hosts and the ports of a connection, the client's first.
type Connection = ([u8; 2], [u16; 2]);

type Exchanges<'a> = BTreeMap<Connection, Vec<Exchange<'a>>>;

/// A request, with what came back before the next one.
struct Exchange<'a> {
    request: &'a Sent,
    replies: Vec<&'a Sent>,
}

impl Exchange<'_> {
    fn has(&self, word: &str) -> bool {
        has(self.request, word) || self.replies.iter().any(|reply| has(reply, word))
    }
}

/// Signs such as `$` count as letters, so that a length, an offset or a fraction is not taken for a value.
fn has(message: &Sent, word: &str) -> bool {
    message.text.split(|c: char| !c.is_ascii_alphanumeric() && !"_.-$*%".contains(c)).any(|it| it == word)
}

/// The text of a message without what frames it in most protocols: single letters at its start, and lengths after a sign.
pub(super) fn gist(text: &str) -> String {
    // Of HTTP, the first line and the body. A line break has become two spaces.
    if let Some((first, rest)) = text.split_once("  ").filter(|(first, _)| first.contains("HTTP/1.")) {
        let body = rest.split_once("    ").map_or("", |(_, body)| body);
        let first = first.split(' ').filter(|word| !word.starts_with("HTTP/1."));
        let is_chunked = rest[..rest.len() - body.len()].contains(": chunked");
        let is_size = |nth: usize, line: &str| {
            is_chunked && nth.is_multiple_of(2) && u32::from_str_radix(line.trim(), 16).is_ok()
        };
        // The next message of a pipeline has headers again.
        let lines = body
            .split("  ")
            .take_while(|line| !line.contains("HTTP/1."))
            .enumerate()
            .filter(|(nth, line)| !is_size(*nth, line));
        return Vec::from_iter(first.chain(lines.flat_map(|(_, line)| line.split_whitespace()))).join(" ");
    }
    let is_length =
        |word: &str| word.starts_with(['$', '*']) && word[1..].bytes().all(|it| it.is_ascii_digit());
    // A length follows a tag, and a sentence follows a status.
    let has_status = matches!(text.as_bytes(), [b'0'..=b'9', b' ', next, ..] if *next != b' ');
    let is_tag = |word: &&str| word.len() == 1 && text.trim().len() > 1 && !has_status;
    let mut words: Vec<&str> = text.split_whitespace().skip_while(is_tag).collect();
    if words.first().is_some_and(|first| is_length(first)) {
        words.retain(|word| !is_length(word));
    }
    words.join(" ")
}

fn kind(message: &Sent) -> String {
    let text = gist(&message.text);
    let words = text.split(' ').filter(|word| !word.contains(|c: char| c.is_ascii_digit()));
    words.take(KIND_WORDS).collect::<Vec<_>>().join(" ")
}

/// The side with the lower port is taken for the server.
fn is_request(message: &Sent) -> bool {
    message.ports[1] < message.ports[0]
}

fn exchanges<'a>(messages: impl Iterator<Item = &'a Sent>) -> Exchanges<'a> {
    let mut all: Exchanges<'a> = BTreeMap::new();
    for message @ Sent { hosts: [from, to], ports: [a, b], .. } in messages {
        if is_request(message) {
            let exchange = Exchange { request: message, replies: Vec::new() };
            all.entry((message.hosts, message.ports)).or_default().push(exchange);
        } else if let Some(last) = all.get_mut(&([*to, *from], [*b, *a])).and_then(|it| it.last_mut()) {
            last.replies.push(message);
        }
    }
    all
}

/// An operation's value as a message would have it.
fn word(op: &Op<'_>) -> Option<String> {
    super::trails::word(op.input)
}

impl Teller<'_> {
    /// Follows the values of these operations through the messages between nodes, if no other operation has the same.
    pub(super) fn exchanges(&mut self, ops: &[Op<'_>]) {
        let (history, Some(traffic)) = (self.history, self.traffic) else { return };
        let is_unique = |op: &Op<'_>| history.ops().filter(|it| it.input == op.input).count() == 1;
        let all = exchanges(traffic.messages.iter().filter(|it| self.is_between_nodes(it)));
        let followed = ops.iter().filter(|op| is_unique(op)).filter_map(|op| Some((op, word(op)?)));
        for (number, (op, word)) in followed.take(2).enumerate() {
            // Two operations are compared if they overlap. Otherwise the second only repeats the story of the first.
            if number == 0
                || ops.iter().any(|it| it.index != op.index && it.start < op.end && op.start < it.end)
            {
                self.connections(&all, op, &word, number == 0);
            }
            if number == 0 {
                self.missing(traffic, op, &word);
            }
        }
    }

    /// What the client of a successful operation has sent and got, as a sentence with a space before it. The first request
    /// after the operation's start and the last reply before its end must be of one connection to its node.
    pub(super) fn on_the_wire(&self, op: &Op<'_>, node: &str) -> Option<String> {
        let during = |at: u64| (op.start..=op.end).contains(&self.since_origin(at));
        let messages = &self.traffic.filter(|_| op.outcome == Outcome::Ok)?.messages;
        let is_with_node =
            |client: u8, other: u8| self.node(client).is_none() && self.node(other) == Some(node);
        let first = messages.iter().find(|it| is_with_node(it.hosts[0], it.hosts[1]) && during(it.at))?;
        let replies = messages.iter().filter(|it| is_with_node(it.hosts[1], it.hosts[0]));
        let last = replies.filter(|it| it.arrived.is_some_and(during)).max_by_key(|it| it.arrived)?;
        let own = messages
            .iter()
            .filter(|it| during(it.at) && it.hosts.iter().any(|host| self.node(*host).is_none()));
        let all = exchanges(own);
        let exchanges =
            all.get(&(first.hosts, first.ports)).filter(|_| first.ports == [last.ports[1], last.ports[0]])?;
        // A header and its body may be sent with two calls.
        let asked = exchanges.iter().rev().skip(1).take_while(|it| it.replies.is_empty()).count();
        let (earlier, asked) = exchanges.split_at(exchanges.len() - asked - 1);
        let joined = |parts: Vec<&Sent>| {
            let text = gist(&Vec::from_iter(parts.iter().map(|it| &*it.text)).join("    "));
            parts.iter().all(|it| !it.text.is_empty()).then(|| shorten(&text, WIRE_CHARS))
        };
        let request = joined(asked.iter().map(|it| it.request).collect()).filter(|it| it.len() > 2)?;
        let reply = joined(asked.last()?.replies.clone()).filter(|it| !it.is_empty());
        let reply = reply.map(|reply| format!(", answered “{reply}”")).unwrap_or_default();
        Some(format!(" Its {}request: “{request}”{reply}.", if earlier.is_empty() { "" } else { "last " }))
    }

    fn is_between_nodes(&self, message: &Sent) -> bool {
        message.hosts.iter().all(|host| self.node(*host).is_some())
    }

    /// For the first connections that carry the value: their requests from the first with it to the one after the last.
    fn connections(&mut self, all: &Exchanges<'_>, op: &Op<'_>, word: &str, is_first: bool) {
        let mut found: Vec<(u64, Connection, &[Exchange<'_>])> = Vec::new();
        for (connection, exchanges) in all {
            let when = |it: &Exchange<'_>| {
                let first =
                    [it.request].into_iter().chain(it.replies.iter().copied()).find(|it| has(it, word));
                first.map(|it| self.since_origin(it.at)).filter(|at| (op.start..=self.until).contains(at))
            };
            let Some((first, at)) =
                exchanges.iter().enumerate().find_map(|(place, it)| Some((place, when(it)?)))
            else {
                continue;
            };
            let near = &exchanges[first..exchanges.len().min(first + REQUESTS)];
            let last = near.iter().rposition(|it| it.has(word)).unwrap_or(0);
            found.push((at, *connection, &near[..near.len().min(last + 2)]));
        }
        // Steps of calls tell the same with more detail.
        let told = |host: u8| {
            let calls = self
                .facts
                .iter()
                .filter(|(_, it)| it.node.as_deref() == self.node(host))
                .flat_map(|(_, it)| &it.fields.calls);
            calls.filter(|it| it.peer.is_some() && !it.serves).count() > 0
        };
        found.retain(|(_, (hosts, _), _)| !told(hosts[0]));
        found.sort_by_key(|(at, ..)| *at);
        // Reads that return the value again and again are told once.
        let mut seen = BTreeSet::new();
        found.retain(|(_, _, all)| has(all[0].request, word) || seen.insert(kind(all[0].request)));
        found.retain(|(_, _, all)| all[0].request.text.contains(|c: char| c.is_ascii_alphabetic()));
        for (number, (at, (hosts, _), exchanges)) in found.into_iter().take(CONNECTIONS).enumerate() {
            let [client, server] = hosts.map(|host| self.host(host));
            let told = exchanges.iter().filter(|it| !it.request.text.is_empty()).map(|it| Request {
                text: shorten(&gist(&it.request.text), CHARS),
                is_lost: it.request.arrived.is_none(),
                reply_has_value: it.replies.iter().any(|reply| has(reply, word)),
                is_reply_lost: it.replies.iter().any(|reply| reply.arrived.is_none()),
            });
            let requests = Vec::from_iter(told);
            self.has_told_loss |= requests.iter().any(|it| it.is_reply_lost);
            let rank = if is_first && number < 2 || number == 0 { Rank::Reaction } else { Rank::Context };
            self.add(rank, at, Some(client), &Event::Requests { server, value: word.to_owned(), requests });
        }
    }

    /// A kind of request that carries the values of most earlier operations, and never that of `op`.
    fn missing(&mut self, traffic: &Traffic, op: &Op<'_>, own: &str) {
        let earlier = self.history.ops().take(op.index as usize);
        let earlier = earlier.filter(|it| it.f == op.f && it.outcome == Outcome::Ok);
        let earlier: Vec<String> = earlier.filter_map(|it| word(&it)).collect();
        let earlier = &earlier[earlier.len().saturating_sub(20)..];
        let mut kinds: BTreeMap<String, Vec<&Sent>> = BTreeMap::new();
        for message in traffic.messages.iter().filter(|it| self.is_between_nodes(it) && is_request(it)) {
            kinds.entry(kind(message)).or_default().push(message);
        }
        let lacking = kinds.iter().filter(|(kind, all)| {
            !kind.is_empty() && all.iter().all(|message| message.is_whole && !has(message, own))
        });
        let usual = lacking.filter_map(|(_, all)| {
            let examples = earlier.iter().filter_map(|word| all.iter().find(|it| has(it, word)));
            let (count, example) = (examples.clone().count(), examples.clone().next_back()?);
            (count >= USUAL.1 && count as f64 >= USUAL.0 * earlier.len() as f64).then_some((count, *example))
        });
        if let Some((count, example)) = usual.min_by_key(|(_, example)| example.at) {
            let event = Event::MissingRequest {
                example: shorten(&gist(&example.text), CHARS),
                hosts: example.hosts.map(|host| self.host(host)),
                operation: op.index,
                value: own.to_owned(),
                usual: (count, earlier.len()),
            };
            self.add(Rank::Evidence, self.until, None, &event);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(text: &str) -> Sent {
        Sent { text: text.into(), ..Sent::default() }
    }

    #[test]
    fn a_value_is_not_found_in_a_length_or_another_number() {
        assert!(has(&sent("values (17)"), "17") && has(&sent("$2 17"), "17"));
        assert!(!has(&sent("$17 117 1.17 -17 a17 17.5"), "17"));
    }

    #[test]
    fn frames_are_left_out() {
        assert_eq!(gist("*3  $4  SADD  $6  events  $1  7"), "SADD events 7");
        assert_eq!(gist("PUT /a HTTP/1.1  host: n1  content-length: 7    {\"v\":1}"), "PUT /a {\"v\":1}");
        assert_eq!(gist("HTTP/1.1 200 OK  Transfer-Encoding: chunked    2  31  0"), "200 OK 31");
        assert_eq!(gist("HTTP/1.0 409 Conflict  set-cookie: a"), "409 Conflict");
        assert_eq!(gist("Q    update t set a = a - 1"), "update t set a = a - 1");
        assert_eq!(gist("0 errors, enqueued 1 value"), "0 errors, enqueued 1 value");
    }
}
