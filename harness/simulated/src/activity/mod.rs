//! Records the [`Activity`] of a run for its story. The file is removed once that is told.

mod calls;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use nix::sys::signal::Signal;
use squall_facts::activity::{Action, Activity, Location, Socket, Verb};
use squall_kernel::activity::{Interruption, Reason};
use squall_kernel::arch::StackFrame;
use squall_kernel::{BEGIN, Call, Shared};

use crate::backtrace::{Memory, Symbols};
use crate::decoders::Decoders;
use crate::readable::{Headers, is_text, text_of};
use crate::stall::saved_frame;
use calls::{Caller, HEAD};

/// Its name in a run's folder.
pub const ACTIVITY_FILE: &str = "activity.json";
/// The most actions, and the most bytes of their data. A run with more has no activity on record.
const ACTIONS_MAX: usize = 200_000;
const DATA_MAX: usize = 64 << 20;
/// Calls of one kind are one action for so many nanoseconds.
const TOGETHER: u64 = 1_000_000;

/// Reads the activity of the run in `dir`, and removes its file.
pub fn take_activity(dir: &Path) -> Option<Activity> {
    let bytes = std::fs::read(dir.join(ACTIVITY_FILE)).ok()?;
    std::fs::remove_file(dir.join(ACTIVITY_FILE)).ok();
    serde_json::from_slice(&bytes).ok()
}

#[derive(Debug, Default)]
pub(crate) struct Recorder {
    /// Each with the beginning of its data.
    actions: Vec<(Action, Vec<u8>)>,
    data_bytes: usize,
    stacks: BTreeMap<Vec<Location>, usize>,
    /// The last action of each process and task.
    latest: BTreeMap<(u32, u64), usize>,
    /// By process and descriptor, because a closed one says nothing any more.
    sockets: BTreeMap<(u32, u32), Socket>,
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
        let kernel = &state.kernel;
        if self.is_full() || !kernel.is_activity(call, *result) {
            return;
        }
        let process = &kernel.processes[kernel.process()];
        let (key, caller) =
            ((process.id, call.args[0] as u32), Caller { kernel, memory: Memory::of(process.real), dir });
        let Some((mut action, data)) = caller.action(call, *result) else { return };
        match (action.verb, action.socket) {
            (Verb::Close, _) => action.socket = self.sockets.remove(&key),
            (Verb::Send | Verb::Receive, Some(socket)) => drop(self.sockets.insert(key, socket)),
            _ => {}
        }
        if action.verb != Verb::Close || action.socket.is_some() {
            self.add(state, (action, data), None, symbols);
        }
    }

    pub fn interrupted(&mut self, state: &Shared, interruption: Interruption, symbols: &mut Symbols) {
        let Interruption { reason, amount, registers: [pc, sp, fp, goroutine, link] } = interruption;
        let (verb, text) = match reason {
            _ if self.is_full() => return,
            Reason::Nothing => return,
            Reason::Stall => (Verb::Stall, ""),
            Reason::Exit => (Verb::Exit, ""),
            Reason::Crash => {
                (Verb::Crash, Signal::try_from(amount as i32).map_or("a signal", Signal::as_str))
            }
        };
        // Unwinding looks at the byte before an address.
        let frame = StackFrame { pc: pc.wrapping_add(1), sp, fp, link: (link != 0).then_some(link) };
        let action = Action { verb, amount, text: text.to_owned(), ..Action::default() };
        self.add(state, (action, Vec::new()), (sp != 0).then_some((frame, goroutine)), symbols);
    }

    /// `registers` are the innermost frame and the goroutine's register of a thread that is in no system call.
    fn add(
        &mut self,
        state: &Shared,
        (mut action, data): (Action, Vec<u8>),
        registers: Option<(StackFrame, u64)>,
        symbols: &mut Symbols,
    ) {
        let (kernel, thread) = (&state.kernel, usize::from(state.kernel.current));
        let (process, saved) = (&kernel.processes[kernel.process()], saved_frame(&state.stacks[thread]));
        let (frame, record) = registers.unwrap_or((saved.innermost(), saved.goroutine()));
        (action.at, action.host) = (kernel.now - BEGIN, process.host);
        action.process = if kernel.process() == crate::world::FIRST { 0 } else { process.id };
        action.task = goroutine(&Memory::of(process.real), record, frame.sp)
            .unwrap_or(kernel.threads[thread].id.into());
        self.data_bytes += data.len();
        let last = self.latest.get(&(action.process, action.task)).map(|it| &mut self.actions[*it]);
        if let Some((last, head)) = last.filter(|(last, head)| continues(&action, last, head)) {
            last.amount += action.amount;
            return head.extend(data.iter().take(HEAD as usize - head.len()));
        }
        let stack = if action.process == 0 { Vec::new() } else { symbols.stack(state, thread, Some(frame)) };
        let count = self.stacks.len();
        action.stack = *self.stacks.entry(stack).or_insert(count);
        self.latest.insert((action.process, action.task), self.actions.len());
        self.actions.push((action, data));
    }

    pub fn keep(self, dir: &Path) -> io::Result<()> {
        if self.is_full() {
            return Ok(());
        }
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
        let activity = Activity { actions: self.actions.into_iter().map(with_text).collect(), stacks };
        std::fs::write(dir.join(ACTIVITY_FILE), serde_json::to_vec(&activity)?)
    }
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
