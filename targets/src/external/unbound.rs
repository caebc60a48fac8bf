//! The traffic that client programs send without their `bind` address, as drivers and child processes do.
//!
//! A package takes a refused connection for a certain failure if it has seen no other. It cannot see every driver, but the
//! network can. The network does not know whose traffic that is, so earlier operations tell which functions send any.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use squall_engine::Deployment;
use squall_engine::described::{TestLinks, UNTESTED};
use squall_facts::notes::plain;

#[derive(Debug, Default)]
struct Function {
    /// Its operations that have begun, and that have ended.
    begun: u64,
    ended: u64,
    /// Whether one has succeeded without such traffic, and whether there was some while no other function ran.
    has_done_without: bool,
    has_sent: bool,
}

#[derive(Debug, Default)]
struct Known {
    functions: BTreeMap<Arc<str>, Function>,
    /// Whether a client has marked a refusal. Many never do, and need no readings of the counters.
    has_refusals: bool,
    has_warned: bool,
}

impl Known {
    /// A count of all functions but this one.
    fn of_others(&self, f: &str, count: fn(&Function) -> u64) -> u64 {
        self.functions.iter().filter(|(name, _)| &***name != f).map(|(_, it)| count(it)).sum()
    }
}

#[derive(Debug)]
pub(crate) struct UnboundTraffic {
    deployment: Weak<Deployment>,
    known: Mutex<Known>,
}

/// An operation that is under way.
pub(super) struct Watch<'a> {
    traffic: &'a UnboundTraffic,
    f: Arc<str>,
    /// The count at its start, if that was read, and how many operations of other functions had ended by then.
    count: Option<u64>,
    others: u64,
}

impl UnboundTraffic {
    pub fn new(deployment: Weak<Deployment>) -> Self {
        UnboundTraffic { deployment, known: Mutex::default() }
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A number that grows with this traffic. A packet that a fault has dropped counts, because TCP will send it again.
    fn count(&self) -> u64 {
        let Some(deployment) = self.deployment.upgrade() else { return 0 };
        let Some(links) = TestLinks::of(&deployment, None) else { return 0 };
        links.nodes.iter().map(|node| links.read(*node)).map(|it| it.requests + it.hindered).sum()
    }

    /// A workload of the user's own is watched from its start, because its functions are the likeliest to differ.
    pub(super) fn watch(&self, f: &Arc<str>, is_own: bool) -> Watch<'_> {
        let mut known = self.known();
        known.functions.entry(f.clone()).or_default().begun += 1;
        let count = (is_own || known.has_refusals).then(|| self.count());
        Watch { traffic: self, f: f.clone(), count, others: known.of_others(f, |it| it.ended) }
    }
}

impl Watch<'_> {
    /// Learns from its end, and returns whether some of the traffic may have been its own.
    fn learn(&self, is_ok: bool) -> bool {
        let has_traffic = self.traffic.count() > self.count.unwrap_or(0);
        let mut known = self.traffic.known();
        let was_alone = self.count.is_some() && known.of_others(&self.f, |it| it.begun) == self.others;
        let function = known.functions.entry(self.f.clone()).or_default();
        function.has_done_without |= is_ok && !has_traffic;
        function.has_sent |= has_traffic && was_alone;
        has_traffic && (function.has_sent || !function.has_done_without)
    }

    pub fn succeed(self) {
        if self.count.is_some() {
            self.learn(true);
        }
    }

    /// Ends it with a refusal, and returns whether that is certain.
    pub fn refuse(self) -> bool {
        let is_certain = !self.learn(false);
        let mut known = self.traffic.known();
        known.has_refusals = true;
        if let Some(deployment) = self.traffic.deployment.upgrade().filter(|_| !is_certain)
            && !std::mem::replace(&mut known.has_warned, true)
        {
            let text = format!(
                "{UNTESTED}whether a refused `{}` had no effect. It counts as `info`, because a library or a child process was \
                 sending meanwhile; if that is no part of it, catch the refusal and report a failure of your own",
                self.f
            );
            deployment.recorder.tell(plain("warning", None, text));
        }
        is_certain
    }
}

impl Drop for Watch<'_> {
    fn drop(&mut self) {
        self.traffic.known().functions.entry(self.f.clone()).or_default().ended += 1;
    }
}
