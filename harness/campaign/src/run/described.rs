//! The described system of a run.

use std::path::Path;
use std::sync::Arc;

use squall_engine::Error;
use squall_secrets::Mask;
use squall_targets::declared::Declared;
use squall_targets::declared::internal::System;

use crate::Registry;
use crate::campaign::RunPlan;
use crate::declared::secrets::{upgrades, with_secrets};
use crate::internal::{Loaded, descriptions};

/// A description, and the target that was built from it for one run.
pub(super) struct Described {
    pub loaded: Arc<Loaded>,
    pub target: Arc<Declared>,
    pub mask: Mask,
}

impl Described {
    /// `None` if the target has no description.
    pub fn of(registry: &Registry, plan: &RunPlan) -> anyhow::Result<Option<Described>> {
        let choice = &plan.target;
        let Some(loaded) = descriptions(registry).of(choice)? else { return Ok(None) };
        let mut mask = loaded.mask(&with_secrets(&choice.options)?);
        for to in upgrades(plan) {
            mask.extend(&loaded.mask(&with_secrets(to)?));
        }
        Ok(Some(Described { target: Arc::new(loaded.target(&choice.options)?), loaded, mask }))
    }

    /// Obtains the images, and stores the system with them in the run's folder.
    pub async fn store(&self, dir: &Path) -> Result<(), Error> {
        self.loaded.store(Some(System::with_images(&self.target).await?), dir)
    }
}
