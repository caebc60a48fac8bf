//! Names the functions that a waiting thread is in, from outside its process.
//!
//! Frames are found with the tables in `.eh_frame`, and with frame pointers where there are none, as in Go.

mod binary;
mod go;

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use squall_kernel::arch::StackFrame;
use squall_kernel::{Process, Stack};

use crate::arch::patched_sites;
use crate::stall::saved_frame;
use binary::Binary;

/// The most frames that are followed, and the number of functions that are named.
const DEPTH_MAX: usize = 64;
const NAMED: usize = 3;
/// How names begin in the runtimes of Rust, Go and C++. They say how a call is made, and not why.
const RUNTIMES: &str = "std:: core:: alloc:: tokio:: mio:: __rust runtime. runtime/ internal/ syscall. os. io. bufio. net. \
                        golang.org/x/ _ZNSt _ZSt __libc _IO_ __GI_ _start";

/// Executable memory that maps a file.
struct Mapping {
    addresses: std::ops::Range<u64>,
    offset: u64,
    /// The file's path and inode.
    file: (String, u64),
}

/// The binaries that were read so far. `None` for a file that is none.
#[derive(Debug, Default)]
pub(crate) struct Symbols(BTreeMap<(String, u64), Option<Binary>>);

impl Symbols {
    /// The innermost functions of the thread with this stack that have names and belong to no runtime.
    pub fn functions(&mut self, process: &Process, stack: &Stack) -> Vec<String> {
        let Ok(memory) = File::open(format!("/proc/{}/mem", process.real)) else { return Vec::new() };
        let word = |at: u64| read(&memory, at).map(u64::from_le_bytes);
        let (mappings, mut frame) = (mappings(process.real), saved_frame(stack).innermost());
        let mapping = |at: u64| mappings.iter().find(|it| it.addresses.contains(&at));
        let mut sites = [frame.pc].into_iter().chain(patched_sites(frame.pc, &word));
        frame.pc = sites.find(|at| mapping(*at).is_some()).unwrap_or(frame.pc);
        let mut names = Vec::new();
        for _ in 0..DEPTH_MAX {
            // A return address may be the first of the next function.
            let Some(mapping) = mapping(frame.pc.wrapping_sub(1)) else { break };
            let Some(binary) = self.binary(&mapping.file) else { break };
            let Some(at) = binary.address(frame.pc - 1 - mapping.addresses.start + mapping.offset) else {
                break;
            };
            names.extend(binary.function(at).filter(|name| !is_of_a_runtime(name)));
            names.dedup();
            let by_pointer = || {
                let (fp, pc) = (word(frame.fp)?, word(frame.fp.checked_add(8)?)?);
                Some(StackFrame { pc, sp: frame.fp + 16, fp, link: None }).filter(|_| binary.is_go())
            };
            match binary.caller(at, frame, &word).or_else(by_pointer) {
                // A function whose return address is in a register may have no frame.
                Some(caller) if (caller.sp > frame.sp || frame.link.is_some()) && names.len() < NAMED => {
                    frame = caller
                }
                _ => break,
            }
        }
        names
    }

    /// A path can lead to another file here than for the process, whose names would be wrong.
    fn binary(&mut self, key @ (path, inode): &(String, u64)) -> Option<&Binary> {
        let is_mapped = |file: &File| file.metadata().is_ok_and(|it| it.ino() == *inode);
        let read = || Binary::read(File::open(path).ok().filter(is_mapped)?);
        self.0.entry(key.clone()).or_insert_with(read).as_ref()
    }
}

/// Whether the native functions of a process are those of a language's runtime, and not the user's.
pub(crate) fn is_interpreter(process: &Process) -> bool {
    let program = std::fs::read_link(format!("/proc/{}/exe", process.real)).unwrap_or_default();
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    ["python", "node", "nodejs", "java", "ruby", "perl", "php", "beam.smp"].contains(&name)
}

fn read<const N: usize>(memory: &File, at: u64) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    memory.read_exact_at(&mut bytes, at).ok().map(|()| bytes)
}

fn mappings(process: u32) -> Vec<Mapping> {
    let number = |text: &str| u64::from_str_radix(text, 16).ok();
    let mapping = |line: &str| {
        let [range, access, offset, _, inode, path] = Vec::from_iter(line.splitn(6, ' '))[..] else {
            return None;
        };
        let ((from, to), file) =
            (range.split_once('-')?, (path.trim_start().to_owned(), inode.parse().ok()?));
        let mapping = Mapping { addresses: number(from)?..number(to)?, offset: number(offset)?, file };
        (access.contains('x') && mapping.file.1 != 0).then_some(mapping)
    };
    let maps = std::fs::read_to_string(format!("/proc/{process}/maps")).unwrap_or_default();
    maps.lines().filter_map(mapping).collect()
}

fn is_of_a_runtime(name: &str) -> bool {
    let name = name.trim_start_matches(['<', '&', '*']).trim_start_matches("mut ");
    // A Rust function that is generic over its type, such as `<F as core::future::Future>::poll`.
    let is_generic = name.split_once(" as ").is_some_and(|(of, _)| !of.contains("::"));
    is_generic || RUNTIMES.split_whitespace().any(|runtime| name.starts_with(runtime))
}
