//! The `schedule` key: faults at fixed times or triggered by events.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_engine::protocol::Fault;
use squall_engine::units;
use squall_nemesis::{Event, Step, When};

use super::ALL;
use super::Choice;
use super::set_of_faults;
use crate::yaml::{Complaint, Fields, Node, Tree, duration, list, positive_duration, text, whole};

/// One step of a schedule: `{at: 5s, fault: kill, for: 3s}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StepPlan {
    /// Time since the beginning of the main phase.
    #[serde(default, with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    pub at: Option<Duration>,
    /// Time after which the step is repeated.
    #[serde(default, with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    pub every: Option<Duration>,
    /// The event that starts the step, instead of a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<After>,
    /// The faults, injected together.
    pub faults: Vec<Choice>,
    /// How long the faults last.
    #[serde(rename = "for", with = "units::duration")]
    pub lasts: Duration,
    /// How many times the event triggers the step.
    #[serde(default = "once")]
    pub times: u32,
    /// Fixed values for fault parameters that are otherwise random, such as `nodes`.
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub plan: Map<String, Json>,
    /// The node to inject the faults into, overriding their own choice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on: Option<Whom>,
}

/// The values of a step's `on` key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Whom {
    /// The node that logged the text that triggered the step.
    Writer,
}

fn once() -> u32 {
    1
}

/// An event, and the delay after it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct After {
    #[serde(flatten)]
    pub event: Trigger,
    /// The delay between the event and the step.
    #[serde(with = "units::duration")]
    pub delay: Duration,
}

/// An event that can start a step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// `{event: leader-change}`.
    Event(Named),
    /// `{ok_operations: 1000}`.
    OkOperations(u64),
    /// `{log: "text"}`.
    Log(String),
}

/// Events without parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Named {
    /// A leader was elected, possibly the same node again.
    LeaderChange,
}

impl StepPlan {
    pub(crate) fn decode(node: &Node) -> Result<StepPlan, Complaint> {
        let mut fields = Fields::of(node, "a step such as `{at: 5s, fault: kill, for: 3s}`")?;
        let at = fields.get("at").map(duration).transpose()?;
        let after = fields.get("after").map(After::decode).transpose()?;
        let Some(fault) = fields.get("fault") else {
            return Err(node.complain("a step needs a `fault`"));
        };
        let faults = list(fault, Choice::decode)?;
        let mut faults = set_of_faults(faults).map_err(|text| fault.complain(text))?;
        if faults.is_empty() {
            return Err(fault.complain("a step cannot use `none`; name a fault"));
        } else if faults.iter().any(|f| f.name == ALL) {
            return Err(fault.complain("a step cannot use `all`; name its faults"));
        }
        let lasts = fields.get("for").map(positive_duration).transpose()?;
        let times = fields.get("times");
        let every = fields.get("every");
        let on = fields.get("on");
        let plan = fields.get("plan");
        fields.finish()?;
        let Some(lasts) = lasts else {
            return Err(node.complain("a step needs a duration, such as `for: 3s`"));
        };
        match (&at, &after) {
            (Some(_), Some(_)) => return Err(node.complain("a step cannot have both `at` and `after`")),
            (None, None) => {
                return Err(node.complain("a step needs a start: `at: 5s`, or `after` an event"));
            }
            (Some(_), None) if times.is_some() => {
                return Err(node.complain("`times` requires `after`; use `every` to repeat a timed step"));
            }
            _ => {}
        }
        let on = match on {
            Some(node) if node.to_json() != "writer" => {
                faults.iter_mut().try_for_each(|fault| aim(fault, node))?;
                None
            }
            writer => writer.map(|node| Whom::decode(node, after.as_ref())).transpose()?,
        };
        if let (Some(every), None) = (every, &at) {
            return Err(every.complain("`every` requires `at`; use `times` to repeat a step with `after`"));
        }
        let every = every.map(positive_duration).transpose()?;
        let times = times.map_or(Ok(1), |n| whole(n, 1, 1000))? as u32;
        let plan = match plan.map(|n| (n, n.to_json())) {
            None => Map::new(),
            Some((_, Json::Object(plan))) if faults.len() == 1 => plan,
            Some((n, Json::Object(_))) => return Err(n.complain("`plan` is for a step with one fault")),
            Some((n, _)) => return Err(n.complain(format!("expected a map, found {}", n.kind()))),
        };
        Ok(StepPlan { at, every, after, faults, lasts, times, plan, on })
    }

    /// Builds the nemesis step, using `make` to build each fault.
    pub(crate) fn build(
        &self,
        make: &dyn Fn(&Choice) -> anyhow::Result<Arc<dyn Fault>>,
    ) -> anyhow::Result<Step> {
        let faults = self.faults.iter().map(make);
        let when = match &self.after {
            None => When::At(self.at.unwrap_or_default(), self.every),
            Some(after) => When::After(after.event(), after.delay),
        };
        Ok(Step {
            when,
            faults: faults.collect::<Result<_, _>>()?,
            lasts: self.lasts,
            times: self.times,
            plan: self.plan.clone(),
            on_writer: self.on == Some(Whom::Writer),
        })
    }
}

/// Moves a step's `on` into the options of one of its faults.
fn aim(fault: &mut Choice, on: &Node) -> Result<(), Complaint> {
    if fault.options.get("on").is_some() {
        return Err(on.complain(format!("the step and `{}` both have `on`; remove one", fault.name)));
    }
    fault.options["on"] = on.to_json();
    fault.options_at.push(("on".to_owned(), on.at));
    Ok(())
}

impl Whom {
    fn decode(node: &Node, after: Option<&After>) -> Result<Whom, Complaint> {
        match after.is_some_and(|a| matches!(a.event, Trigger::Log(_))) {
            true => Ok(Whom::Writer),
            false => Err(node.complain("`on: writer` requires `after: {log: TEXT}`")),
        }
    }
}

impl After {
    fn decode(node: &Node) -> Result<After, Complaint> {
        let mut fields = Fields::of(node, "an event such as `{event: leader-change, delay: 500ms}`")?;
        let event = fields.get("event");
        let ok = fields.get("ok_operations").map(|n| whole(n, 1, u64::MAX)).transpose()?;
        let log = fields.get("log").map(text).transpose()?;
        let delay = fields.get("delay").map(duration).transpose()?.unwrap_or_default();
        fields.finish()?;
        let event = match event {
            None => None,
            Some(Node { tree: Tree::Text(name), .. }) if name == "leader-change" => {
                Some(Trigger::Event(Named::LeaderChange))
            }
            Some(other) => {
                return Err(
                    other.complain(format!("{} is not an event; expected `leader-change`", other.kind()))
                );
            }
        };
        let given: Vec<Trigger> =
            [event, ok.map(Trigger::OkOperations), log.map(Trigger::Log)].into_iter().flatten().collect();
        match <[Trigger; 1]>::try_from(given) {
            Ok([event]) => Ok(After { event, delay }),
            Err(_) => Err(node.complain("`after` needs exactly one of `event`, `ok_operations` and `log`")),
        }
    }

    fn event(&self) -> Event {
        match &self.event {
            Trigger::Event(Named::LeaderChange) => Event::LeaderChange,
            Trigger::OkOperations(count) => Event::OkOperations(*count),
            Trigger::Log(text) => Event::Log(text.clone()),
        }
    }
}
