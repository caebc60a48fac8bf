//! Writes a finding as a folder for the maintainers of the system: a bug report, and what reproduces it elsewhere.

mod files;

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Context as _;
use squall_campaign::campaign::{Campaign, RunPlan};
use squall_campaign::internal::{descriptions, remove_tree};
use squall_campaign::{Refused, Registry};
use squall_engine::Stop;
use squall_reports::internal::Story;
use squall_reports::text::{gist, inert, shorten};

use crate::experiment::{FailureId, Lab, Plans, deadline};
use crate::replay::changes_since;
use crate::run::logs;
use crate::run::stored::Stored;
use files::{Files, write};

/// The campaign of the smallest run, in that run's folder and in an export.
pub(super) const CAMPAIGN: &str = "smallest.yaml";
/// How many seeds an export is tried with, and for how long. Its folder has fewer files, which can change the timing.
const TRIES: (u64, Duration) = (20, Duration::from_secs(30));

/// Creates the folder `to` for the story of the run in `run`. Its smallest run is repeated in `store`, because the files that
/// are copied must still be those of the story. Then the export itself is run. Returns a warning if that has not failed.
pub async fn export(
    registry: &Registry,
    (run, story): (&Path, &Story),
    (to, store): (&Path, &Path),
    stop: &Stop,
) -> anyhow::Result<Option<String>> {
    let smallest = Stored::read(&run.join(&story.run))?;
    let campaign = fs::read_to_string(smallest.dir.join(CAMPAIGN)).map_err(|_| {
        Refused(format!(
            "{} has no campaign to hand on; explain it with `--again` and a longer `--time-limit`",
            run.display()
        ))
    })?;
    // This also tells squall the description's secrets.
    let mut lab = super::lab_in(store, registry, &smallest, stop)?;
    let again = lab.scratch_folder();
    let limit = crate::experiment::Pace::default().limit(&smallest.plan, true);
    let repeated = lab.runner.keep(&smallest.plan, again.clone(), limit, None).await.map(|it| it.result);
    let changes = changes_since(&smallest.dir, &again);
    remove_tree(&again).ok();
    if let Some(changes) =
        changes.filter(|_| !repeated.as_ref().is_ok_and(|it| it.hash == smallest.result.hash))
    {
        return Err(Refused(format!(
            "--export: the story is of another system, because {changes}; undo that, or add `--again`"
        ))
        .into());
    }
    anyhow::ensure!(
        repeated?.hash.is_some(),
        "nothing was exported, because the smallest run was not repeated to its end"
    );
    let loaded = descriptions(registry).of(&smallest.plan.target)?;
    let files = Files::of(&smallest, loaded.as_deref(), campaign)?;
    squall_secrets::known::remember_blanked(&files.source_mask);
    lab.wanted = FailureId::any_symptom(&smallest);
    let tried = try_out(&mut lab, &files, true).await;
    // Only if the same files fail with their secrets is the blanking to blame.
    let changed = files.changed();
    if tried.is_err() && !changed.is_empty() && try_out(&mut lab, &files, false).await.is_ok() {
        return Err(Refused(format!(
        "--export: the failure does not come again once the secrets in {} are replaced with `x`; give the test passwords that \
         nothing else contains or depends on, and run it again",
        changed.join(", ")
    )).into());
    }
    anyhow::ensure!(!stop.is_stopped(), "nothing was exported, because squall was interrupted");
    let outcome = match &tried {
        Ok(0) => "A copy of this folder was run, and showed the failure.".to_owned(),
        Ok(more) => format!(
            "A copy of this folder was run, and showed the failure with `--seed {}`.",
            smallest.plan.seed.wrapping_add(*more)
        ),
        Err(e) => format!(
            "A copy of this folder was run, and did not show the failure: {}",
            shorten(&gist(&files.mask.text(&format!("{e:#}"))), 300)
        ),
    };
    fs::create_dir(to).map_err(|e| {
        Refused(format!("--export: {} cannot be created: {e}; name a new folder", to.display()))
    })?;
    let filled = fill(&smallest, &files, &report(story, &files, &outcome), to)
        .with_context(|| format!("cannot write {}", to.display()));
    if filled.is_err() {
        remove_tree(to).ok();
    }
    filled.map(|()| tried.is_err().then_some(outcome))
}

/// Runs the export, with the files that it leaves out, as its receiver would. Returns how much higher the first seed is that fails.
async fn try_out(lab: &mut Lab<'_>, files: &Files, is_blanked: bool) -> anyhow::Result<u64> {
    let copy = lab.scratch_folder();
    files.write_whole(&copy, is_blanked)?;
    let file = copy.join(CAMPAIGN);
    let mut campaign = Campaign::parse(CAMPAIGN, &fs::read_to_string(&file)?).map_err(Refused::from)?;
    campaign.resolve_paths(&file);
    let plan = campaign.resolve(lab.runner.registry)?.into_iter().next().context("it has no run")?;
    lab.allow_until(None);
    let first = lab.together(vec![plan.clone()], Plans::Whole).await?.pop().context("it was interrupted")?;
    if first.failure.is_some() {
        return Ok(0);
    }
    anyhow::ensure!(first.result.outcome != squall_reports::RunOutcome::Error, "{}", first.result.reason);
    lab.allow_until(Some(deadline(TRIES.1)));
    let others = Vec::from_iter(
        (1..TRIES.0).map(|more| RunPlan { seed: plan.seed.wrapping_add(more), ..plan.clone() }),
    );
    Ok(lab.first(&others, Plans::Different).await?.context(first.result.reason)?.0 as u64 + 1)
}

fn fill(smallest: &Stored, files: &Files, readme: &str, to: &Path) -> std::io::Result<()> {
    files.write_public(to)?;
    let of_reports = files.mask.for_reports();
    for name in ["report.html", "story.json", "inputs.json"]
        .into_iter()
        .filter(|name| smallest.dir.join(name).exists())
    {
        write(&to.join(name), &fs::read(smallest.dir.join(name))?, &of_reports)?;
    }
    for log in logs::files(&smallest.dir) {
        write(&to.join("logs").join(&log.node).join(&log.name), &log.read(), &files.mask)?;
    }
    write(&to.join("README.md"), readme.as_bytes(), &of_reports)
}

fn report(story: &Story, files: &Files, outcome: &str) -> String {
    let (campaign, missing, changed) = (&files.campaign, &files.missing, files.changed());
    // An indented block cannot be ended by its contents.
    let block = |text: &str| text.lines().fold(String::new(), |out, line| out + "    " + &inert(line) + "\n");
    let mut out = story.markdown();
    let _ = write!(
        out,
        "\n## Reproduce\n\nThe run is simulated by squall {}: the real programs run unmodified, in virtual time. With the same \
         programs installed, on Linux for {}:\n\n    squall run {CAMPAIGN}\n\nIt prints `INVALID (as expected)` if the failure \
         comes again. Another build of a program or library can change the timing; then try further seeds with \
         `--repeat 20`. The campaign is:\n\n{}\n`report.html` has every operation, `logs` the nodes' logs, and `inputs.json` the \
         digests of all programs and libraries. To verify a fix later, measure that run now with \
         `squall replay store/latest --nearby 200`.\n",
        env!("CARGO_PKG_VERSION"),
        squall_simulated::internal::Machine::here(),
        block(campaign)
    );
    let _ = write!(out, "\n{}", block(outcome));
    if campaign.contains(squall_secrets::placeholders::OPEN) {
        out +=
            "\nFor each `<secret NAME>` of the campaign, set the variable `SQUALL_SECRET_NAME` to a value.\n";
    }
    if !changed.is_empty() {
        let _ =
            write!(out, "\nSecrets are replaced with `x` in these files:\n\n{}", block(&changed.join("\n")));
    }
    if !missing.is_empty() {
        let _ =
            write!(out, "\nThe run needs these files, which are left out:\n\n{}", block(&missing.join("\n")));
    }
    out
}
