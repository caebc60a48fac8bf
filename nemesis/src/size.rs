//! Sizes in the options of faults.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_engine::units;

/// Bytes, written with a unit: `20kB`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Size(pub u64);

impl TryFrom<String> for Size {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        units::parse_size(&text).map(Size)
    }
}

impl From<Size> for String {
    fn from(Size(bytes): Size) -> String {
        let exact =
            [("MiB", 1 << 20), ("kB", 1000)].into_iter().find(|(_, scale)| bytes.is_multiple_of(*scale));
        let (unit, scale) = exact.unwrap_or(("B", 1));
        format!("{}{unit}", bytes / scale)
    }
}
