//! `squall init`: writes descriptions, a workload, a CI workflow and a skill for coding agents into a project.

mod description;
mod job;
mod project;
mod runner;
mod servers;
mod workflow;
mod workload;

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::{ArgMatches, Args, FromArgMatches as _};
use squall_reports::text::{inert, inert_lines};

use crate::output::say;
use crate::{Exit, Refused};
use description::Stack;
use project::Files;
use runner::{Language, Runner};
use workload::Workload;

pub(crate) const NAME: &str = "init";
pub(crate) const DESCRIPTION: &str = "squall.yaml";
const GUIDE: &str = "SQUALL.md";
const SKILL: &str = ".agents/skills/squall/SKILL.md";
/// The libraries with which tests start servers of their own, as manifests name them.
const OWN_SERVERS: [&str; 7] =
    ["testcontainers", "dockertest", "h2", "zonky", "fakeredis", "miniredis", "pglite"];

#[derive(Debug, Args)]
struct InitArgs {
    /// The project's folder
    #[arg(value_name = "DIR", default_value = ".")]
    dir: PathBuf,
    /// Run the project's databases from this machine's packages, even if it has a Compose file
    #[arg(long)]
    no_compose: bool,
    /// Write only the file that runs a hunt on many machines
    #[arg(long, value_name = "ENGINE", conflicts_with = "no_compose")]
    job: Option<job::Engine>,
}

pub(crate) fn command() -> clap::Command {
    InitArgs::augment_args(clap::Command::new(NAME))
        .about("Set up squall in a project, from its services and its tests; overwrites nothing")
}

pub(crate) fn init(flags: &ArgMatches) -> anyhow::Result<Exit> {
    let InitArgs { dir: given, no_compose, job } = InitArgs::from_arg_matches(flags)?;
    let dir =
        given.canonicalize().ok().filter(|dir| dir.is_dir()).ok_or_else(|| {
            Refused(format!("{} is not a folder; name that of your project", given.display()))
        })?;
    let files = Files::of(&dir);
    let is_described = description::is_described(&dir) && !files.has(DESCRIPTION);
    let subject = if is_described { "." } else { DESCRIPTION };
    if let Some(engine) = job {
        return job::write(&dir, engine, (is_described || files.has(DESCRIPTION)).then_some(subject));
    }
    let (stack, runners) = (Stack::of(&files, !no_compose)?, Runner::all_in(&files));
    if is_described && no_compose {
        return Err(Refused::new(
            "the Compose file has `x-squall`, which a new description would hide; leave out `--no-compose`",
        )
        .into());
    }
    introduce(&files, &stack, &runners);
    if files.has(DESCRIPTION) {
        say(&format!(
            "{DESCRIPTION} stays as it is; to get what was found above, remove it and {} first.",
            workload::DESCRIPTION
        ));
    } else if matches!(stack, Stack::Compose(..)) && !is_described {
        say("If its images cannot be pulled here, `--no-compose` uses this machine's packages instead.");
    }
    let language = runners.first().map_or(Language::Python("python3".to_owned()), |it| it.language.clone());
    let workload = Workload::of(&language, &files);
    let mut texts = vec![workflow::of(&files, &runners, subject)];
    for (path, text) in [(GUIDE, include_str!("guide.md")), (SKILL, include_str!("SKILL.md"))] {
        texts.push((dir.join(path), text.replace(&format!(" {DESCRIPTION}"), &format!(" {subject}"))));
    }
    let mut steps = Vec::from_iter(stack.missing().map(str::to_owned));
    if is_described {
        say("The Compose file has `x-squall`, so it stays the description. Tests go under `test` there.");
    } else {
        let folder = dir.join(workload::FOLDER);
        texts.insert(0, (dir.join(DESCRIPTION), stack.with_suite(&files, &runners)));
        texts.push((
            dir.join(workload::DESCRIPTION),
            stack.with_workload(&files, &runners, &workload.command),
        ));
        texts.extend(workload.files.iter().map(|(name, text)| (folder.join(name), text.clone())));
        for (name, text) in workload.package() {
            create(&folder.join("squall").join(name), text)
                .with_context(|| format!("cannot write into {}", folder.display()))?;
        }
    }
    for (path, text) in texts {
        let is_new = create(&path, &text).with_context(|| format!("cannot write {}", path.display()))?;
        let shown = inert(&path.strip_prefix(&dir).unwrap_or(&path).to_string_lossy());
        say(&if is_new { format!("  wrote {shown}") } else { format!("  kept {shown}, which exists") });
    }
    let place = if given == Path::new(".") { "" } else { ", in the project's folder" };
    steps.extend(runners.iter().filter_map(|runner| runner.missing(&files)));
    steps.extend([
        format!("squall doctor {subject}               # starts everything once, and says what is wrong"),
        format!("squall run {subject}                  # one run with faults"),
        format!("squall hunt {subject} --keep-going    # many runs in simulated time"),
    ]);
    say(&format!("Next{place}:\n  {}", steps.join("\n  ")));
    if !is_described {
        let build = workload.build.map(|build| format!("{build}\n  ")).unwrap_or_default();
        say(&format!(
            "A workload finds far more than a suite. Fill in {}/{}, then:\n  {build}squall hunt {}",
            workload::FOLDER,
            workload.files[0].0,
            workload::DESCRIPTION
        ));
    }
    say(&format!(
        "Add `store/` to .gitignore, put squall's repository into the workflow, and point AGENTS.md to {GUIDE}."
    ));
    Ok(Exit::Valid)
}

/// Says what was found.
fn introduce(files: &Files, stack: &Stack, runners: &[Runner]) {
    say(&inert_lines(&stack.summary()));
    say(&match runners {
        [] => "Tests: none found; squall knows those of Python, npm, Go, Maven and Gradle".to_owned(),
        all => format!("Tests: `{}`", Vec::from_iter(all.iter().map(|it| &*it.command)).join("`, `")),
    });
    let words = servers::dependencies(files);
    if let Some(library) = OWN_SERVERS.iter().find(|it| words.contains(**it)) {
        say(&format!(
            "Tests that use {library} start their own server, which no fault reaches. Make them connect to the address in a \
             variable if it is set, and set it in `env` under `test`."
        ));
    }
}

/// Returns whether the file was missing. Anything of that name stays, even a broken link.
fn create(path: &Path, text: &str) -> io::Result<bool> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    match OpenOptions::new().write(true).create_new(true).open(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        opened => opened?.write_all(text.as_bytes()).map(|()| true),
    }
}
