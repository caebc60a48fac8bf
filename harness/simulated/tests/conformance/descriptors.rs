//! Sockets, pipes and polling on Linux and in a simulation.

mod blocking;
mod files;
mod sequences;
mod sys;

use std::process::Command;

use libtest_mimic::{Failed, Trial};

const WORD: &str = "be-a-descriptor-program";
/// How many random sequences the gate and the nightly run compare.
const SEQUENCES: [&str; 2] = ["150", "5000"];
/// The programs that the gate also runs with idle faults and through snapshots.
const ARMED_IN_THE_GATE: [&str; 2] = ["copies_into_files", "files_stay_open"];

fn programs() -> impl Iterator<Item = &'static (&'static str, fn())> {
    blocking::PROGRAMS.iter().chain(files::PROGRAMS)
}

/// Runs the program that the arguments name, if they name one of these.
pub fn run_program(args: &[String]) -> bool {
    match args {
        [_, word, name] if word == WORD => match programs().find(|program| program.0 == name) {
            Some(program) => program.1(),
            None => (0..name.parse().expect("a name or a count")).for_each(sequences::run),
        },
        _ => return false,
    }
    true
}

pub fn trials() -> impl Iterator<Item = Trial> {
    let named = programs().map(|(name, _)| Trial::test(format!("descriptors::{name}"), || compare(name)));
    let armed = programs().map(|program| program.0).chain([SEQUENCES[0]]).map(|name| {
        Trial::test(format!("armed::descriptors::{name}"), move || {
            super::unmoved(&["/proc/self/exe", WORD, name])
        })
        .with_ignored_flag(!ARMED_IN_THE_GATE.contains(&name))
    });
    named.chain(armed).chain(SEQUENCES.map(|count| {
        Trial::test(format!("descriptors::{count}_random_sequences"), move || compare(count))
            .with_ignored_flag(count != SEQUENCES[0])
    }))
}

fn compare(name: &str) -> Result<(), Failed> {
    let (said, _) = super::simulated(1, &["/proc/self/exe", WORD, name])?;
    let mut differences = Vec::new();
    // A busy Linux may deliver a packet on loopback only after the next call, so it gets three tries.
    for _ in 0..3 {
        let real = Command::new("/proc/self/exe").args([WORD, name]).output()?;
        let wanted = String::from_utf8_lossy(&real.stdout);
        if !real.status.success() || wanted.is_empty() {
            return Err(format!("on Linux: {wanted}{}", String::from_utf8_lossy(&real.stderr)).into());
        }
        if said == wanted {
            return Ok(());
        }
        differences = said.split("\n\n").zip(wanted.split("\n\n")).filter_map(first_difference).collect();
    }
    let count = differences.len();
    differences.sort_by_key(String::len);
    differences.truncate(10);
    Err(format!("{count} differences, the shortest first:\n\n{}", differences.join("\n\n")).into())
}

/// The lines on which two outputs agree, and the first on which they do not.
fn first_difference((said, wanted): (&str, &str)) -> Option<String> {
    let (at, (ours, theirs)) = said.lines().zip(wanted.lines()).enumerate().find(|(_, (a, b))| a != b)?;
    let before: Vec<_> = said.lines().take(at).collect();
    Some(format!("{}\nsimulation: {ours}\n     Linux: {theirs}", before.join("\n")))
}
