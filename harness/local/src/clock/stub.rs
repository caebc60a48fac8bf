//! The code that programs run instead of the vDSO's time functions, and where its parts are.
//!
//! It is position-independent and copied as it is behind the copy of the vDSO. In front of it stand the three
//! addresses that it needs: the real `clock_gettime` and `gettimeofday`, and the shared page. It calls the real
//! function, maps the result as `mapping.rs` does, and notes the generation it used. It keeps no state and
//! takes no lock, so signals, forks and any number of threads are welcome.

use std::sync::LazyLock;

// SAFETY: these names are defined by the assembly in `arch`; only their addresses and, between begin and end,
// their bytes are used.
unsafe extern "C" {
    static squall_clock_begin: u8;
    static squall_clock_end: u8;
    static squall_clock_clock_gettime: u8;
    static squall_clock_gettimeofday: u8;
    static squall_clock_time: u8;
}

/// The addresses that the code needs, as they stand at its beginning.
#[derive(Clone, Copy, Debug)]
pub(super) struct Literals {
    pub real_clock_gettime: u64,
    pub real_gettimeofday: u64,
    pub page: u64,
}

/// The code with zeros for its literals.
pub(super) static CODE: LazyLock<&'static [u8]> = LazyLock::new(|| {
    let begin = &raw const squall_clock_begin;
    let length = (&raw const squall_clock_end).addr() - begin.addr();
    // SAFETY: begin and end enclose one read-only object of that assembly.
    unsafe { std::slice::from_raw_parts(begin, length) }
});

/// The offset in [`CODE`] of what takes the place of a function of the vDSO.
pub(super) fn replacement(function: &str) -> Option<u64> {
    let symbol = match function {
        "clock_gettime" => &raw const squall_clock_clock_gettime,
        "gettimeofday" => &raw const squall_clock_gettimeofday,
        "time" => &raw const squall_clock_time,
        _ => return None,
    };
    Some((symbol.addr() - (&raw const squall_clock_begin).addr()) as u64)
}

/// The code with its literals filled in.
pub(super) fn code(literals: Literals) -> Vec<u8> {
    let Literals { real_clock_gettime, real_gettimeofday, page } = literals;
    let mut code = CODE.to_vec();
    for (place, value) in code.as_chunks_mut().0.iter_mut().zip([real_clock_gettime, real_gettimeofday, page])
    {
        *place = value.to_le_bytes();
    }
    code
}
