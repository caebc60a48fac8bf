//! Looks for a failure under harsher faults, before it is called gone.

use std::time::Duration;

use squall_campaign::campaign::RunPlan;
use squall_campaign::run::simulation::story;
use squall_reports::text::seconds;

use super::blind::Sight;
use super::branches::{Brancher, Ending};
use super::variants::{unrepeatable, variants};
use crate::SearchObserver;
use crate::experiment::{deadline, with_only};
use crate::reduce::candidates::works;
use crate::run::stored::{Stored, has_roles};

/// What the variants have shown.
#[derive(Default)]
pub(super) struct Harsher {
    /// The first with the stored anomaly, and how it differs.
    pub same: Option<(String, RunPlan)>,
    pub other: Option<(String, RunPlan)>,
    /// The number of those that could have shown the anomaly, and lack it.
    pub passed: u32,
    /// The number of those that are no valid campaign, or whose faults had no effect.
    pub void: u32,
    /// Why the failure may still be there. One such run is enough, because a raised limit shows only in the harshest.
    pub doubt: Option<String>,
}

/// The variants are made from the smallest run if there is one, which has only the faults that matter. None starts after `time`.
pub(super) async fn search(
    brancher: &mut Brancher<'_>,
    stored: &Stored,
    time: Duration,
    observer: &dyn SearchObserver,
) -> anyhow::Result<Harsher> {
    let (mut found, registry) = (Harsher::default(), brancher.lab.runner.registry);
    let mut smallest = story(&stored.dir).and_then(|it| Stored::read(&stored.dir.join(it.run)).ok());
    // A fix may have added a role.
    smallest
        .iter_mut()
        .filter(|it| has_roles(&it.plan, registry))
        .for_each(|it| it.plan.nodes = stored.plan.nodes);
    let source = smallest.as_ref().unwrap_or(stored);
    let sight = Sight::of(source, &source.history()?).for_other_faults();
    let (all, invalid): (Vec<_>, Vec<_>) =
        variants(source, &stored.plan, registry)?.into_iter().partition(|(_, it)| works(it, registry));
    found.void = invalid.len() as u32;
    let length = seconds(all.iter().map(|(_, it)| it.time_limit.as_secs_f64()).sum());
    observer.replay_note(&format!(
        "no nearby run has the anomaly; trying harsher faults in {} runs, with {length} of virtual time",
        all.len()
    ));
    brancher.lab.allow_until(None);
    let (end, parallel) = (deadline(time), brancher.lab.parallel);
    for (nth, batch) in all.chunks(parallel).enumerate() {
        if std::time::Instant::now() >= end {
            let (done, all) = (nth * parallel, all.len());
            found.doubt.get_or_insert(format!(
                "the time was up after {done} of {all} harsher runs; raise `--time-limit`"
            ));
            break;
        }
        for tried in brancher.others(batch.iter().map(|(_, it)| it.clone()), &sight).await? {
            let how = batch[tried.at as usize].0.clone();
            let needs_no_fault = matches!(tried.ending, Ending::Same | Ending::Other)
                && brancher
                    .others([with_only(&tried.plan, [])], &sight)
                    .await?
                    .iter()
                    .any(|it| it.ending == tried.ending);
            let length = seconds(tried.plan.time_limit.as_secs_f64());
            match (tried.ending, tried.doubt) {
                _ if needs_no_fault => drop(found.doubt.get_or_insert(format!(
                    "a run of {length} fails even without faults. Either a limit was only raised, or the test assumes a short run"
                ))),
                (Ending::Same, _) => return Ok(Harsher { same: Some((how, tried.plan)), ..found }),
                (Ending::Other, _) => drop(found.other.get_or_insert((how, tried.plan))),
                _ if tried.is_unharmed && !tried.has_hung => found.void += 1,
                (_, Some(doubt)) => drop(found.doubt.get_or_insert(format!("with {how}, {doubt}"))),
                (_, None) => found.passed += 1,
            }
        }
    }
    if let Some(call) = unrepeatable(source)? {
        found.doubt.get_or_insert(format!(
            "squall cannot fail `{call}` twice in a row, so a single retry would pass too"
        ));
    } else if found.void > found.passed && !source.result.faults.is_empty() {
        found
            .doubt
            .get_or_insert_with(|| "most harsher faults cannot be injected, or have no effect".to_owned());
    }
    Ok(found)
}
