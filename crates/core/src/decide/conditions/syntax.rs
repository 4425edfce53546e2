//! Parses patterns. Each error names the field and says what to write instead.

use std::fmt::Display;

use super::content::{Content, Text, Value};
use super::decimal::Decimal;
use super::matching::{Anchor, Comparison, FieldPattern, FieldPatterns, Literal, Test, TextTest};
use super::{PATTERN_BYTES_MAX, PATTERN_LEVELS_MAX};
use crate::decide::json;

const OPERATORS: &str = "exists, prefix, suffix, equals-ignore-case, anything-but, numeric";

/// Why a pattern is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}{problem}", if path.is_empty() { String::new() } else { format!("{path}: ") })]
pub struct PatternError {
    /// The field of the pattern, such as `message.type`. Empty for the pattern itself.
    path: String,
    problem: String,
}

/// The names of the fields that lead to a part of the pattern.
type Path<'a> = &'a [String];

type Result<T> = std::result::Result<T, PatternError>;

fn error<T>(path: Path<'_>, problem: impl Display) -> Result<T> {
    Err(PatternError { path: path.join("."), problem: problem.to_string() })
}

/// Returns the pattern as compact JSON, and parsed.
pub(super) fn parse(text: &str) -> Result<(String, FieldPatterns)> {
    let text = match json::compact(text.as_bytes()) {
        Ok(document) => document.as_str().to_owned(),
        Err(problem) => return error(&[], format!("is not valid JSON: {problem}")),
    };
    if text.len() > PATTERN_BYTES_MAX {
        return error(&[], format!("has {} bytes; the maximum is {PATTERN_BYTES_MAX}", text.len()));
    }
    let fields = fields(&Content::new(&text), &[], 1)?;
    Ok((text, fields))
}

fn fields(content: &Content<'_>, path: Path<'_>, level: usize) -> Result<FieldPatterns> {
    let Value::Object(members) = content.value() else {
        return error(path, "must be an object, such as {\"message\":{\"type\":[\"text\"]}}");
    };
    if level > PATTERN_LEVELS_MAX {
        return error(path, format!("is more than {PATTERN_LEVELS_MAX} levels deep"));
    }
    if members.0.is_empty() {
        return error(path, "is empty; name at least one field");
    }
    let mut patterns = FieldPatterns::default();
    for (name, value) in &members.0 {
        let path = [path, &[shown(name)]].concat();
        if *name.0 == *b"$or" {
            let Value::Array(alternatives) = value.value() else { return error(&path, "must be a list of objects") };
            if alternatives.is_empty() {
                return error(&path, "is empty; list at least one object");
            }
            let alternatives = alternatives.iter().map(|alternative| fields(alternative, &path, level + 1));
            patterns.alternatives = alternatives.collect::<Result<_>>()?;
            continue;
        }
        let field = match value.value() {
            Value::Object(_) => FieldPattern::Object(fields(value, &path, level + 1)?),
            Value::Array(tests) if tests.is_empty() => return error(&path, "is empty; list at least one value"),
            Value::Array(tests) => {
                FieldPattern::AnyOf(tests.iter().map(|value| test(value, &path)).collect::<Result<_>>()?)
            }
            _ => return error(&path, "must be a list of values, such as [\"text\"], or an object"),
        };
        patterns.fields.push((name.0.as_ref().into(), field));
    }
    Ok(patterns)
}

/// An element of a list: a value, or an operator such as `{"prefix": "a"}`.
fn test(content: &Content<'_>, path: Path<'_>) -> Result<Test> {
    let Value::Object(members) = content.value() else { return literal(content, path).map(Test::Equals) };
    let [(name, operand)] = &members.0[..] else {
        return error(path, format!("has an object without exactly one operator; use one of {OPERATORS}"));
    };
    match &*shown(name) {
        "exists" => match operand.value() {
            Value::Constant("true") => Ok(Test::Exists(true)),
            Value::Constant("false") => Ok(Test::Exists(false)),
            _ => error(path, "exists must be true or false"),
        },
        "anything-but" => none_of(operand, path),
        "numeric" => numeric(operand, path),
        name => text_test(name, operand, path).map(Test::Text),
    }
}

fn literal(content: &Content<'_>, path: Path<'_>) -> Result<Literal> {
    match content.value() {
        Value::Text(text) => Ok(Literal::Text(text.0.as_ref().into())),
        Value::Number(number) => Ok(Literal::Number(Decimal::parse(number))),
        Value::Constant(constant) => Ok(Literal::Constant((*constant).into())),
        Value::Array(_) | Value::Object(_) => error(path, "has a list inside a list; write its values directly"),
    }
}

fn text_test(operator: &str, operand: &Content<'_>, path: Path<'_>) -> Result<TextTest> {
    let anchor = match operator {
        "prefix" => Anchor::Beginning,
        "suffix" => Anchor::End,
        "equals-ignore-case" => Anchor::Whole,
        _ => return error(path, format!("{operator:?} is not an operator; use one of {OPERATORS}")),
    };
    // `{"prefix": {"equals-ignore-case": "a"}}`
    let inner = match operand.value() {
        Value::Object(members) if !matches!(anchor, Anchor::Whole) => members.get(b"equals-ignore-case"),
        _ => None,
    };
    match inner.unwrap_or(operand).value() {
        Value::Text(text) => {
            let (text, ignores_case) = (shown(text), inner.is_some() || matches!(anchor, Anchor::Whole));
            Ok(TextTest { anchor, text: if ignores_case { text.to_lowercase() } else { text }, ignores_case })
        }
        _ => error(path, format!("{operator} must be a string")),
    }
}

/// The operand of `anything-but`: a value, a list of values, or an operator for text with one or several strings.
fn none_of(operand: &Content<'_>, path: Path<'_>) -> Result<Test> {
    let tests: Result<Vec<_>> = match operand.value() {
        Value::Array(values) => values.iter().map(|value| literal(value, path).map(Test::Equals)).collect(),
        Value::Object(members) => match &members.0[..] {
            [(name, texts)] => match texts.value() {
                Value::Array(texts) => {
                    texts.iter().map(|text| text_test(&shown(name), text, path).map(Test::Text)).collect()
                }
                _ => text_test(&shown(name), texts, path).map(|test| vec![Test::Text(test)]),
            },
            _ => error(path, "anything-but accepts one operator: prefix, suffix or equals-ignore-case"),
        },
        _ => literal(operand, path).map(|value| vec![Test::Equals(value)]),
    };
    match tests? {
        tests if tests.is_empty() => error(path, "anything-but is empty; list at least one value"),
        tests => Ok(Test::NoneOf(tests)),
    }
}

/// The operand of `numeric`: comparisons and numbers in turn, such as `[">", 0, "<=", 5]`.
fn numeric(operand: &Content<'_>, path: Path<'_>) -> Result<Test> {
    let invalid = || error(path, "numeric must be a list such as [\">\", 0, \"<=\", 5], with = < <= > or >=");
    let Value::Array(elements) = operand.value() else { return invalid() };
    let mut range = Vec::new();
    for pair in elements.chunks(2) {
        let [comparison, number] = pair else { return invalid() };
        let (Value::Text(comparison), Value::Number(number)) = (comparison.value(), number.value()) else {
            return invalid();
        };
        let comparison = match &*comparison.0 {
            b"=" => Comparison::Equal,
            b"<" => Comparison::Less,
            b"<=" => Comparison::LessOrEqual,
            b">" => Comparison::Greater,
            b">=" => Comparison::GreaterOrEqual,
            _ => return invalid(),
        };
        range.push((comparison, Decimal::parse(number)));
    }
    if range.is_empty() { invalid() } else { Ok(Test::Numeric(range)) }
}

fn shown(text: &Text<'_>) -> String {
    String::from_utf8_lossy(&text.0).into_owned()
}
