//! `squall raftkv museum`: measures how reliably squall finds the deliberate bugs of Raft KV.

mod args;

use std::ffi::OsString;
use std::path::Path;

use clap::Parser as _;
use clap::error::ErrorKind;
use serde::Serialize;
use squall_bench::museum::{self, MuseumObserver, MuseumOptions, Settings};
use squall_campaign::run::runtime;
use squall_search::{HuntOptions, HuntSummary};

use crate::args::Format;
use crate::output::{print, print_json, say};
use crate::run::{Console, interruptible};
use crate::{Exit, Refused, Registry};
use args::MuseumArgs;

/// Runs the command, given what follows `museum`.
pub fn museum(registry: &Registry, args: impl IntoIterator<Item = OsString>) -> anyhow::Result<Exit> {
    let words = [OsString::from("squall raftkv museum")].into_iter().chain(args);
    let args = match MuseumArgs::try_parse_from(words) {
        Ok(args) => args,
        Err(e) if matches!(e.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) => {
            print(&e.render().to_string())?;
            return Ok(Exit::Valid);
        }
        Err(e) => return Err(Refused::new(e.render().to_string().trim_end().to_owned()).into()),
    };
    runtime()?.block_on(interruptible(async |stop| {
        if args.hunt {
            let mut options = HuntOptions::new(args.store, args.time_limit);
            options.seed = args.first_seed;
            (options.shrink, options.harms) = (false, false);
            options.seeds = args.runs;
            let what = (&args.bug[..], if args.drawn { Settings::Drawn } else { Settings::Campaign });
            if let Some(pairs) = args.compare {
                let score = museum::compare_guidance(registry, what, pairs, &options, stop, &Console).await?;
                print_score(args.format, &score, &score.table())?;
                return Ok(score.exit());
            }
            let score = museum::hunt(registry, what, &options, stop, &Console).await?;
            print_score(args.format, &score, &score.table())?;
            return Ok(score.exit());
        }
        let mut options = MuseumOptions::new(args.store, args.first_seed, args.seeds);
        options.file = args.file;
        options.blind = args.blind;
        options.bugs = args.bug;
        options.parallel = args.parallel;
        options.shard = args.shard;
        options.score_only = args.score;
        let score = museum::run(registry, &options, stop, &Console).await?;
        print_score(args.format, &score, &score.table())?;
        Ok(score.exit())
    }))
}

fn print_score(format: Format, score: &impl Serialize, table: &str) -> std::io::Result<()> {
    match format {
        Format::Human => print(table),
        Format::Json => print_json(score),
    }
}

impl MuseumObserver for Console {
    fn museum_resumed(&self, done: usize, total: usize, store: &Path) {
        say(&format!("{done} of {total} runs are in {} already", store.display()));
    }

    fn exhibit_finished(&self, (number, total): (usize, usize), summary: &str) {
        say(&format!("[{number}/{total}] {summary}"));
    }

    fn bug_hunted(&self, bug: &str, summary: &HuntSummary) {
        let outcome = if summary.run.is_some() { "found" } else { "not found" };
        say(&format!("{bug}: {outcome} in {:.0} s and {} simulations", summary.seconds, summary.seeds));
    }
}
