//! `squall raftkv museum --hunt --compare N`: how much sooner guided hunts find each bug than plain seeds do.

use serde::Serialize;
use squall_campaign::{Exit, Registry};
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;
use squall_search::HuntOptions;

use super::MuseumObserver;
use super::exhibit::{Exhibit, NONE};
use super::hunt::{Settings, prepare};
use super::table::table;

/// The distance between the first seeds of two hunts for one bug.
const SEEDS_APART: u64 = 1_000_000;

/// What one hunt spent until it found its bug, or until it ended.
#[derive(Clone, Copy, Debug, Serialize)]
struct Effort {
    found: bool,
    runs: u64,
    cpu_seconds: f64,
}

/// The hunts for one bug, in pairs with the same first seed.
#[derive(Debug, Serialize)]
struct Row {
    bug: String,
    guided: Vec<Effort>,
    random: Vec<Effort>,
    /// The ratio of the median processor times; null if neither kind of hunt found the bug.
    speedup: Option<f64>,
}

/// Guided hunts compared with hunts of plain seeds.
#[derive(Debug, Serialize)]
pub struct GuidanceScore {
    schema_version: u32,
    /// The median of the bugs' speedups.
    speedup: Option<f64>,
    bugs: Vec<Row>,
    #[serde(skip)]
    exit: Exit,
}

/// Hunts for each of `bugs`, or for all if it is empty, `pairs` times with guidance and as often without.
pub async fn compare_guidance(
    registry: &Registry,
    (bugs, settings): (&[String], Settings),
    pairs: u64,
    options: &HuntOptions,
    stop: &Stop,
    observer: &dyn MuseumObserver,
) -> anyhow::Result<GuidanceScore> {
    let (mut rows, mut exit) = (Vec::new(), Exit::Valid);
    'bugs: for exhibit in Exhibit::hunted(bugs)? {
        let (mut guided, mut random) = (Vec::new(), Vec::new());
        for pair in 0..pairs {
            for (kind, efforts) in [("guided", &mut guided), ("random", &mut random)] {
                let mut options = options.clone();
                options.store = options.store.join(kind).join(&exhibit.bug);
                options.seed = options.seed.wrapping_add(pair * SEEDS_APART);
                options.guided = kind == "guided";
                let hunted =
                    prepare(registry, &exhibit, settings).await?.run(&options, stop, observer).await?;
                observer.bug_hunted(&format!("{} ({kind})", exhibit.bug), &hunted);
                if hunted.exit == Exit::Interrupted || hunted.tally.broke * 2 > hunted.seeds {
                    exit = hunted.exit;
                    break 'bugs;
                }
                efforts.push(match hunted.findings.first() {
                    Some(first) => Effort {
                        found: true,
                        runs: first.first_after_runs,
                        cpu_seconds: first.first_after_cpu_seconds,
                    },
                    None => Effort { found: false, runs: hunted.seeds, cpu_seconds: hunted.cpu_seconds },
                });
            }
        }
        let row = Row::new(exhibit.bug, guided, random);
        if row.bug == NONE && row.speedup.is_some() {
            exit = Exit::Invalid;
        }
        rows.push(row);
    }
    let speedup = median(rows.iter().filter_map(|row| row.speedup).collect());
    Ok(GuidanceScore { schema_version: SCHEMA_VERSION, speedup, bugs: rows, exit })
}

impl Row {
    /// A hunt that missed its bug counts with what it spent, which understates a difference.
    fn new(bug: String, guided: Vec<Effort>, random: Vec<Effort>) -> Row {
        let time = |efforts: &[Effort]| median(efforts.iter().map(|effort| effort.cpu_seconds).collect());
        let times =
            time(&random).zip(time(&guided)).filter(|_| guided.iter().chain(&random).any(|e| e.found));
        Row { bug, guided, random, speedup: times.map(|(random, guided)| random / guided.max(0.01)) }
    }
}

fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    Some((values.get(values.len() / 2)? + values[(values.len() - 1) / 2]) / 2.0)
}

impl GuidanceScore {
    /// Fails only if a hunt could not be carried out, or reported a bug in the correct store.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// The medians as a Markdown table.
    pub fn table(&self) -> String {
        let header = [
            "bug",
            "guided: found",
            "runs",
            "processor s",
            "random: found",
            "runs",
            "processor s",
            "speedup",
        ];
        let shown = |value: Option<f64>| value.map_or("–".to_owned(), |value| format!("{value:.1}"));
        let cells = |efforts: &[Effort]| {
            let of = |measure: fn(&Effort) -> f64| shown(median(efforts.iter().map(measure).collect()));
            let found = efforts.iter().filter(|effort| effort.found).count();
            vec![format!("{found}/{}", efforts.len()), of(|e| e.runs as f64), of(|e| e.cpu_seconds)]
        };
        let row = |row: &Row| {
            [vec![row.bug.clone()], cells(&row.guided), cells(&row.random), vec![shown(row.speedup)]].concat()
        };
        let rows: Vec<_> =
            [header.map(str::to_owned).to_vec()].into_iter().chain(self.bugs.iter().map(row)).collect();
        format!("{}\nmedian speedup: {}\n", table(&rows), shown(self.speedup))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_speedup_is_the_ratio_of_medians_and_needs_a_find() {
        let efforts = |found, times: &[f64]| {
            times.iter().map(|&cpu_seconds| Effort { found, runs: 1, cpu_seconds }).collect()
        };
        let speedup = |found| {
            Row::new("b".into(), efforts(found, &[9.0, 1.0, 2.0]), efforts(false, &[4.0, 8.0])).speedup
        };
        assert_eq!((speedup(true), speedup(false)), (Some(3.0), None));
    }
}
