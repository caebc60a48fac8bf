//! Pairs Porcupine's call and return events by their id.
//!
//! The client of an event is optional there, and a return need not repeat its function.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::Value;
use crate::scan::Stop;

/// The first process of calls that have no client of their own. It is above the numbers that people give.
const SPARE: u32 = 1_000_000;

#[derive(Debug)]
pub(crate) struct Call {
    pub process: u32,
    pub f: String,
}

/// The calls that have not returned.
#[derive(Debug, Default)]
pub(crate) struct Calls {
    open: FxHashMap<Value, Call>,
    /// How many spare processes were made, and those that are free again.
    spares: u32,
    free: Vec<u32>,
    /// How many returns did not say that their call succeeded.
    pub unclear: u64,
    /// Whether a call had no client, or one that works on several calls at a time.
    pub lacks_clients: bool,
    /// The clients that have begun a call before their last one returned.
    busy: FxHashSet<u32>,
}

impl Calls {
    pub fn note_client(&mut self, client: Option<u32>, is_idle: bool) {
        self.lacks_clients |= client.is_none();
        self.busy.extend(client.filter(|_| !is_idle));
    }

    /// Returns the call's process: its `client`, if that is given and idle.
    pub fn begin(&mut self, id: Value, client: Option<u32>, f: &str, at: usize) -> Result<u32, Stop> {
        if self.open.contains_key(&id) {
            return Stop::bad(at, format!("a new id for a call, but the call {id} has not returned"));
        }
        let process = client.or_else(|| self.free.pop()).unwrap_or_else(|| {
            self.spares += 1;
            SPARE + self.spares
        });
        self.open.insert(id, Call { process, f: f.to_owned() });
        Ok(process)
    }

    pub fn end(&mut self, id: &Value, at: usize) -> Result<Call, Stop> {
        let Some(call) = self.open.remove(id) else {
            return Stop::bad(at, format!("a call with the id {id} before its return"));
        };
        self.free.extend((call.process > SPARE).then_some(call.process));
        self.lacks_clients |= self.busy.contains(&call.process);
        Ok(call)
    }
}
