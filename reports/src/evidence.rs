//! Formats a fault's evidence as short phrases, such as `n2: 307 ms ahead`.
//!
//! Faults choose their own evidence keys. Known keys have a fixed phrase; any other is printed by name, with the
//! unit that its suffix implies.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::text::{count, counted, cut, inert, seconds};

/// Maximum length of a phrase in characters; a command's output may be long.
const PHRASE: usize = 200;
/// The key that describes a fault which its nodes alone do not, such as one on a link or a program. It is no measurement.
pub(crate) const AIM: &str = "aim";

/// One phrase per measurement on these nodes, followed by the observer.
pub fn phrases(evidence: &BTreeMap<String, Json>, nodes: &[String]) -> Vec<String> {
    let gone = evidence.get("gone") == Some(&Json::Bool(true)) && evidence.contains_key("programs_ended");
    let told = evidence
        .iter()
        .filter(|(key, _)| *key != "seen_by" && *key != AIM)
        // Omit `gone: true`; `programs_ended` implies it.
        .filter(|(key, _)| !(gone && *key == "gone"))
        .filter_map(|(key, value)| match (nodes, value) {
            // Omit the name of the only node; the caller already shows it.
            ([only], Json::Object(parts)) if only == key => Some(object(parts)),
            _ => phrase(key, value),
        });
    let seen =
        evidence.get("seen_by").and_then(Json::as_str).map(|who| format!("observed by {}", observer(who)));
    told.chain(seen).map(|phrase| cut(&phrase, PHRASE)).collect()
}

/// The display name of a `seen_by` value. The values themselves are part of the stored format and cannot change.
fn observer(seen_by: &str) -> String {
    match seen_by {
        "the network that does it"
        | "the disk that does it"
        | "the proxy that does it"
        | "the fault itself" => "the fault injector".to_owned(),
        other => inert(other),
    }
}

/// Formats one measurement; `None` if it is not worth showing.
fn phrase(key: &str, value: &Json) -> Option<String> {
    let n = value.as_u64();
    Some(match (key, n, value) {
        ("links_cut", Some(n), _) => format!("{} cut", counted(n, "link")),
        ("links_harmed", Some(n), _) => format!("{} degraded", counted(n, "link")),
        ("packets_dropped", Some(n), _) => format!("{} dropped", counted(n, "packet")),
        ("programs_ended", Some(n), _) => format!("{} terminated", counted(n, "program")),
        ("nodes_restarted", Some(n), _) => format!("{} restarted", counted(n, "node")),
        ("nodes_stopped", Some(n), _) => format!("{} stopped", counted(n, "node")),
        ("nodes_that_gave_up" | "had_to_be_killed", Some(0), _)
        | ("had_to_be_killed", _, Json::Bool(false)) => return None,
        ("had_to_be_killed", Some(n), _) => format!("{n} had to be killed"),
        ("nodes_that_gave_up", Some(n), _) => {
            format!("{} exited and had to be restarted", counted(n, "node"))
        }
        ("calls_harmed", Some(n), _) => format!("{} to the disk affected", counted(n, "call")),
        ("outcome", _, Json::String(sentence)) => inert(sentence),
        (
            "requests_affected" | "requests_matched" | "lookups_affected" | "nodes_proven"
            | "addresses_replaced" | "idle_connections",
            ..,
        ) => return None,
        ("links_idle", _, Json::Bool(true)) => "no messages were sent over the cut links".to_owned(),
        ("leader_changed", _, Json::Bool(true)) => "the leader changed".to_owned(),
        ("leader_changed", _, Json::Bool(false)) => "the leader did not change".to_owned(),
        (_, _, Json::Object(parts)) => format!("{}: {}", inert(key), object(parts)),
        _ => format!("{} {}", name(key), plain(key, value)),
    })
}

/// Formats the measurements of one node.
fn object(parts: &serde_json::Map<String, Json>) -> String {
    // Omit `seen: true`; the observer is shown separately.
    let told = parts.iter().filter(|(key, value)| *key != "seen" || **value != Json::Bool(true));
    let told = told.map(|(key, value)| match (key.as_str(), value.as_f64(), value) {
        ("offset_seconds", Some(0.0), _) => "clock changed, no offset at the end".to_owned(),
        ("offset_seconds", Some(s), _) if s < 0.0 => format!("{} behind", seconds(-s)),
        ("offset_seconds", Some(s), _) => format!("{} ahead", seconds(s)),
        ("cpu_share", Some(share), _) => format!("{:.0} % of a CPU", share * 100.0),
        ("seen", _, Json::Bool(false)) => "but no program has seen that".to_owned(),
        _ => format!("{} {}", name(key), plain(key, value)),
    });
    told.collect::<Vec<_>>().join(", ")
}

/// A key as words, without its unit suffix; the unit is printed with the value.
fn name(key: &str) -> String {
    let bare = ["_seconds", "_ms", "_bytes"].iter().find_map(|unit| key.strip_suffix(unit)).unwrap_or(key);
    inert(&bare.replace('_', " "))
}

fn plain(key: &str, value: &Json) -> String {
    match value {
        Json::Null => "–".to_owned(),
        Json::Bool(true) => "yes".to_owned(),
        Json::Bool(false) => "no".to_owned(),
        Json::String(s) => inert(s),
        Json::Number(n) => number(key, n),
        Json::Array(items) => items.iter().map(|i| plain(key, i)).collect::<Vec<_>>().join(", "),
        Json::Object(parts) => object(parts),
    }
}

/// A number with the unit that its key names.
fn number(key: &str, n: &serde_json::Number) -> String {
    let x = n.as_f64().unwrap_or_default();
    match (key.ends_with("_seconds"), key.ends_with("_ms"), n.as_u64()) {
        (true, ..) => seconds(x),
        (_, true, _) => seconds(x / 1e3),
        (.., Some(whole)) if key.ends_with("_bytes") => format!("{} B", count(whole)),
        (.., Some(whole)) => count(whole),
        (.., None) if n.is_f64() => format!("{x:.3}"),
        (.., None) => n.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn told(evidence: Json) -> String {
        phrases(&serde_json::from_value(evidence).unwrap(), &[]).join("; ")
    }

    #[test]
    fn evidence_reads_like_a_report_to_a_colleague() {
        let clock = json!({"n2": {"offset_seconds": 0.307, "seen": true}, "seen_by": "the node's programs"});
        assert_eq!(told(clock.clone()), "n2: 307 ms ahead; observed by the node's programs");
        let alone = phrases(&serde_json::from_value(clock).unwrap(), &["n2".to_owned()]);
        assert_eq!(alone, ["307 ms ahead", "observed by the node's programs"]);
        let strobe = json!({"n2": {"offset_seconds": 0.0, "seen": true}});
        assert_eq!(told(strobe), "n2: clock changed, no offset at the end");
        let kill = json!({"gone": true, "nodes_restarted": 1, "programs_ended": 3, "seen_by": "the kernel"});
        assert_eq!(told(kill), "1 node restarted; 3 programs terminated; observed by the kernel");
        assert_eq!([0, 2].map(|it| told(json!({"had_to_be_killed": it}))), ["", "2 had to be killed"]);
        let cut = json!({"leader_changed": true, "links_cut": 4, "packets_dropped": 12_345});
        assert_eq!(told(cut), "the leader changed; 4 links cut; 12,345 packets dropped");
        assert_eq!(told(json!({"gone": false, "programs_ended": 0})), "gone no; 0 programs terminated");
    }

    #[test]
    fn stored_names_of_the_injector_are_reworded() {
        for stored in ["the network that does it", "the disk that does it", "the fault itself"] {
            assert_eq!(told(json!({"seen_by": stored})), "observed by the fault injector");
        }
    }

    #[test]
    fn what_has_no_phrase_is_told_by_its_name_with_its_unit() {
        assert_eq!(told(json!({"unsynced_bytes": [4096, 1]})), "unsynced 4,096 B, 1 B");
        assert_eq!(told(json!({"gap_ms": 4.3, "odd": null})), "gap 4.30 ms; odd –");
        assert_eq!(told(json!({"n1": {"wait_seconds": 2}})), "n1: wait 2.00 s");
        assert_eq!(
            told(json!({"said": "a\u{1b}[2J\nb"})),
            "said a\\u{1b}[2J\\nb",
            "nothing acts on a terminal"
        );
    }
}
