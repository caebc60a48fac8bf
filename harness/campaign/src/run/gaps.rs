//! What the gaps of a simulation mean for a run's verdict.

use squall_checkers::{Valid, Verdict};
use squall_reports::Facts;
use squall_simulated::Gaps;

const CHECK: &str = "simulation";
const HARDWARE_RANDOM: &str = "this processor cannot hide its random instructions (RDRAND): a program that uses them \
                               may behave differently with the same seed";
const COUNTED_SPIN: &str = "a thread spun without system calls and counted its rounds; if the program uses that count, \
                            such as in statistics that it writes, the same seed may give another run";

/// Makes a run `unknown` if its programs needed something that is not simulated. Whatever else went wrong may be a
/// consequence of that, so no anomaly and no error is reported.
pub(super) fn apply(gaps: &Gaps, verdicts: &mut Vec<Verdict>, facts: &mut Facts) {
    let mut own = Verdict::valid(CHECK);
    if !gaps.unsupported.is_empty() {
        verdicts.clear();
        let list = gaps.unsupported.join("; ");
        own = Verdict::unknown(CHECK, format!("not simulated: {list}; use the provider `local`"));
        own.warnings.extend(facts.error.take().map(|error| format!("perhaps as a consequence: {error}")));
    }
    let failed = facts.error.is_some() || verdicts.iter().any(|verdict| verdict.valid != Valid::Yes);
    if failed {
        own.warnings.extend(refusals(gaps));
    }
    own.warnings.extend(gaps.counted_spin.then(|| COUNTED_SPIN.to_owned()));
    own.warnings.extend(gaps.hardware_random.then(|| HARDWARE_RANDOM.to_owned()));
    if own.valid != Valid::Yes || !own.warnings.is_empty() {
        verdicts.push(own);
    }
}

/// A hint for a run that has failed, if a call was refused.
pub(super) fn refusals(gaps: &Gaps) -> Option<String> {
    let list = gaps.refused.join("; ");
    (!list.is_empty())
        .then(|| format!("the simulation refused {list}; without a fallback, use the provider `local`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(gaps: Gaps, valid: Valid) -> Vec<Verdict> {
        let mut verdicts = vec![Verdict { valid, ..Verdict::valid("counter") }];
        apply(&gaps, &mut verdicts, &mut Facts::default());
        verdicts
    }

    #[test]
    fn an_unsupported_call_replaces_every_verdict() {
        for valid in [Valid::Yes, Valid::No] {
            let verdicts = applied(Gaps { unsupported: vec!["ptrace".into()], ..Gaps::default() }, valid);
            let [only] = &verdicts[..] else { panic!("{verdicts:?}") };
            assert!(only.valid == Valid::Unknown && only.reason.as_ref().unwrap().contains("ptrace"));
        }
    }

    #[test]
    fn a_refusal_is_mentioned_only_if_the_run_fails() {
        let gaps = Gaps { refused: vec!["io_setup".into()], ..Gaps::default() };
        assert_eq!(applied(gaps.clone(), Valid::Yes).len(), 1);
        assert!(applied(gaps, Valid::No)[1].warnings[0].contains("io_setup"));
        let spun = applied(Gaps { counted_spin: true, ..Gaps::default() }, Valid::Yes);
        assert_eq!(spun[1].warnings, [COUNTED_SPIN]);
        let exposed = applied(Gaps { hardware_random: true, ..Gaps::default() }, Valid::Yes);
        assert_eq!(exposed[1].warnings, [HARDWARE_RANDOM]);
    }
}
