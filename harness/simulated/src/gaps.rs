//! Where a run has left what the simulation can do faithfully. It is kept in the run's folder however the run ends.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_kernel::address::HARNESS;
use squall_kernel::{BEGIN, Kernel, Use, numbers};

use crate::arch::{UNCONTROLLED, Uncontrolled};

const FILE: &str = "unsupported.json";

/// The gaps between a simulated run and Linux.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gaps {
    /// Each unsupported call, flag or option, with the program that used it. Any of them makes the run `unknown`.
    pub unsupported: Vec<String>,
    /// Calls that were refused as some kernels refuse them, with the programs. They may explain a failure.
    pub refused: Vec<String>,
    /// Whether programs could find the processor's random instructions, which no seed controls.
    pub hardware_random: bool,
    /// Whether a thread was preempted in a loop that counts its rounds. The count depends on real time.
    #[serde(default)]
    pub counted_spin: bool,
}

/// The refused attempts to set an extended attribute, from a run's folder. They are among [`Gaps::refused`] too.
pub fn refused_attributes(dir: &Path) -> Vec<String> {
    let stored = std::fs::read(dir.join(FILE)).ok().and_then(|it| serde_json::from_slice::<Stored>(&it).ok());
    stored.unwrap_or_default().attributes
}

/// What the file holds.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Stored {
    #[serde(flatten)]
    gaps: Gaps,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    attributes: Vec<String>,
}

impl Gaps {
    /// Reads them from a run's folder. A run that was not simulated has none.
    pub fn of(dir: &Path) -> Gaps {
        let unreadable = |e: &dyn std::fmt::Display| Gaps {
            unsupported: vec![format!("see {FILE}: {e}")],
            ..Gaps::default()
        };
        match std::fs::read(dir.join(FILE)) {
            Ok(bytes) => serde_json::from_slice(&bytes).unwrap_or_else(|e| unreadable(&e)),
            Err(e) if e.kind() == io::ErrorKind::NotFound => Gaps::default(),
            Err(e) => unreadable(&e),
        }
    }
}

impl Stored {
    pub fn met_by(kernel: &Kernel) -> Stored {
        let texts = |is_meant: fn(&Use) -> bool| {
            kernel.uses.all().iter().filter(|it| is_meant(it)).map(|it| describe(kernel, it)).collect()
        };
        let gaps = Gaps {
            unsupported: texts(|it| !it.refused),
            refused: texts(|it| it.refused),
            hardware_random: kernel.cpuid.exposed && UNCONTROLLED == Uncontrolled::RandomNumbers,
            counted_spin: kernel.has_counted_spin(),
        };
        Stored {
            gaps,
            attributes: texts(|it| {
                matches!(it.call, numbers::SETXATTR | numbers::LSETXATTR | numbers::FSETXATTR)
            }),
        }
    }

    pub fn keep(&self, dir: &Path) -> io::Result<()> {
        if self.gaps == Gaps::default() {
            return Ok(());
        }
        // A file that a full disk has cut short would be read as an unsupported call.
        std::fs::write(dir.join(FILE), serde_json::to_string_pretty(self)? + "\n")
            .inspect_err(|_| _ = std::fs::remove_file(dir.join(FILE)))
    }
}

/// The name that a node calls itself by, which shows its role.
pub(crate) fn host_name(kernel: &Kernel, host: u8) -> String {
    match kernel.host_name(host) {
        name if host == HARNESS || name.is_empty() => numbered_host(host),
        name => String::from_utf8_lossy(name).into_owned(),
    }
}

pub(crate) fn numbered_host(host: u8) -> String {
    match host {
        HARNESS => "the harness".to_owned(),
        node => format!("n{}", node + 1),
    }
}

pub(crate) fn call_name(number: u64) -> String {
    numbers::name(number).map_or_else(|| format!("system call {number}"), str::to_lowercase)
}

fn describe(kernel: &Kernel, used: &Use) -> String {
    let detail = String::from_utf8_lossy(used.detail.bytes());
    let detail = match used.has_value {
        true => format!(" ({detail} {:#x})", used.value),
        false if detail.is_empty() => String::new(),
        false => format!(" ({detail})"),
    };
    format!(
        "{}{detail}, called by {} on {} at {:.3} s",
        call_name(used.call),
        String::from_utf8_lossy(used.program.bytes()),
        host_name(kernel, used.host),
        used.first.saturating_sub(BEGIN) as f64 / 1e9
    )
}
