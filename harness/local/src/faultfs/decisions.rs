//! What the active faults make of each call to the disk.

use std::io;
use std::ops::Range;
use std::time::Instant;

use squall_cluster::{DiskCall, DiskDecision};

use super::journal::Place;
use super::state::{OpenFile, Shared, lock};

impl Shared {
    /// What faults make of a call on a file.
    pub fn decide(&self, call: DiskCall, ino: u64, bytes: u64, grows: impl FnOnce() -> bool) -> DiskDecision {
        if !self.rules.any() {
            return DiskDecision::default();
        }
        let path = self.tree().path(ino).unwrap_or_default();
        self.rules.decide(call, path.as_os_str().as_encoded_bytes(), bytes, grows(), Instant::now())
    }

    /// What faults make of a write, and how many bytes it writes. A store to a mapping has happened already, so it always has room.
    pub fn decide_write(
        &self,
        ino: u64,
        open: &OpenFile,
        range: Range<u64>,
        is_mapped: bool,
    ) -> io::Result<(DiskDecision, u32)> {
        let (rules, length) = (&self.rules, range.end - range.start);
        if !rules.any() {
            return Ok((DiskDecision::default(), length as u32));
        }
        let fitting =
            if is_mapped { length } else { lock(&open.state.room).fitting(open.size()?, range.clone()) };
        let decision = self.decide(DiskCall::Write, ino, length, || fitting < length);
        Ok(match rules.shorten(&decision, &ino.to_le_bytes(), range, fitting) {
            Some(bytes) => (DiskDecision { refuse: None, ..decision }, bytes as u32),
            None => (decision, length as u32),
        })
    }

    /// What faults make of a call on a name.
    pub fn decide_place(&self, call: DiskCall, place: &Place, grows: bool) -> DiskDecision {
        if !self.rules.any() {
            return DiskDecision::default();
        }
        let path = self.tree().path_of(place).unwrap_or_default();
        self.rules.decide(call, path.as_os_str().as_encoded_bytes(), 0, grows, Instant::now())
    }
}
