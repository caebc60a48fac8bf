//! Reads the table of functions that a program of Go 1.18 or later keeps even when it is stripped, and its goroutines.

use std::ffi::CStr;

use squall_kernel::arch::StackFrame;

use super::Memory;
use super::binary::Function;

/// The first word of the table in Go 1.18 and in Go 1.20.
const MAGIC: [u64; 2] = [0xffff_fff0, 0xffff_fff1];
/// The client of HTTP sends from a goroutine of its own, while its caller waits in the second function.
pub(super) const HTTP_CLIENT: [&str; 2] =
    ["net/http.(*persistConn).writeLoop", "net/http.(*persistConn).roundTrip"];
/// The functions in which goroutines wait, each with its usual name. Outer ones come first.
pub(super) const WAITS: [(&str, &str); 13] = [
    ("net/http.(*Transport).getConn", "http.Transport.getConn"),
    ("net/http.(*persistConn).roundTrip", "http.RoundTrip"),
    ("database/sql.(*DB).conn", "sql.DB.conn"),
    ("sync.(*WaitGroup).Wait", "WaitGroup.Wait"),
    ("sync.(*Cond).Wait", "Cond.Wait"),
    ("sync.runtime_SemacquireRWMutexR", "RWMutex.RLock"),
    ("sync.(*RWMutex).Lock", "RWMutex.Lock"),
    ("sync.(*Mutex).lockSlow", "Mutex.Lock"),
    ("internal/sync.(*Mutex).lockSlow", "Mutex.Lock"),
    ("runtime.chansend", "chan send"),
    ("runtime.chanrecv", "chan receive"),
    ("runtime.selectgo", "select"),
    ("internal/poll.(*FD).Read", "Read"),
];
/// Where a goroutine's record has its saved registers. The frame pointer has moved in Go 1.25.
const SAVED_SP: u64 = 56;
const SAVED_PC: u64 = 64;
const SAVED_FP: [u64; 2] = [96, 104];
/// A longer list is not searched.
const GOROUTINES_MAX: u64 = 1000;

/// The innermost frames of the goroutines in this list that do not run.
pub(super) fn waiting(memory: &Memory, list: u64) -> Vec<StackFrame> {
    let frame = |nth: u64| {
        let record = memory.pointer(memory.pointer(list)? + 8 * nth)?;
        let field = |offset| memory.pointer(record + offset);
        let stack = field(0)?..field(8)?;
        let fp = SAVED_FP.into_iter().filter_map(field).find(|it| stack.contains(it))?;
        Some(StackFrame { pc: field(SAVED_PC)?, sp: field(SAVED_SP)?, fp, link: None })
    };
    (0..memory.word(list + 8).filter(|it| *it <= GOROUTINES_MAX).unwrap_or(0)).filter_map(frame).collect()
}

/// `None` if `table` has another format, or does not say where the code begins.
pub(super) fn functions(table: &[u8]) -> Option<Vec<Function>> {
    let from = |at: u64| table.get(usize::try_from(at).ok()?..);
    let half = |at: u64| Some(u64::from(u32::from_le_bytes(*from(at)?.first_chunk()?)));
    let field =
        |nth: u64| Some(u64::from_le_bytes(*from(8 + 8 * nth)?.first_chunk()?)).filter(|it| *it < 1 << 48);
    let (count, code, names, entries) = (field(0)?, field(2)?, field(3)?, field(7)?);
    if !MAGIC.contains(&half(0)?) || code == 0 {
        return None;
    }
    let function = |nth: u64| {
        let (entry, about) = (entries + 8 * nth, entries + half(entries + 8 * nth + 4)?);
        let name = CStr::from_bytes_until_nul(from(names + half(about + 4)?)?).ok()?;
        Some((code + half(entry)?, code + half(entry + 8)?, name.to_string_lossy().into_owned()))
    };
    (0..count).map(function).collect()
}
