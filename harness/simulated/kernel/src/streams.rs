//! The random streams of a simulation. Each link, disk and host has its own, so that an additional call of one program
//! does not change the random decisions for all the others.

use crate::Random;
use crate::address::{ENDPOINTS, NODES, UNBOUND};
use crate::links::{Link, Route};

/// Hosts are numbered by one byte.
const HOSTS: usize = 256;

/// All streams of a simulation.
#[repr(C)]
#[derive(Debug)]
pub(crate) struct Streams {
    /// The first seeds of the run, and the number of all.
    seeds: [u64; 32],
    seeded: usize,
    threads: [Random; HOSTS],
    programs: [Random; HOSTS],
    disks: [Random; HOSTS],
    links: [[Random; ENDPOINTS]; ENDPOINTS],
    loopback: Random,
    /// The links from and to [`UNBOUND`], by node.
    unbound: [[Random; NODES]; 2],
}

impl Streams {
    pub const ZERO: Streams = Streams {
        seeds: [0; 32],
        seeded: 0,
        threads: [Random::new(0); HOSTS],
        programs: [Random::new(0); HOSTS],
        disks: [Random::new(0); HOSTS],
        links: [[Random::new(0); ENDPOINTS]; ENDPOINTS],
        loopback: Random::new(0),
        unbound: [[Random::new(0); NODES]; 2],
    };

    /// Derives every stream from `seed`.
    pub fn seed(&mut self, seed: u64) {
        let mut seeds = Random::new(seed);
        let hosts = self.threads.iter_mut().chain(&mut self.programs).chain(&mut self.disks);
        let links = self.links.iter_mut().flatten().chain([&mut self.loopback]);
        for stream in hosts.chain(links).chain(self.unbound.iter_mut().flatten()) {
            *stream = Random::new(seeds.draw());
        }
        // With a seed that the run has had, programs would draw the same identifiers again, which they never do on Linux.
        if self.seeds.iter().take(self.seeded).any(|it| *it == seed) {
            self.programs.iter_mut().for_each(|it| *it = Random::new(it.draw() ^ self.seeded as u64));
        }
        if let Some(place) = self.seeds.get_mut(self.seeded) {
            *place = seed;
        }
        self.seeded += 1;
    }

    /// For scheduling decisions that are made while a thread of `host` runs.
    pub fn threads(&mut self, host: u8) -> &mut Random {
        &mut self.threads[usize::from(host)]
    }

    /// For the random numbers that programs on `host` ask for.
    pub fn programs(&mut self, host: u8) -> &mut Random {
        &mut self.programs[usize::from(host)]
    }

    /// For the latency of the disk of `host`.
    pub fn disk(&mut self, host: u8) -> &mut Random {
        &mut self.disks[usize::from(host)]
    }

    /// For a directed link between two endpoints; `None` is traffic within a host.
    pub fn link(&mut self, link: Link) -> &mut Random {
        match link {
            Some(Route { from: UNBOUND, to, .. }) => &mut self.unbound[0][to],
            Some(Route { from, to: UNBOUND, .. }) => &mut self.unbound[1][from],
            Some(Route { from, to, .. }) => &mut self.links[from][to],
            None => &mut self.loopback,
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_branch_with_an_earlier_seed_repeats_no_random_numbers() {
        let mut streams = super::Streams::ZERO;
        let drawn = [1, 2, 1, 1].map(|seed| {
            streams.seed(seed);
            streams.programs(0).draw()
        });
        assert!((1..drawn.len()).all(|nth| !drawn[..nth].contains(&drawn[nth])), "{drawn:?}");
    }
}
