//! Stores that select rows by rules of their own: comparators, collations, conversions and wildcards. No list of these is complete, so the
//! rows must show it. A store is in doubt if it returns rows that do not fit, but only where stores disagree. One that ignores a bound or a
//! condition also gets the plain comparisons wrong.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use squall_checkers::Verdict;
use squall_history::{History, Value};

use super::collations::letters;
use super::conventions::{Scan, is_ranged, scans, steps};
use super::reads::{loosely, without};
use super::refusals::ANSWERS_MIN;
use super::{Doubt, without_effects};

/// Texts of so many bytes are identifiers, which stores often keep in another form.
const ID_MIN: usize = 32;
const WILDCARDS: [char; 5] = ['_', '%', '*', '?', '['];

/// A key or a value that a scan should not have returned there.
struct Misfit<'a> {
    returned: &'a Value,
    /// Whether all stores agree on that.
    is_plain: bool,
}

/// Whether all stores order two different values alike.
fn is_plain(one: &Value, other: &Value) -> bool {
    let is_number = |it: &Value| it.as_int().is_some() || it.as_float().is_some();
    let Some((one, other)) =
        one.as_str().zip(other.as_str()).filter(|_| !is_number(one) && !is_number(other))
    else {
        return is_number(one) && is_number(other);
    };
    let shared = one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count();
    let [one_rest, other_rest] = [one, other].map(|it| &it.as_bytes()[shared..]);
    let digits = |rest: &[u8]| rest.iter().take_while(|it| it.is_ascii_digit()).count();
    let is_small = |rest: &[u8]| rest.first().is_none_or(u8::is_ascii_lowercase);
    one.len() < ID_MIN
        && !one.starts_with('-')
        && (is_small(one_rest) && is_small(other_rest)
            || digits(one_rest) > 0 && digits(one_rest) == digits(other_rest))
}

/// The keys that lie outside of the range or out of order. One that equals a bound is left to the question about bounds.
fn of_keys<'a>(scan: &Scan<'a>) -> Vec<Misfit<'a>> {
    let bounds =
        |names: [&'static str; 2]| names.into_iter().filter_map(|it| scan.part(it)).filter(|it| !it.is_nil());
    let mut pairs =
        Vec::from_iter(scan.ascending().windows(2).filter(|two| two[0] > two[1]).map(|two| (two[1], two[0])));
    for key in scan.keys() {
        pairs.extend(
            bounds(["from", "after"])
                .filter(|it| key < *it)
                .chain(bounds(["to", "through"]).filter(|it| key > *it))
                .map(|it| (key, it)),
        );
    }
    let prefix = scan.part("prefix").and_then(Value::as_str);
    let unprefixed = scan.keys().filter_map(|returned| {
        let (key, prefix) = returned.as_str().zip(prefix).filter(|(key, prefix)| !key.starts_with(prefix))?;
        let certain = prefix.split(WILDCARDS).next().unwrap_or_default();
        Some(Misfit {
            returned,
            is_plain: !letters(key).starts_with(&letters(certain))
                || letters(certain).is_empty() && certain == prefix,
        })
    });
    pairs
        .into_iter()
        .map(|(returned, other)| Misfit { returned, is_plain: is_plain(returned, other) })
        .chain(unprefixed)
        .collect()
}

/// The conditions of a predicate that a value does not meet.
fn of_value<'a>(predicate: &Value, returned: &'a Value) -> Vec<Misfit<'a>> {
    let Some((name, rest)) = predicate.as_list().and_then(<[_]>::split_first) else { return Vec::new() };
    let is_plain = match (name.as_str().unwrap_or_default(), rest) {
        ("and", all) => return all.iter().flat_map(|it| of_value(it, returned)).collect(),
        ("mod", [Value::Int(modulus @ 1..), Value::Int(rest)]) => returned
            .as_int()
            .is_none_or(|it| it.rem_euclid(*modulus) != *rest)
            .then_some(matches!(returned, Value::Int(0..))),
        (sign @ ("=" | "<" | "<=" | ">" | ">="), [operand]) => {
            let is_comparable =
                returned.as_str().is_some() == operand.as_str().is_some() || is_plain(returned, operand);
            let wanted = match returned.cmp(operand) {
                Ordering::Less => '<',
                Ordering::Equal => '=',
                Ordering::Greater => '>',
            };
            // Equality is in doubt only between values that look alike.
            let are_alike = sign != "=" || letters(&loosely(returned)) == letters(&loosely(operand));
            (!is_comparable || !sign.contains(wanted))
                .then(|| returned == operand || !are_alike || is_plain(returned, operand))
        }
        _ => None,
    };
    Vec::from_iter(is_plain.map(|is_plain| Misfit { returned, is_plain }))
}

pub(super) fn by_other_rules(history: &History) -> Option<Doubt> {
    let mut example = None;
    for scan in scans(history) {
        let of_values = scan.selected().flat_map(|value| of_value(scan.range, value));
        for misfit in of_keys(&scan).into_iter().chain(of_values) {
            (!misfit.is_plain).then_some(())?;
            example.get_or_insert((scan.op.index, scan.range, misfit.returned));
        }
    }
    let (index, range, returned) = example?;
    let advice = format!(
        "operation #{index} asks for {range}, and {returned} does not fit there by bytes or numbers. All rows that do not fit may follow \
         from a collation, a conversion or a wildcard. If they should, use keys and values that the store compares by bytes or numbers; if not, \
         pass --literal"
    );
    Some(Doubt { other: without(history, scans(history).map(|it| it.op)), advice })
}

/// A limit keeps the first rows. If no scan lists two, nothing shows in which order the store has them, or that it has one.
pub(super) fn unshown_order(history: &History) -> Option<Doubt> {
    let cut = || scans(history).filter(Scan::is_cut);
    let example = cut().nth(ANSWERS_MIN - 1)?;
    let rows = history.ops().flat_map(|op| steps(&op)).filter(|step| !is_ranged(step.0));
    let keys = Vec::from_iter(BTreeSet::from_iter(rows.map(|step| step.1)));
    // Two texts do not show whether numbers come before or after them.
    let are_mixed =
        |keys: &[&Value]| keys.windows(2).any(|two| two[0].as_str().is_some() != two[1].as_str().is_some());
    let has_mixed = are_mixed(&keys);
    let shows_order = |scan: Scan<'_>| {
        let listed = scan.ascending();
        listed.len() > 1 && (!has_mixed || are_mixed(&listed)) || of_keys(&scan).iter().any(|it| it.is_plain)
    };
    (!scans(history).any(shows_order)).then_some(())?;
    // The bytes of a number sort as it does only if there is one, and no sign.
    let are_plain = keys.windows(2).all(|two| is_plain(two[0], two[1]))
        && keys.iter().all(|key| key.as_int().is_none_or(|it| u8::try_from(it).is_ok()));
    (!are_plain || cut().all(|it| it.is_map())).then(|| Doubt {
        other: without(history, cut().map(|it| it.op)),
        advice: format!(
            "the history is invalid only by scans that reach their limit, such as #{}, and no scan shows the order of keys. If that is the order \
             of their bytes or numbers, pass --literal; if not, leave out scans with a limit",
            example.op.index
        ),
    })
}

/// A priority queue that only seems to return its elements out of order may compare them by rules of its own. `is_pool` tells whether the
/// history is valid without any order.
pub(super) fn of_priorities(
    history: &History,
    verdict: &Verdict,
    is_pool: impl Fn() -> bool,
) -> Option<Doubt> {
    let ops = verdict.anomalies.iter().flat_map(|it| &it.operations).map(|&index| history.op(index as usize));
    let elements = BTreeSet::from_iter(ops.flat_map(|op| [op.input, op.output]).filter(|it| !it.is_nil()));
    let elements = Vec::from_iter(elements);
    let is_open = |one: &Value, other: &Value| match one.as_list().zip(other.as_list()) {
        Some((one, other)) => {
            one.iter().zip(other).find(|it| it.0 != it.1).is_some_and(|it| !is_plain(it.0, it.1))
        }
        None => !is_plain(one, other),
    };
    let two = elements.windows(2).find(|two| is_open(two[0], two[1]))?;
    is_pool().then(|| Doubt {
        other: without_effects(history),
        advice: format!(
            "only the order of elements is wrong, and stores differ on that of {} and {}. If they should be compared by bytes or numbers, \
             pass --literal; if not, record elements that are",
            two[0], two[1]
        ),
    })
}
