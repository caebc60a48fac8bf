//! The operations that are open at one time, by their ends.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// So many are kept in a sorted list, which is much quicker than a heap. Few histories have more clients.
const FEW: usize = if cfg!(test) { 2 } else { 64 };

/// Each entry is an end and an index, as one number because that compares fastest.
#[derive(Default)]
pub(super) struct Ends {
    descending: Vec<u128>,
    others: BinaryHeap<Reverse<u128>>,
}

impl Ends {
    #[inline]
    pub fn push(&mut self, end: u64, index: u32) {
        let entry = u128::from(end) << 32 | u128::from(index);
        if self.descending.len() == FEW {
            return self.others.push(Reverse(entry));
        }
        // Without a branch for each entry, which the processor could not predict.
        let mut carried = entry;
        for slot in &mut self.descending {
            (*slot, carried) = (carried.max(*slot), carried.min(*slot));
        }
        self.descending.push(carried);
    }

    /// Takes the index of the operation that ends first, if that is before `time` or there is no time.
    #[inline]
    pub fn pop_before(&mut self, time: Option<u64>) -> Option<u32> {
        let limit = time.map_or(u128::MAX, |time| u128::from(time) << 32);
        let listed = self.descending.last().map_or(limit, |&entry| entry.min(limit));
        let entry = match self.others.peek() {
            Some(&Reverse(other)) if other < listed => self.others.pop()?.0,
            _ => self.descending.pop_if(|entry| *entry < limit)?,
        };
        Some(entry as u32)
    }
}
