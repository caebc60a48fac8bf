//! The simulated properties of files. Real inode numbers, times and owners differ from run to run, and programs make
//! decisions from them.

use crate::EPOCH;

/// How many files a run can have in all.
const INODES: usize = if cfg!(test) { 64 } else { 1 << 18 };
const PLACES: usize = 2 * INODES;

/// A time as `stat` reports it.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Time {
    /// Seconds since 1970.
    pub seconds: i64,
    /// Nanoseconds of the second.
    pub nanos: u64,
}

impl Time {
    /// The time of files that the run has not changed.
    pub const BEGIN: Time = Time::of(EPOCH);

    pub(super) const fn of(nanos: u64) -> Time {
        Time { seconds: (nanos / 1_000_000_000) as i64, nanos: nanos % 1_000_000_000 }
    }
}

/// Where a file comes from.
#[repr(u8)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The machine. Nothing may change it.
    Machine,
    /// The run.
    Run,
    /// The run, and it is a program's output.
    Log,
}

/// The simulated properties of one file.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Inode {
    key: u64,
    /// The inode number that programs see.
    pub number: u64,
    /// Where it comes from.
    pub origin: Origin,
    /// The owner's permissions that a program has removed. The real file keeps them, so that a run is the same for root
    /// and other users, and the harness can always read and remove the file.
    pub withheld: u16,
    /// Whether one of its names was removed, which a faulty disk keeps as a link until that is durable.
    #[doc(hidden)]
    pub has_lost_name: bool,
    /// The minor number of its device, if it lies in a file system without a disk; otherwise 0.
    #[doc(hidden)]
    pub virtual_device: u8,
    /// User and group, once `chown` has set them. Until then a file of the run belongs to whoever asks.
    pub(super) owner: [u32; 2],
    pub(super) has_owner: [bool; 2],
    pub(super) accessed: Time,
    pub(super) born: Time,
    /// The last change of its properties.
    pub changed: Time,
    /// The last change of its contents.
    pub modified: Time,
}

impl Inode {
    const ZERO: Inode = Inode::new(0, 0, Origin::Machine, Time { seconds: 0, nanos: 0 });

    const fn new(key: u64, number: u64, origin: Origin, at: Time) -> Inode {
        let (owner, has_owner, [accessed, born, changed, modified]) = ([0; 2], [false; 2], [at; 4]);
        Inode {
            key,
            number,
            origin,
            withheld: 0,
            has_lost_name: false,
            virtual_device: 0,
            owner,
            has_owner,
            accessed,
            born,
            changed,
            modified,
        }
    }

    /// Its contents have changed.
    pub fn modify(&mut self, now: Time) {
        (self.modified, self.changed) = (now, now);
    }
}

/// What identifies a real file. Linux reuses the number of a removed file, so the time of birth is part of it.
pub fn inode_key(device: [u32; 2], number: u64, born: [u64; 2]) -> u64 {
    let parts = [u64::from(device[0]) << 32 | u64::from(device[1]), number, born[0], born[1]];
    parts.iter().fold(0, |all: u64, part| {
        let mixed = (all ^ part).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        mixed ^ mixed >> 29
    })
}

/// All files seen so far.
#[repr(C)]
#[derive(Debug)]
pub struct Inodes {
    /// A hash table of indices into `all`; 0 is a free place.
    places: [u32; PLACES],
    all: [Inode; INODES],
    len: usize,
    /// The last number that was given to a file.
    numbered: u64,
    /// Whether a file did not fit. Such files share entry 0.
    pub(super) overflowed: bool,
    /// The [`Inode::virtual_device`] of the file that the current call creates.
    #[doc(hidden)]
    pub next_device: u8,
}

impl Inodes {
    pub(super) const NONE: Inodes = Inodes {
        places: [0; PLACES],
        all: [Inode::ZERO; INODES],
        len: 0,
        numbered: 0,
        overflowed: false,
        next_device: 0,
    };

    /// The place of a key, or the free one where it belongs.
    fn place(&self, key: u64) -> usize {
        let mut at = (key >> 32) as usize % PLACES;
        while self.places[at] != 0 && self.all[self.places[at] as usize].key != key {
            at = (at + 1) % PLACES;
        }
        at
    }

    /// A file that was seen before.
    pub fn known(&mut self, key: u64) -> Option<&mut Inode> {
        let index = self.places[self.place(key)] as usize;
        (index != 0).then(|| &mut self.all[index])
    }

    /// A file's entry. One that was not seen before gets this origin, and this number or else the next one.
    pub fn get(&mut self, key: u64, origin: Origin, number: Option<u64>) -> &mut Inode {
        match self.places[self.place(key)] {
            0 => self.create(key, origin, number, Time::BEGIN),
            index => &mut self.all[index as usize],
        }
    }

    /// Gives a copy of a file the properties of its original, if that was seen before.
    pub fn inherit(&mut self, original: u64, copy: u64) {
        if let Some(&mut inode) = self.known(original) {
            *self.create(copy, inode.origin, Some(inode.number), inode.born) = Inode { key: copy, ..inode };
        }
    }

    /// Gives a file of the run the properties that some file had earlier.
    #[doc(hidden)]
    pub fn restore(&mut self, key: u64, earlier: Inode) {
        *self.create(key, Origin::Run, Some(earlier.number), earlier.born) =
            Inode { key, origin: Origin::Run, has_lost_name: false, ..earlier };
    }

    /// The entry of a new file. Times of birth are coarse, so a removed file may have had the same key.
    pub fn create(&mut self, key: u64, origin: Origin, number: Option<u64>, now: Time) -> &mut Inode {
        let place = self.place(key);
        if self.places[place] == 0 && self.len + 1 < INODES {
            self.len += 1;
            self.places[place] = self.len as u32;
        }
        self.overflowed |= self.places[place] == 0;
        self.numbered += u64::from(number.is_none());
        let inode = &mut self.all[self.places[place] as usize];
        *inode = Inode::new(key, number.unwrap_or(self.numbered), origin, now);
        inode
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_numbered_in_order_and_a_reused_key_gets_a_new_number() {
        let mut inodes = std::boxed::Box::new(Inodes::NONE);
        // These keys hash to the same place.
        let keys = [7, 7 | 1 << 60, 9];
        for _ in 0..2 {
            assert_eq!(keys.map(|key| inodes.get(key, Origin::Run, None).number), [1, 2, 3]);
        }
        assert_eq!(inodes.create(7, Origin::Run, None, Time::BEGIN).number, 4);
        assert!(!inodes.overflowed && inodes.known(8).is_none());
        for key in 100..100 + INODES as u64 {
            inodes.get(key << 32, Origin::Run, None);
        }
        assert!(inodes.overflowed);
        assert_eq!(inodes.known(7).map(|inode| inode.number), Some(4));
    }
}
