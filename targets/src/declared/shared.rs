//! Tokens and files that the first node makes and the others need.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use squall_cluster::Program;
use squall_engine::{Deployment, Error};

use super::definition::{SharedOf, StepOf};
use super::part::Part;
use super::start::output_of;

/// Providers cut the output of a command off here.
const OUTPUT_MAX: usize = 1 << 20;
const ARCHIVE: &str = ".squall-shared.tar";

/// The placeholders `{shared.NAME}` that are known so far.
#[derive(Clone, Debug, Default)]
pub(super) struct Shared(Arc<Mutex<BTreeMap<String, String>>>);

impl Shared {
    pub fn values(&self) -> BTreeMap<String, String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn set(&self, name: &str, value: &str) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(format!("shared.{name}"), value.to_owned());
    }
}

impl Part {
    /// Makes it on the first node, and brings its files to the others.
    pub(super) async fn share(&self, shared: &SharedOf, on: &Deployment) -> Result<(), Error> {
        let whole = |output: Vec<u8>| match output.len() < OUTPUT_MAX {
            true => Ok(output),
            false => {
                Err(Error::Target(format!("`{}` is too large to be shared: the limit is 1 MiB", shared.name)))
            }
        };
        let group = self.group(on.nodes.len());
        let step = StepOf { command: shared.command.clone(), ..StepOf::default() };
        let printed = whole(self.step("set-up", &step, group.start, on).await?)?;
        self.shared.set(&shared.name, String::from_utf8_lossy(&printed).trim_end_matches('\n'));
        if shared.copy.is_empty() {
            return Ok(());
        }
        // An archive keeps permissions: many systems refuse a key that others can read.
        let pack = ["tar", "-cf", "-", "--"].into_iter().chain(shared.copy.iter().map(String::as_str));
        let archive = whole(output_of(&Program::new("copy", pack), group.start, on).await?)?;
        // Flushed, or a power failure would take what the system has no reason to flush itself.
        let script = format!("tar -xopf {ARCHIVE} && rm {ARCHIVE} && find . ! -type l -exec sync {{}} +");
        let unpack = Program {
            files: vec![(ARCHIVE.into(), archive)],
            ..Program::new("copy", ["/bin/sh", "-c", &script])
        };
        for node in group.skip(1) {
            output_of(&unpack, node, on).await?;
        }
        Ok(())
    }
}
