//! The JSON Schema of campaign files, for use in editors.

use std::collections::BTreeMap;

use serde_json::{Value as Json, json};
use squall_engine::help::Help;
use squall_engine::protocol::Kind;

use super::options;
use super::tidy::without_null;
use crate::Registry;
use crate::campaign::{ALL, Campaign, NONE, OWN};
use crate::providers::all;

/// The campaign schema, with defaults and the registry's names. A category without entries accepts any name.
pub fn campaign(registry: &Registry) -> Json {
    let mut schema = without_null::<Campaign>();
    let of = |kinds: Vec<(&'static str, Json)>| named(&kinds.into_iter().collect());
    let definitions = &mut schema["definitions"];
    definitions["Target"] =
        of(registry.targets().iter().map(|k| entry(k, registry.target_help(k.name))).collect());
    or_described(&mut definitions["Target"]);
    definitions["Workload"] =
        of(registry.workloads().iter().map(|k| entry(k, registry.workload_help(k.name))).collect());
    let mut faults: Vec<_> =
        registry.faults().iter().map(|k| entry(k, registry.fault_help(k.name))).collect();
    if !faults.is_empty() {
        faults.push((NONE, options::schema("no fault", None)));
        faults.push((ALL, options::schema("every supported fault, at most four at a time", None)));
    }
    definitions["Fault"] = of(faults);
    let own = json!({ "type": "string", "pattern": format!("^{OWN}"), "description": "a fault from the cluster file" });
    definitions["Fault"]["anyOf"].as_array_mut().expect("`named` gives alternatives").push(own);
    definitions["Provider"] = providers();
    schema["title"] = "A campaign of squall".into();
    put_defaults(&mut schema);
    schema
}

/// The name of a kind and the schema of its options.
fn entry<T: ?Sized>(kind: &Kind<T>, help: Option<&Help>) -> (&'static str, Json) {
    (kind.name, options::schema(kind.summary, help))
}

/// A target may also be the path of its description.
fn or_described(target: &mut Json) {
    const PATH: &str = r"\.ya?ml$";
    let alternatives = target["anyOf"].as_array_mut().expect("`named` gives alternatives");
    alternatives.push(json!({ "type": "string", "pattern": PATH, "description": "a described target" }));
    let systems: Vec<&str> = squall_campaign::systems::all().iter().map(|system| system.name).collect();
    alternatives.push(json!({ "enum": systems, "description": "a shipped system" }));
    let options = json!({ "type": ["object", "null"] });
    alternatives.push(json!({
        "type": "object",
        "patternProperties": { PATH: options, format!("^({})$", systems.join("|")): options },
        "additionalProperties": false,
        "minProperties": 1,
        "maxProperties": 1,
    }));
}

/// A provider's name, or its name with its options or its file.
fn providers() -> Json {
    let names: Vec<&str> = all().iter().map(|p| p.name).collect();
    let options = all().into_iter().map(|p| {
        let kinds =
            if p.file.is_none() { json!(["object", "null"]) } else { json!(["object", "null", "string"]) };
        (p.name.to_owned(), json!({ "type": kinds, "description": p.summary }))
    });
    one_of(&names, options.collect())
}

/// A schema that accepts one of `names`, or a map from one name to its options.
fn one_of(names: &[&str], options: serde_json::Map<String, Json>) -> Json {
    json!({ "anyOf": [
        { "type": "string", "enum": names },
        {
            "type": "object",
            "properties": options,
            "additionalProperties": false,
            "minProperties": 1,
            "maxProperties": 1,
        },
    ] })
}

/// The schema for choosing one of `kinds`. Accepts any name if `kinds` is empty.
fn named(kinds: &BTreeMap<&str, Json>) -> Json {
    if kinds.is_empty() {
        let any = json!({ "type": "object", "minProperties": 1, "maxProperties": 1 });
        return json!({ "anyOf": [{ "type": "string" }, any] });
    }
    let names: Vec<&str> = kinds.keys().copied().collect();
    let options = kinds.iter().map(|(name, options)| ((*name).to_owned(), options.clone()));
    one_of(&names, options.collect())
}

/// Adds the string and number defaults to the schema, except for `name` and the random `seed`.
fn put_defaults(schema: &mut Json) {
    let defaults = serde_json::to_value(Campaign::default()).expect("a campaign has text keys only");
    for (key, default) in defaults.as_object().expect("a campaign is a map") {
        if (default.is_string() || default.is_number()) && !["name", "seed"].contains(&key.as_str()) {
            schema["properties"][key]["default"] = default.clone();
        }
    }
}
