//! Tells apart the callers of one operation, such as a commit and a compaction that write the same file, in programs
//! with frame pointers. Go programs have them.

use super::sites::digest as mix;
use crate::{Call, Program, errno, numbers as nr};

/// The smallest size of a page, which divides all others.
const PAGE: u64 = 4096;
/// The largest frame that is followed.
const FRAME_MAX: u64 = 1 << 16;
/// Frames in the digest. Recursion below them makes no new sites.
const DIGESTED: usize = 24;
const DEPTH_MAX: usize = 128;

/// Whether the program can read eight bytes at an address. Linux copies the set before it checks the first argument,
/// which is invalid, so nothing changes.
pub(crate) fn is_readable<P: Program>(address: u64, program: &mut P) -> bool {
    let probe = Call { number: nr::RT_SIGPROCMASK, args: [u64::MAX, address, 0, 8, 0, 0] };
    address != 0 && program.native(&probe) == errno::EINVAL
}

/// A digest of 24 bits of the return addresses on the stack, or 0 if the frame pointers do not form a complete chain.
pub(super) fn digest<P: Program>([stack, mut frame]: [u64; 2], program: &mut P) -> u32 {
    let (mut below, mut readable, mut digest) = (stack, 0, 0);
    for depth in 0..DEPTH_MAX {
        if frame == 0 {
            return if depth < 2 { 0 } else { ((digest >> 40) as u32).max(1) };
        }
        if frame < below || frame - below > FRAME_MAX || !frame.is_multiple_of(8) {
            return 0;
        }
        for word in [frame, frame + 8] {
            if word / PAGE != readable && !is_readable(word, program) {
                return 0;
            }
            readable = word / PAGE;
        }
        if depth < DIGESTED {
            // The offset in the page does not depend on where a library was loaded.
            digest = mix(digest, &(program.u64(frame + 8) % PAGE).to_le_bytes()[..2]);
        }
        (below, frame) = (frame + 16, program.u64(frame));
    }
    0
}
