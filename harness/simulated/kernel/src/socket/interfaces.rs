//! The `ioctl` requests that describe a host's interfaces. They agree with what netlink reports.

use crate::address::LOOPBACK;
use crate::{Kernel, Program, errno, numbers as nr};

const SIOCGIFNAME: u32 = 0x8910;
const SIOCGIFCONF: u32 = 0x8912;
const SIOCGIFFLAGS: u32 = 0x8913;
const SIOCGIFADDR: u32 = 0x8915;
const SIOCGIFDSTADDR: u32 = 0x8917;
const SIOCGIFBRDADDR: u32 = 0x8919;
const SIOCGIFNETMASK: u32 = 0x891b;
const SIOCGIFMETRIC: u32 = 0x891d;
const SIOCGIFMTU: u32 = 0x8921;
const SIOCGIFHWADDR: u32 = 0x8927;
const SIOCGIFINDEX: u32 = 0x8933;
const SIOCGIFTXQLEN: u32 = 0x8942;
const SIOCETHTOOL: u32 = 0x8946;
const SIOCGARP: u32 = 0x8954;
const SIOCGIFMAP: u32 = 0x8970;
/// The size of an `ifreq`, which begins with 16 bytes for the name.
const REQUEST: u64 = 40;

const NAMES: [&[u8; 16]; 2] = [b"lo\0\0\0\0\0\0\0\0\0\0\0\0\0\0", b"eth0\0\0\0\0\0\0\0\0\0\0\0\0"];

/// A `sockaddr_in`.
fn socket_address(ip: u32) -> [u32; 4] {
    [2, ip.swap_bytes(), 0, 0]
}

impl Kernel {
    pub(crate) fn interface_ioctl<P: Program>(
        &mut self,
        file: usize,
        request: u32,
        at: u64,
        program: &mut P,
    ) -> i64 {
        let (own, prefix) = self.addresses.main(self.files[file].host);
        let (ips, hosts) = ([LOOPBACK, own], u32::MAX.checked_shr(prefix.into()).unwrap_or(0));
        if request == SIOCGIFCONF {
            let (room, list) = (u64::from(program.u32(at)), program.u64(at + 8));
            let count = if list == 0 { 2 } else { (room / REQUEST).min(2) };
            for index in (0..count).filter(|_| list != 0) {
                program.write(list + index * REQUEST, NAMES[index as usize]);
                program.put_u32(list + index * REQUEST + 16, &socket_address(ips[index as usize]));
            }
            program.put_u32(at, &[(count * REQUEST) as u32]);
            return 0;
        }
        if request == SIOCGIFNAME {
            let Some(name) = NAMES.get(program.u32(at + 16).wrapping_sub(1) as usize) else {
                return errno::ENODEV;
            };
            program.write(at, *name);
            return 0;
        }
        let mut name = [0; 16];
        program.read(at, &mut name);
        let len = name.iter().position(|byte| *byte == 0).unwrap_or(15);
        let known = NAMES.iter().position(|known| known[..len] == name[..len] && known[len] == 0);
        let (index, ip) = known.map_or((0, 0), |index| (index, ips[index]));
        let [a, b, c, d] = ip.to_be_bytes();
        let answer: &[u32] = match request {
            SIOCGIFFLAGS => &[[0x49, 0x1043][index]],
            SIOCGIFADDR | SIOCGIFDSTADDR => &socket_address(ip),
            SIOCGIFBRDADDR => &socket_address([0, ip | hosts][index]),
            SIOCGIFNETMASK => &socket_address([0xff00_0000, !hosts][index]),
            SIOCGIFMETRIC => &[0],
            SIOCGIFMTU => &[[65_536, 1500][index]],
            SIOCGIFHWADDR => &[[772, 0, 0, 0], [0x0002_0001, u32::from_le_bytes([a, b, c, d]), 0, 0]][index],
            SIOCGIFINDEX => &[index as u32 + 1],
            SIOCGIFTXQLEN => &[1000],
            SIOCGIFMAP => &[0; 6],
            SIOCETHTOOL => return self.harmless(nr::IOCTL, "SIOCETHTOOL"),
            SIOCGARP => return self.harmless(nr::IOCTL, "SIOCGARP"),
            _ => return self.unsupported_value(nr::IOCTL, "on a socket, request", request.into()),
        };
        if known.is_none() {
            return errno::ENODEV;
        }
        program.put_u32(at + 16, answer);
        0
    }
}
