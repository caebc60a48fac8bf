//! The settings of etcd that a hunt varies. None of them weakens a guarantee.

use std::path::Path;
use std::process::{Command, Stdio};

use squall_engine::vary::{LeftOut, TargetVariations, Varied};

use super::target::Options;

/// Flags, the share of the runs that set each, and its values.
const FLAGS: [(&str, f64, &[&str]); 8] = [
    ("snapshot-catchup-entries", 0.8, &["1", "10", "100"]),
    ("backend-batch-limit", 0.3, &["1", "10"]),
    ("backend-batch-interval", 0.5, &["5ms", "2s"]),
    ("compaction-batch-limit", 0.7, &["1", "1", "2", "10"]),
    ("compaction-sleep-interval", 0.3, &["1ms", "100ms"]),
    ("watch-progress-notify-interval", 0.5, &["100ms", "1s"]),
    ("pre-vote", 0.5, &["true", "false"]),
    ("election-timeout", 0.6, &["500"]),
];

/// `binary` is asked which flags it has; without one, no flags are varied.
pub(super) fn variations(options: &Options, binary: Option<&Path>) -> TargetVariations {
    let mut variations = TargetVariations::default();
    let is_given =
        |flag: &str| options.flags.iter().chain(options.settings.keys()).any(|given| given.contains(flag));
    if !is_given("snapshot-count") {
        variations.options.push(Varied::new("snapshot_count", 0.9, [5, 5, 30, 200]));
    }
    variations.options.push(Varied::new("padding", 0.1, [1000, 1000, 8000]));
    for (flag, share, values) in FLAGS.into_iter().filter(|(flag, ..)| !is_given(flag)) {
        // A flag begins as experimental, and later releases drop the prefix.
        let mut spellings = [flag.to_owned(), format!("experimental-{flag}")].into_iter();
        if let Some(flag) = spellings.find(|flag| binary.is_some_and(|etcd| accepts(etcd, flag, values[0]))) {
            variations.options.push(Varied::new(&format!("settings.{flag}"), share, values.iter().copied()));
        }
    }
    if options.unsafe_no_fsync || is_given("unsafe-no-fsync") {
        variations.left_out.push(LeftOut::always("power-loss"));
    }
    variations
}

/// Whether etcd knows a flag. Its help omits some flags, but it parses all before it prints its version.
fn accepts(etcd: &Path, flag: &str, value: &str) -> bool {
    let mut command = Command::new(etcd);
    command.args([&format!("--{flag}={value}"), "--version"]);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().is_ok_and(|status| status.success())
}
