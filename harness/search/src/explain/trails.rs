//! Follows each request of a client through the nodes: by connection, by thread, and by value where threads hand work on.
//!
//! A system call does not say what it is for, so this can err where one thread serves many requests at once.

use std::collections::{BTreeMap, VecDeque};

use squall_facts::activity::{Action, Activity, Socket, Verb};
use squall_history::{History, Op, Value};

use super::exchanges::gist;
use crate::run::times::origin;

/// The host of the clients.
pub(super) const CLIENTS: u8 = 255;
/// A thread that was idle for so many nanoseconds begins something new, and one that wakes up so soon was woken by another.
const IDLE: u64 = 5_000_000;
const HAND_OVER: u64 = 2_000_000;
/// A shorter word can be anything, and not only an operation's value.
pub(super) const MARK_MIN: usize = 4;
/// An operation without an end counts as open for so long.
const OPEN_MAX: u64 = 10_000_000_000;

/// What an action is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trail {
    Operation(u32),
    /// A probe, a timer or a start, by the index of its first action.
    Other(usize),
}

/// A run's actions, with times by the history's clock.
pub(super) struct Trails {
    pub activity: Activity,
    /// For each action.
    pub trails: Vec<Trail>,
    /// For an action that receives, the one that has sent its first byte.
    pub senders: BTreeMap<usize, usize>,
    /// See [`marks`].
    pub marks: BTreeMap<String, u32>,
}

#[derive(Default)]
struct Connection {
    /// What this end has sent and the other has not read: actions, and their remaining bytes.
    unread: VecDeque<(usize, u64)>,
    /// The last request, until it is answered.
    request: Option<usize>,
    latest: Option<usize>,
}

struct Follower<'a> {
    history: &'a History,
    actions: &'a [Action],
    trails: Vec<Trail>,
    connections: BTreeMap<Socket, Connection>,
    /// The last action of each task, and under `None` that of its process.
    latest: BTreeMap<(u32, Option<u64>), usize>,
    /// The connection on which a process has got the request of a trail.
    owed: BTreeMap<(u32, Trail), Socket>,
    marks: BTreeMap<String, u32>,
}

impl Trails {
    pub fn of(mut activity: Activity, history: &History) -> Trails {
        activity.actions.iter_mut().for_each(|it| it.at = it.at.saturating_sub(origin(history)));
        let (actions, marks, mut senders) = (&activity.actions, marks(history), BTreeMap::new());
        let requests = requests(actions, history);
        let (trails, connections, latest, owed) = Default::default();
        let mut follower = Follower { history, actions, trails, connections, latest, owed, marks };
        for (index, action) in actions.iter().enumerate() {
            let sender = follower.sender(action);
            senders.extend(sender.map(|sender| (index, sender)));
            let trail = match (action.host, action.verb) {
                (CLIENTS, Verb::Send) => requests.get(&index).copied().map(Trail::Operation),
                _ => follower.trail(action, sender),
            };
            follower.add(index, trail.unwrap_or(Trail::Other(index)));
        }
        let Follower { trails, marks, .. } = follower;
        // An event loop reads a reply outside the user's code, which awaits it where it has asked.
        let mut asked = BTreeMap::new();
        for (action, trail) in activity
            .actions
            .iter_mut()
            .zip(&trails)
            .filter(|(it, _)| it.socket.is_some_and(|it| !it.serves()))
        {
            if action.verb == Verb::Send {
                asked.insert((action.socket, trail), action.stack);
            } else if action.verb == Verb::Receive && activity.stacks[action.stack].is_empty() {
                action.stack = asked.get(&(action.socket, trail)).copied().unwrap_or(action.stack);
            }
        }
        Trails { trails, marks, senders, activity }
    }

    /// The indexes of a trail's actions.
    pub fn along(&self, trail: Trail) -> impl Iterator<Item = usize> {
        (0..self.trails.len()).filter(move |it| self.trails[*it] == trail)
    }
}

impl Follower<'_> {
    fn sender(&mut self, action: &Action) -> Option<usize> {
        let socket = action.socket.filter(|_| action.verb == Verb::Receive && action.amount > 0)?;
        let (unread, mut left) = (&mut self.connections.get_mut(&socket.other_end())?.unread, action.amount);
        // A fault on requests may have swallowed or replaced a message.
        let is_same = |(it, _): &(usize, u64)| {
            !self.actions[*it].text.is_empty() && action.text.starts_with(&self.actions[*it].text)
        };
        unread.drain(..unread.iter().position(is_same).unwrap_or(0));
        let first = unread.front()?.0;
        while let Some((_, bytes)) = unread.front_mut().filter(|_| left > 0) {
            (left, *bytes) = (left.saturating_sub(*bytes), bytes.saturating_sub(left));
            if *bytes == 0 {
                unread.pop_front();
            }
        }
        Some(first)
    }

    /// Whether the action's process has yet to answer the request of this trail.
    fn is_open(&self, trail: Trail, action: &Action) -> bool {
        match (trail, self.owed.get(&(action.process, trail))) {
            (_, Some(socket)) => self.connections[socket]
                .request
                .is_some_and(|it| self.trails[it] == trail && action.at < self.actions[it].at + OPEN_MAX),
            (Trail::Operation(index), None) => {
                action.host == CLIENTS && covers(&self.history.op(index as usize), action.at)
            }
            (Trail::Other(_), None) => false,
        }
    }

    fn trail(&self, action: &Action, sender: Option<usize>) -> Option<Trail> {
        let of = |index: Option<usize>| index.map(|it| self.trails[it]);
        let open = |index| of(index).filter(|it| self.is_open(*it, action));
        let within = |time, index: Option<usize>| {
            let end = |it: &Action| it.at + if it.verb == Verb::Stall { it.amount } else { 0 };
            index.filter(|it| action.at < end(&self.actions[*it]) + time)
        };
        let connection = action.socket.and_then(|it| self.connections.get(&it));
        let (request, latest) = connection.map_or((None, None), |it| (it.request, it.latest));
        let [own, neighbour] =
            [Some(action.task), None].map(|task| self.latest.get(&(action.process, task)).copied());
        let is_work = action.verb == Verb::Write
            || action.verb == Verb::Send && action.socket.is_some_and(|it| !it.serves());
        if let marked @ Some(_) = is_work.then(|| self.by_value(action, MARK_MIN)).flatten() {
            // A later request may ask for the same value.
            let asks = |trail: &Trail| {
                let request =
                    self.owed.get(&(action.process, *trail)).and_then(|it| self.connections[it].request);
                request.is_some_and(|it| self.by_value(&self.actions[it], MARK_MIN) == marked)
            };
            return open(own).filter(asks).or(marked);
        }
        match (action.verb, action.socket.is_some_and(Socket::serves)) {
            (Verb::Receive, true) if action.amount > 0 => of(sender),
            (Verb::Receive | Verb::TimeOut, false) => open(sender)
                .or(open(request))
                .or(of(sender.or(request).or(within(IDLE, latest))))
                .or(open(latest)),
            (Verb::Receive | Verb::TimeOut, true) => of(request),
            (Verb::Close, _) if action.amount > 0 => of(own),
            (Verb::Close, _) => of(request.or(within(IDLE, latest))),
            (Verb::Send, true) if action.socket.is_some_and(|it| it.hosts[1] == CLIENTS) => {
                of(request.or(latest))
            }
            (Verb::Send, true) if request.is_some() => of(within(HAND_OVER, own).or(request)),
            // An event loop sends once it is connected, and has done other things meanwhile.
            (Verb::Send, false)
                if latest.is_some_and(|it| self.actions[it].verb == Verb::Connect)
                    && open(latest).is_some() =>
            {
                of(latest)
            }
            (Verb::Stall | Verb::Wait, _) => open(own),
            (Verb::Exit | Verb::Crash | Verb::Exception, _) => {
                open(own).or(of(within(10 * IDLE, own))).or(of(within(HAND_OVER / 10, neighbour)))
            }
            _ => (open(own).or_else(|| self.by_value(action, 1)))
                .or(open(within(HAND_OVER, neighbour)))
                .or(of(within(HAND_OVER, neighbour)
                    .filter(|it| !action.file.is_empty() && self.actions[*it].file == action.file)))
                .or(of(within(IDLE, own))),
        }
    }

    /// The one operation whose mark the action's data has, of those with at least so many characters.
    fn by_value(&self, action: &Action, least: usize) -> Option<Trail> {
        let text = gist(&action.text);
        let is_meant = |word: &str, op: Op<'_>| {
            // A short number can be anything, except right after its operation.
            op.start <= action.at
                && (word.len() >= MARK_MIN
                    || action.verb != Verb::Log && action.at < op.end.saturating_add(OPEN_MAX / 10))
        };
        let mut found = words(&text).filter(|it| it.len() >= least).filter_map(|word| {
            self.marks.get(word).filter(|it| is_meant(word, self.history.op(**it as usize)))
        });
        let first = found.next()?;
        found.all(|it| it == first).then_some(Trail::Operation(*first))
    }

    fn add(&mut self, index: usize, trail: Trail) {
        let action = &self.actions[index];
        self.trails.push(trail);
        if action.verb == Verb::Wait {
            return;
        }
        self.latest.extend([Some(action.task), None].map(|task| ((action.process, task), index)));
        let Some(socket) = action.socket else { return };
        let connection = self.connections.entry(socket).or_default();
        connection.latest = Some(index);
        connection
            .unread
            .extend((action.verb == Verb::Send && action.amount > 0).then_some((index, action.amount)));
        match (action.verb, socket.serves()) {
            (Verb::Close, _) | (Verb::Send, true) => connection.request = None,
            _ if action.amount == 0 => {}
            (Verb::Receive, false) => connection.request = None,
            (_, serves) => {
                connection.request = Some(index);
                self.owed.extend(serves.then_some(((action.process, trail), socket)));
            }
        }
    }
}

/// The words of a text, and the long numbers with which they end, as in `order-10007`.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_ascii_alphanumeric() && !"_.-$*%".contains(c))
        .map(|it| it.trim_end_matches('.'))
        .flat_map(|word| {
            let number = word.trim_start_matches(|c: char| c.is_ascii_alphabetic() || "_-".contains(c));
            [word].into_iter().chain((MARK_MIN..word.len()).contains(&number.len()).then_some(number))
        })
}

pub(super) fn word(value: &Value) -> Option<String> {
    value
        .as_int()
        .map(|it| it.to_string())
        .or_else(|| value.as_str().map(str::to_owned))
        .filter(|it| !it.is_empty())
}

/// The keys and values that only one operation has, with its index.
pub(super) fn marks(history: &History) -> BTreeMap<String, u32> {
    let mut all: BTreeMap<String, Option<u32>> = BTreeMap::new();
    for op in history.ops() {
        for word in [op.key, op.input].into_iter().filter_map(word) {
            all.entry(word).or_insert(Some(op.index)).take_if(|it| *it != op.index);
        }
    }
    all.into_iter().filter_map(|(word, index)| Some((word, index?))).collect()
}

/// How far a time within an operation is from its nearer end.
fn distance(op: &Op<'_>, at: u64) -> u64 {
    (at - op.start).min((op.end - at).saturating_add(HAND_OVER))
}

fn covers(op: &Op<'_>, at: u64) -> bool {
    (op.start..=if op.end == u64::MAX { op.start + OPEN_MAX } else { op.end }).contains(&at)
}

/// The operation of each action with which a client sends. Among the open ones, it is one whose key and value the request has, and
/// then that of the client which best explains all requests of the connection.
fn requests(actions: &[Action], history: &History) -> BTreeMap<usize, u32> {
    let sends = || actions.iter().enumerate().filter(|(_, it)| it.host == CLIENTS && it.verb == Verb::Send);
    // If there is a client program, squall itself sends only probes.
    let has_program = sends().any(|(_, it)| it.process != 0);
    let (mut coming, mut open, mut choices) = (history.ops().peekable(), Vec::new(), Vec::new());
    let (mut votes, mut totals) = (BTreeMap::<_, (u64, i64)>::new(), BTreeMap::<_, u64>::new());
    for (index, action) in sends().filter(|(_, it)| (it.process != 0) == has_program) {
        open.extend(std::iter::from_fn(|| coming.next_if(|op| op.start <= action.at)));
        open.retain(|op| covers(op, action.at));
        *totals.entry(action.socket).or_default() += u64::from(open.is_empty());
        for op in &open {
            let (count, closeness) = votes.entry((action.socket, op.process)).or_default();
            (*count, *closeness) = (*count + 1, *closeness - distance(op, action.at) as i64);
        }
        choices.push((index, action, open.clone()));
    }
    let choose = |(index, action, open): (usize, &Action, Vec<Op<'_>>)| {
        let text = gist(&action.text);
        let named = |op: &Op<'_>| {
            [op.key, op.input]
                .into_iter()
                .filter_map(word)
                .filter(|own| words(&text).any(|it| it == own))
                .count()
        };
        let op = open.iter().max_by_key(|op| (named(op), votes[&(action.socket, op.process)]))?;
        let claim = |op: &Op<'_>| (named(op), votes[&(action.socket, op.process)].0);
        let is_clear =
            distance(op, action.at) < IDLE || open.iter().filter(|it| claim(it) == claim(op)).count() == 1;
        // A connection of probes also has requests while no operation is open.
        (is_clear && (has_program || totals[&action.socket] == 0)).then_some((index, op.index))
    };
    choices.into_iter().filter_map(choose).collect()
}
