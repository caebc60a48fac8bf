//! Failpoints in plain words.

use std::time::Duration;

use squall_cluster::interception::{Effect, Point};

use super::Action;

/// Different hits that the evidence of an injection spells out. The log has a note for each hit.
const LISTED: usize = 8;

/// The words before the victims' names when an injection begins.
pub(super) fn intent(action: Action) -> &'static str {
    match action {
        Action::Kill => "kills",
        Action::PowerLoss | Action::TornWrite => "cuts the power of",
        Action::Stop => "stops",
        Action::Stall => "stalls threads of",
        Action::Error => "fails system calls of",
    }
}

/// The verb and the name of an operation, without its caller.
fn parts(operation: &str) -> (&str, &str) {
    let operation = operation.rsplit_once(" @").map_or(operation, |(operation, _)| operation);
    operation.split_once(' ').unwrap_or((operation, ""))
}

/// "writing `state`", or "writing it" if `mentioned` is the same file.
fn doing(operation: &str, mentioned: Option<&str>) -> String {
    let (verb, name) = parts(operation);
    let verb = match verb {
        "send" => {
            return match name {
                "client" => "sending to a client",
                "node" => "sending to another node",
                _ => "sending",
            }
            .to_owned();
        }
        "accept" => return "accepting a connection".to_owned(),
        "connect" => return "connecting".to_owned(),
        "read" => "reading",
        "open" => "opening",
        "create" => "opening or creating",
        "truncate" => "truncating",
        "allocate" => "allocating space for",
        "write" => "writing",
        "flush" => "flushing",
        "rename" => "renaming",
        "unlink" => "removing",
        other => other,
    };
    // Masked names may stand for different files.
    let same =
        mentioned.map(parts).is_some_and(|other| other.0 != "send" && other.1 == name) && !name.contains('*');
    match name {
        "" => format!("{verb} a file"),
        _ if same => format!("{verb} it"),
        _ => format!("{verb} `{name}`"),
    }
}

/// Where a failpoint fires.
pub(super) fn place(point: &Point) -> String {
    match (point.after.as_deref(), point.before.as_deref()) {
        (None, None) => "at random failpoints".to_owned(),
        (Some(after), None) => format!("right after {}", doing(after, None)),
        (None, Some(before)) => format!("before {}", doing(before, None)),
        (Some(after), Some(before)) => {
            format!("after {} and before {}", doing(after, None), doing(before, Some(after)))
        }
    }
}

/// What happened to `node` at a point, where a thread may have been `stalled`.
pub(super) fn hit(
    action: Action,
    effect: Effect,
    node: &str,
    point: &Point,
    stalled: Option<Duration>,
) -> String {
    let at = place(point);
    let millis = stalled.map(|time| time.as_millis().max(1));
    let stall =
        millis.map_or_else(String::new, |millis| format!(", where one thread had stalled for {millis} ms"));
    match action {
        Action::Kill => format!("{node} was killed {at}{stall}"),
        Action::PowerLoss | Action::TornWrite => format!("{node} lost power {at}{stall}"),
        Action::Stop => format!("{node} was stopped {at}{stall}"),
        Action::Stall => format!("a thread of {node} stalled for {} ms {at}", millis.unwrap_or_default()),
        Action::Error => {
            let call = point.before.as_deref().unwrap_or_default();
            let error = match (effect, parts(call).0) {
                (_, "accept") => "ENFILE",
                (_, "connect") => "EADDRNOTAVAIL",
                (Effect::NoSpace, _) => "ENOSPC",
                _ => "EIO",
            };
            format!("{node} got {error} when {}", doing(call, None))
        }
    }
}

/// The hits of an injection, in order of time, as one text.
pub(super) fn summary(hits: &[&str]) -> String {
    let mut distinct: Vec<(&str, usize)> = Vec::new();
    for hit in hits {
        match distinct.iter_mut().find(|(text, _)| text == hit) {
            Some((_, count)) => *count += 1,
            None => distinct.push((hit, 1)),
        }
    }
    let unlisted: usize = distinct.iter().skip(LISTED).map(|(_, count)| count).sum();
    let listed = distinct.iter().take(LISTED).map(|(text, count)| match count {
        1 => (*text).to_owned(),
        _ => format!("{text} ({count} times)"),
    });
    let parts: Vec<String> = listed.chain((unlisted > 0).then(|| format!("and {unlisted} more"))).collect();
    if parts.is_empty() { "no failpoint fired".to_owned() } else { parts.join("; ") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hit_is_one_plain_sentence() {
        let point = |after: &str, before: &str| {
            let given = |text: &str| Some(text.to_owned()).filter(|text| !text.is_empty());
            Point { after: given(after), before: given(before) }
        };
        let kill = |after, before| hit(Action::Kill, Effect::Freeze, "n2", &point(after, before), None);
        assert_eq!(
            kill("truncate state", "write state @00a1b2"),
            "n2 was killed after truncating `state` and before writing it"
        );
        assert_eq!(
            kill("flush *.wal", "write *.wal"),
            "n2 was killed after flushing `*.wal` and before writing `*.wal`"
        );
        assert_eq!(kill("send client", ""), "n2 was killed right after sending to a client");
        let stalled = Some(Duration::from_millis(12));
        assert_eq!(
            hit(Action::PowerLoss, Effect::Hold, "n1", &point("", "flush db"), stalled),
            "n1 lost power before flushing `db`, where one thread had stalled for 12 ms"
        );
        let failed = hit(Action::Error, Effect::NoSpace, "n3", &point("write a", "rename a"), None);
        assert_eq!(failed, "n3 got ENOSPC when renaming `a`");
    }

    #[test]
    fn a_summary_counts_repeated_and_unlisted_hits() {
        assert_eq!(summary(&[]), "no failpoint fired");
        let hits = ["a", "b", "a", "c", "d", "e", "f", "g", "h", "i", "j", "i"];
        assert_eq!(summary(&hits), "a (2 times); b; c; d; e; f; g; h; and 3 more");
    }
}
