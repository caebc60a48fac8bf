//! The command that repeats a run.

use std::path::Path;

use squall_cluster::shell_word;
use squall_engine::units::format_duration;

use super::{ALL, Choice, NONE, ProviderChoice, RunPlan, is_everything};

impl RunPlan {
    /// The command that repeats the run in this folder with its schedule and timing. Without a folder, a command with
    /// the run's settings as flags.
    pub(crate) fn reproduce(&self, dir: &Path) -> String {
        match dir.as_os_str().is_empty() {
            true => self.command(),
            false => format!("squall replay {}", shell_word(&dir.to_string_lossy())),
        }
    }

    /// A shell-quoted `squall run` command with the run's settings as flags.
    pub(crate) fn command(&self) -> String {
        let mut parts = vec!["squall run".to_owned()];
        let mut flag = |name: &str, value: String| parts.push(format!("--{name} {}", shell_word(&value)));
        flag("target", written(&self.target));
        flag("workload", written(&judged(self)));
        let faults = match self.faults.as_slice() {
            [] => NONE.to_owned(),
            faults if is_everything(faults) => ALL.to_owned(),
            faults => faults.iter().map(written).collect::<Vec<_>>().join(","),
        };
        flag("faults", faults);
        if self.provider != ProviderChoice::default() {
            flag("provider", self.provider.to_string());
        }
        flag("nodes", self.nodes.to_string());
        flag("concurrency", self.workers.to_string());
        flag("rate", self.rate.0.map_or("max".into(), |r| r.to_string()));
        flag("warm-up", format_duration(self.warm_up));
        flag("time-limit", format_duration(self.time_limit));
        flag("op-timeout", format_duration(self.op_timeout));
        flag("seed", self.seed.to_string());
        parts.join(" ")
    }
}

/// The workload with the plan's consistency model added to its options, unless that is `linearizable`.
fn judged(plan: &RunPlan) -> Choice {
    let mut choice = plan.workload.clone();
    if plan.consistency != "linearizable" {
        if choice.options.is_null() {
            choice.options = serde_json::json!({});
        }
        choice.options["consistency"] = plan.consistency.clone().into();
    }
    choice
}

/// Formats a choice for a flag such as `--target`. The flags parse YAML, so they accept JSON.
fn written(choice: &Choice) -> String {
    if choice.options.is_null() {
        return choice.name.clone();
    }
    serde_json::json!({ &choice.name: choice.options }).to_string()
}
