//! The values that pass a list of tests. They are sorted, so that a value is looked up instead of being tested many times.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use super::content::{Content, Value};
use super::matching::{Anchor, Comparison, Literal, Test, TextTest};
use super::paths::ValueKind;
use super::wildcard::Wildcard;
use crate::json::Decimal;

/// The values that pass at least one of some tests.
#[derive(Default, Debug)]
pub(super) struct ValueSet {
    /// `{"exists": true}`
    has_every_value: bool,
    /// `{"exists": false}`
    has_missing_field: bool,
    constants: BTreeSet<Box<str>>,
    texts: BTreeSet<Box<[u8]>>,
    affixes: Affixes,
    folded_texts: BTreeSet<String>,
    folded_affixes: Affixes,
    wildcards: Vec<Wildcard>,
    numbers: Ranges<Point>,
    addresses: Ranges<IpAddr>,
    /// For each `anything-but`, the values that do not pass it.
    complements: Vec<ValueSet>,
}

/// A number, or a bound of a range of numbers.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Point {
    Lowest,
    Near(Decimal, Side),
    Highest,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Side {
    JustBelow,
    Exactly,
    JustAbove,
}

/// Sorted ranges that do not overlap.
#[derive(Debug)]
struct Ranges<T>(Vec<RangeInclusive<T>>);

#[derive(Default, Debug)]
struct Affixes {
    prefixes: Prefixes,
    /// Their bytes are in reverse order.
    suffixes: Prefixes,
}

/// Sorted prefixes, none of which begins with another. So only the last one that is not above a text can begin it.
#[derive(Default, Debug)]
struct Prefixes(Vec<Vec<u8>>);

impl ValueSet {
    pub fn of(tests: Vec<Test>) -> Self {
        let mut set = Self::default();
        let mut numbers = Vec::new();
        let mut addresses = Vec::new();
        for test in tests {
            match test {
                Test::Exists(true) => set.has_every_value = true,
                Test::Exists(false) => set.has_missing_field = true,
                Test::Equals(Literal::Constant(constant)) => drop(set.constants.insert(constant)),
                Test::Equals(Literal::Text(text)) => drop(set.texts.insert(text)),
                Test::Equals(Literal::Number(number)) => numbers.push(range_of(vec![(Comparison::Equal, number)])),
                Test::Numeric(comparisons) => numbers.push(range_of(comparisons)),
                Test::Text(test) => set.add_text_test(test),
                Test::Wildcard(wildcard) => set.wildcards.push(wildcard),
                Test::Cidr(network) => addresses.push(network.network()..=network.broadcast()),
                Test::NoneOf(tests) => set.complements.push(Self::of(tests)),
            }
        }
        Self { numbers: Ranges::of(numbers), addresses: Ranges::of(addresses), ..set }
    }

    fn add_text_test(&mut self, TextTest { anchor, text, ignores_case }: TextTest) {
        let affixes = if ignores_case { &mut self.folded_affixes } else { &mut self.affixes };
        match anchor {
            // Only `equals-ignore-case` has this anchor.
            Anchor::Whole => drop(self.folded_texts.insert(text)),
            Anchor::Beginning => affixes.prefixes.insert(text.into_bytes()),
            Anchor::End => affixes.suffixes.insert(text.bytes().rev().collect()),
        }
    }

    /// Whether a field matches. Of an array, one element has to.
    pub fn matches(&self, field: Option<&Content<'_>>) -> bool {
        let Some(field) = field else { return self.has_missing_field };
        // Only a value that a test can pass exists: no object and no empty list.
        has_scalar(field, &|scalar| self.contains(scalar)) || self.has_missing_field && !has_scalar(field, &|_| true)
    }

    /// Whether a field whose values are of this kind can match. It may also be missing or null.
    pub fn can_match(&self, kind: ValueKind) -> bool {
        let matches_any_kind = self.has_every_value || !self.complements.is_empty();
        let matches_without_value = self.has_missing_field || self.constants.contains("null");
        let has_test_for_kind = match kind {
            ValueKind::Text => self.has_test_for_text(),
            ValueKind::Number => !self.numbers.0.is_empty(),
            ValueKind::Boolean => !self.constants.is_empty(),
        };
        matches_any_kind || matches_without_value || has_test_for_kind
    }

    fn has_test_for_text(&self) -> bool {
        let has_whole_texts = !self.texts.is_empty() || !self.folded_texts.is_empty();
        let has_affixes = !self.affixes.is_empty() || !self.folded_affixes.is_empty();
        has_whole_texts || has_affixes || !self.wildcards.is_empty() || !self.addresses.0.is_empty()
    }

    fn contains(&self, scalar: &Content<'_>) -> bool {
        let is_listed = match scalar.value() {
            Value::Constant(constant) => self.constants.contains(*constant),
            Value::Number(_) => {
                !self.numbers.0.is_empty() && scalar.number().is_some_and(|it| self.numbers.contain(it))
            }
            Value::Text(text) => self.texts.contains(&*text.0) || self.has_text_that_passes(scalar, &text.0),
            Value::Object(_) | Value::Array(_) => false,
        };
        self.has_every_value || is_listed || self.complements.iter().any(|set| !set.contains(scalar))
    }

    /// Applies the operators for text. Each form of the text is derived only if a test needs it.
    fn has_text_that_passes(&self, scalar: &Content<'_>, text: &[u8]) -> bool {
        if self.affixes.fit(text) || self.wildcards.iter().any(|wildcard| wildcard.matches(text)) {
            // Half of a surrogate pair passes no operator.
            return std::str::from_utf8(text).is_ok();
        }
        let ignores_case = !self.folded_texts.is_empty() || !self.folded_affixes.is_empty();
        let passes_folded =
            |folded: &str| self.folded_texts.contains(folded) || self.folded_affixes.fit(folded.as_bytes());
        if ignores_case && scalar.folded().is_some_and(passes_folded) {
            return true;
        }
        !self.addresses.0.is_empty() && scalar.address().is_some_and(|address| self.addresses.contain(address))
    }
}

/// Whether a value passes a test, or an element of it, at any depth.
fn has_scalar(value: &Content<'_>, passes: &impl Fn(&Content<'_>) -> bool) -> bool {
    match value.value() {
        Value::Array(elements) => elements.iter().any(|element| has_scalar(element, passes)),
        Value::Object(_) => false,
        Value::Text(_) | Value::Number(_) | Value::Constant(_) => passes(value),
    }
}

/// The numbers that fulfil all comparisons. The range may be empty.
pub(super) fn range_of(comparisons: Vec<(Comparison, Decimal)>) -> RangeInclusive<Point> {
    let mut start = Point::Lowest;
    let mut end = Point::Highest;
    for (comparison, bound) in comparisons {
        match comparison {
            Comparison::Greater => start = start.max(Point::Near(bound, Side::JustAbove)),
            Comparison::GreaterOrEqual => start = start.max(Point::Near(bound, Side::Exactly)),
            Comparison::Less => end = end.min(Point::Near(bound, Side::JustBelow)),
            Comparison::LessOrEqual => end = end.min(Point::Near(bound, Side::Exactly)),
            Comparison::Equal => {
                start = start.max(Point::Near(bound.clone(), Side::Exactly));
                end = end.min(Point::Near(bound, Side::Exactly));
            }
        }
    }
    start..=end
}

impl<T> Default for Ranges<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T: Ord + Clone> Ranges<T> {
    fn of(mut ranges: Vec<RangeInclusive<T>>) -> Self {
        ranges.retain(|range| !range.is_empty());
        ranges.sort_by(|one, other| one.start().cmp(other.start()));
        let mut merged: Vec<RangeInclusive<T>> = Vec::new();
        for range in ranges {
            match merged.last_mut() {
                Some(last) if range.start() <= last.end() => {
                    *last = last.start().clone()..=last.end().max(range.end()).clone();
                }
                _ => merged.push(range),
            }
        }
        Self(merged)
    }

    fn contain(&self, value: &T) -> bool {
        let not_above = &self.0[..self.0.partition_point(|range| range.start() <= value)];
        not_above.last().is_some_and(|range| value <= range.end())
    }
}

impl Affixes {
    fn is_empty(&self) -> bool {
        self.prefixes.0.is_empty() && self.suffixes.0.is_empty()
    }

    fn fit(&self, text: &[u8]) -> bool {
        self.prefixes.begin(text.iter()) || self.suffixes.begin(text.iter().rev())
    }
}

impl Prefixes {
    fn insert(&mut self, prefix: Vec<u8>) {
        if !self.begin(prefix.iter()) {
            self.0.retain(|other| !other.starts_with(&prefix));
            self.0.insert(self.0.partition_point(|other| *other < prefix), prefix);
        }
    }

    /// Whether one of them begins a text.
    fn begin<'a>(&self, text: impl Iterator<Item = &'a u8> + Clone) -> bool {
        let not_above = &self.0[..self.0.partition_point(|prefix| prefix.iter().le(text.clone()))];
        not_above.last().is_some_and(|prefix| prefix.iter().eq(text.take(prefix.len())))
    }
}
