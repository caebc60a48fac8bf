//! Reads the frames of HotSpot 17 to 25, with the tables of its structures that it exports for debuggers.

use std::collections::BTreeMap;

use squall_facts::activity::Location;
use squall_kernel::arch::StackFrame;

use super::{DEPTH_MAX, Exports, Memory};

/// How far below the frame pointer the interpreter keeps its caller's stack pointer, its method and its bytecode pointer. The place
/// of the last depends on the processor and the version.
const CALLER_SP: u64 = 8;
const METHOD: u64 = 24;
const BYTECODE: [u64; 3] = [64, 72, 80];
pub(super) const STANDARD: [&str; 7] = ["java/", "javax/", "jdk/", "sun/", "com/sun/", "kotlin/", "scala/"];

/// The offset or address of each `Type::field`, and the size of each `Type`.
#[derive(Debug)]
pub(super) struct Jvm(BTreeMap<String, u64>);

/// A method, and the index of its current bytecode.
type Invocation = (u64, Option<u64>);

struct Reader<'a> {
    tables: &'a BTreeMap<String, u64>,
    memory: &'a Memory,
}

impl Jvm {
    pub fn of(exports: &Exports, memory: &Memory) -> Option<Jvm> {
        let exported = |name: String| memory.word(*exports.get(&format!("gHotSpotVM{name}"))?);
        let mut all = BTreeMap::new();
        for table in ["Struct", "Type"] {
            let stride = exported(format!("{table}EntryArrayStride")).filter(|it| *it > 0)?;
            for entry in (exported(format!("{table}s"))?..).step_by(stride as usize) {
                let column = |name: &str| memory.word(entry + exported(format!("{table}Entry{name}Offset"))?);
                let Some(of) = column("TypeName").filter(|it| *it != 0).map(|it| memory.text(it)) else {
                    break;
                };
                // `nmethod` has absorbed its base class in later versions.
                let of = of.replace("CompiledMethod", "nmethod");
                match column("FieldName") {
                    Some(field) => all.insert(
                        format!("{of}::{}", memory.text(field)),
                        column("Offset")?.max(column("Address")?),
                    ),
                    None => all.insert(of, column("Size")?),
                };
            }
        }
        Some(Jvm(all)).filter(|it| it.0.contains_key("CodeCache::_heaps"))
    }

    /// The methods from a frame of generated code on.
    pub fn stack(&self, memory: &Memory, mut frame: StackFrame) -> Vec<Location> {
        let (reader, mut all) = (Reader { tables: &self.0, memory }, Vec::new());
        for _ in 0..DEPTH_MAX {
            let Some(caller) = reader.unwind(frame, &mut all) else { break };
            frame = caller;
        }
        all.into_iter().filter_map(|it| reader.location(it)).collect()
    }
}

impl Reader<'_> {
    fn get(&self, name: &str) -> Option<u64> {
        self.tables.get(name).copied()
    }

    /// The `object` of a static field is 0.
    fn pointer(&self, object: u64, field: &str) -> Option<u64> {
        self.memory.pointer(object + self.get(field)?)
    }

    fn number(&self, object: u64, field: &str, len: u64) -> Option<u64> {
        self.memory.number(object + self.get(field)?, len)
    }

    /// Adds the methods of a frame, and returns the frame of its caller.
    fn unwind(&self, frame: StackFrame, all: &mut Vec<Invocation>) -> Option<StackFrame> {
        let (blob, memory) = (self.blob(frame.pc)?, self.memory);
        let name = memory.text(self.pointer(blob, "CodeBlob::_name")?);
        let (record, sp) = if name == "Interpreter" {
            let below = |by: u64| memory.pointer(frame.fp.checked_sub(by)?);
            let (method, code) = below(METHOD).and_then(|it| Some((it, self.bytecode(it)?)))?;
            let current = BYTECODE.into_iter().filter_map(below).find(|it| code.contains(it));
            all.push((method, current.map(|it| it - code.start)));
            (frame.fp, below(CALLER_SP)?)
        } else {
            if name == "nmethod" && self.scopes(blob, frame.pc, all).is_none() {
                // Between two calls, a frame may be incomplete.
                all.push((self.pointer(blob, "nmethod::_method")?, None));
                return None;
            }
            let words = self.number(blob, "CodeBlob::_frame_size", 4).filter(|it| *it >= 2)?;
            let sp = frame.sp.checked_add(8 * words)?;
            (sp - 16, sp)
        };
        Some(StackFrame { pc: memory.pointer(record + 8)?, sp, fp: memory.word(record)?, link: None })
    }

    /// The piece of generated code that has this address.
    fn blob(&self, pc: u64) -> Option<u64> {
        let heaps = self.pointer(0, "CodeCache::_heaps")?;
        (0..self.number(heaps, "GrowableArrayBase::_len", 1)?).find_map(|nth| {
            let heap = self.memory.pointer(self.pointer(heaps, "GrowableArray<int>::_data")? + 8 * nth)?;
            let bound = |space, end| self.pointer(heap + self.get(space)?, end);
            let low = bound("CodeHeap::_memory", "VirtualSpace::_low").filter(|low| *low <= pc)?;
            bound("CodeHeap::_memory", "VirtualSpace::_high").filter(|high| pc < *high)?;
            let map = bound("CodeHeap::_segmap", "VirtualSpace::_low")?;
            let shift = self.number(heap, "CodeHeap::_log2_segment_size", 4)?.min(32);
            let mut segment = (pc - low) >> shift;
            loop {
                match self.memory.number(map + segment, 1)? {
                    0 => return Some(low + (segment << shift) + self.get("HeapBlock")?),
                    0xff => return None,
                    back => segment = segment.checked_sub(back)?,
                }
            }
        })
    }

    /// Adds the methods that are inlined at a return address of compiled code.
    fn scopes(&self, blob: u64, pc: u64, all: &mut Vec<Invocation>) -> Option<()> {
        let after = |base: u64, field| Some(base + self.number(blob, field, 4)?);
        let code =
            self.pointer(blob, "CodeBlob::_code_begin").or_else(|| after(blob, "CodeBlob::_code_offset"))?;
        let (places, data, methods) = match self.pointer(blob, "nmethod::_immutable_data") {
            Some(base) => {
                let data = after(base, "nmethod::_scopes_data_offset")?;
                let methods =
                    after(self.pointer(blob, "CodeBlob::_mutable_data")?, "CodeBlob::_relocation_size")?;
                (after(base, "nmethod::_scopes_pcs_offset")?..data, data, methods)
            }
            None => (
                after(blob, "nmethod::_scopes_pcs_offset")?..after(blob, "nmethod::_dependencies_offset")?,
                self.pointer(blob, "nmethod::_scopes_data_begin")?,
                after(blob, "nmethod::_metadata_offset")?,
            ),
        };
        let places = places.step_by(self.get("PcDesc")? as usize);
        let (place, _) = places
            .map_while(|it| Some((it, self.number(it, "PcDesc::_pc_offset", 4)?)))
            .find(|(_, offset)| code + offset == pc)?;
        let mut scope = self.number(place, "PcDesc::_scope_decode_offset", 4)?;
        while scope != 0 {
            let bytes = &mut self.memory.stream(data + scope);
            scope = self.packed(bytes).filter(|caller| *caller < scope)?;
            let method = self.memory.pointer(methods + 8 * self.packed(bytes)?.checked_sub(1)?)?;
            all.push((method, self.packed(bytes)?.checked_sub(1)));
        }
        Some(())
    }

    /// A number in the coding UNSIGNED5, which has no zero bytes from version 20 on.
    fn packed(&self, bytes: &mut impl Iterator<Item = u8>) -> Option<u64> {
        let bias = u64::from(self.number(0, "Abstract_VM_Version::_vm_major_version", 4)? >= 20);
        let mut sum = 0;
        for (nth, byte) in bytes.take(5).enumerate() {
            sum += u64::from(byte).checked_sub(bias)? << (6 * nth);
            if byte < 192 {
                break;
            }
        }
        Some(sum)
    }

    fn bytecode(&self, method: u64) -> Option<std::ops::Range<u64>> {
        let fixed = self.pointer(method, "Method::_constMethod")?;
        let start = fixed + self.get("ConstMethod")?;
        Some(start..start + self.number(fixed, "ConstMethod::_code_size", 2)?)
    }

    fn symbol(&self, symbol: u64) -> Option<String> {
        let bytes = self
            .memory
            .bytes(symbol + self.get("Symbol::_body")?, self.number(symbol, "Symbol::_length", 2)?);
        String::from_utf8(bytes?).ok()
    }

    /// `None` for a method of the standard library, or of a class that the JVM has generated.
    fn location(&self, (method, index): Invocation) -> Option<Location> {
        let fixed = self.pointer(method, "Method::_constMethod")?;
        let pool = self.pointer(fixed, "ConstMethod::_constants")?;
        let class =
            self.symbol(self.pointer(self.pointer(pool, "ConstantPool::_pool_holder")?, "Klass::_name")?)?;
        if STANDARD.iter().any(|it| class.starts_with(it)) || class.contains("$$") {
            return None;
        }
        let constant = |of, field| {
            self.symbol(
                self.memory.pointer(pool + self.get("ConstantPool")? + 8 * self.number(of, field, 2)?)?,
            )
        };
        let (package, class) = class.split_at(class.rfind('/').map_or(0, |at| at + 1));
        let file =
            constant(pool, "ConstantPool::_source_file_name_index").map(|name| package.to_owned() + &name);
        let flags = ["ConstMethod::_flags", "ConstMethod::_flags._flags"]
            .iter()
            .find_map(|it| self.number(fixed, it, 1));
        Some(Location {
            function: format!("{class}.{}", constant(fixed, "ConstMethod::_name_index")?),
            file: file.unwrap_or_default(),
            line: flags.filter(|it| it & 1 == 1).and_then(|_| self.line(method, index.unwrap_or(0))),
            is_approximate: index.is_none(),
        })
    }

    /// The table of lines follows the bytecode. It has differences of indexes and lines, in any order.
    fn line(&self, method: u64, index: u64) -> Option<u32> {
        let (bytes, mut entry, mut best) =
            (&mut self.memory.stream(self.bytecode(method)?.end), (0, 0), None);
        let signed = |value: u64| (value >> 1) as i64 ^ -((value & 1) as i64);
        loop {
            let step = match bytes.next()? {
                0 => return best.and_then(|(_, line)| u32::try_from(line).ok()),
                0xff => (signed(self.packed(bytes)?), signed(self.packed(bytes)?)),
                both => (i64::from(both >> 3), i64::from(both & 7)),
            };
            entry = (entry.0 + step.0, entry.1 + step.1);
            best = best.max(Some(entry).filter(|it| it.0 <= index as i64));
        }
    }
}
