//! The JSON Schema of target descriptions, for use in editors.

use serde_json::Value as Json;
use squall_targets::declared::Definition;

use super::tidy::schema_of;

/// The schema of a target's description.
pub fn target() -> Json {
    schema_of::<Definition>()
}
