//! Whether the answers of a function all have one form. If none of them says no in a known way, another form may be the no.

use std::collections::BTreeMap;

use rustc_hash::FxHashSet;

use crate::{Op, Value};

/// The parts of all answers that are at one path.
type Column<'a> = Vec<(&'a Op<'a>, &'a Value)>;

/// Whether the answers of these compare-and-sets differ only by versions, and by what they repeat of their requests.
pub(super) fn are_alike(calls: &[Op<'_>]) -> bool {
    let mut columns = BTreeMap::new();
    calls.iter().for_each(|op| add(&mut columns, op, op.output, String::new()));
    columns.values().all(|column| column.len() == calls.len() && tells_nothing(column))
}

fn add<'a>(columns: &mut BTreeMap<String, Column<'a>>, op: &'a Op<'a>, part: &'a Value, path: String) {
    let is_argument = op.input.as_list().is_some_and(|both| both.contains(part));
    match (part.as_list(), part.as_map()) {
        (Some(items @ [_, ..]), _) if !is_argument => {
            items.iter().enumerate().for_each(|(at, item)| add(columns, op, item, format!("{path}/{at}")))
        }
        (_, Some(fields @ [_, ..])) if !is_argument => {
            fields.iter().for_each(|(name, field)| add(columns, op, field, format!("{path}/{name}")))
        }
        _ => {
            let sentence =
                part.as_str().filter(|text| !is_argument && text.contains(' ')).unwrap_or_default();
            let words = sentence.split(' ').filter(|word| word.chars().all(char::is_alphabetic));
            columns.entry(path + &String::from_iter(words)).or_default().push((op, part));
        }
    }
}

/// Whether a part is the same for each key, always one of the arguments, or a version: one that never repeats for a key.
fn tells_nothing(column: &Column<'_>) -> bool {
    let echoes = |place: usize| {
        column
            .iter()
            .filter(|(op, part)| op.input.as_list().and_then(|it| it.get(place)) == Some(part))
            .count()
    };
    let keys = FxHashSet::from_iter(column.iter().map(|(op, _)| op.key)).len();
    let distinct = FxHashSet::from_iter(column.iter().map(|(op, part)| (op.key, *part))).len();
    // A small version may equal an argument by chance.
    let is_rarely_an_echo = 4 * echoes(0).max(echoes(1)) < column.len()
        || column.iter().all(|(op, _)| op.output.as_int().is_some());
    distinct == keys
        || echoes(0).max(echoes(1)) == column.len()
        || distinct == column.len() && is_rarely_an_echo
}
