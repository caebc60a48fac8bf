//! Signal frames: the address of the restorer, a `ucontext_t` and a `siginfo_t`, with the vector state above them.

use squall_kernel::arch::Registers;
use squall_kernel::{Call, Delivery, Program as _};

use super::entry::VECTORS;
use super::traps::cpuid;
use crate::arch::{Frame, shim_entry, shim_sigreturn};
use crate::linux::User;
use crate::turn::Turn;

/// Where things are in a `ucontext_t`.
mod at {
    pub const REGISTERS: u64 = 40;
    pub const VECTORS: u64 = REGISTERS + 8 * 23;
    pub const MASK: u64 = 296;
    pub const INFO: u64 = 304;
    pub const END: u64 = INFO + 128;
}

/// Places of registers in a context.
const RDI: usize = 8;
const RSI: usize = 9;
pub const RBX: usize = 11;
pub const RDX: usize = 12;
pub const RAX: usize = 13;
pub const RCX: usize = 14;
const RSP: usize = 15;
pub const RIP: usize = 16;
pub const FLAGS: usize = 17;
/// Where `rax`, `rcx` and so on are, in the order of their numbers in instructions.
pub const GENERAL: [usize; 16] = [13, 14, 12, 11, 15, 10, 9, 8, 0, 1, 2, 3, 4, 5, 6, 7];
const DIRECTION_FLAG: u64 = 0x400;
/// The arithmetic flags and the direction flag.
const PROGRAM_FLAGS: u64 = 0xcd5;

/// The `ucontext_t` of a complete signal frame, which nobody else uses.
#[repr(transparent)]
pub struct Context(u64);

impl Context {
    /// The frame that a program's `rt_sigreturn` restores.
    ///
    /// # Safety
    /// `frame` must hold the registers of that call.
    pub unsafe fn restored_by(frame: &Frame) -> Context {
        Context(frame.sp)
    }

    /// Writes a signal frame with the registers of a system call. `again`: the call is made once more when the handler
    /// returns.
    ///
    /// # Safety
    /// The memory below `top` must be an unused stack, and `f` must belong to the running thread.
    pub unsafe fn save(
        turn: &mut Turn,
        user: &mut User,
        top: u64,
        f: &Frame,
        again: Option<&Call>,
    ) -> Context {
        const CODE_AND_DATA: u64 = 0x002b_0000_0000_0033;
        const FLAGS: u64 = 0x202;
        let len = saved_len(turn);
        // The second mark follows the state.
        let (area, context) = room(top, len + 4);
        // SAFETY: `room` reserved `len + 4` bytes, aligned to 64.
        unsafe { save(turn, user, area, len, f) };
        let (rip, rax) = again.map_or((f.pc, f.rax), |call| (shim_entry as *const () as u64, call.number));
        let registers = context + at::REGISTERS;
        user.put_u64(context, &[7, 0]);
        user.put_u64(registers, &[f.r8, f.r9, f.r10, FLAGS, f.r12, f.r13, f.r14, f.r15]);
        user.put_u64(registers + 64, &[f.rdi, f.rsi, f.rbp, f.rbx, f.rdx, rax, f.pc, f.sp]);
        user.put_u64(registers + 128, &[rip, FLAGS, CODE_AND_DATA, 0, 0, 0, 0, area]);
        user.put_u64(registers + 192, &[0; 8]);
        Context(context)
    }

    /// Copies the signal frame.
    ///
    /// # Safety
    /// The memory below `top` must be an unused stack, or the place of this frame.
    pub unsafe fn copy_below(&self, top: u64) -> Context {
        // SAFETY: `room` reserves space for both parts.
        unsafe {
            let vectors = *((self.0 + at::VECTORS) as *const *const u8);
            let len = vector_len(vectors);
            let (area, context) = room(top, len);
            core::ptr::copy(vectors, area as *mut u8, len as usize);
            core::ptr::copy(self.0 as *const u8, context as *mut u8, at::END as usize);
            *((context + at::VECTORS) as *mut u64) = area;
            Context(context)
        }
    }

    pub(super) fn registers(&mut self) -> &mut [u64; 23] {
        // SAFETY: the frame is complete, and nobody else uses it.
        unsafe { &mut *((self.0 + at::REGISTERS) as *mut [u64; 23]) }
    }

    pub fn pc(&mut self) -> &mut u64 {
        &mut self.registers()[RIP]
    }

    pub fn sp(&mut self) -> &mut u64 {
        &mut self.registers()[RSP]
    }

    /// The addresses of the `ucontext_t`, of its signal mask, and of the `siginfo_t`.
    pub fn places(&self) -> [u64; 3] {
        [self.0, self.0 + at::MASK, self.0 + at::INFO]
    }

    pub fn with_registers<R>(&mut self, look: impl FnOnce(&Registers<'_>) -> R) -> R {
        // SAFETY: the saved vector state is aligned, and has the x87 and SSE registers from byte 32 to byte 416.
        let vectors = unsafe {
            core::slice::from_raw_parts((*((self.0 + at::VECTORS) as *const u64) + 32) as *const u64, 48)
        };
        let all = self.registers();
        let general = &GENERAL.map(|place| all[place]);
        look(&Registers { pc: all[RIP], flags: all[FLAGS] & PROGRAM_FLAGS, general, vectors })
    }

    /// Makes a system call return into a handler whose frame this is.
    pub fn enter_from_call(&self, user: &mut User, frame: &mut Frame, delivery: &Delivery) {
        [frame.sp, frame.pc, frame.rax, frame.rdi, frame.rsi, frame.rdx] = self.entry(user, delivery);
    }

    /// Makes the real handler of `real` return into a handler whose frame this is.
    pub fn enter_from_signal(&self, user: &mut User, real: &mut Context, delivery: &Delivery) {
        let r = real.registers();
        [r[RSP], r[RIP], r[RAX], r[RDI], r[RSI], r[RDX]] = self.entry(user, delivery);
        r[FLAGS] &= !DIRECTION_FLAG;
    }

    /// Writes the handler's return address, and returns its first rsp, rip, rax, rdi, rsi and rdx.
    fn entry(&self, user: &mut User, delivery: &Delivery) -> [u64; 6] {
        user.put_u64(self.0 - 8, &[delivery.action.restorer]);
        [self.0 - 8, delivery.action.handler, 0, delivery.signal.into(), self.0 + at::INFO, self.0]
    }

    /// Continues with `then` on the stack below this frame.
    ///
    /// # Safety
    /// That memory must be an unused stack, and `then` must be safe to call.
    pub unsafe fn continue_below(self, then: unsafe extern "C" fn(Context) -> !) -> ! {
        // SAFETY: the caller guarantees the stack, and nothing returns to the present one.
        unsafe {
            core::arch::asm!("lea rsp, [rdi - 16]", "call {}", in(reg) then, in("rdi") self.0, options(noreturn))
        }
    }

    /// Restores every register.
    ///
    /// # Safety
    /// They must be those of the running thread.
    pub unsafe fn resume(self) -> ! {
        // SAFETY: the frame is complete.
        unsafe { shim_sigreturn(self.0) }
    }
}

/// Where a vector state of `len` bytes and a `ucontext_t` go on a stack.
fn room(top: u64, len: u64) -> (u64, u64) {
    let area = (top - len) & !63;
    (area, (area - at::END - 8) & !15)
}

/// How long a saved vector state is.
///
/// # Safety
/// `state` must point to at least 512 readable bytes.
unsafe fn vector_len(state: *const u8) -> u64 {
    const MAGIC: u32 = 0x4650_5853;
    // SAFETY: the caller's state has at least 512 bytes.
    unsafe {
        let magic = state.add(464).cast::<u32>().read_unaligned();
        if magic == MAGIC { u64::from(state.add(468).cast::<u32>().read_unaligned()) } else { 512 }
    }
}

/// The length of the vector state that Linux reads when a handler returns: more than what `VECTORS` stands for, but without the
/// matrices of AMX, which programs have to ask for.
fn saved_len(turn: &mut Turn) -> u64 {
    const READ: u32 = 0x1_ffff;
    let parts = cpuid(turn, 0xd, 0)[0] & READ;
    let ends = (2..17).filter(|part| parts >> part & 1 == 1).map(|part| {
        let [len, offset, ..] = cpuid(turn, 0xd, part);
        offset + len
    });
    u64::from(ends.fold(576, u32::max))
}

/// Saves the program's vector registers as Linux expects them.
///
/// # Safety
/// `area` must be aligned to 64 and have `len + 4` unused, writable bytes, where `len` is `saved_len()`.
unsafe fn save(turn: &mut Turn, user: &mut User, area: u64, len: u64, frame: &Frame) {
    const HEADER: u64 = 512;
    const XMM: u64 = 160;
    const MARKS: u64 = 464;
    user.put_u64(area + HEADER, &[0; 8]);
    // SAFETY: the caller's area is aligned and long enough.
    unsafe {
        core::arch::asm!("xsave64 [{}]", in(reg) area, in("eax") VECTORS, in("edx") 0);
        // The lower halves are the shim's own by now.
        core::ptr::copy_nonoverlapping(frame.xmm.as_ptr(), (area + XMM) as *mut u128, 16);
    }
    let present = user.u64(area + HEADER) | 2;
    user.put_u64(area + HEADER, &[present]);
    let parts = cpuid(turn, 0xd, 0)[0] & VECTORS;
    user.put_u32(area + MARKS, &[0x4650_5853, len as u32 + 4, parts, 0, len as u32, 0, 0, 0, 0, 0, 0, 0]);
    user.put_u32(area + len, &[0x4650_5845]);
}
