//! Prints the events of campaigns and searches to standard error.

use std::path::Path;
use std::time::Duration;

use squall_campaign::campaign::{Campaign, Dropped, RunPlan};
use squall_campaign::run::{CampaignObserver, Job, RunObserver};
use squall_engine::Progress;
use squall_reports::RunResult;
use squall_reports::hunt::Finding;
use squall_reports::text::counted;
use squall_search::{HuntSummary, SearchObserver, Tally};

use super::display::ProgressDisplay;
use super::preview::{about, estimate};
use crate::look::{clear_progress, is_live, is_quiet, note, print_result, show_progress};
use crate::output::say;

/// The observer that all commands use.
pub(crate) struct Console;

impl RunObserver for Console {
    fn run_planned(&self, plan: &RunPlan) {
        for warning in &plan.warnings {
            say(&format!("{}: {warning}", plan.name));
        }
    }

    fn track(&self, job: &Job, progress: &Progress, (number, total): (usize, usize)) -> Box<dyn Send> {
        let prefix = if total > 1 { format!("[{number}/{total}] ") } else { String::new() };
        Box::new(ProgressDisplay::start(progress.clone(), job.phases(), prefix))
    }

    fn run_finished(&self, result: &RunResult) {
        print_result(result);
    }
}

impl CampaignObserver for Console {
    fn campaign_started(&self, campaign: &Campaign, plans: &[RunPlan], folder: &Path, resumed: bool) {
        if resumed {
            let caveat =
                "the results that it keeps may be older than your latest change of a program or file";
            say(&format!("warning: resuming {}; {caveat}", folder.display()));
        }
        // Simulated commands without faults, such as those of crash states, take as long as they compute.
        let computes = |plan: &RunPlan| {
            plan.workload.name == "commands" && plan.provider.name() == "simulated" && plan.kinds().is_empty()
        };
        let time = if plans.iter().all(computes) {
            String::new()
        } else {
            format!(", about {}", about(estimate(plans, campaign.parallel)))
        };
        note(&format!("seed {}{time}, results in {}", campaign.seed, folder.display()));
    }

    fn run_started(&self, name: &str, (number, total): (usize, usize), remaining: Option<Duration>) {
        if total > 1 {
            let left = remaining.map_or(String::new(), |time| format!(", about {} left", about(time)));
            note(&format!("[{number}/{total}] {name}{left}"));
        }
    }

    fn store_pruned(&self, pruned: usize, size: u64, limit: u64) {
        if pruned > 0 {
            note(&format!("the store is full: removed the logs and reports of {pruned} old runs"));
        }
        if size > limit {
            say(&format!("the store is still {size} bytes after pruning; raise `store_limit` ({limit})"));
        }
    }
}

impl SearchObserver for Console {
    fn hunt_started(&self, folder: &Path, tried: usize, dropped: &[Dropped]) {
        match tried {
            0 => note(&format!("results in {}", folder.display())),
            _ => note(&format!("resuming {} after {}", folder.display(), counted(tried as u64, "seed"))),
        }
        if !dropped.is_empty() {
            let names: Vec<&str> = dropped.iter().map(|d| d.fault.as_str()).collect();
            note(&format!("skipping faults that the provider does not support: {}", names.join(", ")));
        }
    }

    fn progress_interval(&self) -> Duration {
        if is_live() { Duration::from_millis(200) } else { Duration::from_secs(30) }
    }

    fn hunt_progress(&self, tally: Tally, elapsed: Duration, limit: Duration) {
        if !is_quiet() {
            let left = about(limit.saturating_sub(elapsed));
            show_progress(&format!("{}, {left} left", hunt_status(tally, elapsed)));
        }
    }

    fn hunt_paused(&self) {
        clear_progress();
    }

    fn seed_diverged(&self, seed: u64) {
        say(&format!("seed {seed} gave two different runs: this is a bug in the provider"));
    }

    fn hunt_found(&self, finding: &Finding, folder: &Path) {
        clear_progress();
        super::hunt::print_finding(finding, folder);
    }

    fn hunt_noted(&self, text: &str) {
        clear_progress();
        say(text);
    }

    fn hunt_finished(&self, summary: &HuntSummary) {
        super::hunt::print_summary(
            summary,
            &hunt_status(summary.tally, Duration::from_secs_f64(summary.seconds)),
        );
    }

    fn baseline_tried(&self, faults: usize, found: u32, times: u32) {
        say(&format!("original run with {faults} faults: failed {found} of {times}"));
        if found == 0 {
            say("the failure did not come again, so nothing was shrunk (try `squall shrink --times 10`)");
        }
    }

    fn candidate_tried(&self, change: &str, found: u32, times: u32, accepted: bool) {
        say(&format!("{change}: failed {found} of {times}{}", if accepted { ", accepted" } else { "" }));
    }

    fn shrink_stopped(&self, interrupted: bool) {
        say(if interrupted { "shrinking was interrupted" } else { "shrinking reached its time limit" });
    }

    fn shrink_finished(&self, file: &Path, found: u32, times: u32) {
        say(&format!("the smallest campaign failed {found} of {times}: written to {}", file.display()));
    }

    fn explained(&self, story: &squall_reports::internal::Story, folder: &Path) {
        super::explain::print_story(story, folder);
    }

    fn replay_note(&self, text: &str) {
        say(text);
    }

    fn replay_diverged(&self, difference: &str) {
        say(difference);
    }
}

fn hunt_status(tally: Tally, time: Duration) -> String {
    let rate = tally.seeds() as f64 / time.as_secs_f64().max(1e-3) * 60.0;
    let mut text = format!("{} in {}, {rate:.0} per minute", counted(tally.seeds(), "seed"), about(time));
    for (count, what) in [(tally.unknown, "unknown"), (tally.broke, "with harness errors")] {
        if count > 0 {
            text = format!("{text}, {count} {what}");
        }
    }
    text
}
