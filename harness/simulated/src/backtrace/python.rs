//! Reads the frames of CPython 3.8 to 3.15. In a build with another layout, no frame has a code object.

use std::iter::successors;

use squall_facts::activity::Location;

use super::{DEPTH_MAX, Exports, Memory};

/// Offsets in the interpreter's structures.
#[derive(Clone, Copy, Debug)]
struct Layout {
    /// The pointers that lead from `_PyRuntime` to the first thread.
    threads: [u64; 2],
    thread_id: u64,
    /// Those from a thread to its innermost frame.
    frame: &'static [u64],
    /// In a frame.
    previous: u64,
    code: u64,
    instruction: u64,
    /// In a code object.
    file: u64,
    name: u64,
    first_line: u64,
    lines: u64,
    /// `None` if frames count instructions instead of pointing to them.
    instructions: Option<u64>,
    /// The characters of a string in ASCII, and of any other.
    characters: [u64; 2],
}

const V10: Layout = Layout {
    threads: [40, 8],
    thread_id: 176,
    frame: &[24],
    previous: 24,
    code: 32,
    instruction: 96,
    file: 104,
    name: 112,
    first_line: 40,
    lines: 120,
    instructions: None,
    characters: [48, 72],
};
const V8: Layout = Layout { instruction: 104, ..V10 };
const V11: Layout = Layout {
    threads: [48, 16],
    thread_id: 152,
    frame: &[56, 8],
    previous: 48,
    instruction: 56,
    file: 112,
    name: 128,
    first_line: 72,
    lines: 136,
    instructions: Some(184),
    ..V10
};
const V12: Layout = Layout {
    threads: [48, 72],
    thread_id: 136,
    frame: &[56, 0],
    previous: 8,
    code: 0,
    first_line: 68,
    instructions: Some(192),
    characters: [40, 56],
    ..V11
};
const V13: Layout =
    Layout { threads: [640, 7344], thread_id: 152, frame: &[72], instructions: Some(200), ..V12 };
const V14: Layout = Layout { threads: [816, 7344], instructions: Some(208), ..V13 };
const V15: Layout = Layout { threads: [944, 7336], thread_id: 176, ..V14 };

/// Offsets that all versions share: an object's type and length, a thread's successor, the flags of a string, the data of `bytes`.
const TYPE: u64 = 8;
const LENGTH: u64 = 16;
const NEXT: u64 = 8;
const FLAGS: u64 = 32;
const DATA: u64 = 32;
/// A `pthread_t` is at most this far from its thread pointer.
const NEAR: u64 = 4096;

#[derive(Debug)]
pub(super) struct Python {
    minor: u64,
    layout: Layout,
    runtime: u64,
    code_type: u64,
}

impl Python {
    /// `file` is the path of the program or library with these exports.
    pub fn of(exports: &Exports, file: &str, memory: &Memory) -> Option<Python> {
        let minor = exports.get("Py_Version").and_then(|at| memory.number(at + 2, 1));
        let minor = minor.or_else(|| (8..=10).find(|it| file.contains(&format!("python3.{it}"))))?;
        let layout = *[V8, V8, V10, V11, V12, V13, V14, V15].get(minor.checked_sub(8)? as usize)?;
        Some(Python {
            minor,
            layout,
            runtime: *exports.get("_PyRuntime")?,
            code_type: *exports.get("PyCode_Type")?,
        })
    }

    pub fn stack(&self, memory: &Memory, thread_pointer: u64) -> Vec<Location> {
        let follow = |from, path: &[u64]| path.iter().try_fold(from, |at: u64, it| memory.pointer(at + it));
        let threads = successors(follow(self.runtime, &self.layout.threads), |it| memory.pointer(it + NEXT));
        // The pointer of a thread is known once it has given way to another, so one without is the first.
        let is_meant = |it: &u64| match thread_pointer {
            0 => memory.pointer(it + NEXT).is_none(),
            _ => memory.word(it + self.layout.thread_id).is_some_and(|id| id.abs_diff(thread_pointer) < NEAR),
        };
        let first = threads
            .take(squall_kernel::THREADS)
            .filter(is_meant)
            .find_map(|it| follow(it, self.layout.frame));
        let frames = successors(first, |it| memory.pointer(it + self.layout.previous));
        // What has started an event loop is not the caller of its tasks.
        let all = frames.take(DEPTH_MAX).filter_map(|frame| self.location(memory, frame));
        all.take_while(|it| !it.file.ends_with("/asyncio/events.py"))
            .filter(|it| !is_standard(&it.file))
            .collect()
    }

    fn location(&self, memory: &Memory, frame: u64) -> Option<Location> {
        let layout = &self.layout;
        // From 3.14 on, the lowest bits are a tag.
        let code = memory.pointer(frame + layout.code)? & !3;
        memory.word(code + TYPE).filter(|it| *it == self.code_type)?;
        let file = self.string(memory, code + layout.file)?;
        if is_standard(&file) {
            return Some(Location { file, ..Location::default() });
        }
        let table = memory.pointer(code + layout.lines)?;
        let table = memory.bytes(table + DATA, memory.word(table + LENGTH)?)?;
        let later = match layout.instructions {
            Some(first) => {
                line_offset(&table, memory.word(frame + layout.instruction)?.saturating_sub(code + first) / 2)
            }
            None if self.minor < 10 => {
                Some(oldest_line_offset(&table, memory.number(frame + layout.instruction, 4)?))
            }
            None => old_line_offset(&table, 2 * memory.number(frame + layout.instruction, 4)?),
        };
        let line =
            u32::try_from(memory.number(code + layout.first_line, 4)? as i64 + later.unwrap_or(0)).ok();
        Some(Location {
            function: self.string(memory, code + layout.name)?,
            file,
            line,
            is_approximate: later.is_none(),
        })
    }

    fn string(&self, memory: &Memory, field: u64) -> Option<String> {
        let string = memory.pointer(field)?;
        let flags = memory.number(string + FLAGS, 1)?;
        let (width, is_ascii) = (flags >> 2 & 7, flags & 0x40 != 0);
        let at = string + self.layout.characters[usize::from(!is_ascii)];
        memory.characters(at, memory.word(string + LENGTH)?, width).map(String::from_iter)
    }
}

pub(super) fn is_standard(file: &str) -> bool {
    let is_installed = file.contains("/lib/python3") || file.contains("/lib64/python3");
    file.starts_with('<') || file == "__init__" || is_installed && !file.contains("-packages/")
}

/// How many lines an instruction is below the first of its function. Only the first byte of an entry has the highest bit.
fn line_offset(table: &[u8], instruction: u64) -> Option<i64> {
    let (mut end, mut line) = (0, 0);
    for entry in table.chunk_by(|_, next| next & 0x80 == 0) {
        line += match entry[0] >> 3 & 15 {
            form @ 10..=12 => i64::from(form - 10),
            13 | 14 => {
                let last = entry[1..].iter().take(6).position(|it| it & 64 == 0)?;
                let value = entry[1..][..=last].iter().rev().fold(0, |sum, it| sum << 6 | i64::from(it & 63));
                if value & 1 == 1 { -(value >> 1) } else { value >> 1 }
            }
            _ => 0,
        };
        end += u64::from(entry[0] & 7) + 1;
        if instruction < end {
            return Some(line);
        }
    }
    None
}

/// The same in 3.10, whose table has pairs of bytes and lines.
fn old_line_offset(table: &[u8], byte: u64) -> Option<i64> {
    let (mut end, mut line) = (0, 0);
    table.as_chunks::<2>().0.iter().find_map(|pair| {
        end += u64::from(pair[0]);
        line += if pair[1] == 0x80 { 0 } else { i64::from(pair[1] as i8) };
        (byte < end).then_some(line)
    })
}

/// The same before 3.10, where a pair's lines apply after its bytes.
fn oldest_line_offset(table: &[u8], byte: u64) -> i64 {
    let passed = table.as_chunks::<2>().0.iter().scan(0, |end, pair| {
        *end += u64::from(pair[0]);
        (*end <= byte).then_some(i64::from(pair[1] as i8))
    });
    passed.sum()
}
