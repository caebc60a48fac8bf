//! The folders of processes in `/proc`. A host sees only its own processes, under their simulated ids.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use squall_kernel::{DESCRIPTORS, Life, RESERVED};

use super::Generated;
use crate::root::View;
use crate::root::entry::number_of;

/// Files that a process may write. Only the maps of a user namespace have an effect.
pub(super) const WRITABLE: [&str; 7] =
    ["clear_refs", "comm", "coredump_filter", "gid_map", "oom_score_adj", "setgroups", "uid_map"];
const READ_ONLY: [&str; 17] = [
    "auxv",
    "cgroup",
    "cmdline",
    "cwd",
    "environ",
    "exe",
    "fd",
    "io",
    "limits",
    "maps",
    "mountinfo",
    "mounts",
    "root",
    "smaps",
    "stat",
    "statm",
    "status",
];
/// The pages that every process is said to have mapped and resident. The real numbers depend on the machine.
const MAPPED: u64 = 65536;
const RESIDENT: u64 = 16384;
/// Device, mount point and type.
const MOUNTS: [[&str; 3]; 8] = [
    ["/dev/sda1", "/", "ext4"],
    ["proc", "/proc", "proc"],
    ["sysfs", "/sys", "sysfs"],
    ["cgroup2", "/sys/fs/cgroup", "cgroup2"],
    ["tmpfs", "/dev", "tmpfs"],
    ["tmpfs", "/dev/shm", "tmpfs"],
    ["tmpfs", "/run", "tmpfs"],
    ["tmpfs", "/tmp", "tmpfs"],
];

pub(super) fn mounts() -> String {
    MOUNTS.map(|[device, point, kind]| format!("{device} {point} {kind} rw,noatime 0 0\n")).concat()
}

/// The id of the innermost mount around a path, or 0 for the root.
pub(in crate::root) fn virtual_device(path: &Path) -> u8 {
    (1..)
        .zip(MOUNTS)
        .skip(1)
        .filter(|(_, [_, point, _])| path.starts_with(point))
        .last()
        .map_or(0, |(id, _)| id)
}

fn mount_info() -> String {
    let line = |(id, [device, point, kind]): (u32, [&str; 3])| {
        let number = if id == 1 { "8:1".to_owned() } else { format!("0:{id}") };
        format!("{id} 1 {number} / {point} rw,noatime - {kind} {device} rw\n")
    };
    (1..).zip(MOUNTS).map(line).collect()
}

impl View<'_> {
    /// A file in `/proc/ID`.
    pub(super) fn process_file(&mut self, id: &str, names: &[&str]) -> Option<Generated> {
        let id: u32 = id.parse().ok()?;
        let meant = self.kernel.meant_id(id);
        let place = self.kernel.places().find(|place| {
            let process = &self.kernel.processes[*place];
            process.life == Life::Alive && process.host == self.root.host && process.id == meant
        })?;
        let threads: Vec<_> = self.kernel.thread_ids(place).map(|id| id.to_string()).collect();
        match names {
            [] => Some(Generated::folder(WRITABLE.into_iter().chain(READ_ONLY).chain(["task"]))),
            ["task"] => Some(Generated::Folder(threads)),
            ["task", thread, rest @ ..] if threads.iter().any(|id| id == thread) => {
                self.thread_file(place, thread.parse().ok()?, rest)
            }
            _ => self.thread_file(place, id, names),
        }
    }

    fn thread_file(&mut self, place: usize, id: u32, names: &[&str]) -> Option<Generated> {
        let real = PathBuf::from(format!("/proc/{}", self.kernel.processes[place].real));
        let read = |name: &str| fs::read_to_string(real.join(name)).ok();
        Some(match names {
            [] => Generated::folder(WRITABLE.into_iter().chain(READ_ONLY)),
            ["auxv"] => {
                Generated::Text(auxiliary(&fs::read(real.join("auxv")).ok()?, self.kernel.ids(place)))
            }
            ["cgroup"] => Generated::text("0::/\n"),
            ["clear_refs"] => Generated::text(""),
            [name @ ("cmdline" | "comm" | "environ")] => Generated::Text(fs::read(real.join(name)).ok()?),
            ["coredump_filter"] => Generated::text("00000033\n"),
            [name @ ("cwd" | "exe")] => {
                Generated::Link(self.open_file_as(&real.join(name).read_link().ok()?))
            }
            ["fd"] => {
                let names = fs::read_dir(real.join("fd")).ok()?.flatten();
                let numbers = names.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
                Generated::Folder(
                    numbers.filter(|n| !RESERVED.contains(n)).map(|n: u64| n.to_string()).collect(),
                )
            }
            ["fd", number] => self.descriptor_link(place, &real, number.parse().ok()?)?,
            [name @ ("gid_map" | "setgroups" | "uid_map")] => Generated::Real(real.join(name)),
            ["io"] => Generated::text(
                "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n",
            ),
            ["limits"] => Generated::text(limits(self.kernel.limits_of(place))),
            [name @ ("maps" | "smaps")] => {
                let maps = self.maps(&String::from_utf8_lossy(&fs::read(real.join("maps")).ok()?));
                Generated::text(if *name == "maps" {
                    maps
                } else {
                    maps.lines().filter_map(with_usage).collect()
                })
            }
            ["mountinfo"] => Generated::text(mount_info()),
            ["mounts"] => Generated::text(mounts()),
            ["oom_score_adj"] => Generated::text("0\n"),
            ["root"] => Generated::Link("/".into()),
            ["stat"] => Generated::text(self.stat(place, id, &read("stat")?)?),
            ["statm"] => Generated::text(format!("{MAPPED} {RESIDENT} 0 1 0 {RESIDENT} 0\n")),
            ["status"] => Generated::text(self.status(place, id, read("comm")?.trim_end())),
            _ => return None,
        })
    }

    /// The path that `/proc` shows for an open file. A faulty disk keeps a removed one under another name for a while.
    fn open_file_as(&self, real: &Path) -> PathBuf {
        let Some(former) = self.disks.former_name(real) else { return self.seen_as(real) };
        let mut path = self.seen_as(former).into_os_string();
        path.push(" (deleted)");
        path.into()
    }

    fn descriptor_link(&self, place: usize, real: &Path, descriptor: i32) -> Option<Generated> {
        let target = real.join(format!("fd/{descriptor}")).read_link().ok()?;
        let target = match self.kernel.simulated_file_of(place, usize::try_from(descriptor).ok()?) {
            None => self.open_file_as(&target),
            Some((mode, number)) => match u32::from(mode) & libc::S_IFMT {
                libc::S_IFSOCK => format!("socket:[{number}]").into(),
                libc::S_IFIFO => format!("pipe:[{number}]").into(),
                libc::S_IFCHR => "/dev/urandom".into(),
                _ => "anon_inode:[simulated]".into(),
            },
        };
        let is_own = self.process == Some(place);
        Some(if is_own { Generated::DescriptorLink(descriptor, target) } else { Generated::Link(target) })
    }

    /// The real mappings, with the paths and inode numbers that programs see.
    fn maps(&self, real: &str) -> String {
        let mut maps = String::new();
        for line in real.lines() {
            let fields: Vec<_> = line.splitn(6, ' ').collect();
            let [range, access, offset, _, _, name] = fields[..] else { continue };
            let (name, device, number) = match name.trim_start() {
                // Kernels differ in these, and simulated programs cannot use them.
                name if name.starts_with("[v") => continue,
                name if name.starts_with('/') => {
                    let path = self.seen_as(Path::new(name));
                    (path.display().to_string(), "08:01", number_of(&path))
                }
                name => (name.to_owned(), "00:00", 0),
            };
            let start = format!("{range} {access} {offset} {device} {number}");
            let _ = if name.is_empty() {
                writeln!(maps, "{start} ")
            } else {
                writeln!(maps, "{start:72} {name}")
            };
        }
        maps
    }

    fn stat(&self, place: usize, id: u32, real: &str) -> Option<String> {
        let (name, rest) = real.split_once(" (")?.1.rsplit_once(") ")?;
        // Fields 26 to 28: the start and end of the code, and the start of the stack.
        let addresses = rest.split(' ').collect::<Vec<_>>().get(23..26)?.join(" ");
        let (parent, (group, session)) = (self.kernel.parent_id(place), self.kernel.group_and_session(place));
        let (state, threads) = (self.state(place), self.kernel.thread_ids(place).count());
        Some(format!(
            "{id} ({name}) {} {parent} {group} {session} 0 -1 4194304 0 0 0 0 0 0 0 0 20 0 {threads} 0 100 {} \
             {RESIDENT} {} {addresses} 0 0 0 0 0 0 0 0 0 17 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n",
            &state[..1],
            MAPPED * squall_arch::page_size(),
            u64::MAX
        ))
    }

    fn state(&self, place: usize) -> &'static str {
        if self.process == Some(place) { "R (running)" } else { "S (sleeping)" }
    }

    fn status(&self, place: usize, id: u32, name: &str) -> String {
        let (process, parent) =
            (self.kernel.shown_id(self.kernel.processes[place].id), self.kernel.parent_id(place));
        let (state, threads) = (self.state(place), self.kernel.thread_ids(place).count());
        let ids = self.kernel.ids(place);
        let [user, group] = [0, 2].map(|n| format!("\t{0}\t{1}\t{1}\t{1}", ids[n], ids[n + 1]));
        let (mapped, resident) =
            [MAPPED, RESIDENT].map(|pages| pages * squall_arch::page_size() / 1024).into();
        let masks =
            ["SigPnd", "ShdPnd", "SigBlk", "SigIgn", "SigCgt", "CapInh", "CapPrm", "CapEff", "CapBnd"];
        let [pending, ignored, handled] = self.kernel.signal_sets(place);
        let sets = [0, pending, 0, ignored, handled, 0, 0, 0, 0];
        let masks: Vec<_> =
            masks.iter().zip(sets).map(|(mask, set)| format!("{mask}:\t{set:016x}\n")).collect();
        let masks = masks.concat();
        format!(
            "Name:\t{name}\nUmask:\t0022\nState:\t{state}\nTgid:\t{process}\nPid:\t{id}\nPPid:\t{parent}\n\
             TracerPid:\t0\nUid:{user}\nGid:{group}\nFDSize:\t{DESCRIPTORS}\nGroups:\t\nVmPeak:\t{mapped:8} kB\n\
             VmSize:\t{mapped:8} kB\nVmLck:\t       0 kB\nVmHWM:\t{resident:8} kB\nVmRSS:\t{resident:8} kB\n\
             VmData:\t{resident:8} kB\nVmSwap:\t       0 kB\nThreads:\t{threads}\n{masks}Cpus_allowed:\t1\n\
             Cpus_allowed_list:\t0\nMems_allowed:\t1\nMems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\n\
             nonvoluntary_ctxt_switches:\t0\n"
        )
    }
}

/// The names and units of the resource limits, by number.
const LIMITS: [(usize, &str, &str); 8] = [
    (1, "file size", "bytes"),
    (2, "data size", "bytes"),
    (3, "stack size", "bytes"),
    (4, "core file size", "bytes"),
    (6, "processes", "processes"),
    (7, "open files", "files"),
    (8, "locked memory", "bytes"),
    (9, "address space", "bytes"),
];

fn limits(all: [[u64; 2]; 16]) -> String {
    let shown = |limit: u64| if limit == u64::MAX { "unlimited".to_owned() } else { limit.to_string() };
    let rows = LIMITS.map(|(number, name, unit)| {
        let [soft, hard] = all[number].map(shown);
        format!("Max {name:22}{soft:21}{hard:21}{unit:10}\n")
    });
    format!("{:26}{:21}{:21}{:10}\n{}", "Limit", "Soft Limit", "Hard Limit", "Units", rows.concat())
}

/// An auxiliary vector with the simulated ids, and without the vDSO, through which a program would read the real clock.
fn auxiliary(real: &[u8], ids: [u32; 4]) -> Vec<u8> {
    let mut vector = Vec::new();
    for pair in real.as_chunks::<8>().0.as_chunks::<2>().0 {
        let [key, value] = pair.map(u64::from_le_bytes);
        let id = (libc::AT_UID..).zip(ids).find(|(it, _)| *it == key).map(|(_, id)| id.into());
        if key != libc::AT_SYSINFO_EHDR {
            let value = id.unwrap_or(squall_kernel::arch::auxiliary(key, value));
            vector.extend([key, value].map(u64::to_le_bytes).concat());
        }
    }
    vector
}

/// A line of `maps` as an entry of `smaps`. Each accessible mapping is said to have one resident page, which is shared,
/// and dirty if it can be written. Redis on ARM refuses to start unless its child finds such a page.
fn with_usage(line: &str) -> Option<String> {
    let (range, access) = line.split_once(' ')?;
    let [from, to] = <[&str; 2]>::from(range.split_once('-')?).map(|it| u64::from_str_radix(it, 16).ok());
    let page = squall_arch::page_size() >> 10;
    let [clean, dirty] = ["r-", "rw"].map(|kind| if access.starts_with(kind) { page } else { 0 });
    let figures = [
        ("Size:", (to? - from?) >> 10),
        ("KernelPageSize:", page),
        ("Rss:", clean + dirty),
        ("Pss:", clean + dirty),
        ("Shared_Clean:", clean),
        ("Shared_Dirty:", dirty),
        ("Private_Clean:", 0),
        ("Private_Dirty:", 0),
        ("Swap:", 0),
    ];
    Some(format!("{line}\n{}", figures.map(|(name, size)| format!("{name:15} {size:8} kB\n")).concat()))
}
