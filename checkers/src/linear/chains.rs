//! Strings whose texts are distinct, and none the beginning of another: chains, O(n log n).
//!
//! An answer then splits into texts in one way only. A *chain* is a `put`, or the empty string of the beginning, with the appends
//! that answers show behind it and with those answers. Its order is forced, and no other update can come in between. An answered
//! update that no answer shows is a chain of its own, since nothing can be read after it until the next `put`; an unanswered one is
//! left out. So chains are the clusters of [`super::zones`], and there is a legal order exactly if their order by zones is one.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use squall_history::{History, NEVER, Op, Outcome, Value};

/// What the chains say of one object. Operations are named by history index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Chains {
    /// An answer could split in several ways, or an operation is of another model.
    NotThisShape,
    /// A legal order.
    Linearizable(Vec<u32>),
    /// `all` have no legal order, and the others cannot help them. They are the `few` that contradict each other, and the updates
    /// whose texts these read.
    Broken { few: Vec<u32>, all: Vec<u32> },
}

/// The updates of one object, by their texts.
struct Texts<'a> {
    updates: Vec<Op<'a>>,
    by_text: FxHashMap<&'a [u8], usize>,
    lengths: BTreeSet<usize>,
}

#[derive(Default)]
struct Chain<'a> {
    /// The longest answer, and the `get` that gave it.
    text: &'a [u8],
    longest: Option<u32>,
    /// Each operation with the length of the string after it, and whether it only reads.
    members: Vec<(usize, bool, Span)>,
    /// Where the texts end in `text`, ascending.
    ends: Vec<usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    invoked: u32,
    completed: u32,
    index: u32,
}

/// Judges the operations with these indexes.
pub(super) fn judge(history: &History, indexes: impl Iterator<Item = u32> + Clone) -> Chains {
    let ops = indexes.map(|index| history.op(index as usize)).filter(|op| op.outcome != Outcome::Fail);
    let gets = ops.clone().filter(|op| op.f == "get" && op.outcome == Outcome::Ok);
    let texts = Texts::of(ops.filter(|op| op.f != "get").collect());
    let Some(texts) = texts.filter(|_| gets.clone().all(|get| bytes(get.output).is_some())) else {
        return Chains::NotThisShape;
    };
    match texts.chains(gets).and_then(in_order) {
        Ok(order) => Chains::Linearizable(order),
        Err(mut few) => {
            few.sort_unstable();
            few.dedup();
            Chains::Broken { all: texts.with_helpers(history, few.clone()), few }
        }
    }
}

/// Says which of the few operations of a broken history wrote what, and which answers lack that.
pub(super) fn contradiction(history: &History, few: &[u32]) -> String {
    let ops = || few.iter().map(|&index| history.op(index as usize));
    let tell = |op: Op<'_>| {
        let text = op.input.as_str().unwrap_or_default();
        let lacks = |get: &Op<'_>| {
            get.f == "get"
                && get.invoked > op.completed
                && !get.output.as_str().unwrap_or_default().contains(text)
        };
        match ops().find(lacks) {
            _ if op.f == "get" => format!("#{} `get`", op.index),
            Some(get) => {
                format!("#{} `{} {}`, whose text the later #{} lacks", op.index, op.f, op.input, get.index)
            }
            None => format!("#{} `{} {}`", op.index, op.f, op.input),
        }
    };
    format!(
        "No order of the texts explains these operations: {}.",
        Vec::from_iter(ops().map(tell)).join("; ")
    )
}

fn bytes(value: &Value) -> Option<&[u8]> {
    if value.is_nil() { Some(&[]) } else { value.as_str().map(str::as_bytes) }
}

fn span(op: &Op<'_>) -> Span {
    Span { invoked: op.invoked, completed: op.completed, index: op.index }
}

impl<'a> Texts<'a> {
    fn of(updates: Vec<Op<'a>>) -> Option<Self> {
        let text =
            |op: &Op<'a>| bytes(op.input).filter(|text| !text.is_empty() && matches!(op.f, "put" | "append"));
        let mut all: Vec<&[u8]> = updates.iter().map(text).collect::<Option<_>>()?;
        let by_text = all.iter().copied().zip(0..).collect();
        all.sort_unstable();
        let lengths = all.iter().map(|text| text.len()).collect();
        all.windows(2).all(|two| !two[1].starts_with(two[0])).then_some(Texts { updates, by_text, lengths })
    }

    /// The update with whose text `rest` begins, and the length of that text.
    fn first_in(&self, rest: &[u8]) -> Option<(usize, usize)> {
        self.lengths
            .range(..=rest.len())
            .find_map(|&length| Some((*self.by_text.get(&rest[..length])?, length)))
    }

    /// The chain of the empty string, and all others. The error has answers that no updates can have made.
    fn chains(&self, gets: impl Iterator<Item = Op<'a>>) -> Result<Vec<Chain<'a>>, Vec<u32>> {
        let mut chains = vec![Chain { ends: vec![0], ..Chain::default() }];
        let mut chain_of: Vec<Option<usize>> = vec![None; self.updates.len()];
        for get in gets {
            let answer = bytes(get.output).unwrap_or_default();
            let put = self.first_in(answer).filter(|&(update, _)| self.updates[update].f == "put");
            let number = put.map_or(0, |(put, _)| chain_of[put].unwrap_or(chains.len()));
            if number == chains.len() {
                chains.push(Chain::default());
            }
            let with = |chain: &Chain<'_>| Vec::from_iter(chain.longest.into_iter().chain([get.index]));
            let known = chains[number].text;
            let is_known =
                known.starts_with(answer) && chains[number].ends.binary_search(&answer.len()).is_ok();
            if !is_known && !answer.starts_with(known) {
                return Err(with(&chains[number]));
            }
            let mut end = known.len();
            while end < answer.len() {
                let next = self.first_in(&answer[end..]);
                let (update, length) = next
                    .filter(|&(update, _)| end == 0 || self.updates[update].f == "append")
                    .ok_or([get.index])?;
                if let Some(other) = chain_of[update].replace(number) {
                    return Err(with(&chains[other]));
                }
                end += length;
                let chain = &mut chains[number];
                (chain.text, chain.longest) = (answer, Some(get.index));
                chain.ends.push(end);
                chain.members.push((end, false, span(&self.updates[update])));
            }
            chains[number].members.push((answer.len(), true, span(&get)));
        }
        let unseen =
            self.updates.iter().zip(chain_of).filter(|(op, chain)| chain.is_none() && op.completed != NEVER);
        chains
            .extend(unseen.map(|(op, _)| Chain { members: vec![(0, false, span(op))], ..Chain::default() }));
        Ok(chains)
    }

    /// Adds every update whose text is anywhere in an answer of these operations, as a verifier expects.
    fn with_helpers(&self, history: &History, mut few: Vec<u32>) -> Vec<u32> {
        let gets = few.iter().map(|&index| history.op(index as usize)).filter(|op| op.f == "get");
        for answer in Vec::from_iter(gets.filter_map(|get| bytes(get.output))) {
            let found = (0..answer.len()).filter_map(|at| self.first_in(&answer[at..]));
            few.extend(found.map(|(update, _)| self.updates[update].index));
        }
        few.sort_unstable();
        few.dedup();
        few
    }
}

impl Chain<'_> {
    /// The member that completes first and the one that is invoked last: they bound its zone.
    fn extremes(&self) -> Option<(Span, Span)> {
        let spans = || self.members.iter().map(|&(.., span)| span);
        spans().min_by_key(|span| span.completed).zip(spans().max())
    }

    /// The operations that show where it stands.
    fn landmarks(&self) -> impl Iterator<Item = u32> {
        self.extremes().into_iter().flat_map(|(first, last)| [first.index, last.index]).chain(self.longest)
    }
}

/// The only order that can be legal. The error has two operations that it puts against real time, and what forces it to.
fn in_order(mut chains: Vec<Chain<'_>>) -> Result<Vec<u32>, Vec<u32>> {
    chains.iter_mut().for_each(|chain| chain.members.sort_unstable());
    chains[1..]
        .sort_by_cached_key(|chain| chain.extremes().map(|(first, last)| first.completed.min(last.invoked)));
    let mut order = Vec::new();
    let mut latest: Option<(Span, &Chain<'_>)> = None;
    for chain in &chains {
        for &(.., span) in &chain.members {
            match latest {
                Some((before, its)) if span.completed < before.invoked => {
                    return Err(its
                        .landmarks()
                        .chain(chain.landmarks())
                        .chain([before.index, span.index])
                        .collect());
                }
                Some((before, _)) if before > span => {}
                _ => latest = Some((span, chain)),
            }
            order.push(span.index);
        }
    }
    Ok(order)
}
