//! The harness on 64-bit ARM.

use gimli::{AArch64, Vendor};
use squall_kernel::arch::{FEATURES, reads_counter};

use super::{Uncontrolled, Unwinding};

pub const UNCONTROLLED: Uncontrolled = Uncontrolled::RealTime;
pub const UNWINDING: Unwinding =
    Unwinding { sp: AArch64::SP, fp: AArch64::X29, return_address: AArch64::X30, vendor: Vendor::AArch64 };
/// No library is excused: OpenSSL, for one, mixes the counter into its random numbers.
pub const ON_REQUEST: [&str; 0] = [];

/// What `doctor` says if this machine leaves [`UNCONTROLLED`] to programs.
pub fn exposure() -> Option<&'static str> {
    let mut mode = 0;
    // SAFETY: the call writes one `int`.
    (unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) } != 0).then_some(
        "before Linux 6.12 programs can read the real time from the processor's counter, so a run warns if one of its \
         programs has that instruction",
    )
}

/// Does nothing: switching between threads whose traps differ is cheap here.
pub fn set_traps(_trap: bool) {}

/// None, because a frame has the address after the site itself.
pub fn patched_sites(_pc: u64, _word: &dyn Fn(u64) -> Option<u64>) -> Vec<u64> {
    Vec::new()
}

/// The features that programs find in their auxiliary vector.
pub fn features() -> Vec<&'static str> {
    // SAFETY: the call takes no pointers.
    let present = FEATURES.iter().filter(|(key, bit, _)| unsafe { libc::getauxval(*key) } >> bit & 1 == 1);
    present.map(|(.., name)| *name).collect()
}

/// A Neoverse N1 with those features.
pub fn cpuinfo() -> String {
    // Padded, so that reading it takes the same calls on every machine.
    format!(
        "processor\t: 0\nBogoMIPS\t: 2000.00\nFeatures\t: {:300}\nCPU implementer\t: 0x41\nCPU architecture: 8\n\
         CPU variant\t: 0x0\nCPU part\t: 0xd0c\nCPU revision\t: 1\n\n",
        features().join(" ")
    )
}

/// The shim replaces no reads of the counter.
pub fn is_replaced(_name: &str, _code: &[u8]) -> bool {
    false
}

/// Whether a segment of code reads the counter.
pub fn has_instruction(code: &[u8]) -> bool {
    code.as_chunks().0.iter().any(|word| reads_counter(u32::from_le_bytes(*word)))
}
