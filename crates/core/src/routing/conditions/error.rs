//! Why a pattern is invalid. Each error names the field and says what to write instead.

use super::{PATTERN_BYTES_MAX, PATTERN_LEVELS_MAX};

/// The operators, as errors list them.
pub const OPERATORS: &str = "exists, prefix, suffix, equals-ignore-case, anything-but, numeric, wildcard, cidr";

/// Why a pattern is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}{problem}", if path.is_empty() { String::new() } else { format!("{path}: ") })]
pub struct PatternError {
    /// The field of the pattern, such as `message.type`. Empty for the pattern itself.
    pub path: String,
    pub problem: PatternProblem,
}

/// What is wrong with a pattern, or with one of its fields.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum PatternProblem {
    #[error("is not valid JSON: {0}")]
    NotJson(String),
    #[error("has {bytes} bytes; the maximum is {PATTERN_BYTES_MAX}")]
    TooLarge { bytes: usize },
    #[error("is more than {PATTERN_LEVELS_MAX} levels deep")]
    TooDeep,
    #[error(r#"must be an object, such as {{"contact":{{"status":["open"]}}}}"#)]
    NotAnObject,
    #[error("is empty; name at least one field")]
    NoFields,
    #[error("is named twice, because a dot means nesting; write its values in one list")]
    NamedTwice,
    #[error(r#"must be a list of values, such as ["text"], or an object"#)]
    NotAList,
    #[error("is empty; list at least one value")]
    NoValues,
    #[error("has a list inside a list; write its values directly")]
    NestedList,
    #[error("must be a list of objects")]
    AlternativesNotAList,
    #[error("is empty; list at least one object")]
    NoAlternatives,
    #[error("has an object without exactly one operator; use one of {OPERATORS}")]
    NotOneOperator,
    #[error("{0:?} is not an operator; use one of {OPERATORS}")]
    UnknownOperator(String),
    /// The operand of this operator is something else.
    #[error("{0} must be a string")]
    NotAString(String),
    #[error("exists must be true or false")]
    InvalidExists,
    #[error(r#"numeric must be a list such as [">", 0, "<=", 5], with = < <= > or >="#)]
    InvalidNumeric,
    #[error("numeric can never match, because no number is in its range; check its bounds")]
    EmptyRange,
    #[error(r#"cidr must be a network, such as "10.0.0.0/24" or "2001:db8::1/128""#)]
    InvalidCidr,
    #[error("wildcard has two stars in a row; one stands for any characters")]
    TwoStars,
    #[error("in wildcard, a backslash must be followed by a star or another backslash")]
    InvalidEscape,
    #[error("anything-but accepts one operator: prefix, suffix, equals-ignore-case or wildcard")]
    InvalidAnythingBut,
    #[error("anything-but is empty; list at least one value")]
    EmptyAnythingBut,
    #[error(r#"anything-but with an empty prefix or suffix can never match a string; remove """#)]
    EmptyAffix,
}
