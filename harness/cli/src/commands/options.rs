//! The options of a target, workload or fault as `squall list faults clock` shows them.

use serde::Serialize;
use serde_json::Value as Json;
use squall_campaign::yaml::{Source, to_json};
use squall_engine::help::Help;

use crate::Registry;
use crate::args::Listed;

/// One option.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Setting {
    pub name: String,
    /// In YAML; empty if there is no default.
    pub default: String,
    pub means: String,
}

/// The help of the kind with this name, if it was registered with help.
pub(super) fn help<'a>(registry: &'a Registry, what: Listed, name: &str) -> Option<&'a Help> {
    match what {
        Listed::Targets => registry.target_help(name),
        Listed::Workloads => registry.workload_help(name),
        Listed::Faults => registry.fault_help(name),
        Listed::Models => None,
    }
}

pub(super) fn settings(help: &Help) -> Vec<Setting> {
    let setting = |(name, schema): (String, Json)| Setting {
        name,
        default: if schema["default"].is_null() { String::new() } else { yaml(&schema["default"]) },
        means: phrase(schema["description"].as_str().unwrap_or_default()),
    };
    help.options().into_iter().map(setting).collect()
}

/// A doc comment on one line, without its initial capital and final period. Acronyms keep their case.
fn phrase(comment: &str) -> String {
    let mut line = comment.trim_end_matches('.').split_whitespace().collect::<Vec<_>>().join(" ");
    if let [b'A'..=b'Z', b'a'..=b'z' | b' ', ..] = line.as_bytes() {
        line[..1].make_ascii_lowercase();
    }
    line
}

/// A value as YAML on one line, with quotes only where they are needed.
fn yaml(value: &Json) -> String {
    let reads_back = |text: &str| {
        to_json(Source { name: String::new(), text: format!("[{text}]") })
            .is_ok_and(|read| read == Json::from([value.clone()]))
    };
    match value {
        Json::Array(items) => format!("[{}]", items.iter().map(yaml).collect::<Vec<_>>().join(", ")),
        Json::Number(number) => number.to_string().trim_end_matches(".0").to_owned(),
        Json::String(text) => [text.clone(), format!("'{text}'")]
            .into_iter()
            .find(|text| reads_back(text))
            .unwrap_or_else(|| value.to_string()),
        _ => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, json};
    use squall_engine::protocol::Kind;

    use super::*;
    use crate::campaign::Campaign;

    fn required_options(name: &str) -> Map<String, Json> {
        let required = match name {
            "maelstrom" => json!({ "bin": "./node" }),
            "mix" => json!({ "of": ["register"] }),
            "upgrade" => json!({ "to": {} }),
            _ => json!({}),
        };
        required.as_object().cloned().unwrap()
    }

    fn check<T: ?Sized + std::fmt::Debug>(registry: &Registry, what: Listed, kinds: &[Kind<T>]) {
        for kind in kinds {
            let name = kind.name;
            let help = help(registry, what, name).unwrap_or_else(|| panic!("`{name}` has no help"));
            let settings = settings(help);
            // Catches a kind that is registered with the help of another type. `read` is an alias.
            let error = (kind.build)(&json!({ "no-such-option": 1 })).unwrap_err().to_string();
            for option in error.split("expected").nth(1).unwrap_or_default().split('`').skip(1).step_by(2) {
                assert!(option == "read" || settings.iter().any(|s| s.name == option), "{name}.{option}");
            }
            let build = |options| {
                let built = (kind.build)(&Json::Object(options)).unwrap_or_else(|e| panic!("{name}: {e}"));
                // Targets also keep their options as written, which differ here.
                format!("{built:?}").split(" given: ").next().unwrap().to_owned()
            };
            for Setting { name: option, default, means } in settings {
                assert!(!means.is_empty(), "{name}.{option} has no doc comment");
                if !default.is_empty() {
                    let mut options = required_options(name);
                    options.insert(option.clone(), serde_yaml::from_str(&default).unwrap());
                    assert_eq!(build(options), build(required_options(name)), "default of {name}.{option}");
                }
            }
            let example =
                help.example().replace("examples/", concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/"));
            let campaign = Campaign::parse(name, &example).unwrap_or_else(|e| panic!("{name}: {e}"));
            if name != "maelstrom" {
                campaign.resolve(registry).unwrap_or_else(|e| panic!("{name}: {e}"));
            }
        }
    }

    #[test]
    fn options_and_defaults_are_those_that_are_accepted() {
        let registry = Registry::default();
        check(&registry, Listed::Targets, registry.targets());
        check(&registry, Listed::Workloads, registry.workloads());
        check(&registry, Listed::Faults, registry.faults());
    }

    #[test]
    fn a_custom_kind_has_its_own_help_or_none() {
        #[derive(Default, squall_engine::help::schemars::JsonSchema)]
        #[schemars(default, crate = "squall_engine::help::schemars")]
        struct Options {
            /// Signal to
            /// send.
            signal: u8,
            /// PID file.
            file: String,
        }
        let kind = || Kind { name: "kill", ..squall_nemesis::faults().remove(0) };
        let registry = Registry::default().fault_with_help(kind(), Help::of::<Options>("faults: [kill]"));
        let expected = json!([
            { "name": "signal", "default": "0", "means": "signal to send" },
            { "name": "file", "default": "''", "means": "PID file" },
        ]);
        assert_eq!(json!(settings(help(&registry, Listed::Faults, "kill").unwrap())), expected);
        assert!(help(&registry.fault(kind()), Listed::Faults, "kill").is_none(), "the help was replaced too");
    }

    #[test]
    fn link_and_disk_faults_accept_percentages_and_single_items() {
        for name in ["loss", "disk-error"] {
            let build = |options| format!("{:?}", Registry::default().make_fault(name, &options).unwrap());
            assert_eq!(
                build(json!({ "share": "50%", "targets": "leader" })),
                build(json!({ "share": 0.5, "targets": ["leader"] }))
            );
        }
    }
}
