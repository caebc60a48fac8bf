//! Runs the workload's checks and the checks common to all runs.
//!
//! Only the log is needed, so stored and interrupted runs can be checked too.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use squall_checkers::run::{
    Assertions, Availability, Coverage, CrashStates, Errors, Exits, Failover, Invariants, Latency, LogScan,
    Properties, Recovery, Stats, Terms, Vacuity,
};
use squall_checkers::{Budget, Check, Valid, Verdict};
use squall_engine::Error;
use squall_engine::protocol::Workload;
use squall_facts::Reason;
use squall_facts::notes::RuledOutCrash;
use squall_history::History;
use squall_maelstrom::{Answered, Messages};

use super::options::JudgeOptions;
use crate::timer::Timer;

/// The results of all checks.
#[derive(Debug)]
pub(crate) struct Judged {
    /// One verdict per check, starting with the workload's checks.
    pub verdicts: Vec<Verdict>,
    /// The error of the first check that panicked.
    pub broken: Option<String>,
}

/// Runs all checks for this consistency model.
pub(crate) fn judge(
    history: &History,
    workload: &dyn Workload,
    consistency: &str,
    options: &JudgeOptions,
    limit: Duration,
) -> Result<Judged, Error> {
    let mut checks = workload.checks(consistency)?;
    // A client can assert properties beside any workload.
    let properties = Properties::default();
    if Properties::fits(history) && checks.iter().all(|check| check.name() != properties.name()) {
        checks.push(Box::new(properties));
    }
    if Assertions::fits(history) {
        checks.push(Box::new(Assertions::default()));
    }
    if CrashStates::fits(history) {
        checks.push(Box::new(CrashStates::default()));
    }
    if Invariants::fits(history) {
        checks.push(Box::new(Invariants::default()));
    }
    let own = Properties::declared(history, "operations").into_iter().map(|f| (f, 1));
    let floors = workload.floors().into_iter().chain(own).map(|(f, n)| (f.to_owned(), n)).collect();
    let of_every_run: [Box<dyn Check>; 10] = [
        Box::new(Vacuity { floors, faults: options.faults.clone() }),
        Box::new(Recovery),
        Box::new(Exits),
        Box::new(LogScan),
        Box::new(Terms),
        Box::new(Stats),
        Box::new(Errors),
        Box::new(Latency),
        Box::new(Availability),
        Box::new(Failover),
    ];
    checks.extend(of_every_run);
    if let Some(coverage) = Coverage::of(history) {
        checks.push(Box::new(coverage));
    }
    if Messages::fits(history) {
        checks.push(Box::new(Messages));
    }
    if let Some(goal) = Answered::asked(history) {
        checks.push(Box::new(goal));
    }
    let all = checks.iter().map(|c| &**c).chain(options.checks.iter().map(|c| &**c));
    let budget = Budget::default();
    let _timer = Timer::start(&budget, Some(limit));
    let mut judged = Judged { verdicts: Vec::new(), broken: None };
    for check in all {
        match catch_unwind(AssertUnwindSafe(|| check.check(history, &budget))) {
            Ok(verdict) => judged.verdicts.push(verdict),
            Err(_) => {
                let why = format!("the check `{}` panicked; this is a bug in the check", check.name());
                judged.verdicts.push(Verdict::unknown(check.name(), &why));
                judged.broken.get_or_insert(why);
            }
        }
    }
    Ok(judged)
}

/// Makes each violation `unknown` if squall has itself caused a crash that the system rules out. What has passed despite it stands.
pub(crate) fn doubt_after_a_ruled_out_crash(history: &History, verdicts: &mut [Verdict]) {
    let Some((note, _)) = RuledOutCrash::all(history).next() else { return };
    for verdict in verdicts.iter_mut().filter(|it| it.valid == Valid::No) {
        let anomaly = verdict.anomalies.first().map_or(&verdict.check, |it| &it.kind).clone();
        let reason = Reason::RuledOutCrash { anomaly, crash: note.text.clone() };
        *verdict = Verdict::unknown(&verdict.check, reason.to_string());
        verdict.details.extend(Reason::detail(&[reason]));
    }
}
