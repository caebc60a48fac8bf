//! Runs the link contract on the simulated kernel, through the system calls of two UDP sockets.

use std::time::Duration;

use squall_cluster::{LinkCounters, LinkPolicy};
use squall_link_contract::Network;

use crate::testing::{World, simulate};
use crate::{Counters, Policy, Program as _, errno, numbers as nr, own};

const ADDRESS: u64 = 0x1000;
const BYTES: u64 = 0x2000;
const PORT: u16 = 700;
const DONT_WAIT: u64 = 0x40;

struct Hosts<'a> {
    world: &'a mut World,
    sockets: [u64; 2],
    now: u64,
}

impl Hosts<'_> {
    /// Makes a system call that takes no virtual time.
    fn call(&mut self, host: usize, number: u64, args: &[u64]) -> i64 {
        self.world.k.now = self.now;
        self.world.done(host + 1, number, args)
    }
}

impl Network for Hosts<'_> {
    const CUT_DROPS_IN_FLIGHT: bool = false;

    fn set(&mut self, policy: LinkPolicy) {
        self.world.memory.put_u64(BYTES, &Policy::from(&policy).numbers());
        assert_eq!(self.call(0, own::SET_LINK, &[0, 1, BYTES]), 0);
    }

    fn send(&mut self, from: usize, payload: &[u8]) {
        self.world.memory.write(BYTES, payload);
        self.world.address(ADDRESS, 1 - from, PORT);
        let args = [self.sockets[from], BYTES, payload.len() as u64, 0, ADDRESS, 16];
        assert_eq!(self.call(from, nr::SENDTO, &args), payload.len() as i64);
    }

    fn advance(&mut self, time: Duration) {
        self.now += time.as_nanos() as u64;
    }

    fn receive(&mut self, end: usize) -> Option<Vec<u8>> {
        let length = self.call(end, nr::RECVFROM, &[self.sockets[end], BYTES, 2048, DONT_WAIT]);
        (length != errno::EAGAIN).then(|| {
            let mut payload = vec![0; usize::try_from(length).unwrap()];
            self.world.memory.read(BYTES, &mut payload);
            payload
        })
    }

    fn counters(&self) -> LinkCounters {
        let Counters { cut, lost, delayed, overflowed, duplicated, reordered, corrupted, .. } =
            self.world.k.links.counters(0, 1);
        LinkCounters {
            cut,
            lost,
            delayed,
            overflowed,
            duplicated,
            reordered,
            corrupted,
            ..Default::default()
        }
    }
}

#[test]
fn the_kernel_keeps_the_link_contract() {
    simulate(&[0, 1], |world| {
        let sockets = [0, 1].map(|host| {
            let socket = world.done(host + 1, nr::SOCKET, &[2, 2, 0]) as u64;
            world.address(ADDRESS, host, PORT);
            assert_eq!(world.done(host + 1, nr::BIND, &[socket, ADDRESS, 16]), 0);
            socket
        });
        squall_link_contract::check(&mut Hosts { now: world.k.now, world, sockets });
    });
}
