//! A simulated node's wall clock, as the engine holds it.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use squall_cluster::{Clock, ClockChange, ClockReading, Error};
use squall_kernel::{Change, TRUE_RATE};
use tokio::task::JoinHandle;

use crate::within;

/// As for the clocks of the provider `local`.
const MAX_RATE: f64 = 1000.0;
const MAX_OFFSET_NANOS: u64 = 200 * 365 * 86_400 * 1_000_000_000;

#[derive(Debug)]
pub(super) struct SimulatedClock {
    node: usize,
    strobe: Mutex<Option<Strobe>>,
}

/// A clock that jumps back and forth.
#[derive(Debug)]
struct Strobe {
    task: JoinHandle<()>,
    /// By how much it is moved now; none once the strobe has ended.
    moved: Arc<Mutex<Option<i64>>>,
}

impl SimulatedClock {
    pub fn new(node: usize) -> SimulatedClock {
        SimulatedClock { node, strobe: Mutex::default() }
    }

    fn end_strobe(&self) -> Result<(), Error> {
        let Some(strobe) = lock(&self.strobe).take() else { return Ok(()) };
        strobe.task.abort();
        match lock(&strobe.moved).take() {
            Some(moved) if moved != 0 => self.jump(-moved),
            _ => Ok(()),
        }
    }

    fn jump(&self, nanos: i64) -> Result<(), Error> {
        let now = self.read().offset_nanos;
        if now.checked_add(nanos).is_none_or(|offset| offset.unsigned_abs() > MAX_OFFSET_NANOS) {
            let text = format!("a jump of {nanos} ns would move a clock more than 200 years from true time");
            return Err(Error::Invalid(text));
        }
        self.set(Change::Jump(nanos))
    }

    fn set(&self, change: Change) -> Result<(), Error> {
        set(self.node, change)
    }
}

fn set(node: usize, change: Change) -> Result<(), Error> {
    within::set_clock(node, change).map_err(|e| Error::io("changing a simulated clock", e))
}

#[async_trait]
impl Clock for SimulatedClock {
    fn set_date(&self, offset_nanos: i64) -> Result<(), Error> {
        let set = within::plain(squall_kernel::own::SET_DATE, [offset_nanos as u64, 0, 0, 0]);
        set.map(drop).map_err(|e| Error::io("setting the simulated date", e))
    }

    async fn change(&self, change: ClockChange) -> Result<(), Error> {
        self.end_strobe()?;
        match change {
            ClockChange::Jump(nanos) => self.jump(nanos),
            ClockChange::Rate(rate) if (0.0..=MAX_RATE).contains(&rate) => {
                self.set(Change::Rate((rate * TRUE_RATE as f64).round() as u64))
            }
            ClockChange::Rate(rate) => {
                Err(Error::Invalid(format!("a clock's rate must be between 0 and {MAX_RATE}, not {rate}")))
            }
            ClockChange::Reset => self.set(Change::Reset),
        }
    }

    fn read(&self) -> ClockReading {
        let [offset, rate, generation, seen] = within::read_clock(self.node).unwrap_or_default();
        ClockReading { offset_nanos: offset as i64, rate: rate as f64 / TRUE_RATE as f64, generation, seen }
    }

    async fn strobe(&self, delta_nanos: i64, period: Duration) -> Result<(), Error> {
        if period.is_zero() {
            return Err(Error::Invalid("the period of a clock strobe must be greater than 0".into()));
        }
        self.end_strobe()?;
        self.jump(delta_nanos)?;
        let moved = Arc::new(Mutex::new(Some(delta_nanos)));
        let (node, state) = (self.node, moved.clone());
        let task = tokio::spawn(async move {
            loop {
                tokio::time::sleep(period).await;
                let mut moved = lock(&state);
                let Some(now) = *moved else { return };
                let next = delta_nanos - now;
                if set(node, Change::Jump(next - now)).is_err() {
                    return;
                }
                *moved = Some(next);
            }
        });
        *lock(&self.strobe) = Some(Strobe { task, moved });
        Ok(())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
