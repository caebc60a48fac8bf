//! The clock on 64-bit ARM. `stub.rs` describes the assembly.

use std::arch::global_asm;
use std::mem::offset_of;

use crate::clock::layout::{Page, Slot};

/// The calls that replace a program, by audit architecture. The first is that of 64-bit programs; programs of the
/// other are announced too, and then refused.
pub const EXECS: [(u32, &[u32]); 2] = [(0xc000_00b7, &[221, 281]), (0x4000_0028, &[11, 387])];
/// The calls that change the owner of a file.
pub const CHOWNS: &[i64] = &[libc::SYS_fchown, libc::SYS_fchownat];
/// What the names of the vDSO's functions begin with, and those of them that tell the wall clock.
pub const VDSO_PREFIX: &str = "__kernel_";
pub const TIME_FUNCTIONS: &[&str] = &["clock_gettime", "gettimeofday"];

global_asm!(
r#"
    .pushsection .rodata.squall_clock, "a", @progbits
    .balign 64
    .globl squall_clock_begin, squall_clock_end
    .globl squall_clock_clock_gettime, squall_clock_gettimeofday, squall_clock_time
    .hidden squall_clock_begin, squall_clock_end
    .hidden squall_clock_clock_gettime, squall_clock_gettimeofday, squall_clock_time
squall_clock_begin:
.Lreal_clock_gettime: .quad 0
.Lreal_gettimeofday:  .quad 0
.Lpage:               .quad 0

// int clock_gettime(clockid_t clock = w0, timespec *time = x1)
    .balign 64
squall_clock_clock_gettime:
.Lclock_gettime:
    cmp  w0, 5                          // CLOCK_REALTIME_COARSE
    ccmp w0, 0, 4, ne                   // CLOCK_REALTIME
    b.eq 1f
    ldr  x16, .Lreal_clock_gettime
    br   x16
1:  stp  x29, x30, [sp, -48]!
    mov  x29, sp
    stp  x19, x20, [sp, 16]
    stp  x21, x22, [sp, 32]
    ldr  x19, .Lpage
    mov  w20, w0
    mov  x21, x1
2:  ldr  x22, [x19, {generation}]
    dmb  ishld                          // the slot is read after the generation
    mov  w0, w20
    mov  x1, x21
    ldr  x16, .Lreal_clock_gettime
    blr  x16
    cbnz w0, 9f
    and  x2, x22, 1
    add  x2, x19, x2, lsl 6
    ldr  x3, [x2, {slots} + {skewed}]
    ldr  x4, [x2, {slots} + {switch_at}]
    ldr  x5, [x2, {slots} + {after_value}]
    ldr  x6, [x2, {slots} + {after_rate}]
    ldr  x7, [x2, {slots} + {before_anchor}]
    ldr  x8, [x2, {slots} + {before_value}]
    ldr  x9, [x2, {slots} + {before_rate}]
    dmb  ishld
    ldr  x2, [x19, {generation}]
    cmp  x2, x22                        // changed meanwhile: what was read may be half of two slots
    b.ne 2b
    ldr  x2, [x19, {seen}]
    cmp  x2, x22
    b.hs 3f
    str  x22, [x19, {seen}]
3:  cbz  x3, 9f
    movz x10, 0xca00
    movk x10, 0x3b9a, lsl 16            // nanoseconds in a second
    ldp  x1, x2, [x21]
    madd x1, x1, x10, x2
    cmp  x1, x4
    csel x4, x7, x4, lt                 // before the switch: the earlier line
    csel x5, x8, x5, lt
    csel x6, x9, x6, lt
    sub  x1, x1, x4
    mul  x2, x1, x6
    smulh x3, x1, x6                    // x3:x2 = elapsed * rate
    extr x1, x3, x2, 32
    add  x1, x1, x5
    sdiv x2, x1, x10
    msub x3, x2, x10, x1
    tbz  x3, 63, 4f
    add  x3, x3, x10                    // before 1970: round down, as nanoseconds are never negative
    sub  x2, x2, 1
4:  stp  x2, x3, [x21]
9:  ldp  x19, x20, [sp, 16]
    ldp  x21, x22, [sp, 32]
    ldp  x29, x30, [sp], 48
    ret

// int gettimeofday(timeval *time = x0, timezone *zone = x1)
    .balign 64
squall_clock_gettimeofday:
    ldr  x16, .Lreal_gettimeofday
    cbnz x0, 1f
    br   x16
1:  stp  x29, x30, [sp, -48]!
    mov  x29, sp
    str  x0, [sp, 16]
    cbz  x1, 2f
    blr  x16
    cbnz w0, 3f
2:  mov  w0, 0
    add  x1, sp, 32
    bl   .Lclock_gettime
    cbnz w0, 3f
    ldp  x1, x2, [sp, 32]
    mov  x3, 1000
    udiv x2, x2, x3
    ldr  x3, [sp, 16]
    stp  x1, x2, [x3]
3:  ldp  x29, x30, [sp], 48
    ret

// The vDSO has no `time` here: C libraries read the coarse clock instead.
squall_clock_time:
squall_clock_end:
    .popsection
"#,
    generation = const offset_of!(Page, generation),
    seen = const offset_of!(Page, seen),
    slots = const offset_of!(Page, slots),
    skewed = const offset_of!(Slot, skewed),
    switch_at = const offset_of!(Slot, switch_at),
    after_value = const offset_of!(Slot, after_value),
    after_rate = const offset_of!(Slot, after_rate),
    before_anchor = const offset_of!(Slot, before_anchor),
    before_value = const offset_of!(Slot, before_value),
    before_rate = const offset_of!(Slot, before_rate),
);
