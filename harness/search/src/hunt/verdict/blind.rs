//! Decides from the harms of a hunt whether its test is unable to fail.

use squall_reports::hunt::{Doubt, Harm, HarmResult, HuntReport, Reaction, TriedTest};

/// Whether it notices nothing. A sound test may miss a repetition or leave an outage to squall, so one of the other two
/// harms must have been missed, and none be left for lack of time.
fn is_blind(test: &TriedTest) -> bool {
    let is_missed =
        |it: &HarmResult| matches!(it.harm, Harm::LostData | Harm::WrongAnswer) && it.why.is_none();
    test.is_own
        && !test.has_failed
        && test.harms.iter().any(|it| it.result != Reaction::NotTried && is_missed(it))
        && HarmResult::telling(&test.harms).all(|it| it.result != Reaction::Noticed && !it.out_of_time)
}

/// Whether the time was up before it had noticed anything.
fn is_untried(test: &TriedTest) -> bool {
    test.is_own
        && !test.has_failed
        && HarmResult::telling(&test.harms).all(|it| it.result != Reaction::Noticed)
        && HarmResult::telling(&test.harms).any(|it| it.out_of_time)
}

/// Keeps the best result of each harm.
fn add_harms(sum: &mut Vec<HarmResult>, more: &[HarmResult]) {
    for result in more.iter().cloned() {
        match sum.iter_mut().find(|own| own.harm == result.harm) {
            Some(own) => own.add(result),
            None => sum.push(result),
        }
    }
    sum.sort_by_key(|result| result.harm);
}

/// Replaces what is known of a target's test. `harms` then has the results of a blind test, or else the best of all.
pub fn set_test(report: &mut HuntReport, target: &str, test: TriedTest) {
    report.evidence.tests.insert(target.to_owned(), test);
    let tests = report.evidence.tests.values();
    report.harms.clear();
    match tests.clone().find(|test| is_blind(test) || is_untried(test)) {
        Some(blind) => report.harms.clone_from(&blind.harms),
        None => tests.for_each(|test| add_harms(&mut report.harms, &test.harms)),
    }
}

/// Adds what another hunt knows of a target's test.
pub fn add_test(report: &mut HuntReport, target: &str, other: &TriedTest) {
    let mut own = report.evidence.tests.remove(target).unwrap_or_default();
    add_harms(&mut own.harms, &other.harms);
    (own.is_own, own.has_failed) = (own.is_own || other.is_own, own.has_failed || other.has_failed);
    set_test(report, target, own);
}

/// The doubt about a test that notices nothing.
pub fn doubt_about_checks(report: &HuntReport) -> Option<Doubt> {
    let (target, test) = report.evidence.tests.iter().find(|(_, it)| is_blind(it) || is_untried(it))?;
    let tried = HarmResult::telling(&test.harms).filter(|it| it.result != Reaction::NotTried);
    let tried: Vec<&str> = tried.map(|it| it.harm.words()).collect();
    let checks = if report.evidence.tests.len() > 1 {
        format!("the checks of `{target}`")
    } else {
        "the test's checks".into()
    };
    if is_untried(test) {
        return Some(Doubt::untested(format!(
            "the time for the harms was up before {checks} had noticed one, so they may be unable to fail; give a \
                 longer `--time-limit`, or pass `--no-harms`"
        )));
    }
    Some(Doubt::untested(format!(
        "{checks} noticed none of the harms that were done on purpose ({}), so they may be unable to fail; compare \
             what the system answers with what it must, or pass `--no-harms` if they check something else",
        tried.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::super::doubts;
    use super::*;
    use Reaction::{NotNoticed, NotTried, Noticed, NoticedBySquall};

    fn test(results: [Reaction; 4]) -> TriedTest {
        let result = |(harm, result)| HarmResult { result, why: None, ..HarmResult::not_tried(harm, "") };
        TriedTest {
            harms: Harm::ALL.into_iter().zip(results).map(result).collect(),
            is_own: true,
            has_failed: false,
        }
    }

    #[test]
    fn only_a_test_that_missed_what_it_must_notice_is_blind() {
        assert!(is_blind(&test([NoticedBySquall, NotNoticed, NotNoticed, NoticedBySquall])));
        assert!(!is_blind(&test([NotTried, Noticed, NotTried, NoticedBySquall])));
        assert!(!is_blind(&test([NotTried, NotTried, NotNoticed, NoticedBySquall])));
        assert!(is_blind(&test([NotNoticed, NotNoticed, NotTried, Noticed])));
        assert!(!is_blind(&test([NotNoticed, NotTried, NotTried, Noticed])));
        let mut only_logs = test([NotNoticed, NotTried, NotTried, NoticedBySquall]);
        only_logs.harms[0].why = Some("nothing was flushed".into());
        assert!(!is_blind(&only_logs));
        let mut hurried = test([NotNoticed, NotTried, NotTried, NotTried]);
        assert!(is_blind(&hurried));
        hurried.harms[1].out_of_time = true;
        assert!(!is_blind(&hurried));
    }

    #[test]
    fn a_test_that_ran_out_of_time_passes_only_if_it_noticed_a_harm() {
        for (first, is_doubted) in [(NotNoticed, true), (NotTried, true), (Noticed, false)] {
            let mut hurried = test([first, NotTried, NotTried, Noticed]);
            hurried.harms[1].out_of_time = true;
            let mut report = HuntReport { passed: 1, ..HuntReport::default() };
            set_test(&mut report, "slow", hurried);
            assert_eq!(!doubts(&report).is_empty(), is_doubted, "{first:?}");
        }
    }

    #[test]
    fn only_a_hunt_of_the_same_target_clears_a_blind_test() {
        let mut report = HuntReport { passed: 1, ..HuntReport::default() };
        let sharp = test([Noticed, NotTried, NotTried, NotTried]);
        add_test(&mut report, "blind", &test([NoticedBySquall, NotNoticed, NotNoticed, NoticedBySquall]));
        add_test(&mut report, "another", &sharp);
        assert!(doubts(&report)[0].reason.contains("`blind`") && report.harms[0].result == NoticedBySquall);
        add_test(&mut report, "blind", &sharp);
        assert!(doubts(&report).is_empty() && report.harms[1].result == NotNoticed);
    }
}
