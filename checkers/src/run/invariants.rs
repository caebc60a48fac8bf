//! The invariants of consensus and replication, over the states that nodes report of themselves.

mod digests;
mod gaps;
mod left_out;
mod reports;

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::Reason;
use squall_facts::details::Intent;
use squall_facts::faults::Trait;
use squall_facts::notes::{NodeState, StateMissing, StateSource};
use squall_history::{History, Note};

use self::digests::Kinds;
use self::reports::{State, known, reports};
use super::cluster::anomaly;
use super::terms::takes_data;
use crate::{Budget, Check, Verdict};

const NAME: &str = "invariants";

/// The check `invariants`. Within one `group`:
/// - `two-leaders`: one node leads in a `term`;
/// - `term-went-back`, `commit-went-back`: neither falls in one `life` of a node, as one `source` sees it in one `file`. A
///   node never leads in a lower term than it has led in;
/// - `leader-behind`: a leader's `last` index is at least any `commit` index of an earlier term;
/// - `committed-old-term`: a node that has led in a term raises its `commit` in that term only to entries of that term;
/// - `diverged-commits`: `commit_term` is the same at one `commit` index, and no lower at a higher one;
/// - `diverged-replicas`: nodes with the same `applied` index have the same `digest`, if that is of one `digest_kind`, or
///   of two that agree elsewhere.
///
/// Two states with different values of `apart` may be of independent clusters, so a contradiction between them is `unknown`. So
/// is a fall on a node that `may_give_up` or `beside_job`, one from the first value after the restart of a described node, and a digest of 0 that differs.
///
/// Once a fault may have destroyed a node's durable state, only what holds within one life is checked. The verdict is
/// `unknown` if an announced source gave nothing, failed on a node that was `running`, lacked one of its `fields` from the start or since the last restarts, gave one that
/// is `unreadable`, or never gave two nodes' digests for one index. Figure: `states`.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Invariants;

impl Invariants {
    /// The kind of a note with a node's state.
    pub const STATE: &'static str = NodeState::KIND;
    /// The kind of the note that announces a `source`, with the `fields` that it should give.
    pub const SOURCE: &'static str = StateSource::KIND;
    /// The kind of a note that says why a `source` gave nothing.
    pub const SILENT: &'static str = StateMissing::KIND;

    /// Whether the run has looked at states.
    pub fn fits(history: &History) -> bool {
        history.notes.iter().any(|note| note.kind == Invariants::SOURCE)
    }
}

fn is_zero(digest: &str) -> bool {
    digest.bytes().all(|digit| digit == b'0')
}

/// The first violation of each kind, with the note that completes it.
#[derive(Default)]
struct Found<'a> {
    violations: BTreeMap<&'static str, (String, &'a Note)>,
    /// The first contradiction that may have an innocent cause.
    doubt: Option<String>,
}

impl<'a> Found<'a> {
    fn add(&mut self, kind: &'static str, state: &State<'a>, text: String) {
        self.violations.entry(kind).or_insert((text, state.note));
    }

    fn within_lives(&mut self, states: &[&State<'a>], is_described: bool) {
        let (mut highest, mut lives, mut firsts) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
        for (state, life) in states.iter().filter_map(|state| Some((*state, known(state.life)?))) {
            for (number, what, kind) in
                [(state.term, "term", "term-went-back"), (state.commit, "commit index", "commit-went-back")]
            {
                let Some(now) = known(number) else { continue };
                let before = highest.insert((state.stream(), life, kind), now).unwrap_or(0);
                let fell = || format!("The {what} of {} fell from {before} to {now}", state.who());
                // A source such as a status file may still show what the node's earlier life has left.
                let (first_life, first) = (
                    *lives.entry(state.node).or_insert(life),
                    *firsts.entry((state.stream(), life, kind)).or_insert(now),
                );
                if before > now
                    && is_described
                    && state.file.is_none()
                    && life != first_life
                    && before == first
                {
                    self.doubt.get_or_insert_with(|| {
                        format!("{} after a restart. That is a bug unless its source still showed the earlier value; remove such a file at each start", fell())
                    });
                } else if before > now && state.may_give_up.is_some() {
                    self.doubt.get_or_insert_with(|| {
                        format!(
                            "{} after a fault that may end a program. That is a bug unless a script has started the server \
                             again; let squall do that, with `restart`",
                            fell()
                        )
                    });
                } else if let Some(job) = state.beside_job.filter(|_| before > now) {
                    self.doubt.get_or_insert_with(|| {
                        format!(
                            "{}. That is a bug unless it is the state of `{job}`, which ends and is restarted; give that \
                             program a role of its own",
                            fell()
                        )
                    });
                } else if before > now {
                    let hint = if is_described {
                        " squall does not see a script start the server again; use `restart` for that."
                    } else {
                        ""
                    };
                    self.add(kind, state, format!("{}, without a restart.{hint}", fell()));
                }
            }
        }
    }

    /// Raft's rule of its Figure 8: a majority that holds an entry of an older term can still lose it. A leader has loaded its
    /// state, so its commit index counts even if it is 0.
    fn commits_of_leaders(&mut self, states: &[&State<'a>]) {
        let mut lowest = BTreeMap::new();
        for state in states {
            let (Some(life), Some(term), Some(commit)) =
                (known(state.life), state.term_as_leader(), state.commit)
            else {
                continue;
            };
            let before = lowest.entry((state.stream(), life, term)).or_insert(commit);
            *before = commit.min(*before);
            if let Some(older) = known(state.commit_term).filter(|older| *older < term && commit > *before) {
                let text = format!(
                    "{} led in term {term}, and raised its commit index from {before} to {commit}, an entry of term {older}.",
                    state.who()
                );
                self.add("committed-old-term", state, text);
            }
        }
    }

    fn committed_terms(&mut self, states: &[&State<'a>]) {
        let entries = states
            .iter()
            .filter_map(|state| Some((known(state.commit).zip(known(state.commit_term))?, *state)));
        let entries = BTreeMap::from_iter(entries.rev());
        for (((low, of_low), one), ((high, of_high), other)) in entries.iter().zip(entries.iter().skip(1)) {
            if low == high || of_low > of_high {
                let text = format!(
                    "{} had committed index {low} of term {of_low}, and {} index {high} of term {of_high}.",
                    one.who(),
                    other.who()
                );
                self.add("diverged-commits", if one.note.time > other.note.time { one } else { other }, text);
            }
        }
    }

    fn across_nodes(&mut self, states: &[&State<'a>], kinds: &Kinds<'a>) {
        self.leaders(states);
        self.completeness(states);
        self.committed_terms(states);
        self.digests(states, kinds);
    }

    fn leaders(&mut self, states: &[&State<'a>]) {
        let (mut leaders, mut led) = (BTreeMap::new(), BTreeMap::new());
        for (state, term) in states.iter().filter_map(|state| Some((*state, state.term_as_leader()?))) {
            let first = *leaders.entry(term).or_insert(state);
            if first.node != state.node {
                self.add(
                    "two-leaders",
                    state,
                    format!("{} and {} both led in term {term}.", first.who(), state.who()),
                );
            }
            let before = led.insert(state.stream(), term).unwrap_or(0);
            if before > term {
                self.add(
                    "term-went-back",
                    state,
                    format!("{} led in term {term}, after it had led in term {before}.", state.who()),
                );
            }
        }
    }

    fn completeness(&mut self, states: &[&State<'a>]) {
        let mut committed: BTreeMap<u64, (u64, &State<'a>)> = BTreeMap::new();
        for state in states {
            if let Some((term, commit)) = known(state.term).zip(known(state.commit)) {
                let highest = committed.entry(term).or_insert((commit, state));
                *highest = if commit > highest.0 { (commit, state) } else { *highest };
            }
        }
        for state in states {
            let Some((term, last)) = state.term_as_leader().zip(known(state.last)) else { continue };
            if let Some((earlier, (commit, by))) = committed.range(..term).find(|(_, it)| it.0 > last) {
                let text = format!(
                    "{} led in term {term} with a log that ends at {last}, although {} had committed {commit} in term {earlier}.",
                    state.who(),
                    by.who()
                );
                self.add("leader-behind", state, text);
            }
        }
    }

    fn digests(&mut self, states: &[&State<'a>], kinds: &Kinds<'a>) {
        let mut firsts = BTreeMap::new();
        let (zeros, others): (Vec<&State<'a>>, Vec<&State<'a>>) = states
            .iter()
            .filter(|state| !state.digest.unwrap_or_default().is_empty())
            .partition(|state| is_zero(state.digest.unwrap_or_default()));
        for state in others.iter().chain(&zeros) {
            let Some(applied) = known(state.applied) else { continue };
            let first = *firsts.entry((kinds.of(state), applied)).or_insert(*state);
            let (one, other) = (first.digest.unwrap_or_default(), state.digest.unwrap_or_default());
            if one != other {
                let text = format!(
                    "At index {applied}, {} had the digest {one}, and {} had {other}.",
                    first.who(),
                    state.who()
                );
                if is_zero(other) {
                    self.doubt.get_or_insert(format!(
                        "{text} If 0 means that there is no digest yet, let the source leave it out"
                    ));
                } else {
                    self.add("diverged-replicas", state, text);
                }
            }
        }
    }
}

impl Check for Invariants {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let (sources, states) = (reports(StateSource::all(history)), reports(NodeState::all(history)));
        let mut groups: BTreeMap<&str, Vec<&State<'_>>> = BTreeMap::new();
        for state in &states {
            groups.entry(state.group).or_default().push(state);
        }
        // A fault is logged once it has begun, so the nodes may show its effect a moment earlier.
        let harmful =
            history.faults.iter().filter(|fault| takes_data(fault) || Trait::RollsBack.is_of(&fault.kind));
        let planned = |fault: &squall_history::Fault| {
            let begin =
                Intent::read(&fault.detail).planned_begin_nanos.map(|begin| history.main_phase().0 + begin);
            begin.unwrap_or(u64::MAX).min(fault.time)
        };
        let amnesia = harmful.map(planned).min().unwrap_or(u64::MAX);
        let (mut found, mut suspected) = (Found::default(), Found::default());
        let kinds = Kinds::new(&sources, &states);
        let is_described = sources.iter().any(|source| source.described.is_some());
        for states in groups.values() {
            found.within_lives(states, is_described);
            found.commits_of_leaders(states);
            let trusted = &states[..states.partition_point(|state| state.note.time < amnesia)];
            for role in BTreeSet::from_iter(trusted.iter().map(|state| state.apart.unwrap_or_default())) {
                let is_compared = |state: &&State<'_>| ["", role].contains(&state.apart.unwrap_or_default());
                found.across_nodes(&Vec::from_iter(trusted.iter().copied().filter(is_compared)), &kinds);
            }
            suspected.across_nodes(trusted, &kinds);
        }
        suspected.violations.retain(|kind, _| !found.violations.contains_key(kind));
        let unnamed = states.iter().filter_map(|state| state.unnamed);
        let has_roles = BTreeSet::from_iter(unnamed).len() > 1;

        let anomalies = found.violations.into_iter().map(|(kind, (mut text, note))| {
            if has_roles && !kind.ends_with("went-back") && kind != "committed-old-term" {
                text +=
                    " If some roles are separate clusters, give the `state` of each its own `cluster: NAME`.";
            }

            anomaly(history, NAME, kind, "", text, note)
        });
        let anomalies = Vec::from_iter(anomalies);
        let (gaps, mut warnings) = gaps::of(&sources, &states, &reports(StateMissing::all(history)), &kinds);
        // A violation outranks the gaps in the verdict, and may be a known one.
        let outranked = gaps.iter().filter(|_| !anomalies.is_empty());
        warnings.extend(outranked.map(|gap| format!("other violations may be hidden: {gap}")));
        let apart = suspected.violations.into_values().next().map(|(text, _)| {
            format!(
                "{text} If their roles are one cluster, give their `state` the same `cluster: NAME`, and otherwise \
                 different names"
            )
        });
        let doubt = found.doubt.or(apart).map(|what| Reason::Contradiction { what });
        let gaps = Vec::from_iter(doubt.iter().map(Reason::to_string).chain(gaps));
        let mut verdict = match anomalies.is_empty() && !gaps.is_empty() {
            true => Verdict::unknown(NAME, gaps.join("; ")),
            false => Verdict::from_anomalies(NAME, anomalies),
        };
        verdict.details.extend(Reason::detail(doubt.as_slice()));
        verdict.warnings.extend(warnings);
        verdict.with("states", states.len())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value as Json, json};

    use super::*;
    use crate::Valid;
    use crate::run::testing::Script;
    use crate::txn::random::Random;

    #[derive(Clone, Copy, Debug)]
    struct State {
        node: u64,
        group: u64,
        life: u64,
        leads: bool,
        /// Term, commit, last, applied and digest.
        numbers: [u64; 5],
        commit_term: u64,
    }

    /// The twin by definition: the invariants that a state breaks together with an earlier one.
    fn broken(a: &State, b: &State, trusted: bool) -> Vec<&'static str> {
        let (
            [term_a, commit_a, last_a, applied_a, digest_a],
            [term_b, commit_b, last_b, applied_b, digest_b],
        ) = (a.numbers, b.numbers);
        let same_life = a.node == b.node && a.life == b.life && a.life > 0;
        let both_lead = trusted && a.leads && b.leads && term_b > 0;
        let behind = |leads, term, last, earlier, commit| {
            leads && 0 < earlier && earlier < term && 0 < last && last < commit
        };
        let entries_differ = |x: &State, y: &State| {
            0 < x.numbers[1]
                && x.numbers[1] <= y.numbers[1]
                && 0 < y.commit_term
                && y.commit_term < x.commit_term
        };
        let same_reign = same_life && a.leads && b.leads && term_a == term_b;
        let rules = [
            ("committed-old-term", same_reign && commit_a < commit_b && (1..term_b).contains(&b.commit_term)),
            ("diverged-commits", trusted && (entries_differ(a, b) || entries_differ(b, a))),
            ("two-leaders", both_lead && term_a == term_b && a.node != b.node),
            ("term-went-back", (same_life || both_lead && a.node == b.node) && 0 < term_b && term_b < term_a),
            ("commit-went-back", same_life && 0 < commit_b && commit_b < commit_a),
            (
                "leader-behind",
                trusted
                    && (behind(a.leads, term_a, last_a, term_b, commit_b)
                        || behind(b.leads, term_b, last_b, term_a, commit_a)),
            ),
            ("diverged-replicas", trusted && applied_a == applied_b && applied_a > 0 && digest_a != digest_b),
        ];
        rules.into_iter().filter(|(_, is)| *is && a.group == b.group).map(|(kind, _)| kind).collect()
    }

    #[test]
    fn random_states_break_the_invariants_of_the_definition() {
        let (mut random, mut seen) = (Random::new(3), BTreeSet::new());
        for _ in 0..20_000 {
            let harmed = random.below(12);
            let (mut script, mut states) = (Script::new().fault(harmed, 1, "truncate", &["n0"]), Vec::new());
            let mut expected = BTreeSet::new();
            for time in 0..2 + random.below(4) {
                let [node, group, life, leads] = [2, 5, 3, 2].map(|most| random.below(most));
                let state = State {
                    node,
                    group: group / 4,
                    life,
                    leads: leads == 1,
                    commit_term: random.below(3),
                    numbers: [4, 4, 4, 6, 2].map(|most| random.below(most)),
                };
                expected.extend(states.iter().flat_map(|earlier| broken(earlier, &state, time < harmed)));
                states.push(state);
                let [term, commit, last, applied, digest] = state.numbers;
                let data = [
                    ("group", json!(state.group.to_string())),
                    ("life", json!(life)),
                    ("leads", json!(state.leads)),
                    ("term", json!(term)),
                    ("commit", json!(commit)),
                    ("commit_term", json!(state.commit_term)),
                    ("last", json!(last)),
                    ("applied", json!(applied)),
                    ("digest", json!(format!("d{digest}"))),
                ];
                script = script.note(time, Invariants::STATE, Some(&format!("n{node}")), &data);
            }
            let verdict = Invariants.check(&script.history(), &Budget::default());
            let found: BTreeSet<&str> = verdict.anomalies.iter().map(|anomaly| &*anomaly.kind).collect();
            assert_eq!(found, expected, "{states:#?}, harmed at {harmed}");
            seen.extend(expected);
        }
        assert_eq!(seen.len(), 7);
    }

    #[test]
    fn roles_are_compared_unless_each_may_be_a_cluster_by_itself() {
        let valid = |leaders: &[(&str, &str)]| {
            let script = leaders.iter().fold(Script::new(), |script, (node, apart)| {
                let state = [("term", json!(1)), ("leads", json!(true)), ("apart", json!(apart))];
                script.note(1, Invariants::STATE, Some(node), &state)
            });
            Invariants.check(&script.history(), &Budget::default()).valid
        };
        assert_eq!(valid(&[("east", ""), ("west", "")]), Valid::No);
        assert_eq!(valid(&[("primary", ""), ("replica1", "replica")]), Valid::No);
        assert_eq!(valid(&[("a1", "a"), ("b1", "b")]), Valid::Unknown);
        assert_eq!(valid(&[("a1", "a"), ("b1", "b"), ("b2", "b")]), Valid::No);
    }

    #[test]
    fn digests_of_different_sources_are_compared_if_they_agree_on_two_values() {
        // Each source has a node, a kind, and its digests from index 1 on.
        let valid = |sources: &[(&str, &str, &str)]| {
            let mut script = Script::new();
            for (node, kind, digests) in sources {
                let source = [("source", json!(format!("{node} {kind}"))), ("digest_kind", json!(kind))];
                script = script.note(0, Invariants::SOURCE, Some(node), &source);
                for (digest, index) in digests.chars().zip(1..) {
                    let state = [("applied", json!(index)), ("digest", json!(digest))];
                    script = script.note(0, Invariants::STATE, Some(node), &[&source[..], &state].concat());
                }
            }
            Invariants.check(&script.history(), &Budget::default()).valid
        };
        let beside = |others: &[_]| valid(&[&[("a", "data", "eab"), ("a", "log", "exy")], others].concat());
        assert_eq!(beside(&[("b", "log", "exy")]), Valid::Yes);
        assert_eq!(beside(&[("b", "log", "eab")]), Valid::No);
        assert_eq!(beside(&[("b", "other", "exy")]), Valid::Yes);
        assert_eq!(beside(&[("b", "other", "exz")]), Valid::No);
        assert_eq!(beside(&[("b", "other", "euv")]), Valid::Unknown);
        assert_eq!(beside(&[("b", "log", "exy"), ("b", "other", "uvw")]), Valid::Unknown);
        assert_eq!(beside(&[("b", "log", "e0y")]), Valid::Unknown);
        assert_eq!(valid(&[("a", "data", "efa"), ("a", "log", "efx")]), Valid::Yes);
    }

    #[test]
    fn what_may_have_an_innocent_cause_is_unknown_and_what_was_not_compared_is_told() {
        let verdict = |states: &[(&str, Json)]| {
            let mut script = Script::new();
            for (node, state) in states {
                let state =
                    state.as_object().unwrap().iter().map(|(name, value)| (name.as_str(), value.clone()));
                let state = Vec::from_iter(state.chain([("source", json!(node))]));
                let fields =
                    json!(Vec::from_iter(state.iter().map(|it| it.0).filter(|name| *name != "may_give_up")));
                let source = [("source", json!(node)), ("cluster", json!("")), ("fields", fields)];
                script = script.note(0, Invariants::SOURCE, Some(node), &source).note(
                    0,
                    Invariants::STATE,
                    Some(node),
                    &state,
                );
            }
            let verdict = Invariants.check(&script.history(), &Budget::default());
            (verdict.valid, verdict.warnings.join("; "))
        };
        let fall = [
            ("a", json!({"life": 1, "commit": 2})),
            ("a", json!({"life": 1, "commit": 1, "may_give_up": true})),
        ];
        assert_eq!(verdict(&fall).0, Valid::Unknown);
        let leader = |group| json!({"term": 1, "leads": true, "group": group});
        assert!(
            verdict(&[("a", leader("/1")), ("b", leader("/"))]).1.contains("never showed the same `group`")
        );
        let last = ("a", json!({"term": 1, "leads": true, "last": 1}));
        assert!(verdict(std::slice::from_ref(&last)).1.contains("`last` was not checked"));
        assert_eq!(verdict(&[last, ("b", json!({"term": 1, "commit": 1}))]), (Valid::Yes, String::new()));
    }

    #[test]
    fn a_role_that_never_leads_must_show_that_it_follows() {
        let verdict = |roles: &[Json]| {
            let script = ["east", "west"].iter().fold(Script::new(), |script, name| {
                let source =
                    [("source", json!(name)), ("cluster", json!("")), ("fields", json!(["role", "leads"]))];
                script.note(0, Invariants::SOURCE, Some(name), &source)
            });
            let east = |role, more: &[(&'static str, Json)]| {
                [&[("source", json!("east")), ("role", json!(role))], more].concat()
            };
            let script = script
                .note(1, Invariants::STATE, Some("east"), &east("leader", &[("leads", json!(true))]))
                .note(1, Invariants::STATE, Some("east"), &east("idle", &[]));
            let script = roles.iter().fold(script, |script, role| {
                let state = [("source", json!("west")), ("role", role.clone())];
                script.note(2, Invariants::STATE, Some("west"), &state[..2 - usize::from(role.is_null())])
            });
            let verdict = Invariants.check(&script.history(), &Budget::default());
            (verdict.valid, verdict.warnings.len())
        };
        assert_eq!(verdict(&[json!("follower")]), (Valid::Yes, 0));
        assert_eq!(verdict(&[json!("idle")]), (Valid::Yes, 0));
        assert_eq!(verdict(&[json!("follower"), json!("chief")]), (Valid::Yes, 1));
        assert_eq!(verdict(&[json!("chief")]), (Valid::Unknown, 0));
        assert_eq!(verdict(&[Json::Null]), (Valid::Unknown, 0));
    }

    #[test]
    fn a_source_must_still_work_after_the_last_restarts() {
        // What each of two nodes shows in its second life: a role, only a term, or nothing.
        let verdict = |later: [&str; 2]| {
            let mut script = Script::new();
            for (node, shows) in ["n1", "n2"].into_iter().zip(later) {
                let state = |life| [("life", json!(life)), ("term", json!(1)), ("role", json!("follower"))];
                script = script
                    .note(0, Invariants::SOURCE, Some(node), &[("fields", json!(["term", "role"]))])
                    .note(1, Invariants::STATE, Some(node), &state(1));
                script = match shows {
                    "role" => script.note(2, Invariants::STATE, Some(node), &state(2)),
                    "term" => script.note(2, Invariants::STATE, Some(node), &state(2)[..2]),
                    _ => script.note(
                        2,
                        Invariants::SILENT,
                        Some(node),
                        &[("running", json!(true)), ("restarted", json!(true))],
                    ),
                };
            }
            let verdict = Invariants.check(&script.history(), &Budget::default());
            (verdict.valid, verdict.warnings.len())
        };
        assert_eq!(verdict(["role", "term"]), (Valid::Yes, 1));
        assert_eq!(verdict(["role", "nothing"]), (Valid::Yes, 1));
        assert_eq!(verdict(["term", "term"]), (Valid::Unknown, 0));
        assert_eq!(verdict(["nothing", "nothing"]), (Valid::Unknown, 0));
    }

    #[test]
    fn two_logs_of_a_node_have_no_order_and_a_term_of_0_says_nothing() {
        let valid = |lines: &[(&str, u64)]| {
            let announced =
                Script::new().note(0, Invariants::SOURCE, Some("n1"), &[("fields", json!(["term"]))]);
            let script = lines.iter().fold(announced, |script, (file, term)| {
                let state = [("term", json!(term)), ("life", json!(1)), ("file", json!(file))];
                script.note(1, Invariants::STATE, Some("n1"), &state)
            });
            Invariants.check(&script.history(), &Budget::default()).valid
        };
        assert_eq!(valid(&[("a", 2), ("b", 1)]), Valid::Yes);
        assert_eq!(valid(&[("a", 2), ("a", 1)]), Valid::No);
        assert_eq!(valid(&[("a", 0)]), Valid::Unknown);
    }

    #[test]
    fn a_fall_from_what_an_earlier_life_has_left_is_doubtful() {
        let valid = |commits: &[(u64, u64)]| {
            let script = Script::new().note(0, Invariants::SOURCE, Some("n1"), &[("described", json!(true))]);
            let script = commits.iter().fold(script, |script, (life, commit)| {
                script.note(
                    1,
                    Invariants::STATE,
                    Some("n1"),
                    &[("life", json!(life)), ("commit", json!(commit))],
                )
            });
            Invariants.check(&script.history(), &Budget::default()).valid
        };
        assert_eq!(valid(&[(1, 7), (2, 7), (2, 1)]), Valid::Unknown);
        assert_eq!(valid(&[(1, 7), (2, 7), (2, 8), (2, 1)]), Valid::No);
        assert_eq!(valid(&[(1, 7), (1, 1)]), Valid::No);
        assert_eq!(valid(&[(1, 7), (2, 1)]), Valid::Yes);
    }

    #[test]
    fn a_source_that_gives_too_little_leaves_no_verdict() {
        let source = ("source", json!("/status"));
        let announced = || {
            Script::new().note(
                0,
                Invariants::SOURCE,
                None,
                &[source.clone(), ("fields", json!(["term", "commit"]))],
            )
        };
        let valid = |script: Script| Invariants.check(&script.history(), &Budget::default()).valid;
        let with = |script: Script, field| {
            script.note(1, Invariants::STATE, Some("n1"), &[source.clone(), (field, json!(1))])
        };
        assert_eq!(valid(announced()), Valid::Unknown);
        assert_eq!(valid(with(announced(), "term")), Valid::Unknown);
        let whole = || with(with(announced(), "term"), "commit");
        assert_eq!(valid(whole()), Valid::Yes);
        let unreadable = [source.clone(), ("unreadable", json!("`term` is no number"))];
        assert_eq!(valid(whole().note(1, Invariants::STATE, Some("n1"), &unreadable)), Valid::Unknown);
        let failed = |node| {
            whole().note(2, Invariants::SILENT, Some(node), &[source.clone(), ("running", json!(true))])
        };
        assert_eq!([valid(failed("n1")), valid(failed("n2"))], [Valid::Yes, Valid::Unknown]);
        let quiet = |leads: &[(&str, Json)]| {
            let state = [&[source.clone(), ("term", json!(1)), ("commit", json!(1))], leads].concat();
            let silence = [source.clone(), ("running", json!(true)), ("quiet", json!(true))];
            let script = announced().note(1, Invariants::STATE, Some("n1"), &state);
            valid(script.note(2, Invariants::SILENT, Some("n2"), &silence))
        };
        assert_eq!([quiet(&[]), quiet(&[("leads", json!(true))])], [Valid::Unknown, Valid::Yes]);
        let digests = |indexes: [u64; 2]| {
            ["n1", "n2"].into_iter().zip(indexes).fold(Script::new(), |script, (node, index)| {
                let state = [source.clone(), ("applied", json!(index)), ("digest", json!("a"))];
                script.note(0, Invariants::SOURCE, Some(node), &state[..1]).note(
                    0,
                    Invariants::STATE,
                    Some(node),
                    &state,
                )
            })
        };
        assert_eq!([valid(digests([4, 4])), valid(digests([4, 5]))], [Valid::Yes, Valid::Unknown]);
    }
}
