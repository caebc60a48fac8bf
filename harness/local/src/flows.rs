//! The open TCP connections on one directed link, as a firewall tracks them, and those that it has forgotten.

use std::collections::{BTreeMap, HashMap};

use squall_cluster::connections::Forgetting;

use crate::packet::{FIN, RST, SYN};
use crate::policy::Nanos;

type Ports = (u16, u16);

#[derive(Clone, Debug, Default)]
pub(crate) struct Flows {
    /// Each with the time of its last packet.
    open: HashMap<Ports, Nanos>,
    /// Whether those times are kept, which costs something for each packet.
    is_timed: bool,
    /// Each with whether its packets are answered by a reset.
    forgotten: BTreeMap<Ports, bool>,
}

impl Flows {
    /// Notes a segment with these flags. Returns what [`Flows::forgotten`] does.
    pub fn see(&mut self, ports: Ports, flags: u8, clock: fn() -> Nanos) -> Option<bool> {
        if flags & SYN != 0 {
            self.forgotten.remove(&ports);
            self.open.insert(ports, clock());
        } else if flags & (FIN | RST) != 0 {
            self.close(ports);
        } else if self.is_timed {
            self.open.entry(ports).and_modify(|last| *last = clock());
        }
        self.forgotten(ports)
    }

    pub fn close(&mut self, ports: Ports) {
        self.open.remove(&ports);
    }

    /// For a forgotten connection, whether its packets are answered by a reset.
    pub fn forgotten(&self, ports: Ports) -> Option<bool> {
        self.forgotten.get(&ports).copied()
    }

    pub fn forget(&mut self, which: Forgetting, now: Nanos) -> u64 {
        if !which.idle.is_zero() && !std::mem::replace(&mut self.is_timed, true) {
            self.open.values_mut().for_each(|last| *last = now);
        }
        let before = self.forgotten.len();
        let meant = self.open.extract_if(|(from, to), last| {
            which.port.is_none_or(|port| [*from, *to].contains(&port))
                && u128::from(now.saturating_sub(*last)) >= which.idle.as_nanos()
        });
        self.forgotten.extend(meant.map(|(ports, _)| (ports, which.resets)));
        (self.forgotten.len() - before) as u64
    }
}
