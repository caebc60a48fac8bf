//! Decodes the keys `may_lose` and `state` of a description.

use std::time::Duration;

use squall_targets::declared::internal::{Age, Losses, MayLoseOf, StateKeys, StateOf};
use squall_targets::declared::{Definition, ProbeOf};

use super::decode::{Decode, Scope, section};
use crate::suggest::hint;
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

/// Decodes the `may_lose` of a description with the options of `whole`.
pub(super) fn may_lose(node: &Node, whole: &Definition, scope: &Scope) -> Result<MayLoseOf, Complaint> {
    let losses = Losses::decode(node, &mut scope.clone())?;
    let place = node.child("when").unwrap_or(node);
    match losses.when.as_ref().map(|when| when.split_once('=').ok_or(when)) {
        Some(Err(when)) => Err(place.complain(format!("expected `option=value`, found `{when}`"))),
        Some(Ok((option, _))) if !whole.options.contains_key(option) => {
            let hint = hint(option, whole.options.keys().map(String::as_str));
            Err(place.complain(format!("no option is named `{option}`; {hint}")))
        }
        _ => Ok(losses),
    }
}

impl Decode for StateKeys {
    type Value = StateOf;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint> {
        let expected =
            "`{log: PATTERN}`, or `http` and `port` or a `command`, with either `fields` or `pattern`";
        let StateKeys { log, http, port, command, limit, pattern, fields, .. } =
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
        let state = StateOf { probe, pattern, fields };
        state.validate().map(|()| state).map_err(|text| node.complain(text))
    }
}
