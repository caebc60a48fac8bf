//! The pages of a file that have no block on the disk. Saving one of them changes the journal.

use std::collections::BTreeMap;
use std::ops::Range;

use super::PAGE;

/// Disjoint ranges of whole pages, as the end of each by its start. The last one reaches beyond the file's end.
///
/// The machine's file system is not asked, because its answer would depend on its kind and on its cache.
#[derive(Clone, Debug, Default)]
pub(super) struct Holes(BTreeMap<u64, u64>);

impl Holes {
    /// The file has this size on the disk.
    pub fn end_at(&mut self, size: u64) {
        let start = size.next_multiple_of(PAGE);
        self.0.split_off(&start);
        match self.0.values_mut().next_back().filter(|end| **end >= start) {
            Some(end) => *end = u64::MAX,
            None => _ = self.0.insert(start, u64::MAX),
        }
    }

    /// The pages of this range have blocks now.
    pub fn fill(&mut self, range: Range<u64>) {
        let Range { start, end } = super::whole_pages(range);
        while let Some(hole) = self.last_in(start..end) {
            self.0.remove(&hole.start);
            self.0.extend([(hole.start, start), (end, hole.end)].into_iter().filter(|(from, to)| from < to));
        }
    }

    /// The last hole that overlaps a range.
    pub fn last_in(&self, range: Range<u64>) -> Option<Range<u64>> {
        let (start, end) = self.0.range(..range.end).next_back()?;
        (*end > range.start && !range.is_empty()).then_some(*start..*end)
    }
}
