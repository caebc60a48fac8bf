//! Consistency models as data: names, what each implies, what each forbids.
//!
//! The shape follows Adya's thesis (1999), Bailis et al., "Highly Available Transactions" (VLDB 2013), Cerone,
//! Bernardi and Gotsman (CONCUR 2015), Biswas and Enea (OOPSLA 2019), Bouajjani et al. (POPL 2017), Perrin et
//! al. (PPoPP 2016), and the map that Elle's users know. Adding a model is one entry here.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// What a model speaks about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Family {
    /// Transactions of several operations.
    Transactions,
    /// Single operations on objects, and sessions of them.
    Objects,
}

/// A consistency model.
#[derive(Clone, Copy, Debug)]
pub struct Consistency {
    /// Its name in squall.
    pub name: &'static str,
    /// Other names, which are accepted.
    pub aliases: &'static [&'static str],
    /// What it speaks about.
    pub family: Family,
    /// One sentence.
    pub about: &'static str,
    /// Weaker models: a history that satisfies this one satisfies them.
    pub implies: &'static [&'static str],
    /// Anomalies that must not occur, beyond those that weaker models forbid.
    pub forbids: &'static [&'static str],
}

/// The short name of [`Consistency`].
pub type Model = Consistency;

const fn txn(
    name: &'static str,
    aliases: &'static [&'static str],
    about: &'static str,
    implies: &'static [&'static str],
    forbids: &'static [&'static str],
) -> Consistency {
    Consistency { name, aliases, family: Family::Transactions, about, implies, forbids }
}

const fn object(
    name: &'static str,
    aliases: &'static [&'static str],
    about: &'static str,
    implies: &'static [&'static str],
    forbids: &'static [&'static str],
) -> Consistency {
    Consistency { name, aliases, family: Family::Objects, about, implies, forbids }
}

/// All models, each after those that it implies.
pub const MODELS: &[Consistency] = &[
    txn(
        "read-uncommitted",
        &["PL-1", "ru"],
        "Transactions overwrite each other in one order: no cycle of writes.",
        &[],
        &["G0", "duplicate-elements", "cyclic-versions"],
    ),
    txn(
        "read-committed",
        &["PL-2", "rc"],
        "No reads of aborted or intermediate data, and no cycle of dependencies.",
        &["read-uncommitted"],
        &["G1"],
    ),
    txn(
        "monotonic-atomic-view",
        &["mav"],
        "A transaction that has seen one effect of another one sees all of its effects from then on.",
        &["read-committed"],
        &["non-monotonic-atomic-view"],
    ),
    txn(
        "cursor-stability",
        &["PL-CS"],
        "Read committed, and no lost update of a single object.",
        &["read-committed"],
        &["lost-update"],
    ),
    txn(
        "monotonic-view",
        &["PL-2L"],
        "What a transaction has seen stays visible to it until it ends.",
        &["read-committed"],
        &["G-monotonic"],
    ),
    txn(
        "monotonic-snapshot-read",
        &["PL-MSR"],
        "Each read sees a snapshot, and later reads never see an older one.",
        &["read-committed"],
        &["G-MSR"],
    ),
    txn(
        "consistent-view",
        &["PL-2+"],
        "A transaction sees a consistent part of the past: no cycle with a single anti-dependency.",
        &["cursor-stability", "monotonic-view", "monotonic-atomic-view"],
        &["G-single", "G-single-predicate"],
    ),
    txn(
        "forward-consistent-view",
        &["PL-FCV"],
        "Consistent view, but a transaction may also see commits after its start.",
        &["consistent-view"],
        &[],
    ),
    txn(
        "repeatable-read",
        &["PL-2.99", "rr"],
        "Serializable, except for predicate reads.",
        &["cursor-stability", "monotonic-atomic-view"],
        &["G2-item", "lost-update"],
    ),
    txn(
        "read-atomic",
        &["ra"],
        "A transaction sees all effects of another one, or none.",
        &["monotonic-atomic-view"],
        &["internal", "G1a", "future-read", "fractured-read"],
    ),
    txn(
        "update-atomic",
        &["ROLA"],
        "Read atomic, and no lost update of a single object.",
        &["read-atomic", "cursor-stability"],
        &["lost-update", "non-atomic-update"],
    ),
    txn(
        "causal-cerone",
        &[],
        "Read atomic, and whoever sees an effect also sees its causes. The order within a session does not \
         count.",
        &["read-atomic"],
        &["internal", "G1a", "causality-violation"],
    ),
    txn(
        "prefix",
        &["prefix-consistency", "consistent-prefix"],
        "Every transaction sees a prefix of one order of commits.",
        &["causal-cerone"],
        &["internal", "G1a", "prefix-violation"],
    ),
    txn(
        "parallel-snapshot-isolation",
        &["psi"],
        "Snapshots that respect causality, and no concurrent writers of one object. Commits may be seen in \
         different orders.",
        &["causal-cerone", "update-atomic", "consistent-view"],
        &["internal", "G1a", "G-single"],
    ),
    txn(
        "snapshot-isolation",
        &["PL-SI", "si"],
        "Every transaction reads from a snapshot, and concurrent transactions never write the same object.",
        &["forward-consistent-view", "monotonic-snapshot-read", "parallel-snapshot-isolation", "prefix"],
        &["internal", "G1", "G-nonadjacent", "G-nonadjacent-predicate", "long-fork"],
    ),
    txn(
        "update-serializable",
        &["PL-3U"],
        "Transactions that write are serializable, and each read-only transaction fits into their order.",
        &["forward-consistent-view"],
        &["G-update"],
    ),
    txn(
        "serializable",
        &["PL-3", "conflict-serializable", "ser"],
        "As if transactions were executed one after the other, in some order.",
        &["repeatable-read", "snapshot-isolation", "update-serializable"],
        &["G1", "G2", "internal"],
    ),
    txn(
        "strong-session-read-uncommitted",
        &["strong-session-PL-1"],
        "Read uncommitted, in an order that follows each process.",
        &["read-uncommitted"],
        &["G0-process"],
    ),
    txn(
        "strong-session-read-committed",
        &["strong-session-PL-2"],
        "Read committed, in an order that follows each process.",
        &["monotonic-atomic-view", "strong-session-read-uncommitted"],
        &["G1-process"],
    ),
    txn(
        "strong-session-read-atomic",
        &[],
        "Read atomic, and a process sees what it did before.",
        &["read-atomic", "strong-session-read-committed"],
        &["fractured-read-process"],
    ),
    txn(
        "causal",
        &["causal-convergence", "ccv", "transactional-causal", "tcc", "causal+"],
        "Whoever sees an effect also sees its causes, including earlier operations of the same process, and \
         all agree on the order of conflicting writes.",
        &["strong-session-read-atomic", "causal-cerone", "weak-causal", "session-guarantees"],
        &["causality-violation-process", "CyclicCF"],
    ),
    txn(
        "strong-session-snapshot-isolation",
        &["strong-session-PL-SI"],
        "Snapshot isolation, and a process sees what it did before.",
        &["snapshot-isolation", "causal"],
        &["G1-process", "G-nonadjacent-process", "G-nonadjacent-predicate-process"],
    ),
    txn(
        "strong-session-serializable",
        &["strong-session-PL-3", "session-serializable"],
        "Serializable, in an order that follows each process.",
        &["serializable", "strong-session-snapshot-isolation"],
        &["G2-process"],
    ),
    txn(
        "strong-read-uncommitted",
        &["strong-PL-1"],
        "Read uncommitted, in an order that follows real time.",
        &["strong-session-read-uncommitted"],
        &["G0-realtime"],
    ),
    txn(
        "strong-read-committed",
        &["strong-PL-2"],
        "Read committed, in an order that follows real time.",
        &["strong-session-read-committed", "strong-read-uncommitted"],
        &["G1-realtime"],
    ),
    txn(
        "strong-snapshot-isolation",
        &["strong-si"],
        "Snapshot isolation, and every snapshot has all commits from before its transaction began.",
        &["strong-session-snapshot-isolation", "strong-read-committed"],
        &["G-nonadjacent-realtime", "G-nonadjacent-predicate-realtime"],
    ),
    txn(
        "strict-serializable",
        &["PL-SS", "strong-serializable", "strict-1SR"],
        "Serializable, in an order that follows real time.",
        &["strong-session-serializable", "strong-snapshot-isolation", "linearizable"],
        &["G2-realtime"],
    ),
    object(
        "read-your-writes",
        &["ryw"],
        "A process sees its own earlier writes.",
        &[],
        &["read-your-writes-violation"],
    ),
    object(
        "monotonic-reads",
        &["mr"],
        "What a process has seen stays visible to its later reads.",
        &[],
        &["monotonic-reads-violation"],
    ),
    object(
        "monotonic-writes",
        &["mw"],
        "All processes see the writes of one process in the order in which it made them.",
        &[],
        &["monotonic-writes-violation"],
    ),
    object(
        "writes-follow-reads",
        &["wfr"],
        "Whoever sees a write also sees what its writer had read before.",
        &[],
        &["writes-follow-reads-violation"],
    ),
    object(
        "session-guarantees",
        &["session", "strong-session"],
        "Read your writes, monotonic reads, monotonic writes and writes follow reads together.",
        &["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"],
        &[],
    ),
    object(
        "pram",
        &["fifo"],
        "All processes see the writes of each process in its order; writes of different processes may be \
         seen in different orders.",
        &["read-your-writes", "monotonic-reads", "monotonic-writes"],
        &["pram-violation"],
    ),
    object(
        "weak-causal",
        &["cc", "causal-consistency", "wcc"],
        "No process reads a value that it knows to be overwritten. Processes may disagree forever on the \
         order of concurrent writes.",
        &[],
        &["CyclicCO", "WriteCOInitRead", "ThinAirRead", "WriteCORead"],
    ),
    object(
        "causal-memory",
        &["cm"],
        "For each process there is one order of all writes that respects causality and explains its reads.",
        &["weak-causal", "pram", "session-guarantees"],
        &["WriteHBInitRead", "CyclicHB"],
    ),
    object(
        "sequential",
        &["sequential-consistency", "sc"],
        "As if all operations were executed one after the other, those of each process in its order.",
        &["causal-memory", "causal"],
        &["not-sequential"],
    ),
    object(
        "linearizable",
        &["atomic", "linearizability"],
        "As if each operation took effect at one moment between its invocation and its completion.",
        &["sequential"],
        &["nonlinearizable"],
    ),
];

/// Anomalies that are special cases of others: (special, general).
const ANOMALIES: &[(&str, &[&str])] = &[
    ("G0", &["G1c", "G0-process"]),
    ("G0-process", &["G1c-process", "G0-realtime"]),
    ("G0-realtime", &["G1c-realtime"]),
    ("G1a", &["G1"]),
    ("G1b", &["G1"]),
    ("G1c", &["G1", "G1c-process"]),
    ("G1c-process", &["G1-process", "G1c-realtime"]),
    ("G1c-realtime", &["G1-realtime"]),
    ("G1", &["G1-process"]),
    ("G1-process", &["G1-realtime"]),
    ("G-single", &["G-nonadjacent", "G2-item", "G-single-process"]),
    ("G-single-process", &["G-nonadjacent-process", "G2-item-process", "G-single-realtime"]),
    ("G-single-realtime", &["G-nonadjacent-realtime", "G2-item-realtime"]),
    ("G-nonadjacent", &["G2-item", "G-nonadjacent-process"]),
    ("G-nonadjacent-process", &["G2-item-process", "G-nonadjacent-realtime"]),
    ("G-nonadjacent-realtime", &["G2-item-realtime"]),
    ("G2-item", &["G2", "G2-item-process"]),
    ("G2-item-process", &["G2-process", "G2-item-realtime"]),
    ("G2-item-realtime", &["G2-realtime"]),
    ("phantom", &["PMP"]),
    ("PMP", &["G-single-predicate"]),
    ("G-single-predicate", &["G-nonadjacent-predicate", "G-single-predicate-process"]),
    ("G-single-predicate-process", &["G-nonadjacent-predicate-process", "G-single-predicate-realtime"]),
    ("G-single-predicate-realtime", &["G-nonadjacent-predicate-realtime"]),
    ("G-nonadjacent-predicate", &["G2", "G-nonadjacent-predicate-process"]),
    ("G-nonadjacent-predicate-process", &["G2-process", "G-nonadjacent-predicate-realtime"]),
    ("G-nonadjacent-predicate-realtime", &["G2-realtime"]),
    ("predicate-mismatch", &["thin-air-read"]),
    ("predicate-read-miss", &["thin-air-read"]),
    ("G2", &["G2-process"]),
    ("G2-process", &["G2-realtime"]),
    ("incompatible-order", &["G1a"]),
    ("dirty-update", &["G1a"]),
    ("thin-air-read", &["G1a", "ThinAirRead"]),
    ("unmet-condition", &["G1a", "ThinAirRead"]),
    ("future-read", &["G1c"]),
    ("non-monotonic-read", &["non-monotonic-atomic-view"]),
    // In every order of writes, some transaction overwrote what it had not seen.
    ("lost-update", &["G-single"]),
    ("non-atomic-update", &["G-single"]),
    ("fractured-read", &["fractured-read-process", "causality-violation"]),
    ("fractured-read-process", &["causality-violation-process"]),
    ("causality-violation", &["causality-violation-process"]),
];

/// The model of this name or alias, in any case, with `_` or blanks for `-`.
pub fn model(name: &str) -> Option<&'static Consistency> {
    if let Some(exact) = MODELS.iter().find(|m| m.name == name) {
        return Some(exact);
    }
    let wanted = name.trim().trim_start_matches(':').replace(['_', ' '], "-").to_ascii_lowercase();
    MODELS.iter().find(|m| {
        m.name.eq_ignore_ascii_case(&wanted) || m.aliases.iter().any(|a| a.eq_ignore_ascii_case(&wanted))
    })
}

/// The anomalies themselves and all that they are special cases of.
pub fn generalize<'a>(anomalies: impl IntoIterator<Item = &'a str>) -> BTreeSet<String> {
    let mut all: BTreeSet<String> = BTreeSet::new();
    let mut todo: Vec<String> = anomalies.into_iter().map(str::to_owned).collect();
    while let Some(next) = todo.pop() {
        if let Some((_, general)) = ANOMALIES.iter().find(|(special, _)| *special == next) {
            todo.extend(general.iter().map(|&g| g.to_owned()).filter(|g| !all.contains(g)));
        }
        all.insert(next);
    }
    all
}

/// The model itself and all that it implies.
pub fn implied(model: &'static Consistency) -> Vec<&'static Consistency> {
    // Asked for every verdict, and always the same.
    static ALL: LazyLock<BTreeMap<&str, Vec<&Consistency>>> =
        LazyLock::new(|| MODELS.iter().map(|m| (m.name, walk(m))).collect());
    ALL[model.name].clone()
}

fn walk(model: &'static Consistency) -> Vec<&'static Consistency> {
    let mut seen: BTreeSet<&str> = BTreeSet::from([model.name]);
    let mut todo = vec![model];
    let mut all = Vec::new();
    while let Some(next) = todo.pop() {
        all.push(next);
        for &weaker in next.implies {
            let entry = self::model(weaker).expect("the table names only models that it holds");
            if seen.insert(entry.name) {
                todo.push(entry);
            }
        }
    }
    all
}

/// Whether `model` forbids this anomaly, directly or through what it implies.
pub fn forbids(model: &'static Consistency, anomaly: &str) -> bool {
    let general = generalize([anomaly]);
    implied(model).iter().any(|m| m.forbids.iter().any(|&f| general.contains(f)))
}

/// The models that these anomalies rule out: the weakest of them, and the rest. In the order of [`MODELS`].
pub fn boundary<'a>(anomalies: impl IntoIterator<Item = &'a str>) -> (Vec<&'static str>, Vec<&'static str>) {
    let general = generalize(anomalies);
    let broken: Vec<&'static Consistency> = MODELS
        .iter()
        .filter(|&m| implied(m).iter().any(|w| w.forbids.iter().any(|&f| general.contains(f))))
        .collect();
    split_weakest(&broken)
}

/// Splits models into the weakest of them and the rest.
pub fn split_weakest(models: &[&'static Consistency]) -> (Vec<&'static str>, Vec<&'static str>) {
    let is_weakest = |m: &&'static Consistency| {
        implied(m).iter().all(|w| w.name == m.name || models.iter().all(|other| other.name != w.name))
    };
    let (weakest, rest): (Vec<_>, Vec<_>) = models.iter().copied().partition(is_weakest);
    let names = |models: Vec<&'static Consistency>| models.iter().map(|m| m.name).collect();
    (names(weakest), names(rest))
}

/// The strongest of some models: those that no other of them implies.
pub fn strongest(models: &[&'static Consistency]) -> Vec<&'static str> {
    let covered: BTreeSet<&str> = models
        .iter()
        .flat_map(|m| implied(m).into_iter().filter(|w| w.name != m.name).map(|w| w.name))
        .collect();
    models.iter().map(|m| m.name).filter(|name| !covered.contains(name)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_model_comes_after_those_that_it_implies() {
        for (i, m) in MODELS.iter().enumerate() {
            for &weaker in m.implies {
                let at = MODELS.iter().position(|x| x.name == weaker);
                let at = at.unwrap_or_else(|| panic!("{} implies the unknown {weaker}", m.name));
                assert!(at < i || Family::Objects == MODELS[at].family, "{} before {weaker}", m.name);
            }
        }
    }

    #[test]
    fn names_are_unique_and_forgiving() {
        let mut names: Vec<String> = MODELS
            .iter()
            .flat_map(|m| m.aliases.iter().chain([&m.name]))
            .map(|n| n.to_ascii_lowercase())
            .collect();
        let before = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), before);
        assert_eq!(model("Snapshot Isolation").unwrap().name, "snapshot-isolation");
        assert_eq!(model(":PL-SI").unwrap().name, "snapshot-isolation");
        assert!(model("no-such-model").is_none());
    }

    #[test]
    fn a_write_skew_rules_out_serializability_only() {
        let (not, also_not) = boundary(["G2-item"]);
        assert_eq!(not, ["repeatable-read"]);
        assert_eq!(also_not, ["serializable", "strong-session-serializable", "strict-serializable"]);
    }

    #[test]
    fn an_aborted_read_leaves_read_uncommitted_and_sessions_alone() {
        let (not, also_not) = boundary(["G1a"]);
        assert_eq!(not, ["read-committed"]);
        assert!(also_not.contains(&"strict-serializable") && also_not.contains(&"causal"));
        assert!(!also_not.contains(&"pram") && !also_not.contains(&"read-uncommitted"));
    }
}
