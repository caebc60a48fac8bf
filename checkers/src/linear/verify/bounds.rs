//! Certificates that two operations contradict each other, whatever the others did: by their sums, or by their revisions.

use serde::Deserialize;
use squall_history::{History, Op, Outcome, Value};

#[derive(Deserialize)]
pub(super) struct Bounds {
    #[serde(default)]
    initial: Value,
    keyed: bool,
    earlier: Option<u32>,
    read: u32,
}

pub(super) fn out_of_bounds(history: &History, claim: &Bounds) -> Result<(), String> {
    let read = |index: u32| {
        let op = history.ops().nth(index as usize).filter(|op| op.f == "read" && op.outcome == Outcome::Ok);
        op.and_then(|op| Some((op, i128::from(op.output.as_int()?))))
            .ok_or(format!("#{index} is no read of a number"))
    };
    let (later, seen) = read(claim.read)?;
    let earlier = claim.earlier.map(read).transpose()?;
    let is_here = |op: &Op<'_>| !claim.keyed || op.key == later.key;
    if earlier.is_some_and(|(op, _)| op.completed > later.invoked || !is_here(&op)) {
        return Err("the first read does not precede the second on its key".to_owned());
    }
    let start = i128::from(claim.initial.as_int().unwrap_or(0));
    let (mut least, mut most) = earlier.map_or((start, start), |(_, sum)| (sum, sum));
    for op in history.ops().filter(|op| is_here(op) && op.outcome != Outcome::Fail && op.f != "read") {
        let size = if op.input.is_nil() { Some(1) } else { op.input.as_int() };
        let amount = match (op.f, size) {
            ("add" | "increment" | "add-and-get", Some(size)) => i128::from(size),
            ("decrement", Some(size)) => -i128::from(size),
            _ => return Err(format!("#{} is no operation of a counter", op.index)),
        };
        if op.invoked > later.completed || earlier.is_some_and(|(first, _)| op.completed < first.invoked) {
            continue;
        }
        let is_certain =
            op.completed < later.invoked && earlier.is_none_or(|(first, _)| first.completed < op.invoked);
        least += if is_certain { amount } else { amount.min(0) };
        most += if is_certain { amount } else { amount.max(0) };
    }
    if i64::try_from(least).is_err() || i64::try_from(most).is_err() || (least..=most).contains(&seen) {
        return Err(format!("#{} may have read any sum from {least} to {most}", later.index));
    }
    Ok(())
}

#[derive(Deserialize)]
pub(super) struct Revisions {
    keyed: bool,
    earlier: u32,
    later: u32,
}

pub(super) fn revisions_contradict(history: &History, claim: &Revisions) -> Result<(), String> {
    // The operation, its revision, whether it made that revision, and the value that it shows for it.
    let seen = |index: u32| {
        let op = history.ops().nth(index as usize).filter(|op| op.outcome == Outcome::Ok)?;
        let (changes, value) = match op.f {
            "read" => (false, Some(op.output)),
            "write" => (true, Some(op.input)),
            "cas" if op.output.as_str() == Some("mismatch") => (false, None),
            "cas" => (true, Some(op.input.as_pair()?.1)),
            _ => return None,
        };
        Some((op, history.meta(index as usize)?.revision?, changes, value))
    };
    let both = seen(claim.earlier).zip(seen(claim.later)).filter(|(a, b)| a.0.index != b.0.index);
    let both = both.filter(|(a, b)| !claim.keyed || a.0.key == b.0.key);
    let ((first, old, made, value), (second, new, changes, other)) =
        both.ok_or("the operations are not two answers of one register with revisions")?;
    let goes_back = first.completed < second.invoked && (new < old || new == old && changes);
    let differs = new == old && (made && changes || value.zip(other).is_some_and(|(a, b)| a != b));
    if goes_back || differs {
        Ok(())
    } else {
        Err(format!("the revisions {old} and {new} do not contradict each other"))
    }
}
