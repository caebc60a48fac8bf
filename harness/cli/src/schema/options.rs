//! The options of a target, workload or fault, as part of the campaign schema.

use serde_json::{Map, Value as Json, json};
use squall_engine::help::Help;

/// The schema of a kind's options. Other keys stay allowed, because a derived schema does not know aliases.
pub(super) fn schema(summary: &str, help: Option<&Help>) -> Json {
    let mut schema = json!({ "type": ["object", "null"], "description": summary });
    if let Some(help) = help {
        let options = help.options().into_iter().map(|(name, option)| (name, lenient(option)));
        schema["properties"] = options.collect::<Map<_, _>>().into();
    }
    schema
}

/// Adds the spellings that `squall_engine::protocol::options` accepts: a single item for a list, `"3"` or `20%`
/// for a number, and a number or boolean for a string.
fn lenient(schema: Json) -> Json {
    let Json::Object(mut strict) = schema else { return schema };
    // `format` holds Rust's number types, which strict validators refuse.
    strict.retain(|key, value| key != "format" && !(key == "default" && value.is_null()));
    let types = strict.get("type").cloned().unwrap_or_default();
    let is = |name: &str| types == name || types.as_array().is_some_and(|all| all.iter().any(|t| t == name));
    let alternative = if let Some(item) = strict.get_mut("items").filter(|item| !item.is_array()) {
        *item = lenient(item.take());
        item.clone()
    } else if is("integer") || is("number") {
        json!({ "type": "string", "pattern": r"^\s*[-+.0-9eE]+\s*%?\s*$" })
    } else if is("string") && !["enum", "const", "pattern"].iter().any(|key| strict.contains_key(*key)) {
        json!({ "type": ["number", "boolean"] })
    } else {
        return strict.into();
    };
    let mut either: Map<_, _> =
        ["description", "default"].into_iter().filter_map(|key| strict.remove_entry(key)).collect();
    either.insert("anyOf".into(), json!([strict, alternative]));
    either.into()
}
