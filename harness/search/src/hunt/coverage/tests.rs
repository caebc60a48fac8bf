use serde_json::json;

use super::run::Hit;
use super::*;

const KILL: &str = "failpoint-kill";

/// The roles `app` and `db`, with one node each.
pub(in crate::hunt) fn layout() -> Layout {
    let part = |name: &str, node| Part {
        scope: name.into(),
        label: name.into(),
        nodes: node..node + 1,
        faults: ["pause", KILL, ERROR].into(),
    };
    Layout { target: "shop".into(), parts: vec![part("app", 0), part("db", 1)], ..Layout::default() }
}

pub(in crate::hunt) fn site(name: &str, node: usize, hits: u64) -> SiteCount {
    serde_json::from_value(json!({"site": name, "count": 9, "hits": hits, "nodes": {node.to_string(): 1}}))
        .unwrap()
}

fn within(function: &str, mut site: SiteCount) -> SiteCount {
    site.functions = site.nodes.keys().next().map(|node| (*node, vec![function.into()]));
    site
}

fn killed(after: Option<&str>, before: Option<&str>) -> Struck {
    let hit =
        Hit { fault: KILL.into(), node: 1, after: after.map(Into::into), before: before.map(Into::into) };
    Struck { hits: vec![hit], ..Struck::default() }
}

fn report(coverage: &Coverage) -> Tried {
    let mut tried = Tried::default();
    coverage.write_to(&mut tried);
    tried
}

#[test]
fn a_place_keeps_what_it_has_met_in_the_next_build_and_new_places_come_first() {
    let mut first = Coverage::default();
    // The node dies in the first call there, so only the second run finds its function.
    first.add(
        &layout(),
        &[site("write db @000001", 1, 1)],
        &killed(Some("flush wal"), Some("write db @000001")),
    );
    let sites =
        [within("commit", site("write db @000001", 1, 0)), within("sync", site("flush db @000002", 1, 0))];
    first.add(&layout(), &sites, &Struck::default());
    assert_eq!(report(&first).sentence().unwrap(), "1 of 2 reached places met a failpoint");

    let mut inherited = aged(report(&first), 1);
    merge(&mut inherited, aged(report(&first), 1));
    let mut second = Coverage::after(&inherited);
    let sites =
        [("commit", "write db @00000a"), ("sync", "flush db @00000b"), ("compact", "write db @00000c")];
    second.add(
        &layout(),
        &sites.map(|(function, name)| within(function, site(name, 1, 0))),
        &Struck::default(),
    );
    assert_eq!(second.factors(KILL), [("flush db @00000b", GAP.0), ("write db @00000c", GAP.1)].into());
    assert!(second.has_new_gap("db", KILL) && !second.has_new_gap("app", KILL));
    assert_eq!(
        report(&second).sentence().unwrap(),
        "1 of 3 reached places met a failpoint, with earlier hunts; so did 0 of 1 new one"
    );
    assert_eq!(aged(report(&second), ABSENT_MAX + 1).places, []);
}

#[test]
fn a_hit_counts_for_no_other_role_and_for_no_site_that_it_may_have_missed() {
    let met = |sites: &[SiteCount]| {
        let mut coverage = Coverage::default();
        coverage.add(&layout(), sites, &killed(Some("write db"), None));
        Vec::from_iter(
            report(&coverage).places.into_iter().filter(|it| !it.met.is_empty()).map(|it| (it.role, it.name)),
        )
    };
    let mut shared = site("flush db > write db", 0, 1);
    shared.nodes.insert(1, 1);
    assert_eq!(met(&[shared.clone(), site("write db", 1, 0)]), [("db".into(), "flush db > write db".into())]);
    assert_eq!(met(&[shared, site("write db", 1, 1)]), []);
}

#[test]
fn hits_after_one_call_count_for_all_its_sites_if_they_are_of_one_fault() {
    let mut struck = killed(Some("write db"), None);
    struck.hits.push(struck.hits[0].clone());
    let sites = [site("write db @000001", 1, 1), site("write db @000002", 1, 1)];
    let found =
        |struck: &Struck| BTreeSet::from_iter(struck.located(&sites).into_iter().map(|it| it.1)).len();
    assert_eq!(found(&struck), 2);
    struck.hits[1].fault = "failpoint-stall".into();
    assert_eq!(found(&struck), 0);
}
