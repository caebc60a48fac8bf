//! Finds numbers that go back or come twice, such as versions, offsets and sequence numbers, where those of the passing twin only rise.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::activity::Verb;

use super::exchanges::gist;
use super::trails::{CLIENTS, Trails};
use crate::run::logs::template;

/// The twin must have so many different values.
const SAMPLE_MIN: usize = 6;
/// The numbers of one call that are looked at.
const NUMBERS_MAX: usize = 6;

/// The peer or else the own host, the file, and the words before the number.
type Series = (u8, u64, u64);

/// The numbers of each series in order of time, each with its action. A repeated request counts once, and operations' values do not.
fn series(run: &Trails) -> BTreeMap<Series, Vec<(u64, usize)>> {
    let (mut all, mut seen) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
    for (index, action) in run.activity.actions.iter().enumerate() {
        let host = action.socket.map_or(action.host, |it| it.hosts[1]);
        if !matches!(action.verb, Verb::Send | Verb::Write) || action.host == CLIENTS {
            continue;
        }
        let text = gist(&action.text);
        if !seen.insert((host, run.trails[index], text.clone())) {
            continue;
        }
        let words = Vec::from_iter(text.split(|c: char| !c.is_ascii_alphanumeric() && c != '.'));
        let numbers = (0..words.len()).filter_map(|at| Some((at, words[at].parse::<u64>().ok()?)));
        for (at, number) in numbers.take(NUMBERS_MAX).filter(|(at, _)| {
            words[*at].len() < super::trails::MARK_MIN || !run.marks.contains_key(words[*at])
        }) {
            let before = template(&words[..at].join(" ")).wrapping_add(at as u64);
            all.entry((host, template(&action.file), before)).or_default().push((number, index));
        }
    }
    all
}

/// For each action with such a number: the number, and the earlier action with the same, or else with the highest.
pub(super) fn reversals(here: &Trails, twin: &Trails) -> BTreeMap<usize, (u64, usize)> {
    let (usual, mut found) = (series(twin), BTreeMap::new());
    for (name, own) in series(here) {
        let Some(theirs) = usual.get(&name).filter(|all| all.is_sorted_by_key(|it| it.0)) else { continue };
        let (different, mut seen) = (theirs.chunk_by(|a, b| a.0 == b.0).count(), BTreeMap::new());
        for (number, index) in own.into_iter().filter(|_| different >= SAMPLE_MIN) {
            let same = seen.get(&number).filter(|_| different == theirs.len());
            let higher = seen.last_key_value().filter(|(highest, _)| **highest > number).map(|(_, it)| it);
            found.extend(same.or(higher).map(|earlier| (index, (number, *earlier))));
            seen.entry(number).or_insert(index);
        }
    }
    found
}
