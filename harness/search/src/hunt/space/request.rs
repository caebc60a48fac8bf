//! What a guided hunt asks of a draw. Each part becomes one of the draw's choices, so that its recipe repeats it.

use super::dice::Choices;
use super::requests::Batch;
use super::scenario::Scenario;
use super::scope::ROLE;

/// The names of the choices. Only a requested run has [`SIZE`].
pub(super) const SIZE: &str = "size";
pub(super) const SUSTAINED: &str = "sustained";
pub(super) const AFFORDABLE: &str = "affordable";
pub(super) const WORK: &str = "affordable.work";
pub(super) const NEEDED: &str = "needed";
pub(super) const RESTARTS: &str = "restarts";
pub(super) const START: &str = "start.seconds";
pub(super) const TIMEOUT: &str = "timeouts.ms";
pub(super) const CALL: &str = "inputs.call";
/// A [`Batch`] as JSON, or `null`. Only the scenario `requests` has it.
pub(super) const SWEEP: &str = "requests";
/// The values of [`SIZE`].
pub(super) const BRIEF: &str = "brief";
const FULL: &str = "full";

/// A kind of run, among which a hunt shares its time.
#[derive(Clone, Debug, PartialEq)]
pub struct Track {
    /// The index of its target.
    pub target: usize,
    pub role: String,
    pub scenario: Scenario,
    /// Whether it has about a quarter of the usual length and operations.
    pub is_brief: bool,
    /// Its share of the time, relative to the others.
    pub weight: f64,
}

/// What earlier runs have shown about the system.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Hints {
    /// Operations per second whose work an application is known to finish.
    pub sustained: Option<u64>,
    /// The most operations that the run's processor time allows.
    pub affordable: Option<u64>,
    /// The same for its operations times its nodes.
    pub work: Option<u64>,
    /// The same for the crashes of a node in each round.
    pub restarts: Option<u64>,
    /// The fewest operations among which the rarest function is likely to occur.
    pub needed: Option<u64>,
    /// The seconds that a slow cluster takes to start.
    pub start: Option<u64>,
    /// A timeout of the programs, in milliseconds.
    pub timeout: Option<u64>,
    /// A call of a failpoint that changes nothing, and that the role makes.
    pub call: Option<String>,
    /// What the sweep tries next.
    pub batch: Option<Batch>,
}

impl Track {
    pub(super) fn choices(&self, hints: &Hints) -> Choices {
        let number = |number: Option<u64>| number.map(|it| it.to_string());
        let all = [
            (ROLE, Some(self.role.clone())),
            (Scenario::CHOICE, Some(self.scenario.to_string())),
            (SIZE, Some(if self.is_brief { BRIEF } else { FULL }.to_owned())),
            (SUSTAINED, number(hints.sustained)),
            (AFFORDABLE, number(hints.affordable)),
            (WORK, number(hints.work)),
            (NEEDED, number(hints.needed)),
            (RESTARTS, number(hints.restarts)),
            (START, number(hints.start)),
            (TIMEOUT, number(hints.timeout)),
            (
                SWEEP,
                (self.scenario == Scenario::Requests).then(|| serde_json::json!(hints.batch).to_string()),
            ),
            (CALL, hints.call.clone()),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

/// Whether a choice is the same in all draws for one request, so that skipping seeds cannot avoid it.
pub fn is_requested(choice: &str) -> bool {
    [ROLE, Scenario::CHOICE, SIZE, SUSTAINED, AFFORDABLE, WORK, NEEDED, RESTARTS, START, SWEEP]
        .contains(&choice)
}
