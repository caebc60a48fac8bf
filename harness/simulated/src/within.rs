//! What a simulated program can ask of its simulation: calls to the simulated kernel that no other kernel has. Outside of a
//! simulation Linux refuses them. Links are named by endpoints, see [`squall_kernel::address`].

use std::io;
use std::time::{Duration, Instant};

use squall_cluster::processes::{ChildCrash, ChildFailure, ChildKind, exit_of};
use squall_kernel::{Change, Policy, ReplyRule, own};

use crate::Start;
use crate::disk::{Answer, Question};
use crate::start::InContainer;

/// Room for the answer of a disk.
const REPLY: usize = 4096;

/// Makes a call. What it reads and writes must live through it.
pub(crate) unsafe fn call(number: u64, args: [u64; 4]) -> io::Result<u64> {
    // SAFETY: the caller guarantees that pointer arguments are valid. Outside a simulation Linux returns ENOSYS.
    match unsafe { libc::syscall(number as i64, args[0], args[1], args[2], args[3]) } {
        -1 => Err(io::Error::last_os_error()),
        result => Ok(result as u64),
    }
}

/// Makes a call whose arguments are all numbers.
pub(crate) fn plain(number: u64, args: [u64; 4]) -> io::Result<u64> {
    assert!(
        (own::FORGET..=own::BACKOFF).contains(&number)
            && ![own::KILL_CHILD, own::TAKE_CRASH].contains(&number),
        "the call {number:#x} may take pointers"
    );
    // SAFETY: these calls read and write nothing.
    unsafe { call(number, args) }
}

/// Kills a descendant of a process, and returns its name.
pub(crate) fn kill_child(id: u32, choice: u64, small: u64) -> io::Result<Option<String>> {
    let mut name = [0; 16];
    // SAFETY: the call writes at most 16 bytes.
    let killed = unsafe { call(own::KILL_CHILD, [id.into(), choice, small, name.as_mut_ptr() as u64]) }?;
    Ok((killed == 1).then(|| String::from_utf8_lossy(&name).trim_end_matches('\0').to_owned()))
}

/// The ids of a process, its descendants and their orphans, as far as they are alive.
pub(crate) fn family(id: u32) -> io::Result<Vec<u64>> {
    // SAFETY: without a place for the name, the call writes and kills nothing.
    let member = |place| unsafe { call(own::KILL_CHILD, [id.into(), place, 0, 0]) };
    (0..).map(member).take_while(|it| !matches!(it, Ok(0))).collect()
}

/// Takes the next crash of a process that a program of this node has started.
pub(crate) fn take_crash(node: usize) -> io::Result<Option<ChildCrash>> {
    let (mut name, mut age) = ([0; 16], 0_u64);
    // SAFETY: the call writes at most 16 bytes and one number.
    let signal =
        unsafe { call(own::TAKE_CRASH, [node as u64, name.as_mut_ptr() as u64, &raw mut age as u64, 0]) }?;
    Ok((signal != 0).then(|| ChildCrash {
        name: String::from_utf8_lossy(&name).trim_end_matches('\0').to_owned(),
        signal: signal as i32,
        at: Instant::now() - Duration::from_nanos(age),
    }))
}

/// Takes the next other failure of such a process.
pub(crate) fn take_failure(node: usize) -> io::Result<Option<ChildFailure>> {
    let (mut name, mut facts) = ([0; 16], [0_u64; 5]);
    let arguments = [node as u64, name.as_mut_ptr() as u64, facts.as_mut_ptr() as u64, 0];
    // SAFETY: the call writes at most 16 bytes and five numbers.
    let status = unsafe { call(own::TAKE_FAILURE, arguments) }?;
    let [age, kind, program, program_age, count] = facts;
    Ok((status != 0).then(|| ChildFailure {
        name: String::from_utf8_lossy(&name).trim_end_matches('\0').to_owned(),
        exit: exit_of(status as i32),
        at: Instant::now() - Duration::from_nanos(age),
        kind: match kind {
            0 => ChildKind::ShortCopy,
            1 => ChildKind::ShortCommand,
            _ => ChildKind::Worker,
        },
        program: program as u32,
        program_age: Duration::from_nanos(program_age),
        count,
    }))
}

/// Starts a program: its process id.
pub fn start(start: &Start) -> io::Result<i32> {
    start_with(start, &InContainer::default())
}

/// Like [`start`], for a program of a container.
pub(crate) fn start_with(start: &Start, contained: &InContainer) -> io::Result<i32> {
    let message = postcard::to_stdvec(&(start, contained)).map_err(io::Error::other)?;
    // SAFETY: the message is only read.
    unsafe { call(own::START, [message.as_ptr() as u64, message.len() as u64, 0, 0]) }.map(|id| id as i32)
}

/// Sets a directed link's policy.
pub fn set_link(from: usize, to: usize, policy: &Policy) -> io::Result<()> {
    let numbers = policy.numbers();
    // SAFETY: the call reads `Policy::LEN` numbers, which is the length of `numbers`.
    unsafe { call(own::SET_LINK, [from as u64, to as u64, numbers.as_ptr() as u64, 0]) }.map(drop)
}

/// Sets the policy of one port of a directed link, or removes it.
pub(crate) fn set_port(from: usize, to: usize, port: u16, policy: Option<Policy>) -> io::Result<()> {
    let numbers = policy.map(|policy| policy.numbers());
    let at = numbers.as_ref().map_or(0, |numbers| numbers.as_ptr() as u64);
    // SAFETY: the call reads `Policy::LEN` numbers, which is the length of `numbers`, or nothing.
    unsafe { call(own::SET_PORT, [from as u64, to as u64, at, port.into()]) }.map(drop)
}

/// Adds a rule of a fault that loses replies.
pub(crate) fn lose_replies(fault: u32, rule: &ReplyRule) -> io::Result<()> {
    // SAFETY: the rule is only read.
    unsafe { call(own::LOSE_REPLIES, [fault.into(), std::ptr::from_ref(rule) as u64, 0, 0]) }.map(drop)
}

/// Replaces the rule for wrong answers, and returns how many replies the last one has changed.
pub(crate) fn falsify_replies(rule: &ReplyRule, only_values: bool) -> io::Result<u64> {
    // SAFETY: the rule is only read.
    unsafe { call(own::FALSIFY_REPLIES, [std::ptr::from_ref(rule) as u64, only_values.into(), 0, 0]) }
}

/// Removes the rules of that fault, and returns how many replies were lost.
pub(crate) fn keep_replies(fault: u32) -> io::Result<u64> {
    // SAFETY: nothing is read or written.
    unsafe { call(own::KEEP_REPLIES, [fault.into(), 0, 0, 0]) }
}

/// What a directed link has done: see [`squall_kernel::Counters::numbers`].
pub fn read_link(from: usize, to: usize) -> io::Result<[u64; 11]> {
    let mut numbers = [0; 11];
    // SAFETY: `numbers` has room for all that this call writes.
    unsafe { call(own::READ_LINK, [from as u64, to as u64, numbers.as_mut_ptr() as u64, 0]) }.map(|_| numbers)
}

/// How many connections were established over a directed link.
pub(crate) fn accepted(from: usize, to: usize) -> io::Result<u64> {
    // SAFETY: nothing is read or written.
    unsafe { call(own::ACCEPTED, [from as u64, to as u64, 0, 0]) }
}

/// How many connections of a directed link's sender were refused or reset, and the counts of the statuses that it has got.
pub(crate) fn broken(from: usize, to: usize) -> io::Result<(u64, [u64; 5])> {
    let mut statuses = [0; 5];
    // SAFETY: the call writes five numbers.
    let count = unsafe { call(own::BROKEN, [from as u64, to as u64, statuses.as_mut_ptr() as u64, 0]) }?;
    Ok((count, statuses))
}

/// Sends every process of a node a signal: how many there are.
pub fn signal_node(node: usize, signal: i32) -> io::Result<usize> {
    // SAFETY: nothing is read or written.
    unsafe { call(own::SIGNAL_NODE, [node as u64, signal as u64, 0, 0]) }.map(|count| count as usize)
}

/// Whether a process that was started here is stopped. One that has ended is not.
pub fn is_stopped(process: i32) -> bool {
    // SAFETY: nothing is read or written.
    unsafe { call(own::IS_STOPPED, [process as u64, 0, 0, 0]) }.is_ok_and(|stopped| stopped == 1)
}

/// Changes a node's wall clock.
pub fn set_clock(node: usize, change: Change) -> io::Result<()> {
    let [kind, value] = change.numbers();
    // SAFETY: nothing is read or written.
    unsafe { call(own::SET_CLOCK, [node as u64, kind, value, 0]) }.map(drop)
}

/// How a node's wall clock stands: nanoseconds by which it is ahead, its rate, the number of its latest change, and of the
/// latest one that a program has seen.
pub fn read_clock(node: usize) -> io::Result<[u64; 4]> {
    let mut numbers = [0; 4];
    // SAFETY: `numbers` has room for all that this call writes.
    unsafe { call(own::READ_CLOCK, [node as u64, numbers.as_mut_ptr() as u64, 0, 0]) }.map(|_| numbers)
}

/// Asks something of a node's disk.
pub(crate) fn ask_disk(question: &Question) -> io::Result<Answer> {
    let message = postcard::to_stdvec(question).map_err(io::Error::other)?;
    let mut reply = vec![0_u8; REPLY];
    let args = [message.as_ptr() as u64, message.len() as u64, reply.as_mut_ptr() as u64, REPLY as u64];
    // SAFETY: the message is only read, and no more is written than there is room.
    let len = unsafe { call(own::DISK, args) }? as usize;
    postcard::from_bytes(&reply[..len.min(REPLY)]).map_err(io::Error::other)
}
