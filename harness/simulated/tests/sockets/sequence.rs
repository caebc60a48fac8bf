//! Draws a sequence: calls of a client and a server before, during and after one fault of the link between them.

use std::fmt::Write as _;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use squall_cluster::{Delay, DelayShape, LinkPolicy, Loss, Random};

/// A call on the sockets of one side. None of them blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Call {
    Listen,
    /// These two close the side's earlier connection, if they give it a new one.
    Connect,
    Accept,
    Send(usize),
    /// Sends a request that the rule of `lost-reply` selects.
    SendMarked,
    /// Reads until there is nothing more.
    Receive,
    Poll,
    /// `SO_ERROR`.
    TakeError,
    ShutDownWriting,
    ShutDownReading,
    Close,
    /// Closes with an `SO_LINGER` of 0.
    Abort,
    /// Closes the listener and the connection, as the kernel does for a process that is killed.
    Exit,
    NoDelay,
    /// `TCP_USER_TIMEOUT` in milliseconds.
    UserTimeout(u32),
    /// So many probes, after a second each.
    KeepAlive(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Client,
    Server,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    Nothing,
    Cut,
    Reset,
    HalfOpen,
    LostReply,
    Loss,
    Delay,
    Duplicate,
    Reorder,
    Corrupt,
    Bandwidth,
}

impl Harm {
    pub fn loses_by_chance(self) -> bool {
        matches!(self, Harm::Loss | Harm::Corrupt)
    }

    pub fn policy(self) -> LinkPolicy {
        let clear = LinkPolicy::default();
        let delay = |millis| {
            Some(Delay {
                mean: Duration::from_millis(millis),
                jitter: Duration::ZERO,
                shape: DelayShape::Uniform,
            })
        };
        match self {
            Harm::Nothing | Harm::LostReply => clear,
            Harm::Cut => LinkPolicy::cut(),
            Harm::Reset => LinkPolicy { reset: true, ..clear },
            Harm::HalfOpen => LinkPolicy { half_open: true, ..clear },
            Harm::Loss => LinkPolicy { loss: Some(Loss { share: 0.3, burst: 1.0 }), ..clear },
            Harm::Delay => LinkPolicy { delay: delay(175), ..clear },
            Harm::Duplicate => LinkPolicy { duplicate: 0.5, ..clear },
            Harm::Reorder => LinkPolicy { delay: delay(10), reorder: 0.5, ..clear },
            Harm::Corrupt => LinkPolicy { corrupt: 0.2, ..clear },
            Harm::Bandwidth => LinkPolicy { rate_bytes: Some(200_000), ..clear },
        }
    }
}

/// What happens in one tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Call(Side, Call),
    /// Harms the packets that these sides send.
    Fault(&'static [Side]),
    Heal,
    Wait,
}

#[derive(Debug)]
pub struct Sequence {
    seed: u64,
    pub harm: Harm,
    pub steps: Vec<Step>,
}

/// More than a new connection may send before its first acknowledgement.
const LARGE: usize = 40_000;

fn pick<T: Copy>(random: &mut Random, among: &[T]) -> T {
    among[random.below(among.len() as u64) as usize]
}

impl Sequence {
    pub fn draw(seed: u64) -> Sequence {
        use Harm as H;
        use Side::{Client, Server};
        let random = &mut Random::new(seed);
        let harm = match random.below(3) {
            0 => pick(
                random,
                &[
                    H::Nothing,
                    H::LostReply,
                    H::Loss,
                    H::Delay,
                    H::Duplicate,
                    H::Reorder,
                    H::Corrupt,
                    H::Bandwidth,
                ],
            ),
            _ => pick(
                random,
                &[H::Cut, H::Cut, H::Cut, H::Reset, H::Reset, H::HalfOpen, H::LostReply, H::Loss],
            ),
        };
        let mut it = Sequence { seed, harm, steps: vec![Step::Call(Server, Call::Listen)] };
        let is_connected = random.hits(0.85);
        if is_connected {
            it.connect();
            for _ in 0..random.below(3) {
                let (side, timeout) =
                    (pick(random, &[Client, Server]), Call::UserTimeout(pick(random, &[500, 1000])));
                // If both gave up at the same moment, a race would decide which of them is reset.
                let probes = Call::KeepAlive(if side == Client { 1 } else { 2 });
                it.steps
                    .push(Step::Call(side, pick(random, &[Call::NoDelay, Call::NoDelay, probes, timeout])));
            }
            it.act(0..2, random);
        }
        let begun = it.steps.len();
        it.steps.push(Step::Fault(pick(random, &[&[Client][..], &[Server], &[Client, Server]])));
        if !is_connected {
            it.connect();
        }
        if harm == H::LostReply {
            it.steps.push(Step::Call(Client, Call::SendMarked));
        }
        it.act(1..5, random);
        it.wait(pick(random, &[0, 3, 8]));
        it.look();
        it.steps.push(Step::Heal);
        // Timeouts double, so the next retransmission comes at most as long after the fault as that has lasted.
        it.wait(it.steps.len() - begun + 6);
        it.look();
        it.act(1..4, random);
        it.look();
        it
    }

    fn connect(&mut self) {
        self.steps.extend([Step::Call(Side::Client, Call::Connect), Step::Call(Side::Server, Call::Accept)]);
    }

    fn wait(&mut self, ticks: usize) {
        self.steps.extend(vec![Step::Wait; ticks]);
    }

    fn look(&mut self) {
        for call in [Call::Poll, Call::Receive] {
            self.steps.extend([Side::Client, Side::Server].map(|side| Step::Call(side, call)));
        }
    }

    /// Several large writes could fill a buffer, whose size is not compared. With random losses, one has too many outcomes
    /// to try them all.
    fn takes_large_write(&self) -> bool {
        let is_large = |step: &Step| matches!(step, Step::Call(_, Call::Send(LARGE)));
        !self.harm.loses_by_chance() && !self.steps.iter().any(is_large)
    }

    /// Adds a number of random actions.
    fn act(&mut self, count: std::ops::Range<u64>, random: &mut Random) {
        for _ in 0..count.start + random.below(count.end - count.start) {
            let side = pick(random, &[Side::Client, Side::Server]);
            let call = match random.below(24) {
                0..=10 => Call::Send(1 + random.below(9) as usize),
                11 if self.takes_large_write() => Call::Send(LARGE),
                11..=13 => Call::Receive,
                14 | 15 => Call::ShutDownWriting,
                16 => Call::ShutDownReading,
                17 | 18 => Call::Close,
                19 => Call::Abort,
                20 => Call::TakeError,
                21 => {
                    self.steps.push(Step::Call(Side::Server, Call::Exit));
                    self.steps.extend(random.hits(0.7).then_some(Step::Call(Side::Server, Call::Listen)));
                    continue;
                }
                22 => {
                    self.connect();
                    continue;
                }
                _ => {
                    self.wait(2);
                    continue;
                }
            };
            self.steps.push(Step::Call(side, call));
        }
    }

    /// The first steps, with their times and these results.
    pub fn describe(&self, results: &[String], tick: Duration) -> String {
        let mut text = format!("sequence {}:", self.seed);
        for ((step, result), ticks) in self.steps.iter().zip(results).zip(0..) {
            let line = match step {
                Step::Wait => continue,
                Step::Call(side, call) => format!("{side:?}: {call:?} = {result}"),
                Step::Fault(sides) => format!("{:?} of what is sent by {sides:?}", self.harm),
                Step::Heal => "healed".to_owned(),
            };
            write!(text, "\n  {:.2} s  {line}", (tick * ticks).as_secs_f64()).expect("a string");
        }
        text
    }
}
