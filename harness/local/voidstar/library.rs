//! The functions that the Antithesis SDKs and their instrumentation call. They run inside the user's programs, so they
//! take no lock, allocate nothing and keep no descriptor. `squall_cluster::sdk` creates and reads the files.

#![cfg_attr(freestanding, no_std, no_builtins)]

#[path = "call.rs"]
mod call;

use core::arch::global_asm;
use core::ffi::{CStr, c_char};
use core::sync::atomic::Ordering::{Acquire, Relaxed, Release};
use core::sync::atomic::{AtomicPtr, AtomicU64};

use call::arch::{self, CLOSE, GETRANDOM, MMAP, OPENAT, WRITEV};
use call::call;

const FOLDER: &CStr = c"/run/antithesis/";
/// Not `sdk.jsonl`, which entrypoints overwrite.
const OUTPUT: &CStr = c"/run/antithesis/library.jsonl";
const STATE: &CStr = c"/run/antithesis/state";
const VARIABLE: &CStr = c"ANTITHESIS_SDK_LOCAL_OUTPUT";

/// The file that all processes of a node map.
#[repr(C)]
struct State {
    /// Zero if the kernel's random numbers are to be used, as in a simulation, which seeds them itself.
    seed: AtomicU64,
    /// How many numbers the node has drawn.
    drawn: AtomicU64,
    /// One bit for each edge. Edges whose numbers collide share one.
    edges: [AtomicU64; 1 << 14],
}

static MAPPED: AtomicPtr<State> = AtomicPtr::new(core::ptr::null_mut());
/// The generation of coverage leases. It never changes, because an edge needs to be reported only once.
static GENERATION: u64 = 0;

const O_RDWR: usize = 2;
/// `O_WRONLY | O_CREAT | O_APPEND`.
const APPEND: usize = 0o2101;
const O_CLOEXEC: usize = 0o2_000_000;

// A static program that loads libraries has no `getenv` to offer, so the reference is weak.
global_asm!(".weak getenv");

/// Calls `work` with a descriptor of the file, if that can be opened.
fn with_file(path: *const c_char, flags: usize, work: impl FnOnce(usize)) {
    const AT_FDCWD: usize = -100_isize as usize;
    // SAFETY: the kernel only reads the path, and checks the pointer.
    let file = unsafe { call(OPENAT, [AT_FDCWD, path as usize, flags | O_CLOEXEC, 0o666, 0]) };
    if file >= 0 {
        work(file as usize);
        // SAFETY: the descriptor was opened above and is used no more.
        unsafe { call(CLOSE, [file as usize, 0, 0, 0, 0]) };
    }
}

/// The file that the user has set the variable to, or else squall's.
fn output() -> *const c_char {
    type Getenv = unsafe extern "C" fn(*const c_char) -> *const c_char;
    // SAFETY: null becomes `None`, and the function has this signature.
    let getenv = unsafe { core::mem::transmute::<*const (), Option<Getenv>>(arch::getenv_address()) };
    // SAFETY: the name ends with a zero.
    let set = getenv.map_or(core::ptr::null(), |getenv| unsafe { getenv(VARIABLE.as_ptr()) });
    // SAFETY: the comparison stops at the first difference, so at the value's final zero at the latest.
    let matches = |(at, byte): (usize, &u8)| unsafe { *set.cast::<u8>().add(at) } == *byte;
    if set.is_null() || FOLDER.to_bytes().iter().enumerate().all(matches) { OUTPUT.as_ptr() } else { set }
}

fn state() -> Option<&'static State> {
    if MAPPED.load(Acquire).is_null() {
        with_file(STATE.as_ptr(), O_RDWR, |file| {
            const READ_WRITE: usize = 3;
            const SHARED: usize = 1;
            // SAFETY: a new mapping. If two threads get here, both mappings show the same pages.
            let address = unsafe { call(MMAP, [0, size_of::<State>(), READ_WRITE, SHARED, file]) };
            if address > 0 {
                MAPPED.store(address as *mut State, Release);
            }
        });
    }
    // SAFETY: null or a mapping that is never removed, of a file that has the size of `State`.
    unsafe { MAPPED.load(Acquire).as_ref() }
}

/// The output function of SplitMix64.
fn mix(mut value: u64) -> u64 {
    value = (value ^ value >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    value = (value ^ value >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ value >> 31
}

/// Appends a message and its newline in one call, so that the lines of several processes do not mix.
#[unsafe(no_mangle)]
extern "C" fn fuzz_json_data(message: *const u8, length: usize) {
    let parts = [message as usize, length, c"\n".as_ptr() as usize, 1];
    with_file(output(), APPEND, |file| {
        // SAFETY: the kernel only reads the two parts, and checks their pointers.
        unsafe { call(WRITEV, [file, parts.as_ptr() as usize, 2, 0, 0]) };
    });
}

#[unsafe(no_mangle)]
extern "C" fn fuzz_flush() {}

#[unsafe(no_mangle)]
extern "C" fn fuzz_get_random() -> u64 {
    if let Some(state) = state().filter(|state| state.seed.load(Relaxed) != 0) {
        let step = state.drawn.fetch_add(1, Relaxed).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        return mix(mix(state.seed.load(Relaxed)).wrapping_add(step));
    }
    let mut number = 0_u64;
    // SAFETY: the kernel writes eight bytes to `number`.
    unsafe { call(GETRANDOM, [&raw mut number as usize, 8, 0, 0, 0]) };
    number
}

/// Returns the number of a module's first edge. It depends only on the module, so all processes and runs agree on it.
///
/// # Safety
/// `symbols` must be null or end with a zero.
#[unsafe(no_mangle)]
unsafe extern "C" fn init_coverage_module(edges: usize, mut symbols: *const u8) -> usize {
    let mut hash = mix(edges as u64);
    // SAFETY: the pointer stops at the final zero.
    while let Some(&byte @ 1..) = unsafe { symbols.as_ref() } {
        (hash, symbols) = (mix(hash ^ u64::from(byte)), symbols.wrapping_add(1));
    }
    (hash >> 40) as usize
}

/// Returns whether the edge needs to be reported again.
#[unsafe(no_mangle)]
extern "C" fn notify_coverage(edge: usize) -> bool {
    if let Some(State { edges, .. }) = state() {
        let (word, bit) = (&edges[edge / 64 % edges.len()], 1 << (edge % 64));
        // Writing only once keeps the cache line shared between processors.
        if word.load(Relaxed) & bit == 0 {
            word.fetch_or(bit, Relaxed);
        }
    }
    false
}

#[unsafe(no_mangle)]
extern "C" fn instrumentation_request_abi_version(wanted: u64) -> u64 {
    wanted.min(2)
}

#[unsafe(no_mangle)]
extern "C" fn coverage_lease_generation_addr() -> *const u64 {
    &GENERATION
}

/// Returns the longest lease: 20 bits of granted hits and 20 bits of remaining ones, which the program counts itself.
#[unsafe(no_mangle)]
extern "C" fn notify_coverage_v2(edge: usize, _hits: u64) -> u64 {
    notify_coverage(edge);
    (1 << 40) - 1
}

/// Numbers the guards of a module that LLVM has instrumented.
///
/// # Safety
/// The pointers must be the ends of an array.
#[unsafe(no_mangle)]
unsafe extern "C" fn __sanitizer_cov_trace_pc_guard_init(start: *mut u32, end: *mut u32) {
    // squall reads the coverage only of nodes that have written something, and a program may have no assertions.
    fuzz_json_data(c"".as_ptr().cast(), 0);
    let count = (end as usize - start as usize) / 4;
    let first = (mix(count as u64) >> 40) as usize + 1;
    for at in 0..count {
        // SAFETY: inside the array.
        unsafe { start.add(at).write((first + at) as u32) };
    }
}

/// # Safety
/// The pointer must be that of a guard.
#[unsafe(no_mangle)]
unsafe extern "C" fn __sanitizer_cov_trace_pc_guard(guard: *const u32) {
    // SAFETY: guards are written only before the module's code runs.
    notify_coverage(unsafe { *guard } as usize);
}

/// The C++ SDK calls this instead. Its second argument is an address, which differs from run to run.
///
/// # Safety
/// The pointer must be that of a guard.
#[unsafe(no_mangle)]
unsafe extern "C" fn __sanitizer_cov_trace_pc_guard_internal(guard: *const u32, _caller: u64) {
    // SAFETY: the caller vouches for the pointer.
    unsafe { __sanitizer_cov_trace_pc_guard(guard) }
}

#[cfg(freestanding)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    arch::crash()
}
