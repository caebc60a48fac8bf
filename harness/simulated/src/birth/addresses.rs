//! Gives a program the same addresses in every run where Linux may not be asked for that.
//!
//! The default seccomp profiles of containers refuse `personality(ADDR_NO_RANDOMIZE)`. Nothing in a program refers to its
//! addresses before its first instruction, so its executable, loader and stack can still be moved then. Linux puts each
//! later mapping into the highest gap below a random base. All that may lie above [`CEILING`] is filled, so that base has no
//! influence.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

use nix::sys::personality::{self, Persona};
use nix::unistd::Pid;
use squall_arch::{Registers, SYSCALL};
use squall_kernel::CODE;

use super::enter::call;
use crate::memory::{SHIM, STATE, State};

/// Where a position-independent executable goes, with its heap after it. Linux places none so low.
const EXECUTABLE: u64 = 0x5510_0000_0000;
/// Other mappings begin below this. Even with 32 random bits, Linux's base is higher.
const CEILING: u64 = 0x6f00_0000_0000;
/// The highest possible base. The stack grows in the 128 MiB above it.
const HIGHEST_BASE: u64 = 0x7fff_f800_0000;
const TOP: u64 = 0x7fff_ffff_f000;
/// Executables that are not position-independent lie below this, and stay there.
const FIXED_BELOW: u64 = 1 << 40;
/// The room below a new stack, as Linux gives it.
const STACK_ROOM: u64 = 128 << 10;
const PAGE: u64 = 4096;

/// Who makes the addresses of programs repeatable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Placement {
    #[default]
    ByLinux,
    BySquall,
}

impl Placement {
    /// The placement on this machine for a run that may `ask_for_squall`. Linux's is the usual one, because ThreadSanitizer
    /// accepts no other.
    pub fn here(ask_for_squall: bool) -> Placement {
        // The flag belongs to one thread, which ends at once.
        static IS_REFUSED: LazyLock<bool> = LazyLock::new(|| {
            let attempt = || personality::set(Persona::ADDR_NO_RANDOMIZE).is_err();
            std::thread::Builder::new().spawn(attempt).is_ok_and(|it| it.join().unwrap_or(false))
        });
        if ask_for_squall || *IS_REFUSED { Placement::BySquall } else { Placement::ByLinux }
    }
}

/// Why there are no simulations here, if neither Linux nor squall can place programs.
pub(crate) fn cannot_be_fixed() -> Option<&'static str> {
    (Placement::here(false) == Placement::BySquall && !cfg!(target_arch = "x86_64")).then_some(
        "a seccomp profile refuses personality(ADDR_NO_RANDOMIZE), which simulations on ARM need; allow `personality` with \
         the argument 262144 in the container's profile",
    )
}

/// The mappings that `execve` has made.
#[derive(Debug, Default, PartialEq)]
struct Mappings {
    /// Those of the executable and the loader, in ascending order.
    images: Vec<Range<u64>>,
    stack_end: u64,
    has_executable_stack: bool,
}

impl Mappings {
    fn parse(maps: &str) -> Option<Mappings> {
        let mut all = Mappings::default();
        for line in maps.lines() {
            let fields: Vec<&str> = line.split_whitespace().collect();
            let (start, end) = fields.first()?.split_once('-')?;
            let range = u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?;
            match fields.get(5).copied().unwrap_or_default() {
                "[stack]" => (all.stack_end, all.has_executable_stack) = (range.end, fields[1].contains('x')),
                name if name.starts_with('[') && name != "[heap]" => {}
                _ if (CODE..STATE + State::len() as u64).contains(&range.start) => {}
                _ => all.images.push(range),
            }
        }
        Some(all)
    }
}

/// A range of addresses, and its new start.
#[derive(Clone, Debug)]
struct Move(Range<u64>, u64);

impl Move {
    fn ending_at(from: Range<u64>, end: u64) -> Move {
        Move(from.clone(), end - (from.end - from.start))
    }
}

fn moved(moves: &[Move], address: u64) -> u64 {
    moves.iter().find(|it| it.0.contains(&address)).map_or(address, |it| address - it.0.start + it.1)
}

/// The words at a new program's stack pointer: the count of arguments, then three lists that each end with a zero.
struct Tables {
    words: Vec<u64>,
    /// The indexes of the pointers to the arguments and to the variables, and of the auxiliary vector with its end.
    arguments: Range<usize>,
    variables: Range<usize>,
    auxiliary: Range<usize>,
}

impl Tables {
    fn parse(stack: &[u8]) -> Option<Tables> {
        let mut words: Vec<u64> = stack.as_chunks().0.iter().map(|it| u64::from_le_bytes(*it)).collect();
        let arguments = 1..1 + *words.first()? as usize;
        let first = arguments.end + 1;
        let variables = first..first + words.get(first..)?.iter().position(|it| *it == 0)?;
        let first = variables.end + 1;
        let auxiliary = first..first + 2 * (words[first..].iter().step_by(2).position(|it| *it == 0)? + 1);
        words.truncate(auxiliary.end);
        Some(Tables { words, arguments, variables, auxiliary })
    }

    fn value(&self, key: u64) -> Option<u64> {
        self.words[self.auxiliary.clone()].chunks(2).find(|it| it[0] == key).map(|it| it[1])
    }

    /// Where the texts of the arguments begin, those of the variables, and the program's path, which is the last.
    fn texts(&self) -> Option<[u64; 3]> {
        let path = self.value(libc::AT_EXECFN)?;
        let variables = self.words[self.variables.clone()].first().copied().unwrap_or(path);
        Some([self.words[self.arguments.clone()].first().copied().unwrap_or(variables), variables, path])
    }

    fn apply(&mut self, moves: &[Move]) {
        use libc::{AT_BASE, AT_ENTRY, AT_EXECFN, AT_PHDR, AT_PLATFORM, AT_RANDOM, AT_SYSINFO_EHDR};
        self.arguments.clone().chain(self.variables.clone()).for_each(|at| {
            self.words[at] = moved(moves, self.words[at]);
        });
        for entry in self.words[self.auxiliary.clone()].chunks_mut(2) {
            match entry[0] {
                AT_PHDR | AT_BASE | AT_ENTRY | AT_PLATFORM | AT_RANDOM | AT_EXECFN => {
                    entry[1] = moved(moves, entry[1]);
                }
                AT_SYSINFO_EHDR => entry[1] = 0,
                _ => {}
            }
        }
    }
}

/// Moves a program that is held before its first instruction and has the shim. Returns its new registers.
pub(super) fn fix(child: Pid, begin: Registers) -> io::Result<Registers> {
    move_program(child, begin).map_err(|e| {
        io::Error::other(format!(
            "its addresses cannot be made repeatable: {e}; allow `personality` with the argument 262144 \
             (ADDR_NO_RANDOMIZE) in the container's seccomp profile"
        ))
    })
}

fn move_program(child: Pid, begin: Registers) -> io::Result<Registers> {
    let unknown = || io::Error::other("Linux has laid out its memory in an unknown way");
    if !cfg!(target_arch = "x86_64") {
        return Err(io::Error::other("squall can move programs only on x86-64"));
    }
    let maps = std::fs::read(format!("/proc/{child}/maps"))?;
    let mappings = Mappings::parse(&String::from_utf8_lossy(&maps)).ok_or_else(unknown)?;
    let memory = File::options().read(true).write(true).open(format!("/proc/{child}/mem"))?;
    let mut stack = vec![0; mappings.stack_end.checked_sub(begin.sp()).ok_or_else(unknown)? as usize];
    memory.read_exact_at(&mut stack, begin.sp())?;
    let mut tables = Tables::parse(&stack).ok_or_else(unknown)?;
    let (moves, executable) = plan(&mappings, &tables, begin.sp()).ok_or_else(unknown)?;
    tables.apply(&moves);

    // The program's own code moves, so the calls are made from the shim.
    let site = SHIM.windows(SYSCALL.len()).position(|it| it == SYSCALL).ok_or_else(unknown)?;
    let in_shim = begin.at(CODE + site as u64, begin.sp());
    for Range { start, end } in mappings.images.iter().filter(|it| it.start >= FIXED_BELOW) {
        let flags = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;
        call(
            child,
            &in_shim,
            libc::SYS_mremap,
            [*start, end - start, end - start, flags, moved(&moves, *start), 0],
        )?;
    }
    let map = |range: Range<u64>, protection: i32, flags: i32| {
        let flags = (flags | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED) as u64;
        let arguments = [range.start, range.end - range.start, protection as u64, flags, u64::MAX, 0];
        call(child, &in_shim, libc::SYS_mmap, arguments)
    };
    call(child, &in_shim, libc::SYS_munmap, [CEILING, TOP - CEILING, 0, 0, 0, 0])?;
    map(CEILING..HIGHEST_BASE, libc::PROT_NONE, libc::MAP_NORESERVE)?;
    let sp = moved(&moves, begin.sp());
    let (bottom, execute) =
        (sp / PAGE * PAGE - STACK_ROOM, i32::from(mappings.has_executable_stack) * libc::PROT_EXEC);
    map(bottom..TOP, libc::PROT_READ | libc::PROT_WRITE | execute, libc::MAP_GROWSDOWN)?;
    for Move(from, to) in moves.iter().filter(|it| it.0.start >= begin.sp()) {
        memory.write_all_at(
            &stack[(from.start - begin.sp()) as usize..(from.end - begin.sp()) as usize],
            *to,
        )?;
    }
    memory.write_all_at(&bytes(&tables.words), sp)?;

    // Linux keeps the bounds of the heap, and those that /proc shows. This is a `struct prctl_mm_map`.
    let [arguments, variables, path] = tables.texts().ok_or_else(unknown)?;
    let Range { start, end } = executable;
    let (auxiliary, len) = (sp + 8 * tables.auxiliary.start as u64, 8 * tables.auxiliary.len() as u64);
    let same_executable = u64::from(u32::MAX) << 32;
    let bounds = [
        start,
        end,
        end,
        end,
        end,
        end,
        sp,
        arguments,
        variables,
        variables,
        path,
        auxiliary,
        len | same_executable,
    ];
    memory.write_all_at(&bytes(&bounds), bottom)?;
    let (option, size) = (libc::PR_SET_MM_MAP as u64, size_of_val(&bounds) as u64);
    call(child, &in_shim, libc::SYS_prctl, [libc::PR_SET_MM as u64, option, bottom, size, 0, 0])?;
    Ok(begin.at(moved(&moves, begin.pc()), sp))
}

/// What moves where, and the new place of the executable.
fn plan(mappings: &Mappings, tables: &Tables, sp: u64) -> Option<(Vec<Move>, Range<u64>)> {
    let base = tables.value(libc::AT_BASE).filter(|it| *it != 0).unwrap_or(u64::MAX);
    let (executable, loader) =
        mappings.images.split_at(mappings.images.partition_point(|it| it.start < base));
    let span = |parts: &[Range<u64>]| Some(parts.first()?.start..parts.last()?.end);
    let (mut moves, mut executable) = (Vec::new(), span(executable)?);
    if executable.end > FIXED_BELOW {
        let new = EXECUTABLE..EXECUTABLE + (executable.end - executable.start);
        (new.end <= executable.start).then_some(())?;
        moves.push(Move(std::mem::replace(&mut executable, new), EXECUTABLE));
    }
    if let Some(loader) = span(loader) {
        (loader.start >= CEILING).then_some(())?;
        moves.push(Move::ending_at(loader, CEILING));
    }
    // A gap of random size lies between the texts and the processor's name, which follows the tables.
    let texts = Move::ending_at(tables.texts()?[0]..mappings.stack_end, TOP);
    let below_gap = sp..(tables.value(libc::AT_PLATFORM)? + 1).next_multiple_of(16);
    moves.extend([Move::ending_at(below_gap, texts.1 / 16 * 16), texts]);
    Some((moves, executable))
}

fn bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}
