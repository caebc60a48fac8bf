//! A first-in first-out list that is linked through its elements: files or epoll items, by their slots.

/// An element of a [`Queue`].
pub(crate) trait Linked {
    fn next(&mut self) -> &mut u16;
}

impl Linked for crate::file::File {
    fn next(&mut self) -> &mut u16 {
        &mut self.next
    }
}

/// All zero is an empty queue.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Queue {
    pub len: u16,
    pub first: u16,
    last: u16,
}

impl Queue {
    pub const EMPTY: Queue = Queue { len: 0, first: 0, last: 0 };

    pub fn push(&mut self, slot: usize, all: &mut [impl Linked]) {
        *all[slot].next() = 0;
        match self.len {
            0 => self.first = slot as u16,
            _ => *all[self.last as usize].next() = slot as u16,
        }
        (self.last, self.len) = (slot as u16, self.len + 1);
    }

    pub fn pop(&mut self, all: &mut [impl Linked]) -> Option<usize> {
        self.len = self.len.checked_sub(1)?;
        let first = usize::from(self.first);
        self.first = *all[first].next();
        Some(first)
    }

    pub fn remove(&mut self, slot: usize, all: &mut [impl Linked]) {
        for _ in 0..self.len {
            if let Some(other) = self.pop(all).filter(|other| *other != slot) {
                self.push(other, all);
            }
        }
    }
}
