//! Warnings of the runs after a fix that may show the old failure in another form, such as a script that outlives its worker.

use std::collections::BTreeSet;

use squall_facts::Warning;
use squall_reports::text::inert;

use crate::run::stored::Stored;

/// The checks that fail when a program ends.
const OF_PROGRAMS: [&str; 2] = ["exits", "recovery"];

pub(super) struct Suspects {
    children: BTreeSet<String>,
    /// What the stored run has tested, and one of these runs has not.
    untested: BTreeSet<String>,
    /// The first new exception of the test, which a change may have put in the place of the failure.
    exception: Option<String>,
    has_lost_a_program: bool,
}

impl Suspects {
    pub fn among<'a>(warnings: impl Iterator<Item = &'a String>, stored: &Stored) -> Suspects {
        let (mut children, mut untested) = (BTreeSet::new(), BTreeSet::new());
        let mut exception = None;
        for warning in warnings {
            let is_new = !stored.result.warnings.contains(warning);
            match Warning::read(warning) {
                // In the stored run, this child may have been the cause.
                Warning::FailedChild(_) => children.insert(inert(warning)),
                Warning::FailedAtStart(_) if is_new => children.insert(inert(warning)),
                Warning::Untested(_) if is_new => untested.insert(inert(warning)),
                Warning::OwnException(_) if is_new && exception.is_none() => {
                    exception.replace(inert(warning)).is_none()
                }
                _ => false,
            };
        }
        let has_lost_a_program = stored.findings().iter().any(|(check, _)| OF_PROGRAMS.contains(&&**check));
        Suspects { children, untested, exception, has_lost_a_program }
    }

    /// Why the runs prove no fix.
    pub fn doubt(&self) -> Option<String> {
        let child = self.children.first().filter(|_| self.has_lost_a_program)?;
        Some(format!("a script may only outlive what failed before, because {child}"))
    }

    /// Each on a new line.
    pub fn lines(&self) -> String {
        self.children
            .iter()
            .chain(&self.untested)
            .chain(&self.exception)
            .map(|it| format!("\nwarning: in some run, {it}"))
            .collect()
    }
}
