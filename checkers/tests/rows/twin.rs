//! The models by their definitions: some interleaving of the transactions' reads and commits explains every answer.

/// The values of three keys.
pub type State = [Option<i64>; 3];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Filter {
    All,
    Equal(i64),
    Odd,
    From(i64),
    /// The row with the least key.
    First,
    /// The row with the greatest key, up to this one.
    LastThrough(i64),
    After(i64),
}

impl Filter {
    pub fn apply(self, state: &State) -> Vec<(i64, i64)> {
        let rows = (0..).zip(state).filter_map(|(key, value)| Some((key, (*value)?)));
        let matches = |&(key, value): &(i64, i64)| match self {
            Filter::All | Filter::First => true,
            Filter::Equal(other) => value == other,
            Filter::Odd => value % 2 == 1,
            Filter::From(least) => key >= least,
            Filter::After(other) => key > other,
            Filter::LastThrough(greatest) => key <= greatest,
        };
        match self {
            Filter::First => rows.take(1).collect(),
            Filter::LastThrough(_) => rows.filter(matches).last().into_iter().collect(),
            _ => rows.filter(matches).collect(),
        }
    }
}

#[derive(Clone, Debug)]
pub enum Step {
    Put(i64, Option<i64>),
    Get(i64, Option<i64>),
    Find(Filter, Vec<(i64, i64)>),
    /// The row exists, with any value.
    Has(i64),
    /// Exactly these keys have rows.
    List(Vec<i64>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Ended {
    Ok,
    Failed,
    Unknown,
}

#[derive(Clone, Debug)]
pub struct Txn {
    pub process: u32,
    pub span: (u64, u64),
    pub ended: Ended,
    pub steps: Vec<Step>,
}

pub fn holds(txns: &[Txn], initial: State, model: &str) -> bool {
    let txns: Vec<&Txn> = txns.iter().filter(|txn| txn.ended != Ended::Failed).collect();
    Twin { txns: &txns, model }.extend(&mut vec![initial], &mut vec![None; txns.len()])
}

struct Twin<'a> {
    txns: &'a [&'a Txn],
    model: &'a str,
}

impl Twin<'_> {
    /// `states` follow each other, one for each commit. `after` has the place of each committed transaction's state.
    fn extend(&self, states: &mut Vec<State>, after: &mut Vec<Option<usize>>) -> bool {
        if self.txns.iter().zip(&*after).all(|(txn, after)| after.is_some() || txn.ended == Ended::Unknown) {
            return true;
        }
        (0..self.txns.len()).any(|t| {
            if after[t].is_some() || !self.may_commit(t, states, after) {
                return false;
            }
            states.push(overlaid(states[states.len() - 1], &self.txns[t].steps));
            after[t] = Some(states.len() - 1);
            let found = self.extend(states, after);
            (after[t], _) = (None, states.pop());
            found
        })
    }

    fn may_commit(&self, t: usize, states: &[State], after: &[Option<usize>]) -> bool {
        let (txn, newest) = (self.txns[t], states.len() - 1);
        let in_time = self.model.starts_with("strict") || self.model == "strong-snapshot-isolation";
        // The oldest state that it may read.
        let mut oldest = if self.model.ends_with("serializable") { newest } else { 0 };
        for (other, after) in self.txns.iter().zip(after) {
            let is_earlier = other.ended == Ended::Ok && other.span.1 < txn.span.0;
            let must_be_seen =
                is_earlier && (in_time || self.model.contains("session") && other.process == txn.process);
            let writes = |txn: &Txn, key| {
                txn.steps.iter().any(|step| matches!(step, Step::Put(its, _) if *its == key))
            };
            let conflicts =
                self.model.ends_with("isolation") && (0..3).any(|key| writes(txn, key) && writes(other, key));
            match after {
                Some(after) if must_be_seen || conflicts => oldest = oldest.max(*after),
                None if must_be_seen => return false,
                _ => {}
            }
        }
        // Without an answer, only the rows that it needs are known.
        let steps = (0..txn.steps.len())
            .filter(|&at| txn.ended == Ended::Ok || matches!(txn.steps[at], Step::Has(_)));
        match self.model {
            "read-committed" => steps.into_iter().all(|at| by_rows(txn, at, states, states)),
            "repeatable-read" => steps.into_iter().all(|at| by_rows(txn, at, &states[newest..], states)),
            "monotonic-snapshot-read" => {
                let next = |from: usize, at| {
                    (from..=newest).find(|&it| by_rows(txn, at, &states[it..=it], &states[it..=it]))
                };
                steps.into_iter().try_fold(0, next).is_some()
            }
            _ => states[oldest..].iter().any(|state| steps.clone().all(|at| answers(txn, at, *state))),
        }
    }
}

fn overlaid(mut state: State, steps: &[Step]) -> State {
    for step in steps {
        if let Step::Put(key, value) = step {
            state[*key as usize] = *value;
        }
    }
    state
}

fn answers(txn: &Txn, at: usize, snapshot: State) -> bool {
    let state = overlaid(snapshot, &txn.steps[..at]);
    match &txn.steps[at] {
        Step::Put(..) => true,
        Step::Get(key, seen) => state[*key as usize] == *seen,
        Step::Find(filter, rows) => filter.apply(&state) == *rows,
        Step::Has(key) => state[*key as usize].is_some(),
        Step::List(keys) => (0..3).all(|key| state[key as usize].is_some() == keys.contains(&key)),
    }
}

/// Whether a step fits if each row that it returned comes from one of `returned`, and each other from one of `missed`. These
/// models do not make a transaction see its own writes.
fn by_rows(txn: &Txn, at: usize, returned: &[State], missed: &[State]) -> bool {
    let own = |key: i64| {
        txn.steps[..at].iter().rev().find_map(|step| match step {
            Step::Put(its, value) if *its == key => Some(*value),
            _ => None,
        })
    };
    let has = |key: i64, value| {
        own(key) == Some(value) || returned.iter().any(|state| state[key as usize] == value)
    };
    let exists =
        |key: i64| own(key).flatten().is_some() || returned.iter().any(|state| state[key as usize].is_some());
    let is_beyond_the_limit = |filter: Filter, rows: &[(i64, i64)], key| match filter {
        Filter::First => rows.iter().any(|row| row.0 < key),
        Filter::LastThrough(_) => rows.iter().any(|row| row.0 > key),
        _ => false,
    };
    match &txn.steps[at] {
        Step::Put(..) => true,
        Step::Has(key) => exists(*key),
        Step::List(keys) => (0..3).all(|key| match keys.contains(&key) {
            true => exists(key),
            false => own(key).is_some() || missed.iter().any(|state| state[key as usize].is_none()),
        }),
        Step::Get(key, seen) => has(*key, *seen),
        Step::Find(filter, rows) => (0..3).all(|key| match rows.iter().find(|row| row.0 == key) {
            Some(&(_, value)) => has(key, Some(value)),
            None if own(key).is_some() || is_beyond_the_limit(*filter, rows, key) => true,
            None => missed.iter().any(|state| {
                let mut alone = [None; 3];
                alone[key as usize] = state[key as usize];
                filter.apply(&alone).is_empty()
            }),
        }),
    }
}
