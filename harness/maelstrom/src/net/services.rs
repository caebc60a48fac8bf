//! Services that nodes can build on: key-value stores and a clock, each exactly as weak as it is described.
//!
//! `lin-kv` is linearizable. `seq-kv` is sequentially consistent: a request that changes nothing may see a
//! past state, but never one older than its client has seen. `lww-kv` has several last-write-wins replicas,
//! with separate clocks, that merge occasionally. `lin-tso` issues increasing timestamps.

use std::collections::VecDeque;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use serde_json::{Value as Json, json};
use squall_cluster::Random;

/// A built-in service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Service {
    /// The linearizable store.
    LinKv,
    /// The sequentially consistent store.
    SeqKv,
    /// The last-write-wins store.
    LwwKv,
    /// The source of timestamps.
    LinTso,
}

/// All services by name.
pub const SERVICES: [(&str, Service); 4] = [
    ("lin-kv", Service::LinKv),
    ("seq-kv", Service::SeqKv),
    ("lww-kv", Service::LwwKv),
    ("lin-tso", Service::LinTso),
];

impl Service {
    /// Its name.
    pub fn name(self) -> &'static str {
        SERVICES.iter().find(|(_, service)| *service == self).map_or("", |(name, _)| name)
    }
}

/// Past states from which `seq-kv` may answer.
const PAST: usize = 32;
/// Stores behind `lww-kv`.
const REPLICAS: usize = 5;

/// Keys are compared by their JSON text.
type Key = Arc<str>;

/// The state of all services of a network.
#[derive(Debug)]
pub struct Services {
    random: Random,
    lin: FxHashMap<Key, Json>,
    seq: Sequential,
    lww: Vec<Replica>,
    tso: u64,
}

/// What a request does to a store: the value that it writes, if it does, and the answer.
struct Effect {
    write: Option<Json>,
    answer: Json,
}

impl Services {
    /// Empty stores. What is stale, and how much, follows from the seed.
    pub fn new(seed: u64) -> Self {
        Services {
            random: Random::new(seed),
            lin: FxHashMap::default(),
            seq: Sequential::default(),
            lww: vec![Replica::default(); REPLICAS],
            tso: 0,
        }
    }

    /// Answers a request, without `in_reply_to`. Reads of `seq-kv` that are made `again` show nothing newer.
    pub fn handle(&mut self, service: Service, from: &str, request: &Json, again: bool) -> Json {
        if service == Service::LinTso {
            if request["type"] != "ts" {
                return unsupported(request);
            }
            self.tso += 1;
            return json!({ "type": "ts_ok", "ts": self.tso - 1 });
        }
        let key: Key = request["key"].to_string().into();
        match service {
            Service::LinKv => {
                let effect = effect(self.lin.get(&key), request);
                if let Some(value) = effect.write {
                    self.lin.insert(key, value);
                }
                effect.answer
            }
            Service::SeqKv => {
                let random = (!again || request["type"] != "read").then_some(&mut self.random);
                self.seq.handle(from, key, request, random)
            }
            Service::LwwKv | Service::LinTso => {
                let (source, dest) = (self.random.below(REPLICAS as u64), self.random.below(REPLICAS as u64));
                if source != dest {
                    let source = self.lww[source as usize].clone();
                    self.lww[dest as usize].learn(&source);
                }
                let replica = self.random.below(REPLICAS as u64) as usize;
                self.lww[replica].handle(key, request)
            }
        }
    }
}

/// Evaluates a request against the key's `current` value.
fn effect(current: Option<&Json>, request: &Json) -> Effect {
    let answer = |kind: &str| json!({ "type": kind });
    let error = |code: u32, text: String| Effect {
        write: None,
        answer: json!({ "type": "error", "code": code, "text": text }),
    };
    match (request["type"].as_str(), current) {
        (Some("read"), Some(value)) => {
            Effect { write: None, answer: json!({ "type": "read_ok", "value": value }) }
        }
        (Some("write"), _) => Effect { write: Some(request["value"].clone()), answer: answer("write_ok") },
        (Some("cas"), Some(value)) if *value == request["from"] => {
            Effect { write: Some(request["to"].clone()), answer: answer("cas_ok") }
        }
        (Some("cas"), Some(value)) => {
            error(22, format!("the current value is {value}, not {}", request["from"]))
        }
        (Some("cas"), None) if request["create_if_not_exists"] == true => {
            Effect { write: Some(request["to"].clone()), answer: answer("cas_ok") }
        }
        (Some("read" | "cas"), None) => error(20, format!("there is no key {}", request["key"])),
        _ => Effect { write: None, answer: unsupported(request) },
    }
}

fn unsupported(request: &Json) -> Json {
    let text = format!("this service does not support requests of type {}", request["type"]);
    json!({ "type": "error", "code": 10, "text": text })
}

/// A store with its recent past. State `n` is what the n-th change left; the newest is in `now`.
#[derive(Debug, Default)]
struct Sequential {
    now: FxHashMap<Key, Json>,
    // What the last changes replaced, the newest last: their key and its value before.
    undo: VecDeque<(Key, Option<Json>)>,
    changes: u64,
    // The newest state that each client has seen.
    seen: FxHashMap<String, u64>,
}

impl Sequential {
    /// Handles a request. Without `random`, it uses the oldest state that the client may still see.
    fn handle(&mut self, from: &str, key: Key, request: &Json, random: Option<&mut Random>) -> Json {
        let oldest = self.changes - self.undo.len() as u64;
        let seen = self.seen.get(from).copied().unwrap_or(0).max(oldest);
        let state = seen + random.map_or(0, |random| random.below(self.changes - seen + 1));
        let past = effect(self.at(state, &key), request);
        let changes = past.write.as_ref().is_some_and(|value| self.at(state, &key) != Some(value));
        if !changes {
            self.seen.insert(from.to_owned(), state);
            return past.answer;
        }
        // Writes apply to the latest state, because changing a past one would invalidate its successors.
        let now = effect(self.now.get(&key), request);
        if let Some(value) = now.write {
            let before = self.now.insert(key.clone(), value);
            self.undo.push_back((key, before));
            self.changes += 1;
            if self.undo.len() >= PAST {
                self.undo.pop_front();
            }
        }
        self.seen.insert(from.to_owned(), self.changes);
        now.answer
    }

    /// A key's value in a past state: what the first later change of it replaced.
    fn at(&self, state: u64, key: &Key) -> Option<&Json> {
        let oldest = self.changes - self.undo.len() as u64;
        let later = self.undo.iter().skip((state - oldest) as usize).find(|(changed, _)| changed == key);
        later.map_or_else(|| self.now.get(key), |(_, before)| before.as_ref())
    }
}

/// One replica of `lww-kv`.
#[derive(Clone, Debug, Default)]
struct Replica {
    clock: u64,
    values: FxHashMap<Key, (u64, Json)>,
}

impl Replica {
    fn handle(&mut self, key: Key, request: &Json) -> Json {
        let effect = effect(self.values.get(&key).map(|(_, value)| value), request);
        if let Some(value) = effect.write {
            self.values.insert(key, (self.clock, value));
            self.clock += 1;
        }
        effect.answer
    }

    fn learn(&mut self, other: &Replica) {
        self.clock = self.clock.max(other.clock);
        for (key, (time, value)) in &other.values {
            if self.values.get(key).is_none_or(|(mine, _)| mine < time) {
                self.values.insert(key.clone(), (*time, value.clone()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(value: u64) -> Json {
        json!({ "type": "write", "key": "x", "value": value })
    }

    fn read() -> Json {
        json!({ "type": "read", "key": "x" })
    }

    #[test]
    fn the_linearizable_store_has_the_codes_of_the_protocol() {
        let mut services = Services::new(1);
        let mut ask = |request: Json| services.handle(Service::LinKv, "n1", &request, false);
        assert_eq!(ask(read())["code"], 20);
        assert_eq!(ask(json!({ "type": "cas", "key": "x", "from": 1, "to": 2 }))["code"], 20);
        let create = json!({ "type": "cas", "key": "x", "from": 0, "to": 2, "create_if_not_exists": true });
        assert_eq!(ask(create)["type"], "cas_ok");
        assert_eq!(ask(json!({ "type": "cas", "key": "x", "from": 1, "to": 3 }))["code"], 22);
        assert_eq!(ask(json!({ "type": "cas", "key": "x", "from": 2, "to": [3] }))["type"], "cas_ok");
        assert_eq!(ask(read()), json!({ "type": "read_ok", "value": [3] }));
        assert_eq!(ask(json!({ "type": "append", "key": "x" }))["code"], 10);
    }

    #[test]
    fn sequential_reads_are_stale_but_never_go_back() {
        let mut services = Services::new(3);
        let (mut stale, mut last) = (0, 0);
        for n in 1..400 {
            services.handle(Service::SeqKv, "writer", &write(n), false);
            let own = services.handle(Service::SeqKv, "writer", &read(), false);
            assert_eq!(own["value"], n, "a writer sees what it wrote");
            let seen =
                services.handle(Service::SeqKv, "reader", &read(), false)["value"].as_u64().unwrap_or(0);
            assert!(seen >= last && seen <= n && n - seen <= PAST as u64, "{last} {seen} {n}");
            stale += u64::from(seen < n);
            last = seen;
        }
        assert!(stale > 100, "{stale}");
    }

    #[test]
    fn a_read_that_is_repeated_shows_nothing_newer() {
        let mut services = Services::new(3);
        for n in 1..20 {
            services.handle(Service::SeqKv, "writer", &write(n), false);
        }
        let mut ask = |again| services.handle(Service::SeqKv, "reader", &read(), again)["value"].clone();
        let first = ask(false);
        assert!(first != 19, "this seed begins with an old value");
        assert!((0..100).all(|_| ask(true) == first));
        assert!((0..100).any(|_| ask(false) == 19));
    }

    #[test]
    fn a_write_of_what_was_there_may_be_of_the_past() {
        // n1 writes 1, n2 makes it 2, n1 writes 1 again, and n2 may still read 2.
        let reads_two = (0..50).any(|seed| {
            let mut services = Services::new(seed);
            let mut ask = |who: &str, request: Json| services.handle(Service::SeqKv, who, &request, false);
            ask("n1", write(1));
            ask("n2", json!({ "type": "cas", "key": "x", "from": 1, "to": 2 }));
            ask("n1", write(1));
            ask("n2", read())["value"] == 2
        });
        assert!(reads_two);
    }

    #[test]
    fn the_store_of_the_last_write_forgets_and_comes_together() {
        let mut services = Services::new(5);
        services.handle(Service::LwwKv, "n1", &write(1), false);
        let answers: Vec<Json> =
            (0..200).map(|_| services.handle(Service::LwwKv, "n1", &read(), false)).collect();
        assert!(answers[..20].iter().any(|a| a["code"] == 20), "some replicas have not heard of it yet");
        assert!(answers[150..].iter().all(|a| a["value"] == 1), "at last all have");
    }

    #[test]
    fn timestamps_grow() {
        let mut services = Services::new(1);
        let ts: Vec<Json> = (0..3)
            .map(|_| services.handle(Service::LinTso, "n1", &json!({ "type": "ts" }), false)["ts"].clone())
            .collect();
        assert_eq!(ts, [0, 1, 2]);
    }
}
