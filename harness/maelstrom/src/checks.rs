//! Checks of message counts and availability for runs on the simulated network.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};
use squall_checkers::workload::report::anomaly;
use squall_checkers::{Budget, Check, Verdict};
use squall_engine::run::MESSAGES;
use squall_history::{History, Outcome};

/// Counts messages: all, those of clients, those between servers, by type, and for each operation.
#[derive(Clone, Copy, Debug, Default)]
pub struct Messages;

impl Messages {
    /// Whether there is anything to count.
    pub fn fits(history: &History) -> bool {
        history.notes.iter().any(|note| note.kind == MESSAGES)
    }
}

impl Check for Messages {
    fn name(&self) -> &str {
        "net"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let Some(note) = history.notes.iter().find(|note| note.kind == MESSAGES) else {
            return Verdict::valid("net");
        };
        let count = |name: &str| note.data.get(name).and_then(Json::as_u64).unwrap_or_default();
        let operations = history.len() as f64;
        let group = |sent: u64, received: u64, per_op: bool| {
            let mut group = Map::new();
            group.insert("send_count".to_owned(), sent.into());
            group.insert("recv_count".to_owned(), received.into());
            group.insert("msg_count".to_owned(), sent.into());
            if per_op && operations > 0.0 {
                group.insert("msgs_per_op".to_owned(), json!(sent as f64 / operations));
            }
            Json::Object(group)
        };
        let (clients, servers) = (["clients.sent", "clients.received"], ["servers.sent", "servers.received"]);
        let types = note.data.keys().filter_map(|name| name.strip_prefix("type.")?.strip_suffix(".sent"));
        let types: BTreeMap<&str, u64> =
            types.map(|kind| (kind, count(&format!("type.{kind}.sent")))).collect();
        let all = [0, 1].map(|i| count(clients[i]) + count(servers[i]));
        Verdict::valid("net")
            .with("all", group(all[0], all[1], true))
            .with("clients", group(count(clients[0]), count(clients[1]), false))
            .with("servers", group(count(servers[0]), count(servers[1]), true))
            .with("servers_by_type", json!(types))
    }
}

/// Judges the share of requests that succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Answered {
    /// The minimum share of successful requests.
    pub least: f64,
}

impl Answered {
    /// The check configured by the target's `availability` option, if set.
    pub fn asked(history: &History) -> Option<Self> {
        let least = history.run.as_ref()?.options.get("target")?.get("availability")?.as_f64()?;
        Some(Answered { least })
    }
}

impl Check for Answered {
    fn name(&self) -> &str {
        "availability-goal"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        // `crash` operations end a client on purpose and send no request.
        let asked = || history.ops().filter(|op| op.f != "crash");
        let (all, ok) = (asked().count(), asked().filter(|op| op.outcome == Outcome::Ok).count());
        let share = if all == 0 { 1.0 } else { ok as f64 / all as f64 };
        let missed: Vec<u32> =
            asked().filter(|op| op.outcome != Outcome::Ok).map(|op| op.index).take(8).collect();
        let found = (share < self.least).then(|| {
            let text = format!(
                "{ok} of {all} requests succeeded, a share of {share:.4}; at least {} is required.",
                self.least
            );
            anomaly("availability-goal", "unavailable", text, missed)
        });
        Verdict::from_anomalies("availability-goal", found.into_iter().collect())
            .with("ok_fraction", json!(share))
    }
}
