//! How some of a campaign's keys are read that are more than a value of a known kind.

use super::{Campaign, Choice, Expect, set_of_faults};
use crate::yaml::{Complaint, Node, list, text};

/// `at_least: 1 of 5` asks for five repeats: it sets `repeat` if that is not given, and must agree with it otherwise.
pub(super) fn agree(expect: &Node, repeat: Option<&Node>, campaign: &mut Campaign) -> Result<(), Complaint> {
    let Expect::Invalid { at_least: Some(at_least), .. } = &campaign.expect else {
        return Ok(());
    };
    if repeat.is_none() {
        campaign.repeat = at_least.of;
    }
    repeats(expect, Some(&campaign.expect), campaign.repeat)
}

/// A share must be of as many repeats as there are.
pub(super) fn repeats(place: &Node, expect: Option<&Expect>, repeat: u32) -> Result<(), Complaint> {
    match expect {
        Some(Expect::Invalid { at_least: Some(share), .. }) if share.of != repeat => {
            Err(place
                .complain(format!("`at_least` speaks of {} repeats, but `repeat` is {repeat}", share.of)))
        }
        _ => Ok(()),
    }
}

/// A campaign's name is a folder of the store.
pub(super) fn name(node: &Node) -> Result<String, Complaint> {
    let name = text(node)?;
    let fits = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | '+' | '=');
    if !name.chars().all(fits) || name.starts_with('.') || name.starts_with('-') || name.len() > 100 {
        return Err(node.complain(
            "a campaign's name is a folder: at most 100 letters, digits, `-`, `_`, `.`, not beginning with `.` or `-`",
        ));
    }
    if name == "latest" {
        return Err(node.complain("`latest` is the store's pointer to its newest campaign"));
    }
    Ok(name)
}

/// One alternative: a fault, or several together, or `none`, or `all`.
pub(super) fn together(node: &Node) -> Result<Vec<Choice>, Complaint> {
    let choices = list(node, Choice::decode)?;
    set_of_faults(choices).map_err(|text| node.complain(text))
}
