//! A persistent array of rows. A search keeps every state that it has met, so a change must not copy the others.

use std::hash::{BuildHasher as _, Hash, Hasher};
use std::ops::Range;
use std::sync::Arc;

use rustc_hash::FxBuildHasher;
use squall_history::Value;

/// The rows by the numbers of their keys. Equal contents have equal trees, because no node is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cells {
    /// The sum of the hashes of all rows.
    fingerprint: u64,
    height: u32,
    root: Link,
}

type Link = Option<Arc<Node>>;

#[derive(Debug, PartialEq, Eq)]
enum Node {
    Row(Value),
    Halves([Link; 2]),
}

impl Hash for Cells {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.fingerprint);
    }
}

impl Cells {
    /// No rows, with room for so many keys.
    pub fn new(keys: usize) -> Self {
        Cells { fingerprint: 0, height: keys.next_power_of_two().trailing_zeros(), root: None }
    }

    /// Nil if there is no row.
    pub fn get(&self, key: u32) -> &Value {
        self.rows(key..key + 1, false).next().map_or(&Value::Nil, |(_, value)| value)
    }

    /// Nil removes the row.
    pub fn set(&mut self, key: u32, value: &Value) {
        let hash = |value: &Value| {
            if value.is_nil() { 0 } else { squall_hash::mix(FxBuildHasher.hash_one((key, value))) }
        };
        self.fingerprint = self.fingerprint.wrapping_sub(hash(self.get(key))).wrapping_add(hash(value));
        self.root = with(&self.root, self.height, key, value);
    }

    /// The rows of these keys, ascending or in `reverse`.
    pub fn rows(&self, keys: Range<u32>, reverse: bool) -> impl Iterator<Item = (u32, &Value)> {
        let mut left = vec![(&self.root, 0, self.height)];
        std::iter::from_fn(move || {
            loop {
                let (link, first, height) = left.pop()?;
                match link.as_deref().filter(|_| first < keys.end && first + (1 << height) > keys.start) {
                    Some(Node::Row(value)) => return Some((first, value)),
                    Some(Node::Halves(halves)) => {
                        let half = |side: bool| {
                            (
                                &halves[usize::from(side)],
                                first + (u32::from(side) << (height - 1)),
                                height - 1,
                            )
                        };
                        left.extend([half(!reverse), half(reverse)]);
                    }
                    None => {}
                }
            }
        })
    }

    /// What one change allocates.
    pub fn change_bytes(&self) -> usize {
        (self.height as usize + 1) * (size_of::<Node>() + 2 * size_of::<usize>())
    }
}

fn with(link: &Link, height: u32, key: u32, value: &Value) -> Link {
    let Some(below) = height.checked_sub(1) else {
        return (!value.is_nil()).then(|| Arc::new(Node::Row(value.clone())));
    };
    let mut halves =
        if let Some(Node::Halves(halves)) = link.as_deref() { halves.clone() } else { [None, None] };
    let half = &mut halves[(key >> below & 1) as usize];
    *half = with(half, below, key, value);
    halves.iter().any(Option::is_some).then(|| Arc::new(Node::Halves(halves)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::bench::Dice;

    #[test]
    fn cells_are_an_ordered_map_whatever_the_order_of_changes() {
        let mut dice = Dice::new(1);
        for keys in [1, 2, 5, 16, 37] {
            let (mut cells, mut map) = (Cells::new(keys), BTreeMap::new());
            for _ in 0..300 {
                let [key, from, length] = [(); 3].map(|()| dice.roll(keys as u64) as u32);
                let value = Value::from(Some(dice.roll(3) as i64).filter(|&it| it > 0));
                cells.set(key, &value);
                _ = if value.is_nil() { map.remove(&key) } else { map.insert(key, value) };
                let expected = || map.range(from..from + length).map(|(key, value)| (*key, value));
                assert!(cells.rows(from..from + length, false).eq(expected()));
                assert!(cells.rows(from..from + length, true).eq(expected().rev()));
                let mut fresh = Cells::new(keys);
                map.iter().for_each(|(key, value)| fresh.set(*key, value));
                assert_eq!(fresh, cells);
            }
        }
    }
}
