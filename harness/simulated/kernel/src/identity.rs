//! Users and groups. They are simulated, so that a run does not depend on who starts it: every program starts as root,
//! as on a local node.

use crate::{Call, Kernel, Program, errno, numbers as nr};

const GROUPS: usize = 32;
/// An argument that leaves an id as it is.
const KEEP: u32 = u32::MAX;
/// The id that a user namespace shows for an unmapped one.
const OVERFLOW: u32 = 65534;
/// The files that set up a user namespace. The first two are in the order of [`Identity::ids`].
const MAPS: [&[u8]; 3] = [b"/proc/self/uid_map\0", b"/proc/self/gid_map\0", b"/proc/self/setgroups\0"];

/// Who a process is. All zero is root.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub(crate) struct Identity {
    /// The real, effective and saved user, then the same for the group.
    ids: [[u32; 3]; 2],
    /// Whether it keeps its capabilities when it leaves root, as `setpriv` asks for, and whether it has done so.
    pub keeps: bool,
    kept: bool,
    /// Whether it is in a user namespace.
    nested: bool,
    /// Whether it has made a user namespace and may still write [`MAPS`]; the descriptor of each, plus one.
    pub mapping: bool,
    maps: [u32; 3],
    group_count: u32,
    groups: [u32; GROUPS],
}

impl Identity {
    pub const ROOT: Identity = Identity {
        ids: [[0; 3]; 2],
        keeps: false,
        kept: false,
        nested: false,
        mapping: false,
        maps: [0; 3],
        group_count: 0,
        groups: [0; GROUPS],
    };

    pub fn real_user(&self) -> u32 {
        self.ids[0][0]
    }

    pub fn is_root(&self) -> bool {
        self.ids[0][1] == 0
    }

    /// Whether it may change its users and groups at will.
    fn is_capable(&self) -> bool {
        self.is_root() || self.kept
    }

    pub fn executed(&mut self) {
        (self.mapping, self.keeps, self.kept) = (false, false, false);
        self.ids = self.ids.map(|[real, effective, _]| [real, effective, effective]);
    }

    /// Sets the real, effective and saved user (`kind` 0) or group (1).
    fn set(&mut self, kind: usize, new: [u32; 3]) -> i64 {
        let old = self.ids[kind];
        if new.iter().any(|id| *id != KEEP && !old.contains(id)) {
            match (self.nested, self.is_capable()) {
                (true, _) => return errno::EINVAL,
                (false, false) => return errno::EPERM,
                (false, true) => {}
            }
        }
        self.kept |= self.keeps && self.is_root();
        self.ids[kind] = [0, 1, 2].map(|at| if new[at] == KEEP { old[at] } else { new[at] });
        0
    }
}

impl Kernel {
    /// The running process's effective user and group.
    pub fn user(&self) -> [u32; 2] {
        self.processes[self.process()].identity.ids.map(|ids| ids[1])
    }

    /// Makes a process that has not begun yet this user and group.
    pub fn set_user(&mut self, process: usize, ids: [u32; 2]) {
        self.processes[process].identity.ids = ids.map(|id| [id; 3]);
    }

    /// The real and effective user and group of a process, in the order of the auxiliary vector.
    pub fn ids(&self, process: usize) -> [u32; 4] {
        let [user, group] = self.processes[process].identity.ids;
        [user[0], user[1], group[0], group[1]]
    }

    /// Answers a call about users, groups or capabilities. `None` if it is another kind of call.
    pub(crate) fn identity_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<i64> {
        let [a, b, c, ..] = call.args;
        let groups = [nr::GETGID, nr::GETEGID, nr::GETRESGID, nr::SETGID, nr::SETREGID, nr::SETRESGID];
        let kind = usize::from(groups.contains(&call.number));
        let me = &mut self.mine().identity;
        let [real, effective, saved] = me.ids[kind];
        Some(match call.number {
            nr::GETUID | nr::GETGID => real.into(),
            nr::GETEUID | nr::GETEGID => effective.into(),
            nr::GETRESUID | nr::GETRESGID => {
                for (to, id) in [(a, real), (b, effective), (c, saved)] {
                    program.put_u32(to, &[id]);
                }
                0
            }
            nr::SETUID | nr::SETGID if a as u32 == KEEP => errno::EINVAL,
            nr::SETUID | nr::SETGID if me.is_capable() => me.set(kind, [a as u32; 3]),
            nr::SETUID | nr::SETGID => me.set(kind, [KEEP, a as u32, KEEP]),
            nr::SETREUID | nr::SETREGID => {
                let new = if b as u32 == KEEP { effective } else { b as u32 };
                let saves = a as u32 != KEEP || (b as u32 != KEEP && new != real);
                me.set(kind, [a as u32, b as u32, if saves { new } else { KEEP }])
            }
            nr::SETRESUID | nr::SETRESGID => me.set(kind, [a as u32, b as u32, c as u32]),
            nr::GETGROUPS => match a as i32 {
                0 => me.group_count.into(),
                room if room < me.group_count as i32 => errno::EINVAL,
                _ => {
                    program.put_u32(b, &me.groups[..me.group_count as usize]);
                    me.group_count.into()
                }
            },
            nr::SETGROUPS if !me.is_capable() || me.nested => errno::EPERM,
            nr::SETGROUPS if a as u32 as usize > GROUPS => {
                self.unsupported(nr::SETGROUPS, "more than 32 groups")
            }
            nr::SETGROUPS => {
                for (group, at) in me.groups.iter_mut().zip((b..).step_by(4)).take(a as u32 as usize) {
                    *group = program.u32(at);
                }
                me.group_count = a as u32;
                0
            }
            nr::CAPGET => capabilities(a, b, me.is_capable(), program),
            nr::UNSHARE => self.unshare(a),
            _ => return None,
        })
    }

    fn unshare(&mut self, flags: u64) -> i64 {
        const NEW_USER: u64 = 0x1000_0000;
        match flags {
            0 => 0,
            NEW_USER if self.mine().threads > 1 => errno::EINVAL,
            NEW_USER => {
                let ids = [[OVERFLOW; 3]; 2];
                self.mine().identity = Identity { ids, nested: true, mapping: true, ..Identity::ROOT };
                0
            }
            _ => self.unsupported_value(nr::UNSHARE, "flags", flags),
        }
    }

    /// Answers the calls by which a process maps its own ids in a new user namespace. `None` for any other call.
    #[cold]
    pub(crate) fn mapping_call<P: Program>(&mut self, call: &Call, program: &mut P) -> Option<i64> {
        let [a, b, c, ..] = call.args;
        let me = &mut self.mine().identity;
        let open = me.maps.iter().position(|map| *map == (a as u32).wrapping_add(1) && *map != 0);
        match call.number {
            nr::OPEN | nr::OPENAT => {
                let path = if call.number == nr::OPEN { a } else { b };
                let map = MAPS.iter().position(|map| program.text_begins(path, map))?;
                let descriptor = program.descriptor(true);
                me.maps[map] = descriptor.max(-1).wrapping_add(1) as u32;
                Some(descriptor)
            }
            nr::WRITE => {
                if let Some(ids) = me.ids.get_mut(open?) {
                    let mut text = [0; 10];
                    program.read(b, &mut text[..c.min(10) as usize]);
                    let digits = text.iter().take_while(|byte| byte.is_ascii_digit());
                    *ids = [digits
                        .fold(0, |id: u32, byte| id.wrapping_mul(10).wrapping_add((byte - b'0').into()));
                        3];
                }
                Some(c as i64)
            }
            nr::CLOSE => {
                me.maps[open?] = 0;
                None
            }
            _ => None,
        }
    }
}

/// `capget`: root has all capabilities, other users have none.
fn capabilities<P: Program>(header: u64, to: u64, root: bool, program: &mut P) -> i64 {
    const CURRENT: u32 = 0x2008_0522;
    let [low, high] = if root { [u32::MAX, 0x1ff] } else { [0; 2] };
    let words = match program.u32(header) {
        0x1998_0330 => 3,
        0x2007_1026 | CURRENT => 6,
        _ => {
            program.put_u32(header, &[CURRENT]);
            return if to == 0 { 0 } else { errno::EINVAL };
        }
    };
    if to != 0 {
        program.put_u32(to, &[low, low, 0, high, high, 0][..words]);
    }
    0
}
