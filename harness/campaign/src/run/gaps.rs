//! What the gaps of a simulation mean for a run's verdict.

use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_checkers::{Valid, Verdict};
use squall_facts::UNTESTED;
use squall_facts::notes::CrashSearch;
use squall_history::History;
use squall_reports::Facts;
use squall_reports::internal::MAY_NOT_REPEAT;
use squall_simulated::internal::{Halt, hardware_random, real_counter, refused_attributes};
use squall_simulated::{Gaps, Inputs, Summary};

const CHECK: &str = "simulation";
pub(super) const ON_LOCAL: &str = "use the provider `local`";
/// Only the simulation can try crash states.
const WITHOUT_CRASH_STATES: &str = "use a `workload` under `power-loss` on the provider `local`";
const COUNTED_SPIN: &str = "a thread spun without system calls and counted its rounds; if the program uses that count, \
                            such as in statistics that it writes, the same seed may give another run";

/// What the results of a simulated run say about its simulation.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Simulated {
    /// Absent if the simulation has not come to its end.
    hash: Option<String>,
    /// As in [`Gaps`].
    pub unsupported: Vec<String>,
    refused: Vec<String>,
    /// The refused calls for extended attributes, which few programs can do without once they use them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    attributes: Vec<String>,
    counted_spin: bool,
    /// The programs that could draw the processor's random numbers.
    hardware_random: Vec<String>,
    /// The programs that could read the real time from the processor's counter.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    real_counter: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub halt: Option<Halt>,
}

impl Simulated {
    /// Reads what the simulation that has just ended has left in `dir`.
    pub fn of(dir: &Path) -> Simulated {
        let Gaps { unsupported, refused, counted_spin, .. } = Gaps::of(dir);
        let inputs = Inputs::of(dir).unwrap_or_default();
        let (hardware_random, real_counter) =
            (hardware_random(&inputs).to_vec(), real_counter(&inputs).to_vec());
        let hash = Summary::of(dir).map(|summary| summary.hash);
        Simulated {
            hash,
            unsupported,
            refused,
            attributes: refused_attributes(dir),
            counted_spin,
            hardware_random,
            real_counter,
            halt: Halt::of(dir),
        }
    }

    /// The same for a stored run whose log does not say it. Older releases did not search the programs for the random
    /// instructions, so any of them may have drawn numbers. None if the run was not simulated.
    pub fn without_note(dir: &Path) -> Option<Simulated> {
        let (gaps, mut simulated) = (Gaps::of(dir), Simulated::of(dir));
        if gaps.hardware_random && simulated.hardware_random.is_empty() {
            simulated.hardware_random.push("a program that uses them".into());
        }
        (gaps != Gaps::default() || simulated.hash.is_some()).then_some(simulated)
    }
}

/// Makes a run `unknown` if its programs needed something that is not simulated. Whatever else went wrong may be a
/// consequence of that, so no anomaly and no error is reported.
pub(super) fn apply(gaps: &Simulated, history: &History, verdicts: &mut Vec<Verdict>, facts: &mut Facts) {
    facts.hash.clone_from(&gaps.hash);
    let mut own = Verdict::valid(CHECK);
    let cure = if CrashSearch::all(history).next().is_some() { WITHOUT_CRASH_STATES } else { ON_LOCAL };
    let is_violated = verdicts.iter().any(|verdict| verdict.valid == Valid::No);
    let missing =
        if gaps.unsupported.is_empty() && is_violated { &gaps.attributes } else { &gaps.unsupported };
    if !missing.is_empty() {
        verdicts.clear();
        let list = missing.join("; ");
        own = Verdict::unknown(CHECK, format!("not simulated: {list}; {cure}"));
        own.warnings.extend(facts.error.take().map(|error| format!("perhaps as a consequence: {error}")));
    } else if let Some(halt) = &gaps.halt {
        let verdict = super::halt::verdict(halt, history, verdicts, facts);
        verdicts.insert(0, verdict);
    }
    let failed = facts.error.is_some() || verdicts.iter().any(|verdict| verdict.valid != Valid::Yes);
    if failed {
        own.warnings.extend(refusals(gaps, cure));
    } else if let Some(call) = gaps.attributes.first().filter(|_| missing.is_empty()) {
        own.warnings
            .push(format!("{UNTESTED}extended attributes, because the simulation refused {call}; {cure}"));
    }
    let drawing = (!gaps.hardware_random.is_empty()).then(|| {
        format!(
            "this processor cannot hide its random instructions (RDRAND): {} may behave differently with the same seed",
            gaps.hardware_random.join(", ")
        )
    });
    let timing = (!gaps.real_counter.is_empty()).then(|| {
        format!(
            "before Linux 6.12 the processor's counter tells the real time: {} may behave differently with the same seed",
            gaps.real_counter.join(", ")
        )
    });
    let doubts: Vec<String> =
        gaps.counted_spin.then(|| COUNTED_SPIN.to_owned()).into_iter().chain(drawing).chain(timing).collect();
    own.warnings.extend(doubts.iter().cloned());
    if own.valid != Valid::Yes || !own.warnings.is_empty() {
        verdicts.push(own);
    }
    if !doubts.is_empty() {
        verdicts.push(Verdict { reason: Some(doubts.join("; ")), ..Verdict::valid(MAY_NOT_REPEAT) });
    }
}

/// A hint for a run that has failed, if a call was refused.
pub(super) fn refusals(gaps: &Simulated, cure: &str) -> Option<String> {
    let list = gaps.refused.join("; ");
    (!list.is_empty()).then(|| format!("the simulation refused {list}; without a fallback, {cure}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(gaps: Simulated, valid: Valid) -> Vec<Verdict> {
        let mut verdicts = vec![Verdict { valid, ..Verdict::valid("counter") }];
        apply(&gaps, &History::default(), &mut verdicts, &mut Facts::default());
        verdicts
    }

    #[test]
    fn an_unsupported_call_replaces_every_verdict() {
        for valid in [Valid::Yes, Valid::No] {
            let verdicts =
                applied(Simulated { unsupported: vec!["ptrace".into()], ..Simulated::default() }, valid);
            let [only] = &verdicts[..] else { panic!("{verdicts:?}") };
            assert!(only.valid == Valid::Unknown && only.reason.as_ref().unwrap().contains("ptrace"));
        }
    }

    #[test]
    fn crash_states_are_not_sent_to_a_provider_without_them() {
        let gaps = Simulated { unsupported: vec!["ptrace".into()], ..Simulated::default() };
        let (mut history, mut verdicts) = (History::default(), Vec::new());
        history.notes.push(CrashSearch { states: None, gap: None, outside: Vec::new() }.note(None, ""));
        apply(&gaps, &history, &mut verdicts, &mut Facts::default());
        assert!(verdicts[0].reason.as_ref().unwrap().ends_with(WITHOUT_CRASH_STATES));
    }

    #[test]
    fn a_refusal_is_mentioned_only_if_the_run_fails() {
        let gaps = Simulated { refused: vec!["io_setup".into()], ..Simulated::default() };
        assert_eq!(applied(gaps.clone(), Valid::Yes).len(), 1);
        assert!(applied(gaps, Valid::No)[1].warnings[0].contains("io_setup"));
        let spun = applied(Simulated { counted_spin: true, ..Simulated::default() }, Valid::Yes);
        assert_eq!(spun[1].warnings, [COUNTED_SPIN]);
        let exposed = applied(
            Simulated { hardware_random: vec!["/bin/db".into()], ..Simulated::default() },
            Valid::Yes,
        );
        assert!(exposed[1].warnings[0].contains("(RDRAND): /bin/db may"));
        assert_eq!([&*spun[2].check, &*exposed[2].check], [MAY_NOT_REPEAT; 2]);
    }
}
