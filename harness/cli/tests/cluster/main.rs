//! The binary on real clusters: what it finds, what it leaves behind, what it decides by its seed.

mod action;
mod applications;
mod assertions;
mod attached;
mod bad;
mod blameless;
mod clients;
mod companions;
mod crash;
mod decisions;
mod described;
mod descriptions;
mod dialogue;
mod disks;
mod documented;
mod evidence;
mod examples;
mod experiments;
mod explained;
mod failed_children;
mod faults;
mod file_calls;
mod gate;
mod generated;
mod hunts;
mod images;
mod languages;
mod leaks;
mod lies;
mod located;
mod machine;
mod machines;
mod maelstrom;
mod measured;
mod needs;
mod nightly;
mod one_system;
mod operations;
mod opinions;
mod own_faults;
mod panics;
mod planted;
mod platforms;
mod postgresql;
mod power_loss;
mod privacy;
mod progress;
mod recovery;
mod replay;
mod resumed;
mod rotation;
mod ruled_out;
mod runs;
mod sabotage;
mod scripted;
mod services;
mod sham_fixes;
mod simulated;
mod ssh;
mod storage;
mod suites;
mod support;
mod systems;
mod tools;
mod untouched;
mod workers;
mod workloads;
mod written;

use std::process::ExitCode;

fn main() -> ExitCode {
    // Inside nodes this executable is the probe, or a node of Raft KV.
    let words: Vec<_> = std::env::args_os().skip(1).collect();
    match words.first().and_then(|word| word.to_str()) {
        Some(measured::probe::WORD) => measured::probe::run(),
        Some("raftkv") => return ExitCode::from(squall_raftkv::cli::run(words.into_iter().skip(1)) as u8),
        _ => {}
    }
    if let Some(code) = words.first().and_then(|word| panics::main_if_asked(word.to_str()?)) {
        return code;
    }
    squall_local::keeper::run_if_asked();
    // These tests mostly wait, so more of them run at a time than a small machine has cores.
    squall_testing::main(
        8,
        [
            gate::tests(),
            explained::tests(),
            located::tests(),
            experiments::tests(),
            own_faults::tests(),
            privacy::tests(),
            ruled_out::tests(),
            companions::tests(),
            failed_children::tests(),
            resumed::tests(),
            sham_fixes::tests(),
            tools::tests(),
            generated::tests(),
            dialogue::tests(),
            disks::tests(),
            file_calls::tests(),
            maelstrom::tests(),
            replay::tests(),
            opinions::tests(),
            workers::tests(),
            platforms::tests(),
            sabotage::tests(),
            recovery::tests(),
            panics::tests(),
            services::tests(),
            suites::tests(),
            languages::tests(),
            nightly::tests(),
        ]
        .into_iter()
        .flatten(),
    )
}
