//! A store with a comparator of its own, as for addresses or UUIDs. No list of these is complete, so the scans must show it: their rows
//! contradict the order of bytes, but all fit one other order. A store that ignores a bound contradicts itself.

use std::collections::{BTreeSet, HashMap};

use petgraph::algo::toposort;
use petgraph::graph::DiGraph;
use squall_history::{History, Value};

use super::conventions::{Scan, scans};
use super::reads::without;
use super::{Doubt, SYSTEMATIC};

/// Texts of so many bytes are identifiers, which stores often keep in another form.
const ID_MIN: usize = 32;

/// The pairs of a lesser and a greater key that a scan shows.
fn pairs<'a>(scan: &Scan<'a>) -> Vec<(&'a Value, &'a Value)> {
    let bound = |name| scan.part(name).filter(|it| !it.is_nil());
    let mut all = Vec::from_iter(scan.ascending().windows(2).map(|two| (two[0], two[1])));
    for key in scan.keys() {
        all.extend(
            [bound("after"), bound("from").filter(|it| *it != key)].into_iter().flatten().map(|it| (it, key)),
        );
        all.extend(
            [bound("to"), bound("through").filter(|it| *it != key)].into_iter().flatten().map(|it| (key, it)),
        );
    }
    all
}

fn is_acyclic(order: &BTreeSet<(&Value, &Value)>) -> bool {
    let mut nodes = HashMap::new();
    let mut node = |key| {
        let fresh = nodes.len() as u32;
        *nodes.entry(key).or_insert(fresh)
    };
    toposort(&DiGraph::<(), ()>::from_edges(order.iter().map(|&(a, b)| (node(a), node(b)))), None).is_ok()
}

pub(super) fn of_keys(history: &History) -> Option<Doubt> {
    let order = BTreeSet::from_iter(scans(history).flat_map(|it| pairs(&it)));
    let contrary =
        Vec::from_iter(order.iter().filter_map(|(a, b)| a.as_str().zip(b.as_str())).filter(|(a, b)| a > b));
    // Texts of one length have the same order as their numbers, so one such pair is more likely a bug.
    let (lesser, greater) = contrary
        .iter()
        .find(|(a, b)| a.len() != b.len() || a.len() >= ID_MIN)
        .or(contrary.get(SYSTEMATIC - 1))?;
    let advice = format!(
        "the scans fit one order of the keys, but not that of their bytes: {lesser:?} comes before {greater:?}. If it should, record keys that \
         sort as the store does; if not, pass --literal"
    );
    is_acyclic(&order).then(|| Doubt { other: without(history, scans(history).map(|it| it.op)), advice })
}
