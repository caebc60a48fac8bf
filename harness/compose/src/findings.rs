//! Collects errors, refusals, notes and warnings, so that one reading reports all of them.

use crate::error::{Error, Place, Problem};
use crate::project::{Note, Warning};
use crate::selection::Entry;

#[derive(Default)]
pub(crate) struct Findings {
    pub problems: Vec<Problem>,
    notes: Vec<Note>,
    warnings: Vec<Warning>,
}

impl Findings {
    /// Refuses a key of a service, unless the service ignores it. `reason` says why, and then what to do.
    pub fn refuse(&mut self, service: &Entry, key: &str, at: &Place, reason: &str) {
        if service.ignores(key) {
            let cause = reason.split_once("; ").map_or(reason, |(cause, _)| cause);
            return self.note(Some(service), key, at, &format!("ignored by `x-squall`: {cause}"));
        }
        self.problems.push(at.complain(format!(
            "`{key}` of the service `{}` is refused: {reason}. To run without it, add \
             `x-squall: {{ignore: [{key}]}}` to the service; `x-squall: {{skip: true}}` leaves the service out",
            service.key.name
        )));
    }

    pub fn note(&mut self, service: Option<&Entry>, key: &str, at: &Place, reason: &str) {
        let service = service.map(|entry| entry.key.name.clone());
        if !self.notes.iter().any(|note| note.service == service && note.key == key && note.reason == reason)
        {
            self.notes.push(Note { service, key: key.to_owned(), reason: reason.to_owned(), at: at.clone() });
        }
    }

    pub fn warn(&mut self, at: &Place, text: String) {
        let warning = Warning { text, at: at.clone() };
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    pub fn finish(mut self) -> Result<(Vec<Note>, Vec<Warning>), Error> {
        if self.problems.is_empty() {
            return Ok((self.notes, self.warnings));
        }
        self.problems.sort_by_cached_key(|problem| {
            (problem.at.as_ref().map(|at| (at.source.name.clone(), at.line, at.column)), problem.text.clone())
        });
        self.problems.dedup();
        Err(Error { problems: self.problems })
    }
}
