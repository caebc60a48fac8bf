//! Turns the plan of an injection into the options that a person would write.

use serde_json::{Map, Value as Json, json};

/// The options that name links in place of victims.
const LINKS: [&str; 4] = ["between", "from", "to", "groups"];
/// Options from which a plan's values are drawn, although the plan has no key of that name.
const DRAWN_FROM: [&str; 6] = ["kinds", "shapes", "directions", "sites", "min_offset", "max_offset"];

/// Where an injection has struck.
#[derive(Clone, Copy, Debug)]
pub struct Struck<'a> {
    /// All nodes of the cluster.
    pub names: &'a [&'a str],
    pub victims: &'a [String],
    /// The node that led at that time.
    pub leader: Option<&'a str>,
}

/// Names the victims in `options` instead of in `plan`, and removes the options that the plan repeats.
pub fn simplify(
    options: &mut Map<String, Json>,
    plan: &mut Map<String, Json>,
    &Struck { names, victims, leader }: &Struck<'_>,
) {
    options.retain(|key, _| {
        !DRAWN_FROM.contains(&&**key)
            && !plan.contains_key(key)
            && !plan.contains_key(&format!("{key}_seconds"))
    });
    let names_links = LINKS.iter().any(|key| options.contains_key(*key));
    let on = |nodes: Vec<&str>| if let [only] = nodes[..] { json!(only) } else { json!(nodes) };
    if let Some(targets) = plan.remove("targets") {
        plan.retain(|key, _| !["nodes", "instead", "exact"].contains(&&**key));

        let has_roles =
            names.iter().any(|name| name.strip_prefix('n').is_none_or(|rest| rest.parse::<u8>().is_err()));
        let is_leader = targets == "leader" || matches!(victims, [only] if leader == Some(only));
        if is_leader && !has_roles && !names_links {
            options.remove("on");
            options.insert("targets".into(), json!(["leader"]));
        } else if !names_links {
            let victims = names.iter().copied().filter(|name| victims.iter().any(|it| it == name));
            options.insert("on".into(), on(victims.collect()));
        }
    } else if let Some(shape) = plan.get("shape").cloned() {
        let order: Vec<usize> =
            plan.get("order").and_then(|it| serde_json::from_value(it.clone()).ok()).unwrap_or_default();
        let size = if shape == "halves" { plan.get("size").and_then(Json::as_u64).unwrap_or(1) } else { 1 };
        if names_links {
            plan.clear();
        } else if shape == "isolate-leader" {
            plan.clear();
            options.insert("shapes".into(), json!([shape]));
        } else if (shape == "halves" || shape == "isolate-one") && order.len() == names.len() {
            plan.clear();
            options.remove("from_others");
            options
                .insert("on".into(), on(order.iter().take(size as usize).map(|node| names[*node]).collect()));
        }
    }
    plan.retain(|_, value| *value != "");
    for value in plan.values_mut().filter(|value| value.is_f64()) {
        *value = value.as_f64().and_then(|number| format!("{number:.2e}").parse::<f64>().ok()).into();
    }
}
