//! Checks of a fault's options and plans that go beyond their types.

use std::collections::BTreeSet;

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::described::Group;
use squall_engine::protocol::{Fault, Injected, Target, option_value};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Error, Injection};

use crate::plan::{Draft, complete};
use crate::victims::Victims;

/// How a fault's plan says whom it affects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// With [`crate::victims::Chosen`].
    Victims,
    /// The same, with a single victim.
    OneVictim,
    /// With [`crate::partition::Sides`].
    Sides,
    /// Not at all: it affects every node that it is aimed at.
    Cluster,
}

/// A fault that works through something that each role has for itself, such as a list of members.
pub(crate) trait OfGroup {
    /// Checks that `group` offers what the fault needs for `plan`, whatever is drawn for the values that `plan` lacks.
    fn fits_group(&self, group: &Group<'_>, plan: &Map<String, Json>) -> Result<(), Error>;
}

/// Rejects options and plans that make no sense, when a campaign is read.
pub(crate) trait Validate {
    /// An error for options that make no sense.
    fn validate(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Checks the fault's own keys in a step's `plan`, and redraws the values that depend on them.
    fn adapt(&self, _draft: &mut Draft<'_>) -> Result<(), Error> {
        Ok(())
    }

    fn reach(&self) -> Reach {
        Reach::Victims
    }

    /// Whether its options other than `targets` ask for the leader.
    fn needs_leader(&self) -> bool {
        false
    }

    fn of_group(&self) -> Option<&dyn OfGroup> {
        None
    }
}

/// A fault of this crate.
pub(crate) trait BuiltIn: Fault + Validate {}

impl<F: Fault + Validate> BuiltIn for F {}

/// A fault with the checks that all faults of this crate share.
#[derive(Debug)]
pub(crate) struct Validated {
    pub fault: Box<dyn BuiltIn>,
    /// Whether the option `targets` has only `leader` and `follower`.
    pub targets_need_leader: bool,
}

impl Validated {
    /// Validates a fault that was built from `options`.
    pub fn new(fault: Box<dyn BuiltIn>, options: &Json) -> Result<Self, Error> {
        fault.validate()?;
        let targets = option_value::<Vec<Victims>>(&options["targets"]).unwrap_or_default();
        let targets_need_leader = !targets.is_empty() && targets.into_iter().all(Victims::needs_leader);
        Ok(Validated { fault, targets_need_leader })
    }
}

#[async_trait]
impl Fault for Validated {
    fn name(&self) -> &str {
        self.fault.name()
    }

    fn seen_by(&self) -> &'static str {
        self.fault.seen_by()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.fault.needs()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.fault.fits(target)?;
        if self.targets_need_leader && target.status().is_none() {
            let (fault, target) = (self.name(), target.name());
            return Err(Error::Config(format!(
                "`targets` of `{fault}` needs a target that reports its leader, and `{target}` does not; use `one`"
            )));
        }
        Ok(())
    }

    fn variations(&self) -> FaultVariations {
        self.fault.variations()
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        self.fault.plan(rng, nodes)
    }

    fn plan_with(
        &self,
        given: &Map<String, Json>,
        rng: &mut Rng,
        nodes: usize,
        target: &dyn Target,
    ) -> Result<Map<String, Json>, Error> {
        complete(&*self.fault, given, rng, nodes, target)
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        self.fault.begin(plan, on).await
    }
}
