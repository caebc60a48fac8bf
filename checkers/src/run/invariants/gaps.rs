//! What the announced sources of states have not given, so that an invariant went unchecked.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::notes::{StateMissing, StateSource};

use super::digests::Kinds;
use super::left_out;
use super::reports::{Report, State, known};

type Announced<'a> = Report<'a, StateSource<'a>>;
type Silence<'a> = Report<'a, StateMissing<'a>>;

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
    fields: &'a [&'a str],
    seen: Vec<&'a State<'a>>,
    silent: Vec<&'a Silence<'a>>,
    of_cluster: Vec<&'a State<'a>>,
    /// Whether two nodes of its cluster are to give digests.
    has_peers: bool,
}

fn cluster<'a>(announced: &Announced<'a>) -> &'a str {
    announced.cluster.unwrap_or(announced.source)
}

/// The reasons for the verdict `unknown`, and warnings.
pub(super) fn of<'a>(
    all: &'a [Announced<'a>],
    states: &'a [State<'a>],
    silences: &'a [Silence<'a>],
    kinds: &Kinds<'a>,
) -> (BTreeSet<String>, Vec<String>) {
    let sources = BTreeMap::from_iter(all.iter().map(|it| (it.source, it)));
    let (mut gaps, mut warnings) = (BTreeSet::from_iter(kinds.gap()), Vec::new());
    let are_kinds_clear = gaps.is_empty();
    for (&name, announced) in &sources {
        let is_of_cluster =
            |source: &str| sources.get(source).is_some_and(|it| cluster(it) == cluster(announced));
        let gives_digests = |it: &Announced<'_>| it.source == name || it.fields.contains(&"digest");
        let source = Source {
            name,
            fields: &announced.fields,
            seen: states.iter().filter(|it| it.source == name).collect(),
            silent: silences.iter().filter(|it| it.source == name).collect(),
            of_cluster: states.iter().filter(|it| is_of_cluster(it.source)).collect(),
            has_peers: all
                .iter()
                .any(|it| is_of_cluster(it.source) && gives_digests(it) && it.node != announced.node),
        };
        let missing_comparison = || source.missing_comparison(kinds).filter(|_| are_kinds_clear);
        let gap = source.missing_field().or_else(|| source.missing_node()).or_else(|| source.lost_field());
        match gap.or_else(missing_comparison) {
            Some(gap) => drop(gaps.insert(gap)),
            None => {
                warnings.extend(source.warning().into_iter().chain(source.lost_nodes()).chain(left_out::of(
                    name,
                    &source.seen,
                    &source.of_cluster,
                )))
            }
        }
    }
    let mut clusters: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for announced in all.iter().filter(|it| it.cluster.is_some()) {
        clusters.entry(cluster(announced)).or_default().insert(announced.node);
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
        let numbers = self
            .fields
            .iter()
            .filter(|field| ["term", "commit", "commit_term", "last", "applied"].contains(field));
        numbers.partition(|field| self.seen.iter().all(|report| report.number(field).is_none()))
    }

    /// Whether a log that was silent may be that of a role which has never led, while those of other roles show leaders.
    fn is_only_for_leaders(&self) -> bool {
        let shows_leaders =
            !self.of_cluster.is_empty() && self.of_cluster.iter().all(|report| report.leads.is_some());
        shows_leaders
            && self.silent.iter().all(|report| report.quiet.is_some())
            && self.fields.contains(&"leads")
    }

    /// If it never showed a leader: the roles that it showed and that may be a name for one, and whether there were others.
    fn unclear_roles(&self) -> Option<(String, bool)> {
        let leading: BTreeSet<&str> = self
            .of_cluster
            .iter()
            .filter(|report| report.leads.is_some())
            .map(|report| report.source)
            .collect();
        let roles = |reports: &[&'a State<'a>], are_known: bool| {
            let of = reports.iter().filter(|report| leading.contains(report.source) == are_known);
            of.filter_map(|report| report.role).collect::<BTreeSet<_>>()
        };
        let (of_leading, own) = (roles(&self.of_cluster, true), roles(&self.seen, false));
        let (clear, unclear): (Vec<&str>, Vec<&str>) = own
            .iter()
            .partition(|role| of_leading.contains(*role) || FOLLOWING.iter().any(|part| role.contains(part)));
        (!unclear.is_empty()).then(|| (unclear[..unclear.len().min(3)].join("`, `"), !clear.is_empty()))
    }

    fn missing_field(&self) -> Option<String> {
        let source = self.name;
        if let Some((report, why)) = self.seen.iter().find_map(|report| Some((report, report.unreadable?))) {
            return Some(format!("in {source} on {}, {why}", report.who()));
        } else if self.seen.is_empty() && self.is_only_for_leaders() {
            return None;
        } else if self.seen.is_empty() {
            let why = self.silent.last().map_or_else(String::new, |report| format!(": {}", report.note.text));
            return Some(format!("{source} never gave a state{why}"));
        }
        // The leader may always be in another role.
        let givers = |field: &str| if field == "leads" { &self.of_cluster } else { &self.seen };
        let is_lacking = |field: &&str| !givers(field).iter().any(|report| report.gives(field));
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
        let is_of_leaders = self.seen.iter().all(|report| report.leads.is_some());
        let is_unseen = |report: &&&Silence<'_>| {
            report.running.is_some()
                && !(is_of_leaders && report.quiet.is_some())
                && self.seen.iter().all(|it| it.node != report.node)
        };
        let report = self.silent.iter().find(is_unseen)?;
        let advice = match report.quiet.is_some() {
            true => "; let the pattern match a line that every node logs, or only those of leaders",
            false => "",
        };
        Some(format!("{} never gave a state of {}: {}{advice}", self.name, report.node, report.note.text))
    }

    /// The latest state of each node.
    fn latest(&self) -> BTreeMap<&'a str, &'a State<'a>> {
        self.seen.iter().map(|report| (report.node, *report)).collect()
    }

    /// Why a node has given no state since its last restart, if it ran and was asked.
    fn silence_after(&self, latest: &State<'a>) -> Option<&'a Silence<'a>> {
        let is_later = |it: &&Silence<'_>| it.node == latest.node && it.note.time > latest.note.time;
        self.silent.iter().copied().filter(is_later).find(|it| it.running.and(it.restarted).is_some())
    }

    /// What no node has given since its last restart, as after an upgrade that renames it. A log need not repeat its lines.
    fn lost_field(&self) -> Option<String> {
        let (latest, source) = (self.latest(), self.name);
        let first = latest.values().next().filter(|it| it.file.is_none())?;
        if latest.values().all(|it| self.silence_after(it).is_some()) {
            let why = &self.silence_after(first)?.note.text;
            return Some(format!("{source} gave no state after the last restarts: {why}"));
        }
        let lives = BTreeMap::from_iter(self.seen.iter().filter_map(|it| Some((it.node, it.life?))));
        let is_recent = |report: &State<'a>| {
            std::ptr::eq(report, latest[report.node]) || report.life == lives.get(report.node).copied()
        };
        let is_lost = |field: &&str| {
            self.fields.contains(field) && !self.seen.iter().rev().any(|it| it.gives(field) && is_recent(it))
        };
        let lost = ["term", "role", "commit"].into_iter().find(is_lost)?;
        Some(format!(
            "{source} no longer gave `{lost}` after the last restarts; does it have another name now?"
        ))
    }

    fn lost_nodes(&self) -> Option<String> {
        let latest = self.latest().into_values().filter(|it| self.silence_after(it).is_some());
        let nodes = Vec::from_iter(latest.map(|it| it.node)).join(", ");
        let is_of_leaders = self.seen.iter().all(|report| report.leads.is_some());
        (!nodes.is_empty() && !is_of_leaders)
            .then(|| format!("{} gave no state of {nodes} after its last restart", self.name))
    }

    fn missing_comparison(&self, kinds: &Kinds<'a>) -> Option<String> {
        let place = |report: &'a State<'a>| {
            let index = known(report.applied).filter(|_| report.digest.is_some())?;
            Some((report.group, kinds.of(report), index))
        };
        let mut nodes: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for report in &self.of_cluster {
            nodes.entry(place(report)).or_default().insert(report.node);
        }
        let is_compared = |report: &&'a State<'a>| place(report).is_some() && nodes[&place(report)].len() > 1;
        let has_digests = self.seen.iter().any(|report| report.digest.is_some());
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
        for report in &self.of_cluster {
            nodes.entry(report.source).or_default().insert(report.node);
            groups.entry(report.source).or_default().insert(report.group);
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
        let gives = |fields: &[&str]| {
            self.of_cluster.iter().any(|report| fields.iter().all(|field| report.gives(field)))
        };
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
