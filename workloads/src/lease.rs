//! Leases: a key is written under a lease that nobody renews, and read until long after it should have ended.
//!
//! `grace` allows a lease to expire late, because stores check for expiry only periodically. A new leader
//! resets every lease, so the time to live counts from the last recorded leader change. A lease must never
//! expire early.

use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_checkers::{Anomaly, Budget, Check, Verdict};
use squall_engine::generator::{Context, Generator, Next};
use squall_engine::help::DurationText;
use squall_engine::protocol::{Setting, Workload, options};
use squall_engine::{Error, Operation, units};
use squall_history::{History, Note, Op, Outcome, Value};

/// Options of the workload.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// Time to live of a lease, in whole seconds.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    time_to_live: Duration,
    /// How long a lease may outlive its time to live.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    grace: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Options { time_to_live: Duration::from_secs(4), grace: Duration::from_secs(8) }
    }
}

/// The workload `lease`.
#[derive(Debug)]
pub(crate) struct Lease {
    options: Options,
}

const ON: &str = "lease";
/// Interval between lease grants. Each lease has its own key.
const EVERY_NANOS: u64 = 1_000_000_000;

impl Lease {
    pub(crate) fn build(given: &Json) -> Result<Arc<dyn Workload>, Error> {
        let options: Options = options("lease", given)?;
        if options.time_to_live.as_secs() == 0 || options.time_to_live.subsec_nanos() != 0 {
            return Err(Error::Config(format!(
                "`time_to_live` of `lease` must be whole seconds and at least 1s, not {:?}",
                options.time_to_live
            )));
        }
        Ok(Arc::new(Lease { options }))
    }
}

impl Workload for Lease {
    fn name(&self) -> &str {
        "lease"
    }

    fn functions(&self) -> Vec<&'static str> {
        vec!["lease.grant", "lease.read"]
    }

    fn generator(&self, _setting: &Setting) -> Box<dyn Generator> {
        Box::new(Traffic { options: self.options.clone(), last: None })
    }

    fn checks(&self, consistency: &str) -> Result<Vec<Box<dyn Check>>, Error> {
        let Options { time_to_live, grace } = self.options;
        match consistency {
            "linearizable" => Ok(vec![Box::new(Expiry { time_to_live, grace })]),
            other => Err(Error::Config(format!(
                "the workload `lease` cannot be checked against `{other}`; supported models: linearizable"
            ))),
        }
    }

    fn floors(&self) -> Vec<(&'static str, u64)> {
        vec![("grant", 2), ("read", 20)]
    }
}

#[derive(Debug)]
struct Traffic {
    options: Options,
    /// The latest second for which a lease was granted.
    last: Option<u64>,
}

impl Generator for Traffic {
    fn next(&mut self, ctx: &mut Context) -> Next {
        let now = ctx.due / EVERY_NANOS;
        if self.last.is_none_or(|last| now > last) {
            self.last = Some(now);
            let seconds = self.options.time_to_live.as_secs() as i64;
            return Next::Op(
                Operation::new(&"grant".into(), (now as i64).into(), seconds.into()).on(ON),
                ctx.due,
            );
        }
        // Pick a lease that is still live or should have expired recently.
        let span = 2 * (self.options.time_to_live + self.options.grace).as_secs();
        let key = now.saturating_sub(ctx.rng.below(span.min(now) + 1)) as i64;
        Next::Op(Operation::read(&"read".into(), key.into(), Value::Nil).on(ON), ctx.due)
    }
}

/// The check `lease-expiry`: a lease that ended before its time (`expired-early`), or that was still there long
/// after (`outlived`) under one leader. Times are those of the harness's monotonic clock, which no fault moves.
#[derive(Clone, Copy, Debug)]
struct Expiry {
    time_to_live: Duration,
    grace: Duration,
}

impl Check for Expiry {
    fn name(&self) -> &str {
        "lease-expiry"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let granted = history.ops().filter(|op| op.f == "grant" && op.outcome == Outcome::Ok);
        let granted: std::collections::BTreeMap<&Value, Op<'_>> = granted.map(|op| (op.key, op)).collect();
        let mut found: std::collections::BTreeMap<(&str, &Value), Anomaly> = Default::default();
        let reads = history.ops().filter(|op| op.f == "read" && op.outcome == Outcome::Ok);
        let (lives, grace) = (self.time_to_live.as_nanos() as u64, self.grace.as_nanos() as u64);
        let elections = elections(history);
        let mut judged = 0;
        for read in reads {
            let Some(grant) = granted.get(read.key) else { continue };
            judged += 1;
            let there = !read.output.is_nil();
            let kind = match there {
                // Be conservative: assume that the grant took effect at its completion, and the read at its
                // invocation.
                true if read.start > counted_from(grant.end, read.start, &elections) + lives + grace => {
                    "outlived"
                }
                false if read.start >= grant.end && read.end < grant.start + lives => "expired-early",
                _ => continue,
            };
            // Keep the most telling read: the last for `outlived`, the first for `expired-early`.
            if kind == "outlived" || !found.contains_key(&(kind, read.key)) {
                found.insert((kind, read.key), self.anomaly(kind, grant, &read));
            }
        }
        if judged == 0 {
            return Verdict::unknown("lease-expiry", "no lease was granted and read");
        }
        Verdict::from_anomalies("lease-expiry", found.into_values().collect())
            .with("leases", granted.len())
            .with("reads", judged)
    }
}

/// Lower and upper bounds on the time of an election, in nanoseconds.
type Election = (u64, u64);

/// The recorded elections. Without `elected_after_nanos`, the lower bound is the time of the previous leader
/// note.
fn elections(history: &History) -> Vec<Election> {
    let mut before = 0;
    let election = |note: &Note| {
        let after = note.data.get("elected_after_nanos").and_then(Json::as_u64).unwrap_or(before);
        before = note.time;
        (after, note.time)
    };
    history.notes.iter().filter(|note| note.kind == "leader").map(election).collect()
}

/// The latest time at which the lease's timer may have started: at `granted`, or at an election that may
/// precede `read`.
fn counted_from(granted: u64, read: u64, elections: &[Election]) -> u64 {
    let may_precede = elections.iter().filter(|(after, _)| *after < read);
    may_precede.map(|(_, seen)| *seen.min(&read)).fold(granted, u64::max)
}

impl Expiry {
    fn anomaly(&self, kind: &str, grant: &Op<'_>, read: &Op<'_>) -> Anomaly {
        let seconds = |nanos: u64| nanos as f64 / 1e9;
        let asked = self.time_to_live.as_secs();
        let (granted, seen) = (grant.index, read.index);
        let explanation = if kind == "outlived" {
            let later = seconds(read.start - grant.end);
            format!(
                "The lease of key {}, granted for {asked} s by #{granted}, was still there {later:.1} s later, when #{seen} read it.",
                read.key
            )
        } else {
            let later = seconds(read.end - grant.start);
            format!(
                "The lease of key {}, granted for {asked} s by #{granted}, was gone within {later:.1} s, when #{seen} read it.",
                read.key
            )
        };
        Anomaly {
            kind: kind.to_owned(),
            signature: format!("lease-expiry/{kind}"),
            explanation,
            operations: vec![granted, seen],
            details: Map::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use squall_checkers::Valid;
    use squall_history::{Builder, Event, EventKind, Order};

    use super::*;

    fn judged(at: f64, there: bool) -> (Valid, Option<String>) {
        judged_with(at, there, &[])
    }

    /// Checks a 4 s lease granted at second 1 and read at second `at`. `leaders` holds (elected after, first
    /// seen) pairs in seconds.
    fn judged_with(at: f64, there: bool, leaders: &[(Option<f64>, f64)]) -> (Valid, Option<String>) {
        let mut builder = Builder::new(Order::ByTime);
        let read = if there { Value::Int(4) } else { Value::Nil };
        let mut op = |process, f: &str, from: f64, answer: Value| {
            for (kind, seconds, value) in
                [(EventKind::Invoke, from, Value::Nil), (EventKind::Ok, from + 0.1, answer)]
            {
                let time = (seconds * 1e9) as u64;
                let (f, key) = (f.into(), 1.into());
                builder
                    .push(Event { kind, process, time, intended: time, f, key, value, meta: None })
                    .unwrap();
            }
        };
        op(0, "grant", 1.0, Value::Int(4));
        op(1, "read", at, read);
        for (after, seen) in leaders {
            let nanos = |seconds: f64| (seconds * 1e9) as u64;
            let after = after.map(|after| ("elected_after_nanos".to_owned(), nanos(after).into()));
            let (time, kind, data) = (nanos(*seen), "leader".into(), after.into_iter().collect());
            builder.history_mut().notes.push(Note { time, kind, data, ..Note::default() });
        }
        let history = builder.finish().unwrap();
        let check = Expiry { time_to_live: Duration::from_secs(4), grace: Duration::from_secs(3) };
        let verdict = check.check(&history, &Budget::default());
        (verdict.valid, verdict.anomalies.first().map(|a| a.kind.clone()))
    }

    #[test]
    fn leases_last_as_long_as_they_were_granted_for() {
        assert_eq!(judged(3.0, true), (Valid::Yes, None));
        assert_eq!(judged(3.0, false), (Valid::No, Some("expired-early".into())));
        assert_eq!(judged(5.5, false), (Valid::Yes, None));
        assert_eq!(judged(7.0, true), (Valid::Yes, None), "within its grace");
        assert_eq!(judged(8.2, true), (Valid::No, Some("outlived".into())));
        assert_eq!(judged(8.2, false), (Valid::Yes, None));
    }
    #[test]
    fn a_new_leader_gives_a_lease_its_whole_time_again() {
        let outlived = (Valid::No, Some("outlived".into()));
        assert_eq!(judged_with(9.0, true, &[(Some(1.9), 2.0)]), (Valid::Yes, None));
        assert_eq!(
            judged_with(9.1, true, &[(Some(1.9), 2.0)]),
            outlived,
            "4 s and a grace of 3 s after the election"
        );
        assert_eq!(judged_with(30.0, true, &[(Some(0.4), 0.5)]), outlived, "elected before it was granted");
        assert_eq!(
            judged_with(30.0, true, &[(Some(29.9), 30.2)]),
            (Valid::Yes, None),
            "perhaps elected just before"
        );
        assert_eq!(judged_with(30.0, true, &[(Some(30.1), 30.2)]), outlived, "elected after the read");
        assert_eq!(
            judged_with(30.0, true, &[(None, 0.5), (None, 30.2)]),
            (Valid::Yes, None),
            "nobody knows when"
        );
        assert_eq!(judged_with(3.0, false, &[(Some(1.9), 2.0)]), (Valid::No, Some("expired-early".into())));
    }
}
