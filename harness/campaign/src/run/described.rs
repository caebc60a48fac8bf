//! The described system of a run.

use std::path::Path;
use std::sync::Arc;

use squall_engine::Error;
use squall_secrets::Mask;
use squall_targets::declared::Declared;
use squall_targets::declared::internal::System;

use crate::Registry;
use crate::campaign::Choice;
use crate::declared::secrets::with_secrets;
use crate::internal::{Loaded, descriptions};

/// A description, and the target that was built from it for one run.
pub(super) struct Described {
    pub loaded: Arc<Loaded>,
    pub target: Arc<Declared>,
    pub mask: Mask,
}

impl Described {
    /// `None` if the target has no description.
    pub fn of(registry: &Registry, choice: &Choice) -> anyhow::Result<Option<Described>> {
        let Some(loaded) = descriptions(registry).of(choice)? else { return Ok(None) };
        let mask = loaded.mask(&with_secrets(&choice.options)?);
        Ok(Some(Described { target: Arc::new(loaded.target(&choice.options)?), loaded, mask }))
    }

    /// Obtains the images, and stores the system with them in the run's folder.
    pub async fn store(&self, dir: &Path) -> Result<(), Error> {
        self.loaded.store(Some(System::with_images(&self.target).await?), dir)
    }
}
