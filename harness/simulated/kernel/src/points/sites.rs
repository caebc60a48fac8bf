//! The table of sites, and the chance that a random trigger fires at each.

use core::fmt::{self, Write as _};

use super::operation::{Operation, Verb};
use crate::address::NODES;

/// Places in the table. Place 0 is shared by the sites for which there is no room.
const PLACES: usize = if cfg!(test) { 64 } else { 4096 };
/// Places that are tried for one key.
const PROBES: usize = 32;
/// Weights are in thousandths, and chances in millionths.
const WEIGHT_ONE: u64 = 1000;
const WEIGHT_MAX: u64 = 1000 * WEIGHT_ONE;
pub(super) const CERTAIN: u64 = 1_000_000;
/// A site is rare until it has been reached so often.
const RARE: u64 = 32;
/// Divides the weight of sends. They are the majority of sites, but a crash there leaves the files as another crash would.
const SEND_DIVISOR: u64 = 16;

/// A hash of `bytes`, continued from the hash `from`.
pub(super) fn digest(from: u64, bytes: &[u8]) -> u64 {
    bytes.iter().fold(from, |hash, byte| {
        let hash = (hash ^ u64::from(*byte) ^ 0x100).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        hash ^ hash >> 29
    })
}

/// The key of the site with this name.
pub fn key_of(name: impl fmt::Display) -> u64 {
    struct Key(u64);
    impl fmt::Write for Key {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0 = digest(self.0, text.as_bytes());
            Ok(())
        }
    }
    let mut key = Key(0);
    // `Key` accepts every text.
    let _ = write!(key, "{name}");
    key.0.max(1)
}

/// A place where a program makes an operation. It is written as `truncate state > write state`, followed by
/// ` @1a2b3c` if the caller is known.
#[repr(C)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Site {
    previous: Operation,
    pub(super) operation: Operation,
    pub(super) caller: u32,
}

impl Site {
    const NONE: Site = Site { previous: Operation::NONE, operation: Operation::NONE, caller: 0 };

    pub(super) fn new(previous: Operation, operation: Operation, caller: u32) -> Site {
        // Threads of a pool run unrelated tasks in any order. If the caller identifies the task, only an earlier
        // operation on the same file adds information.
        let related = caller == 0 || previous.name == operation.name;
        Site { previous: if related { previous } else { Operation::NONE }, operation, caller }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.previous.verb != Verb::None {
            write!(f, "{} > ", self.previous)?;
        }
        write!(f, "{}", self.operation)?;
        if self.caller != 0 {
            write!(f, " @{:06x}", self.caller)?;
        }
        Ok(())
    }
}

/// What happened at a site in this run.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct Tally {
    /// The site.
    pub site: Site,
    /// How often a node reached it.
    pub count: u64,
    /// How often a trigger fired there.
    pub hits: u64,
    key: u64,
    weight: u64,
    /// When each node last reached it.
    last: [u64; NODES],
}

impl Tally {
    const FREE: Tally = Tally { site: Site::NONE, count: 0, hits: 0, key: 0, weight: 0, last: [0; NODES] };

    /// The nodes that have reached it, each with the time of its last visit.
    #[doc(hidden)]
    pub fn visitors(&self) -> impl Iterator<Item = (usize, u64)> {
        self.last.into_iter().enumerate().filter(|(_, last)| *last != 0)
    }

    /// The weight in millionths, which falls with each hit so that untried sites come first.
    fn appeal(&self) -> u64 {
        let kind = if self.site.operation.verb == Verb::Send { SEND_DIVISOR } else { 1 };
        self.weight * (CERTAIN / WEIGHT_ONE) / (1 + self.hits.min(30)).pow(2) / kind
    }
}

#[repr(C)]
#[derive(Debug)]
pub(super) struct Sites([Tally; PLACES]);

impl Sites {
    pub const ZERO: Sites = Sites([Tally::FREE; PLACES]);

    fn place(&mut self, key: u64) -> usize {
        let start = (key >> 32) as usize;
        let mut places = (start..start + PROBES).map(|n| 1 + n % (PLACES - 1));
        let place = places.find(|&place| [0, key].contains(&self.0[place].key)).unwrap_or(0);
        if self.0[place].key == 0 {
            (self.0[place].key, self.0[place].weight) = (key, WEIGHT_ONE);
        }
        place
    }

    /// Counts a visit. Returns the site's place, and when the node last reached it.
    pub fn reach(&mut self, site: Site, node: usize, now: u64) -> (u16, u64) {
        let place = self.place(key_of(site));
        let tally = &mut self.0[place];
        (tally.site, tally.count) = (site, tally.count + 1);
        (place as u16, core::mem::replace(&mut tally.last[node], now))
    }

    pub fn at(&self, place: u16) -> &Tally {
        &self.0[usize::from(place)]
    }

    pub fn weigh(&mut self, key: u64, weight: u64) {
        match self.place(key) {
            0 => {}
            place => self.0[place].weight = weight.min(WEIGHT_MAX),
        }
    }

    /// Counts a hit, and returns its site.
    pub fn hit(&mut self, place: u16) -> Site {
        let tally = &mut self.0[usize::from(place)];
        tally.hits += 1;
        tally.site
    }

    pub fn reached(&self) -> impl Iterator<Item = &Tally> {
        self.0[1..].iter().filter(|tally| tally.count > 0)
    }

    /// The total appeal of the sites that a node visits regularly, among those with a `wanted` verb.
    pub fn competition(&self, node: usize, wanted: impl Fn(Verb) -> bool) -> u64 {
        let regular = self.0.iter().filter(|tally| tally.count > RARE && tally.last[node] != 0);
        let total: u64 = regular.filter(|tally| wanted(tally.site.operation.verb)).map(Tally::appeal).sum();
        if total == 0 { CERTAIN } else { total }
    }

    /// The chance of firing at one visit, `gap` after the previous one.
    ///
    /// It grows with the gap, so that a site gets the same share of hits however often it is reached, and all regular
    /// sites together fire once in `mean`. Rare sites get an additional chance, because they may not come again.
    pub fn chance(&self, place: u16, gap: u64, mean: u64, competition: u64) -> u64 {
        let tally = &self.0[usize::from(place)];
        let appeal = tally.appeal();
        let share = u128::from(appeal) * u128::from(gap) * u128::from(CERTAIN)
            / (u128::from(mean.max(1)) * u128::from(competition));
        let novelty = if tally.count <= RARE { appeal / (4 * tally.count.max(1)) } else { 0 };
        share.min(u128::from(CERTAIN)) as u64 + novelty
    }
}
