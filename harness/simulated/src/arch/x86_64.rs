//! The harness on x86-64.

use gimli::{Vendor, X86_64};
use squall_kernel::arch::is_library_draw;

use super::{Uncontrolled, Unwinding};

pub const UNCONTROLLED: Uncontrolled = Uncontrolled::RandomNumbers;
pub const UNWINDING: Unwinding =
    Unwinding { sp: X86_64::RSP, fp: X86_64::RBP, return_address: X86_64::RA, vendor: Vendor::Default };
/// Libraries that many programs load, and that execute the instructions only on request: they take their seeds from Linux,
/// or are loaded for their digests.
pub const ON_REQUEST: [&str; 3] = ["libcrypto", "libgcrypt", "libsodium"];
/// What follows the instructions in OpenSSL, which programs such as Node.js contain.
const IN_OPENSSL: &[u8] = &[0x72, 0x16, 0x49, 0xff, 0xcb];

/// What `doctor` says if this machine leaves [`UNCONTROLLED`] to programs.
pub fn exposure() -> Option<&'static str> {
    let features = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    (!features.contains("cpuid_fault")).then_some(
        "this processor cannot hide its random instructions (RDRAND), so a run warns if one of its programs has them",
    )
}

/// Makes `cpuid` and `rdtsc` fault in this thread, or run again.
pub fn set_traps(trap: bool) {
    const ARCH_SET_CPUID: i64 = 0x1012;
    // SAFETY: neither call takes a pointer. A processor without the trap refuses, as it does for programs.
    unsafe {
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, i64::from(!trap));
        libc::prctl(libc::PR_SET_TSC, if trap { libc::PR_TSC_SIGSEGV } else { libc::PR_TSC_ENABLE });
    }
}

/// Where a call site may be whose call returns to `pc` on an island. The shim has moved the instructions after the site
/// there, with a jump back.
pub fn patched_sites(pc: u64, word: &dyn Fn(u64) -> Option<u64>) -> Vec<u64> {
    const MOVED_LENGTHS: [u64; 4] = [1, 4, 5, 6];
    const JUMP: u8 = 0xe9;
    let site = |moved: &u64| {
        let jump = word(pc + moved).filter(|jump| *jump as u8 == JUMP)?;
        Some((pc + 5).wrapping_add_signed(((jump >> 8) as i32).into()))
    };
    MOVED_LENGTHS.iter().filter_map(site).collect()
}

/// The features by which the C library, Go, the JVM and V8 choose their code. They come from `cpuid`, because the flags in
/// `/proc/cpuinfo` also change with the kernel and its mitigations.
pub fn features() -> Vec<&'static str> {
    macro_rules! present {
        ($($name:tt)*) => { [$(std::arch::is_x86_feature_detected!($name).then_some($name)),*] };
    }
    let present = present!(
        "sse2" "ssse3" "sse4.1" "sse4.2" "sse4a" "popcnt" "lzcnt" "movbe" "bmi1" "bmi2" "adx" "aes" "pclmulqdq" "sha" "ermsb"
        "avx" "f16c" "fma" "avx2" "gfni" "vaes" "vpclmulqdq" "avx512f" "avx512bw" "avx512dq" "avx512vl" "avx512vbmi" "avx512fp16"
    );
    present.into_iter().flatten().collect()
}

/// Programs see the real processor in `cpuid`, so they get its features here too, except for random numbers.
pub fn cpuinfo() -> String {
    let real = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let line = real.lines().find_map(|line| line.strip_prefix("flags")?.split_once(':'));
    let flags = line.into_iter().flat_map(|(_, flags)| flags.split_whitespace());
    let flags: Vec<_> = flags.filter(|flag| !matches!(*flag, "rdrand" | "rdseed")).collect();
    // Padded, so that reading it takes the same calls on every machine.
    format!(
        "processor\t: 0\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\nmodel name\t: Simulated processor\n\
         stepping\t: 0\ncpu MHz\t\t: 1000.000\ncache size\t: 1024 KB\nphysical id\t: 0\nsiblings\t: 1\ncore id\t\t: 0\n\
         cpu cores\t: 1\nflags\t\t: {:2500}\nbogomips\t: 2000.00\nclflush size\t: 64\ncache_alignment\t: 64\n\n",
        flags.join(" ")
    )
}

/// Whether the shim replaces the instructions in this code of the file called `name`.
pub fn is_replaced(name: &str, code: &[u8]) -> bool {
    name.starts_with("libstdc++") && places(code, &[0x0f, 0xc7]).any(|at| is_library_draw(&code[at..]))
}

/// Both instructions are `0F C7` and a byte from `F0` on. The code is not decoded, so the bytes around them must rule
/// out what else looks like this.
pub fn has_instruction(code: &[u8]) -> bool {
    places(code, &[0x0f, 0xc7]).any(|at| {
        match (&code[..at], &code[at + 2..]) {
            (_, [] | [0..=0xef, ..]) => false,
            // RDPID.
            ([.., 0xf3] | [.., 0xf3, 0x40..=0x4f], [0xf8..=0xff, ..]) => false,
            // The first three bytes of a distance, whose last byte is that of a small number.
            (_, [_, 0..=3 | 0xfc..=0xff, ..]) => false,
            // The last three bytes of the distance of a call, a jump or an operand.
            ([.., 0xe8 | 0xe9, _] | [.., 0x0f, 0x80..=0x8f, _], [0xfc..=0xff, ..]) => false,
            ([.., operand, _], [0xfc..=0xff, ..]) if operand & 0xc7 == 5 => false,
            // The end of a constant, and the prefix of a vector instruction.
            (_, [0xf2 | 0xf3, 0x0f, 0x10..=0x2f | 0x50..=0x7f, ..]) => false,
            (_, [_, rest @ ..]) => !rest.starts_with(IN_OPENSSL),
        }
    })
}

/// Where `wanted` occurs. The C library searches megabytes of code faster than a loop does.
fn places(bytes: &[u8], wanted: &[u8]) -> impl Iterator<Item = usize> {
    let after = move |from: usize| {
        let rest = &bytes[from..];
        // SAFETY: both pointers come with the lengths of their slices, and the result is only used as a number.
        let found =
            unsafe { libc::memmem(rest.as_ptr().cast(), rest.len(), wanted.as_ptr().cast(), wanted.len()) };
        (!found.is_null()).then(|| found.addr() - bytes.as_ptr().addr())
    };
    std::iter::successors(after(0), move |at| after(at + 1))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::traps::Traps;

    #[test]
    fn the_instructions_are_told_from_bytes_that_look_like_them() {
        let cases: [(&str, &[u8], bool); 9] = [
            ("rdrand rax; jc", &[0x48, 0x0f, 0xc7, 0xf0, 0x72, 0x02], true),
            ("rdseed ecx; ret", &[0x0f, 0xc7, 0xf9, 0xc3], true),
            ("rdpid rax; ret", &[0xf3, 0x0f, 0xc7, 0xf8, 0xc3], false),
            ("call backwards", &[0xe8, 0x0f, 0xc7, 0xf4, 0xff, 0xc3], false),
            ("call far backwards", &[0xe8, 0x8f, 0x0f, 0xc7, 0xff, 0x48], false),
            ("lea rdx, far backwards", &[0x48, 0x8d, 0x15, 0x8c, 0x0f, 0xc7, 0xff, 0x48], false),
            ("rdrand ebx; setc al", &[0x0f, 0xc7, 0xf3, 0x0f, 0x92, 0xc0], true),
            ("cmpxchg16b [rdi]; ret", &[0x48, 0x0f, 0xc7, 0x0f, 0xc3], false),
            ("a segment's first and last bytes", &[0xc7, 0xf0, 0x72, 0x0f, 0xc7], false),
        ];
        for (what, code, wanted) in cases {
            assert_eq!(has_instruction(code), wanted, "{what}");
        }
    }

    #[test]
    fn only_the_known_forms_in_the_cpp_library_are_replaced() {
        let cases: [(&str, &[u8], bool); 6] = [
            ("rdrand eax; mov [rcx], eax; cmovc", &[0x0f, 0xc7, 0xf0, 0x89, 0x01, 0x0f, 0x42, 0xc2], true),
            (
                "rdseed edx; mov [rsp + 12], edx; jnc",
                &[0x0f, 0xc7, 0xfa, 0x89, 0x54, 0x24, 12, 0x73, 9],
                true,
            ),
            ("another register is stored", &[0x0f, 0xc7, 0xfa, 0x89, 0x01, 0x72, 0x02], false),
            ("the carry flag is not tested", &[0x0f, 0xc7, 0xf0, 0x89, 0x01, 0xc3, 0x90], false),
            ("rdrand ebx; setc al", &[0x0f, 0xc7, 0xf3, 0x0f, 0x92, 0xc0], false),
            ("a segment's last bytes", &[0x0f, 0xc7, 0xf0, 0x89, 0x44, 0x24], false),
        ];
        for (what, code, wanted) in cases {
            assert_eq!(is_replaced("libstdc++.so.6", code), wanted, "{what}");
            assert!(!is_replaced("libother.so", code), "{what}");
        }
    }

    fn traps_rdtsc() -> bool {
        let mut mode = 0;
        // SAFETY: the call writes one `int`.
        unsafe { libc::prctl(libc::PR_GET_TSC, &raw mut mode) };
        mode == libc::PR_TSC_SIGSEGV
    }

    #[test]
    fn a_trapped_instruction_runs_again_without_the_trap() {
        let traps = Traps::new();
        for _ in 0..2 {
            traps.arm();
            assert!(traps_rdtsc());
            // SAFETY: every x86-64 processor has the instruction.
            assert!(unsafe { std::arch::x86_64::_rdtsc() } > 0);
            assert!(!traps_rdtsc());
        }
        traps.arm();
        drop(traps);
        assert!(!traps_rdtsc());
    }
}
