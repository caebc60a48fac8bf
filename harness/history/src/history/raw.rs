//! The builder's inner entrance: functions by number, nothing allocated per event, whole operations at once.
//!
//! For readers that handle millions of events a second, and for sources that know intervals and no order of
//! events. Everyone else uses [`Builder::push`].

use rustc_hash::FxHashMap;

use super::ends::Ends;
use super::ticks::Ticks;
use super::{BadEvent, Builder, History, NEVER, Op, Outcome};
use crate::names::is_ranged;
use crate::{EventKind, Meta, ProcessId, Value};

/// An event whose function is a number that [`Builder::function_id`] gave.
#[derive(Clone, Debug)]
pub struct RawEvent {
    /// Invocation, or which completion.
    pub kind: EventKind,
    /// Who acts.
    pub process: ProcessId,
    /// Nanoseconds since the run began.
    pub time: u64,
    /// Invocations: when the operation was due. Else equal to `time`.
    pub intended: u64,
    /// The function's number.
    pub f: u16,
    /// The object acted on, or nil.
    pub key: Value,
    /// Argument or answer.
    pub value: Value,
    /// What the client noted.
    pub meta: Option<Box<Meta>>,
}

/// A whole operation, for sources that know its interval.
#[derive(Clone, Debug)]
pub struct RawOperation {
    /// Who acts.
    pub process: ProcessId,
    /// The function's number.
    pub f: u16,
    /// The object acted on, or nil.
    pub key: Value,
    /// The argument.
    pub input: Value,
    /// The answer of an `ok`, else nil.
    pub output: Value,
    /// How it ended.
    pub outcome: Outcome,
    /// Nanoseconds at invocation.
    pub start: u64,
    /// Nanoseconds at completion; [`u64::MAX`] if it never came.
    pub end: u64,
    /// What the client noted.
    pub meta: Option<Box<Meta>>,
}

/// Which operation each process has open. Process numbers are small and dense nearly always.
#[derive(Debug, Default)]
pub(super) struct Open {
    low: Vec<u32>,
    high: FxHashMap<ProcessId, u32>,
}

const NONE: u32 = u32::MAX;
const LOW: u32 = 1 << 20;

impl Open {
    #[inline]
    pub(super) fn get(&self, process: ProcessId) -> Option<u32> {
        if process < LOW {
            self.low.get(process as usize).copied().filter(|&i| i != NONE)
        } else {
            self.high.get(&process).copied()
        }
    }

    #[inline]
    fn insert(&mut self, process: ProcessId, index: u32) {
        let at = process as usize;
        if process >= LOW {
            self.high.insert(process, index);
            return;
        }
        if at >= self.low.len() {
            self.low.resize(at + 1, NONE);
        }
        self.low[at] = index;
    }

    #[inline]
    fn remove(&mut self, process: ProcessId) -> Option<u32> {
        if process >= LOW {
            return self.high.remove(&process);
        }
        let slot = self.low.get_mut(process as usize)?;
        Some(std::mem::replace(slot, NONE)).filter(|&i| i != NONE)
    }
}

impl Builder {
    /// The number of a function's name, for [`RawEvent::f`].
    pub fn function_id(&mut self, name: &str) -> u16 {
        self.history.function_id(name)
    }

    /// Adds an event at once, in the order given, whatever the builder's order is.
    pub fn push_raw(&mut self, event: RawEvent) -> Result<(), BadEvent> {
        if self.order == super::Order::AsGiven && event.time < self.last {
            return Err(BadEvent::TimeBackwards { time: event.time, before: self.last });
        }
        self.last = event.time;
        if self.rank >= NEVER - 1 {
            return Err(BadEvent::TooMany);
        }
        let rank = self.rank;
        match event.kind {
            EventKind::Invoke => self.invoke(event, rank)?,
            EventKind::Ok | EventKind::Fail | EventKind::Info => self.complete(event, rank)?,
        }
        self.rank += 1;
        Ok(())
    }

    /// [`Builder::push_raw`] for an event that stands on this line of a file.
    pub(crate) fn push_from(&mut self, event: RawEvent, line: u64) -> Result<(), BadEvent> {
        let completed = self.open.get(event.process).map(|index| index as usize);
        self.push_raw(event)?;
        self.history.set_line(completed.unwrap_or(self.history.len() - 1), completed.is_some(), line);
        Ok(())
    }

    /// The number of the operation that a process has open.
    pub(crate) fn open_index(&self, process: ProcessId) -> Option<u32> {
        self.open.get(process)
    }

    /// The argument of the operation that a process has open.
    pub fn open_input(&self, process: ProcessId) -> Option<&Value> {
        self.open.get(process).map(|index| &self.history.input[index as usize])
    }

    fn invoke(&mut self, event: RawEvent, rank: u32) -> Result<(), BadEvent> {
        let index = self.history.len() as u32;
        if let Some(open) = self.open.get(event.process) {
            let open = self.history.op(open as usize).f.to_owned();
            let f = self.history.functions[event.f as usize].to_string();
            return Err(BadEvent::StillOpen { process: event.process, f, open });
        }
        self.open.insert(event.process, index);
        let intended = event.intended;
        self.history.append(RawOperation {
            process: event.process,
            f: event.f,
            key: event.key,
            input: event.value,
            output: Value::Nil,
            outcome: Outcome::Info,
            start: event.time,
            end: u64::MAX,
            meta: event.meta,
        });
        let h = &mut self.history;
        h.invoked[index as usize] = rank;
        if intended != event.time && h.intended.is_empty() {
            h.intended.extend_from_slice(&h.start[..index as usize]);
        }
        if intended != event.time || !h.intended.is_empty() {
            h.intended.push(intended);
        }
        Ok(())
    }

    fn complete(&mut self, event: RawEvent, rank: u32) -> Result<(), BadEvent> {
        let h = &mut self.history;
        let Some(index) = self.open.remove(event.process) else {
            let f = h.functions[event.f as usize].to_string();
            return Err(BadEvent::NotInvoked { process: event.process, f, kind: event.kind });
        };
        let i = index as usize;
        if h.f[i] != event.f {
            let open = h.functions[h.f[i] as usize].to_string();
            let f = h.functions[event.f as usize].to_string();
            return Err(BadEvent::OtherFunction { process: event.process, f, open });
        }
        let asked = h.key.get(i).unwrap_or(&Value::Nil);
        if event.kind == EventKind::Ok && !event.key.is_nil() && event.key != *asked {
            let f = h.functions[event.f as usize].to_string();
            return Err(BadEvent::OtherKey {
                process: event.process,
                f,
                key: event.key,
                asked: asked.clone(),
            });
        }
        h.end[i] = event.time;
        match event.kind {
            EventKind::Ok => {
                h.outcome[i] = Outcome::Ok;
                h.output[i] = event.value;
                h.completed[i] = rank;
            }
            EventKind::Fail => {
                h.outcome[i] = Outcome::Fail;
                h.completed[i] = rank;
            }
            EventKind::Info | EventKind::Invoke => {}
        }
        if let Some(meta) = event.meta {
            h.meta.insert(index, meta);
        }
        Ok(())
    }
}

impl History {
    /// The number of a function's name, which is added if it is new.
    pub(crate) fn function_id(&mut self, name: &str) -> u16 {
        self.function(name).unwrap_or_else(|| self.add_function(name.into()))
    }

    pub(crate) fn set_process(&mut self, index: usize, process: ProcessId) {
        self.process[index] = process;
    }

    /// Replaces the answers for which `new` gives another value.
    pub(crate) fn change_outputs(&mut self, mut new: impl FnMut(&Value) -> Option<Value>) {
        for output in &mut self.output {
            if let Some(value) = new(output) {
                *output = value;
            }
        }
    }

    pub(crate) fn change_error(&mut self, index: u32, new: impl Fn(&str) -> String) {
        if let Some(error) = self.meta.get_mut(&index).and_then(|meta| meta.error.as_mut()) {
            *error = new(error);
        }
    }

    pub(crate) fn set_error(&mut self, index: usize, error: &str) {
        self.meta.entry(index as u32).or_default().error = Some(error.to_owned());
    }

    /// Marks an operation whose answer had a number that may be its revision, so that no check of revisions passes without it.
    pub(crate) fn note_unread_revision(&mut self, index: usize) {
        let meta = self.meta.entry(index as u32).or_default();
        if meta.revision.is_none() {
            meta.more.insert("revision".to_owned(), "in the answer".into());
        }
    }

    pub(crate) fn set_key(&mut self, index: usize, key: Value) {
        if !key.is_nil() || self.is_keyed() {
            self.key.resize(self.len(), Value::Nil);
            self.key[index] = key;
        }
    }

    pub(crate) fn set_input(&mut self, index: usize, input: Value) {
        self.input[index] = input;
    }

    pub(crate) fn set_function(&mut self, index: usize, name: &str) {
        self.f[index] = self.function_id(name);
    }

    pub(crate) fn set_output(&mut self, index: usize, output: Value) {
        self.output[index] = output;
    }

    /// Takes an operation that was completed for one that failed.
    pub(crate) fn set_failed(&mut self, index: usize) {
        (self.outcome[index], self.output[index]) = (Outcome::Fail, Value::Nil);
    }

    /// Takes operations that were completed for ones whose outcome is unknown.
    pub(crate) fn set_unanswered(&mut self, indices: &[usize]) {
        let mut freed = Vec::with_capacity(indices.len());
        for &index in indices {
            freed.push(std::mem::replace(&mut self.completed[index], NEVER));
            (self.outcome[index], self.output[index]) = (Outcome::Info, Value::Nil);
        }
        freed.sort_unstable();
        // Checkers index by rank, so ranks have no gaps.
        let ranks = self.invoked.iter_mut().chain(&mut self.completed);
        for rank in ranks.take_while(|_| !freed.is_empty()).filter(|rank| **rank != NEVER) {
            *rank -= freed.partition_point(|gap| gap < rank) as u32;
        }
    }

    /// Gives an operation that has failed an answer.
    pub(crate) fn set_answered(&mut self, index: usize, output: Value) {
        (self.outcome[index], self.output[index]) = (Outcome::Ok, output);
    }

    /// Takes an operation for a read that found `value`.
    pub(crate) fn set_read(&mut self, index: usize, value: Value) {
        self.f[index] = self.function_id("read");
        (self.input[index], self.output[index]) = (Value::Nil, value);
    }

    /// Gives a function another name, which other operations may have already.
    pub fn rename_function(&mut self, from: &str, to: &str) {
        let Some(old) = self.function(from) else { return };
        match self.function(to) {
            None => self.functions[usize::from(old)] = to.into(),
            Some(new) => self.f.iter_mut().filter(|f| **f == old).for_each(|f| *f = new),
        }
    }

    /// Renames all functions at once, so that two can swap their names.
    pub(crate) fn rename_functions(&mut self, mut new: impl FnMut(&str) -> String) {
        let old = std::mem::take(&mut self.functions);
        let ids: Vec<u16> = old.iter().map(|name| self.function_id(&new(name))).collect();
        self.f.iter_mut().for_each(|f| *f = ids[usize::from(*f)]);
    }

    /// Removes the function that was added last. No operation may have it.
    pub(crate) fn remove_last_function(&mut self) {
        self.functions.pop();
    }

    /// Replaces the arguments and answers of one function for which `new` gives another value.
    pub(crate) fn change_values(&mut self, f: u16, mut new: impl FnMut(&Value) -> Option<Value>) {
        for i in (0..self.f.len()).filter(|&i| self.f[i] == f) {
            for value in [&mut self.input[i], &mut self.output[i]] {
                if let Some(changed) = new(value) {
                    *value = changed;
                }
            }
        }
    }

    /// Sets the argument of an operation, and its answer if it is `ok`, to one value.
    pub(crate) fn set_values(&mut self, index: u32, value: Value) {
        let i = index as usize;
        if self.outcome[i] == Outcome::Ok {
            self.output[i] = value.clone();
        }
        self.input[i] = value;
    }

    /// Sets the ranks of every operation, which stand for its times too. `initial`, if it is there, has to be
    /// operation 0 and completed before all others.
    pub(crate) fn set_ranks(&mut self, ranks: impl Fn(u32) -> (u32, u32), initial: Option<u32>) {
        for i in 0..self.len() {
            let (invoked, completed) = ranks(i as u32);
            self.invoked[i] = invoked;
            self.completed[i] = completed;
            self.start[i] = u64::from(invoked);
            self.end[i] = if completed == NEVER { u64::MAX } else { u64::from(completed) };
        }
        self.initial_operation = initial;
    }

    /// Makes room in the columns that every operation has.
    pub(crate) fn reserve(&mut self, operations: usize) {
        self.process.reserve(operations);
        self.f.reserve(operations);
        self.outcome.reserve(operations);
        self.lines.reserve(operations);
        [&mut self.input, &mut self.output].into_iter().for_each(|column| column.reserve(operations));
        [&mut self.invoked, &mut self.completed].into_iter().for_each(|column| column.reserve(operations));
        [&mut self.start, &mut self.end].into_iter().for_each(|column| column.reserve(operations));
    }

    /// Adds a row to every column. Ranks are left for the caller to set.
    #[inline(always)]
    pub(crate) fn append(&mut self, op: RawOperation) {
        if !op.key.is_nil() && self.key.is_empty() {
            self.key = vec![Value::Nil; self.process.len()];
        }
        if !op.key.is_nil() || !self.key.is_empty() {
            self.key.push(op.key);
        }
        if let Some(meta) = op.meta {
            self.meta.insert(self.process.len() as u32, meta);
        }
        self.process.push(op.process);
        self.f.push(op.f);
        self.outcome.push(op.outcome);
        self.input.push(op.input);
        self.output.push(op.output);
        self.invoked.push(0);
        self.completed.push(NEVER);
        self.start.push(op.start);
        self.end.push(op.end);
    }

    /// Widens every interval by `error` nanoseconds on both sides and orders operations and events anew by
    /// time: for recordings of several machines whose clocks were at most this far apart.
    pub(crate) fn widen(&mut self, error: u64) {
        for (start, end) in self.start.iter_mut().zip(&mut self.end).filter(|_| error > 0) {
            *start = start.saturating_sub(error);
            *end = end.saturating_add(error);
        }
        self.order_by_time();
    }

    /// Numbers operations by start, and ranks invocations and completions by time; where times are equal,
    /// invocations come first, so that operations that touch overlap. The intervals of one process may overlap.
    pub(crate) fn order_by_time(&mut self) {
        if !self.start.is_sorted() {
            self.permute(&self.by_start());
        }
        let ends = || {
            self.end
                .iter()
                .zip(&self.outcome)
                .map(|(end, outcome)| (*outcome != Outcome::Info).then_some(*end))
        };
        // The last start shows at once if times are far apart.
        let times = self.start.iter().copied().rev().chain(ends().flatten());
        if let Some(ticks) = self.start.first().and_then(|&first| Ticks::of(first, self.len() / 4, times)) {
            self.invoked.iter_mut().zip(&self.start).for_each(|(rank, start)| *rank = ticks.rank(*start));
            self.completed
                .iter_mut()
                .zip(ends())
                .for_each(|(rank, end)| *rank = end.map_or(NEVER, |end| ticks.rank(end)));
            return;
        }
        let (mut open, mut rank) = (Ends::default(), 0);
        for i in 0..=self.len() {
            while let Some(done) = open.pop_before(self.start.get(i).copied()) {
                self.completed[done as usize] = rank;
                rank += 1;
            }
            let Some(invoked) = self.invoked.get_mut(i) else { break };
            *invoked = rank;
            rank += 1;
            self.completed[i] = NEVER;
            if self.outcome[i] != Outcome::Info {
                open.push(self.end[i], i as u32);
            }
        }
    }

    /// Whether an operation begins exactly when the last one of its process ends. Fails with the first that begins earlier, and that
    /// last one. An `info` keeps no process busy.
    pub(crate) fn has_ties_in_a_process(&self) -> Result<bool, (usize, usize)> {
        let order = (!self.start.is_sorted()).then(|| self.by_start());
        let (mut last, mut has_ties) = (Open::default(), false);
        for i in (0..self.len()).map(|at| order.as_ref().map_or(at, |order| order[at] as usize)) {
            let before = last.get(self.process[i]).map(|before| before as usize);
            last.insert(self.process[i], i as u32);
            match before.filter(|&it| self.end[it] >= self.start[i] && self.outcome[it] != Outcome::Info) {
                Some(open) if self.end[open] > self.start[i] => return Err((i, open)),
                touched => has_ties |= touched.is_some(),
            }
        }
        Ok(has_ties)
    }

    /// Sets the time of an invocation or a completion, which is never before its invocation. Ranks stay.
    pub(crate) fn set_time(&mut self, index: usize, is_end: bool, time: u64) {
        match is_end {
            true => self.end[index] = time.max(self.start[index]),
            false => self.start[index] = time,
        }
    }

    /// The indexes of all operations, in the order of their starts.
    pub(crate) fn by_start(&self) -> Vec<u32> {
        let mut order: Vec<u32> = (0..self.len() as u32).collect();
        order.sort_by_key(|&i| self.start[i as usize]);
        order
    }

    pub(crate) fn function_ids(&self) -> &[u16] {
        &self.f
    }

    pub(crate) fn has_errors(&self) -> bool {
        self.meta.values().any(|meta| meta.error.is_some())
    }

    /// The operations of the functions that are `wanted`. This is quicker than a filter on all of them.
    pub(crate) fn ops_of(&self, wanted: impl Fn(u16) -> bool) -> impl Iterator<Item = Op<'_>> + Clone {
        let wanted: Vec<bool> = (0..self.functions.len() as u16).map(wanted).collect();
        let all = if wanted.contains(&true) { &self.f[..] } else { &[] };
        all.iter().enumerate().filter(move |(_, f)| wanted[usize::from(**f)]).map(|(i, _)| self.op(i))
    }

    /// Whether an operation of a function that is `wanted` has an answer other than its argument.
    pub(crate) fn has_own_answers(&self, wanted: &[bool]) -> bool {
        const CHUNK: usize = 256;
        (0..self.len()).step_by(CHUNK).any(|from| {
            // Functions alternate at random, so they are picked without a branch, which the processor could not predict.
            let (mut picked, mut count) = ([0; CHUNK], 0);
            for i in from..self.len().min(from + CHUNK) {
                picked[count] = i;
                count += usize::from(wanted[usize::from(self.f[i])] & (self.outcome[i] == Outcome::Ok));
            }
            picked[..count].iter().any(|&i| self.input[i] != self.output[i])
        })
    }

    /// Whether a key, argument or answer has a text or a float that is `wanted`, at any depth.
    pub(crate) fn has_text(&self, wanted: impl Fn(&str) -> bool) -> bool {
        fn has(values: &[Value], wanted: &impl Fn(&str) -> bool) -> bool {
            values.iter().any(|value| match value {
                Value::Nil | Value::Bool(_) | Value::Int(_) => false,
                Value::Str(_) => value.as_str().is_some_and(wanted),
                Value::List(items) => has(items, wanted),
                Value::Map(pairs) => pairs.iter().any(|(_, value)| has(std::slice::from_ref(value), wanted)),
            })
        }
        [&self.key, &self.input, &self.output].into_iter().any(|values| has(values, &wanted))
    }

    pub(super) fn permute(&mut self, order: &[u32]) {
        fn take<T: Default>(column: &mut Vec<T>, order: &[u32]) {
            if !column.is_empty() {
                *column = order.iter().map(|&i| std::mem::take(&mut column[i as usize])).collect();
            }
        }
        take(&mut self.process, order);
        take(&mut self.f, order);
        take(&mut self.key, order);
        take(&mut self.input, order);
        take(&mut self.output, order);
        take(&mut self.start, order);
        take(&mut self.end, order);
        take(&mut self.intended, order);
        take(&mut self.lines, order);
        self.outcome = order.iter().map(|&i| self.outcome[i as usize]).collect();
        let mut meta = std::mem::take(&mut self.meta);
        for (new, old) in order.iter().enumerate() {
            if let Some(m) = meta.remove(old) {
                self.meta.insert(new as u32, m);
            }
        }
    }

    /// Splits every argument and answer that is a `[key value]` tuple into key and value. Gives the first
    /// operation that has an argument, or an answer, of another form; the history is then unusable.
    pub(crate) fn split_tuples(&mut self) -> Result<(), usize> {
        self.key.resize(self.len(), Value::Nil);
        for i in 0..self.len() {
            if is_ranged(self.op(i).f) {
                continue;
            }
            let (key, input) = self.input[i].as_pair().ok_or(i)?;
            (self.key[i], self.input[i]) = (key.clone(), input.clone());
            if self.outcome[i] == Outcome::Ok {
                let (_, output) = self.output[i].as_pair().ok_or(i)?;
                self.output[i] = output.clone();
            }
        }
        Ok(())
    }

    /// Undoes [`History::split_tuples`].
    pub(crate) fn join_tuples(&mut self) {
        for (i, key) in std::mem::take(&mut self.key).into_iter().enumerate() {
            if is_ranged(self.op(i).f) {
                continue;
            }
            let input = std::mem::take(&mut self.input[i]);
            self.input[i] = Value::list([key.clone(), input]);
            if self.outcome[i] == Outcome::Ok {
                let output = std::mem::take(&mut self.output[i]);
                self.output[i] = Value::list([key, output]);
            }
        }
    }
}
