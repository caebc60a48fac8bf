//! The nodes and the values that a source has shown, and that still took no part in an invariant.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::UNTESTED;

use super::reports::{State, known};

/// The fields that invariants compare.
const FIELDS: [&str; 7] = ["term", "role", "commit", "commit_term", "last", "applied", "digest"];

fn list<'a>(nodes: impl IntoIterator<Item = &'a str>) -> Option<String> {
    Some(Vec::from_iter(nodes).join(", ")).filter(|it| !it.is_empty())
}

/// The warnings about one source, which has `seen` these states. `of_cluster` are those of all sources of its cluster.
pub(super) fn of(source: &str, seen: &[&State<'_>], of_cluster: &[&State<'_>]) -> Vec<String> {
    let fields = FIELDS.iter().filter_map(|field| {
        let nodes = list(without(field, seen))?;
        Some(format!("the `{field}` of {nodes}, which {source} lacks there, at least in the end"))
    });
    let alone = list(alone(seen, of_cluster)).map(|nodes| {
        format!("{nodes} against other nodes, because in {source} no other has the same `group`")
    });
    let digests = list(uncompared(seen, of_cluster)).map(|nodes| {
        format!("the digests of {nodes} in {source}, because no other node showed the same `applied`")
    });
    let leaders = list(leaders_of_term_0(seen, of_cluster))
        .map(|nodes| format!("term 0 of {source}, which counts as not known; {nodes} led in it together"));
    let falls = ["term", "commit"].into_iter().filter_map(|field| {
        let nodes = list(fallen_to_0(field, seen))?;
        Some(format!("a fall of `{field}` to 0 in {source}, which counts as not known; {nodes} had one without a restart"))
    });
    fields
        .chain(alone)
        .chain(digests)
        .chain(leaders)
        .chain(falls)
        .map(|it| format!("{UNTESTED}{it}"))
        .collect()
}

/// The nodes that answer without a field which the source has given elsewhere or earlier. One that only leaders give is not missed on others.
fn without<'a>(field: &str, seen: &[&State<'a>]) -> BTreeSet<&'a str> {
    let givers = Vec::from_iter(seen.iter().filter(|it| it.gives(field)));
    let is_of_leaders = givers.iter().all(|it| it.leads.is_some());
    // The last known life of each node, and when that was first seen.
    let mut lives = BTreeMap::new();
    for (state, life) in seen.iter().filter_map(|it| Some((it, it.life?))) {
        if lives.get(state.node).is_none_or(|(last, _)| *last != life) {
            lives.insert(state.node, (life, state.note.time));
        }
    }
    // A log need not repeat its lines in each life.
    let is_recent = |it: &State<'a>| {
        it.file.is_some() || lives.get(it.node).is_none_or(|(_, since)| it.note.time >= *since)
    };
    let asked = seen
        .iter()
        .filter(|it| !givers.is_empty() && is_recent(it) && (it.leads.is_some() || !is_of_leaders));
    let given = BTreeSet::from_iter(givers.iter().filter(|it| is_recent(it)).map(|it| it.node));
    let mut lacking = BTreeSet::from_iter(asked.map(|it| it.node).filter(|node| !given.contains(node)));
    let lasts =
        BTreeMap::from_iter(seen.iter().filter(|it| it.file.is_none()).map(|it| (it.node, it.gives(field))));
    let is_still_given = !is_of_leaders && lasts.values().any(|gives| *gives);
    lacking.extend(lasts.into_iter().filter(|(_, gives)| is_still_given && !gives).map(|(node, _)| node));
    lacking
}

/// The nodes whose digests met no other node's, although those of others in their group did.
fn uncompared<'a>(seen: &[&State<'a>], of_cluster: &[&State<'a>]) -> BTreeSet<&'a str> {
    let mut places: BTreeMap<(&str, u64), BTreeSet<&str>> = BTreeMap::new();
    for (state, index) in of_cluster.iter().filter_map(|it| Some((it, it.digest.and(known(it.applied))?))) {
        places.entry((state.group, index)).or_default().insert(state.node);
    }
    let shared = places.iter().filter(|(_, nodes)| nodes.len() > 1);
    let compared =
        BTreeSet::from_iter(shared.flat_map(|((group, _), nodes)| nodes.iter().map(|node| (*group, *node))));
    let groups = BTreeSet::from_iter(compared.iter().map(|(group, _)| *group));
    let givers = seen.iter().filter(|it| it.digest.is_some() && groups.contains(it.group));
    givers.filter(|it| !compared.contains(&(it.group, it.node))).map(|it| it.node).collect()
}

/// The nodes that share no group with another node of their source.
fn alone<'a>(seen: &[&State<'a>], of_cluster: &[&State<'a>]) -> BTreeSet<&'a str> {
    let mut members: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for state in of_cluster {
        members.entry(state.group).or_default().insert(state.node);
    }
    let nodes = BTreeSet::from_iter(seen.iter().map(|it| it.node));
    let joined = BTreeSet::from_iter(members.into_values().filter(|it| it.len() > 1).flatten());
    if nodes.len() > 1 { &nodes - &joined } else { BTreeSet::new() }
}

fn leaders_of_term_0<'a>(seen: &[&State<'a>], of_cluster: &[&State<'a>]) -> BTreeSet<&'a str> {
    let leads = |it: &&&State<'a>| it.term == Some(0) && it.leads.is_some();
    let all = BTreeSet::from_iter(of_cluster.iter().filter(leads).map(|it| (it.group, it.node)));
    let has_rival = |it: &&&State<'a>| all.iter().any(|(group, node)| *group == it.group && *node != it.node);
    seen.iter().filter(leads).filter(has_rival).map(|it| it.node).collect()
}

fn fallen_to_0<'a>(field: &str, seen: &[&State<'a>]) -> BTreeSet<&'a str> {
    let (mut risen, mut fallen) = (BTreeSet::new(), BTreeSet::new());
    for state in seen.iter().filter(|it| it.gives(field) && known(it.life).is_some()) {
        let place = (state.stream(), state.group, state.life);
        if state.number(field).is_some() {
            risen.insert(place);
        } else if risen.contains(&place) && state.may_give_up.or(state.beside_job.map(|_| true)).is_none() {
            fallen.insert(state.node);
        }
    }
    fallen
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use crate::run::Invariants;
    use crate::run::testing::Script;
    use crate::{Budget, Check as _, Valid};

    /// The warnings of a valid run in which n1 and n2 agree, and n3 shows these states.
    fn warnings(of_n3: &[Json]) -> String {
        let usual = json!({"life": 1, "term": 0, "commit": 2, "applied": 2, "digest": "a"});
        let with = |changes: &Json| {
            let mut state = usual.as_object().unwrap().clone();
            state.extend(changes.as_object().unwrap().clone());
            Vec::from_iter(state.into_iter().filter(|(_, value)| !value.is_null()))
        };
        let others = [("n1", json!({"leads": true})), ("n2", json!({}))];
        let states = others.iter().map(|(node, it)| (*node, it)).chain(of_n3.iter().map(|it| ("n3", it)));
        let script = states.zip(1..).fold(Script::new(), |script, ((node, changes), time)| {
            let state = with(changes);
            let state = Vec::from_iter(state.iter().map(|(name, value)| (name.as_str(), value.clone())));
            script.note(0, Invariants::SOURCE, Some(node), &[]).note(
                time,
                Invariants::STATE,
                Some(node),
                &state,
            )
        });
        let verdict = Invariants.check(&script.history(), &Budget::default());
        assert_eq!(verdict.valid, Valid::Yes);
        verdict.warnings.join("; ")
    }

    #[test]
    fn each_way_in_which_a_node_escapes_the_comparison_is_named() {
        assert_eq!(
            warnings(&[json!({"commit": 0, "digest": null}), json!({}), json!({"life": 2, "commit": 0})]),
            ""
        );
        for (states, expected) in [
            (&[json!({"digest": null})][..], "the `digest` of n3"),
            (
                &[json!({}), json!({"life": 2, "digest": null}), json!({"life": null, "digest": null})],
                "the `digest` of n3",
            ),
            (&[json!({}), json!({"digest": null})], "the `digest` of n3"),
            (&[json!({"applied": 0})], "the digests of n3"),
            (&[json!({"group": "own"})], "n3 against other nodes"),
            (&[json!({"leads": true})], "n1, n3 led in it together"),
            (&[json!({}), json!({"commit": 0})], "a fall of `commit` to 0"),
        ] {
            let found = warnings(states);
            assert!(found.contains(expected), "{expected}: {found}");
        }
    }
}
