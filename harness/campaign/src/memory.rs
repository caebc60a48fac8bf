//! The resident memory of this process, as reported by the kernel.

use std::fs;

/// Resets the peak, if the kernel allows it.
pub fn reset_peak() {
    // "5" resets the high-water mark of resident memory (proc(5), clear_refs).
    let _ = fs::write("/proc/self/clear_refs", "5");
}

/// Peak resident memory since startup or the last [`reset_peak`], in bytes; 0 without /proc.
pub fn peak_bytes() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    status.lines().find_map(|l| l.strip_prefix("VmHWM:")).map_or(0, kibibytes)
}

/// Current resident memory, in bytes; 0 without /proc.
pub fn held_bytes() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    status.lines().find_map(|l| l.strip_prefix("VmRSS:")).map_or(0, kibibytes)
}

fn kibibytes(value: &str) -> u64 {
    value.trim().strip_suffix("kB").and_then(|n| n.trim().parse::<u64>().ok()).unwrap_or(0) * 1024
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_peak_grows_with_what_is_held() {
        let before = peak_bytes();
        let held = vec![1u8; 64 << 20];
        assert!(peak_bytes() >= before.max(held.len() as u64));
    }
}
