//! The public `Campaign` type.
//!
//! It cannot be a re-export: `load` and `override_by` take flags, which `squall-campaign` does not know, and Rust allows
//! inherent methods only in the crate of their type. So this type has the same fields and delegates everything.

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Serialize, Serializer};
use squall_campaign::campaign::Campaign as Inner;
use squall_cluster::{Probe, Provider};

use super::load::{apply_flags, load};
use super::{
    Choice, Complaint, Concurrency, Dropped, Expect, Keep, Liveness, Override, ProviderChoice, Rate, RunPlan,
    Select, Shard, Source, StepPlan, Timing,
};
use crate::args::RunArgs;
use crate::{Refused, Registry};

/// Defines the struct and both conversions, which stop compiling if the fields of the two types differ.
macro_rules! campaign {
    ($($field:ident: $type:ty,)*) => {
        /// A campaign: every target with every workload under every set of faults.
        #[derive(Clone, Debug, PartialEq)]
        pub struct Campaign {
            $(
                #[doc = concat!("See [`field@squall_campaign::campaign::Campaign::", stringify!($field), "`].")]
                pub $field: $type,
            )*
        }

        impl Campaign {
            fn from_inner(inner: Inner) -> Campaign {
                Campaign { $($field: inner.$field,)* }
            }

            fn to_inner(&self) -> Inner {
                let copy = self.clone();
                Inner { $($field: copy.$field,)* }
            }
        }
    };
}

campaign! {
    name: String,
    seed: u64,
    nodes: u32,
    concurrency: Concurrency,
    rate: Rate,
    warm_up: Duration,
    time_limit: Duration,
    recovery_limit: Duration,
    ready_limit: Duration,
    op_timeout: Option<Duration>,
    provider: ProviderChoice,
    targets: Vec<Choice>,
    workloads: Vec<Choice>,
    faults: Vec<Vec<Choice>>,
    timing: Timing,
    schedule: Vec<StepPlan>,
    swarm: bool,
    lanes: Option<u32>,
    watchdog: Option<Duration>,
    pcap: bool,
    stop_on_anomaly: bool,
    exclude: Vec<Select>,
    overrides: Vec<Override>,
    repeat: u32,
    parallel: u32,
    expect: Expect,
    liveness: Liveness,
    store: PathBuf,
    keep: Keep,
    store_limit: Option<u64>,
    nodes_said: bool,
    seed_drawn: bool,
    shard: Option<Shard>,
    faults_may_drop: bool,
    source: Option<Arc<Source>>,
}

impl Campaign {
    /// The campaign that `squall run` uses if no file is given.
    pub fn built_in() -> Campaign {
        Campaign::from_inner(Inner::built_in())
    }

    /// The campaign that `squall hunt` uses if no file is given.
    pub fn to_hunt() -> Campaign {
        Campaign::from_inner(Inner::to_hunt())
    }

    /// Parses a campaign. `name`, usually the path, appears in errors.
    pub fn parse(name: &str, text: &str) -> Result<Campaign, Complaint> {
        Inner::parse(name, text).map(Campaign::from_inner)
    }

    /// Loads the campaign that `args` describe. Names are looked up later, by [`Campaign::resolve`].
    pub fn load(args: &RunArgs) -> anyhow::Result<Campaign> {
        load(args, Inner::built_in).map(Campaign::from_inner)
    }

    /// Overrides settings with flags and environment variables.
    pub fn override_by(&mut self, args: &RunArgs) -> Result<(), Complaint> {
        self.update(|inner| apply_flags(inner, args))
    }

    /// Builds the campaign's provider.
    pub fn make_provider(&self) -> Result<Arc<dyn Provider>, Refused> {
        self.to_inner().make_provider()
    }

    /// The operation timeout: the campaign's, or else the provider's default.
    pub fn op_timeout(&self) -> Duration {
        self.to_inner().op_timeout()
    }

    /// Expands `all` into every fault that the provider does not refuse.
    pub fn spell_out(&mut self, registry: &Registry, provider: Option<&dyn Provider>) {
        self.update(|inner| inner.spell_out(registry, provider));
    }

    /// Rejects faults that the provider refuses, and unknown faults in a cluster file.
    pub fn refuse_by(&self, registry: &Registry, provider: &dyn Provider) -> Result<(), Refused> {
        self.to_inner().refuse_by(registry, provider)
    }

    /// Drops or rejects faults that need a missing capability. Capabilities without a probe count as available.
    pub fn fit_to(&mut self, registry: &Registry, probes: &[Probe]) -> anyhow::Result<Vec<Dropped>> {
        self.update(|inner| inner.fit_to(registry, probes))
    }

    /// Every run of this campaign, or of its shard, in order.
    pub fn resolve(&self, registry: &Registry) -> Result<Vec<RunPlan>, Refused> {
        self.to_inner().resolve(registry)
    }

    fn update<T>(&mut self, change: impl FnOnce(&mut Inner) -> T) -> T {
        let mut inner = self.to_inner();
        let result = change(&mut inner);
        *self = Campaign::from_inner(inner);
        result
    }
}

impl Default for Campaign {
    fn default() -> Self {
        Campaign::from_inner(Inner::default())
    }
}

impl Serialize for Campaign {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_inner().serialize(serializer)
    }
}

impl JsonSchema for Campaign {
    fn schema_name() -> Cow<'static, str> {
        Inner::schema_name()
    }

    fn schema_id() -> Cow<'static, str> {
        Inner::schema_id()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Inner::json_schema(generator)
    }
}
