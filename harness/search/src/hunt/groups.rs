//! Decides which findings a run's symptoms belong to, and which runs are kept as examples.
//!
//! One bug often causes several symptoms at once. Signatures that first appear in the same run form one finding, named
//! after the first of them. A signature that later appears without that first one becomes a finding of its own, so a
//! frequent bug cannot hide a rare one. Known and new signatures are never grouped.

use std::collections::{BTreeMap, BTreeSet};

use squall_reports::hunt::{HuntReport, Notice, NoticeKind};
use squall_share::Topic;

use super::cause::cause_of;
use super::causes::without_case;
use super::known::{Known, listed_name};
use super::mishaps;
use super::shared::Work;
use crate::run::signature::Symptom;

/// Further new signatures share the name [`OVERFLOW`], which bounds memory if crash messages are all different.
const SIGNATURES_MAX: usize = 500;
const OVERFLOW: &str = "hunt/too-many-signatures";
/// The number of example runs that are kept of new findings, of known findings, of reasons for no verdict, of warnings,
/// and of other notices.
const EXAMPLES_MAX: [usize; 5] = [50, 20, 30, 30, 10];

/// What a run is kept as an example of.
#[derive(Clone, Copy, Debug)]
pub(super) enum Example {
    New,
    Known,
    Problem,
    Warning,
    Mishap,
}

impl Example {
    pub fn of_notice(notice: &Notice) -> Example {
        if notice.kind == NoticeKind::Warning { Example::Warning } else { Example::Mishap }
    }
}

/// The grouping of signatures.
#[derive(Debug, Default)]
pub(super) struct Groups {
    pub known: Known,
    /// Maps each signature to the one that names its finding.
    names: BTreeMap<String, String>,
    /// The names that have an example or are getting one, for each kind of [`Example`].
    claimed: [BTreeSet<String>; 5],
    /// What other workers have examples of.
    pub elsewhere: BTreeSet<Topic>,
    /// A finding that needs an example here all the same, because this worker is to explain it.
    pub wanted: Option<String>,
}

impl Groups {
    /// Continues from a report, and updates which of its findings are known.
    pub fn of(report: &mut HuntReport, known: Known) -> Groups {
        let mut groups = Groups { known, ..Groups::default() };
        for finding in &mut report.findings {
            finding.known =
                [&listed_name(finding)].into_iter().chain(&finding.also).all(|s| groups.known.has(s));
            if finding.runs == 0 {
                continue;
            }
            for signature in &finding.also {
                groups.names.entry(signature.clone()).or_insert_with(|| finding.signature.clone());
            }
            groups.names.insert(finding.signature.clone(), finding.signature.clone());
            if finding.run.is_some() {
                groups.claim(groups.example(&finding.signature), &finding.signature);
            }
        }
        for problem in report.problems.iter().filter(|problem| problem.run.is_some()) {
            groups.claim(Example::Problem, &cause_of(problem));
        }
        for notice in &mut report.notices {
            notice.known = notice.signature.as_ref().is_some_and(|signature| groups.known.has(signature));
            if notice.run.is_some() {
                groups.claim(Example::of_notice(notice), &mishaps::key(notice));
            }
        }
        groups
    }

    /// Returns those of a run's symptoms that name a finding.
    pub fn assign(&mut self, symptoms: &[Symptom]) -> Vec<Symptom> {
        let shown = |name: &String| symptoms.iter().any(|symptom| symptom.signature == *name);
        let mut first: BTreeMap<bool, &String> = BTreeMap::new();
        let mut naming: Vec<Symptom> = Vec::new();
        for symptom in symptoms {
            let (signature, known) = (&symptom.signature, self.known.has(&symptom.signature));
            // One bug fails many test cases, so a case is a finding only beside known ones.
            let whole = without_case(signature).filter(|whole| self.known.has(whole) == known);
            // The lines of a test's output may vary without end, and must leave room for other findings.
            if self.names.len() >= SIGNATURES_MAX / 2
                && !self.names.contains_key(signature)
                && whole.as_ref().is_some_and(|whole| self.names.contains_key(whole))
            {
                continue;
            }
            let name = match self
                .names
                .get(whole.as_ref().filter(|_| self.names.len() < SIGNATURES_MAX).unwrap_or(signature))
            {
                Some(name) if shown(name) && self.known.has(name) == known => name.clone(),
                None if self.names.len() >= SIGNATURES_MAX => {
                    if !known && naming.iter().all(|other| other.signature != OVERFLOW) {
                        naming.push(Symptom { signature: OVERFLOW.to_owned(), ..symptom.clone() });
                    }
                    continue;
                }
                _ => (*first.entry(known).or_insert(signature)).clone(),
            };
            if name == *signature {
                naming.push(symptom.clone());
            }
            self.names.insert(signature.clone(), name);
        }
        naming
    }

    /// Whether a signature is neither known nor part of a finding.
    pub fn is_new(&self, signature: &str) -> bool {
        !self.known.has(signature) && !self.names.contains_key(signature)
    }

    /// Whether a notice is neither known nor has an example.
    pub fn is_new_notice(&self, notice: &Notice) -> bool {
        !notice.signature.as_ref().is_some_and(|it| self.known.has(it))
            && !self.claimed[Example::of_notice(notice) as usize].contains(&mishaps::key(notice))
    }

    /// The other signatures of the finding with this name.
    pub fn also(&self, name: &str) -> Vec<String> {
        let members = self.names.iter().filter(|(signature, of)| *of == name && *signature != name);
        members.map(|(signature, _)| signature.clone()).collect()
    }

    pub fn example(&self, name: &str) -> Example {
        if self.known.has(name) { Example::Known } else { Example::New }
    }

    /// Whether the caller's run is to be kept as the example of `name`.
    pub fn claim(&mut self, kind: Example, name: &str) -> bool {
        let is_needed = !self.is_elsewhere(kind, name) || self.wanted.as_deref() == Some(name);
        let claimed = &mut self.claimed[kind as usize];
        is_needed && claimed.len() < EXAMPLES_MAX[kind as usize] && claimed.insert(name.to_owned())
    }

    pub fn is_elsewhere(&self, kind: Example, name: &str) -> bool {
        !self.elsewhere.is_empty() && self.elsewhere.contains(&Work::Example(kind, name).topic())
    }

    /// Lets another run become the example of `name`.
    pub fn release(&mut self, name: &str) {
        self.claimed[self.example(name) as usize].remove(name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assign(groups: &mut Groups, signatures: &[&str]) -> Vec<String> {
        let symptom = |signature: &&str| {
            let text = String::new;
            Symptom { signature: (*signature).into(), check: text(), kind: text(), explanation: text() }
        };
        let symptoms: Vec<_> = signatures.iter().map(symptom).collect();
        groups.assign(&symptoms).into_iter().map(|symptom| symptom.signature).collect()
    }

    #[test]
    fn symptoms_are_one_finding_until_they_appear_apart() {
        let mut groups = Groups::default();
        assert_eq!(assign(&mut groups, &["t/a", "t/b"]), ["t/a"]);
        assert_eq!(assign(&mut groups, &["t/a", "t/b", "t/c"]), ["t/a", "t/c"]);
        assert_eq!(groups.also("t/a"), ["t/b"]);
        assert_eq!(assign(&mut groups, &["t/b"]), ["t/b"]);
        assert_eq!(assign(&mut groups, &["t/a", "t/b"]), ["t/a", "t/b"]);
    }

    #[test]
    fn a_known_symptom_does_not_hide_a_new_one() {
        let mut groups = Groups::of(&mut HuntReport::default(), Known::parse("t/a").unwrap());
        assert_eq!(assign(&mut groups, &["t/a", "t/b"]), ["t/a", "t/b"]);
    }

    #[test]
    fn signatures_and_examples_are_bounded() {
        let mut groups = Groups::default();
        let names: BTreeSet<_> = (0..2000).flat_map(|n| assign(&mut groups, &[&format!("t/{n}")])).collect();
        assert_eq!(names.len(), SIGNATURES_MAX + 1);
        assert_eq!(names.iter().filter(|name| groups.claim(Example::New, name)).count(), EXAMPLES_MAX[0]);
    }
}
