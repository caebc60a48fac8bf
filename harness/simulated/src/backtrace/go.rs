//! Reads the table of functions that a program of Go 1.18 or later keeps even when it is stripped.

use std::ffi::CStr;

use super::binary::Function;

/// The first word of the table in Go 1.18 and in Go 1.20.
const MAGIC: [u64; 2] = [0xffff_fff0, 0xffff_fff1];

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
