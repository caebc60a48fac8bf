//! Decodes the keys `may_lose` and `state` of a description.

use std::time::Duration;

use serde_json::Value as Json;
use squall_targets::declared::ProbeOf;
use squall_targets::declared::internal::{Age, Losses, MayLoseOf, StateKeys, StateOf, System};

use super::decode::{Decode, Scope, section};
use crate::suggest::{hint, nearest};
use crate::yaml::{Complaint, Node, Tree, positive_duration};

const STATE_TIMEOUT: Duration = Duration::from_secs(2);

impl Decode for Age {
    type Value = Option<Duration>;

    fn decode(node: &Node, _: &mut Scope) -> Result<Self::Value, Complaint> {
        match &node.tree {
            Tree::Text(word) if word == "any" => Ok(None),
            _ => positive_duration(node).map(Some),
        }
    }
}

impl Decode for Losses {
    type Value = MayLoseOf;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        if let Tree::Map(_) = node.tree {
            return section(node, scope, "a map such as `{within: 2s, by: kill}`");
        }
        let mut losses = MayLoseOf::default();
        losses.within = Age::decode(node, scope)?;
        Ok(losses)
    }
}

/// Checks the `may_lose` of a system that has its options and its `vary` already.
pub(super) fn check_may_lose(node: &Node, system: &System) -> Result<(), Complaint> {
    let when = system.keys.may_lose.as_ref().and_then(|it| it.when.as_ref());
    when.map_or(Ok(()), |when| check_condition(when, system))
        .map_err(|text| node.child("when").unwrap_or(node).complain(text))
}

pub(super) fn plain(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// The values of an option that `vary` and `promises` name.
fn listed_values(option: &str, system: &System) -> Vec<String> {
    let varied = system.variations.options.iter().filter(|it| it.name() == option).flat_map(|it| it.values());
    let promised = system.whole.promises.where_option.iter().filter(|(name, ..)| name == option);
    varied.map(plain).chain(promised.map(|(_, value, _)| value.clone())).collect()
}

/// A condition that is never true would turn the losses that the store may have into violations.
fn check_condition(when: &str, system: &System) -> Result<(), String> {
    let options = &system.whole.options;
    let (option, value) =
        when.split_once('=').ok_or_else(|| format!("expected `option=value`, found `{when}`"))?;
    let default = options.get(option).ok_or_else(|| {
        format!("no option is named `{option}`; {}", hint(option, options.keys().map(String::as_str)))
    })?;
    let mut known = listed_values(option, system);
    let is_listed = !known.is_empty();
    known.push(plain(default));
    if known.iter().any(|it| it == value) {
        return Ok(());
    } else if default.is_boolean() && !["true", "false"].contains(&value) {
        return Err(format!("`{option}` is `true` or `false`, never `{value}`"));
    }
    // A default alone says too little: `async` is near `sync`, and any number near another.
    match nearest(value, known.iter().map(String::as_str)).filter(|_| is_listed && !has_digits(value)) {
        Some(meant) => Err(format!(
            "`{option}` has no value `{value}` elsewhere; did you mean `{meant}`? If not, list it under `vary`"
        )),
        None => Ok(()),
    }
}

pub(super) fn has_digits(value: &str) -> bool {
    value.contains(|c: char| c.is_ascii_digit())
}

impl Decode for StateKeys {
    type Value = StateOf;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let expected =
            "`{log: PATTERN}`, or `http` and `port` or a `command`, with either `fields` or `pattern`";
        let StateKeys { log, http, port, command, limit, pattern, fields, cluster, .. } =
            section(node, scope, expected)?;
        let (contains, reads_one_way) = (String::new(), pattern.is_some() == fields.is_empty());
        let (probe, pattern) = match (log, http.zip(port), command) {
            (Some(log), None, None) if pattern.is_none() && fields.is_empty() => (None, Some(log)),
            (None, Some((path, port)), None) if reads_one_way => {
                (Some(ProbeOf::Http { port, path, contains }), pattern)
            }
            (None, None, Some(command)) if reads_one_way => {
                (Some(ProbeOf::Command { command, contains, limit: limit.unwrap_or(STATE_TIMEOUT) }), pattern)
            }
            _ => return Err(node.complain(format!("expected {expected}"))),
        };
        let state = StateOf { probe, pattern, fields, cluster };
        state.validate().map(|()| state).map_err(|text| node.complain(text))
    }
}
