//! Combines the `plan` of a scheduled step with the values that its fault draws at random.
//!
//! The step's values always apply. The drawn ones are adapted to them, and a value that the fault would ignore or cannot
//! carry out is an error. Plans copied from a run log are accepted as they are, so that shrunk campaigns run.

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;
use serde_json::{Map, Value as Json};
use squall_engine::Error;
use squall_engine::described::Group;
use squall_engine::protocol::Target;
use squall_engine::seed::Rng;

use crate::validate::{BuiltIn, Reach};
use crate::victims::{Chosen, EXACT, INSTEAD, NODES, Named, TARGETS, Victims};

/// The upper limit of times in a plan, in seconds. Larger ones overflow clocks.
const SECONDS_MAX: f64 = 1e9;

/// A drawn plan that is being adapted to the values of a step.
pub(crate) struct Draft<'a> {
    fault: &'a str,
    /// The values of the step.
    pub given: &'a Map<String, Json>,
    /// The random values. Their keys are the ones that the step may set.
    pub drawn: Map<String, Json>,
    pub rng: &'a mut Rng,
    /// The size of the cluster.
    pub nodes: usize,
    pub target: &'a dyn Target,
}

/// Implements [`squall_engine::protocol::Fault::plan_with`].
pub(crate) fn complete(
    fault: &dyn BuiltIn,
    given: &Map<String, Json>,
    rng: &mut Rng,
    nodes: usize,
    target: &dyn Target,
) -> Result<Map<String, Json>, Error> {
    let drawn = fault.plan(rng, nodes);
    let mut draft = Draft { fault: fault.name(), given, drawn, rng, nodes, target };
    fault.adapt(&mut draft)?;
    if fault.reach() == Reach::OneVictim {
        draft.require_one_victim()?;
    }
    draft.check_keys()?;
    draft.check_numbers()?;
    draft.adapt_victims(fault.reach())?;
    let mut plan = draft.drawn;
    plan.extend(given.clone());
    Ok(plan)
}

impl Draft<'_> {
    /// The error for a given value. `problem` continues the sentence "`key` in the plan of `fault` …".
    pub fn wrong(&self, key: &str, problem: &str) -> Error {
        Error::Config(format!("`{key}` in the `plan` of `{}` {problem}", self.fault))
    }

    /// The error for a given value that is not `expected`.
    pub fn must_be(&self, key: &str, expected: &str) -> Error {
        self.wrong(key, &format!("must be {expected}, not {}", self.given.get(key).unwrap_or(&Json::Null)))
    }

    /// Decodes a given value.
    pub fn read<T: DeserializeOwned>(&self, key: &str) -> Result<Option<T>, Error> {
        let read = |value| T::deserialize(value).map_err(|e| self.wrong(key, &format!("is invalid: {e}")));
        self.given.get(key).map(read).transpose()
    }

    /// Rejects a given number that does not pass `fits`.
    pub fn require(&self, key: &str, expected: &str, fits: impl Fn(f64) -> bool) -> Result<(), Error> {
        match self.given.get(key) {
            Some(value) if !value.as_f64().is_some_and(fits) => Err(self.must_be(key, expected)),
            _ => Ok(()),
        }
    }

    /// Decodes a given list of distinct nodes.
    pub fn read_nodes(&self, key: &str) -> Result<Option<Vec<usize>>, Error> {
        let Some(value) = self.given.get(key) else { return Ok(None) };
        let valid = |nodes: &Vec<usize>| {
            let distinct: BTreeSet<_> = nodes.iter().filter(|node| **node < self.nodes).collect();
            // An injection that was skipped is logged without victims.
            distinct.len() == nodes.len() && (!nodes.is_empty() || key == EXACT && self.is_whole())
        };
        let (last, nodes) = (self.nodes - 1, self.nodes);
        let expected = format!("a list of distinct nodes from 0 (n1) to {last} (n{nodes})");
        let nodes = serde_json::from_value(value.clone()).ok().filter(valid);
        nodes.map(Some).ok_or_else(|| self.must_be(key, &expected))
    }

    /// Whether the step leaves nothing to chance, like a plan from a run log.
    pub fn is_whole(&self) -> bool {
        self.drawn.keys().all(|key| key == INSTEAD || self.given.contains_key(key))
    }

    /// Rejects victims other than a single node.
    fn require_one_victim(&self) -> Result<(), Error> {
        let single = [Victims::One, Victims::Leader, Victims::Follower];
        let group = self.read::<Victims>(TARGETS)?;
        if group.is_some_and(|group| !single.contains(&group)) {
            return Err(self.must_be(TARGETS, "`one`, `leader` or `follower`"));
        }
        // The nodes of `follower` are candidates, of which one is taken.
        let many = self.read_nodes(NODES)?.is_some_and(|nodes| nodes.len() > 1);
        if many && group != Some(Victims::Follower) {
            return Err(self.must_be(NODES, "a single node"));
        }
        Ok(())
    }

    /// Rejects keys that the fault does not read, and values of another type than the drawn ones.
    fn check_keys(&self) -> Result<(), Error> {
        for (key, value) in self.given {
            if key == EXACT || key == INSTEAD && self.given.contains_key(NODES) {
                continue;
            }
            let Some(drawn) = self.drawn.get(key).filter(|_| key != INSTEAD) else {
                let keys: Vec<&str> =
                    self.drawn.keys().map(String::as_str).filter(|k| *k != INSTEAD).collect();
                let keys = if keys.is_empty() { "it has none".to_owned() } else { keys.join(", ") };
                return Err(self.wrong(key, &format!("is unknown; its keys here: {keys}")));
            };
            let (fits, expected) = match drawn {
                Json::Bool(_) => (value.is_boolean(), "true or false"),
                Json::Number(number) if number.is_u64() => (value.is_u64(), "a whole number"),
                Json::Number(_) => (value.is_number(), "a number without a unit"),
                Json::String(_) => (value.is_string(), "a string"),
                _ => (value.is_array(), "a list"),
            };
            if !fits {
                return Err(self.must_be(key, expected));
            }
        }
        Ok(())
    }

    /// Checks the ranges that a key has in every fault.
    fn check_numbers(&self) -> Result<(), Error> {
        self.require("share", "above 0 and at most 1", |x| x > 0.0 && x <= 1.0)?;
        for key in self.given.keys().filter(|key| key.ends_with("_seconds")) {
            let least = match key.as_str() {
                "offset_seconds" => -SECONDS_MAX,
                "life_seconds" | "every_seconds" => 0.01,
                "period_seconds" => 0.001,
                "mean_seconds" | "step_seconds" => 1e-9,
                _ => 0.0,
            };
            let expected = format!("from {least} to {SECONDS_MAX}");
            self.require(key, &expected, |x| (least..=SECONDS_MAX).contains(&x))?;
        }
        for key in ["burst", "rate_bytes", "bits", "bytes"] {
            self.require(key, "at least 1", |x| x >= 1.0)?;
        }
        Ok(())
    }

    /// Makes the drawn `targets` and `nodes` agree with the given ones.
    fn adapt_victims(&mut self, reach: Reach) -> Result<(), Error> {
        let exact = self.read_nodes(EXACT)?;
        match reach {
            Reach::Cluster if exact.is_some_and(|exact| exact.len() < self.nodes) => {
                let fault = self.fault;
                return Err(Error::Config(format!(
                    "`{fault}` affects every node, so a step cannot choose its victim"
                )));
            }
            Reach::Cluster | Reach::Sides => return Ok(()),
            Reach::Victims | Reach::OneVictim => {}
        }
        match (self.read::<Victims>(TARGETS)?, self.read_nodes(NODES)?) {
            (None, Some(nodes)) => {
                // A drawn `leader` or `follower` would take precedence over the nodes.
                let targets = match nodes.len() {
                    1 => Victims::One,
                    count if count == self.nodes => Victims::All,
                    count if 2 * count > self.nodes => Victims::Majority,
                    _ => Victims::Minority,
                };
                Named { targets: Some(targets), ..Named::default() }.put_into(&mut self.drawn);
            }
            (Some(targets), None) if targets.needs_leader() && self.target.status().is_none() => {
                let target = self.target.name();
                return Err(self.wrong(
                    TARGETS,
                    &format!("needs a target that reports its leader, and `{target}` does not"),
                ));
            }
            (Some(targets), None) if Chosen::of(&self.drawn)?.targets != targets => {
                Chosen::draw(self.rng, 0..self.nodes, &[targets]).put_into(&mut self.drawn);
            }
            _ => {}
        }
        self.check_bound()
    }

    /// Rejects named victims that the limit of a `bounded` fault would spare.
    fn check_bound(&self) -> Result<(), Error> {
        let bounded = self.given.get("bounded").or(self.drawn.get("bounded")) == Some(&Json::Bool(true));
        let victims = self.read_nodes(NODES)?.unwrap_or_default();
        let by_leader = self.read::<Victims>(TARGETS)?.is_some_and(Victims::needs_leader);
        if !bounded || self.is_whole() || by_leader {
            return Ok(());
        }
        for group in Group::all(self.target) {
            let all = group.nodes(self.nodes);
            let (named, nodes) = (victims.iter().filter(|node| all.contains(node)).count(), all.len());
            if 2 * named >= nodes {
                let of_role = group.role.map(|role| format!(" of `{}`", role.name)).unwrap_or_default();
                let problem = format!(
                    "names {named} of {nodes} nodes{of_role}, which is not a minority; set `bounded: false` to allow it"
                );
                return Err(self.wrong(NODES, &problem));
            }
        }
        Ok(())
    }
}
