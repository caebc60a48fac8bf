//! `squall raftkv museum --hunt`: one hunt per bug, all with the same generic campaign.

use std::collections::BTreeSet;

use serde::Serialize;
use squall_campaign::campaign::Campaign;
use squall_campaign::{Exit, Registry};
use squall_checkers::Valid;
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;
use squall_search::{Fixed, Hunt, HuntOptions};

use super::MuseumObserver;
use super::exhibit::{Exhibit, NONE};
use super::score::first_of;
use super::table::table;

/// Which settings the hunts use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Settings {
    /// The museum's generic campaign.
    Campaign,
    /// Those that `squall hunt` draws if it is given only the target.
    Drawn,
}

pub(super) async fn prepare<'a>(
    registry: &'a Registry,
    exhibit: &Exhibit,
    settings: Settings,
) -> anyhow::Result<Hunt<'a>> {
    if settings == Settings::Campaign {
        return Hunt::prepare(registry, exhibit.campaign.clone()).await;
    }
    let mut targets = exhibit.campaign.targets.clone();
    for options in targets.iter_mut().filter_map(|target| target.options.as_object_mut()) {
        options.retain(|name, _| name == "bug");
    }
    Hunt::drawing(registry, Campaign { targets, ..Campaign::to_hunt() }, Fixed::default()).await
}

/// The result of the hunt for one bug.
#[derive(Clone, Debug, Serialize)]
struct Row {
    bug: String,
    found: bool,
    /// The number of seeds tried.
    seeds: u64,
    seconds: f64,
    cpu_seconds: f64,
    /// The types of the anomalies found.
    anomalies: BTreeSet<String>,
    reason: Option<String>,
}

/// The results of one hunt per bug.
#[derive(Debug, Serialize)]
pub struct HuntScore {
    schema_version: u32,
    /// How many of the bugs were found.
    found: usize,
    bugs: usize,
    hunts: Vec<Row>,
    #[serde(skip)]
    exit: Exit,
}

/// Hunts for each of `bugs`, or for all if it is empty. Each hunt gets its own store below that of `options`.
pub async fn hunt(
    registry: &Registry,
    (bugs, settings): (&[String], Settings),
    options: &HuntOptions,
    stop: &Stop,
    observer: &dyn MuseumObserver,
) -> anyhow::Result<HuntScore> {
    let (mut hunts, mut exit) = (Vec::new(), Exit::Valid);
    for exhibit in Exhibit::hunted(bugs)? {
        let mut options = options.clone();
        options.store = options.store.join("hunt").join(&exhibit.bug);
        let hunted = prepare(registry, &exhibit, settings).await?.run(&options, stop, observer).await?;
        observer.bug_hunted(&exhibit.bug, &hunted);
        let checks = hunted.run.iter().flat_map(|run| run.checks.values()).filter(|c| c.valid == Valid::No);
        let row = Row {
            bug: exhibit.bug,
            found: hunted.run.is_some(),
            seeds: hunted.seeds,
            seconds: hunted.seconds,
            cpu_seconds: hunted.cpu_seconds,
            anomalies: checks.flat_map(|check| &check.anomalies).map(|a| a.kind.clone()).collect(),
            reason: hunted.run.map(|run| run.reason),
        };
        match hunted.exit {
            Exit::Interrupted | Exit::Broken => {
                exit = hunted.exit;
                break;
            }
            // Fail if a bug was missed, or if an anomaly was reported in the correct store.
            _ if row.found == (row.bug == NONE) => exit = Exit::Invalid,
            _ => {}
        }
        hunts.push(row);
    }
    let bugs = || hunts.iter().filter(|row| row.bug != NONE);
    let (found, bugs) = (bugs().filter(|row| row.found).count(), bugs().count());
    Ok(HuntScore { schema_version: SCHEMA_VERSION, found, bugs, hunts, exit })
}

impl HuntScore {
    /// The outcome of all hunts together.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// The score as a Markdown table.
    pub fn table(&self) -> String {
        let HuntScore { found, bugs, hunts, .. } = self;
        let header = ["bug", "found after s", "simulations", "anomalies"].map(str::to_owned).to_vec();
        let cells = hunts.iter().map(|row| {
            let after = if row.found { format!("{:.0}", row.seconds) } else { "–".to_owned() };
            vec![row.bug.clone(), after, row.seeds.to_string(), first_of(&row.anomalies)]
        });
        let table = table(&[header].into_iter().chain(cells).collect::<Vec<_>>());
        format!("{table}\n{found} of {bugs} bugs found\n")
    }
}
