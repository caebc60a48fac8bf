//! The processes of this machine, as `/proc` shows them.

use std::collections::BTreeSet;

/// A file of a process; empty if the process is gone.
fn read(pid: u32, file: &str) -> String {
    String::from_utf8_lossy(&std::fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default()).into_owned()
}

fn state_and_parent(pid: u32) -> Option<(char, u32)> {
    let stat = read(pid, "stat");
    // The name in brackets may contain spaces and brackets.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}

/// Whether a process exists and is not a zombie.
pub fn lives(pid: u32) -> bool {
    state_and_parent(pid).is_some_and(|(state, _)| state != 'Z')
}

/// A process and all its descendants.
pub fn tree(root: u32) -> BTreeSet<u32> {
    let entries = std::fs::read_dir("/proc").expect("/proc is mounted").flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let parents: Vec<(u32, u32)> = pids.filter_map(|pid| Some((pid, state_and_parent(pid)?.1))).collect();
    let (mut found, mut pending) = (BTreeSet::new(), vec![root]);
    while let Some(next) = pending.pop() {
        if found.insert(next) {
            pending.extend(parents.iter().filter(|(_, parent)| *parent == next).map(|(pid, _)| *pid));
        }
    }
    found
}

/// The id of a process, the kernel function in which it sleeps, and its command line.
pub(crate) fn describe(pid: u32) -> String {
    format!("  {pid} [{}] {}", read(pid, "wchan"), read(pid, "cmdline").replace('\0', " ").trim_end())
}

/// The processor time of a process and of the children that it has waited for.
pub(crate) fn processor_time(pid: u32) -> std::time::Duration {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(4);
    // Linux counts in hundredths of a second.
    std::time::Duration::from_millis(fields.filter_map(|ticks| ticks.parse::<u64>().ok()).sum::<u64>() * 10)
}
