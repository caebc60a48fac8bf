//! Whether a system served for long enough between its faults that a run says something about it.

use squall_facts::notes::ProgramExit;
use squall_history::{History, Outcome};

use super::windows::Window;

const SECOND: u64 = 1_000_000_000;
/// A shorter main phase may fairly consist of one outage.
const SECONDS_MIN: usize = 10;
/// Only a damaged log has a longer one.
const SECONDS_MAX: u64 = 10_000_000;
/// The least share of the seconds with requests in which one must succeed.
const SERVED_SHARE: f64 = 0.2;

/// Says why, if operations succeeded in few seconds of the main phase, and mostly failed between the faults too.
pub(super) fn hardly_served(history: &History, windows: &[Window<'_>]) -> Option<String> {
    let was_restarted = ProgramExit::all(history).next().is_some();
    let (from, to) = (history.phase_start("main")?, history.phase_start("heal")?);
    let length = Some(to.checked_sub(from)? / SECOND).filter(|length| *length <= SECONDS_MAX)?;
    // For each whole second, whether an operation was open in it, and whether one of those succeeded.
    let mut seconds = vec![(false, false); length as usize];
    for op in history.ops().filter(|op| op.start < to && op.end >= from) {
        let [first, last] = [op.start, op.end].map(|time| ((time.clamp(from, to) - from) / SECOND) as usize);
        // An operation without an answer has no end.
        let last = if op.outcome == Outcome::Info { first } else { last };
        for (asked, served) in seconds.iter_mut().take(last + 1).skip(first) {
            (*asked, *served) = (true, *served || op.outcome == Outcome::Ok);
        }
    }
    let outages = seconds.split(|(_, served)| *served);
    let longest_outage = outages.map(|outage| outage.iter().filter(|(asked, _)| *asked).count()).max()?;
    let (mut all, mut calm) = ([0, 0], [0, 0]);
    for ((_, served), at) in seconds.into_iter().zip(0..).filter(|((asked, _), _)| *asked) {
        let middle = from + at * SECOND + SECOND / 2;
        all[usize::from(served)] += 1;
        calm[usize::from(served)] += usize::from(!windows.iter().any(|w| w.overlaps(middle, middle)));
    }
    let (served, asked) = (all[1], all[0] + all[1]);
    // Some workloads succeed only now and then, as with a lock that is mostly taken.
    let has_cause = was_restarted || !windows.is_empty() && 2 * longest_outage >= asked;
    let is_little = asked >= SECONDS_MIN && (served as f64) < SERVED_SHARE * asked as f64;
    (has_cause && is_little && calm[0] > calm[1]).then(|| {
        let advice = match was_restarted {
            true => "starts slowly, give it a probe in `ready` and a longer `time_limit`",
            false => "recovers slowly, give it a longer `time_limit` and more time between faults in `timing`",
        };
        format!(
            "operations succeeded in only {served} of {asked} seconds, and mostly failed between the faults too; if the \
             system {advice}"
        )
    })
}

#[cfg(test)]
mod tests {
    use squall_history::EventKind::{Fail, Ok};

    use super::*;
    use crate::run::testing::Script;
    use crate::run::windows;

    /// A run of 30 s with a request in each second, whose node is killed at 2 s.
    fn is_unknown(down_until: u64, serves_from: u64) -> bool {
        let at = |second: u64| second * SECOND;
        let script = Script::new().phase(0, "main").fault(at(2), 1, "kill", &["n1"]).note(
            at(2),
            "exit",
            Some("n1"),
            &[],
        );
        let script = (0..30).fold(script.heal(at(down_until), 1, Some(true)), |script, second| {
            let kind = if (2..serves_from).contains(&second) { Fail } else { Ok };
            script.op(0, "write", kind, at(second), at(second) + 1)
        });
        let history = script.phase(at(30), "heal").history();
        hardly_served(&history, &windows(&history)).is_some()
    }

    #[test]
    fn without_a_restart_only_one_long_outage_counts() {
        let is_unknown = |serves: fn(u64) -> bool| {
            let script = Script::new().phase(0, "main").fault(2 * SECOND, 1, "pause", &["n1"]);
            let script = (0..30).fold(script.heal(3 * SECOND, 1, Some(true)), |script, second| {
                script.op(
                    0,
                    "write",
                    if serves(second) { Ok } else { Fail },
                    second * SECOND,
                    second * SECOND + 1,
                )
            });
            let history = script.phase(30 * SECOND, "heal").history();
            hardly_served(&history, &windows(&history)).is_some()
        };
        assert_eq!([is_unknown(|second| second < 2), is_unknown(|second| second % 8 == 0)], [true, false]);
    }

    #[test]
    fn only_an_outage_that_no_fault_explains_counts() {
        assert_eq!([is_unknown(3, 29), is_unknown(3, 18), is_unknown(29, 29)], [true, false, false]);
    }
}
