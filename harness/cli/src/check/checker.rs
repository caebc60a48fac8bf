//! Selects and runs the checker for `--model`, `--consistency` and `--check`.

use squall_checkers::consistency::{self, Consistency, Family};
use squall_checkers::internal::REENTRANT;
use squall_checkers::linear::{self, Options};
use squall_checkers::models::{self, ModelName};
use squall_checkers::txn::append::check::ListAppend;
use squall_checkers::txn::strongest::{Plain, Reading};
use squall_checkers::txn::version_order::{KnownVersions, VersionOrder};
use squall_checkers::workload::subkeys::Subkeys;
use squall_checkers::{Budget, Check, Transactions, Verdict};
use squall_history::import::{Format, Held};
use squall_history::{Accesses, History, Value};

use super::functions;
use super::workload::{self, BY_MODEL, Setting, WORKLOADS, WorkloadEntry};
use crate::Refused;
use crate::suggest::hint;

/// A transactional model for `--model`. The linearizability checker has its own list of models.
#[derive(Clone, Copy, Debug)]
pub struct ModelEntry {
    /// The name passed to `--model`.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The data type, which selects the checker.
    pub specification: Specification,
    /// The default consistency model.
    pub consistency: &'static str,
}

/// The data type of a transactional model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Specification {
    /// Transactions of appends to lists and reads of whole lists.
    ListAppend,
    /// Reads and writes, single or in transactions.
    RwRegister,
}

/// The transactional models.
pub const MODELS: &[ModelEntry] = &[
    ModelEntry {
        name: "list-append",
        summary: "transactions of [\"append\", k, v] and [\"r\", k, [v …]], checked for dependency cycles",
        specification: Specification::ListAppend,
        consistency: "strict-serializable",
    },
    ModelEntry {
        name: "rw-register",
        summary: "unique writes [\"w\", k, v] and reads [\"r\", k, v], single or in transactions",
        specification: Specification::RwRegister,
        consistency: "causal",
    },
    ModelEntry {
        name: "ordered-map",
        summary: "rows by key: read, write, delete, scan [from, to], or transactions with [\"rp\", predicate, rows]",
        specification: Specification::RwRegister,
        consistency: "linearizable",
    },
];

/// The only consistency model that sequential specifications support.
const LINEARIZABLE: &str = "linearizable";

/// Reported as the consistency of a workload's check, which has no consistency model.
const WORKLOAD: &str = "workload";

/// The name of both a consistency model and a workload's check.
const SEQUENTIAL: &str = "sequential";

/// The `--consistency` value that checks all consistency models.
const STRONGEST: &str = "strongest";

/// The model name that is reported when the data type is inferred from the history.
const ANY: &str = "transactions";

/// The models that `--consistency strongest` supports.
const MAPPED: [&str; 6] = ["register", "cas-register", "list-append", "rw-register", "ordered-map", ANY];

/// The selected checker and its settings.
#[derive(Clone, Debug)]
pub enum By {
    /// Linearizability against a sequential specification.
    Linear(Options),
    /// Transactions, with the consistency model and the initial value of every object.
    Transactions(&'static ModelEntry, &'static Consistency, Value),
    /// Any mix of reads, writes, appends and transactions, checked against one consistency model. With `None`, checks
    /// all models and reports the strongest that hold and the weakest that are violated.
    Any(Option<&'static Consistency>, Value),
    /// The check of a workload.
    Workload(&'static WorkloadEntry, Setting),
}

impl By {
    /// Selects a checker by name. At least one of `model` and `consistency` is required.
    pub fn find(model: Option<&str>, consistency: Option<&str>, initial: Value) -> Result<By, Refused> {
        match (model, consistency) {
            (None, None) => Err(Refused(format!(
                "pass --model (see `squall list models`), or check all consistency models with \
                 --consistency {STRONGEST}"
            ))),
            (None | Some(ANY), Some(STRONGEST)) => Ok(By::Any(None, initial)),
            (Some(model), Some(STRONGEST)) if MAPPED.contains(&model) => Ok(By::Any(None, initial)),
            (Some(model), Some(STRONGEST)) => Err(Refused(format!(
                "--consistency {STRONGEST} supports only reads, writes, appends and transactions of \
                 them, not `{model}`"
            ))),
            (None | Some(ANY), Some(wanted)) => match consistency::model(wanted) {
                Some(found) => Ok(By::Any(Some(found), initial)),
                None => {
                    let names = consistency::MODELS.iter().map(|m| m.name).chain([STRONGEST]);
                    Err(Refused(format!(
                        "--consistency: unknown consistency model `{wanted}`; {}",
                        hint(wanted, names)
                    )))
                }
            },
            (Some(model), _) => By::of_model(model, consistency, initial),
        }
    }

    /// The check of a workload, by its name.
    pub fn workload(name: &str) -> Result<By, Refused> {
        By::of_check(name, None, Value::Nil)
    }

    /// Selects a checker through `--check`: the name of a check, or of a workload that is checked against a model.
    pub(super) fn of_check(name: &str, consistency: Option<&str>, initial: Value) -> Result<By, Refused> {
        if let Some(entry) = workload::find(name) {
            return By::of_workload(entry, consistency, &initial);
        }
        let Some(&(_, model, usual)) = BY_MODEL.iter().find(|(workload, ..)| *workload == name) else {
            let hint = hint(name, WORKLOADS.iter().map(|w| w.name).chain(BY_MODEL.iter().map(|w| w.0)));
            return Err(Refused(format!("--check: no check is named `{name}`; {hint}")));
        };
        match consistency.or(usual) {
            // The model `cas-register` knows only linearizability, but registers can promise less.
            Some(weaker) if model == "cas-register" && weaker != LINEARIZABLE => {
                By::find(None, Some(weaker), initial)
            }
            consistency => By::find(Some(model), consistency, initial),
        }
    }

    /// Sets the options of the `bank` check.
    pub fn with_setting(self, total_amount: Option<i64>, negative_balances: bool) -> Result<By, Refused> {
        match self {
            By::Workload(entry, setting) if entry.name == "bank" => {
                Ok(By::Workload(entry, Setting { total_amount, negative_balances, ..setting }))
            }
            _ if total_amount.is_some() || negative_balances => {
                Err(Refused::new("--total-amount and --negative-balances are for the check `bank`"))
            }
            other => Ok(other),
        }
    }

    /// Selects a workload's check. Only `set-full` and reentrant locks accept a consistency model.
    fn of_workload(
        entry: &'static WorkloadEntry,
        consistency: Option<&str>,
        initial: &Value,
    ) -> Result<By, Refused> {
        let is_asked = consistency == Some(LINEARIZABLE);
        let linearizable = is_asked && entry.name == "set-full" || entry.name == REENTRANT;
        let name = entry.name;
        let instead = match name.parse::<ModelName>() {
            Ok(_) => format!("; --model {name} checks linearizability"),
            Err(_) => String::new(),
        };
        if let Some(other) = consistency.filter(|_| !(linearizable && is_asked)) {
            return Err(Refused(format!(
                "--consistency {other}: the check `{name}` does not support this consistency model{instead}"
            )));
        }
        if !initial.is_nil() {
            let instead = if name == "counter" { "; --model counter does" } else { "" };
            return Err(Refused(format!(
                "--initial: the check `{name}` does not take an initial value{instead}"
            )));
        }
        Ok(By::Workload(entry, Setting { linearizable, ..Setting::default() }))
    }

    fn of_model(model: &str, consistency: Option<&str>, initial: Value) -> Result<By, Refused> {
        if let Ok(name) = model.parse::<ModelName>() {
            if !accepts_initial(name, &initial) {
                return Err(Refused(format!(
                    "--initial {initial}: the model `{model}` always starts empty or free; omit the flag"
                )));
            }
            return match consistency {
                None | Some(LINEARIZABLE) => Ok(By::Linear(Options { initial, ..Options::new(name) })),
                Some(other) => Err(Refused(format!(
                    "--consistency {other}: the model `{model}` supports only `{LINEARIZABLE}`"
                ))),
            };
        }
        let Some(entry) = MODELS.iter().find(|m| m.name == model) else {
            // Treat `--model causal` as `--consistency causal`.
            if consistency.is_none() && (consistency::model(model).is_some() || model == STRONGEST) {
                return By::find(None, Some(model), initial);
            }
            if workload::find(model).is_some() || BY_MODEL.iter().any(|(workload, ..)| *workload == model) {
                return By::of_check(model, consistency, initial);
            }
            let names = models::list().iter().map(|m| m.name).chain(MODELS.iter().map(|m| m.name));
            let names = names.chain(WORKLOADS.iter().map(|w| w.name));
            // Older versions of elle-cli put the library before the name.
            let plain =
                ["elle-", "jepsen-", "knossos-"].iter().find_map(|library| model.strip_prefix(library));
            let hint = hint(plain.unwrap_or(model), names);
            return Err(Refused(format!("--model: no model is named `{model}`; {hint}")));
        };
        if entry.specification == Specification::ListAppend && !initial.is_nil() {
            return Err(Refused(format!("--initial: lists of the model `{model}` start empty")));
        }
        let wanted = consistency.unwrap_or(entry.consistency);
        let names: Vec<&str> = entry.specification.consistencies().collect();
        match consistency::model(wanted).filter(|m| names.contains(&m.name)) {
            Some(found) => Ok(By::Transactions(entry, found, initial)),
            None => {
                let hint = hint(wanted, names);
                Err(Refused(format!(
                    "--consistency: the model `{model}` does not support `{wanted}`; {hint}"
                )))
            }
        }
    }

    /// The model's name.
    pub fn model(&self) -> &'static str {
        match self {
            By::Linear(options) => options.model.as_str(),
            By::Transactions(entry, ..) => entry.name,
            By::Any(..) => ANY,
            By::Workload(entry, _) => entry.name,
        }
    }

    /// The consistency's name.
    pub fn consistency(&self) -> &'static str {
        match self {
            By::Linear(_) => LINEARIZABLE,
            By::Transactions(_, model, _) | By::Any(Some(model), _) => model.name,
            By::Any(None, _) => STRONGEST,
            By::Workload(_, setting) if setting.linearizable => LINEARIZABLE,
            By::Workload(..) => WORKLOAD,
        }
    }

    /// The operation names that the checker supports; empty if it accepts all.
    pub(super) fn functions(&self) -> &'static [&'static str] {
        match self {
            By::Linear(options) => functions::of_model(options.model),
            By::Transactions(..) | By::Any(..) => functions::TRANSACTIONS,
            By::Workload(entry, _) => entry.functions,
        }
    }

    /// Requests a certificate for valid linearizability verdicts too. This costs time and memory.
    #[must_use]
    pub fn with_certificate(mut self) -> By {
        if let By::Linear(options) = &mut self {
            options.certificate = true;
        }
        self
    }

    /// Checks a history in either the general or the columnar representation.
    pub fn judge_held(&self, held: Held, format: Format, budget: &Budget) -> Verdict {
        match held {
            Held::General(history) => self.judge(&history, format, budget),
            Held::Columns(accesses) => self.judge_columns(accesses, format, budget),
        }
    }

    /// Whether the checker accepts a columnar history without conversion.
    pub fn takes_columns(&self) -> bool {
        !matches!(self, By::Linear(_) | By::Workload(..))
    }

    fn judge_columns(&self, accesses: Accesses, format: Format, budget: &Budget) -> Verdict {
        let reading = |initial: &Value| Reading { initial: initial.clone(), realtime: has_real_time(format) };
        match self {
            By::Transactions(entry, model, initial) => match entry.specification {
                Specification::ListAppend => {
                    ListAppend { model, realtime: has_real_time(format) }.check_accesses(accesses, budget)
                }
                Specification::RwRegister => {
                    Plain { model, reading: reading(initial) }.check_accesses(accesses, budget)
                }
            },
            By::Any(model, initial) => {
                Transactions { model: *model, reading: reading(initial) }.check_accesses(accesses, budget)
            }
            By::Linear(_) | By::Workload(..) => self.judge(&accesses.history(), format, budget),
        }
    }

    /// Checks reads and writes with a known version order.
    pub(super) fn judge_in_order(
        &self,
        order: VersionOrder,
        history: &History,
        format: Format,
        budget: &Budget,
    ) -> Verdict {
        let (By::Transactions(_, model, initial) | By::Any(Some(model), initial)) = self else {
            return Verdict::misfit(
                self.model(),
                "--version-order is for `rw-register` with a single --consistency, such as serializable",
            );
        };
        let reading = Reading { initial: initial.clone(), realtime: has_real_time(format) };
        KnownVersions { model, reading, order }.check(history, budget)
    }

    /// Checks a history.
    pub fn judge(&self, history: &History, format: Format, budget: &Budget) -> Verdict {
        let realtime = has_real_time(format);
        let reading = |initial: &Value| Reading { initial: initial.clone(), realtime };
        match self {
            By::Linear(options) => linear::check_model(history, options, budget),
            By::Transactions(entry, model, initial) => match entry.specification {
                Specification::ListAppend => ListAppend { model, realtime }.check(history, budget),
                Specification::RwRegister => {
                    Plain { model, reading: reading(initial) }.check(history, budget)
                }
            },
            // In elle-cli, `sequential` names a workload check, which is recognized by the shape of its reads.
            By::Any(Some(model), Value::Nil) if model.name == SEQUENTIAL && Subkeys::fits(history) => {
                Subkeys.check(history, budget)
            }
            By::Any(model, initial) => {
                Transactions { model: *model, reading: reading(initial) }.check(history, budget)
            }
            By::Workload(entry, setting) => entry.check(setting, history).check(history, budget),
        }
    }
}

impl Specification {
    /// The supported consistency models.
    fn consistencies(self) -> impl Iterator<Item = &'static str> + Clone {
        let judged = move |m: &&Consistency| match self {
            Specification::ListAppend => m.family == Family::Transactions,
            Specification::RwRegister => true,
        };
        consistency::MODELS.iter().filter(judged).map(|m| m.name)
    }
}

/// Whether a model can begin with this value.
fn accepts_initial(model: ModelName, initial: &Value) -> bool {
    use ModelName::*;
    match model {
        Register | CasRegister | MultiRegister | VersionedRegister | Semaphore | Counter => true,
        Set | FifoQueue | UnorderedQueue | PriorityQueue | Stack => {
            initial.is_nil() || initial.as_list() == Some(&[])
        }
        KvAppend => initial.is_nil() || initial.as_str() == Some(""),
        Mutex | OwnerMutex | FencedMutex => initial.is_nil(),
    }
}

/// Whether this format records events in real-time order.
fn has_real_time(format: Format) -> bool {
    match format {
        Format::AwditText | Format::PlumeText => false,
        Format::RunLog
        | Format::JsonEvents
        | Format::JsonOperations
        | Format::Csv
        | Format::Edn
        | Format::JepsenLog => true,
    }
}
