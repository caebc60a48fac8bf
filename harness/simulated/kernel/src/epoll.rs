//! epoll. As in Linux, a change of a file queues the items that watch it, and `epoll_wait` looks only at queued items.

use crate::arch::EPOLL_DATA;
use crate::file::ready::{ERR, HUP, IN, OUT};
use crate::file::{CLOEXEC, Kind, Slots, has_unknown, wrong_kind};
use crate::queue::Linked;
use crate::{Kernel, Program, errno, numbers as nr};

/// Items of all instances together.
const ITEMS: usize = if cfg!(test) { 64 } else { 1 << 15 };
const EDGE: u32 = 1 << 31;
const ONE_SHOT: u32 = 1 << 30;
const WAKE_UP: u32 = 1 << 29;
/// Linux wakes "one or more" of the exclusive waiters. Here all are woken.
const EXCLUSIVE: u32 = 1 << 28;
const ADD: u32 = 1;
const DELETE: u32 = 2;
const MODIFY: u32 = 3;
/// How deeply instances can be nested.
const DEPTH_MAX: usize = 4;

/// A file that an instance watches.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Item {
    /// 0 for a free slot.
    instance: u16,
    file: u16,
    /// The next item that watches the same file, and the next in the instance's queue.
    sibling: u16,
    next: u16,
    queued: bool,
    descriptor: u32,
    events: u32,
    data: u64,
}

impl Item {
    const FREE: Item =
        Item { instance: 0, file: 0, sibling: 0, next: 0, queued: false, descriptor: 0, events: 0, data: 0 };
}

impl Linked for Item {
    fn next(&mut self) -> &mut u16 {
        &mut self.next
    }
}

#[repr(C)]
#[derive(Debug)]
pub(crate) struct Items {
    slots: Slots<ITEMS>,
    all: [Item; ITEMS],
}

impl Items {
    pub const EMPTY: Items = Items { slots: Slots::EMPTY, all: [Item::FREE; ITEMS] };

    /// The slots of a linked list, from `first` on.
    fn chain(&self, first: u16, next: fn(&Item) -> u16) -> impl Iterator<Item = usize> + '_ {
        core::iter::successors(Some(first), move |slot| Some(next(&self.all[*slot as usize])))
            .map(usize::from)
            .take_while(|slot| *slot != 0)
    }
}

impl Kernel {
    /// `epoll_create1`.
    pub(crate) fn open_epoll<P: Program>(&mut self, flags: u64, program: &mut P) -> i64 {
        if has_unknown(flags, CLOEXEC) { errno::EINVAL } else { self.open(Kind::Epoll, flags, program) }
    }

    pub(crate) fn close_epoll(&mut self, instance: usize) {
        self.files[instance].queue = crate::queue::Queue::EMPTY;
        for slot in self.tables.items.slots.used() {
            if usize::from(self.tables.items.all[slot].instance) == instance {
                self.remove_item(slot);
            }
        }
    }

    /// Removes a closed file from all instances.
    pub(crate) fn unwatch(&mut self, file: usize) {
        while self.files[file].watchers != 0 {
            self.remove_item(self.files[file].watchers.into());
        }
    }

    fn watchers(&self, file: usize) -> impl Iterator<Item = usize> + '_ {
        self.tables.items.chain(self.files[file].watchers, |item| item.sibling)
    }

    fn remove_item(&mut self, slot: usize) {
        let item = self.tables.items.all[slot];
        let before = self
            .watchers(item.file.into())
            .find(|other| usize::from(self.tables.items.all[*other].sibling) == slot);
        let items = &mut self.tables.items;
        match before {
            Some(before) => items.all[before].sibling = item.sibling,
            None => self.files[item.file as usize].watchers = item.sibling,
        }
        if item.queued {
            self.files[item.instance as usize].queue.remove(slot, &mut items.all);
        }
        items.all[slot] = Item::FREE;
        items.slots.give_back(slot);
    }

    /// Queues the items that wait for one of these events of a file.
    pub(crate) fn tell_watchers(&mut self, file: usize, events: u32) {
        let mut slot = usize::from(self.files[file].watchers);
        while slot != 0 {
            let item = self.tables.items.all[slot];
            if item.events & events != 0 {
                self.queue_item(slot);
                self.announce(item.instance.into(), IN);
            }
            slot = item.sibling.into();
        }
    }

    fn queue_item(&mut self, slot: usize) {
        let all = &mut self.tables.items.all;
        if !core::mem::replace(&mut all[slot].queued, true) {
            self.files[all[slot].instance as usize].queue.push(slot, all);
        }
    }

    /// The events that an item has to report.
    fn item_events(&self, slot: usize) -> u32 {
        let item = &self.tables.items.all[slot];
        self.ready(item.file.into()) & item.events
    }

    pub(crate) fn epoll_ready(&self, instance: usize) -> bool {
        let mut queued = self.tables.items.chain(self.files[instance].queue.first, |item| item.next);
        queued.any(|slot| self.item_events(slot) != 0)
    }

    /// Whether `outer` would be nested in itself, or too deeply, if `instance` watched it.
    fn would_loop(&self, instance: usize, outer: usize, depth: usize) -> bool {
        let above =
            |slot: usize| self.would_loop(self.tables.items.all[slot].instance.into(), outer, depth + 1);
        instance == outer || depth >= DEPTH_MAX || self.watchers(instance).any(above)
    }

    /// `epoll_ctl`.
    pub(crate) fn epoll_control<P: Program>(&mut self, args: [u64; 6], program: &mut P) -> i64 {
        let [epoll, operation, descriptor, event, ..] = args;
        let (operation, instance, file) = (operation as u32, self.file(epoll), self.file(descriptor));
        let (events, data) =
            if operation == DELETE { (0, 0) } else { (program.u32(event), program.u64(event + EPOLL_DATA)) };
        if file == 0 {
            // Files on disk cannot be watched on Linux either.
            return wrong_kind(epoll, wrong_kind(descriptor, errno::EPERM, program), program);
        }
        if self.files[instance].kind != Kind::Epoll || instance == file {
            return wrong_kind(epoll, errno::EINVAL, program);
        }
        let nested = self.files[file].kind == Kind::Epoll;
        let compatible = EXCLUSIVE | (IN | OUT) & 5 | ERR | HUP | WAKE_UP | EDGE;
        if events & EXCLUSIVE != 0 && (operation == MODIFY || nested || events & !compatible != 0) {
            return errno::EINVAL;
        }
        let found = self.watchers(file).find(|slot| {
            let item = &self.tables.items.all[*slot];
            usize::from(item.instance) == instance && item.descriptor == descriptor as u32
        });
        let slot = match (operation, found) {
            (ADD, _) if nested && self.would_loop(instance, file, 0) => return errno::ELOOP,
            (ADD, Some(_)) => return errno::EEXIST,
            (DELETE | MODIFY, None) => return errno::ENOENT,
            (ADD, None) => {
                let Some(slot) = self.tables.items.slots.take() else {
                    self.unsupported_value(nr::EPOLL_CTL, "watched files", ITEMS as u64);
                    return errno::ENOSPC;
                };
                let sibling = core::mem::replace(&mut self.files[file].watchers, slot as u16);
                let (instance, file, descriptor) = (instance as u16, file as u16, descriptor as u32);
                self.tables.items.all[slot] = Item { instance, file, sibling, descriptor, ..Item::FREE };
                slot
            }
            (DELETE, Some(slot)) => {
                self.remove_item(slot);
                return 0;
            }
            (MODIFY, Some(slot)) if self.tables.items.all[slot].events & EXCLUSIVE == 0 => slot,
            _ => return errno::EINVAL,
        };
        let item = &mut self.tables.items.all[slot];
        (item.events, item.data) = (events | ERR | HUP, data);
        if self.item_events(slot) != 0 {
            self.queue_item(slot);
            self.announce(instance, IN);
        }
        0
    }

    /// Writes at most `most` events to `to`, and returns how many. Level-triggered items go to the back of the queue.
    pub(crate) fn collect_events<P: Program>(
        &mut self,
        instance: usize,
        to: u64,
        most: u64,
        program: &mut P,
    ) -> i64 {
        let mut count = 0;
        for _ in 0..self.files[instance].queue.len {
            let slot = usize::from(self.files[instance].queue.first);
            let events = self.item_events(slot);
            let all = &mut self.tables.items.all;
            if events != 0 {
                let event = to + (EPOLL_DATA + 8) * count;
                program.put_u32(event, &[events]);
                program.put_u64(event + EPOLL_DATA, &[all[slot].data]);
                count += 1;
            }
            self.files[instance].queue.pop(all);
            let item = &mut all[slot];
            item.queued = false;
            if events != 0 && item.events & ONE_SHOT != 0 {
                item.events &= EDGE | ONE_SHOT | EXCLUSIVE;
            } else if events != 0 && item.events & EDGE == 0 {
                self.queue_item(slot);
            }
            if count == most {
                break;
            }
        }
        count as i64
    }
}
