//! `squall hunt`: turns its flags into a campaign and options, and prints its findings.

use std::path::Path;

use squall_campaign::campaign::Campaign;
use squall_campaign::run::runtime;
use squall_reports::RunOutcome;
use squall_reports::hunt::{Finding, HarmResult, NoticeKind, Shrinking, annotations, commands, job_summary};
use squall_reports::text::{counted, gist, seconds, shorten};
use squall_search::internal::Merged;
use squall_search::{Fixed, Hunt, HuntOptions, HuntSummary};

use super::conclude::report_to_github;
use super::{Console, interruptible};
use crate::args::{Format, HuntArgs, MoreHuntArgs, RunArgs};
use crate::campaign::{Prefer, load_for, with_subject};
use crate::look::note;
use crate::output::{print_json, say};
use crate::{Exit, Registry};

/// Tries seeds until one fails.
pub fn hunt(registry: &Registry, args: &HuntArgs) -> anyhow::Result<Exit> {
    hunt_with(registry, args, &MoreHuntArgs::default())
}

pub(crate) fn hunt_with(registry: &Registry, args: &HuntArgs, more: &MoreHuntArgs) -> anyhow::Result<Exit> {
    let options = options(args, more);
    let conclude = |summary: HuntSummary| {
        report_to_github(&annotations(&summary.report), &job_summary(&summary.report));
        if args.format == Format::Json {
            print_json(&summary)?;
        }
        Ok(summary.exit)
    };
    if !more.merge.is_empty() {
        let mut merged = Merged::of(&more.merge, &options, &Console)?;
        return runtime()?.block_on(interruptible(async |stop| {
            if more.verify.unwrap_or(merged.has_workers()) {
                merged.verify(registry, stop, &Console).await?;
            }
            conclude(merged.conclude(&options, &Console)?)
        }));
    }
    let run_args = RunArgs {
        provider: more.provider.clone(),
        ..with_subject(registry, args.of_runs(), Prefer::Target)?
    };
    let campaign = load_for(registry, &run_args, Campaign::to_hunt)?;
    let flags = [
        ("workloads", !args.workload.is_empty()),
        ("faults", !args.faults.is_empty()),
        ("nodes", args.nodes.is_some()),
    ];
    let fixed = flags
        .iter()
        .filter(|(_, given)| *given)
        .fold(Fixed::of(&campaign), |fixed, (key, _)| fixed.with(key));
    let runtime = runtime()?;
    let hunt = match more.provider {
        Some(_) => runtime.block_on(Hunt::on_its_provider(registry, campaign, fixed))?,
        None => runtime.block_on(Hunt::drawing(registry, campaign, fixed))?,
    };
    runtime.block_on(interruptible(async |stop| conclude(hunt.run(&options, stop, &Console).await?)))
}

fn options(args: &HuntArgs, more: &MoreHuntArgs) -> HuntOptions {
    let mut options = HuntOptions::new(args.store.clone(), args.time_limit);
    options.seed = args.seed;
    options.seeds = args.seeds;
    options.parallel = args.parallel;
    options.resume = args.resume;
    options.shrink = !args.no_shrink;
    options.keep_going = more.keep_going;
    options.guided = !more.no_guidance;
    options.known.clone_from(&more.known);
    options.update_known = more.update_known;
    options.from.clone_from(&more.from);
    options.shard = more.shard;
    options.share.clone_from(&more.share);
    options.wait = more.wait;
    options.harms = !more.no_harms;
    options.second_opinion = !more.no_second_opinion;
    options
}

/// Announces a finding while the hunt goes on.
pub(super) fn print_finding(finding: &Finding, folder: &Path) {
    let when = format!("in run {}, after {}", finding.first_after_runs, seconds(finding.first_after_seconds));
    if finding.known {
        note(&format!("known finding {} {when}", finding.signature));
        return;
    }
    say(&format!("NEW finding {} {when}", finding.signature));
    note(&format!("  {}", shorten(&gist(&finding.explanation), 300)));
    commands(finding, &folder.to_string_lossy()).iter().for_each(|command| note(&format!("  {command}")));
}

/// Prints the end of a hunt. `status` counts its runs.
pub(super) fn print_summary(summary: &HuntSummary, status: &str) {
    print_problems(summary);
    print_notices(summary);
    print_unreached(summary);
    print_untried(summary);
    summary.report.tried.sentence().iter().for_each(|line| note(line));
    harm_lines(&summary.report.harms).iter().for_each(|line| say(line));
    summary.report.workers_sentence().iter().for_each(|line| note(line));
    summary.report.doubts.iter().for_each(|doubt| say(&doubt.reason));
    match summary.kept_going {
        true => print_findings(summary, status),
        false => print_first(summary, status),
    }
    note(&format!("hunt: {}", summary.page));
}

/// What the checks have noticed of the harms.
pub(crate) fn harm_lines(harms: &[HarmResult]) -> Vec<String> {
    let sentences = match harms {
        [] => return Vec::new(),
        [HarmResult { why: Some(why), .. }, ..] if harms.iter().all(|it| it.why.as_ref() == Some(why)) => {
            return vec![format!("can this test fail? not tried, because {why}")];
        }
        _ => harms.iter().map(|result| format!("  {}", result.sentence())),
    };
    ["can this test fail?".to_owned()].into_iter().chain(sentences).collect()
}

/// Lists the runs without a verdict, by reason.
fn print_problems(summary: &HuntSummary) {
    const LISTED: usize = 10;
    for problem in summary.problems.iter().take(LISTED) {
        let what = if problem.outcome == RunOutcome::Error { "broke" } else { "had no verdict" };
        note(&format!("{} {what}: {}", counted(problem.runs, "run"), both_ends(&problem.reason, 300)));
        let folder = problem.run.as_ref().map(|run| format!("; example: {run}")).unwrap_or_default();
        note(&format!("  first with seed {}{folder}", problem.first_seed));
    }
    if summary.problems.len() > LISTED {
        note(&format!("… and {} more on the hunt's page", summary.problems.len() - LISTED));
    }
    let unfinished = summary.report.evidence.latest.unfinished.iter().map(|seed| format!("seed {seed}"));
    let unfinished: Vec<String> = unfinished.collect();
    if !unfinished.is_empty() {
        note(&format!("unfinished when the search ended: {}", unfinished.join(", ")));
    }
}

/// Lists what runs showed without being findings.
fn print_notices(summary: &HuntSummary) {
    const LISTED: usize = 15;
    for notice in summary.notices.iter().take(LISTED) {
        let label = match notice.kind {
            NoticeKind::Crash if notice.known => "known crash",
            _ if notice.known => "known",
            NoticeKind::Warning => "warning",
            NoticeKind::Crash => "crash",
            // Their runs are listed with those that have no verdict, and their text is in a doubt.
            NoticeKind::BrokenTest | NoticeKind::FailedCheck | NoticeKind::Stall | NoticeKind::Unjudged => {
                continue;
            }
        };
        say(&format!("{label} in {}: {}", counted(notice.runs, "run"), notice.in_short()));
        let folder = notice.run.as_ref().map(|run| format!("; example: {run}")).unwrap_or_default();
        note(&format!("  first with seed {}{folder}", notice.first_seed));
    }
    if summary.notices.len() > LISTED {
        say(&format!("… and {} more on the hunt's page", summary.notices.len() - LISTED));
    }
    summary.report.closing_warnings().for_each(|warning| say(&format!("warning: {warning}")));
}

/// Up to `each` characters from both ends of a reason. An error that quotes a traceback names its exception last.
fn both_ends(reason: &str, each: usize) -> String {
    let left_out = reason.chars().count().saturating_sub(each);
    match reason.char_indices().nth(left_out).filter(|_| left_out > each) {
        Some((end, _)) => format!("{} {}", shorten(reason, each), &reason[end..]),
        None => reason.to_owned(),
    }
}

/// Names the faults that some role has not met, because “nothing found” says nothing about them.
fn print_untried(summary: &HuntSummary) {
    let roles = summary.report.tried.roles.iter().filter(|role| role.absent == 0);
    let faults =
        std::collections::BTreeSet::from_iter(roles.flat_map(|role| &role.never).map(String::as_str));
    if !faults.is_empty() && summary.report.new_findings().next().is_none() {
        say(&format!(
            "faults still to try on some role: {}; name them with --faults, or hunt for longer without that flag",
            Vec::from_iter(faults).join(", ")
        ));
    }
}

/// Lists the assertions that no run reached or made true.
fn print_unreached(summary: &HuntSummary) {
    const LISTED: usize = 10;
    let (count, all) = (summary.report.unreached().count(), summary.report.assertions.len() as u64);
    if all > 0 {
        note(&format!("{}, {count} that no run reached", counted(all, "assertion")));
    }
    for assertion in summary.report.unreached().take(LISTED) {
        let line = format!("{} `{}` {}", assertion.kind, assertion.name, assertion.location);
        note(&format!("  {}: {}", assertion.state(), squall_reports::text::inert(line.trim_end())));
    }
    if count > LISTED {
        note(&format!("  … and {} more on the hunt's page", count - LISTED));
    }
}

fn print_findings(summary: &HuntSummary, status: &str) {
    let report = &summary.report;
    for finding in &report.findings {
        let seen = format!("{}: {} of {}", finding.signature, finding.runs, counted(report.runs(), "run"));
        if finding.is_new() {
            let repeated = match (finding.same, finding.repeated) {
                (Some(true), _) | (_, 0) => String::new(),
                (_, times) => format!(", and {} of {times} repetitions", finding.confirmed),
            };
            if let Some(cause) = report.cause_of(finding) {
                say(&format!("ALSO   {seen}; the faults of {} give this symptom too", cause.signature));
            } else {
                say(&format!("NEW    {seen}{repeated}"));
                finding.story.iter().for_each(|story| say(&story.text()));
                finding.real_kernel.iter().for_each(|it| say(&format!("       {}", it.sentence())));
            }
            finding.verification.iter().for_each(|it| say(&format!("       {}", it.sentence())));
            commands(finding, &summary.store).iter().for_each(|command| say(&format!("       {command}")));
        } else if finding.runs > 0 {
            note(&format!("known  {seen}"));
        } else if report.evidence.unretried.contains(&finding.signature) {
            note(&format!("open   {}; an earlier hunt saw it, and it was not retried", finding.signature));
        } else {
            note(&format!("absent {seen}; an earlier hunt saw it"));
        }
    }
    // A crash state has nothing to shrink.
    let shrinkable = report.new_findings().filter(|it| it.check != squall_checkers::run::CrashStates::NAME);
    let pending = shrinkable.filter(|finding| finding.shrinking == Shrinking::Pending).count();
    match (report.merged.is_empty(), report.workers.is_empty()) {
        (true, false) => {
            note("this is one worker's part; `squall hunt --merge PLACE` gives the result of all")
        }
        (true, true) if pending > 0 => {
            note(&format!("{} not shrunk yet; `--resume` does that", counted(pending as u64, "finding")))
        }
        (false, false) if pending > 0 => {
            note(&format!(
                "{} not shrunk yet; a further worker does that",
                counted(pending as u64, "finding")
            ));
        }
        _ => {}
    }
    let verdict = match report.new_causes() {
        0 if report.is_inconclusive() => "inconclusive".to_owned(),
        0 if report.failed > 0 => "no new findings".to_owned(),
        0 => "nothing found".to_owned(),
        new => counted(new, "new finding"),
    };
    let resume = if summary.exit == Exit::Interrupted { "; continue with `--resume`" } else { "" };
    say(&format!("{verdict}: {status}{resume}"));
}

fn print_first(summary: &HuntSummary, status: &str) {
    let replay = |run: &str| format!("squall replay {}", squall_cluster::shell_word(run));
    match (&summary.run, &summary.folder) {
        (Some(run), Some(folder)) => {
            note(&format!("{status}; seed {} failed", run.seed));
            for finding in
                summary.findings.iter().filter(|f| f.run.as_ref() == Some(folder) && f.same.is_none())
            {
                note(&format!(
                    "{} came again in {} of {} repetitions",
                    finding.signature, finding.confirmed, finding.repeated
                ));
            }
            let examples = summary.findings.iter().filter(|f| f.run.as_ref() == Some(folder));
            for finding in examples {
                finding.real_kernel.iter().for_each(|opinion| say(&opinion.sentence()));
                for signature in [&finding.signature].into_iter().chain(&finding.also) {
                    say(&format!("signature for `--known`: {signature}"));
                }
            }
            say(&format!("to reproduce: {}", replay(folder)));
        }
        _ if summary.exit == Exit::Interrupted => say(&format!("{status}; continue with `--resume`")),
        _ if summary.exit == Exit::Invalid => print_findings(summary, status),
        _ if summary.report.is_inconclusive() => say(&format!("inconclusive: {status}")),
        _ if summary.report.failed == 0 => say(&format!("nothing found: {status}")),
        _ => say(&format!("no new failure: {status}")),
    }
    for name in &summary.found_earlier {
        say(&format!("found before the hunt was resumed: {}", replay(&format!("{}/{name}", summary.store))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_reason_keeps_its_end() {
        let reason = format!("Traceback: {}KeyError: é", "frame é ".repeat(100));
        let short = both_ends(&reason, 20);
        assert!(
            short.starts_with("Traceback") && short.ends_with("KeyError: é") && short.len() < 60,
            "{short}"
        );
        assert_eq!(both_ends("just short enough", 9), "just short enough");
    }
}
