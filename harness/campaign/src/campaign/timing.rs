//! When faults come and go.

use std::time::Duration;

use crate::yaml::{Complaint, Fields, Node, positive_duration};
use serde::{Deserialize, Serialize};
use squall_engine::units;

/// How long faults are on and off.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// Mean time with the fault.
    #[serde(with = "units::duration")]
    pub on: Duration,
    /// Mean time without it.
    #[serde(with = "units::duration")]
    pub off: Duration,
    /// Shortest time with the fault: two election time-outs, or the cluster would not notice it.
    #[serde(with = "units::duration")]
    pub min: Duration,
    /// Longest time with or without the fault.
    #[serde(with = "units::duration")]
    pub max: Duration,
}

impl Default for Timing {
    fn default() -> Self {
        let squall_nemesis::Timing { on, off, min, max } = squall_nemesis::Timing::default();
        Timing { on, off, min, max }
    }
}

impl From<Timing> for squall_nemesis::Timing {
    fn from(Timing { on, off, min, max }: Timing) -> Self {
        squall_nemesis::Timing { on, off, min, max }
    }
}

impl Timing {
    pub(crate) fn decode(node: &Node) -> Result<Timing, Complaint> {
        let mut timing = Timing::default();
        let mut fields = Fields::of(node, "a map such as `{on: 5s, off: 5s}`")?;
        fields.set("on", &mut timing.on, positive_duration)?;
        fields.set("off", &mut timing.off, positive_duration)?;
        let min = fields.get("min");
        if let Some(min) = min {
            timing.min = positive_duration(min)?;
        } else {
            // A mean below the shortest time would never be reached.
            timing.min = timing.min.min(timing.on);
        }
        fields.set("max", &mut timing.max, positive_duration)?;
        fields.finish()?;
        if timing.min > timing.max {
            return Err(min.unwrap_or(node).complain("`min` is longer than `max`"));
        }
        Ok(timing)
    }
}
