//! The function names of an imported history: the user's renames, and the limit on their number.

use std::collections::BTreeSet;

use super::keyed::is_transaction;
use super::{ImportError, Reader};
use crate::names::{GETDEL, is_swap, is_take, meant};
use crate::scan::{Stop, text};
use crate::{History, Value};

/// The most distinct function names. A history with more has values in its function field.
const MAX_FUNCTIONS: u16 = 1024;

/// An error if functions are to be renamed in a format that does not name them.
pub(super) fn refuse_renames(reader: &Reader<'_>, format: &str) -> Result<(), ImportError> {
    if reader.renames.is_empty() {
        return Ok(());
    }
    Err(ImportError::Option(format!("--function needs operations with names, and {format} has none")))
}

/// The user's renames, and which of them applied.
#[derive(Debug, Default)]
pub(crate) struct Functions {
    renames: Vec<Rename>,
    /// The names of functions and steps in the file, if any are renamed.
    written: BTreeSet<String>,
}

#[derive(Debug)]
struct Rename {
    from: String,
    to: String,
    used: bool,
}

impl Functions {
    pub fn new(renames: &[(String, String)]) -> Self {
        let rename = |(from, to): &(String, String)| {
            // A `pop` that is a delete still answers the removed value.
            let to = if is_take(from) && to == "delete" { GETDEL } else { to };
            Rename { from: from.clone(), to: to.to_owned(), used: false }
        };
        // A `getset` is a write already, and only its name tells its answers from those of others.
        let is_needed =
            |(from, to): &&(String, String)| !(is_swap(from) && meant(to) == Some("write") && !is_swap(to));
        Functions {
            renames: renames.iter().filter(is_needed).map(rename).collect(),
            written: BTreeSet::new(),
        }
    }

    /// The new name of a function, if it has one.
    fn renamed(&mut self, name: &str) -> Option<&str> {
        if !self.renames.is_empty() && !self.written.contains(name) {
            self.written.insert(name.to_owned());
        }
        let rename = self.renames.iter_mut().find(|rename| rename.from == name)?;
        rename.used = true;
        Some(&rename.to)
    }

    /// The name that the user has given to a function, or else its own.
    pub fn meant<'a>(&'a self, name: &'a str) -> &'a str {
        self.renames.iter().find(|rename| rename.from == name).map_or(name, |rename| &rename.to)
    }

    /// The number in `history` of the function that is written as `name` in the operation at `at`.
    #[inline]
    pub fn id(&mut self, history: &mut History, name: &str, at: usize) -> Result<u16, Stop> {
        match history.function_id(self.renamed(name).unwrap_or(name)) {
            MAX_FUNCTIONS.. => Stop::bad(at, format!("at most {MAX_FUNCTIONS} different function names")),
            id => Ok(id),
        }
    }

    /// The same for a name that may be no UTF-8.
    #[inline]
    pub fn id_of_bytes(&mut self, history: &mut History, name: &[u8], at: usize) -> Result<u16, Stop> {
        let is_it =
            |known: &std::sync::Arc<str>| known.len() == name.len() && known.bytes().eq(name.iter().copied());
        match history.functions().iter().position(is_it).filter(|_| self.renames.is_empty()) {
            Some(id) => Ok(id as u16),
            None => self.id(history, text(name, at)?, at),
        }
    }

    /// Renames the functions of a history that was read without [`Functions::id`].
    pub fn rename_all(&mut self, history: &mut History) {
        if !self.renames.is_empty() {
            history.rename_functions(|name| self.renamed(name).unwrap_or(name).to_owned());
        }
    }

    /// Renames the steps of transactions. Returns a warning for each rename that applied to nothing.
    pub fn finish(mut self, history: &mut History) -> Vec<String> {
        // A delete that answers the old value may now share its name with one that answers nothing.
        history.told.delete_omits |=
            self.renames.iter().any(|it| it.used && meant(&it.to) == Some("delete") && !is_take(&it.to));
        if let Some(txn) = history.function("txn").filter(|_| !self.renames.is_empty()) {
            history.change_values(txn, |value| self.renamed_steps(value));
        }
        history.clues.functions =
            self.written.iter().map(|it| (it.clone(), self.meant(it).to_owned())).collect();
        let unused = self.renames.iter().filter(|rename| !rename.used);
        unused
            .map(|Rename { from, to, .. }| format!("--function {from}={to}: no operation is named `{from}`"))
            .collect()
    }

    fn renamed_steps(&mut self, transaction: &Value) -> Option<Value> {
        let steps = transaction.as_list().filter(|_| is_transaction(transaction))?;
        let renamed = |step: &Value| {
            let mut parts = step.as_list().unwrap_or_default().to_vec();
            if let Some(name) = parts[0].as_str().and_then(|name| self.renamed(name)) {
                parts[0] = Value::str(if name == GETDEL { "delete" } else { name });
            }
            Value::list(parts)
        };
        Some(Value::list(steps.iter().map(renamed).collect::<Vec<_>>()))
    }
}
