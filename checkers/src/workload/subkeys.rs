//! Subkeys: one client writes the parts of a key one after the other, others read them from the last to the first.
//! Whoever saw a later part must see the earlier ones.

use squall_history::{History, Op, Outcome, Value};

use super::report::{anomaly, few};
use crate::{Budget, Check, Verdict};

/// Judges reads of `[key, [last part, …, first part]]`, where a part that is not there is nil. How parts are written
/// does not matter.
#[derive(Clone, Copy, Debug, Default)]
pub struct Subkeys;

/// The parts that an ok read saw, the last first.
fn parts<'a>(op: &Op<'a>) -> Option<&'a [Value]> {
    if op.f != "read" || op.outcome != Outcome::Ok {
        return None;
    }
    match op.output.as_pair() {
        Some((_, Value::List(parts))) => Some(parts),
        _ if !op.key.is_nil() => op.output.as_list(),
        _ => None,
    }
}

impl Subkeys {
    /// Whether a history has such reads, and no others.
    pub fn fits(history: &History) -> bool {
        let mut reads = history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok).peekable();
        reads.peek().is_some() && reads.all(|op| parts(&op).is_some())
    }
}

impl Check for Subkeys {
    fn name(&self) -> &str {
        "sequential"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let (mut all, mut some, mut none) = (0u64, 0u64, 0u64);
        let mut found = Vec::new();
        for op in history.ops() {
            let Some(parts) = parts(&op) else { continue };
            let seen = parts.iter().position(|part| !part.is_nil());
            let missing = seen.and_then(|from| parts[from..].iter().position(Value::is_nil));
            none += u64::from(seen.is_none());
            all += u64::from(parts.iter().all(|part| !part.is_nil()));
            some += u64::from(parts.iter().any(Value::is_nil));
            if let (Some(seen), Some(_)) = (seen, missing) {
                let text = format!(
                    "#{} saw {}, but not every subkey that the same client had written before it.",
                    op.index, parts[seen]
                );
                found.push(anomaly("sequential", "out-of-order", text, vec![op.index]));
            }
        }
        if all + some == 0 {
            return Verdict::unknown("sequential", "no key was read with its subkeys");
        }
        let bad = found.len();
        Verdict::from_anomalies("sequential", few(found))
            .with("all_count", all)
            .with("some_count", some)
            .with("none_count", none)
            .with("bad_count", bad)
    }
}

#[cfg(test)]
mod tests {
    use squall_history::import::{Options, read};

    use super::*;
    use crate::Valid;

    fn judge(parts: &str) -> Verdict {
        let text =
            format!("{{:type :invoke :f :read :value [7 nil]}} {{:type :ok :f :read :value [7 {parts}]}}");
        let history = read(text.as_bytes(), &Options::default()).unwrap().history;
        assert!(Subkeys::fits(&history));
        Subkeys.check(&history, &Budget::default())
    }

    #[test]
    fn whoever_sees_a_later_part_sees_the_earlier_ones() {
        for good in ["[nil nil nil]", "[nil \"7_1\" \"7_0\"]", "[\"7_2\" \"7_1\" \"7_0\"]"] {
            assert_eq!(judge(good).valid, Valid::Yes, "{good}");
        }
        let bad = judge("[nil \"7_1\" nil]");
        assert_eq!((bad.valid, &bad.details["bad_count"]), (Valid::No, &1.into()));
    }
}
