//! Decodes the campaign keys that need extra validation.

use super::{Campaign, Choice, Expect, set_of_faults};
use crate::yaml::{Complaint, Node, list, text};

/// `at_least: 1 of 5` asks for five repeats: it sets `repeat` if that is not given, and must agree with it otherwise.
pub(super) fn infer_repeat(
    expect: &Node,
    repeat: Option<&Node>,
    campaign: &mut Campaign,
) -> Result<(), Complaint> {
    let Expect::Invalid { at_least: Some(at_least), .. } = &campaign.expect else {
        return Ok(());
    };
    if repeat.is_none() {
        campaign.repeat = at_least.of;
    }
    check_repeat(expect, Some(&campaign.expect), campaign.repeat)
}

/// Checks that `at_least` agrees with `repeat`.
pub(super) fn check_repeat(place: &Node, expect: Option<&Expect>, repeat: u32) -> Result<(), Complaint> {
    match expect {
        Some(Expect::Invalid { at_least: Some(share), .. }) if share.of != repeat => {
            Err(place.complain(format!("`at_least` requires {} repeats, but `repeat` is {repeat}", share.of)))
        }
        _ => Ok(()),
    }
}

/// Decodes a campaign's name, which must be safe as a folder name in the store.
pub(super) fn name(node: &Node) -> Result<String, Complaint> {
    let name = text(node)?;
    let fits = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | '+' | '=');
    if !name.chars().all(fits) || name.starts_with('.') || name.starts_with('-') || name.len() > 100 {
        return Err(node.complain(
            "a campaign's name must be at most 100 letters, digits, `-`, `_`, `.`, not beginning with `.` or `-`",
        ));
    }
    if name == "latest" {
        return Err(node.complain("the name `latest` is reserved; choose another"));
    }
    Ok(name)
}

/// Decodes one entry of `faults`: a fault, a list of faults injected together, `none` or `all`.
pub(super) fn together(node: &Node) -> Result<Vec<Choice>, Complaint> {
    let choices = list(node, Choice::decode)?;
    set_of_faults(choices).map_err(|text| node.complain(text))
}
