//! The check `lease-expiry`. Times are those of the harness's monotonic clock, which no fault moves.

use std::collections::BTreeMap;
use std::time::Duration;

use squall_checkers::run::{seconds, windows};
use squall_checkers::workload::report::{anomaly, few};
use squall_checkers::{Anomaly, Budget, Check, Verdict};
use squall_facts::notes::Election;
use squall_history::{History, Note, Op, Outcome, Value};

const NAME: &str = "lease-expiry";
const SECOND: u64 = 1_000_000_000;

/// How much of the time between two answers counts as time in which the store ran. It may have been paused for the rest.
pub(super) const SERVED_PER_ANSWER: u64 = SECOND / 4;

/// Finds leases that ended before their time (`expired-early`), were still there long after (`outlived`), were never
/// granted (`unexpected`), or came back (`resurrected`).
#[derive(Clone, Copy, Debug)]
pub(super) struct Expiry {
    pub grace: Duration,
}

/// The operations on one key.
#[derive(Default)]
struct Lease<'a> {
    grant: Option<Op<'a>>,
    reads: Vec<Op<'a>>,
}

impl Check for Expiry {
    fn name(&self) -> &str {
        NAME
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let leases = match leases(history) {
            Ok(leases) => leases,
            Err(why) => return Verdict::misfit(NAME, why),
        };
        let service = Service::of(history);
        let found: Vec<Anomaly> = leases.values().flat_map(|lease| self.judge(lease, &service)).collect();
        let granted = || leases.values().filter(|l| l.grant.is_some_and(|op| op.outcome == Outcome::Ok));
        let reads: usize = granted().map(|lease| lease.reads.len()).sum();
        if reads == 0 && found.is_empty() {
            return Verdict::unknown(NAME, "no lease was granted and read");
        }
        let errors = found.len();
        Verdict::from_anomalies(NAME, few(found))
            .with("leases", granted().count())
            .with("reads", reads)
            .with("error_count", errors)
    }
}

fn leases(history: &History) -> Result<BTreeMap<&Value, Lease<'_>>, String> {
    let mut leases: BTreeMap<&Value, Lease<'_>> = BTreeMap::new();
    for op in history.ops() {
        let lease = leases.entry(op.key).or_default();
        match op.f {
            "read" => lease.reads.extend((op.outcome == Outcome::Ok).then_some(op)),
            "grant" if op.outcome == Outcome::Ok && time_to_live(&op).is_none() => {
                let (index, answer) = (op.index, op.output);
                return Err(format!("#{index} answered `grant` with {answer}: expected the seconds granted"));
            }
            "grant" if lease.grant.is_none() => lease.grant = Some(op),
            f => return Err(format!("#{} is a `{f}`: expected one `grant` per key, and `read`", op.index)),
        }
    }
    Ok(leases)
}

/// The nanoseconds that the store granted, which may differ from those requested.
fn time_to_live(grant: &Op<'_>) -> Option<u64> {
    u64::try_from(grant.output.as_int()?).ok()?.checked_mul(SECOND).filter(|nanos| *nanos < u64::MAX / 4)
}

impl Expiry {
    /// At most one anomaly of each kind.
    fn judge(&self, lease: &Lease<'_>, service: &Service) -> Vec<Anomaly> {
        let present = || lease.reads.iter().filter(|read| !read.output.is_nil());
        let absent = || lease.reads.iter().filter(|read| read.output.is_nil());
        let mut found = Vec::new();
        let mut add = |kind: &str, text: String, ops: &[&Op<'_>]| {
            found.push(anomaly(NAME, kind, text, ops.iter().map(|op| op.index).collect()));
        };
        let wrote = |read: &Op<'_>| {
            let may_have = |grant: Op<'_>| grant.outcome != Outcome::Fail && grant.start <= read.end;
            lease.grant.is_some_and(|grant| may_have(grant) && grant.input == read.output)
        };
        if let Some(read) = present().find(|read| !wrote(read)) {
            let Op { index, output, key, .. } = read;
            add(
                "unexpected",
                format!("#{index} read {output} at key {key}, which no grant had written."),
                &[read],
            );
        }
        let Some(grant) = lease.grant.as_ref().filter(|grant| grant.outcome == Outcome::Ok) else {
            return found;
        };
        let lives = time_to_live(grant).unwrap_or_default();
        let subject =
            format!("The lease of key {}, granted for {} s by #{},", grant.key, grant.output, grant.index);
        let gone = absent().filter(|read| read.start >= grant.end).min_by_key(|read| read.end);
        if let Some(read) = gone.filter(|read| read.end < grant.start + lives) {
            let later = seconds(read.end - grant.start);
            let text = format!("{subject} was gone within {later:.1} s, when #{} read it.", read.index);
            add("expired-early", text, &[grant, read]);
        }
        if let Some((gone, back)) =
            gone.and_then(|gone| Some((gone, present().find(|r| r.start > gone.end)?)))
        {
            let text =
                format!("{subject} was gone when #{} read it, and back for #{}.", gone.index, back.index);
            add("resurrected", text, &[grant, gone, back]);
        }
        if let Some(read) = present().rfind(|read| self.outlived(grant.end, lives, read, service)) {
            let later = seconds(read.start - grant.end);
            let text = format!("{subject} was still there {later:.1} s later, when #{} read it.", read.index);
            add("outlived", text, &[grant, read]);
        }
        found
    }

    /// Whether the store had its grace, after the latest possible end of the lease, before this read.
    fn outlived(&self, granted: u64, lives: u64, read: &Op<'_>, service: &Service) -> bool {
        let restarted = service.last_restart(read.end).filter(|restart| *restart > granted);
        let mut grace = self.grace.as_nanos() as u64;
        if restarted.is_some() {
            // A new leader of etcd adds its election timeout, which is up to two thirds of the shortest lease.
            grace = grace.max(lives / 4 * 3);
        }
        let ended = restarted.unwrap_or(granted) + lives;
        service.served(ended, read.start) > grace && service.wrote(ended, read.start)
    }
}

/// When the store was able to end leases, as far as the history proves.
struct Service {
    /// Lower and upper bounds on each time at which the leases' timers may have started again.
    restarts: Vec<(u64, u64)>,
    /// The time of each answer, and the time served up to it.
    answers: Vec<(u64, u64)>,
    /// The start of each acknowledged grant, and the earliest end of it or a later one.
    writes: Vec<(u64, u64)>,
}

impl Service {
    fn of(history: &History) -> Self {
        let answered = || history.ops().filter(|op| op.outcome == Outcome::Ok);
        let mut answers: Vec<(u64, u64)> = answered().map(|op| (op.end, 0)).collect();
        answers.sort_unstable();
        for i in 1..answers.len() {
            let (before, served) = answers[i - 1];
            answers[i].1 = served + (answers[i].0 - before).min(SERVED_PER_ANSWER);
        }
        let mut writes: Vec<_> =
            answered().filter(|op| op.f == "grant").map(|op| (op.start, op.end)).collect();
        for i in (1..writes.len()).rev() {
            writes[i - 1].1 = writes[i - 1].1.min(writes[i].1);
        }
        Service { restarts: restarts(history), answers, writes }
    }

    /// The latest possible time of a restart that may have happened before `time`.
    fn last_restart(&self, time: u64) -> Option<u64> {
        self.restarts.iter().filter(|(after, _)| *after < time).map(|(_, seen)| time.min(*seen)).max()
    }

    /// Nanoseconds between the answers within these times.
    fn served(&self, from: u64, to: u64) -> u64 {
        let first = self.answers.partition_point(|answer| answer.0 < from);
        let end = self.answers.partition_point(|answer| answer.0 <= to);
        if first < end { self.answers[end - 1].1 - self.answers[first].1 } else { 0 }
    }

    /// Whether a whole write succeeded within these times. A store that cannot write cannot remove a key either.
    fn wrote(&self, from: u64, to: u64) -> bool {
        let first = self.writes.partition_point(|write| write.0 < from);
        self.writes.get(first).is_some_and(|write| write.1 <= to)
    }
}

/// The recorded elections. If the target names no leader, any fault may have caused one.
fn restarts(history: &History) -> Vec<(u64, u64)> {
    let mut before = 0;
    let election = |(note, election): (&Note, Election)| {
        let after = election.elected_after_nanos.unwrap_or(before);
        before = note.time;
        (after, note.time)
    };
    let elections: Vec<_> = Election::all(history).map(election).collect();
    match elections.is_empty() {
        true => windows(history).iter().map(|fault| (fault.from(), fault.to())).collect(),
        false => elections,
    }
}
