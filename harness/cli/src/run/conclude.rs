//! Reports a finished campaign to the terminal and to GitHub Actions.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::Path;

use squall_campaign::run::Finished;
use squall_reports::{RunOutcome, State};

use crate::args::{Format, RunArgs};
use crate::look::{note, verdict};
use crate::output::{print_json, say, say_raw};
use crate::{Exit, exit};

/// Prints the summary of a campaign and returns its exit code.
pub(super) fn conclude(finished: Finished, args: &RunArgs, interrupted: bool) -> anyhow::Result<Exit> {
    let Finished { folder, document, past, .. } = finished;
    let outcomes: Vec<_> = document.runs.iter().map(|r| r.outcome).collect();
    let harmed: Vec<&String> = document.runs.iter().flat_map(|r| &r.still_harmed).collect();
    if document.runs.is_empty() && !interrupted {
        say("Unknown: nothing was run; a campaign needs at least as many runs as shards");
    } else if document.runs.len() > 1 {
        say(&squall_reports::terminal::tally(&document.runs));
        for run in document.runs.iter().filter(|run| run.outcome != RunOutcome::Pass) {
            verdict(&format!("  {}: ", run.name), run, &squall_reports::terminal::headline(run));
        }
        // Skip the comparison if all anomalies are new, as in a campaign's first execution.
        if past.signatures.iter().any(|s| s.state != State::New) {
            say(squall_reports::terminal::triage(&past.signatures).trim_end());
        }
        note(&format!("campaign: {}", folder.join("index.html").display()));
    }
    super::levels::table(&folder, &document.runs).iter().for_each(|table| say(table));
    let summary = squall_reports::job_summary(&document) + &squall_reports::triage_summary(&past.signatures);
    report_to_github(&squall_reports::annotations(&document), &summary);
    match args.format {
        Format::Json => print_json(&document)?,
        Format::Human => {}
    }
    if !harmed.is_empty() {
        // Printed last and overrides the verdict, because the cluster needs manual repair.
        harmed.iter().for_each(|left| say(&format!("NOT UNDONE, may need manual repair: {left}")));
        return Ok(Exit::Broken);
    }
    let exit = exit::from_code(squall_reports::exit_code(outcomes, args.allow_unknown));
    Ok(if interrupted { Exit::Interrupted } else { exit })
}

/// Writes annotations and the job summary under GitHub Actions. A write error does not change the verdict.
pub(super) fn report_to_github(annotations: &str, summary: &str) {
    if std::env::var_os("GITHUB_ACTIONS").is_some_and(|v| v == "true") && !annotations.is_empty() {
        // GitHub also reads workflow commands from standard error, which keeps standard output free for JSON.
        // The text is escaped already, and `say` would defuse its commands.
        say_raw(annotations.trim_end());
    }
    let Some(path) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|p| !p.is_empty()) else { return };

    let written = OpenOptions::new()
        .append(true)
        .create(true)
        .open(&path)
        .and_then(|mut file| file.write_all(summary.as_bytes()));
    if let Err(e) = written {
        say(&format!("the job's summary {} cannot be written: {e}", Path::new(&path).display()));
    }
}
