//! Where every reader puts its events: times and keys are settled here, and events become a history.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

use rustc_hash::FxHashMap;

use super::calls::Calls;
use super::completions::{Alone, fill_in, keep_error, keep_partial};
use super::functions::Functions;
use super::keyed::{Judge, Known, is_transaction};
use super::window::Window;
use super::{ImportError, Reader};

use crate::fields::{self, UnknownField, Unknowns};
use crate::names::{is_ranged, is_swap, meant};
use crate::notation::Notation;
use crate::reply::{Replies, Told, is_unset};
use crate::scan::Stop;
use crate::{
    BadEvent, Builder, EventKind, History, Meta, Note, Order, RawEvent, Value, plain_name, usual_name,
};

/// The most functions that may occur only in remarks.
const MAX_REMARK_FUNCTIONS: usize = 64;

/// The key of an event.
#[derive(Debug)]
pub(crate) enum Key {
    /// It has none, unless its value turns out to be a tuple.
    None,
    /// It stands in a field of its own.
    Named(Value),
    /// It was split off a `[key value]` tuple.
    Tuple(Value),
}

/// An event as a reader found it.
#[derive(Debug)]
pub(crate) struct Found {
    pub kind: EventKind,
    /// `None` where the history does not say.
    pub process: Option<u32>,
    pub time: Option<u64>,
    pub f: u16,
    pub key: Key,
    pub value: Value,
    pub meta: Option<Box<Meta>>,
    pub origin: Origin,
    /// Where it begins in the window.
    pub at: usize,
}

/// Fields that squall's exports add to an invocation in Jepsen's format.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Origin {
    /// Whose operation it is, where that process had another one open at the time.
    pub session: Option<u32>,
    /// Whether it writes the initial values.
    pub initial: bool,
}

/// Whether events have processes, or times. The first event decides for all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Given {
    #[default]
    Unknown,
    Always,
    Never,
}

/// An imported history with its warnings.
#[derive(Debug)]
pub(crate) struct Finished {
    pub history: History,
    pub warnings: Vec<String>,
    pub unknown: Vec<UnknownField>,
    pub functions: Functions,
    /// False if no key or value has a text, so that nobody need look for one.
    pub may_have_text: bool,
}

/// Tracks non-standard spellings that were accepted.
#[derive(Debug, Default)]
pub(crate) struct Words {
    first: Option<(String, &'static str)>,
    // Answers that were taken for outcomes, each once.
    ended_as: Vec<String>,
}

impl Words {
    /// What a type says, however it is written.
    pub fn kind(&mut self, word: &str) -> Option<&'static str> {
        let kind = fields::kind(word)?;
        if kind != word && self.first.is_none() {
            self.first = Some((word.to_owned(), kind));
        }
        Some(kind)
    }

    /// Notes an answer that was taken for how an operation ended.
    pub fn note_outcome(&mut self, answer: Option<String>) {
        self.ended_as.extend(answer.filter(|word| !self.ended_as.contains(word)));
    }

    /// An error if such an answer may as well be a value: the history writes it.
    pub fn check(&self, history: &History) -> Result<(), ImportError> {
        let is_outcome =
            |value: &Value| value.as_str().is_some_and(|text| self.ended_as.iter().any(|word| word == text));
        let written = |op: &crate::Op<'_>| match op.input.as_pair() {
            Some((_, new)) => is_outcome(new),
            None => is_outcome(op.input),
        };
        let clash = if self.ended_as.is_empty() { None } else { history.ops().find(written) };
        clash.map_or(Ok(()), |op| {
            Err(ImportError::Unclear(format!(
                "a result such as \"ok\" could be an outcome or a value, because operation {}, `{} {}`, \
                 writes it as a value. Name the outcome field `type` and the result field `output`",
                op.index, op.f, op.input
            )))
        })
    }

    /// The warning that a non-standard spelling was accepted.
    pub fn warning(self) -> Option<String> {
        self.first
            .map(|(word, kind)| format!("the type `{word}` is read as `{kind}`, and similar types likewise"))
    }
}

#[derive(Debug)]
pub(crate) struct Sink {
    pub builder: Builder,
    pub judge: Judge,
    pub warnings: Vec<String>,
    pub inexact: u64,
    pub unknown: Unknowns,
    pub words: Words,
    pub calls: Calls,
    pub replies: Replies,
    pub functions: Functions,
    /// Whether the format is one of Jepsen's, whose completions repeat the argument.
    pub is_of_jepsen: bool,
    /// Whether an export has said that reads of nil are observations.
    pub is_nil_seen: bool,
    // Whether each function acts on a range.
    ranged: Vec<bool>,
    // Operations that were invoked without an argument, each with the value of its `info`.
    late: Vec<(u32, Value)>,
    times: Given,
    processes: Given,
    names: FxHashMap<String, u32>,
    numbered: bool,
    last: u64,
    untimed: u64,
    raced: u64,
    went_back: u64,
    clock_error: u64,
    // Events whose times count although they decrease: the operation, whether it is its end, and the time.
    earlier: Vec<(usize, bool, u64)>,
    // The time of the last completion.
    last_end: Option<u64>,
    // Where operations name no process: those that are open, and the processes that are free again.
    open: Vec<Unnamed>,
    free: BinaryHeap<Reverse<u32>>,
    // Operations and the processes that they belong to.
    sessions: Vec<(u32, u32)>,
    alone: Alone,
    // How many functions have been invoked; they are numbered in that order.
    invoked_functions: usize,
    // The functions of remarks, each with the process and the line of the first.
    remarks: Vec<(String, u32, u64)>,
}

impl Sink {
    pub fn new(reader: &Reader<'_>) -> Self {
        let options = reader.options;
        Sink {
            builder: Builder::new(Order::AsGiven),
            judge: Judge::new(options.keyed),
            warnings: Vec::new(),
            inexact: 0,
            unknown: Unknowns::default(),
            words: Words::default(),
            calls: Calls::default(),
            replies: Replies::new(reader.notation),
            is_of_jepsen: false,
            is_nil_seen: false,
            ranged: Vec::new(),
            late: Vec::new(),
            times: Given::Unknown,
            processes: Given::Unknown,
            names: FxHashMap::default(),
            numbered: false,
            last: 0,
            untimed: 0,
            raced: 0,
            went_back: 0,
            open: Vec::new(),
            free: BinaryHeap::new(),
            clock_error: options.clock_error,
            earlier: Vec::new(),
            last_end: None,
            sessions: Vec::new(),
            alone: Alone::default(),
            functions: Functions::new(reader.renames),
            invoked_functions: 0,
            remarks: Vec::new(),
        }
    }

    /// The number of the function of the event at `at`.
    #[inline]
    pub fn function(&mut self, name: &str, at: usize) -> Result<u16, Stop> {
        self.functions.id(self.builder.history_mut(), name, at)
    }

    /// The number of a process that has a name. A history names its processes or numbers them.
    pub fn named(&mut self, name: &str, at: usize) -> Result<u32, Stop> {
        if self.numbered {
            return Stop::bad(at, "a number as process, as in earlier operations");
        }
        let next = self.names.len() as u32;
        Ok(*self.names.entry(name.to_owned()).or_insert(next))
    }

    /// Whether a process with a name is a client: it invoked something, where no other client has a number.
    pub fn is_client(&self, name: &str, kind: EventKind) -> bool {
        !self.numbered && (kind != EventKind::Info || self.names.contains_key(name))
    }

    /// A process that has a number.
    pub fn number(&self, number: u32, at: usize) -> Result<u32, Stop> {
        if self.names.is_empty() {
            Ok(number)
        } else {
            Stop::bad(at, "a name as process, as in earlier operations")
        }
    }

    /// What a process outside the clients did, such as Jepsen's nemesis.
    pub fn note(&mut self, who: &str, time: Option<u64>, f: &str, value: &Value) {
        let text = if value.is_nil() { f.to_owned() } else { format!("{f} {value}") };
        let note = Note { time: time.unwrap_or(self.last), kind: who.to_owned(), text, ..Note::default() };
        self.builder.history_mut().notes.push(note);
    }

    /// Adds an event. `window` is where it was found.
    pub fn push(&mut self, found: Found, window: &mut Window<'_>) -> Result<(), ImportError> {
        let Found { kind, process, time, f, key, value, meta, origin, at } = found;
        let named = self.process(process, at).map_err(|stop| window.error(stop))?;
        if self.alone.takes(kind, &value, self.builder.history_mut()) {
            // Operations without a process each get their own, since nothing relates them.
            let process = named.unwrap_or(self.builder.history_mut().len() as u32);
            let time = self.time(time);
            let key = if let Key::Named(key) | Key::Tuple(key) = key { key } else { Value::Nil };
            let mut event = RawEvent { kind, process, time, intended: time, f, key, value, meta };
            keep_partial(&mut event);
            let history = self.builder.history_mut();
            let name = history.functions()[usize::from(f)].to_string();
            let source = BadEvent::NotInvoked { process, f: name, kind };
            self.alone.push(event, history, || ImportError::Event { line: window.line(at), source });
            return Ok(());
        }
        self.alone.invocation()?;
        if usize::from(f) >= self.invoked_functions {
            if let (EventKind::Info, Value::Nil, Some(process)) = (kind, &value, named)
                && self.builder.open_input(process).is_none()
                && self.remarks.len() < MAX_REMARK_FUNCTIONS
            {
                self.remark(process, f, time, || window.line(at));
                return Ok(());
            }
            self.invoked_functions = usize::from(f) + 1;
        }
        let process = match named {
            Some(process) => process,
            None => self.unnamed(kind, f, &value, at).map_err(|stop| window.error(stop))?,
        };
        let (written, time) = (time, self.time(time));
        match kind {
            EventKind::Invoke => {
                self.builder.history_mut().clues.lines_break_ties |=
                    written.is_some() && written == self.last_end && self.clock_error == 0
            }
            _ => self.last_end = written,
        }
        if let Some(written) = written.filter(|&it| it < time && self.clock_error > 0) {
            let open = self.builder.open_index(process).map(|it| it as usize);
            self.earlier.push((open.unwrap_or(self.builder.history_mut().len()), open.is_some(), written));
        }
        let mut event = RawEvent { kind, process, time, intended: time, f, key: Value::Nil, value, meta };
        keep_partial(&mut event);
        if usize::from(f) >= self.ranged.len() {
            let new = self.builder.history_mut().functions().iter().skip(self.ranged.len());
            self.ranged.extend(new.map(|name| is_ranged(name)));
        }
        let is_scan = self.ranged[usize::from(f)];
        if let (Key::None, Some([key, old, new])) = (&key, event.value.as_list())
            && !matches!(self.judge.known, Known::Plain { line: None })
            && usual_name(&plain_name(&self.builder.history_mut().functions()[usize::from(f)])) == Some("cas")
        {
            event.value = Value::list([key.clone(), Value::list([old.clone(), new.clone()])]);
        }
        match key {
            // A scan has no key, so its pair is a range or two rows.
            Key::None if is_scan => {}
            Key::Tuple(first) if is_scan => {
                event.value = Value::list([first, std::mem::take(&mut event.value)])
            }
            Key::None if self.judge.split() && event.value.as_pair().is_some() => {
                let (key, value) =
                    event.value.as_pair().map(|(k, v)| (k.clone(), v.clone())).unwrap_or_default();
                event.value = value;
                self.accept_tuple(key, &mut event, || window.line(at))?;
            }
            Key::None => self.look_for_tuple(&mut event, at, window)?,
            Key::Tuple(key) => self.accept_tuple(key, &mut event, || window.line(at))?,
            Key::Named(key) => {
                event.key = key;
                self.judge.known = Known::Plain { line: None };
            }
        }
        if matches!(kind, EventKind::Fail | EventKind::Info) {
            self.read_failure(&mut event);
        }
        let line = window.next_line(at);
        self.builder.push_from(event, line).map_err(|source| ImportError::Event { line, source })?;
        if kind == EventKind::Invoke {
            self.note_origin(origin);
        }
        Ok(())
    }

    /// Takes an error that only says that there is no such key for an answer, and keeps an argument that only an `info` has.
    fn read_failure(&mut self, event: &mut RawEvent) {
        // An argument names several keys or an element, and then the error does not say what was missing.
        let asked = self.builder.open_input(event.process);
        let is_of_one_key = asked.is_some_and(|it| is_unset(it.as_pair().map_or(it, |(_, value)| value)));
        // Some recorders put the reason for a failure where its value belongs.
        let reason = event.value.as_str().filter(|it| {
            (event.kind == EventKind::Fail || !self.is_of_jepsen)
                && !it.is_empty()
                && asked != Some(&event.value)
        });
        let has_argument = asked.is_some_and(|it| !it.is_nil());
        let is_late_argument =
            |f: &str| !has_argument && !matches!(meant(f), Some("read" | "dequeue" | "delete" | "cas"));
        let name = &self.builder.history_mut().functions()[usize::from(event.f)];
        if reason.is_some() && !is_late_argument(name) {
            keep_error(&mut event.meta, Some(&event.value));
            if let Some((_, status)) =
                self.replies.notation.named_error(&event.value).filter(|it| it.1 != "ok")
            {
                event.kind = if status == "info" { EventKind::Info } else { EventKind::Fail };
            }
        }
        let error = event.meta.as_ref().and_then(|meta| meta.error.as_deref()).filter(|_| {
            is_of_one_key
                || is_swap(name)
                || is_ranged(name)
                || matches!(meant(name), Some("cas" | "dequeue"))
        });
        if let Some(answer) = error.and_then(|error| self.replies.of_error(name, error)) {
            (event.kind, event.value) = (EventKind::Ok, answer);
        } else if event.kind == EventKind::Info
            && !event.value.is_nil()
            && self.builder.open_input(event.process).is_some_and(Value::is_nil)
        {
            self.late
                .extend(self.builder.open_index(event.process).map(|index| (index, event.value.clone())));
        }
    }

    /// Notes an `info` without a value and without an invocation, as the clients of old Jepsen tests log for their
    /// setup. [`Sink::finish`] refuses it if its function is ever invoked, because then an invocation is missing.
    #[cold]
    fn remark(&mut self, process: u32, f: u16, time: Option<u64>, line: impl Fn() -> u64) {
        let history = self.builder.history_mut();
        let name = history.functions()[usize::from(f)].to_string();
        history.remove_last_function();
        self.ranged.truncate(history.functions().len());
        self.note(&format!("process {process}"), time, &name, &Value::Nil);
        if self.remarks.iter().all(|(known, ..)| *known != name) {
            self.remarks.push((name, process, line()));
        }
    }

    /// Records the origin of the operation that was just invoked.
    fn note_origin(&mut self, origin: Origin) {
        let history = self.builder.history_mut();
        let index = history.len() as u32 - 1;
        if origin.initial && index == 0 {
            history.initial_operation = Some(0);
        }
        self.sessions.extend(origin.session.map(|session| (index, session)));
    }

    fn process(&mut self, process: Option<u32>, at: usize) -> Result<Option<u32>, Stop> {
        let given = if process.is_some() { Given::Always } else { Given::Never };
        if self.processes == Given::Unknown {
            self.processes = given;
            self.numbered = process.is_some() && self.names.is_empty();
        }
        if self.processes != given {
            let what = if process.is_some() {
                "no process, as in earlier operations"
            } else {
                "a process, as in earlier operations"
            };
            return Stop::bad(at, format!("an operation with {what}"));
        }
        Ok(process)
    }

    /// The process of an event that names none: a free one, or that of the open operation which it completes.
    fn unnamed(&mut self, kind: EventKind, f: u16, value: &Value, at: usize) -> Result<u32, Stop> {
        if kind == EventKind::Invoke {
            let process = self.free.pop().map_or(self.open.len() as u32, |Reverse(lowest)| lowest);
            self.open.push(Unnamed { process, f, input: value.clone() });
            return Ok(process);
        }
        let same: Vec<usize> = (0..self.open.len()).filter(|&i| self.open[i].f == f).collect();
        let fits = |asked: &Value| asked == value || answers(asked, value);
        let exactly: Vec<usize> = same.iter().copied().filter(|&i| fits(&self.open[i].input)).collect();
        match (&same[..], &exactly[..]) {
            ([one], _) | (_, [one]) => {
                let process = self.open.swap_remove(*one).process;
                self.free.push(Reverse(process));
                Ok(process)
            }
            // Nothing matches; the history builder reports the error.
            ([], _) => Ok(self.open.first().map_or(0, |open| open.process)),
            _ => Stop::bad(at, "a process: this completion matches several pending operations"),
        }
    }

    /// Histories without times keep their order as nanoseconds; an event without a time among others with one
    /// happens at the time of the event before.
    fn time(&mut self, time: Option<u64>) -> u64 {
        if self.times == Given::Unknown {
            self.times = if time.is_some() { Given::Always } else { Given::Never };
        }
        match (self.times, time) {
            (Given::Always, Some(time)) if time < self.last && self.clock_error > 0 => {}
            (Given::Always, Some(time)) if time < self.last && is_race(time, self.last) => self.raced += 1,
            (Given::Always, Some(time)) if time < self.last => self.went_back += 1,
            (Given::Always, Some(time)) => self.last = time,
            (Given::Always, None) => self.untimed += 1,
            (_, None) => self.last += 1,
            (_, Some(_)) => {
                self.last += 1;
                self.untimed += 1;
            }
        }
        self.last
    }

    /// A tuple by its tag, or by position once values are known to be tuples.
    fn accept_tuple(
        &mut self,
        key: Value,
        event: &mut RawEvent,
        line: impl Fn() -> u64,
    ) -> Result<(), ImportError> {
        match self.judge.known {
            Known::Tuples { .. } => event.key = key,
            Known::Unknown { pair } => {
                self.judge.known = Known::Tuples { line: Some(pair.unwrap_or_else(&line)) };
                if pair.is_some() {
                    self.split_before(line())?;
                }
                event.key = key;
            }
            Known::Plain { line: None } => event.value = Value::list([key, std::mem::take(&mut event.value)]),
            Known::Plain { line: Some(plain) } => {
                let what = format!("this value is a tagged tuple, but that on line {plain} is plain");
                return Err(ImportError::Ambiguous { line: line(), what });
            }
        }
        Ok(())
    }

    /// A value that was read as it stands.
    fn look_for_tuple(
        &mut self,
        event: &mut RawEvent,
        at: usize,
        window: &Window<'_>,
    ) -> Result<(), ImportError> {
        let line = || window.line(at);
        if event.kind != EventKind::Invoke {
            // Only an answer is read; what a failure repeats does not matter.
            return if event.kind == EventKind::Ok { self.plain_answer(&event.value, line) } else { Ok(()) };
        }
        if matches!(self.judge.known, Known::Plain { line: None }) {
            return Ok(());
        }
        let f = &self.builder.history_mut().functions()[event.f as usize];
        if self.judge.weigh(f, &event.value, line)? {
            self.split_before(line())?;
            let pair = event.value.as_pair().map(|(k, v)| (k.clone(), v.clone()));
            (event.key, event.value) = pair.unwrap_or_default();
        }
        Ok(())
    }

    /// An answer that is no tuple. Answers to tuples are tuples, so where they were only inferred the inference
    /// was wrong, and is undone.
    fn plain_answer(&mut self, answer: &Value, line: impl Fn() -> u64) -> Result<(), ImportError> {
        match self.judge.known {
            Known::Tuples { line: None } => Err(ImportError::Syntax {
                line: line(),
                column: 1,
                expected: "a [key value] tuple as value".to_owned(),
                found: crate::import::window::excerpt(answer.to_string().as_bytes()),
            }),
            Known::Tuples { line: Some(first) } => {
                self.builder.history_mut().join_tuples();
                self.judge.known = Known::Plain { line: None };
                self.warnings.push(format!(
                    "line {first} looks like a [key value] tuple, but the result on line {} does not: \
                     values are read as plain values",
                    line()
                ));
                Ok(())
            }
            Known::Unknown { .. } | Known::Plain { .. } => Ok(()),
        }
    }

    /// Values that came before it was clear that they are tuples.
    fn split_before(&mut self, line: u64) -> Result<(), ImportError> {
        self.builder.history_mut().split_tuples().map_err(|index| ImportError::Ambiguous {
            line,
            what: format!("this value is a [key value] tuple, but not every value of operation {index} is"),
        })
    }

    /// The history. `nil_reads_may_be_unknown` as the format has it.
    pub fn finish(mut self, nil_reads_may_be_unknown: bool) -> Result<Finished, ImportError> {
        for (f, process, line) in std::mem::take(&mut self.remarks) {
            let history = self.builder.history_mut();
            if history.is_empty() || history.function(&f).is_some() {
                let source = BadEvent::NotInvoked { process, f, kind: EventKind::Info };
                return Err(ImportError::Event { line, source });
            }
            self.warnings
                .push(format!("line {line}: `{f}` is never invoked, so its `info` events are read as notes"));
        }
        self.judge.finish()?;
        self.words.check(self.builder.history_mut())?;
        self.warnings.extend(std::mem::take(&mut self.words).warning());
        self.warnings.extend((self.calls.unclear > 0).then(|| {
            format!(
                "{} returns do not tell of a success: whether their calls took effect counts as unknown",
                self.calls.unclear
            )
        }));
        let mut warn = |n: u64, what: &str| {
            if n > 0 {
                self.warnings.push(format!("{n} {what}"));
            }
        };
        warn(self.inexact, "numbers that are neither 64-bit integers nor floats are kept as text");
        warn(
            self.raced,
            "events have a time slightly before that of the previous event: the order of lines is kept",
        );
        warn(
            self.went_back,
            "events have an earlier time than one before them: the order of lines is used as the order of \
             events",
        );
        match self.times {
            Given::Never => {
                self.warnings.push(
                    "operations have no times: events are taken in file order, one nanosecond apart".into(),
                );
                if self.clock_error > 0 {
                    return Err(ImportError::Option("--clock-error needs operations with times".to_owned()));
                }
            }
            _ => warn(self.untimed, "events have no time: the time of the previous event is used"),
        }
        let mut history = self.builder.finish().expect("events in the order given were checked as they came");
        history.clues.has_inexact = self.inexact > 0;
        history.told = Told { has_events: true, ..self.replies.finish(&history)? };
        history.nil_reads_may_be_unknown =
            nil_reads_may_be_unknown && !history.told.read_finds_none && !self.is_nil_seen;
        let alone = self.alone.finish(&mut history);
        self.warnings.extend(alone.map(str::to_owned));
        if alone.is_none() {
            // Jepsen's threads stamp their events a moment before they append them, so now and then two swap places.
            let usual_races = if self.is_of_jepsen { history.len() as u64 / 10 } else { 0 };
            history.clues.times_decrease = self.went_back > 0 || self.raced > usual_races;
            history.clues.has_ties = !self.sessions.is_empty() && self.clock_error == 0;
            history.clues.is_untimed = self.times == Given::Never;

            history.clues.has_assigned_processes = self.calls.lacks_clients || self.processes == Given::Never;
        }
        for (index, session) in self.sessions {
            history.set_process(index as usize, session);
        }
        // It comes before all others in every order only if it does so in time.
        if history.initial_operation.is_some() && history.op(0).completed != 1 {
            history.initial_operation = None;
        }
        fill_in(&mut history, self.late, self.is_of_jepsen)?;
        if self.clock_error > 0 {
            for &(index, is_end, time) in &self.earlier {
                let before = history.op(index).start;
                if is_end && time < before {
                    let line = history.line_of(index, true).map_or(0, u64::from);
                    return Err(ImportError::Event {
                        line,
                        source: BadEvent::TimeBackwards { time, before },
                    });
                }
                history.set_time(index, is_end, time);
            }
            if !self.earlier.is_empty()
                && let Err((index, open)) = history.has_ties_in_a_process()
            {
                return Err(ImportError::Unclear(format!(
                    "by their times, operations {open} and {index} of one process overlap; give each thread its own `process`"
                )));
            }
            history.widen(self.clock_error);
        }
        Ok(Finished {
            history,
            warnings: self.warnings,
            unknown: self.unknown.into_vec(),
            functions: self.functions,
            may_have_text: true,
        })
    }
}

/// An open operation of a history that names no processes.
#[derive(Debug)]
struct Unnamed {
    process: u32,
    f: u16,
    input: Value,
}

/// Whether a transaction may be the answer to another: the same reads and writes, with values for what was read.
fn answers(asked: &Value, answer: &Value) -> bool {
    let (Some(asked), Some(answer)) = (asked.as_list(), answer.as_list()) else { return false };
    let same = |(asked, answer): (&Value, &Value)| match (asked.as_list(), answer.as_list()) {
        (Some([f, key, value]), Some([g, other, _])) if value.is_nil() => f == g && key == other,
        _ => asked == answer,
    };
    is_transaction(&Value::list(asked.to_vec()))
        && asked.len() == answer.len()
        && asked.iter().zip(answer).all(same)
}

/// Whether a time before the last one is that of a thread which stamped its event a moment before it could
/// append it, as older versions of Jepsen do. Anything more is another clock.
fn is_race(time: u64, last: u64) -> bool {
    const LONGEST_NANOS: u64 = 10_000_000;
    let by = last - time;
    by <= LONGEST_NANOS && by <= last / 100
}

/// The kind of an event with this error, and the error to keep, after what the user has said about it.
pub(crate) fn with_error(
    kind: EventKind,
    error: &Value,
    notation: &Notation,
) -> (EventKind, Option<Box<Meta>>) {
    match notation.named_error(error).filter(|_| kind != EventKind::Invoke) {
        Some((_, "ok" | crate::notation::FOUND)) => (EventKind::Ok, None),
        Some((code, status)) => (EventKind::of(status).unwrap_or(EventKind::Fail), error_meta(code)),
        None => (kind, error_meta(error)),
    }
}

/// The text of an operation's `error`.
pub(crate) fn error_meta(error: &Value) -> Option<Box<Meta>> {
    let text = match error {
        Value::Nil => return None,
        Value::Str(text) => Cow::Borrowed(text.as_str()),
        other => Cow::Owned(other.to_string()),
    };
    Some(Box::new(Meta { error: Some(text.into_owned()), ..Meta::default() }))
}
