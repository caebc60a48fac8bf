//! Translates addresses at the wires, for aliases and diverted connections. Links and captures see only the hosts' own addresses.

use std::net::IpAddr;

use squall_cluster::Endpoint;

use super::{Forwarder, HEADROOM, framed};
use crate::diversion::{Ends, Turn};
use crate::packet::{self, ACK, SYN, View};

impl Forwarder {
    /// The ends of a frame, and its flags and sequence number if it is TCP. `None` if nothing is translated.
    fn to_translate(&self, frame: &[u8]) -> Option<(Ends, Option<(u8, u32)>)> {
        let is_on = self.aliases.is_some() || self.table.diverted.get().is_some();
        let view = is_on.then(|| View::of(&frame[HEADROOM..]))??;
        Some((view.ends()?, view.control()))
    }

    /// Handles a frame that was read from a wire. If it is to cross a link, returns the port from which.
    pub(super) fn translate(&mut self, port: usize, frame: &mut [u8]) -> Option<usize> {
        let Some((ends, control)) = self.to_translate(frame) else { return Some(port) };
        let acknowledged = View::of(&frame[HEADROOM..]).and_then(|view| view.acknowledged());
        let Some(turn) = control.and_then(|it| self.table.diverted()?.leave(ends, it, acknowledged?)) else {
            self.resolve_alias(frame, ends);
            return Some(port);
        };
        let map = &self.table.map;
        let (proxy, port_of) = (map.nodes(), |ip| Some(map.port(map.endpoint(ip)?)));
        match turn {
            Turn::ToClient(new) => {
                self.readdress(frame, new);
                return port_of(new[0].ip());
            }
            Turn::ToServer(new) => self.write_as(port_of(new[1].ip())?, frame, new),
            // Without acknowledgements, the server's keepalive and timeouts work as if there were no proxy.
            Turn::ToProxy(..) if control?.0 & SYN == 0 && self.is_cut(port, frame) => false,
            Turn::ToProxy(new, probe) => {
                if let Some((mut syn, outer)) = probe {
                    self.write_as(proxy, &mut syn, outer);
                }
                self.write_as(proxy, frame, new)
            }
            Turn::Accept(mut syn, new) => {
                self.write_plainly(port, &mut framed(&packet::reset_answer(&frame[HEADROOM..])?));
                self.write_as(proxy, &mut syn, new)
            }
            Turn::Drop => false,
        };
        None
    }

    /// Whether its link would not carry this segment, which then counts as dropped there.
    fn is_cut(&self, port: usize, frame: &[u8]) -> bool {
        let Some((way, (ports, _))) =
            self.way(port, &frame[HEADROOM..]).and_then(|way| Some((way, way.segment?)))
        else {
            return false;
        };
        let mut links = self.table.lock();
        // The proxy answers a server's keepalive, which would have crossed the link both ways.
        links[way.back].flows.see((ports.1, ports.0), ACK, self.clock);
        let link = &mut links[way.link];
        let (is_down, is_silent) =
            (link.policy_for(Some(ports)).down, link.flows.see(ports, ACK, self.clock) == Some(false));
        link.counters.cut += u64::from(is_down);
        link.counters.silenced += u64::from(is_silent);
        is_down || is_silent
    }

    /// Sends a packet for a node's alias to the node. One for an earlier alias finds no link.
    fn resolve_alias(&mut self, frame: &mut [u8], [from, to]: Ends) {
        let (Some(aliases), IpAddr::V4(ip), table) = (&mut self.aliases, to.ip(), &self.table) else {
            return;
        };
        let node = usize::from(ip.octets()[3]).wrapping_sub(1);
        if node < table.map.nodes() && table.name_server().alias(&table.directory, node) == ip {
            let own = (table.map.address(Endpoint::Node(node)), to.port()).into();
            aliases.insert([own, from], to.ip());
            self.readdress(frame, [from, own]);
        } else {
            aliases.remove(&[to, from]);
        }
    }

    /// If a frame for a wire must be translated: the wire that gets it, and its old and new ends.
    pub(super) fn translate_arrival(&self, port: usize, frame: &[u8]) -> Option<(usize, [Ends; 2])> {
        let (ends, control) = self.to_translate(frame)?;
        if let Some(new) = control.and_then(|control| self.table.diverted()?.arrive(ends, control, frame)) {
            return Some((self.table.map.nodes(), [ends, new]));
        }
        Some((port, [ends, [(*self.aliases.as_ref()?.get(&ends)?, ends[0].port()).into(), ends[1]]]))
    }

    pub(super) fn readdress(&self, frame: &mut [u8], ends: Ends) {
        packet::readdress(self.offload(frame), &mut frame[HEADROOM..], ends);
    }

    pub(super) fn write_as(&self, port: usize, frame: &mut [u8], ends: Ends) -> bool {
        self.readdress(frame, ends);
        self.write_plainly(port, frame)
    }
}
