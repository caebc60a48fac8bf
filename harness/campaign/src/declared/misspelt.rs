//! Warns of options that reach no program, and of misspelt values, with which a promise or a setting would never apply.
//! Options do not declare their values, so a misspelt one shows only by being near another.

use std::collections::BTreeSet;

use serde_json::Value as Json;
use squall_targets::declared::internal::System;

use super::promises::{has_digits, plain};

/// The warnings for a target with these options.
pub(crate) fn misspelt_options(system: &System, options: &Json) -> Vec<String> {
    let of_option = |(option, default): (&String, &Json)| {
        let (conditions, given) = (conditions(system, option), options.get(option));
        let is_set = given.is_some() || system.variations.options.iter().any(|it| it.name() == option);
        match is_set && conditions.is_empty() && !reaches_a_program(system, option) {
            true => vec![format!(
                "the option `{option}` changes nothing; pass it to a program as `{{option.{option}}}`"
            )],
            false => misspelt_values(option, default, &conditions, given, system),
        }
    };
    system.whole.options.iter().flat_map(of_option).collect()
}

/// Whether a client receives the option, or any text of the description has its placeholder.
fn reaches_a_program(system: &System, option: &str) -> bool {
    let is_named = |json: Json| {
        let (text, name) = (json.to_string(), format!("option.{option}"));
        text.contains(&format!("{name}\"")) || text.contains(&format!("{name}}}"))
    };
    system.options_are_applied
        || system.whole.has_client()
        || serde_json::to_value(system).is_ok_and(is_named)
}

/// Each key that has a condition on this option, with the value that it asks for.
pub(super) fn conditions<'a>(system: &'a System, option: &str) -> BTreeSet<(&'static str, &'a str)> {
    let promised =
        system.whole.promises.where_option.iter().map(|(name, value, _)| ("promises", &**name, &**value));
    let left_out = system.variations.left_out.iter().filter_map(|it| it.when.as_ref());
    let left_out = left_out.map(|(name, value)| ("leave_out", &**name, &**value));
    let lost = system.keys.may_lose.iter().filter_map(|it| it.when.as_ref()?.split_once('='));
    let all = promised.chain(left_out).chain(lost.map(|(name, value)| ("may_lose", name, value)));
    all.filter(|(_, name, _)| *name == option).map(|(key, _, value)| (key, value)).collect()
}

/// The name that a value may be a misspelling of. Its opposite, as `async` of `sync`, is none.
fn nearest<'a>(value: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let negates = |one: &str, other: &str| {
        one.strip_suffix(other).is_some_and(|it| ["a", "no", "un", "in"].contains(&it))
    };
    crate::suggest::nearest(value, names.filter(|name| !negates(value, name) && !negates(name, value)))
}

fn misspelt_values(
    option: &str,
    default: &Json,
    conditions: &BTreeSet<(&str, &str)>,
    given: Option<&Json>,
    system: &System,
) -> Vec<String> {
    let varied = system.variations.options.iter().filter(|it| it.name() == option).flat_map(|it| it.values());
    let booleans = default.is_boolean().then_some(["true", "false"]).into_iter().flatten().map(str::to_owned);
    let known: BTreeSet<String> = varied.chain([default]).map(plain).chain(booleans).collect();
    // A short flag such as `-F` is near any other.
    let is_flag = |value: &str| value.starts_with('-') && value.len() <= 3;
    let is_odd =
        |value: &str| !known.contains(value) && !has_digits(value) && !value.contains('/') && !is_flag(value);
    let given = given.map(plain);
    let mut warnings = Vec::new();
    for (key, value) in
        conditions.iter().filter(|(_, value)| is_odd(value) && given.as_deref() != Some(value))
    {
        // A value that two keys name is meant.
        let is_repeated = conditions.iter().any(|(other, its)| other != key && its == value);
        if let Some(meant) =
            nearest(value, known.iter().chain(&given).map(String::as_str)).filter(|_| !is_repeated)
        {
            warnings.push(match (*key, given.as_ref().map_or_else(|| plain(default), String::clone)) {
                ("may_lose", actual) => format!(
                    "`may_lose` applies to `{option}={value}`, but this run has `{option}={actual}`, so no write may be \
                     lost; if that is a typo, correct `when`"
                ),
                _ => format!("`{key}` has the condition `{option}={value}`, which is not met; did you mean `{meant}`?"),
            });
        }
    }
    let named = || known.iter().map(String::as_str).chain(conditions.iter().map(|(_, value)| *value));
    if let Some(value) =
        given.filter(|value| warnings.is_empty() && is_odd(value) && named().all(|it| it != value))
        && let Some(meant) = nearest(&value, named())
    {
        warnings.push(format!(
            "the description names no value `{value}` of the option `{option}`; did you mean `{meant}`?"
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use serde_json::json;

    use super::*;

    fn warnings(keys: &str, options: Json) -> String {
        let text = format!(
            "name: kv\noptions: {{reads: quorum, fsync: true, cache: 1}}\nprograms: [{{name: kv, command: 'kv {{option.reads}} {{option.fsync}}'}}]\nready: {{port: 1}}\n{keys}"
        );
        misspelt_options(&super::super::load::parse("kv.yaml", text, Path::new("/")).unwrap(), &options)
            .join("\n")
    }

    #[test]
    fn a_value_near_another_is_named() {
        for (keys, options, expected) in [
            (
                "promises: {reads=quorom: linearizable}",
                json!({}),
                "`reads=quorom`, which is not met; did you mean `quorum`",
            ),
            (
                "vary: {leave_out: {fsync=flase: [kill]}}",
                json!({}),
                "`leave_out` has the condition `fsync=flase`",
            ),
            ("vary: {options: {cache: [1, 2]}}", json!({}), "the option `cache` changes nothing"),
            ("", json!({"fsync": "flase"}), "no value `flase` of the option `fsync`; did you mean `false`"),
            ("vary: {options: {reads: [lease]}}", json!({"reads": "laese"}), "did you mean `lease`"),
        ] {
            assert!(warnings(keys, options).contains(expected), "{keys}");
        }
        assert_eq!(warnings("vary: {options: {reads: ['-f0']}}", json!({"reads": "-F"})), "");
        let plain = "promises: {reads=local: sequential}";
        for options in [
            json!({}),
            json!({"reads": "local", "fsync": false}),
            json!({"reads": "stale"}),
            json!({"reads": "noquorum"}),
        ] {
            assert_eq!(warnings(plain, options), "");
        }
    }
}
