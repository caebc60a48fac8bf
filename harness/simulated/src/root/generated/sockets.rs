//! The tables of sockets in `/proc/net`.

use std::fmt::Write as _;
use std::net::{IpAddr, SocketAddr};

use crate::root::View;

const HEADER: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";

/// The table of TCP or UDP sockets, of IPv6 or IPv4. Queues and timers are shown as empty.
pub(super) fn table<const TCP: bool, const SIX: bool>(view: &mut View<'_>) -> String {
    let sockets = view.kernel.listed_sockets(view.root.host);
    let mut text = HEADER.to_owned();
    for (row, socket) in sockets.filter(|s| s.tcp == TCP && s.local.is_ipv6() == SIX).enumerate() {
        let _ = writeln!(
            text,
            "{row:4}: {} {} {:02X} 00000000:00000000 00:00000000 00000000     0        0 {} 1 0000000000000000 0",
            hexadecimal(socket.local),
            hexadecimal(socket.remote),
            socket.state,
            socket.number
        );
    }
    text
}

/// Linux prints an address as 32-bit words in the machine's byte order.
fn hexadecimal(address: SocketAddr) -> String {
    let bytes = match address.ip() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    let digits: Vec<_> =
        bytes.chunks(4).flat_map(|word| word.iter().rev()).map(|byte| format!("{byte:02X}")).collect();
    format!("{}:{:04X}", digits.concat(), address.port())
}
