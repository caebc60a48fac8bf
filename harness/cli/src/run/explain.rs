//! `squall explain`. The released enum of commands cannot gain a variant, so it is added to the command line separately.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgMatches, Args, FromArgMatches as _};
use squall_campaign::run::runtime;
use squall_engine::units::parse_duration;
use squall_reports::internal::{Step, StepKind, Story};
use squall_search::internal::{ExplainOptions, export};

use super::{Console, interruptible};
use crate::args::Format;
use crate::look::note;
use crate::output::{print, print_json, say};
use crate::{Exit, Refused, Registry};

pub(crate) const EXPLAIN: &str = "explain";
/// The virtual time that a short command takes.
const COMMAND_NANOS: u64 = 50_000_000;

#[derive(Debug, Args)]
struct ExplainArgs {
    /// The folder of a simulated run that found an anomaly
    #[arg(value_name = "RUN", default_value = "store/latest")]
    run: PathBuf,
    /// Time after which no further experiment starts
    #[arg(long, value_name = "TIME", value_parser = parse_duration, default_value = "3min")]
    time_limit: Duration,
    /// Experiment again although the run has a story
    #[arg(long)]
    again: bool,
    /// Create this folder with a bug report in Markdown and the files that reproduce the failure
    #[arg(long, value_name = "DIR")]
    export: Option<PathBuf>,
    /// Folder for the experiments
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
    /// Output format
    #[arg(long, value_enum, default_value_t, env = "SQUALL_FORMAT")]
    format: Format,
}

pub(crate) fn explain_command() -> clap::Command {
    ExplainArgs::augment_args(clap::Command::new(EXPLAIN))
        .about("Find by experiment which faults a simulated failure needs, and tell how it happens")
}

/// Explains a failed run, or prints the story that it has.
pub(crate) fn explain(registry: &Registry, flags: &ArgMatches) -> anyhow::Result<Exit> {
    let ExplainArgs { run, time_limit, again, export: to, store, format } =
        ExplainArgs::from_arg_matches(flags)?;
    if let Some(to) = to.as_ref().filter(|to| to.exists()) {
        return Err(Refused(format!("--export: {} exists; name a new folder", to.display())).into());
    }
    let options = ExplainOptions { store, time_limit, again };
    runtime()?.block_on(interruptible(async |stop| {
        let told = |story: &Story, folder: &Path| match format {
            Format::Human => tell(story, folder),
            Format::Json => Ok(()),
        };
        let (folder, story) =
            squall_search::internal::explain(registry, &run, &options, stop, &Console, told).await?;
        let Some(mut story) = story else { return Ok(Exit::Unknown) };
        if let Some(to) = &to {
            let warning = export(registry, (&folder, &story), (to, &options.store), stop).await?;
            warning.iter().for_each(|text| say(&format!("warning: {text}")));
            let report = to.join("README.md");
            say(&format!(
                "bug report: {}; read the folder for secrets before you publish it",
                report.display()
            ));
        }
        if format == Format::Json {
            for path in [&mut story.run, &mut story.campaign] {
                *path = folder.join(&*path).to_string_lossy().into_owned();
            }
            print_json(&story)?;
        }
        Ok(Exit::Valid)
    }))
}

/// Prints the story of the run in `folder` among other messages.
pub(super) fn print_story(story: &Story, folder: &Path) {
    say(&story.text());
    print_paths(story, folder);
}

fn print_paths(story: &Story, folder: &Path) {
    note(&format!("campaign: {}", folder.join(&story.campaign).display()));
    note(&format!("report: {}", folder.join(&story.run).join("report.html").display()));
    let run = squall_cluster::shell_word(&folder.join(&story.run).to_string_lossy());
    if let Some((number, node, time)) =
        story.stops().min_by_key(|(it, ..)| !story.steps[it - 1].fields.decisive)
    {
        note(&format!("a debugger: squall replay {run} --stop-at-step {number} --gdb"));
        // A fault or a crash may end the node before the command does.
        let ends = |it: &Step| {
            matches!(it.kind, StepKind::Fault | StepKind::Anomaly)
                && (time..time + COMMAND_NANOS).contains(&it.at_nanos)
        };
        let (node, at) = (squall_cluster::shell_word(node), time / 1000);
        note(&match story.steps.iter().any(ends) {
            true => format!("the nodes' files then: squall replay {run} --at {at}us"),
            false => format!(
                "a command on the node then: squall replay {run} --node {node} --at {at}us --exec 'ls -l'"
            ),
        });
    }
}

/// Prints the story as the command's result.
fn tell(story: &Story, folder: &Path) -> anyhow::Result<()> {
    print(&(story.text() + "\n"))?;
    print_paths(story, folder);
    if squall_campaign::run::simulation::nearby(folder).is_none() {
        let found = squall_cluster::shell_word(&folder.to_string_lossy());
        note(&format!(
            "before you change the code, so that a fix can be verified: squall replay {found} --nearby 200"
        ));
    }
    Ok(())
}
