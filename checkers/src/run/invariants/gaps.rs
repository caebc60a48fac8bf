//! What the announced sources of states have not given, so that an invariant went unchecked.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;
use squall_history::{History, Note};

use super::digests::Kinds;
use super::{Invariants, node, number, text, who};

/// Parts of the names of roles that do not lead.
const FOLLOWING: [&str; 14] = [
    "follow",
    "candidate",
    "look",
    "learner",
    "voter",
    "observ",
    "witness",
    "arbiter",
    "replica",
    "secondary",
    "slave",
    "standby",
    "backup",
    "false",
];

/// One source with what it gave on all its nodes, and the states of all sources of its cluster.
struct Source<'a> {
    name: &'a str,
    fields: Vec<&'a str>,
    seen: Vec<&'a Note>,
    silent: Vec<&'a Note>,
    of_cluster: Vec<&'a Note>,
    /// Whether two nodes of its cluster are to give digests.
    has_peers: bool,
}

fn has(note: &Note, key: &str) -> bool {
    note.data.contains_key(key)
}

fn fields(announced: &Note) -> Vec<&str> {
    let listed = announced.data.get("fields").and_then(Json::as_array);
    listed.into_iter().flatten().filter_map(Json::as_str).collect()
}

/// Older logs name no cluster, and compare only the nodes of one source.
fn cluster(announced: &Note) -> &str {
    text(announced, if has(announced, "cluster") { "cluster" } else { "source" })
}

/// The reasons for the verdict `unknown`, and warnings.
pub(super) fn of<'a>(history: &'a History, kinds: &Kinds<'a>) -> (BTreeSet<String>, Vec<String>) {
    let of = |kind: &'static str| history.notes.iter().filter(move |note| note.kind == kind);
    let sources: BTreeMap<&str, &Note> = of(Invariants::SOURCE).map(|it| (text(it, "source"), it)).collect();
    let (mut gaps, mut warnings) = (BTreeSet::from_iter(kinds.gap()), Vec::new());
    let are_kinds_clear = gaps.is_empty();
    for (&name, announced) in &sources {
        let own = |kind| of(kind).filter(|note| text(note, "source") == name).collect();
        let is_of_cluster = |note: &&Note| {
            sources.get(text(note, "source")).is_some_and(|it| cluster(it) == cluster(announced))
        };
        let gives_digests = |it: &&Note| text(it, "source") == name || fields(it).contains(&"digest");
        let source = Source {
            name,
            fields: fields(announced),
            seen: own(Invariants::STATE),
            silent: own(Invariants::SILENT),
            of_cluster: of(Invariants::STATE).filter(is_of_cluster).collect(),
            has_peers: of(Invariants::SOURCE)
                .filter(is_of_cluster)
                .filter(gives_digests)
                .any(|it| it.node != announced.node),
        };
        let missing_comparison = || source.missing_comparison(kinds).filter(|_| are_kinds_clear);
        match source.missing_field().or_else(|| source.missing_node()).or_else(missing_comparison) {
            Some(gap) => drop(gaps.insert(gap)),
            None => warnings.extend(source.warning()),
        }
    }
    let mut clusters: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for announced in of(Invariants::SOURCE).filter(|it| has(it, "cluster")) {
        clusters.entry(cluster(announced)).or_default().insert(node(announced));
    }
    let alone = clusters.values().filter(|nodes| nodes.len() == 1 && clusters.len() > 1).flatten();
    warnings
        .extend(alone.map(|node| {
            format!("{node} is alone in its `cluster`, so its state was compared with no other")
        }));
    (gaps, warnings)
}

impl<'a> Source<'a> {
    /// Its numbers that were never above 0, and the others.
    fn zeros(&self) -> (Vec<&str>, Vec<&str>) {
        let numbers =
            self.fields.iter().filter(|field| ["term", "commit", "last", "applied"].contains(field));
        numbers.partition(|field| self.seen.iter().all(|note| number(note, field).is_none()))
    }

    /// Whether a log that was silent may be that of a role which has never led, while those of other roles show leaders.
    fn is_only_for_leaders(&self) -> bool {
        let shows_leaders =
            !self.of_cluster.is_empty() && self.of_cluster.iter().all(|note| has(note, "leads"));
        shows_leaders && self.silent.iter().all(|note| has(note, "quiet")) && self.fields.contains(&"leads")
    }

    /// If it never showed a leader: the roles that it showed and that may be a name for one, and whether there were others.
    fn unclear_roles(&self) -> Option<(String, bool)> {
        let leading: BTreeSet<&str> = self
            .of_cluster
            .iter()
            .filter(|note| has(note, "leads"))
            .map(|note| text(note, "source"))
            .collect();
        let roles = |notes: &[&'a Note], are_known: bool| {
            let of = notes.iter().filter(|note| leading.contains(text(note, "source")) == are_known);
            of.filter(|note| has(note, "role")).map(|note| text(note, "role")).collect::<BTreeSet<_>>()
        };
        let (known, own) = (roles(&self.of_cluster, true), roles(&self.seen, false));
        let (clear, unclear): (Vec<&str>, Vec<&str>) = own
            .iter()
            .partition(|role| known.contains(*role) || FOLLOWING.iter().any(|part| role.contains(part)));
        (!unclear.is_empty()).then(|| (unclear[..unclear.len().min(3)].join("`, `"), !clear.is_empty()))
    }

    fn missing_field(&self) -> Option<String> {
        let source = self.name;
        if let Some(note) = self.seen.iter().find(|note| has(note, "unreadable")) {
            return Some(format!("in {source} on {}, {}", who(note), text(note, "unreadable")));
        } else if self.seen.is_empty() && self.is_only_for_leaders() {
            return None;
        } else if self.seen.is_empty() {
            let why = self.silent.last().map_or_else(String::new, |note| format!(": {}", note.text));
            return Some(format!("{source} never gave a state{why}"));
        }
        // The leader may always be in another role.
        let givers = |field: &str| if field == "leads" { &self.of_cluster } else { &self.seen };
        let is_lacking = |field: &&str| !givers(field).iter().any(|note| has(note, field));
        let mut lacking: Vec<&str> = self.fields.iter().copied().filter(is_lacking).collect();
        if lacking.contains(&"role") {
            lacking.retain(|field| *field != "leads");
        }
        let (zeros, others) = self.zeros();
        match lacking[..] {
            [] if zeros.contains(&"term") || others.is_empty() && !zeros.is_empty() => Some(format!(
                "in {source}, `{}` was never above 0, which counts as unknown, so nothing was compared",
                zeros[0]
            )),
            [] => self.unclear_roles().filter(|(_, has_others)| !has_others).map(|(roles, _)| {
                format!("{source} only gave the `role` `{roles}`, which is not known to lead or to follow; check where it is read from")
            }),
            ["leads"] => Some(format!(
                "{source} never showed a leader; its `role` must be `leader`, `primary`, `master` or `true`"
            )),
            _ => Some(format!("{source} never gave `{}`", lacking.join("`, `"))),
        }
    }

    fn missing_node(&self) -> Option<String> {
        // A line that only leaders log is missing on a node that has never led.
        let is_of_leaders = self.seen.iter().all(|note| has(note, "leads"));
        let is_unseen = |note: &&&Note| {
            has(note, "running")
                && !(is_of_leaders && has(note, "quiet"))
                && self.seen.iter().all(|it| it.node != note.node)
        };
        let note = self.silent.iter().find(is_unseen)?;
        let advice = match has(note, "quiet") {
            true => "; let the pattern match a line that every node logs, or only those of leaders",
            false => "",
        };
        Some(format!("{} never gave a state of {}: {}{advice}", self.name, node(note), note.text))
    }

    fn missing_comparison(&self, kinds: &Kinds<'a>) -> Option<String> {
        let place = |note: &'a Note| {
            let index = number(note, "applied").filter(|_| has(note, "digest"))?;
            Some((text(note, "group"), kinds.of(note), index))
        };
        let mut nodes: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for note in &self.of_cluster {
            nodes.entry(place(note)).or_default().insert(node(note));
        }
        let is_compared = |note: &&'a Note| place(note).is_some() && nodes[&place(note)].len() > 1;
        let has_digests = self.seen.iter().any(|note| has(note, "digest"));
        (self.has_peers && has_digests && !self.seen.iter().any(is_compared)).then(|| {
            format!(
                "{} never gave the digests of two nodes at one `applied` index, so none were compared",
                self.name
            )
        })
    }

    /// A later source of its cluster whose nodes were in none of the groups of this one's nodes.
    fn of_other_groups(&self) -> Option<&'a str> {
        let mut nodes: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        let mut groups: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for note in &self.of_cluster {
            nodes.entry(text(note, "source")).or_default().insert(node(note));
            groups.entry(text(note, "source")).or_default().insert(text(note, "group"));
        }
        let is_apart = |other: &&str| {
            *other > self.name
                && nodes[other].is_disjoint(&nodes[self.name])
                && groups[other].is_disjoint(&groups[self.name])
        };
        nodes.keys().copied().find(is_apart)
    }

    fn warning(&self) -> Option<String> {
        if self.seen.is_empty() {
            return Some(format!("{} never gave a state; its nodes may never have led", self.name));
        }
        if let Some((roles, _)) = self.unclear_roles() {
            return Some(format!(
                "{} never showed a leader; its `role` `{roles}` counts as not leading",
                self.name
            ));
        }
        let gives =
            |fields: &[&str]| self.of_cluster.iter().any(|note| fields.iter().all(|field| has(note, field)));
        if self.fields.contains(&"last") && !gives(&["term", "commit"]) {
            return Some(format!(
                "in {}, `last` was not checked, because no source gave a `commit` with its `term`",
                self.name
            ));
        } else if let Some(other) = self.of_other_groups() {
            return Some(format!(
                "{} and {other} never showed the same `group`, so they were not compared",
                self.name
            ));
        }
        let zero = self.zeros().0.into_iter().next()?;
        Some(format!("in {}, `{zero}` was never above 0, so it was not checked", self.name))
    }
}
