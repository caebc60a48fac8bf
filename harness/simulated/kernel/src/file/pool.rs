//! Fixed-size pools. Zeroed memory is a valid empty pool, and slots that were never used are never touched.

use crate::BUFFER;
use crate::end::End;

/// Allocates the numbers from 1 to `N - 1`. The most recently freed one comes first, because its memory is warm.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Slots<const N: usize> {
    highest: usize,
    free: List<N>,
}

impl<const N: usize> Slots<N> {
    #[cfg(test)]
    pub const EMPTY: Self = Slots { highest: 0, free: List::EMPTY };

    pub fn take(&mut self) -> Option<usize> {
        if self.free.len > 0 {
            self.free.len -= 1;
            return Some(self.free.items[self.free.len].into());
        }
        (self.highest + 1 < N).then(|| {
            self.highest += 1;
            self.highest
        })
    }

    pub fn give_back(&mut self, slot: usize) {
        self.free.push(slot);
    }

    /// All numbers that were ever taken.
    pub fn used(&self) -> core::ops::Range<usize> {
        1..self.highest + 1
    }
}

/// An unordered list of distinct numbers below `N`.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct List<const N: usize> {
    len: usize,
    items: [u16; N],
}

impl<const N: usize> List<N> {
    #[cfg(test)]
    pub const EMPTY: Self = List { len: 0, items: [0; N] };

    fn push(&mut self, item: usize) {
        self.items[self.len] = item as u16;
        self.len += 1;
    }

    pub fn insert(&mut self, item: usize) {
        if !self.iter().any(|known| known == item) {
            self.push(item);
        }
    }

    pub fn remove(&mut self, item: usize) {
        let found = self.iter().position(|known| known == item);
        if let Some(at) = found {
            self.len -= 1;
            self.items[at] = self.items[self.len];
        }
    }

    pub fn get(&self, at: usize) -> Option<usize> {
        self.items[..self.len].get(at).map(|item| usize::from(*item))
    }

    pub fn iter(&self) -> impl Iterator<Item = usize> + Clone + '_ {
        self.items[..self.len].iter().map(|item| usize::from(*item))
    }
}

/// How many sockets and pipes can have unread data at the same time.
const RINGS: usize = if cfg!(test) { 16 } else { 4096 };

/// The receive buffers. A file has one only while it has unread data, so idle connections cost no memory.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Rings {
    slots: Slots<RINGS>,
    bytes: [[u8; BUFFER]; RINGS],
}

impl Rings {
    #[cfg(test)]
    pub const EMPTY: Rings = Rings { slots: Slots::EMPTY, bytes: [[0; BUFFER]; RINGS] };

    /// Gives `end` a buffer if it has none.
    pub fn reserve(&mut self, end: &mut End) {
        if end.ring == 0 {
            let Some(ring) = self.slots.take() else {
                panic!("more than 4,095 sockets and pipes with unread data are not simulated");
            };
            (end.ring, end.base) = (ring as u16, end.sent);
        }
    }

    /// Takes the buffer back if everything in it has been read.
    pub fn recycle(&mut self, end: &mut End) {
        if end.read == end.sent {
            self.discard(end);
        }
    }

    pub fn discard(&mut self, end: &mut End) {
        if end.ring != 0 {
            self.slots.give_back(core::mem::take(&mut end.ring).into());
        }
    }

    /// The `len` bytes at position `at` of a stream. The second piece is empty unless they wrap around.
    pub fn pieces(&mut self, end: &End, at: u64, len: usize) -> [&mut [u8]; 2] {
        let (wrapped, straight) = self.bytes[end.ring as usize].split_at_mut(Rings::offset(end, at));
        let first = len.min(straight.len());
        [&mut straight[..first], &mut wrapped[..len - first]]
    }

    pub fn put(&mut self, end: &End, at: u64, bytes: &[u8]) {
        let [first, second] = self.pieces(end, at, bytes.len());
        let (begin, rest) = bytes.split_at(first.len());
        first.copy_from_slice(begin);
        second.copy_from_slice(rest);
    }

    pub fn get(&self, end: &End, at: u64, into: &mut [u8]) {
        let (wrapped, straight) = self.bytes[end.ring as usize].split_at(Rings::offset(end, at));
        let (begin, rest) = into.split_at_mut(into.len().min(straight.len()));
        begin.copy_from_slice(&straight[..begin.len()]);
        rest.copy_from_slice(&wrapped[..rest.len()]);
    }

    fn offset(end: &End, at: u64) -> usize {
        (at - end.base) as usize % BUFFER
    }
}
