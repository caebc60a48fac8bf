//! The `timing` key: the durations of faults and of the pauses between them.

use std::time::Duration;

use crate::yaml::{Complaint, Fields, Node, positive_duration};
use serde::{Deserialize, Serialize};
use squall_engine::units;

/// How long faults are on and off.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timing {
    /// Mean duration of a fault.
    #[serde(with = "units::duration")]
    pub on: Duration,
    /// Mean pause between faults.
    #[serde(with = "units::duration")]
    pub off: Duration,
    /// Minimum duration of a fault. The cluster may not notice one shorter than two election timeouts.
    #[serde(with = "units::duration")]
    pub min: Duration,
    /// Maximum duration of a fault or a pause.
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
            // Lower the default minimum, because a mean below the minimum cannot be reached.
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
