//! Sends numbered packets and records their arrival.

use std::time::Duration;

use squall_cluster::{LinkCounters, LinkPolicy};

use crate::Network;

/// The packets that arrived, in order of arrival.
#[derive(Default)]
pub struct Traffic {
    pub numbers: Vec<u64>,
    /// How long each took, rounded up to milliseconds.
    pub millis: Vec<u64>,
    counters: [LinkCounters; 2],
}

impl Traffic {
    /// Sends `count` packets of at least 8 `bytes` from 0 to 1, one every `gap` ms, and then waits 300 ms.
    pub fn send(net: &mut impl Network, policy: LinkPolicy, count: u64, gap: u64, bytes: usize) -> Traffic {
        net.set(policy);
        let before = net.counters();
        let (mut traffic, mut sent) = (Traffic::default(), 0);
        for now in 0..count * gap + 300 {
            while sent < count && sent * gap == now {
                let mut payload = sent.to_be_bytes().to_vec();
                payload.resize(bytes, 0);
                net.send(0, &payload);
                sent += 1;
            }
            while let Some(payload) = net.receive(1) {
                assert_eq!(payload.len(), bytes);
                let number = u64::from_be_bytes(*payload.first_chunk().expect("a packet has a number"));
                traffic.numbers.push(number);
                // A corrupted number can have any value.
                traffic.millis.push(now.saturating_sub(number.saturating_mul(gap)));
            }
            net.advance(Duration::from_millis(1));
        }
        Traffic { counters: [before, net.counters()], ..traffic }
    }

    pub fn arrived(&self) -> u64 {
        self.numbers.len() as u64
    }

    /// How much a counter grew.
    pub fn counted(&self, counter: fn(&LinkCounters) -> u64) -> u64 {
        counter(&self.counters[1]) - counter(&self.counters[0])
    }
}
