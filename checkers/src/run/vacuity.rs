//! Detects runs that tested too little to prove anything. Their verdict is `unknown`.

use std::collections::BTreeMap;

use serde_json::{Map, Value as Json, json};
use squall_facts::Reason;
use squall_facts::details::Measured;
use squall_facts::notes::TestTraffic;
use squall_history::{History, Outcome};

use super::served::hardly_served;
use super::windows::{Window, seconds, windows};
use crate::{Budget, Check, Verdict};

/// The check `vacuity`: `unknown`, with the reasons, if
/// - fewer operations of a required function were `ok` in the main phase than its floor, or
/// - a fault was asked for and no operation was invoked while any fault was on, and no job ran through one, or
/// - the test sent nothing to any node once the faults had begun, or was only refused, or
/// - operations succeeded in less than a fifth of the seconds, and mostly failed between the faults too, or
/// - the run ended for want of room on the disk that keeps it, or
/// - a role of twins had lost all but one of them before the first fault, or
/// - of some kind of fault that was asked for no injection is proven to have taken effect, or none of any kind is.
///
/// A single injection without effect is a warning, and so is a kind that was drawn, not asked for, and proven by nothing.
/// Without a client (the workloads `commands` and `health`) nothing ensures traffic, so one effective kind is enough, and a
/// command need only run during or after a fault.
/// Figures: `ok` (by function, in the main phase),
/// `invoked_during_faults`, `effective` (by kind: `injections`, `effective`).
#[derive(Clone, Debug, Default)]
pub struct Vacuity {
    /// Function and the least number of `ok` operations of it in the main phase.
    pub floors: Vec<(String, u64)>,
    /// Kinds of fault that the run was meant to have; `none` is no fault.
    pub faults: Vec<String>,
}

impl Check for Vacuity {
    fn name(&self) -> &str {
        "vacuity"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let windows = windows(history);
        let kinds = self.kinds(&windows);
        let mut typed = Vec::new();
        let ok = ok_in_main_phase(history);
        for (f, floor) in &self.floors {
            let found = ok.get(f.as_str()).copied().unwrap_or(0);
            if found < *floor {
                let error = commonest_error(history, f);
                typed.push(Reason::TooFewOk { function: f.clone(), ok: found, minimum: *floor, error });
            }
        }
        let mut reasons = Vec::from_iter(typed.iter().map(Reason::to_string));
        // A run on a full disk proves nothing, whatever filled the disk. Nor does one whose twins were gone too early.
        let spoilers = history.notes.iter().filter(|n| ["no-room", "no-twins"].contains(&&*n.kind));
        reasons.extend(spoilers.map(|n| n.text.clone()));
        let during = invoked_during(history, &windows);
        let has_clients =
            history.run.as_ref().is_none_or(|run| !["commands", "health"].contains(&&*run.workload));
        reasons.extend(hardly_served(history, &windows).filter(|_| has_clients && reasons.is_empty()));
        let is_idle = during == 0 && !job_outlasted_a_fault(history, &windows);
        if !kinds.is_empty() && is_idle && (has_clients || commands_missed_faults(history, &windows)) {
            reasons.push("no operation was invoked while a fault was active".into());
        }
        let any = kinds.values().any(|(_, effective)| *effective > 0) || windows.iter().any(cut_idle_links);
        let mut warnings = Vec::new();
        if TestTraffic::all(history).any(|(_, it)| it.packets == Some(0)) {
            let advice = "check that it uses the nodes' addresses, and does not cache or skip its work";
            match windows.is_empty() {
                true => warnings.push(format!("the test sent nothing to any node; {advice}")),
                false => {
                    reasons.push(format!("the test sent nothing to any node after the first fault; {advice}"))
                }
            }
        }
        if TestTraffic::all(history).any(|(_, it)| it.only_refusals == Some(true)) {
            let since = if windows.is_empty() { "" } else { " after the first fault" };
            reasons.push(format!(
                "no connection of the test carried any data{since}; check its ports, and that it fails when it \
                 cannot connect"
            ));
        }
        for (kind, (all, effective)) in &kinds {
            let asked = has_clients && self.faults.iter().any(|f| f == kind);
            match (all, effective) {
                (0, _) => reasons.push(format!("`{kind}` was never injected")),
                (_, 0) if windows.iter().any(|w| w.begin.kind == *kind && cut_idle_links(w)) => {
                    warnings
                        .push(format!("`{kind}` had no effect: no messages were sent over the cut links"));
                }
                (_, 0) => {
                    let text = format!("none of {all} `{kind}` faults is proven to have taken effect");
                    if asked || !any { reasons.push(text) } else { warnings.push(text) }
                }
                _ => {}
            }
        }
        let mut verdict = match reasons.is_empty() {
            true => Verdict::valid("vacuity"),
            false => Verdict::unknown("vacuity", reasons.join("; ")),
        };
        verdict.warnings = warnings;
        for w in windows.iter().filter(|w| w.effective() == Some(false)) {
            let (fault, description) = (w.begin.kind.clone(), w.begin.description.clone());
            let reason = Reason::NoEffect { fault, at_seconds: seconds(w.from()), description };
            verdict.warnings.push(reason.to_string());
            typed.push(reason);
        }
        verdict.details.extend(Reason::detail(&typed));
        let effective = kinds.into_iter().map(|(kind, (all, effective))| {
            (kind.to_owned(), json!({"injections": all, "effective": effective}))
        });
        let effective: Map<String, Json> = effective.collect();
        verdict.with("ok", json!(ok)).with("invoked_during_faults", during).with("effective", effective)
    }
}

/// Whether an operation that a client program defines, such as a long job, ran through a whole fault and succeeded.
fn job_outlasted_a_fault(history: &History, windows: &[Window<'_>]) -> bool {
    let faults = || windows.iter().filter(|w| w.begin.kind != "none");
    let mut succeeded = history.ops().filter(|op| op.outcome == Outcome::Ok);
    history.run.as_ref().is_some_and(|run| run.workload == "own")
        && succeeded.any(|op| faults().any(|w| op.start <= w.from() && w.to() <= op.end))
}

/// Whether test commands ran, but all had ended before the first fault. None can run while its own node is down.
fn commands_missed_faults(history: &History, windows: &[Window<'_>]) -> bool {
    let first_fault = windows.iter().map(Window::from).min().unwrap_or(0);
    !history.is_empty() && history.ops().all(|op| op.end < first_fault)
}

/// Whether the fault cut links that carried no messages. Correct Maelstrom nodes may never talk, so this is only a warning.
fn cut_idle_links(window: &Window<'_>) -> bool {
    window.end.is_some_and(|end| Measured::read(&end.evidence).links_idle == Some(true))
}

impl Vacuity {
    /// Injections of each kind, and how many of them are proven to have taken effect.
    fn kinds<'a>(&'a self, windows: &[Window<'a>]) -> BTreeMap<&'a str, (u64, u64)> {
        let asked = self.faults.iter().map(|k| (k.as_str(), (0, 0)));
        let mut kinds: BTreeMap<&str, (u64, u64)> = asked.collect();
        for w in windows {
            let (all, effective) = kinds.entry(&w.begin.kind).or_default();
            *all += 1;
            *effective += u64::from(w.effective() == Some(true));
        }
        kinds.remove("none");
        kinds
    }
}

/// The beginning of the error that operations of this function ended with most often.
fn commonest_error(history: &History, f: &str) -> Option<String> {
    const CHARS_MAX: usize = 200;
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    let failed = history.ops().filter(|op| op.f == f && op.outcome != Outcome::Ok);
    for error in failed.filter_map(|op| history.meta(op.index as usize)?.error.as_deref()) {
        *counts.entry(error).or_default() += 1;
    }
    let (error, _) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    Some(error.chars().take_while(|c| !c.is_control()).take(CHARS_MAX).collect())
}

fn ok_in_main_phase(history: &History) -> BTreeMap<&str, u64> {
    let (from, to) = history.main_phase();
    let mut counts = vec![0u64; history.functions().len()];
    for op in history.ops().filter(|op| op.outcome == Outcome::Ok && (from..to).contains(&op.start)) {
        counts[op.f_id as usize] += 1;
    }
    history.functions().iter().map(|f| &**f).zip(counts).collect()
}

/// Operations whose invocation lies in a window. Windows may overlap and there may be many, so they are
/// merged first and walked beside the operations.
fn invoked_during(history: &History, windows: &[Window<'_>]) -> u64 {
    let mut spans: Vec<(u64, u64)> = Vec::new();
    for w in windows.iter().filter(|w| w.begin.kind != "none") {
        match spans.last_mut() {
            Some(last) if w.from() <= last.1 => last.1 = last.1.max(w.to()),
            _ => spans.push((w.from(), w.to())),
        }
    }
    let inside = |start: u64| {
        let at = spans.partition_point(|s| s.0 <= start);
        at > 0 && start < spans[at - 1].1
    };
    history.ops().filter(|op| inside(op.start)).count() as u64
}

#[cfg(test)]
mod tests {
    use squall_history::EventKind::{Fail, Ok};

    use super::*;
    use crate::Valid;
    use crate::run::testing::Script;

    fn judged(vacuity: &Vacuity, script: Script) -> Verdict {
        vacuity.check(&script.history(), &Budget::default())
    }

    #[test]
    fn too_few_operations_of_a_required_function_in_the_main_phase() {
        let script = || {
            let script = Script::new().phase(0, "warm-up").phase(10, "main").phase(90, "heal");
            script.op(0, "read", Ok, 1, 2).op(0, "read", Ok, 11, 12).op(0, "write", Fail, 13, 14)
        };
        let floor = |f: &str, n| Vacuity { floors: vec![(f.into(), n)], faults: vec![] };
        assert_eq!(judged(&floor("read", 1), script()).valid, Valid::Yes);
        let v = judged(&floor("read", 2), script());
        assert_eq!(v.valid, Valid::Unknown, "the warm-up does not count");
        assert_eq!(v.reason.unwrap(), "only 1 `read` were ok in the main phase, below the minimum of 2");
        assert_eq!(judged(&floor("write", 1), script()).valid, Valid::Unknown);
        assert_eq!(judged(&floor("cas", 1), script()).valid, Valid::Unknown);
    }

    #[test]
    fn the_reason_quotes_the_commonest_error_of_the_function() {
        let errors =
            [("write", "closed"), ("write", "no volume"), ("write", "no volume"), ("write", "reset")];
        let script = (0..).zip(errors.into_iter().chain([("read", "busy"); 3])).fold(
            Script::new(),
            |script, (process, (f, error))| {
                let meta = squall_history::Meta { error: Some(error.into()), ..Default::default() };
                script.op_with(process, f, Fail, 1, 2, Some(meta))
            },
        );
        let reason =
            judged(&Vacuity { floors: vec![("write".into(), 1)], faults: vec![] }, script).reason.unwrap();
        assert!(reason.ends_with("below the minimum of 1 (most often: no volume)"), "{reason}");
    }

    #[test]
    fn a_cut_of_idle_links_is_a_warning_and_not_an_effect() {
        let script = Script::new().op(0, "read", Ok, 11, 12).fault(10, 1, "partition", &["n1"]);
        let mut history = script.heal(20, 1, Some(false)).history();
        let vacuity = Vacuity { floors: vec![], faults: vec!["partition".into()] };
        assert_eq!(vacuity.check(&history, &Budget::default()).valid, Valid::Unknown);
        history.faults[1].evidence.insert("links_idle".into(), true.into());
        let verdict = vacuity.check(&history, &Budget::default());
        assert_eq!(verdict.valid, Valid::Yes);
        assert!(verdict.warnings[0].contains("no messages were sent"), "{:?}", verdict.warnings);
        assert_eq!(verdict.details["effective"]["partition"]["effective"], 0);
    }

    #[test]
    fn a_fault_must_have_met_operations() {
        let v = Vacuity::default();
        let script = || Script::new().op(0, "read", Ok, 1, 2).op(0, "read", Ok, 50, 51);
        let idle = script().fault(10, 1, "kill", &["n1"]).heal(40, 1, Some(true));
        assert_eq!(judged(&v, idle).reason.unwrap(), "no operation was invoked while a fault was active");
        let busy = script().fault(10, 1, "kill", &["n1"]).heal(60, 1, Some(true));
        let busy = judged(&v, busy);
        assert_eq!((busy.valid, &busy.details["invoked_during_faults"]), (Valid::Yes, &json!(1)));
    }

    #[test]
    fn without_a_client_one_effective_kind_and_a_later_command_are_enough() {
        let v = Vacuity { floors: vec![], faults: vec!["kill".into(), "partition".into()] };
        let judged = |workload: &str, script: Script, kills: bool| {
            let script = script.fault(10, 1, "kill", &["n1"]).heal(20, 1, Some(kills));
            let script = script.fault(30, 2, "partition", &["n1"]).heal(40, 2, Some(false));
            let mut history = script.phase(50, "heal").history();
            history.run =
                Some(Box::new(squall_history::RunHeader { workload: workload.into(), ..Default::default() }));
            v.check(&history, &Budget::default()).valid
        };
        let op = |start, end| Script::new().op(0, "test", Ok, start, end);
        assert_eq!(judged("health", Script::new(), true), Valid::Yes);
        assert_eq!(judged("health", Script::new(), false), Valid::Unknown);
        assert_eq!(judged("commands", op(60, 70), true), Valid::Yes);
        assert_eq!(judged("commands", op(1, 15), true), Valid::Yes);
        assert_eq!(judged("commands", op(1, 5), true), Valid::Unknown);
        assert_eq!(judged("register", op(11, 15), true), Valid::Unknown);
    }

    #[test]
    fn a_kind_needs_one_effective_injection_and_a_single_dud_only_warns() {
        let v = Vacuity { floors: vec![], faults: vec!["partition".into(), "none".into()] };
        let script = || Script::new().op(0, "read", Ok, 11, 12).op(0, "read", Ok, 31, 32);
        let dud = || script().fault(10, 1, "partition", &["n1"]).heal(20, 1, Some(false));
        assert_eq!(
            judged(&v, dud()).reason.unwrap(),
            "none of 1 `partition` faults is proven to have taken effect"
        );
        let both = judged(&v, dud().fault(30, 2, "partition", &["n2"]).heal(40, 2, Some(true)));
        assert_eq!((both.valid, both.warnings.len()), (Valid::Yes, 1));
        assert!(both.warnings[0].starts_with("`partition` at 0.0 s"), "{:?}", both.warnings);
        let unproven = dud().fault(30, 2, "partition", &["n2"]).heal(40, 2, None);
        assert_eq!(judged(&v, unproven).valid, Valid::Unknown, "what was not measured is not assumed");
        assert!(judged(&v, script()).reason.unwrap().contains("`partition` was never injected"));
    }

    #[test]
    fn a_kind_that_was_drawn_only_warns_as_long_as_anything_is_proven() {
        let drawn = |proven| {
            let script = Script::new().op(0, "read", Ok, 11, 12).op(0, "read", Ok, 31, 32);
            let script = script.fault(10, 1, "cpu", &["n1"]).heal(20, 1, None);
            script.fault(30, 2, "kill", &["n2"]).heal(40, 2, proven)
        };
        let (asked, drawn_only) =
            (Vacuity { floors: vec![], faults: vec!["cpu".into()] }, Vacuity::default());
        let verdict = judged(&drawn_only, drawn(Some(true)));
        assert_eq!(verdict.valid, Valid::Yes);
        assert_eq!(verdict.warnings, ["none of 1 `cpu` faults is proven to have taken effect"]);
        assert_eq!(judged(&asked, drawn(Some(true))).valid, Valid::Unknown);
        assert_eq!(judged(&drawn_only, drawn(None)).valid, Valid::Unknown, "nothing at all is proven");
    }
}
