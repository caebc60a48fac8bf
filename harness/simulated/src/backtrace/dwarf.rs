//! Files, lines and inlined functions from the debug information in an ELF file.

use std::fs::File;

use elf::ElfStream;
use elf::abi::ELFCOMPRESS_ZLIB;
use gimli::{EndianArcSlice, LittleEndian};
use squall_facts::activity::Location;

/// A larger section is not read.
const SECTION_MAX: usize = 1 << 30;

pub(super) struct Dwarf(addr2line::Context<EndianArcSlice<LittleEndian>>);

impl std::fmt::Debug for Dwarf {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Dwarf").finish_non_exhaustive()
    }
}

impl Dwarf {
    pub fn read(file: &File) -> Option<Dwarf> {
        let mut elf = ElfStream::<elf::endian::LittleEndian, _>::open_stream(file).ok()?;
        let mut section = |name: &str| {
            let header =
                *elf.section_header_by_name(name).ok()?.filter(|it| it.sh_size <= SECTION_MAX as u64)?;
            match elf.section_data(&header).ok()? {
                (bytes, None) => Some(bytes.to_vec()),
                (bytes, Some(packed)) if packed.ch_type == ELFCOMPRESS_ZLIB => {
                    miniz_oxide::inflate::decompress_to_vec_zlib_with_limit(bytes, SECTION_MAX).ok()
                }
                (bytes, Some(packed)) => {
                    zstd::bulk::decompress(bytes, SECTION_MAX.min(packed.ch_size as usize)).ok()
                }
            }
        };
        let sections = gimli::Dwarf::load(|id| {
            // The places of variables are large, and not needed.
            let bytes = Some(id.name()).filter(|it| !it.starts_with(".debug_loc")).and_then(&mut section);
            Ok::<_, ()>(EndianArcSlice::new(bytes.unwrap_or_default().into(), LittleEndian))
        });
        addr2line::Context::from_dwarf(sections.ok()?).ok().map(Dwarf)
    }

    /// The functions that have this address, the innermost first.
    pub fn locations(&self, at: u64) -> Vec<Location> {
        let Ok(mut frames) = self.0.find_frames(at).skip_all_loads() else { return Vec::new() };
        let next = || {
            let addr2line::Frame { function, location, .. } = frames.next().ok()??;
            Some(Location {
                function: super::symbol::name(&function?.raw_name().ok()?),
                file: location.as_ref().and_then(|it| it.file).unwrap_or_default().to_owned(),
                line: location.and_then(|it| it.line),
                is_approximate: false,
            })
        };
        std::iter::from_fn(next).collect()
    }
}
