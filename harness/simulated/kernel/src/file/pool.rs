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

/// The unit in which buffers get memory, and how many units all of them have together.
pub(crate) const PAGE: usize = 1 << 14;
const PAGES: usize = if cfg!(test) { 32 } else { 8192 };

/// The receive buffers. Each is a ring that has memory only while it has unread data, so idle connections cost none.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Rings {
    slots: Slots<PAGES>,
    pages: [[u8; PAGE]; PAGES],
}

impl Rings {
    pub const EMPTY: Rings = Rings { slots: Slots::EMPTY, pages: [[0; PAGE]; PAGES] };

    /// Takes the memory of a buffer back if everything in it has been read.
    pub fn recycle(&mut self, end: &mut End) {
        if end.read == end.sent {
            self.discard(end);
        }
    }

    pub fn discard(&mut self, end: &mut End) {
        for page in end.pages.iter_mut().filter(|page| **page != 0) {
            self.slots.give_back(core::mem::take(page).into());
        }
        end.base = end.sent;
    }

    /// The bytes at position `at` of a stream: `len` of them, or as many as are in one page.
    pub fn piece(&mut self, end: &mut End, at: u64, len: usize) -> &mut [u8] {
        let (index, range) = Rings::locate(end, at, len);
        if end.pages[index] == 0 {
            let Some(page) = self.slots.take() else {
                panic!("more than 128 MiB of buffers for unread data in sockets and pipes are not simulated");
            };
            end.pages[index] = page as u16;
        }
        &mut self.pages[end.pages[index] as usize][range]
    }

    pub fn put(&mut self, end: &mut End, at: u64, bytes: &[u8]) {
        let mut done = 0;
        while done < bytes.len() {
            let piece = self.piece(end, at + done as u64, bytes.len() - done);
            piece.copy_from_slice(&bytes[done..done + piece.len()]);
            done += piece.len();
        }
    }

    pub fn get(&self, end: &End, at: u64, into: &mut [u8]) {
        let mut done = 0;
        while done < into.len() {
            let (index, range) = Rings::locate(end, at + done as u64, into.len() - done);
            let piece = &self.pages[end.pages[index] as usize][range];
            into[done..done + piece.len()].copy_from_slice(piece);
            done += piece.len();
        }
    }

    /// Which of an end's pages has a position, and the range of up to `len` bytes in it.
    fn locate(end: &End, at: u64, len: usize) -> (usize, core::ops::Range<usize>) {
        let offset = (at - end.base) as usize % BUFFER;
        (offset / PAGE, offset % PAGE..PAGE.min(offset % PAGE + len))
    }
}
