//! The failpoint sites that the nodes of a run have reached, kept in the run's folder.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use squall_kernel::{EPOCH, Kernel, Shared};

use crate::backtrace::{Symbols, is_interpreter};

const FILE: &str = "sites.json";

/// What happened at one site, on all nodes together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SiteCount {
    /// Its name, which is the same in all runs of a program, and a key of the option `sites` of the failpoint faults.
    pub site: String,
    /// How often it was reached.
    pub count: u64,
    /// How often a failpoint fired there.
    pub hits: u64,
    /// The indexes of the nodes that reached it, each with the virtual Unix time of its last visit in nanoseconds.
    #[doc(hidden)]
    #[serde(default)]
    pub nodes: BTreeMap<usize, u64>,
    /// The node of its first call and the innermost functions there, if a hunt has asked for them.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub functions: Option<(usize, Vec<String>)>,
}

impl SiteCount {
    /// The sites of the run in `dir`, by name. Empty if it was not simulated to its end.
    pub fn of(dir: &Path) -> Vec<SiteCount> {
        let bytes = std::fs::read(dir.join(FILE)).unwrap_or_default();
        serde_json::from_slice(&bytes).unwrap_or_default()
    }
}

/// Finds the functions of sites. That needs the symbols of a program, so each is looked up in only one run of a hunt.
#[derive(Clone, Debug)]
pub(crate) struct Namer {
    known: Arc<BTreeSet<String>>,
    found: BTreeMap<String, (usize, Vec<String>)>,
}

impl Namer {
    pub fn except(known: Arc<BTreeSet<String>>) -> Namer {
        Namer { known, found: BTreeMap::new() }
    }

    /// Looks at the call that the running thread returns from.
    pub fn look(&mut self, Shared { kernel, stacks, .. }: &Shared, symbols: &mut Symbols) {
        if let Some(site) = kernel.new_site().map(ToString::to_string).filter(|it| !self.known.contains(it)) {
            let (process, stack) = (&kernel.processes[kernel.process()], &stacks[kernel.current as usize]);
            let functions =
                if is_interpreter(process) { Vec::new() } else { symbols.functions(process, stack) };
            self.found.insert(site, (process.host.into(), functions));
        }
    }
}

/// Writes the file, unless no node has reached a site.
pub(crate) fn keep(kernel: &Kernel, namer: Option<&Namer>, dir: &Path) -> io::Result<()> {
    let mut sites: Vec<SiteCount> = kernel
        .sites()
        .map(|tally| {
            let site = tally.site.to_string();
            let functions = namer.and_then(|namer| namer.found.get(&site).cloned());
            SiteCount {
                site,
                count: tally.count,
                hits: tally.hits,
                nodes: tally.visitors().map(|(node, last)| (node, EPOCH + last)).collect(),
                functions,
            }
        })
        .collect();
    if sites.is_empty() {
        return Ok(());
    }
    sites.sort_by(|a, b| a.site.cmp(&b.site));
    std::fs::write(dir.join(FILE), serde_json::to_string_pretty(&sites)? + "\n")
}
