//! `SCM_RIGHTS`: descriptors in messages between Unix sockets.
//!
//! A parcel holds references to simulated files. Real files travel through the depot, a real socket pair that every
//! program inherits. The depot is a queue of one-byte messages: a receiver peeks at the offset of its own, and messages
//! are removed from the front once their parcels are gone.

use core::ops::Range;

use super::control::{HEADER, SCM_RIGHTS};
use super::options::SOCKET;
use super::{Control, Reception, flag};
use crate::file::{Slots, native};
use crate::{Call, Kernel, Program, errno, numbers as nr};

/// `SCM_MAX_FD`.
pub(super) const RIGHTS_MAX: usize = 253;
const PARCELS: usize = if cfg!(test) { 8 } else { 2048 };
/// The descriptors of the depot.
const DEPOT_IN: u64 = *crate::RESERVED.start() + 4;
const DEPOT_OUT: u64 = *crate::RESERVED.start() + 5;
const SO_PEEK_OFF: u64 = 42;

/// The descriptors of one message.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
struct Parcel {
    /// The receiving socket; 0 for a free slot.
    socket: u16,
    count: u16,
    /// The number of its message in the depot, from 1; 0 if all its files are simulated.
    ticket: u64,
    /// The positions of its bytes in the receiver's buffer.
    begin: u64,
    end: u64,
    /// 0 for a real file.
    files: [u16; RIGHTS_MAX],
}

#[repr(C)]
#[derive(Debug)]
pub(crate) struct Parcels {
    /// How many messages were put into the depot, and removed from it.
    deposited: u64,
    removed: u64,
    slots: Slots<PARCELS>,
    all: [Parcel; PARCELS],
}

impl Parcels {
    pub const EMPTY: Parcels = Parcels {
        deposited: 0,
        removed: 0,
        slots: Slots::EMPTY,
        all: [Parcel { socket: 0, count: 0, ticket: 0, begin: 0, end: 0, files: [0; RIGHTS_MAX] }; PARCELS],
    };

    fn in_flight(&self) -> impl Iterator<Item = (usize, &Parcel)> {
        self.slots.used().map(|slot| (slot, &self.all[slot])).filter(|(_, parcel)| parcel.socket != 0)
    }

    /// Removes the messages from the front of the depot that nobody will ask for, which closes their files.
    fn sweep<P: Program>(&mut self, program: &mut P) {
        let tickets = self.in_flight().map(|(_, parcel)| parcel.ticket).filter(|ticket| *ticket != 0);
        let obsolete = tickets.min().map_or(self.deposited, |oldest| oldest - 1);
        while self.removed < obsolete {
            at_depot(nr::RECVMSG, 0, &mut [], program);
            self.removed += 1;
        }
    }
}

/// Sends descriptors to the depot, or receives them from it. Returns how many, or an error.
fn at_depot<P: Program>(number: u64, flags: u32, descriptors: &mut [u32], program: &mut P) -> i64 {
    let size = HEADER + 4 * descriptors.len() as u64;
    let mut control = [0; 4 + RIGHTS_MAX];
    if number == nr::SENDMSG {
        control[..4].copy_from_slice(&[size as u32, 0, SOCKET, SCM_RIGHTS]);
        control[4..4 + descriptors.len()].copy_from_slice(descriptors);
    }
    let mut byte = [0_u8];
    let mut part = [byte.as_mut_ptr() as u64, 1];
    let mut header = [0, 0, part.as_mut_ptr() as u64, 1, control.as_mut_ptr() as u64, size, 0];
    let depot = if number == nr::SENDMSG { DEPOT_IN } else { DEPOT_OUT };
    let args = [depot, header.as_mut_ptr() as u64, u64::from(flags | flag::DONTWAIT), 0, 0, 0];
    let result = program.native(&Call { number, args });
    let count = (control[0].saturating_sub(HEADER as u32) as usize / 4).min(descriptors.len());
    descriptors[..count].copy_from_slice(&control[4..4 + count]);
    if result < 0 { result } else { count as i64 }
}

impl Kernel {
    /// Attaches the descriptors of `control`, if any, to the bytes at `range` in the buffer of `to`.
    pub(crate) fn pack<P: Program>(
        &mut self,
        control: &Control,
        to: usize,
        range: Range<u64>,
        program: &mut P,
    ) -> Result<(), i64> {
        let count = control.count;
        if count == 0 {
            return Ok(());
        }
        let files = control.descriptors.map(|descriptor| self.file(descriptor.into()) as u16);
        let real = files[..count].contains(&0);
        let parcels = &mut self.tables.parcels;
        parcels.sweep(program);
        let mut descriptors = control.descriptors;
        let deposited = real && at_depot(nr::SENDMSG, 0, &mut descriptors[..count], program) >= 0;
        parcels.deposited += u64::from(deposited);
        let Some(slot) = (deposited == real).then(|| parcels.slots.take()).flatten() else {
            self.unsupported(nr::SENDMSG, "hundreds of messages with descriptors in flight");
            return Err(errno::ETOOMANYREFS);
        };
        let ticket = if real { parcels.deposited } else { 0 };
        parcels.all[slot] = Parcel {
            socket: to as u16,
            count: count as u16,
            ticket,
            begin: range.start,
            end: range.end,
            files,
        };
        for file in files[..count].iter().filter(|file| **file != 0) {
            self.files[*file as usize].references += 1;
        }
        self.files[to].end.parcels += 1;
        Ok(())
    }

    /// The first parcel of a socket that begins in `range`, and the position at which its bytes end.
    pub(crate) fn first_parcel(&self, file: usize, range: Range<u64>) -> Option<(usize, u64)> {
        if self.files[file].end.parcels == 0 {
            return None;
        }
        let within = |(_, parcel): &(usize, &Parcel)| {
            usize::from(parcel.socket) == file && range.contains(&parcel.begin)
        };
        let first = self.tables.parcels.in_flight().filter(within).min_by_key(|(_, parcel)| parcel.begin);
        first.map(|(slot, parcel)| (slot, parcel.end))
    }

    /// Gives the running process as many descriptors of a parcel as it has room for. The others are closed.
    pub(crate) fn unpack<P: Program>(&mut self, slot: usize, reception: &mut Reception, program: &mut P) {
        let Parcel { count, ticket, files, .. } = self.tables.parcels.all[slot];
        let mut wanted = usize::from(count).min(reception.room().saturating_sub(HEADER) as usize / 4);
        let (mut descriptors, on_exec) = ([0; RIGHTS_MAX], reception.flags & flag::CMSG_CLOEXEC);
        if ticket != 0 && wanted > 0 {
            let mut offset = [(ticket - 1 - self.tables.parcels.removed) as u32];
            native(
                program,
                nr::SETSOCKOPT,
                [DEPOT_OUT, SOCKET.into(), SO_PEEK_OFF, offset.as_mut_ptr() as u64, 4],
            );
            wanted = at_depot(nr::RECVMSG, flag::PEEK | on_exec, &mut descriptors[..wanted], program).max(0)
                as usize;
        }
        let mut given = 0;
        for place in 0..wanted {
            let made = if ticket != 0 { descriptors[place].into() } else { program.descriptor(on_exec != 0) };
            if let Ok(descriptor) = u32::try_from(self.install(files[place].into(), made, program)) {
                descriptors[given] = descriptor;
                given += 1;
            }
        }
        if given > 0 {
            reception.put([SOCKET, SCM_RIGHTS], &descriptors[..given], program);
        }
        if given < count.into() {
            reception.reported |= flag::CTRUNC;
        }
        reception.had_rights = true;
        if reception.flags & flag::PEEK == 0 {
            self.drop_parcel(slot);
            self.tables.parcels.sweep(program);
        }
    }

    fn drop_parcel(&mut self, slot: usize) {
        let parcel = &mut self.tables.parcels.all[slot];
        self.files[core::mem::take(&mut parcel.socket) as usize].end.parcels -= 1;
        for place in 0..parcel.count.into() {
            let file = self.tables.parcels.all[slot].files[place];
            if file != 0 {
                self.release(file.into());
            }
        }
        self.tables.parcels.slots.give_back(slot);
    }

    /// Closes the files in the unread messages of a socket.
    pub(crate) fn drop_parcels(&mut self, file: usize) {
        while let Some((slot, _)) = self.first_parcel(file, 0..u64::MAX) {
            self.drop_parcel(slot);
        }
    }
}
