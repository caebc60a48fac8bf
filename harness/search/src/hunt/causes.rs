//! Tells failures with one signature apart by the faults that they need.
//!
//! A run belongs to a finding if it has the faults that the finding needs, and passes without them. Any other gets an
//! experiment, and only if it needs its own faults it becomes another finding, `SIGNATURE@needs:FAULT+FAULT`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_checkers::run::{Window, windows};
use squall_history::History;

use crate::experiment::{Budget, Failure, Lab, Plans, with_only};
use crate::explain::needs::{Need, compare, kinds};
use crate::run::signature::CASE;

const MARK: &str = "@needs:";
/// What a signature says in place of faults if it needs none.
const NOTHING: &str = "no-fault";
/// The most findings of one signature, and the most experiments on it.
const CAUSES_MAX: usize = 4;
const EXPERIMENTS_MAX: u32 = 6;
/// The processor time of one experiment, as a multiple of its run's, and the least.
const TIME: (u32, Duration) = (20, Duration::from_secs(20));

/// Kinds of fault.
pub(super) type FaultKinds = BTreeSet<String>;

/// A signature without the faults that it needs.
pub(super) fn symptom_of(signature: &str) -> &str {
    signature.rsplit_once(MARK).map_or(signature, |(symptom, _)| symptom)
}

/// The signature that a test case or an exception shares with the others, if this is that of one.
pub(super) fn without_case(signature: &str) -> Option<String> {
    let (symptom, needs) = signature.split_at(symptom_of(signature).len());
    Some(format!("{}{needs}", symptom.split_once(CASE)?.0))
}

/// What follows the symptom in the signature of a failure that needs these faults.
pub(super) fn suffix(needed: &FaultKinds) -> String {
    format!(
        "{MARK}{}",
        if needed.is_empty() { NOTHING.to_owned() } else { Vec::from_iter(needed.iter().cloned()).join("+") }
    )
}

/// One finding of a signature.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Cause {
    /// What follows the symptom in its signature.
    suffix: String,
    /// It needs all of these if that is measured, and else perhaps some.
    harms: FaultKinds,
    /// Whether an experiment has shown that. If not, they are those of its first run.
    is_measured: bool,
}

/// The findings of each symptom.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Causes {
    all: BTreeMap<String, Vec<Cause>>,
    #[serde(skip)]
    experiments: BTreeMap<String, u32>,
}

/// Which finding a run belongs to.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Belongs {
    /// The one with this suffix.
    To(String),
    /// The one with this suffix, unless the run also fails without these faults.
    Unless(String, FaultKinds),
    /// The one with this suffix, which needs no fault, unless the run needs some.
    IfCalm(String),
    /// That takes an experiment.
    Unknown,
}

impl Causes {
    /// Adds the findings of another hunt. A suffix that both have keeps its meaning here.
    pub fn merge(&mut self, other: Causes) {
        for (symptom, causes) in other.all {
            let own = self.all.entry(symptom).or_default();
            let new =
                Vec::from_iter(causes.into_iter().filter(|it| own.iter().all(|own| own.suffix != it.suffix)));
            own.extend(new);
        }
    }

    /// Only the findings that have the symptom of this signature.
    pub fn about(&self, signature: &str) -> Causes {
        let own = self.all.get_key_value(symptom_of(signature));
        Causes {
            all: own.into_iter().map(|(symptom, all)| (symptom.clone(), all.clone())).collect(),
            ..Causes::default()
        }
    }

    /// Adds a finding from its signature, if that says what it needs.
    pub fn add_named(&mut self, signature: &str) {
        if let Some((symptom, needed)) = signature.rsplit_once(MARK) {
            let needed: FaultKinds =
                needed.split('+').filter(|it| *it != NOTHING).map(str::to_owned).collect();
            // An earlier hunt's first finding with this symptom may be this one, and would take its runs under the plain signature.
            let may_be_it =
                |it: &Cause| if it.is_measured { it.harms == needed } else { it.harms.is_superset(&needed) };
            self.all
                .entry(symptom.to_owned())
                .or_default()
                .retain(|it| !(it.suffix.is_empty() && may_be_it(it)));
            self.add(symptom, needed);
        }
    }

    /// Makes the runs of a finding get the signature that a merge has given it. Under the plain one they would replace the
    /// example of another cause.
    pub fn follow_renaming(&mut self, signature: &str) {
        let (symptom, suffix) = signature.split_at(symptom_of(signature).len());
        if self.all.get(symptom).into_iter().flatten().all(|it| it.suffix != suffix) {
            self.add_named(signature);
        }
    }

    /// Adds a finding that was shown to need these faults. Returns its suffix.
    pub fn add(&mut self, symptom: &str, harms: FaultKinds) -> String {
        let (causes, suffix) = (self.all.entry(symptom.to_owned()).or_default(), suffix(&harms));
        if causes.iter().all(|cause| cause.suffix != suffix) {
            causes.push(Cause { suffix: suffix.clone(), harms, is_measured: true });
        }
        suffix
    }

    /// Records what the finding with this signature was shown to need.
    pub fn record_needed_faults(&mut self, signature: &str, harms: FaultKinds) {
        let (symptom, suffix) = signature.split_at(symptom_of(signature).len());
        if let Some(cause) =
            self.all.get_mut(symptom).and_then(|all| all.iter_mut().find(|it| it.suffix == suffix))
        {
            (cause.harms, cause.is_measured) = (harms, true);
        }
    }

    /// The finding of a run that has this symptom and these `kinds` of faults. A lost reply does what a reset does, but may also
    /// do more, so no kind stands for another.
    pub fn of(&mut self, symptom: &str, kinds: &FaultKinds) -> Belongs {
        let causes = self.all.entry(symptom.to_owned()).or_default();
        if causes.is_empty() {
            causes.push(Cause { suffix: String::new(), harms: kinds.clone(), is_measured: false });
        }
        let fits = |cause: &&Cause| match cause.is_measured {
            true => cause.harms.is_subset(kinds) && !cause.harms.is_empty(),
            false => !cause.harms.is_disjoint(kinds),
        };
        match causes.iter().find(fits).or(causes.iter().find(|cause| cause.harms.is_empty())) {
            Some(cause) if cause.is_measured && !cause.harms.is_empty() => {
                Belongs::Unless(cause.suffix.clone(), cause.harms.clone())
            }
            Some(cause) if cause.is_measured && !kinds.is_empty() => Belongs::IfCalm(cause.suffix.clone()),
            Some(cause) => Belongs::To(cause.suffix.clone()),
            None => self.untold(symptom),
        }
    }

    /// The suffix of a run for which there is no time to experiment. `None` if it is the first, or if any cause of its symptom
    /// `is_known`, because the hunt's result may then depend on the answer.
    pub fn likeliest(
        &self,
        symptom: &str,
        history: &History,
        is_known: impl Fn(&str) -> bool,
    ) -> Option<String> {
        let causes = self.all.get(symptom).filter(|all| !all.iter().any(|it| is_known(&it.suffix)))?;
        let kinds = kinds_of(history);
        let fitting = causes.iter().find(|it| it.is_measured && it.harms.is_subset(&kinds));
        Some(fitting.map_or(String::new(), |it| it.suffix.clone()))
    }

    /// The finding of a run that fits none. Without an experiment it is the plain symptom, which no known cause hides.
    fn untold(&mut self, symptom: &str) -> Belongs {
        let experiments = self.experiments.entry(symptom.to_owned()).or_default();
        *experiments += 1;
        match self.all.get(symptom).map_or(0, Vec::len) < CAUSES_MAX && *experiments <= EXPERIMENTS_MAX {
            true => Belongs::Unknown,
            false => Belongs::To(String::new()),
        }
    }

    /// The suffix of a run after its experiment. `needed` is `None` if that has settled nothing.
    pub fn after(&mut self, symptom: &str, needed: Option<FaultKinds>) -> String {
        match (self.all.get_mut(symptom).and_then(|all| all.first_mut()), needed) {
            // Nothing shows that the first run needed its faults either.
            (Some(first), Some(needed)) if needed.is_empty() && !first.is_measured => {
                first.harms.clear();
                first.suffix.clone()
            }
            (_, Some(needed)) => self.add(symptom, needed),
            (_, None) => String::new(),
        }
    }
}

fn effective(history: &History) -> Vec<Window<'_>> {
    windows(history).into_iter().filter(|window| window.effective() != Some(false)).collect()
}

/// The kinds of a run's faults that had an effect.
fn kinds_of(history: &History) -> FaultKinds {
    effective(history).iter().flat_map(|window| kinds(history, window)).collect()
}

/// What becomes of a failure without some of its faults.
enum Less {
    Fails(Box<Failure>),
    Passes,
    Undecided,
}

/// Runs a failure without its faults of these kinds.
async fn without(lab: &mut Lab<'_>, failure: &Failure, gone: &FaultKinds) -> anyhow::Result<Less> {
    let history = &failure.history;
    let others = effective(history).into_iter().filter(|it| kinds(history, it).is_disjoint(gone));
    let plan = with_only(&failure.plan, others.map(|it| it.begin.id));
    let Some(trial) = lab.together(vec![plan], Plans::Whole).await?.pop() else { return Ok(Less::Undecided) };
    let otherwise = if lab.is_decided(&trial.result) { Less::Passes } else { Less::Undecided };
    Ok(trial.into_failure().map_or(otherwise, |less| Less::Fails(Box::new(less))))
}

/// The suffix of the finding that a failure belongs to, whose symptom `lab` wants and whose run `cost` so much. A finding that
/// `is_known` by its suffix does not fail the hunt, so it gets no run on trust.
pub(super) async fn assign(
    causes: &RefCell<Causes>,
    lab: &mut Lab<'_>,
    (mut failure, cost): (Failure, Duration),
    is_known: impl Fn(&str) -> bool,
) -> anyhow::Result<String> {
    let symptom = lab.wanted.signatures.concat();
    lab.add_checks(&failure.result);
    let unsettled = loop {
        let own = kinds_of(&failure.history);
        let belongs = causes.borrow_mut().of(&symptom, &own);
        let unsettled = match belongs {
            Belongs::Unknown => break String::new(),
            Belongs::To(suffix) => return Ok(suffix),
            Belongs::IfCalm(suffix) if !is_known(&suffix) => return Ok(suffix),
            Belongs::Unless(suffix, harms) if harms == own && !is_known(&suffix) => return Ok(suffix),
            Belongs::IfCalm(suffix) => match without(lab, &failure, &own).await? {
                Less::Fails(_) => return Ok(suffix),
                // A rare failure that needs no fault passes too, because the timing has changed.
                Less::Passes | Less::Undecided => suffix,
            },
            Belongs::Unless(suffix, harms) => match without(lab, &failure, &harms).await? {
                Less::Fails(less) => {
                    failure = *less;
                    continue;
                }
                Less::Undecided if is_known(&suffix) => String::new(),
                Less::Passes | Less::Undecided => return Ok(suffix),
            },
        };
        if causes.borrow_mut().untold(&symptom) != Belongs::Unknown {
            return Ok(unsettled);
        }
        break unsettled;
    };
    let needed = needed(lab, failure, cost).await?;
    Ok(if needed.is_some() { causes.borrow_mut().after(&symptom, needed) } else { unsettled })
}

/// The faults that a failure needs, if branches with and without them settle that. Its run `cost` so much.
async fn needed(
    lab: &mut Lab<'_>,
    mut failure: Failure,
    cost: Duration,
) -> anyhow::Result<Option<FaultKinds>> {
    lab.budget = Budget::of_cpu((cost * TIME.0).max(TIME.1));
    let history = Arc::clone(&failure.history);
    let all = effective(&history);
    if all.is_empty() {
        return Ok(Some(FaultKinds::new()));
    }
    let [with, without] = compare(lab, &failure, &windows(&history), 2).await?;
    match Need::of(with, without) {
        Need::Unsettled => return Ok(None),
        Need::Unneeded => return Ok(Some(FaultKinds::new())),
        Need::Needed => {}
    }
    for kind in all.iter().map(|window| &window.begin.kind).collect::<BTreeSet<_>>() {
        let others: Vec<u32> = effective(&failure.history)
            .iter()
            .filter(|it| it.begin.kind != *kind)
            .map(|it| it.begin.id)
            .collect();
        if !others.is_empty()
            && let Some((_, less)) = lab.first(&[with_only(&failure.plan, others)], Plans::Same).await?
        {
            failure = less;
        }
    }
    Ok(Some(kinds_of(&failure.history)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn harms(kinds: &[&str]) -> FaultKinds {
        kinds.iter().map(|kind| (*kind).to_owned()).collect()
    }

    #[test]
    fn a_fault_that_does_more_is_not_taken_for_the_one_that_is_needed() {
        let mut causes = Causes::default();
        causes.add_named("t/a@needs:reset");
        assert_eq!(causes.of("t/a", &harms(&["lost-reply"])), Belongs::Unknown);
        // The same before any need is measured.
        causes.of("t/b", &harms(&["lost-reply"]));
        assert_eq!(causes.of("t/b", &harms(&["reset"])), Belongs::Unknown);
    }

    fn unless(kinds: &[&str]) -> Belongs {
        Belongs::Unless(suffix(&harms(kinds)), harms(kinds))
    }

    #[test]
    fn only_a_run_that_needs_other_faults_is_another_finding() {
        let (mut causes, to) = (Causes::default(), |suffix: &str| Belongs::To(suffix.to_owned()));
        assert_eq!(causes.of("t/a", &harms(&["kill", "clock"])), to(""));
        assert_eq!(causes.of("t/a", &harms(&["clock"])), to(""));
        causes.record_needed_faults("t/a", harms(&["kill"]));
        assert_eq!(causes.of("t/a", &harms(&["clock", "pause"])), Belongs::Unknown);
        assert_eq!(
            (causes.after("t/a", None), causes.after("t/a", Some(harms(&["pause"])))),
            (String::new(), "@needs:pause".into())
        );
        assert_eq!(causes.of("t/a", &harms(&["pause", "loss"])), unless(&["pause"]));
    }

    #[test]
    fn a_later_hunt_names_a_cause_as_the_earlier_one_did() {
        let (mut earlier, mut later) = (Causes::default(), Causes::default());
        earlier.of("t/a", &harms(&["kill"]));
        earlier.after("t/a", Some(harms(&["pause"])));
        later.merge(earlier);
        assert_eq!(later.of("t/a", &harms(&["pause"])), unless(&["pause"]));
    }

    #[test]
    fn a_known_cause_keeps_its_runs_in_a_later_hunt() {
        for is_measured in [false, true] {
            let mut causes = Causes::default();
            causes.of("t/a", &harms(&["clock", "kill"]));
            if is_measured {
                causes.record_needed_faults("t/a", harms(&["kill"]));
            }
            causes.add_named("t/a@needs:kill");
            assert_eq!(causes.of("t/a", &harms(&["clock", "kill"])), unless(&["kill"]));
        }
    }

    #[test]
    fn a_known_cause_does_not_take_the_runs_of_another() {
        let mut causes = Causes::default();
        causes.add_named("t/a@needs:kill+pause");
        assert_eq!(causes.of("t/a", &harms(&["clock", "kill", "pause"])), unless(&["kill", "pause"]));
        assert_eq!(causes.of("t/a", &harms(&["pause"])), Belongs::Unknown);
        assert_eq!(causes.after("t/a", None), "");
    }
}
