//! The JSON Schema of target descriptions, for use in editors.

use serde_json::Value as Json;
use squall_targets::declared::Definition;

use super::tidy::schema_of;

/// The schema of a target's description.
pub fn target() -> Json {
    let mut schema = schema_of::<Definition>();
    // With roles, these keys are within each role.
    let of_nodes = ["programs", "ready"];
    if let Some(required) = schema["required"].as_array_mut() {
        required.retain(|key| !of_nodes.iter().any(|name| key == name));
    }
    schema["if"] = serde_json::json!({"not": {"required": ["roles"]}});
    schema["then"] = serde_json::json!({ "required": of_nodes });
    schema
}
