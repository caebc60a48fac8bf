//! Chooses how to judge a history that has been read, and judges it.
//!
//! Flags decide. Without them, a run of squall's is judged as its header says. Any other history is judged in every way
//! that fits its operations, and gets a verdict only if those do not contradict each other.

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use squall_campaign::Registry;
use squall_checkers::internal::{hardest_advice, is_of_rows};
use squall_checkers::workload::Refusal;
use squall_checkers::{Budget, Valid, Verdict, consistency};
use squall_history::import::{Format, Held};
use squall_history::internal::{is_update, without_answers};
use squall_history::{History, plain_name, usual_name};

use super::answers::{self, Meaning, Origins};
use super::checker::By;
use super::command::{initial, with_flags};
use super::infer::{self, Reading};
use super::{doubts, folder, functions, hints, workload};
use crate::args::{CheckArgs, KeyedArg};
use crate::timer::Timer;

/// How long a check may take before the user is told why.
const PATIENCE: Duration = Duration::from_secs(3);

/// The default time and memory of a search that only judges further answers. More states would take over a second to free.
const FURTHER_LIMITS: (Duration, u64) = (Duration::from_secs(8), 400_000_000);

/// How many names of functions an error lists.
const NAMES_SHOWN: usize = 12;

/// A history's surroundings.
#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub path: &'a Path,
    pub format: Format,
    pub args: &'a CheckArgs,
    pub budget: &'a Budget,
    /// What `--answers` says.
    pub meanings: &'a [Meaning],
    /// The functions that `--ignore-answers` names.
    pub ignored: &'a [String],
    /// Whether `--literal` rules out other readings of a violation.
    pub is_literal: bool,
}

/// Whether two names are those of one function of the models.
fn is_same_function(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(plain_name);
    usual_name(&one).unwrap_or(&one) == usual_name(&other).unwrap_or(&other)
}

impl Case<'_> {
    /// Whether the user has said that what this function of a model answers means nothing.
    pub fn ignores(self, f: &str) -> bool {
        self.meanings.contains(&Meaning::Nothing) || self.ignored.iter().any(|it| is_same_function(it, f))
    }

    /// The checker and its verdict. `by` is what the flags select. An error says why there is no verdict.
    pub fn judge(
        self,
        by: Option<&By>,
        held: Held,
        warnings: &mut Vec<String>,
    ) -> Result<(By, Verdict), String> {
        if self.args.keyed == KeyedArg::Yes && !matches!(&held, Held::General(history) if history.is_keyed())
        {
            return Err("--keyed yes: values in this format are never [key value] tuples; give each operation a field \
                        `key`, or omit the flag"
                .to_owned());
        }
        if matches!(by, Some(By::Any(_, initial)) if !initial.is_nil()) && has_only_lists(&held) {
            return Err("--initial: lists start empty; omit the flag".to_owned());
        }
        let mut history = match held {
            Held::General(history) => history,
            Held::Columns(_) if self.meanings.iter().any(|it| *it != Meaning::Nothing) => {
                return Err("--answers: the writes of transactions have no answers; omit the flag".to_owned());
            }
            Held::Columns(columns) => {
                let model = if columns.has_lists() { "list-append" } else { "rw-register" };
                let is_inferred = by.is_none();
                let by = by.cloned().map_or_else(|| self.inferred(Reading::Model(model), warnings), Ok)?;
                let verdict = match self.args.version_order {
                    None => by.judge_held(Held::Columns(columns), self.format, self.budget),
                    Some(order) => by.judge_in_order(order, &columns.history(), self.format, self.budget),
                };
                warnings
                    .extend(hints::weak_default(&by).filter(|_| is_inferred && verdict.valid == Valid::Yes));
                return if verdict.misfit {
                    Err(verdict.reason.unwrap_or_default())
                } else {
                    Ok((by, verdict))
                };
            }
        };
        hints::several_keys(&history).or_else(|| hints::rows_without_values(&history)).map_or(Ok(()), Err)?;
        let origins = Origins::new(&history);
        let is_step = |name: &str| {
            name.starts_with("del")
                && history.ops().flat_map(|op| doubts::steps(&op)).any(|step| is_same_function(name, step.0))
        };
        // Updates have become transactions and reads.
        let is_step = |name: &str| is_step(name) || is_update(name) && history.function("txn").is_some();
        if let Some(f) =
            self.ignored.iter().find(|it| !origins.has(|f| is_same_function(it, f)) && !is_step(it))
        {
            return Err(format!(
                "--ignore-answers {f}: the history has no such function; use the name that a hint gives"
            ));
        }
        let may_be_absent =
            initial(self.args).ok().and_then(|initial| hints::initial_may_be_absent(&history, &initial));
        let is_inferred = by.is_none() && !self.is_literal;
        let loss = self.loss_in_run(&history, by, warnings);
        let (by, verdict) = match self.as_recorded(by, &history, warnings).or_else(|| by.cloned()) {
            Some(by) => {
                warnings.extend(functions::settle(&mut history, by.functions()));
                hints::needs_rows(&history, &by).map_or(Ok(()), Err)?;
                if matches!(by, By::Linear(_))
                    && by.functions().starts_with(functions::REGISTER)
                    && self.begins_with_rows(&history)
                {
                    return Err("--initial: all registers begin with the same value; for a map of rows, pass --model ordered-map".to_owned());
                }
                let verdict = self.run(&by, &history)?;
                (by, verdict)
            }
            None => self.guess(&mut history, warnings)?,
        };
        if is_inferred && verdict.valid == Valid::No && doubts::may_be_queue(&history, &origins) {
            return Err("the history is invalid for a register, but no value is got twice; pass --model register, or for a queue \
                        --model fifo-queue --function put=enqueue --function get=dequeue"
                .to_owned());
        }
        hints::stepless_function(&history, &by).map_or(Ok(()), Err)?;
        if verdict.valid == Valid::No && self.args.initial.is_none() {
            warnings.extend(hints::initial_value(&history, &by));
        }
        if let (Valid::No, Some(why)) = (verdict.valid, may_be_absent) {
            return Err(why);
        }
        if let Some(why) = hints::misplaced_argument(&history, &by, verdict.valid) {
            return Err(why);
        }
        if !doubts::settle(self, &by, (&history, &origins), &verdict)? {
            return Ok((by, doubts::unsettled(&verdict)));
        }
        if verdict.valid == Valid::No && history.run.is_none() && !self.budget.is_stopped() {
            let is_valid = |other: &History| self.run(&by, other).is_ok_and(|it| it.valid == Valid::Yes);
            warnings.extend(
                doubts::with_upper_bounds(&history).filter(is_valid).map(|_| hints::UPPER_BOUNDS.to_owned()),
            );
        }
        warnings.extend(hints::other_functions(&history, &by).filter(|_| verdict.valid == Valid::Unknown));
        if verdict.valid != Valid::Yes {
            return Ok((by, verdict));
        }
        if let Some(loss) = loss {
            return Ok((by, loss));
        }
        hints::lacks_revisions(&history, &by).map_or(Ok(()), Err)?;
        warnings.extend(hints::free_lock(&history, &by));
        hints::unjudged_order(&history).filter(|_| history.run.is_none()).map_or(Ok(()), Err)?;
        warnings.extend(hints::own_older_write(&by, |other| other.judge(&history, self.format, self.budget)));
        if !self.ignored.is_empty() {
            // `put` and `getset` are one function of the model, so the file's names decide.
            let is_ignored = origins.those(|f| self.ignored.iter().any(|it| plain_name(it) == plain_name(f)));
            history = without_answers(&history, |op| is_ignored(op) && answers::is_change(op));
        }
        let verdict = answers::judge(self, &by, (&history, &origins), verdict)?;
        if verdict.valid == Valid::No {
            let is_valid = |other: &History| {
                let passed = self.run(&by, other).ok().filter(|it| it.valid == Valid::Yes);
                passed.is_some_and(|it| {
                    answers::judge(self, &by, (other, &origins), it).is_ok_and(|it| it.valid == Valid::Yes)
                })
            };
            if !doubts::settle_answers(self, &by, (&history, &origins), is_valid)? {
                return Ok((by, doubts::unsettled(&verdict)));
            }
        }
        Ok((by, verdict))
    }

    pub fn run(self, by: &By, history: &History) -> Result<Verdict, String> {
        answers::judge_clears(self, by, history, |history| {
            Ok(self.with_malformed_rows(by, history, self.run_as_it_is(by, history)?))
        })
    }

    /// The weakest models say nothing of scans, but none allows rows that are repeated, too many, out of order or out of range.
    fn with_malformed_rows(self, by: &By, history: &History, verdict: Verdict) -> Verdict {
        const KINDS: [&str; 2] = ["predicate-mismatch", "duplicate-elements"];
        let (By::Any(_, initial) | By::Transactions(_, _, initial)) = by else { return verdict };
        let is_judged = consistency::model(by.consistency()).is_some_and(|model| {
            model.name == "linearizable" || KINDS.iter().all(|kind| consistency::forbids(model, kind))
        });
        let is_open = verdict.valid != Valid::No && !is_judged && doubts::has_scans(history);
        let Some(strict) = By::find(None, Some("read-committed"), initial.clone()).ok().filter(|_| is_open)
        else {
            return verdict;
        };
        let mut anomalies = strict.judge(history, self.format, self.budget).anomalies;
        anomalies.retain(|it| KINDS.contains(&&*it.kind));
        if anomalies.is_empty() { verdict } else { Verdict::from_anomalies(&verdict.check, anomalies) }
    }

    /// Runs a search that only judges further answers. It may take hours, so it has limits even if the user has set none.
    pub fn bounded(self, search: impl FnOnce(&Budget) -> Verdict) -> Verdict {
        let mut budget = if self.args.time_limit.is_some() { self.budget.clone() } else { Budget::default() };
        budget.threads = self.budget.threads;
        budget.memory_bytes =
            self.budget.memory_bytes.min(self.args.memory_limit.unwrap_or(FURTHER_LIMITS.1));
        let _timer = Timer::start(&budget, self.args.time_limit.is_none().then_some(FURTHER_LIMITS.0));
        let verdict = search(&budget);
        let more = if verdict.misfit { "" } else { "; --time-limit and --memory-limit can allow more" };
        Verdict { reason: verdict.reason.map(|why| why + more), ..verdict }
    }

    /// A history that does not fit the checker gets no verdict.
    fn run_as_it_is(self, by: &By, history: &History) -> Result<Verdict, String> {
        let verdict = match self.args.version_order {
            None => self.with_advice(by, history, || by.judge(history, self.format, self.budget)),
            Some(order) => by.judge_in_order(order, history, self.format, self.budget),
        };
        if !verdict.misfit {
            return Ok(verdict);
        }
        let line = Refusal::of(&verdict).and_then(|at| history.line_of(at.operation as usize, at.answer));
        Err(line.map_or(String::new(), |line| format!("line {line}: ")) + &verdict.reason.unwrap_or_default())
    }

    /// Says why a search for a linearization is slow while it goes on, since it may not end for hours.
    fn with_advice(self, by: &By, history: &History, judge: impl FnOnce() -> Verdict) -> Verdict {
        let (By::Linear(options), None, path) = (by, self.args.time_limit, self.path) else { return judge() };
        let (running, ended) = mpsc::channel::<()>();
        thread::scope(|scope| {
            scope.spawn(move || {
                if ended.recv_timeout(PATIENCE) == Err(RecvTimeoutError::Timeout) {
                    let advice = hardest_advice(history, options);
                    eprintln!(
                        "squall: {}: still searching: {advice}. --time-limit bounds the search",
                        path.display()
                    );
                }
            });
            let verdict = judge();
            drop(running);
            verdict
        })
    }

    /// The checker for a run of squall's, unless the flags name something else than its workload.
    fn as_recorded(self, by: Option<&By>, history: &History, warnings: &mut Vec<String>) -> Option<By> {
        let run = history.run.as_deref()?;
        let names_workload =
            self.args.check.as_ref() == Some(&run.workload) && self.args.consistency.is_none();
        if by.is_some() && !names_workload {
            return None;
        }
        let consistency = workload::find(&run.workload).is_none().then_some(&*run.consistency);
        let recorded = By::of_check(&run.workload, consistency, initial(self.args).ok()?).ok()?;
        let recorded = with_flags(recorded, self.args).ok()?;
        if by.is_none() {
            warnings.push(format!(
                "checked as a run of the workload `{}`; pass --model to override it",
                run.workload
            ));
        }
        Some(recorded)
    }

    /// What the workload of a run of squall's finds under a model with stale reads. The model alone accepts lost writes.
    fn loss_in_run(self, history: &History, by: Option<&By>, warnings: &mut Vec<String>) -> Option<Verdict> {
        let run = history.run.as_deref()?;
        let model =
            by.and_then(|by| consistency::model(by.consistency())).map_or(&*run.consistency, |it| it.name);
        let options = run.options.get("workload").cloned().unwrap_or_default();
        let workload = Registry::default().make_workload(&run.workload, &options).ok()?;
        if workload.settle(model).is_zero() {
            return None;
        }
        let Ok(checks) = workload.checks(model) else {
            warnings.push(format!(
                "not tested: lost writes, which `{model}` allows; `squall analyze` checks the run with its own model"
            ));
            return None;
        };
        let open =
            checks.iter().map(|check| check.check(history, self.budget)).filter(|it| it.valid != Valid::Yes);
        open.min_by_key(|it| it.valid != Valid::No)
    }

    /// Whether `--initial` is a map of keys, and not a value.
    fn begins_with_rows(self, history: &History) -> bool {
        initial(self.args).is_ok_and(|it| it.as_map().is_some() && is_of_rows(history, &it))
    }

    fn select(self, reading: Reading) -> Result<By, String> {
        let by = initial(self.args).and_then(|initial| match reading {
            Reading::Check(name) => By::of_check(name, None, initial),
            Reading::Model(name @ ("list-append" | "rw-register")) => {
                By::find(Some(name), recorded_consistency(self.path), initial)
            }
            Reading::Model(name) => By::find(Some(name), None, initial),
        });
        by.and_then(|by| with_flags(by, self.args)).map_err(|refused| refused.0)
    }

    fn inferred(self, reading: Reading, warnings: &mut Vec<String>) -> Result<By, String> {
        let by = self.select(reading)?;
        warnings.push(format!(
            "inferred the model `{}` from the operations; pass --model to override it",
            by.model()
        ));
        Ok(by)
    }

    fn guess(self, history: &mut History, warnings: &mut Vec<String>) -> Result<(By, Verdict), String> {
        // Of the tests of counters, only Maelstrom's mark their final reads.
        let is_final = |index| history.meta(index).is_some_and(|meta| meta.more.contains_key("final"));
        let marked = || (0..history.len()).any(is_final).then(|| "pn-counter".to_owned());
        let hint = folder::workload(self.path).or_else(marked);
        let mut readings = infer::readings(history, hint.as_deref());
        // Only a linearizable object has answers that can be judged.
        if readings == [Reading::Check("set-full")] && self.meanings.contains(&Meaning::Changed) {
            readings = vec![Reading::Model("set")];
        } else if readings.contains(&Reading::Check("counter"))
            && self.meanings.iter().any(|it| *it != Meaning::Nothing)
        {
            readings = vec![Reading::Model("counter")];
        }
        if readings.is_empty() {
            warnings.extend(functions::settle(
                history,
                &[functions::REGISTER, functions::LOCK, &["increment", "decrement", "add-and-get"]].concat(),
            ));
            readings = infer::readings(history, hint.as_deref());
            // A list that `get` answers is a row of SQL; Jepsen's test has its own names.
            if readings.contains(&Reading::Check("causal-reverse")) {
                readings.clear();
            }
        }
        if matches!(readings[..], [Reading::Model("register" | "cas-register")])
            && self.begins_with_rows(history)
        {
            readings = vec![Reading::Model("ordered-map")];
        }
        let mut error = None;
        let mut verdicts: Vec<(Reading, Verdict)> = Vec::new();
        for reading in readings {
            // A reading does not fit if it refuses one of the flags, or an operation.
            let judged = self.select(reading).and_then(|by| {
                warnings.extend(functions::settle(history, by.functions()));
                self.run(&by, history)
            });
            match judged {
                Ok(verdict) => verdicts.push((reading, verdict)),
                Err(why) => {
                    let of_cache = if history.function("add").is_some() {
                        "; for the `add` of a cache, pass --function add=put-if-absent, and for its `replace` =put-if-present"
                    } else {
                        ""
                    };
                    error = error
                        .or(Some(format!("{why} (the operations suggest {}{of_cache})", reading.flag())));
                }
            }
        }
        let with =
            |valid: Valid| verdicts.iter().find(|(_, verdict)| verdict.valid == valid).map(|(r, _)| r.flag());
        if let (Some(yes), Some(no)) = (with(Valid::Yes), with(Valid::No)) {
            return Err(format!(
                "more than one model fits the operations: the history is valid with {yes}, and invalid with {no}; \
                 pass the one that the system promises"
            ));
        }
        let Some((reading, verdict)) = verdicts.into_iter().next() else {
            let names =
                Vec::from_iter(history.functions().iter().take(NAMES_SHOWN).map(|f| format!("`{f}`")))
                    .join(", ");
            return Err(error.unwrap_or(format!(
                "cannot infer the model from the operations {names}: pass --model (see `squall list models`), and \
                 --function FROM=TO for names that it lacks"
            )));
        };
        let stale =
            verdict.details.get("stale_count").and_then(|count| count.as_u64()).filter(|&count| count > 0);
        warnings.extend(stale.map(|count| {
            format!("{count} elements were missing from reads for a while, which only --model set forbids")
        }));
        let by = self.inferred(reading, warnings)?;
        warnings.extend(hints::weak_default(&by).filter(|_| verdict.valid == Valid::Yes));
        Ok((by, verdict))
    }
}

/// Whether a history appends to lists, and writes no registers.
fn has_only_lists(held: &Held) -> bool {
    let only_appends = |history: &History| {
        let steps = || history.ops().flat_map(|op| infer::micro_names(&op).chain([op.f]));
        steps().any(|f| f == "append") && !steps().any(|f| matches!(f, "w" | "write" | "cas"))
    };
    match held {
        Held::Columns(columns) => columns.has_lists() && only_appends(&columns.history()),
        Held::General(history) => only_appends(history),
    }
}

/// The consistency model that a test of Jepsen or Maelstrom was run with, if the start of its log names exactly one.
fn recorded_consistency(path: &Path) -> Option<&'static str> {
    const LOOKED_AT: u64 = 1 << 16;
    let mut start = Vec::new();
    let log = File::open(folder::history_in(path).parent()?.join("jepsen.log")).ok()?;
    log.take(LOOKED_AT).read_to_end(&mut start).ok()?;
    let start = String::from_utf8_lossy(&start);
    let (_, rest) = start.split_once(":consistency-models")?;
    let (names, _) = rest.trim_start().strip_prefix(['[', '('])?.split_once([']', ')'])?;
    Some(consistency::model(names)?.name)
}
