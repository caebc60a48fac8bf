//! Compose's rules for merging a later file into an earlier one. Both are in their long forms.

use crate::yaml::{Merge, Node, Tree};

/// Merges `over` into `base`. `path` has the keys that lead to both. Tags stay until [`apply_tags`], because they
/// apply to an extended service and to earlier files alike.
pub(super) fn merge(base: &mut Node, over: Node, path: &[&str]) {
    let replaces = matches!(
        path,
        ["services", _, "command" | "entrypoint"]
            | ["services", _, "healthcheck", "test"]
            | ["services", _, "environment", _]
            | ["services", _, "build", "args", _]
    );
    if replaces || over.merge != Merge::Combine || base.merge == Merge::Reset {
        *base = over;
        return;
    }
    match (&mut base.tree, over.tree) {
        (_, Tree::Null) => {}
        (Tree::Map(entries), Tree::Map(later)) => {
            for (key, value) in later {
                match entries.iter_mut().find(|(known, _)| known.name == key.name) {
                    Some((known, earlier)) => {
                        merge(earlier, value, &[path, &[&key.name]].concat());
                        // An error about a value points at the key of the file that set it.
                        if earlier.at.source == key.at.source {
                            known.at = key.at;
                        }
                    }
                    None => entries.push((key, value)),
                }
            }
        }
        (Tree::List(items), Tree::List(later)) => items.extend(later),
        (_, tree) => *base = Node { tree, ..over },
    }
}

/// Removes the values with `!reset` and forgets the tags.
pub(super) fn apply_tags(node: &mut Node) {
    node.merge = Merge::Combine;
    let stays = |child: &mut Node| {
        let stays = child.merge != Merge::Reset;
        apply_tags(child);
        stays
    };
    match &mut node.tree {
        Tree::List(items) => items.retain_mut(stays),
        Tree::Map(entries) => entries.retain_mut(|(_, value)| stays(value)),
        _ => {}
    }
}
