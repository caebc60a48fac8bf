//! Benchmarks every model on correct and broken histories with unanswered operations, and reports the worst seed.
//!
//! Each family runs in its own process, so that its memory does not count for the next. Times are processor times of one
//! thread, which depend little on what else the machine does.

use std::env;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anyhow::{Context as _, bail};
use nix::time::{ClockId, clock_gettime};
use squall_campaign::memory::{peak_bytes, reset_peak};
use squall_checkers::internal::{Family, families};
use squall_checkers::{Budget, Valid, Verdict};
use squall_history::History;

use super::checkers::{INPUT, in_child};
use super::{CLIFFS, Emit, Row};

/// The environment variable with the number of seeds for each size, such as `20,20,3`.
const SEEDS: &str = "SQUALL_BENCH_SEEDS";
const SIZES: [u32; 3] = [1_000, 10_000, 100_000];
const UNANSWERED_PERCENT: [u64; 3] = [0, 2, 10];
/// The sizes that have goals: seconds and bytes.
const GOALS: [(u32, f64, f64); 2] = [(10_000, 1.0, 200e6), (100_000, 10.0, 500e6)];
/// The goal for the time of ten times the input.
const GROWTH: f64 = 15.0;
/// A check is stopped after this long, and counts as undecided.
const LIMIT: Duration = Duration::from_secs(60);

pub(super) fn rows(emit: Emit) -> anyhow::Result<()> {
    let Ok(name) = env::var(INPUT) else {
        return families().iter().try_for_each(|family| in_child(CLIFFS, family.name, None));
    };
    let family = families().into_iter().find(|family| family.name == name);
    let family = family.with_context(|| format!("{INPUT}: there is no input `{name}`"))?;
    let mut before = None;
    for (size, seeds) in SIZES.into_iter().zip(seeds()?).filter(|(_, seeds)| *seeds > 0) {
        reset_peak();
        let Worst { seconds, case, undecided, shown } = worst(&family, size, seeds)?;
        let (name, goal) =
            (format!("checkers/cliffs/{name}/{size}"), GOALS.iter().find(|goal| goal.0 == size));
        let note =
            format!("{case}; {seeds} seeds, {undecided} undecided; anomalies of up to {shown} operations");
        emit(Row { reach: goal.map(|goal| goal.1), note: Some(note), ..Row::new(&name, seconds, "s") })?;
        emit(Row {
            reach: goal.map(|goal| goal.2),
            ..Row::new(format!("{name}/peak"), peak_bytes() as f64, "bytes")
        })?;
        if let Some((_, smaller)) =
            before.replace((size, seconds)).filter(|(smaller, _)| smaller * 10 == size)
        {
            emit(Row::new(format!("{name}/growth"), seconds / smaller, "times").reach(GROWTH))?;
        }
    }
    Ok(())
}

fn seeds() -> anyhow::Result<[u64; 3]> {
    let Ok(text) = env::var(SEEDS) else { return Ok([20; 3]) };
    let numbers: Option<Vec<u64>> = text.split(',').map(|number| number.trim().parse().ok()).collect();
    let numbers = numbers.and_then(|numbers| numbers.try_into().ok());
    numbers.with_context(|| {
        format!("{SEEDS} is `{text}`; give a number for each of the sizes {SIZES:?}, such as 20,20,3")
    })
}

#[derive(Default)]
struct Worst {
    seconds: f64,
    /// The history that took this long.
    case: String,
    undecided: u32,
    /// The most operations that an anomaly names.
    shown: usize,
}

fn worst(family: &Family, size: u32, seeds: u64) -> anyhow::Result<Worst> {
    let mut worst = Worst::default();
    for (percent, is_broken) in UNANSWERED_PERCENT.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        for seed in 1..=seeds {
            let case = format!(
                "{}, {percent} % unanswered, seed {seed}",
                if is_broken { "broken" } else { "correct" }
            );
            let (verdict, seconds) = timed(family, &family.history(size, percent, is_broken, seed))?;
            match verdict.valid {
                Valid::Unknown => worst.undecided += 1,
                valid if (valid == Valid::No) == is_broken => {}
                _ => bail!("{}, {size} operations, {case}: the verdict is wrong", family.name),
            }
            worst.shown =
                verdict.anomalies.iter().map(|it| it.operations.len()).fold(worst.shown, usize::max);
            if seconds > worst.seconds {
                (worst.seconds, worst.case) = (seconds, case);
            }
        }
    }
    Ok(worst)
}

fn timed(family: &Family, history: &History) -> anyhow::Result<(Verdict, f64)> {
    let spent = || clock_gettime(ClockId::CLOCK_PROCESS_CPUTIME_ID).map(Duration::from);
    let mut budget = Budget::default();
    budget.threads = 1;
    let ((running, ended), budget) = (mpsc::channel::<()>(), &budget);
    thread::scope(|scope| {
        scope.spawn(move || {
            (ended.recv_timeout(LIMIT) == Err(RecvTimeoutError::Timeout)).then(|| budget.stop())
        });
        let begun = spent()?;
        let verdict = family.judge(history, false, budget);
        drop(running);
        Ok((verdict, (spent()? - begun).as_secs_f64()))
    })
}
