//! Predicates as histories write them: Elle's `true`, `["=", v]` and `["mod", m, r]`, comparisons, and ranges of keys.

use std::cmp::Ordering;
use std::ops::Range;

use squall_history::Value;

/// What a predicate is expected to look like, for errors.
pub(super) const NOTATION: &str = "true, [\"=\", v] (also !=, <, <=, >, >=), [\"mod\", m, r], [\"range\", from, to], \
                                   [\"prefix\", text] or [\"and\", …]";

/// A range of keys, and conditions on values. An absent row matches no predicate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Predicate {
    /// The lower bound, with whether it is itself too small.
    from: Option<(Value, bool)>,
    /// The upper bound, with whether it is itself in the range.
    to: Option<(Value, bool)>,
    /// The most rows that are returned, from the least key on, or in `reverse` from the greatest.
    pub limit: Option<usize>,
    pub reverse: bool,
    /// Whether the rows must come in the order of their keys.
    pub is_sorted: bool,
    conditions: Vec<Condition>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Condition {
    /// Whether a less, an equal and a greater value match.
    Compare([bool; 3], Value),
    Remainder {
        modulus: i64,
        remainder: i64,
    },
}

const COMPARISONS: [(&str, [bool; 3]); 7] = [
    ("=", [false, true, false]),
    ("!=", [true, false, true]),
    ("not=", [true, false, true]),
    ("<", [true, false, false]),
    ("<=", [true, true, false]),
    (">", [false, false, true]),
    (">=", [false, true, true]),
];

impl Predicate {
    pub(super) fn parse(written: &Value) -> Option<Predicate> {
        let mut predicate = Predicate::default();
        predicate.require(written).map(|()| predicate)
    }

    /// The keys from `from` up to `to`, where nil is no bound.
    pub(super) fn range(from: &Value, to: &Value, limit: &Value) -> Option<Predicate> {
        let mut predicate = Predicate::default();
        predicate.narrow(from, to, limit).map(|()| predicate)
    }

    /// A range with named parts.
    pub(super) fn of_parts(parts: &[(Value, Value)]) -> Option<Predicate> {
        let (mut range, nil) = (Predicate::default(), &Value::Nil);
        for (name, part) in parts.iter().filter(|(_, part)| !part.is_nil()) {
            match name.as_str()? {
                "from" => range.narrow(part, nil, nil)?,
                "to" => range.narrow(nil, part, nil)?,
                "limit" => range.narrow(nil, nil, part)?,
                "after" => range.from = range.from.max(Some((part.clone(), true))),
                "through" => range.to = range.to.into_iter().chain([(part.clone(), true)]).min(),
                "prefix" => range.require(&Value::list(["prefix".into(), part.clone()]))?,
                "reverse" => range.reverse = part.as_bool()?,
                // The answer shows whether it has values.
                "keys-only" => _ = part.as_bool()?,
                _ => return None,
            }
        }
        Some(range)
    }

    fn require(&mut self, written: &Value) -> Option<()> {
        if written.as_bool() == Some(true) || written.as_str() == Some("true") {
            return Some(());
        }
        let (name, arguments) = written.as_list()?.split_first()?;
        match (name.as_str()?, arguments) {
            ("and", all) => all.iter().try_for_each(|part| self.require(part))?,
            ("range", [from, to]) => self.narrow(from, to, &Value::Nil)?,
            ("range", [from, to, limit]) => self.narrow(from, to, limit)?,
            ("prefix", [text]) => {
                self.narrow(text, &Value::str(format!("{}{}", text.as_str()?, char::MAX)), &Value::Nil)?;
            }
            ("mod", [modulus, remainder]) => {
                let (modulus, remainder) = (modulus.as_int().filter(|&m| m > 0)?, remainder.as_int()?);
                self.conditions.push(Condition::Remainder { modulus, remainder });
            }
            (name, [value]) if !value.is_nil() => {
                let (_, matching) = COMPARISONS.iter().find(|(known, _)| *known == name)?;
                self.conditions.push(Condition::Compare(*matching, value.clone()));
            }
            _ => return None,
        }
        Some(())
    }

    fn narrow(&mut self, from: &Value, to: &Value, limit: &Value) -> Option<()> {
        let bound = |key: &Value| (!key.is_nil()).then(|| (key.clone(), false));
        self.from = self.from.take().max(bound(from));
        self.to = self.to.take().into_iter().chain(bound(to)).min();
        if !limit.is_nil() {
            let limit = usize::try_from(limit.as_int()?).ok().filter(|&limit| limit > 0)?;
            self.limit = Some(self.limit.map_or(limit, |other| other.min(limit)));
        }
        Some(())
    }

    pub(super) fn bounds(&self) -> impl Iterator<Item = &Value> {
        [&self.from, &self.to].into_iter().flatten().map(|(bound, _)| bound)
    }

    pub(super) fn only_lower_bound(&self) -> Option<&Value> {
        self.from.as_ref().filter(|_| self.to.is_none()).map(|(bound, _)| bound)
    }

    /// How the lower bound compares with the upper one. From `Equal` on, no key is in the range.
    pub(super) fn width(&self) -> Ordering {
        match (&self.from, &self.to) {
            // These stand for "no bound" in Go and in etcd.
            (_, Some((to, _))) if matches!(to.as_str(), Some("" | "\0")) => Ordering::Greater,
            (Some(from), Some(to)) => from.0.cmp(&to.0).then(from.1.cmp(&to.1).min(Ordering::Equal)),
            _ => Ordering::Less,
        }
    }

    pub(super) fn has_conditions(&self) -> bool {
        !self.conditions.is_empty()
    }

    fn is_below(&self, key: &Value) -> bool {
        self.from.as_ref().is_some_and(|(from, is_out)| key < from || *is_out && key == from)
    }

    fn is_above(&self, key: &Value) -> bool {
        self.to.as_ref().is_some_and(|(to, is_in)| key > to || !*is_in && key == to)
    }

    pub(super) fn covers(&self, key: &Value) -> bool {
        !self.is_below(key) && !self.is_above(key)
    }

    /// The places of those of these ascending keys that are in the range.
    pub(super) fn among(&self, keys: &[Value]) -> Range<u32> {
        let start = keys.partition_point(|key| self.is_below(key));
        start as u32..keys.partition_point(|key| !self.is_above(key)).max(start) as u32
    }

    /// Whether these rows are in the order that it promises.
    pub(super) fn is_order_of(&self, rows: &[(Value, &Value)]) -> bool {
        !self.is_sorted || rows.is_sorted_by(|(a, _), (b, _)| if self.reverse { a >= b } else { a <= b })
    }

    pub(super) fn accepts(&self, value: &Value) -> bool {
        let holds = |condition: &Condition| match condition {
            Condition::Compare(matching, other) => matching[(value.cmp(other) as i8 + 1) as usize],
            Condition::Remainder { modulus, remainder } => {
                value.as_int().is_some_and(|number| number.rem_euclid(*modulus) == *remainder)
            }
        };
        !value.is_nil() && self.conditions.iter().all(holds)
    }
}

impl std::fmt::Display for Predicate {
    /// The rows that it selects, such as "the rows with key >= 3 and value = 7".
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let bounds = [([">=", ">"], &self.from), (["<", "<="], &self.to)];
        let keys = bounds.into_iter().filter_map(|(signs, bound)| {
            let (key, is_beyond) = bound.as_ref()?;
            Some(match key.as_str().and_then(|text| text.strip_suffix(char::MAX)) {
                Some(prefix) => format!("key beginning with {}", Value::str(prefix)),
                None => format!("key {} {key}", signs[usize::from(*is_beyond)]),
            })
        });
        let says_something =
            |it: &&Condition| !matches!(it, Condition::Remainder { modulus: 1, remainder: 0 });
        let values = self.conditions.iter().filter(says_something).map(|condition| match condition {
            Condition::Compare(matching, value) => {
                let sign = COMPARISONS.iter().find(|(_, its)| its == matching).map_or("", |(sign, _)| sign);
                format!("value {sign} {value}")
            }
            Condition::Remainder { modulus, remainder } => format!("value mod {modulus} = {remainder}"),
        });
        let all = keys.chain(values).collect::<Vec<_>>().join(" and ");
        let first = if self.reverse { "last" } else { "first" };
        match (self.limit, all.is_empty()) {
            (None, true) => f.write_str("all rows"),
            (None, false) if self.reverse => write!(f, "the rows with {all}, in reverse"),
            (None, false) => write!(f, "the rows with {all}"),
            (Some(limit), true) => write!(f, "the {first} {limit} rows"),
            (Some(limit), false) => write!(f, "the {first} {limit} rows with {all}"),
        }
    }
}
