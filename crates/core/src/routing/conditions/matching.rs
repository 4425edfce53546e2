//! What a pattern consists of, and how it matches.

use ipnet::IpNet;

use super::content::{Content, Members, Value};
use super::value_set::ValueSet;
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
    /// The field passes one of a list of tests.
    AnyOf(Box<ValueSet>),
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
    /// [Folded](super::content::fold_case) if the case is ignored.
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
            Self::AnyOf(values) => values.matches(value),
        }
    }
}
