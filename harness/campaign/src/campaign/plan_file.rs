//! A run's `run.yaml`. Each typed use of the YAML library compiles all of it again, so the other crates call these.

use anyhow::Context as _;

use super::RunPlan;

/// The text of the file.
pub fn plan_text(plan: &RunPlan) -> anyhow::Result<String> {
    serde_yaml::to_string(plan).context("the resolved run cannot be written as YAML")
}

/// Reads that text.
pub fn parse_plan(text: &str) -> anyhow::Result<RunPlan> {
    Ok(serde_yaml::from_str(text)?)
}
