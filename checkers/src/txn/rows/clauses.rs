//! The choices of a search, and what it has learned from contradictions among them.
//!
//! This is conflict-driven clause learning with chronological backtracking (Nadel and Ryvchin, SAT 2018). A history's
//! choices are made in the order of time, and a contradiction concerns the last few. Jumping further back, as usual, would
//! repeat the search of the whole past each time.
//!
//! The caller states a clause whenever it is violated, so only learned clauses are watched.

/// A variable or its negation, in the lowest bit.
pub(super) type Literal = u32;

/// The literal that is always true.
pub(super) const ALWAYS: Literal = 0;
const DECIDED: u32 = u32::MAX;

pub(super) fn not(literal: Literal) -> Literal {
    literal ^ 1
}

fn variable(literal: Literal) -> usize {
    literal as usize / 2
}

struct Clause {
    literals: Vec<Literal>,
    /// For a stated clause, the transactions that it follows from. For a learned one, the clauses.
    grounds: Vec<u32>,
    is_learned: bool,
}

/// No choices satisfy the clauses. Holds the transactions that they follow from, ascending.
#[derive(Debug)]
pub(super) struct Refuted(pub Vec<u32>);

#[derive(Default)]
pub(super) struct Clauses {
    /// By literal.
    is_true: Vec<bool>,
    watches: Vec<Vec<u32>>,
    /// By variable: the number of the last decision that its value depends on, and the clause that implied it.
    level: Vec<u32>,
    reason: Vec<u32>,
    is_marked: Vec<bool>,
    clauses: Vec<Clause>,
    /// The true literals, and where each decision is among them.
    trail: Vec<Literal>,
    decisions: Vec<usize>,
    /// How much of the trail was propagated, and how much was given to the caller.
    propagated: usize,
    told: usize,
    pub held_bytes: u64,
}

impl Clauses {
    pub fn new() -> Self {
        let mut clauses = Clauses::default();
        clauses.fresh();
        clauses.is_true[ALWAYS as usize] = true;
        clauses
    }

    /// A new variable.
    pub fn fresh(&mut self) -> Literal {
        self.is_true.extend([false; 2]);
        self.watches.extend([Vec::new(), Vec::new()]);
        self.level.push(0);
        self.reason.push(DECIDED);
        self.is_marked.push(false);
        self.held_bytes += 160;
        self.is_true.len() as Literal - 2
    }

    pub fn holds(&self, literal: Literal) -> bool {
        self.is_true[literal as usize]
    }

    /// The next literal that has become true. After backtracking, some come again.
    pub fn news(&mut self) -> Option<Literal> {
        let literal = self.trail.get(self.told).copied()?;
        self.told += 1;
        Some(literal)
    }

    /// Satisfies a clause of which no literal is true, with the first one that is still open, or else by backtracking.
    pub fn require(&mut self, mut literals: Vec<Literal>, txns: Vec<u32>) -> Result<(), Refuted> {
        literals.retain(|&literal| literal != not(ALWAYS));
        let mut open = literals.iter().copied().filter(|&literal| !self.holds(not(literal)));
        let first = open.next();
        if let (Some(first), true) = (first, open.any(|other| Some(other) != first)) {
            return self.decide(first);
        }
        let clause = self.store(literals, txns, false);
        match first {
            Some(only) => self.imply(only, clause),
            None => self.learn(clause)?,
        }
        self.settle()
    }

    pub fn decide(&mut self, literal: Literal) -> Result<(), Refuted> {
        self.decisions.push(self.trail.len());
        self.assign(literal, self.decisions.len() as u32, DECIDED);
        self.settle()
    }

    fn store(&mut self, literals: Vec<Literal>, grounds: Vec<u32>, is_learned: bool) -> u32 {
        self.held_bytes += 96 + 4 * (literals.len() + grounds.len()) as u64;
        self.clauses.push(Clause { literals, grounds, is_learned });
        self.clauses.len() as u32 - 1
    }

    fn assign(&mut self, literal: Literal, level: u32, reason: u32) {
        self.is_true[literal as usize] = true;
        (self.level[variable(literal)], self.reason[variable(literal)]) = (level, reason);
        self.trail.push(literal);
    }

    fn imply(&mut self, literal: Literal, clause: u32) {
        let others = self.clauses[clause as usize].literals.iter().filter(|&&other| other != literal);
        let level = others.map(|&other| self.level[variable(other)]).max().unwrap_or(0);
        self.assign(literal, level, clause);
    }

    fn settle(&mut self) -> Result<(), Refuted> {
        while let Some(conflict) = self.propagate() {
            self.learn(conflict)?;
        }
        Ok(())
    }

    /// Returns a clause whose literals are all false, if it meets one.
    fn propagate(&mut self) -> Option<u32> {
        while let Some(&literal) = self.trail.get(self.propagated) {
            let falsified = not(literal);
            let mut at = 0;
            while let Some(&clause) = self.watches[falsified as usize].get(at) {
                let literals = &mut self.clauses[clause as usize].literals;
                if literals[0] == falsified {
                    literals.swap(0, 1);
                }
                let other = literals[0];
                if !self.is_true[other as usize] {
                    if let Some(open) =
                        (2..literals.len()).find(|&i| !self.is_true[not(literals[i]) as usize])
                    {
                        literals.swap(1, open);
                        self.watches[literals[1] as usize].push(clause);
                        self.watches[falsified as usize].swap_remove(at);
                        continue;
                    }
                    if self.holds(not(other)) {
                        return Some(clause);
                    }
                    self.imply(other, clause);
                }
                at += 1;
            }
            self.propagated += 1;
        }
        None
    }

    /// Resolves a false clause up to one literal of its last decision, undoes that decision, and negates the literal.
    fn learn(&mut self, conflict: u32) -> Result<(), Refuted> {
        let levels = self.clauses[conflict as usize].literals.iter().map(|&it| self.level[variable(it)]);
        let level = levels.max().filter(|&level| level > 0).ok_or_else(|| self.refuted(conflict))?;
        let (mut learned, mut grounds, mut marked) = (vec![ALWAYS], Vec::new(), Vec::new());
        let (mut clause, mut open, mut at) = (conflict, 0, self.trail.len());
        loop {
            grounds.push(clause);
            for &literal in &self.clauses[clause as usize].literals {
                let its = variable(literal);
                if std::mem::replace(&mut self.is_marked[its], true) {
                    continue;
                }
                marked.push(its);
                match self.level[its] {
                    0 => grounds.push(self.reason[its]),
                    last if last == level => open += 1,
                    _ => learned.push(literal),
                }
            }
            let is_open = |&it: &Literal| self.is_marked[variable(it)] && self.level[variable(it)] == level;
            at = self.trail[..at].iter().rposition(is_open).expect("an open literal is on the trail");
            open -= 1;
            if open == 0 {
                break;
            }
            clause = self.reason[variable(self.trail[at])];
        }
        marked.into_iter().for_each(|its| self.is_marked[its] = false);
        let negated = not(self.trail[at]);
        learned[0] = negated;
        let latest = (1..learned.len()).max_by_key(|&i| self.level[variable(learned[i])]);
        if let Some(latest) = latest {
            learned.swap(1, latest);
            [0, 1]
                .into_iter()
                .for_each(|i| self.watches[learned[i] as usize].push(self.clauses.len() as u32));
        }
        self.undo(level);
        let clause = self.store(learned, grounds, true);
        self.imply(negated, clause);
        Ok(())
    }

    /// Takes back this decision and the later ones, and keeps what does not depend on them.
    fn undo(&mut self, level: u32) {
        let start = self.decisions[level as usize - 1];
        self.decisions.truncate(level as usize - 1);
        for literal in self.trail.split_off(start) {
            match self.level[variable(literal)] < level {
                true => self.trail.push(literal),
                false => self.is_true[literal as usize] = false,
            }
        }
        (self.propagated, self.told) = (self.propagated.min(start), self.told.min(start));
    }

    /// The grounds of a clause that is false without any decision.
    fn refuted(&self, conflict: u32) -> Refuted {
        // A literal that holds without any decision keeps its reason. Those of other clauses were resolved away.
        let mut is_visited = vec![false; self.clauses.len()];
        let (mut todo, mut txns) = (vec![conflict], Vec::new());
        while let Some(number) = todo.pop() {
            if std::mem::replace(&mut is_visited[number as usize], true) {
                continue;
            }
            let clause = &self.clauses[number as usize];
            if clause.is_learned { &mut todo } else { &mut txns }.extend(&clause.grounds);
            let is_fact = |&&it: &&Literal| self.holds(not(it)) && self.level[variable(it)] == 0;
            todo.extend(clause.literals.iter().filter(is_fact).map(|&it| self.reason[variable(it)]));
        }
        txns.sort_unstable();
        txns.dedup();
        Refuted(txns)
    }
}
