//! Decides the cause of a failure from its kind and from what the network has done meanwhile.

use super::timeline::Exposure;
use crate::declared::commands::suite::{Cause, Sign};

/// `None` if only an experiment can tell. `may_have_leftovers` says that an outage has cut an earlier case short, which may not
/// have cleaned up.
pub(in crate::declared::commands) fn weigh(
    sign: Sign,
    seen: Exposure,
    may_have_leftovers: bool,
) -> Option<Cause> {
    let is_cut_off = seen.is_broken && !seen.has_answer;
    // A dead connection fails without any packet, and a server may accept a request that it never answers.
    let is_unanswered = !seen.has_answer && (seen.follows_break || seen.has_traffic);
    match sign {
        _ if is_cut_off => Some(Cause::Outage),
        Sign::Outage => Some(Cause::Outage),
        Sign::Error if seen.ends_broken || is_unanswered => Some(Cause::Outage),
        Sign::Mixed if is_unanswered && seen.has_traffic => Some(Cause::Outage),
        _ if seen.is_broken || seen.follows_break || may_have_leftovers => None,
        Sign::Assertion if is_unanswered => Some(Cause::Unclear),
        Sign::Assertion if seen.may_hide_status => None,
        _ => Some(sign.cause()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The rules as the manual states them, for every possible exposure.
    #[test]
    fn only_an_undisturbed_assertion_is_convicted_and_none_with_an_answer_is_excused() {
        for bits in 0..128 {
            let [has_traffic, has_answer, is_broken, ends_broken, follows_break, leftovers, may_hide_status] =
                std::array::from_fn(|at| bits >> at & 1 == 1);
            if ends_broken && !is_broken || (has_answer || is_broken) && !has_traffic {
                continue;
            }
            let seen = Exposure {
                has_traffic,
                has_answer,
                is_broken,
                ends_broken,
                follows_break,
                may_hide_status,
                ..Exposure::default()
            };
            let is_calm = !is_broken && !follows_break && !leftovers && has_answer == has_traffic;
            for sign in [Sign::Assertion, Sign::Mixed, Sign::Error, Sign::Outage] {
                let cause = weigh(sign, seen, leftovers);
                assert_eq!(
                    cause == Some(Cause::WrongAnswer),
                    sign == Sign::Assertion && is_calm && !may_hide_status,
                    "{sign:?} {seen:?}"
                );
                let must_count = has_answer && matches!(sign, Sign::Assertion | Sign::Mixed)
                    || is_calm && sign != Sign::Outage;
                assert!(!must_count || cause != Some(Cause::Outage), "{sign:?} {seen:?}");
            }
        }
    }
}
