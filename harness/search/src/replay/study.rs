//! Measures a failure while the faulty program still exists: how often nearby runs fail, and from when all of them do.

use std::iter::repeat_n;
use std::path::Path;
use std::time::Instant;

use squall_campaign::Registry;
use squall_campaign::run::simulation::{self, keep_nearby};
use squall_engine::Stop;
use squall_history::{FaultPhase, History};
use squall_reports::text::operation;
use squall_reports::{Inevitable, Nearby, Rate};
use squall_simulated::Summary;

use super::branches::{Brancher, Ending, NearbyLimits, Tried};
use crate::experiment::deadline;
use crate::run::stored::Stored;

/// After this many failures a rate is known well enough to judge a fix.
const FAILURES: u32 = 20;
/// Bisection takes a time as too late if this many branches from it fail in a row.
const QUICK: u32 = 4;
/// The final time needs this many. They would all fail by chance in 3 % of the cases if three in four did.
const SURE: u32 = 12;
/// Bisection ends at this width, in nanoseconds.
const RESOLUTION: u64 = 50_000;
/// How long before the failure's last avoidable moment a second rate is measured, in nanoseconds. A fix changes nothing
/// before the faulty code runs, so it can be judged by branches from there, which fail more often than those from the start.
const LEAD: u64 = 20_000_000;
/// How many operations and faults are listed for the decisive moment.
const LISTED: usize = 12;

/// Studies the failed simulated run in the folder `run`, stores the result there and adds it to the report. The programs
/// must not have changed since the run. Branches run below `scratch`, an existing folder. Returns None for other runs,
/// and if `stop` is raised.
pub(crate) async fn study(
    registry: &Registry,
    run: &Path,
    scratch: &Path,
    budget: &NearbyLimits,
    stop: &Stop,
) -> anyhow::Result<Option<Nearby>> {
    let stored = Stored::read(run)?;
    let Some(summary) = Summary::of(&stored.dir).filter(|_| !stored.findings().is_empty()) else {
        return Ok(None);
    };
    let history = stored.history()?;
    let mut brancher = Brancher::new(registry, &stored, &history, scratch, budget, stop)?;
    let mut nearby = Nearby::default();
    // The rate from the start gets half of the time first, because it is the only one that holds for any change.
    let end = deadline(budget.time);
    brancher.lab.allow_until(Some(deadline(budget.time / 2)));
    let mut start = Rate::at(0);
    measure(&mut brancher, &mut start, budget.runs).await?;
    brancher.lab.allow_until(Some(Instant::now() + end.saturating_duration_since(Instant::now()) * 3 / 4));
    if start.failed < start.runs && !brancher.lab.is_over() {
        brancher.check_snapshots(stored.result.hash.as_ref()).await?;
        nearby.inevitable = bisect(&mut brancher, (summary.virtual_seconds * 1e9) as u64).await?;
    }
    brancher.lab.allow_until(Some(end));
    if let Some(found) = &mut nearby.inevitable
        && let Some(avoidable) = found.avoidable_nanos
    {
        found.during = during(&history, avoidable, found.certain_nanos);
        if avoidable > LEAD && start.failed < FAILURES {
            let mut late = Rate::at(avoidable - LEAD);
            measure(&mut brancher, &mut late, budget.runs / 2).await?;
            nearby.rates.push(late);
        }
    }
    measure(&mut brancher, &mut start, budget.runs).await?;
    if start.failed == start.runs && start.runs >= SURE {
        nearby.inevitable = Some(inevitable(None, 0, start.runs));
    }
    nearby.rates.insert(0, start);
    nearby.restored = brancher.lab.restored();
    // The faulty program may be gone before the next try, so an interrupted measurement is kept unless there is a larger one.
    let before = simulation::nearby(&stored.dir).and_then(|it| Some(it.rates.first()?.runs));
    if !stop.is_stopped() || start.runs > before.unwrap_or(0) {
        keep_nearby(&stored.dir, &nearby)?;
    }
    Ok((!stop.is_stopped()).then_some(nearby))
}

/// Adds branches to `rate` until it has `runs` of them, or enough failures.
async fn measure(brancher: &mut Brancher<'_>, rate: &mut Rate, runs: u32) -> anyhow::Result<()> {
    let missing = if rate.failed < FAILURES { runs.saturating_sub(rate.runs) } else { 0 };
    let times = repeat_n(rate.at_nanos, missing as usize);
    brancher
        .run(times, |tried| {
            tried.count_in(rate);
            rate.failed >= FAILURES
        })
        .await
}

fn inevitable(avoidable: Option<u64>, certain: u64, runs: u32) -> Inevitable {
    let mut found = Inevitable::default();
    (found.avoidable_nanos, found.certain_nanos, found.runs) = (avoidable, certain, runs);
    found
}

/// Narrows down the time from which every branch fails. A branch from the start is known to avoid the failure. If the time
/// runs out, the result is the narrowest stretch so far.
async fn bisect(brancher: &mut Brancher<'_>, end: u64) -> anyhow::Result<Option<Inevitable>> {
    let mut avoidable = 0;
    // Times from which all branches have failed so far, the earliest last. A time can turn out to be avoidable later.
    let mut certain: Vec<Rate> = Vec::new();
    while !brancher.lab.is_over() {
        let upper = certain.last().map_or(end, |rate| rate.at_nanos);
        let (mut rate, wanted) = match upper.saturating_sub(avoidable) > RESOLUTION {
            true => (Rate::at(avoidable.midpoint(upper) / 1000 * 1000), QUICK),
            false => match certain.pop_if(|rate| rate.runs < SURE) {
                Some(rate) => (rate, SURE),
                None => break,
            },
        };
        let mut avoided = false;
        let times = repeat_n(rate.at_nanos, (wanted - rate.runs) as usize);
        let count = |tried: Tried| {
            tried.count_in(&mut rate);
            avoided |= tried.ending != Ending::Same;
            avoided
        };
        brancher.run(times, count).await?;
        if avoided {
            avoidable = rate.at_nanos;
        } else if rate.runs >= QUICK {
            certain.push(rate);
        }
    }
    Ok(certain.last().map(|rate| inevitable(Some(avoidable), rate.at_nanos, rate.runs)))
}

/// The faults and operations that were in progress at some time from `from` to `to`.
fn during(history: &History, from: u64, to: u64) -> Vec<String> {
    let ended = |id: u32| {
        history.faults.iter().any(|it| it.id == id && it.phase == FaultPhase::End && it.time < from)
    };
    let faults =
        history.faults.iter().filter(|it| it.phase == FaultPhase::Begin && it.time <= to && !ended(it.id));
    let faults = faults.map(|fault| format!("{}: {}", fault.kind, fault.description));
    let operations = history.ops().filter(|op| op.start <= to && op.end >= from).map(|op| {
        let node = history.node_of(op.process).map(|node| format!(" on {node}")).unwrap_or_default();
        format!("operation {}{node}: {}", op.index, operation(&op))
    });
    let mut all: Vec<String> = faults.chain(operations).collect();
    if all.len() > LISTED {
        let more = all.split_off(LISTED).len();
        all.push(format!("and {more} more"));
    }
    all
}
