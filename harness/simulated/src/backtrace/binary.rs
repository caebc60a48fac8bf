//! What an ELF file says about its functions: their names, and the layouts of their frames.

use std::cell::OnceCell;
use std::fs::File;

use elf::endian::LittleEndian;
use elf::{ElfStream, abi};
use gimli::{
    BaseAddresses, CfaRule, CieOrFde, EhFrame, EhFrameHdr, EndianSlice, RegisterRule, UnwindContext,
    UnwindSection as _,
};
use squall_facts::activity::Location;
use squall_kernel::arch::StackFrame;

use super::dwarf::Dwarf;
use super::{Exports, go, symbol};
use crate::arch::UNWINDING;

/// A function's first address, the one after its last, and its name as the file has it.
pub(super) type Function = (u64, u64, String);

#[derive(Debug)]
pub(super) struct Binary {
    /// The offset, length and address of each segment.
    segments: Vec<[u64; 3]>,
    /// In order of their addresses. Exported names alone are not used: most functions would lack theirs.
    functions: Vec<Function>,
    /// The address and the contents of `.eh_frame`.
    frames: (u64, Vec<u8>),
    /// The same of `.eh_frame_hdr`.
    index: (u64, Vec<u8>),
    /// A static program often lacks that, and gets this instead: the first address and the offset of each entry, in order.
    own_index: OnceCell<Vec<(u64, usize)>>,
    is_go: bool,
    /// The address of Go's list of goroutines.
    pub goroutines: Option<u64>,
    file: File,
    dwarf: OnceCell<Option<Dwarf>>,
}

impl Binary {
    pub fn read(file: File) -> Option<Binary> {
        let mut elf = ElfStream::<LittleEndian, _>::open_stream(&file).ok()?;
        let loaded = elf.segments().iter().filter(|it| it.p_type == abi::PT_LOAD);
        let segments = loaded.map(|it| [it.p_offset, it.p_filesz, it.p_vaddr]).collect();
        let mut section = |name| {
            let header = *elf.section_header_by_name(name).ok()??;
            Some((header.sh_addr, elf.section_data(&header).ok()?.0.to_vec()))
        };
        let (frames, table) = (section(".eh_frame").unwrap_or_default(), section(".gopclntab"));
        let index = section(".eh_frame_hdr").unwrap_or_default();
        let mut functions = table.as_ref().and_then(|(_, table)| go::functions(table)).unwrap_or_default();
        let mut goroutines = None;
        if let Ok(Some((symbols, names))) = elf.symbol_table() {
            let is_list = |it: &elf::symbol::Symbol| {
                names.get(it.st_name as usize).is_ok_and(|it| it == "runtime.allgs")
            };
            goroutines = table.as_ref().and_then(|_| symbols.iter().find(is_list)).map(|it| it.st_value);
            let code = symbols.iter().filter(|it| it.st_symtype() == abi::STT_FUNC && it.st_size > 0);
            functions.extend(code.filter_map(|it| {
                let name = names.get(it.st_name as usize).ok()?.to_owned();
                Some((it.st_value, it.st_value.checked_add(it.st_size)?, name))
            }));
        }
        functions.sort_by_key(|(from, ..)| *from);
        Some(Binary {
            segments,
            functions,
            frames,
            index,
            own_index: OnceCell::new(),
            is_go: table.is_some(),
            goroutines,
            file,
            dwarf: OnceCell::new(),
        })
    }

    /// The exported variables, if the file is loaded `bias` bytes above its addresses.
    pub fn exports(&self, bias: u64) -> Option<Exports> {
        let mut elf = ElfStream::<LittleEndian, _>::open_stream(&self.file).ok()?;
        let (symbols, names) = elf.dynamic_symbol_table().ok()??;
        let variables = symbols.iter().filter(|it| it.st_symtype() == abi::STT_OBJECT && !it.is_undefined());
        variables
            .map(|it| Some((names.get(it.st_name as usize).ok()?.to_owned(), it.st_value.checked_add(bias)?)))
            .collect()
    }

    /// The functions that have this address, the innermost first. Without debug information there is at most one.
    pub fn locations(&self, at: u64) -> Vec<Location> {
        let exact = self.dwarf.get_or_init(|| Dwarf::read(&self.file)).as_ref().map(|it| it.locations(at));
        let named =
            || Vec::from_iter(self.function(at).map(|function| Location { function, ..Location::default() }));
        exact.filter(|all| !all.is_empty()).unwrap_or_else(named)
    }

    pub fn is_go(&self) -> bool {
        self.is_go
    }

    /// The address that the file's tables have for its first byte.
    pub fn base(&self) -> Option<u64> {
        self.segments.first().and_then(|[offset, _, address]| address.checked_sub(*offset))
    }

    /// The address that the file's tables have for this offset in it.
    pub fn address(&self, offset: u64) -> Option<u64> {
        let has = |[from, len, _]: &&[u64; 3]| offset.checked_sub(*from).is_some_and(|within| within < *len);
        self.segments.iter().find(has).and_then(|[from, _, address]| address.checked_add(offset - from))
    }

    pub fn function(&self, at: u64) -> Option<String> {
        let before = &self.functions[..self.functions.partition_point(|(from, ..)| *from <= at)];
        let (.., name) = before.last().filter(|(_, to, _)| at < *to)?;
        Some(symbol::name(name))
    }

    /// The frame of the function that has called the one at `at`. `word` reads the process's memory.
    pub fn caller(
        &self,
        at: u64,
        frame: StackFrame,
        word: &dyn Fn(u64) -> Option<u64>,
    ) -> Option<StackFrame> {
        let (mut table, mut context) =
            (EhFrame::new(&self.frames.1, gimli::LittleEndian), UnwindContext::new());
        table.set_vendor(UNWINDING.vendor);
        let bases = BaseAddresses::default().set_eh_frame(self.frames.0).set_eh_frame_hdr(self.index.0);
        let index = EhFrameHdr::new(&self.index.1, gimli::LittleEndian).parse(&bases, 8).ok();
        let entry = match index.as_ref().and_then(|index| index.table()) {
            Some(index) => index.fde_for_address(&table, &bases, at, EhFrame::cie_from_offset),
            None => {
                let all = self.own_index.get_or_init(|| index_of(&table, &bases));
                let (_, offset) = all[..all.partition_point(|(from, _)| *from <= at)].last()?;
                table.fde_from_offset(&bases, (*offset).into(), EhFrame::cie_from_offset)
            }
        };
        let row = entry.ok()?.unwind_info_for_address(&table, &bases, &mut context, at).ok()?;
        let CfaRule::RegisterAndOffset { register, offset } = *row.cfa() else { return None };
        let (_, base) =
            [(UNWINDING.sp, frame.sp), (UNWINDING.fp, frame.fp)].into_iter().find(|it| it.0 == register)?;
        let sp = base.checked_add_signed(offset)?;
        let saved = |register| match row.register(register)? {
            RegisterRule::Offset(offset) => word(sp.checked_add_signed(offset)?),
            _ => None,
        };
        let pc = saved(UNWINDING.return_address).or(frame.link)?;
        Some(StackFrame { pc, sp, fp: saved(UNWINDING.fp).unwrap_or(frame.fp), link: None })
    }
}

fn index_of(
    table: &EhFrame<EndianSlice<'_, gimli::LittleEndian>>,
    bases: &BaseAddresses,
) -> Vec<(u64, usize)> {
    let (mut entries, mut all) = (table.entries(bases), Vec::new());
    while let Ok(Some(entry)) = entries.next() {
        if let CieOrFde::Fde(partial) = entry {
            let parsed = partial.parse(EhFrame::cie_from_offset).ok().filter(|it| it.len() > 0);
            all.extend(parsed.map(|it| (it.initial_address(), it.offset())));
        }
    }
    all.sort_unstable();
    all
}
