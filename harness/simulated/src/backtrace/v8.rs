//! Reads the frames of JavaScript in Node.js 20 to 26, with the offsets that V8 exports for debuggers.

use std::collections::BTreeMap;

use squall_facts::activity::Location;
use squall_kernel::arch::StackFrame;

use super::{Exports, Memory};

/// Offsets that V8 does not export. The table of positions has moved with the size of the bytecode's header.
const POSITIONS_BY_HEADER: [(i64, i64); 2] = [(54, 32), (64, 24)];
const FUNCTION_DATA: i64 = 8;
const ARRAY_LENGTH: i64 = 8;
const ARRAY_DATA: u64 = 16;
/// How the names of Node's own scripts begin.
const BUILT_IN: &str = "node:";
/// A string is followed through so many levels of parts.
const NESTING_MAX: u32 = 8;

#[derive(Debug)]
pub(super) struct V8 {
    constants: BTreeMap<String, i64>,
    /// By the names of scripts.
    sources: BTreeMap<String, Option<Vec<char>>>,
    /// Those of Node.js itself that the last stack had above the user's frames.
    pub modules: Vec<String>,
}

/// Objects are given by tagged pointers, which are one more than their addresses.
struct Heap<'a> {
    constants: &'a BTreeMap<String, i64>,
    memory: &'a Memory,
}

impl V8 {
    pub fn of(exports: &Exports, memory: &Memory) -> Option<V8> {
        let constant = |(name, at): (&String, &u64)| {
            Some((name.strip_prefix("v8dbg_")?.to_owned(), i64::from(memory.number(*at, 4)? as i32)))
        };
        let constants = BTreeMap::from_iter(exports.iter().filter_map(constant));
        // A build with compressed pointers has another shift.
        (constants.get("SmiShiftSize") == Some(&31)).then(|| V8 {
            constants,
            sources: BTreeMap::new(),
            modules: Vec::new(),
        })
    }

    /// The functions of these frames that are outside of Node.js itself.
    pub fn stack(&mut self, memory: &Memory, frames: &[StackFrame]) -> Vec<Location> {
        let mut all = Vec::from_iter(frames.iter().filter_map(|it| self.location(memory, it.fp)));
        self.modules =
            all.iter().map(|it| it.file.clone()).take_while(|it| it.starts_with(BUILT_IN)).collect();
        all.retain(|it| !it.file.starts_with(BUILT_IN));
        all
    }

    /// `None` unless the frame is one of JavaScript.
    fn location(&mut self, memory: &Memory, fp: u64) -> Option<Location> {
        let heap = Heap { constants: &self.constants, memory };
        let slot = |name| memory.word(fp.checked_add_signed(heap.constant(name)?)?);
        // Other frames have a number in place of the context.
        slot("off_fp_context").filter(|it| it & 1 == 1)?;
        let shared = heap.field(slot("off_fp_function")?, "class_JSFunction__shared__");
        let shared = heap.typed(shared, "type_SharedFunctionInfo__")?;
        let script = heap.typed(heap.field(shared, "class_SharedFunctionInfo__script_"), "type_Script__")?;
        let string = |name| heap.string(heap.field(script, name)?, NESTING_MAX);
        let file = String::from_iter(string("class_Script__name__")?);
        if file.starts_with(BUILT_IN) {
            return Some(Location { file, ..Location::default() });
        }
        let source = self.sources.entry(file.clone()).or_insert_with(|| string("class_Script__source__"));
        let mut location =
            Location { file: file.trim_start_matches("file://").to_owned(), ..Location::default() };
        let bytecode = |object| heap.typed(object, "type_BytecodeArray__");
        let running = bytecode(slot("off_fp_bytecode_array"));
        let positions =
            running.or_else(|| bytecode(heap.at(shared, FUNCTION_DATA))).and_then(|it| heap.positions(it));
        if let (Some(source), Some(positions @ [(_, start), ..])) = (source, positions.as_deref()) {
            // Only the interpreter keeps its place in the frame.
            let offset = running.and(slot("off_fp_bytecode_offset")).filter(|it| *it as u32 == 0);
            let exact =
                offset.and_then(|offset| positions.iter().rfind(|(from, _)| *from <= (offset >> 32) as i64));
            let before = source.get(..exact.map_or(*start, |(_, position)| *position))?;
            location.line = Some(1 + before.iter().filter(|it| **it == '\n').count() as u32);
            location.is_approximate = exact.is_none();
            location.function =
                declared_name(&String::from_iter(source.get(start.saturating_sub(200)..*start)?));
        }
        Some(location)
    }
}

impl Heap<'_> {
    /// The names end with types, which differ between versions.
    fn constant(&self, prefix: &str) -> Option<i64> {
        let (name, value) = self.constants.range(prefix.to_owned()..).next()?;
        name.starts_with(prefix).then_some(*value)
    }

    fn at(&self, object: u64, offset: i64) -> Option<u64> {
        self.memory.word(object.checked_add_signed(offset - 1).filter(|_| object & 1 == 1)?)
    }

    fn field(&self, object: u64, name: &str) -> Option<u64> {
        self.at(object, self.constant(name)?)
    }

    fn type_of(&self, object: u64) -> Option<i64> {
        Some(i64::from(self.field(self.at(object, 0)?, "class_Map__instance_type__")? as u16))
    }

    fn typed(&self, object: Option<u64>, name: &str) -> Option<u64> {
        (self.type_of(object?)? == self.constant(name)?).then_some(object?)
    }

    /// One character for each unit of UTF-16, as positions count them.
    fn string(&self, string: u64, nesting: u32) -> Option<Vec<char>> {
        let kind = self.type_of(string).filter(|it| Some(*it) < self.constant("FirstNonstringType"))?;
        let length = self.field(string, "class_String__length__")? as u32 as usize;
        let part = |name| self.string(self.field(string, name)?, nesting.checked_sub(1)?);
        let form = Some(kind & self.constant("StringRepresentationMask")?);
        if form == self.constant("SeqStringTag") {
            let at = string.checked_add_signed(self.constant("class_SeqOneByteString__chars__")? - 1)?;
            self.memory.characters(
                at,
                length as u64,
                if kind & self.constant("OneByteStringTag")? == 0 { 2 } else { 1 },
            )
        } else if form == self.constant("ConsStringTag") {
            Some([part("class_ConsString__first__")?, part("class_ConsString__second__")?].concat())
        } else if form == self.constant("SlicedStringTag") {
            let from = (self.field(string, "class_SlicedString__offset__")? >> 32) as usize;
            part("class_SlicedString__parent__")?.get(from..from + length).map(<[char]>::to_vec)
        } else {
            (form == self.constant("ThinStringTag")).then(|| part("class_ThinString__actual__"))?
        }
    }

    /// Offsets from a tagged pointer to bytecode, each with its position in the source. The first is the function's beginning.
    fn positions(&self, bytecode: u64) -> Option<Vec<(i64, usize)>> {
        let header = self.constant("class_BytecodeArray__data__")?;
        let table = self.at(bytecode, POSITIONS_BY_HEADER.iter().find(|it| it.0 == header)?.1);
        let table =
            self.typed(table, "type_ByteArray__").or_else(|| self.typed(table, "type_TrustedByteArray__"))?;
        let bytes = self.memory.bytes(table - 1 + ARRAY_DATA, self.at(table, ARRAY_LENGTH)? >> 32)?;
        decode_positions(&bytes, header - 2)
    }
}

/// Reads a table of positions: pairs of differences in offset and in position, from `offset` and 0.
fn decode_positions(table: &[u8], mut offset: i64) -> Option<Vec<(i64, usize)>> {
    let numbers = Vec::from_iter(
        table
            .split_inclusive(|it| it & 0x80 == 0)
            .map(|digits| digits.iter().take(5).rev().fold(0, |sum, it| sum << 7 | i64::from(it & 0x7f))),
    );
    // The offset has one flag in its lowest bit, and two from V8 14 on. The first pair is the function's beginning, whose
    // difference is 0 and which is no statement: only the older form writes that as 1.
    let flags = if *numbers.first()? == 1 { 1 } else { 2 };
    let mut position = 0;
    let entry = |&[later, zigzag]: &[i64; 2]| {
        offset += later >> flags;
        position += zigzag >> 1 ^ -(zigzag & 1);
        Some((offset, usize::try_from((position >> 1) - 1).ok()?))
    };
    numbers.as_chunks().0.iter().map(entry).collect()
}

/// The name of the function whose parameters follow this text.
fn declared_name(before: &str) -> String {
    // After a question mark, a colon gives no name.
    if before.rsplit('\n').next().is_some_and(|line| line.contains('?')) {
        return String::new();
    }
    let before = [" function", " async", "=", ":"]
        .iter()
        .fold(before, |text, end| text.trim_end_matches(' ').trim_end_matches(end));
    let name =
        before.trim_end_matches(' ').rsplit(|c: char| !c.is_alphanumeric() && !"_$#".contains(c)).next();
    name.filter(|it| !["function", "async", "return", "default"].contains(it)).unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_function_has_the_name_before_its_parameters() {
        for named in ["async function save", "const save = ", "{ save: async function ", "}\n  async save"] {
            assert_eq!(super::declared_name(named), "save", "{named}");
        }
        for nameless in ["on('end', ", "then(function ", "return ", "a ? save : ", "// save\n", ""] {
            assert_eq!(super::declared_name(nameless), "", "{nameless}");
        }
    }
}
