//! What programs see of the real machine, however it is simulated.

use std::fmt;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::inputs::Inputs;
use crate::birth::Placement;

/// The machine that has made a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Machine {
    processor: String,
    page_size: u64,
    /// The features by which programs choose their code. Earlier releases listed none on x86-64.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    features: Vec<String>,
    /// The release of Linux, which decides where memory is placed.
    kernel: Option<String>,
    /// Whether squall has placed the programs in memory, as it does in a container.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    own_addresses: bool,
}

impl Machine {
    /// This one.
    pub fn here() -> Machine {
        Machine::with(Placement::here(false))
    }

    pub(crate) fn with(placement: Placement) -> Machine {
        Machine {
            own_addresses: placement == Placement::BySquall,
            processor: std::env::consts::ARCH.into(),
            page_size: squall_arch::page_size(),
            features: crate::arch::features().into_iter().map(Into::into).collect(),
            kernel: std::fs::read_to_string("/proc/sys/kernel/osrelease").ok().map(|it| it.trim().into()),
        }
    }

    /// That of the run in `dir`.
    pub fn of(dir: &Path) -> Machine {
        Inputs::of(dir).unwrap_or_default().machine
    }

    /// Whether a repetition needs the option `own_addresses`.
    pub fn has_own_addresses(&self) -> bool {
        self.own_addresses
    }

    /// Why programs may run other code on the machine `now` than they did on this one, as a clause.
    pub fn other_code(&self, now: &Machine) -> Option<String> {
        if (&self.processor, self.page_size) != (&now.processor, now.page_size) {
            return Some(format!("it was made on {self}, and this machine is {now}"));
        }
        if now.own_addresses && !self.own_addresses {
            return Some(
                "its programs had addresses that this container's seccomp profile does not allow".into(),
            );
        } else if self.features.is_empty() {
            return None;
        }
        let only = |one: &Machine, other: &Machine, verb: &str| {
            let names = one.features.iter().filter(|it| !other.features.contains(it)).cloned();
            Some(names.collect::<Vec<_>>().join(", "))
                .filter(|it| !it.is_empty())
                .map(|it| format!("{verb} {it}"))
        };
        let parts: Vec<String> =
            only(self, now, "lacks").into_iter().chain(only(now, self, "also has")).collect();
        (!parts.is_empty())
            .then(|| format!("it was made on another processor; this one {}", parts.join(", and ")))
    }

    /// How the kernel of the machine `now` differs, as a clause.
    pub fn other_kernel(&self, now: &Machine) -> Option<String> {
        let (before, now) =
            self.kernel.as_ref().zip(now.kernel.as_ref()).filter(|(before, now)| before != now)?;
        Some(format!("Linux is {now} instead of {before}, and may place memory differently"))
    }
}

/// Runs that name no machine were made when there was only this kind.
impl Default for Machine {
    fn default() -> Machine {
        Machine {
            processor: "x86_64".into(),
            page_size: 4096,
            features: Vec::new(),
            kernel: None,
            own_addresses: false,
        }
    }
}

impl fmt::Display for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} with pages of {} KiB", self.processor, self.page_size >> 10)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_features_mean_other_code_and_another_kernel_does_not() {
        let machine = |features: &[&str], kernel: &str| Machine {
            features: features.iter().map(|it| (*it).into()).collect(),
            kernel: Some(kernel.into()),
            ..Machine::default()
        };
        let before = machine(&["fp", "atomics"], "6.12");
        let words = "it was made on another processor; this one lacks atomics, and also has aes, sb";
        assert_eq!(before.other_code(&machine(&["fp", "aes", "sb"], "6.12")).as_deref(), Some(words));
        let older = machine(&["fp", "atomics"], "6.1");
        assert_eq!(before.other_code(&older), None);
        assert!(before.other_kernel(&older).is_some_and(|it| it.starts_with("Linux is 6.1 instead of 6.12")));
        assert_eq!([&before, &Machine::default()].map(|it| it.other_kernel(&before)), [None, None]);
        assert_eq!(Machine::default().other_code(&before), None);
    }

    #[test]
    fn a_container_repeats_only_runs_with_its_own_addresses() {
        let [plain, contained] = [Placement::ByLinux, Placement::BySquall].map(Machine::with);
        assert!(plain.other_code(&contained).is_some_and(|it| it.contains("seccomp")));
        assert_eq!([&plain, &contained].map(|now| contained.other_code(now)), [None, None]);
    }
}
