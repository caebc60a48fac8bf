//! The process entry point.
//!
//! The order matters: child programs started from this executable must take over before any thread starts. `raftkv` is
//! dispatched next, because it parses its own arguments. Only then is the command line parsed.

use std::any::Any;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::panic::{self, AssertUnwindSafe};
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{CommandFactory as _, FromArgMatches as _};
use squall_campaign::run::simulation;
use squall_campaign::warnings;
use squall_facts::panics::{self, PanicWatch};

use crate::args::{Cli, Command};
use crate::maelstrom::with_plain_dashes;
use crate::output::{print, say};
use crate::{Exit, Registry, check, commands, dispatch, init, look, run};

/// Runs the command that this process was started with, and gives its exit code. Call it first thing in
/// `main`, before anything makes a thread.
pub fn main(registry: Registry) -> ExitCode {
    run_child_if_asked();
    report_panics();
    let registry = squall_campaign::internal::reading_once(registry);
    let args: Vec<OsString> = std::env::args_os().collect();
    let (is_engine, panics) = (args.get(1).is_some_and(|a| a == simulation::ENGINE), PanicWatch::start());
    match guard(|| command(&registry, args)) {
        _ if is_engine && panics.saw_one() => panics::ENGINE_EXIT_CODE.into(),
        Exit::Valid if panics.saw_one() => Exit::Broken.into(),
        exit => exit.into(),
    }
}

/// Turns a panic into the exit code for harness errors.
fn guard(run: impl FnOnce() -> Exit) -> Exit {
    match panic::catch_unwind(AssertUnwindSafe(run)) {
        Ok(exit) => exit,
        Err(panic) if lost_reader(&*panic) => Exit::Valid,
        Err(_) => Exit::Broken,
    }
}

/// Becomes a child program of the harness if this process was started as one. Must run before any thread starts.
fn run_child_if_asked() {
    // The local provider's keeper takes over here and never returns.
    squall_local::keeper::run_if_asked();
    squall_local::clock::run_if_asked();
    // Child programs of benchmarks, which also need a single-threaded process.
    squall_local::clock::bench::run_if_asked();
    squall_local::faultfs::bench::run_if_asked();
    // The agent on SSH hosts.
    #[cfg(feature = "ssh")]
    squall_cluster::ssh::agent::run_if_asked();
}

fn command(registry: &Registry, args: Vec<OsString>) -> Exit {
    if args.get(1).is_some_and(|a| a == "raftkv") {
        return exit_of(dispatch::raftkv(registry, args.into_iter().skip(2)));
    }
    if args.get(1).is_some_and(|a| a == simulation::ENGINE) {
        return exit_of(simulation::engine(registry, &args[2..]));
    }
    if args.get(1).is_some_and(|a| a == crate::model::COMMAND) {
        return exit_of(crate::model::command(&args[2..]));
    }
    let nemesis = args.iter().any(|a| a.to_string_lossy().starts_with("--nemesis"));
    let typed = if args.get(1).is_some_and(|a| a == "maelstrom") { with_plain_dashes(args) } else { args };
    let matches = match parse(typed.clone()) {
        Ok(matches) => matches,
        Err(e) => return refuse(&e, &typed),
    };
    look::choose(matches.get_one("color").copied().unwrap_or_default(), matches.get_flag("quiet"));
    warnings::listen(matches.get_flag("verbose").then_some(|event| {
        drop(writeln!(io::stderr(), "{}", squall_reports::text::inert_lines(&String::from_utf8_lossy(event))))
    }));
    // The released enum of commands cannot gain variants.
    match matches.subcommand() {
        Some((run::EXPLAIN, flags)) => return exit_of(run::explain(registry, flags)),
        Some((init::NAME, flags)) => return exit_of(init::init(flags)),
        Some((commands::IMAGES, flags)) => return exit_of(commands::images(flags)),
        _ => {}
    }
    let cli = match Cli::from_arg_matches(&matches) {
        Ok(cli) => cli,
        Err(e) => return refuse(&e.format(&mut Cli::command()), &typed),
    };
    if nemesis && matches!(cli.command, Command::Run(_)) {
        look::note("--nemesis is an alias of --faults");
    }
    exit_of(dispatch::dispatch(registry, &cli, &matches))
}

/// Parses the command line. Empty environment variables count as unset, because scripts clear them that way.
fn parse(args: Vec<OsString>) -> Result<clap::ArgMatches, clap::Error> {
    let is_empty = |name: &std::ffi::OsStr| std::env::var_os(name).is_some_and(|value| value.is_empty());
    // Clap has already read the variable. Discard its value by switching to `=`, a name that cannot be set.
    let cleared = |arg: clap::Arg| match arg.get_env().is_some_and(is_empty) {
        true => arg.env("=").hide_env(true),
        false => arg,
    };
    Cli::command().mut_subcommands(|sub| sub.mut_args(cleared)).try_get_matches_from(args)
}

/// Prints an error and maps it to its exit code.
fn exit_of(result: anyhow::Result<Exit>) -> Exit {
    result.unwrap_or_else(|e| {
        say(&format!("squall: {}", describe(&e)));
        Exit::of_error(&e)
    })
}

/// Formats an error and its causes without repeating text.
fn describe(error: &anyhow::Error) -> String {
    let causes = error.chain().map(ToString::to_string);
    let put = |text: String, cause: String| match text.ends_with(&cause) {
        true => text,
        false => format!("{text}: {cause}"),
    };
    causes.reduce(put).unwrap_or_default()
}

/// Prints a clap error. Help and version requests succeed; anything else is a bad argument.
fn refuse(error: &clap::Error, args: &[OsString]) -> Exit {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            let text = error.render().to_string();
            match print(&text) {
                Ok(()) => Exit::Valid,
                Err(_) => Exit::Broken,
            }
        }
        _ => {
            // A map of options that cannot be read cannot be searched for its secrets either.
            let maps =
                args.iter().filter_map(|arg| arg.to_str()).filter_map(|arg| Some(&arg[arg.find('{')?..]));
            let secret = maps.filter(|map| squall_secrets::known::may_hold_secret(map));
            say(secret.fold(error.render().to_string(), |text, map| text.replace(map, "{…}")).trim_end());
            if let Some(hint) = check::peer_hint(error, args) {
                say(&format!("\n  hint: {hint}"));
            }
            Exit::BadInput
        }
    }
}

/// Reports panics as internal errors, with their location.
fn report_panics() {
    let is_raftkv = std::env::args_os().nth(1).is_some_and(|word| word == "raftkv");
    panic::set_hook(Box::new(move |info| {
        if lost_reader(info.payload()) {
            return;
        }
        let place = info.location().map_or(String::new(), |l| format!(" at {}:{}", l.file(), l.line()));
        let what = text(info.payload()).unwrap_or("no message");
        if is_raftkv {
            // Raft KV is a system under test, and may have been asked for a bug.
            return say(&format!("squall raftkv: internal error{place}: {what}"));
        }
        panics::note();
        say(&format!("squall: internal error{place}: {what}"));
        say("This is a bug in squall or in a check, not in the system under test. Please report it.");
    }));
}

/// Whether the panic came from a `println!` that hit a broken pipe.
fn lost_reader(panic: &(dyn Any + Send)) -> bool {
    text(panic).is_some_and(|t| t.starts_with("failed printing to stdout") && t.contains("Broken pipe"))
}

fn text(panic: &(dyn Any + Send)) -> Option<&str> {
    let owned = panic.downcast_ref::<String>().map(String::as_str);
    owned.or_else(|| panic.downcast_ref::<&str>().copied())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_said_once() {
        let full = squall_engine::Error::io("x cannot be written", std::io::Error::other("no room"));
        assert_eq!(describe(&anyhow::Error::from(full)), "x cannot be written: no room");
        assert_eq!(describe(&anyhow::anyhow!("inner").context("outer")), "outer: inner");
    }

    #[test]
    fn a_panic_is_255_and_a_reader_that_left_is_not() {
        assert_eq!(guard(|| panic!("a mistake")), Exit::Broken);
        assert_eq!(guard(|| panic!("failed printing to stdout: Broken pipe (os error 32)")), Exit::Valid);
        assert_eq!(guard(|| Exit::Invalid), Exit::Invalid);
    }
}
