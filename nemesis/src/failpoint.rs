//! Failpoints: kills, power losses, stalls and errors at the system calls of unmodified programs.
//!
//! This module has the options and plans. `hits` arms failpoints and acts on them, and `wording` describes them.

mod hits;
mod wording;

use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_cluster::interception::{Interceptor, Point};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Fault, Injected, Target};
use squall_engine::seed::Rng;
use squall_engine::vary::FaultVariations;
use squall_engine::{Deployment, Error, Injection, units};
use squall_facts::faults::{INPUT_CALLS, is_on_socket};

use crate::background::Background;
use crate::disk::{bounded, disks, done_to};
use crate::plan::Draft;
use crate::power::check_sector;
use crate::validate::Validate;
use crate::variations::hunted;
use crate::victims::{EVERY_KIND, Victims, aimed, draw, field, resolve, seconds};
use hits::Settings;
pub(crate) use hits::crash_once;

/// The operations that a point can name, besides [`INPUT_CALLS`].
const VERBS: [&str; 8] = ["create", "truncate", "allocate", "write", "flush", "rename", "unlink", "send"];
/// Each injection scales `every` by up to this factor, in either direction.
const SPREAD: f64 = 3.0;
const EVERY_MIN: Duration = Duration::from_millis(10);
const TIME_MAX: Duration = Duration::from_secs(3600);
const WEIGHT_MAX: f64 = 1000.0;
const SITES_MAX: usize = 2000;

/// What happens at a failpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    Kill,
    PowerLoss,
    TornWrite,
    /// A graceful stop. Only `rotate` uses it.
    Stop,
    Stall,
    Error,
}

impl Action {
    fn cuts_power(self) -> bool {
        matches!(self, Action::PowerLoss | Action::TornWrite)
    }

    /// The fault that a schedule uses for it.
    fn fault(self) -> &'static str {
        match self {
            Action::Kill => Kills::NAME,
            Action::PowerLoss => PowerLosses::NAME,
            Action::TornWrite => TornWrites::NAME,
            Action::Stop => "stop",
            Action::Stall => Stalls::NAME,
            Action::Error => Errors::NAME,
        }
    }
}

/// One of the failpoint faults.
pub(crate) trait Kind: std::fmt::Debug + Send + Sync + 'static {
    const NAME: &'static str;
    const ACTION: Action;
    /// The fault that does the same at a random time. A target that refuses it refuses this one, too.
    const LIKE: &'static str;
    /// The default of the option `stall`.
    const STALL: Duration;
}

macro_rules! kind {
    ($type:ident, $name:literal, $action:ident, $like:literal, $stall_millis:literal) => {
        #[derive(Debug)]
        pub(crate) struct $type;

        impl Kind for $type {
            const NAME: &'static str = $name;
            const ACTION: Action = Action::$action;
            const LIKE: &'static str = $like;
            const STALL: Duration = Duration::from_millis($stall_millis);
        }
    };
}

kind!(Kills, "failpoint-kill", Kill, "kill", 100);
kind!(PowerLosses, "failpoint-power-loss", PowerLoss, "power-loss", 100);
kind!(TornWrites, "failpoint-torn-write", TornWrite, "torn-write", 100);
kind!(Stalls, "failpoint-stall", Stall, "pause", 2000);
kind!(Errors, "failpoint-error", Error, "disk-error", 0);

/// Acts right before or after a file operation or a send, again and again until the fault ends.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default, bound = "K: Kind")]
#[schemars(bound = "K: Kind", rename = "Failpoints")]
pub(crate) struct Failpoints<K> {
    /// Nodes to affect, chosen at random from: one, minority, majority, leader, follower, all.
    targets: Vec<Victims>,
    /// Typical time until a failpoint fires at a random site.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    every: Duration,
    /// Longest time for which the thread at the failpoint is stalled while the others run on. Not for `failpoint-error`.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    stall: Duration,
    /// Fires only after this operation of a thread, such as `truncate state`.
    after: Option<String>,
    /// Fires only before this operation of a thread, such as `write state` or `send client`.
    before: Option<String>,
    /// Fires at most so often on each node in one injection.
    times: Option<u32>,
    /// Factors from 0 to 1000 for the chances of sites, by their names in a run's `sites.json`.
    sites: BTreeMap<String, f64>,
    /// Only for `failpoint-error`: affects at most a minority of nodes at a time.
    bounded: Option<bool>,
    /// Only for power losses: age from which unflushed data has been written back; 30 s unless this is less.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<DurationText>")]
    write_back: Option<Duration>,
    /// Only for `failpoint-torn-write`: bytes that the disk writes as one; by default 512 or 4096.
    sector: Option<u32>,
    #[serde(skip)]
    kind: PhantomData<K>,
}

impl<K: Kind> Default for Failpoints<K> {
    fn default() -> Self {
        let grave = K::ACTION == Action::Error;
        Failpoints {
            targets: if grave { vec![Victims::One, Victims::Minority] } else { EVERY_KIND.to_vec() },
            every: Duration::from_millis(300),
            stall: K::STALL,
            after: None,
            before: None,
            times: None,
            sites: BTreeMap::new(),
            bounded: grave.then_some(true),
            write_back: None,
            sector: None,
            kind: PhantomData,
        }
    }
}

/// What is wrong with a point: the key, and the rest of a sentence about it.
fn point_problem(point: &Point, action: Action) -> Option<(&'static str, String)> {
    for (key, text) in [("after", &point.after), ("before", &point.before)] {
        let Some(text) = text else { continue };
        let (operation, caller) = text.rsplit_once(" @").map_or((&**text, None), |(o, c)| (o, Some(c)));
        let (verb, name) = operation.split_once(' ').unwrap_or((operation, ""));
        let expected = if !VERBS.contains(&verb) && !INPUT_CALLS.contains(&verb) {
            format!("begin with one of {}, {}", VERBS.join(", "), INPUT_CALLS.join(", "))
        } else if key == "after" && point.before.is_some() && INPUT_CALLS.contains(&verb) {
            "be a send or a change of a file if there is a `before`".to_owned()
        } else if ["accept", "connect"].contains(&verb) && !["", "tcp"].contains(&name) {
            format!("be `{verb}` or `{verb} tcp`")
        } else if verb == "send" && !["", "client", "node"].contains(&name) {
            "be `send`, `send client` or `send node`".to_owned()
        } else if name.contains('/') {
            "name a file without its folder".to_owned()
        } else if caller.is_some() && key == "after" {
            "have no caller".to_owned()
        } else if caller.is_some_and(|caller| u32::from_str_radix(caller, 16).is_err()) {
            "have a hexadecimal caller after `@`".to_owned()
        } else if verb == "send" && key == "before" && action == Action::Error {
            "be a file operation, `accept` or `connect`".to_owned()
        } else {
            continue;
        };
        return Some((key, format!("must {expected}, not `{text}`")));
    }
    let nothing_fails = action == Action::Error && point.after.is_some() && point.before.is_none();
    nothing_fails.then(|| ("after", "needs `before`, the operation that fails".to_owned()))
}

/// What is wrong with the option `sites`, as the rest of a sentence about it.
pub(crate) fn sites_problem(sites: &BTreeMap<String, f64>) -> Option<String> {
    if sites.len() > SITES_MAX {
        return Some(format!("must have at most {SITES_MAX} entries, not {}", sites.len()));
    }
    let (site, weight) = sites.iter().find(|(_, weight)| !(0.0..=WEIGHT_MAX).contains(*weight))?;
    Some(format!("must have weights from 0 to {WEIGHT_MAX}, not {weight} for `{site}`"))
}

/// The point of a plan, in which an empty text stands for any operation.
fn point_of(plan: &Map<String, Json>) -> Result<Point, Error> {
    let read = |key| field::<String>(plan, key).map(|text| Some(text).filter(|text| !text.is_empty()));
    Ok(Point { after: read("after")?, before: read("before")? })
}

impl<K: Kind> Validate for Failpoints<K> {
    fn validate(&self) -> Result<(), Error> {
        let wrong =
            |key: &str, problem: String| Err(Error::Config(format!("`{key}` of `{}` {problem}", K::NAME)));
        let grave = K::ACTION == Action::Error;
        let stall_min = Duration::from_millis(u64::from(K::ACTION == Action::Stall));
        for (key, time, least) in [("every", self.every, EVERY_MIN), ("stall", self.stall, stall_min)] {
            if !(least..=TIME_MAX).contains(&time) {
                return wrong(key, format!("must be from {least:?} to 1h, not {time:?}"));
            }
        }
        if grave && !self.stall.is_zero() {
            return wrong("stall", "does not apply; use the fault `failpoint-stall`".into());
        }
        if !grave && self.bounded.is_some() {
            return wrong("bounded", "does not apply, because this fault has no limit".into());
        }
        if self.write_back.is_some() && !K::ACTION.cuts_power() {
            return wrong("write_back", "does not apply, because this fault is no power loss".into());
        }
        if self.sector.is_some() && K::ACTION != Action::TornWrite {
            return wrong("sector", "does not apply; use the fault `failpoint-torn-write`".into());
        }
        check_sector(self.sector, K::NAME)?;
        if self.times == Some(0) {
            return wrong("times", "must be at least 1, not 0".into());
        }
        if let Some(problem) = sites_problem(&self.sites) {
            return wrong("sites", problem);
        }
        match point_problem(&Point { after: self.after.clone(), before: self.before.clone() }, K::ACTION) {
            Some((key, problem)) => wrong(key, problem),
            None => aimed(&self.targets, K::NAME),
        }
    }

    fn adapt(&self, draft: &mut Draft<'_>) -> Result<(), Error> {
        let mut plan = draft.drawn.clone();
        for key in ["after", "before"] {
            plan.extend(draft.read::<String>(key)?.map(|text| (key.to_owned(), text.into())));
        }
        if K::ACTION == Action::Stall {
            draft.require("stall_seconds", "at least 0.001", |seconds| seconds >= 0.001)?;
        }
        point_problem(&point_of(&plan)?, K::ACTION)
            .map_or(Ok(()), |(key, problem)| Err(draft.wrong(key, &problem)))
    }
}

/// A node's interceptor.
pub(crate) fn interceptor(deployment: &Deployment, node: usize) -> Result<Arc<dyn Interceptor>, Error> {
    let none = || Error::Config("this provider does not intercept system calls; use `simulated`".into());
    deployment.nodes[node].interceptor().ok_or_else(none)
}

/// Refuses a fault for a target that refuses the fault `like`, which does the same harm.
pub(crate) fn fits_like(fault: &str, like: &str, target: &dyn Target) -> Result<(), Error> {
    target.refuses(like).map_or(Ok(()), |why| {
        let target = target.name();
        Err(Error::Config(format!("the target `{target}` supports neither `{like}` nor `{fault}`: {why}")))
    })
}

#[async_trait]
impl<K: Kind> Fault for Failpoints<K> {
    fn name(&self) -> &str {
        K::NAME
    }

    fn seen_by(&self) -> &'static str {
        "the simulated kernel"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        if K::ACTION.cuts_power() { disks() } else { [Capability::Nodes].into() }
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        fits_like(K::NAME, K::LIKE, target)
    }

    fn variations(&self) -> FaultVariations {
        let mut variations = match K::ACTION {
            Action::Kill | Action::Stop | Action::Stall => hunted(0, 1, &[K::LIKE], &[]),
            Action::PowerLoss => hunted(0, 1, &["kill", K::LIKE], &[]),
            Action::TornWrite => hunted(0, 1, &["kill", "power-loss", K::LIKE], &[]),
            Action::Error => hunted(0, 3, &["kill", K::LIKE], &[]),
        };
        variations.needs_load = true;
        variations
    }

    fn plan(&self, rng: &mut Rng, nodes: usize) -> Map<String, Json> {
        let mut drawn = draw(rng, nodes, &self.targets);
        let every = self.every.mul_f64(rng.log_uniform(1.0 / SPREAD, SPREAD)).max(EVERY_MIN);
        drawn.insert("every_seconds".into(), every.as_secs_f64().into());
        match K::ACTION {
            Action::Error => {
                let harms_files = !self.before.as_deref().is_some_and(is_on_socket);
                drawn.insert("bounded".into(), (harms_files && self.bounded.unwrap_or(true)).into())
            }
            _ => drawn.insert("stall_seconds".into(), self.stall.as_secs_f64().into()),
        };
        drawn.insert("after".into(), self.after.clone().unwrap_or_default().into());
        drawn.insert("before".into(), self.before.clone().unwrap_or_default().into());
        drawn.insert("seed".into(), (rng.next() >> 11).into());
        drawn
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let deployment = &on.deployment;
        let (nodes, stall) = match K::ACTION {
            // No data is at stake, so any number of nodes must survive it.
            Action::Error if is_on_socket(&field::<String>(plan, "before")?) => {
                (resolve(plan, deployment)?, Duration::ZERO)
            }
            Action::Error => (bounded(plan, on, K::NAME)?, Duration::ZERO),
            _ => (resolve(plan, deployment)?, seconds(plan, "stall_seconds")?),
        };
        for (site, weight) in &self.sites {
            interceptor(deployment, 0)?.weigh(site, *weight)?;
        }
        let settings = Settings {
            action: K::ACTION,
            point: point_of(plan)?,
            // A short injection should still have a hit.
            every: seconds(plan, "every_seconds")?.min(on.lasts / 3).max(EVERY_MIN),
            stall,
            times: self.times.map_or(usize::MAX, |times| times as usize),
            seed: field(plan, "seed")?,
            write_back: self.write_back,
            sector: self.sector,
        };
        let mut description = done_to(wording::intent(K::ACTION), &nodes, deployment);
        if !nodes.is_empty() {
            description = format!("{description} {}", wording::place(&settings.point));
        }
        let (on, these) = (on.clone(), nodes.clone());
        Ok(Background::start(nodes, description, move |stop| hits::run(settings, these, on, stop)))
    }
}
