//! Records the [`Activity`] of a run for its story.

mod calls;
mod deferred;
mod descriptors;

use std::collections::BTreeMap;
use std::path::Path;

use nix::sys::signal::Signal;
use squall_facts::activity::{Action, Activity, Location, Socket, Verb};
use squall_kernel::activity::{Interruption, Reason};
use squall_kernel::address::HARNESS;
use squall_kernel::arch::StackFrame;
use squall_kernel::{BEGIN, Call, Shared, numbers as nr};

use crate::backtrace::{Memory, Symbols, exception};
use crate::decoders::Decoders;
use crate::readable::{Headers, is_text, text_of};
use crate::stall::saved_frame;
use calls::{Caller, HEAD};
use deferred::Deferred;
use descriptors::Descriptor;

/// The most actions, and the most bytes of their data. A run with more has no activity on record.
const ACTIONS_MAX: usize = 200_000;
const DATA_MAX: usize = 64 << 20;
/// Calls of one kind are one action for so many nanoseconds.
const TOGETHER: u64 = 1_000_000;

#[derive(Debug, Default)]
pub(crate) struct Recorder {
    /// Each with the beginning of its data.
    actions: Vec<(Action, Vec<u8>)>,
    data_bytes: usize,
    stacks: BTreeMap<Vec<Location>, usize>,
    /// The last action of each process and task.
    latest: BTreeMap<(u32, u64), usize>,
    /// By process and number.
    descriptors: BTreeMap<(u32, u32), Descriptor>,
    /// By the processes of Node.js.
    deferred: BTreeMap<u32, Deferred>,
    /// A bit for each host of which all calls must be reported, because it has such a process.
    pub hosts_in_full: u64,
    /// For each thread that is in a write: what has happened if SIGPIPE ends it.
    writing: BTreeMap<u32, (Action, Vec<Location>)>,
}

impl Recorder {
    fn is_full(&self) -> bool {
        self.actions.len() >= ACTIONS_MAX || self.data_bytes >= DATA_MAX
    }

    /// A call of the running thread returns.
    pub fn returned(
        &mut self,
        state: &Shared,
        (call, result): &(Call, i64),
        dir: &Path,
        symbols: &mut Symbols,
    ) {
        let (kernel, thread) = (&state.kernel, usize::from(state.kernel.current));
        if self.is_full() {
            return;
        }
        self.writing.remove(&kernel.threads[thread].id);
        let job = self.follow_node(state, call, *result, symbols);
        if !kernel.is_activity(call, *result) {
            return;
        }
        let process = &kernel.processes[kernel.process()];
        let key @ (_, number) = (process.id, call.args[0] as u32);
        let closed = self.descriptors.get(&key).and_then(|it| it.closed_since(kernel.call_times(thread).0));
        let caller = Caller { kernel, memory: Memory::of(process.real), closed, dir };
        let Some((mut action, data)) = caller.action(call, *result) else { return };
        let frame = stamp(&mut action, state, None);
        if matches!(action.verb, Verb::Close | Verb::Send | Verb::Receive | Verb::Connect) && closed.is_none()
        {
            self.descriptors.entry(key).or_default().follow(&mut action, number, kernel.now);
        }
        if action.verb == Verb::Close && action.socket.is_none() {
            return;
        }
        self.data_bytes += data.len();
        let last = self.latest.get(&(action.process, action.task)).map(|it| &mut self.actions[*it]);
        if let Some((last, head)) = last.filter(|(last, head)| continues(&action, last, head)) {
            last.amount += action.amount;
            return head.extend(data.iter().take((HEAD as usize).saturating_sub(head.len())));
        }
        let mut stack =
            if action.process == 0 { Vec::new() } else { symbols.stack(state, thread, Some(frame)) };
        if let Some(deferred) = self.deferred.get_mut(&process.id).filter(|_| stack.is_empty()) {
            stack = job.or_else(|| deferred.request(&action, kernel.now)).unwrap_or_default();
        }
        if action.verb != Verb::Wait || stack.iter().any(|it| it.line.is_some()) {
            self.add(action, data, stack);
        }
    }

    /// Shows a call of Node.js to its [`Deferred`]. Returns its place if it is a job of the pool.
    fn follow_node(
        &mut self,
        state: &Shared,
        call: &Call,
        result: i64,
        symbols: &mut Symbols,
    ) -> Option<Vec<Location>> {
        let (kernel, thread) = (&state.kernel, usize::from(state.kernel.current));
        let process = Some(&kernel.processes[kernel.process()])
            .filter(|it| it.host != HARNESS && symbols.is_node(it))?;
        self.hosts_in_full |= 1u64.checked_shl(process.host.into())?;
        let deferred = self.deferred.entry(process.id).or_default();
        if kernel.threads[thread].id != process.id {
            let only_asks = matches!(call.number, nr::STATX | nr::ACCESS | nr::MKDIR | nr::MKDIRAT);
            let is_job = only_asks || call.number != nr::FUTEX && kernel.is_activity(call, result);
            return is_job.then(|| deferred.job(call, result, kernel.call_times(thread).0));
        } else if matches!(call.number, nr::CLOCK_GETTIME | nr::FUTEX | nr::SOCKET) {
            deferred.ask(call, kernel.now, symbols.stack_and_modules(state, thread));
        }
        None
    }

    /// SIGPIPE has ended this thread, now or earlier.
    pub fn broken_pipe(&mut self, thread: u32) {
        if let Some((mut action, stack)) = self.writing.remove(&thread) {
            action.at = self.actions.last().map_or(0, |(it, _)| it.at).max(action.at);
            self.add(action, Vec::new(), stack);
        }
    }

    pub fn interrupted(&mut self, state: &Shared, interruption: Interruption, symbols: &mut Symbols) {
        let Interruption { reason, amount, registers: [pc, sp, fp, goroutine, link] } = interruption;
        let (verb, text) = match reason {
            _ if self.is_full() => return,
            Reason::Nothing => return,
            Reason::Stall => (Verb::Stall, ""),
            Reason::Writing => (Verb::Crash, "SIGPIPE"),
            Reason::Exit => (Verb::Exit, ""),
            Reason::Crash => {
                (Verb::Crash, Signal::try_from(amount as i32).map_or("a signal", Signal::as_str))
            }
        };
        // Unwinding looks at the byte before an address.
        let frame = StackFrame { pc: pc.wrapping_add(1), sp, fp, link: (link != 0).then_some(link) };
        let (kernel, thread) = (&state.kernel, usize::from(state.kernel.current));
        let mut action = Action { verb, amount, text: text.to_owned(), ..Action::default() };
        let frame = stamp(&mut action, state, (sp != 0).then_some((frame, goroutine)));
        let stack = symbols.stack(state, thread, Some(frame));
        if reason == Reason::Writing {
            let known = self.descriptors.get(&(action.process, amount as u32)).and_then(|it| it.socket);
            (action.socket, action.amount) = (calls::socket(kernel, amount).or(known), 0);
            self.writing.insert(kernel.threads[thread].id, (action, stack));
        } else {
            self.add(action, Vec::new(), stack);
        }
    }

    fn add(&mut self, mut action: Action, data: Vec<u8>, stack: Vec<Location>) {
        let count = self.stacks.len();
        action.stack = *self.stacks.entry(stack).or_insert(count);
        self.latest.insert((action.process, action.task), self.actions.len());
        self.actions.push((action, data));
    }

    /// Makes one action of the lines with which a thread prints an exception.
    fn join_exceptions(&mut self) {
        let (mut bursts, mut current): (Vec<Vec<usize>>, _) = (Vec::new(), BTreeMap::new());
        for (index, (action, _)) in self.actions.iter().enumerate() {
            // Go prints a panic from two stacks, so the task cannot be the key.
            let last = current.get(&action.process).filter(|(_, at)| action.at < at + TOGETHER);
            let place = last.map_or(bursts.len(), |(place, _)| *place);
            if action.verb == Verb::Log {
                bursts.extend(last.is_none().then(Vec::new));
                bursts[place].push(index);
                current.insert(action.process, (place, action.at));
            }
        }
        let mut is_joined = vec![false; self.actions.len()];
        for burst in bursts {
            let text_of =
                |it: &usize| squall_facts::without_colours(&String::from_utf8_lossy(&self.actions[*it].1));
            let text = String::from_iter(burst.iter().map(text_of));
            let Some((message, stack)) = exception(&text) else { continue };
            let Some(index) = burst.iter().copied().rfind(|it| text_of(it).contains(&format!("{message}\n")))
            else {
                continue;
            };
            let (count, printer) = (self.stacks.len(), self.actions[index].0.stack);
            burst.iter().for_each(|it| is_joined[*it] = *it != index && self.actions[*it].0.stack == printer);
            let (action, data) = &mut self.actions[index];
            (action.verb, action.amount, *data) = (Verb::Exception, 0, message.into());
            action.stack = *self.stacks.entry(stack).or_insert(count);
        }
        let mut is_joined = is_joined.into_iter();
        self.actions.retain(|_| is_joined.next() == Some(false));
    }

    pub fn finish(mut self) -> Option<Activity> {
        if self.is_full() {
            return None;
        }
        self.join_exceptions();
        let (mut stacks, mut decoders) = (vec![Vec::new(); self.stacks.len()], Decoders::default());
        self.stacks.into_iter().for_each(|(stack, index)| stacks[index] = stack);
        let mut headers: [Headers; 2] = Default::default();
        let with_text = |(mut action, head): (Action, Vec<u8>)| {
            let is_cut = (head.len() as u64) < action.amount;
            if !head.is_empty() && is_text(&head) {
                let headers = &mut headers[usize::from(action.verb == Verb::Send)];
                action.text = text_of(
                    action.socket.map_or(&head, |it| headers.without_stray((it.hosts, it.ports), &head)),
                    is_cut,
                );
            }
            if let (Verb::Send, Some(Socket { hosts, ports })) = (action.verb, action.socket) {
                let ends = [0, 1].map(|end| (ports[end], hosts[end]));
                action.text = decoders.name(ends, (!is_cut).then_some(&head), action.text);
            }
            action
        };
        Some(Activity { actions: self.actions.into_iter().map(with_text).collect(), stacks })
    }
}

/// Makes an action that of the running thread, and returns its innermost frame. `registers` are that frame and the goroutine's register
/// of a thread that is in no system call.
fn stamp(action: &mut Action, state: &Shared, registers: Option<(StackFrame, u64)>) -> StackFrame {
    let (kernel, thread) = (&state.kernel, usize::from(state.kernel.current));
    let (process, saved) = (&kernel.processes[kernel.process()], saved_frame(&state.stacks[thread]));
    let (frame, record) = registers.unwrap_or((saved.innermost(), saved.goroutine()));
    (action.at, action.host) = (kernel.now - BEGIN, process.host);
    action.process = if kernel.process() == crate::world::FIRST { 0 } else { process.id };
    action.task =
        goroutine(&Memory::of(process.real), record, frame.sp).unwrap_or(kernel.threads[thread].id.into());
    frame
}

/// Whether an action only moves more of the data that the last one began with.
fn continues(next: &Action, last: &Action, head: &[u8]) -> bool {
    let is_open = match last.verb {
        Verb::Send | Verb::Receive | Verb::Write => last.amount > 0 && next.amount > 0,
        Verb::Read => last.error.is_none() && next.error.is_none(),
        Verb::Log => !head.ends_with(b"\n"),
        _ => false,
    };
    is_open
        && (next.verb, next.socket, &next.file) == (last.verb, last.socket, &last.file)
        && next.at - last.at < TOGETHER
}

/// `record` if it is that of a goroutine, which begins with the bounds of its stack.
fn goroutine(memory: &Memory, record: u64, sp: u64) -> Option<u64> {
    let (low, high) = (memory.word(record)?, memory.word(record + 8)?);
    ((low..high).contains(&sp) && (high - low).is_power_of_two()).then_some(record)
}
