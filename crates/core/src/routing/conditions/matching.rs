//! What a pattern consists of, and how it matches.

use std::net::IpAddr;

use ipnet::IpNet;
use unicase::UniCase;

use super::content::{Content, Members, Value};
use super::wildcard::Wildcard;
use crate::json::Decimal;

/// The pattern for an object. All fields must match, and one object of each `$or`.
#[derive(Default, Debug)]
pub(super) struct FieldPatterns {
    pub fields: Vec<(Box<[u8]>, FieldPattern)>,
    /// The objects of each `$or`. Names with dots can bring several to one object.
    pub alternatives: Vec<Vec<FieldPatterns>>,
}

#[derive(Debug)]
pub(super) enum FieldPattern {
    /// The field is an object that matches.
    Object(FieldPatterns),
    /// The field passes one of these tests.
    AnyOf(Vec<Test>),
}

/// A test of a value.
#[derive(Debug)]
pub(super) enum Test {
    Exists(bool),
    Equals(Literal),
    /// The text that a string contains at a place.
    Text(TextTest),
    Wildcard(Wildcard),
    /// A string with an IP address in a network.
    Cidr(IpNet),
    /// The value passes none of these tests.
    NoneOf(Vec<Test>),
    /// A number in a range.
    Numeric(Vec<(Comparison, Decimal)>),
}

#[derive(Debug)]
pub(super) enum Literal {
    Text(Box<[u8]>),
    Number(Decimal),
    /// `true`, `false` or `null`.
    Constant(Box<str>),
}

#[derive(Debug)]
pub(super) struct TextTest {
    pub anchor: Anchor,
    /// [Folded](fold_case) if the case is ignored.
    pub text: String,
    pub ignores_case: bool,
}

/// Which part of a string must be equal to the text.
#[derive(Clone, Copy, Debug)]
pub(super) enum Anchor {
    Whole,
    Beginning,
    End,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Comparison {
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

impl FieldPatterns {
    pub fn match_members(&self, members: &Members<'_>) -> bool {
        let matches = |(name, field): &(Box<[u8]>, FieldPattern)| field.matches(members.get(name));
        let has_alternative = |objects: &Vec<Self>| objects.iter().any(|object| object.match_members(members));
        self.fields.iter().all(matches) && self.alternatives.iter().all(has_alternative)
    }

    /// Matches an object, or one of the objects in an array. What is missing, or is something else, has no fields.
    fn matches(&self, value: Option<&Content<'_>>) -> bool {
        match value.map(Content::value) {
            Some(Value::Object(members)) => self.match_members(members),
            Some(Value::Array(elements)) if !elements.is_empty() => {
                elements.iter().any(|element| self.matches(Some(element)))
            }
            _ => self.match_members(&Members(Vec::new())),
        }
    }
}

impl FieldPattern {
    fn matches(&self, value: Option<&Content<'_>>) -> bool {
        match self {
            Self::Object(fields) => fields.matches(value),
            Self::AnyOf(tests) => tests.iter().any(|test| match test {
                // Only a value that a test can pass exists: no object and no empty list.
                Test::Exists(false) => !value.is_some_and(|value| Test::Exists(true).passes(value)),
                test => value.is_some_and(|value| test.passes(value)),
            }),
        }
    }
}

impl Test {
    /// Tests a value, or the elements of an array, of which one has to pass.
    fn passes(&self, value: &Content<'_>) -> bool {
        match value.value() {
            Value::Array(elements) => elements.iter().any(|element| self.passes(element)),
            Value::Object(_) => false,
            scalar => self.passes_scalar(scalar),
        }
    }

    fn passes_scalar(&self, value: &Value<'_>) -> bool {
        let text = || match value {
            Value::Text(text) => std::str::from_utf8(&text.0).ok(),
            _ => None,
        };
        match (self, value) {
            (Self::Exists(exists), _) => *exists,
            (Self::Equals(Literal::Text(wanted)), Value::Text(text)) => **wanted == *text.0,
            (Self::Equals(Literal::Number(wanted)), Value::Number(number)) => *wanted == Decimal::parse(number),
            (Self::Equals(Literal::Constant(wanted)), Value::Constant(constant)) => **wanted == **constant,
            (Self::Text(test), _) => text().is_some_and(|text| test.passes(text)),
            (Self::Wildcard(wildcard), _) => text().is_some_and(|text| wildcard.matches(text)),
            (Self::Cidr(network), _) => {
                text().and_then(|text| text.parse::<IpAddr>().ok()).is_some_and(|address| network.contains(&address))
            }
            (Self::NoneOf(tests), value) => !tests.iter().any(|test| test.passes_scalar(value)),
            (Self::Numeric(range), Value::Number(number)) => {
                let number = Decimal::parse(number);
                range.iter().all(|(comparison, bound)| comparison.holds(&number, bound))
            }
            _ => false,
        }
    }
}

/// Unicode's full case folding: `straße` and `STRASSE` have the same result.
pub(super) fn fold_case(text: &str) -> String {
    UniCase::new(text).to_folded_case()
}

impl TextTest {
    fn passes(&self, text: &str) -> bool {
        let folded;
        let text = if self.ignores_case {
            folded = fold_case(text);
            &folded
        } else {
            text
        };
        match self.anchor {
            Anchor::Whole => text == self.text,
            Anchor::Beginning => text.starts_with(&self.text),
            Anchor::End => text.ends_with(&self.text),
        }
    }
}

impl Comparison {
    fn holds(self, number: &Decimal, bound: &Decimal) -> bool {
        match self {
            Self::Equal => number == bound,
            Self::Less => number < bound,
            Self::LessOrEqual => number <= bound,
            Self::Greater => number > bound,
            Self::GreaterOrEqual => number >= bound,
        }
    }
}
