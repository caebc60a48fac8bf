//! Runs the link contract on the message router, between two clients.

use std::time::{Duration, Instant};

use squall_cluster::{Endpoint, LinkCounters, LinkPolicy};
use squall_link_contract::Network;
use tokio::sync::mpsc::UnboundedReceiver;

use super::{Party, State};

struct Router {
    state: State,
    clients: [(u64, UnboundedReceiver<Vec<u8>>); 2],
    now: Instant,
}

impl Network for Router {
    const DELIVERS_CORRUPTED: bool = false;

    fn set(&mut self, policy: LinkPolicy) {
        self.state.links.apply(&[(Endpoint::Client(0), Endpoint::Client(1), policy)]);
    }

    fn send(&mut self, from: usize, payload: &[u8]) {
        let [from, to] = [from, 1 - from].map(|end| Party::Client(self.clients[end].0, end));
        self.state.send_at(from, to, "test", payload, self.now);
    }

    fn advance(&mut self, time: Duration) {
        self.now += time;
    }

    fn receive(&mut self, end: usize) -> Option<Vec<u8>> {
        self.state.tick(self.now);
        self.clients[end].1.try_recv().ok()
    }

    fn counters(&self) -> LinkCounters {
        self.state.links.counters(Endpoint::Client(0), Endpoint::Client(1))
    }
}

#[test]
fn the_router_keeps_the_link_contract() {
    let mut state = State::new(&[], 1);
    let clients = [0, 1].map(|slot| state.open(slot));
    squall_link_contract::check(&mut Router { state, clients, now: Instant::now() });
}
