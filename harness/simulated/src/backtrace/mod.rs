//! Finds out where in its code a thread is, from outside its process. Looking changes nothing.
//!
//! Native frames are found with the tables in `.eh_frame`, and with frame pointers where there are none, as in Go and JavaScript.

mod binary;
mod dwarf;
mod go;
mod jvm;
mod mappings;
mod memory;
mod printed;
mod python;
mod symbol;
mod v8;

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::MetadataExt as _;

use squall_facts::activity::Location;
use squall_kernel::arch::StackFrame;
use squall_kernel::{Process, Shared, Stack};

use crate::arch::patched_sites;
use crate::stall::saved_frame;
use binary::Binary;
use mappings::Mapping;
pub(crate) use memory::Memory;
pub(crate) use printed::exception;

/// The most frames that are followed, and the number of functions that name a site.
const DEPTH_MAX: usize = 128;
const NAMED: usize = 3;
/// How names begin in the runtimes of Rust, Go and C++. They say how a call is made, and not why.
const RUNTIMES: &str = "std:: core:: alloc:: tokio:: mio:: __rust runtime. runtime/ internal/ syscall. os. io. bufio. net. net/ \
                        fmt. log. log/ sync. sync/ time. crypto/ encoding/ database/sql. strings. bytes. strconv. context. \
                        golang.org/x/ __libc _IO_ __GI_ _start";
/// How the paths of their sources begin.
const RUNTIME_SOURCES: [&str; 4] = ["/usr/include/", "/usr/lib/gcc/", "/rustc/", "/usr/local/go/src/"];

/// The addresses of variables by their names.
type Exports = BTreeMap<String, u64>;

#[derive(Debug)]
enum Runtime {
    Python(python::Python),
    V8(v8::V8),
    Jvm(jvm::Jvm),
}

/// What is known of a running program.
#[derive(Debug, Default)]
struct Program {
    mappings: Vec<Mapping>,
    runtime: Option<Runtime>,
    is_interpreter: bool,
    /// By the addresses of instructions.
    locations: BTreeMap<u64, Vec<Location>>,
}

/// The binaries that were read so far. `None` for a file that is none.
#[derive(Debug, Default)]
struct Binaries(BTreeMap<(String, u64), Option<Binary>>);

#[derive(Debug, Default)]
pub(crate) struct Symbols {
    binaries: Binaries,
    /// By the ids of simulated processes.
    programs: BTreeMap<u32, Program>,
}

impl Symbols {
    /// The innermost native functions of the thread with this stack that have names and belong to no runtime.
    pub fn functions(&mut self, process: &Process, stack: &Stack) -> Vec<String> {
        let program = Program { mappings: mappings::executable(process.real), ..Program::default() };
        let frames =
            self.binaries.unwind(&program, &Memory::of(process.real), saved_frame(stack).innermost());
        let names = frames
            .iter()
            .filter_map(|it| self.binaries.code(&program, it.pc).and_then(|(of, at)| of.function(at)));
        let mut names = Vec::from_iter(names.filter(|name| !is_of_a_runtime(name)));
        names.dedup();
        names.truncate(NAMED);
        names
    }

    /// The goroutines that wait, each with its stack pointer, that function, and its frames.
    pub fn waiting_goroutines(&mut self, process: &Process) -> Vec<(u64, &'static str, Vec<Location>)> {
        let (binaries, memory) = (&mut self.binaries, &Memory::of(process.real));
        let Some(program) = self.programs.get_mut(&process.id) else { return Vec::new() };
        let waiting = program.goroutines(binaries).map(|list| go::waiting(memory, list)).unwrap_or_default();
        let stuck = |first: StackFrame| {
            let frames = binaries.unwind(program, memory, first);
            let name = |it: &StackFrame| binaries.code(program, it.pc).and_then(|(of, at)| of.function(at));
            let names = Vec::from_iter(frames.iter().filter_map(name));
            let (_, name) =
                go::WAITS.into_iter().find(|(function, _)| names.iter().any(|it| it == function))?;
            Some((first.sp, name, frames.iter().flat_map(|it| program.native(binaries, it.pc)).collect()))
        };
        waiting.into_iter().filter_map(stuck).collect()
    }

    /// Whether a process runs Node.js. That is known once one of its stacks was read.
    pub fn is_node(&self, process: &Process) -> bool {
        self.programs.get(&process.id).is_some_and(|it| matches!(it.runtime, Some(Runtime::V8(_))))
    }

    /// A thread's stack, and the modules of Node.js through which its innermost frame makes its call.
    pub fn stack_and_modules(&mut self, state: &Shared, thread: usize) -> (Vec<Location>, Vec<String>) {
        let (stack, kernel) = (self.stack(state, thread, None), &state.kernel);
        match self.programs.get_mut(&kernel.processes[usize::from(kernel.threads[thread].process)].id) {
            Some(Program { runtime: Some(Runtime::V8(v8)), .. }) => (stack, std::mem::take(&mut v8.modules)),
            _ => (stack, Vec::new()),
        }
    }

    /// The process has become another program.
    pub fn forget(&mut self, process: &Process) {
        self.programs.remove(&process.id);
    }

    /// The frames of a thread outside of its language's runtime, the innermost first. `from` is needed unless it is in a system call.
    pub fn stack(&mut self, state: &Shared, thread: usize, from: Option<StackFrame>) -> Vec<Location> {
        let from = from.unwrap_or_else(|| saved_frame(&state.stacks[thread]).innermost());
        let (thread, binaries) = (&state.kernel.threads[thread], &mut self.binaries);
        let process = &state.kernel.processes[usize::from(thread.process)];
        let (memory, program) = (&Memory::of(process.real), self.programs.entry(process.id).or_default());
        let mut frames = Vec::new();
        if !matches!(program.runtime, Some(Runtime::Python(_))) {
            frames = binaries.unwind(program, memory, from);
            if frames.iter().any(|it| program.mapping(it.pc).is_none())
                && program.refresh(process, binaries, memory)
            {
                frames = binaries.unwind(program, memory, from);
            }
        }
        match &mut program.runtime {
            Some(Runtime::Python(python)) => python.stack(memory, thread.fs),
            Some(Runtime::V8(v8)) => {
                frames.dedup_by_key(|it| it.fp);
                v8.stack(memory, &frames)
            }
            Some(Runtime::Jvm(jvm)) => frames.last().map(|it| jvm.stack(memory, *it)).unwrap_or_default(),
            None if program.is_interpreter => Vec::new(),
            None => {
                let own = Vec::from_iter(frames.iter().flat_map(|it| program.native(binaries, it.pc)));
                if own.is_empty() {
                    program.http_caller(binaries, memory, &frames).unwrap_or(own)
                } else {
                    own
                }
            }
        }
    }
}

impl Program {
    /// A return address may be the first of the next function, so the one before it counts.
    fn mapping(&self, pc: u64) -> Option<&Mapping> {
        self.mappings.iter().find(|it| it.addresses.contains(&pc.wrapping_sub(1)))
    }

    /// Reads the mappings again. Returns whether they have changed.
    fn refresh(&mut self, process: &Process, binaries: &mut Binaries, memory: &Memory) -> bool {
        let old = std::mem::replace(&mut self.mappings, mappings::executable(process.real));
        if old.iter().map(|it| &it.addresses).eq(self.mappings.iter().map(|it| &it.addresses)) {
            return false;
        }
        let runtime = |Mapping { file, base, .. }: &Mapping| {
            let binary = binaries.get(file)?;
            let exports = &binary.exports(base.checked_sub(binary.base()?)?)?;
            (python::Python::of(exports, &file.0, memory).map(Runtime::Python))
                .or_else(|| v8::V8::of(exports, memory).map(Runtime::V8))
                .or_else(|| jvm::Jvm::of(exports, memory).map(Runtime::Jvm))
        };
        self.runtime = self.runtime.take().or_else(|| self.mappings.iter().find_map(runtime));
        (self.is_interpreter, self.locations) = (is_interpreter(process), BTreeMap::new());
        true
    }

    /// The address of Go's list of goroutines.
    fn goroutines(&self, binaries: &mut Binaries) -> Option<u64> {
        let Mapping { file, base, .. } = self.mappings.iter().find(|it| it.file.1 != 0)?;
        let binary = binaries.get(file)?;
        binary.goroutines?.checked_add(base.checked_sub(binary.base()?)?)
    }

    /// If these frames send a request for Go's client of HTTP: those of its caller, provided that all its callers have the same.
    fn http_caller(
        &mut self,
        binaries: &mut Binaries,
        memory: &Memory,
        frames: &[StackFrame],
    ) -> Option<Vec<Location>> {
        let list = self.goroutines(binaries)?;
        let mut all = Vec::new();
        for first in binaries.is_in(self, frames, go::HTTP_CLIENT[0]).then(|| go::waiting(memory, list))? {
            let frames = binaries.unwind(self, memory, first);
            if binaries.is_in(self, &frames, go::HTTP_CLIENT[1]) {
                all.push(Vec::from_iter(frames.iter().flat_map(|it| self.native(binaries, it.pc))));
            }
        }
        all.dedup();
        all.pop().filter(|_| all.is_empty())
    }

    fn native(&mut self, binaries: &mut Binaries, pc: u64) -> Vec<Location> {
        if !self.locations.contains_key(&pc) {
            let mut all = binaries.code(self, pc).map(|(of, at)| of.locations(at)).unwrap_or_default();
            all.retain(|it| {
                !is_of_a_runtime(&it.function)
                    && !RUNTIME_SOURCES.iter().any(|path| it.file.starts_with(path))
            });
            self.locations.insert(pc, all);
        }
        self.locations[&pc].clone()
    }
}

impl Binaries {
    /// A path can lead to another file here than for the process, whose names would be wrong.
    fn get(&mut self, key @ (path, inode): &(String, u64)) -> Option<&Binary> {
        let is_mapped = |file: &File| file.metadata().is_ok_and(|it| it.ino() == *inode);
        let read = || Binary::read(File::open(path).ok().filter(is_mapped)?);
        self.0.entry(key.clone()).or_insert_with(read).as_ref()
    }

    /// The file with the instruction before `pc`, and its address there.
    fn code(&mut self, program: &Program, pc: u64) -> Option<(&Binary, u64)> {
        let mapping = program.mapping(pc)?;
        let binary = self.get(&mapping.file)?;
        Some((binary, binary.address(pc - 1 - mapping.addresses.start + mapping.offset)?))
    }

    fn is_in(&mut self, program: &Program, frames: &[StackFrame], function: &str) -> bool {
        frames.iter().any(|it| {
            self.code(program, it.pc).and_then(|(of, at)| of.function(at)).is_some_and(|it| it == function)
        })
    }

    /// This frame and those of its callers.
    fn unwind(&mut self, program: &Program, memory: &Memory, mut first: StackFrame) -> Vec<StackFrame> {
        let word = |at: u64| memory.word(at);
        let mut sites = [first.pc].into_iter().chain(patched_sites(first.pc, &word));
        first.pc = sites.find(|at| program.mapping(*at).is_some_and(|it| it.file.1 != 0)).unwrap_or(first.pc);
        let caller = |frame: &StackFrame| {
            let code = self.code(program, frame.pc);
            let has_pointers =
                code.is_some_and(|(of, _)| of.is_go()) || matches!(program.runtime, Some(Runtime::V8(_)));
            let by_pointer = || {
                let (fp, pc) = (word(frame.fp).filter(|_| has_pointers)?, word(frame.fp + 8)?);
                Some(StackFrame { pc, sp: frame.fp + 16, fp, link: None })
            };
            let caller = code.and_then(|(of, at)| of.caller(at, *frame, &word)).or_else(by_pointer)?;
            // A function whose return address is in a register may have no frame.
            (caller.pc != 0 && (caller.sp > frame.sp || frame.link.is_some())).then_some(caller)
        };
        std::iter::successors(Some(first), caller).take(DEPTH_MAX).collect()
    }
}

/// Whether the native functions of a process are those of a language's runtime, and not the user's.
pub(crate) fn is_interpreter(process: &Process) -> bool {
    let program = std::fs::read_link(format!("/proc/{}/exe", process.real)).unwrap_or_default();
    let name = program.file_name().unwrap_or_default().to_string_lossy();
    let name = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
    ["python", "node", "nodejs", "java", "ruby", "perl", "php", "beam.smp"].contains(&name)
}

fn is_of_a_runtime(name: &str) -> bool {
    if symbol::is_built_into_rust(name) {
        return true;
    }
    let name = name.trim_start_matches(['<', '&', '*']).trim_start_matches("mut ");
    // A Rust function that is generic over its type, such as `<F as core::future::Future>::poll`.
    let is_generic = name.split_once(" as ").is_some_and(|(of, _)| !of.contains("::"));
    let is_generated = name.contains(".gowrap") || name.contains(".deferwrap") || name.ends_with("-fm");
    let is_standard = |name: &str| RUNTIMES.split_whitespace().any(|runtime| name.starts_with(runtime));
    // A program may implement its own trait for a standard type.
    let has_own_trait = name.split_once(" as ").is_some_and(|(_, of)| !is_standard(of));
    is_generic || is_generated || is_standard(name) && !has_own_trait
}
