//! The table of the anomalies that each run of the workload `isolation` met.

use std::path::Path;

use serde_json::Value as Json;
use squall_reports::RunResult;

const CHECK: &str = "isolation";
const LEGEND: &str = "✓ prevented   — occurs   R/O prevented only for reads   ? not tried";

/// The table, if the campaign in this folder has such runs.
pub(super) fn table(folder: &Path, runs: &[RunResult]) -> Option<String> {
    let cells = |run: &RunResult| {
        let results: Json =
            serde_json::from_slice(&std::fs::read(folder.join(&run.name).join("results.json")).ok()?).ok()?;
        let table = results["verdicts"].as_array()?.iter().find_map(|verdict| verdict.get(CHECK))?;
        let cells = serde_json::from_value::<Vec<(String, String)>>(table.clone()).ok()?;
        Some((label(folder, run).unwrap_or_else(|| run.name.clone()), cells))
    };
    rendered(&runs.iter().filter(|run| run.checks.contains_key(CHECK)).filter_map(cells).collect::<Vec<_>>())
}

/// The target with its options, which the run's name may only have as a hash.
fn label(folder: &Path, run: &RunResult) -> Option<String> {
    let plan: Json =
        serde_yaml::from_slice(&std::fs::read(folder.join(&run.name).join("run.yaml")).ok()?).ok()?;
    let option = |(name, value): (&String, &Json)| {
        format!("{name}={}", value.as_str().map_or_else(|| value.to_string(), str::to_owned))
    };
    let options: Vec<String> = plan["target"]["options"].as_object()?.iter().map(option).collect();
    Some(format!("{} {}", run.target, options.join(", ")))
}

fn rendered(rows: &[(String, Vec<(String, String)>)]) -> Option<String> {
    let width = rows.iter().map(|(name, _)| name.chars().count()).max()?;
    let sign = |word: &str| match word {
        "prevented" => "✓",
        "occurs" => "—",
        "read-only" => "R/O",
        _ => "?",
    };
    let line = |name: &str, cells: &[(String, String)], is_header: bool| {
        let cell = |(anomaly, word): &(String, String)| {
            format!("  {:1$}", if is_header { anomaly } else { sign(word) }, anomaly.len().max(3))
        };
        format!("{name:width$}{}", cells.iter().map(cell).collect::<String>()).trim_end().to_owned()
    };
    let lines = rows.iter().map(|(name, cells)| line(name, cells, false));
    Some(
        [line("", &rows[0].1, true)]
            .into_iter()
            .chain(lines)
            .chain([LEGEND.to_owned()])
            .collect::<Vec<_>>()
            .join("\n"),
    )
}
