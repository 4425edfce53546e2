//! Parses patterns.
//!
//! What a release has stored must always parse. A rule that is added later therefore reports a *flaw*, which only keeps
//! a pattern from being saved.

use super::content::{Content, Text, Value, fold_case};
use super::error::{PatternError, PatternProblem};
use super::matching::{Anchor, Comparison, FieldPattern, FieldPatterns, Literal, Test, TextTest};
use super::value_set::{ValueSet, range_of};
use super::wildcard::Wildcard;
use super::{PATTERN_BYTES_MAX, PATTERN_LEVELS_MAX};
use crate::json;
use crate::json::Decimal;

/// The names of the fields that lead to a part of the pattern.
type Path<'a> = &'a [String];

type Result<T> = std::result::Result<T, PatternError>;

fn error<T>(path: Path<'_>, problem: PatternProblem) -> Result<T> {
    Err(PatternError { path: path.join("."), problem })
}

/// A parsed pattern.
#[derive(Debug)]
pub(super) struct Parsed {
    /// Compact JSON.
    pub text: String,
    pub fields: FieldPatterns,
    pub findings: Findings,
}

/// What the parser notices besides the meaning of a pattern.
#[derive(Default, Debug)]
pub(super) struct Findings {
    /// The first reason not to save the pattern.
    pub flaw: Option<PatternError>,
}

pub(super) fn parse(text: &str) -> Result<Parsed> {
    let text = match json::compact(text.as_bytes()) {
        Ok(document) => document.as_str().to_owned(),
        Err(problem) => return error(&[], PatternProblem::NotJson(problem.to_string())),
    };
    if text.len() > PATTERN_BYTES_MAX {
        return error(&[], PatternProblem::TooLarge { bytes: text.len() });
    }
    let (mut fields, mut findings) = (FieldPatterns::default(), Findings::default());
    findings.add_fields(&mut fields, &Content::verbatim(&text), &[], 1)?;
    Ok(Parsed { text, fields, findings })
}

impl Findings {
    fn add_flaw(&mut self, path: Path<'_>, problem: PatternProblem) {
        self.flaw = self.flaw.take().or_else(|| error::<()>(path, problem).err());
    }

    /// Adds the members of an object to the patterns for the object at `path`.
    fn add_fields(
        &mut self,
        patterns: &mut FieldPatterns,
        content: &Content<'_>,
        path: Path<'_>,
        level: usize,
    ) -> Result<()> {
        let Value::Object(members) = content.value() else {
            return error(path, PatternProblem::NotAnObject);
        };
        if level > PATTERN_LEVELS_MAX {
            return error(path, PatternProblem::TooDeep);
        }
        if members.0.is_empty() {
            return error(path, PatternProblem::NoFields);
        }
        for (name, value) in &members.0 {
            let path = [path, &[shown(name)]].concat();
            if *name.0 == *b"$or" {
                patterns.alternatives.push(self.alternatives(value, &path, level + 1)?);
                continue;
            }
            // The limit bounds the recursion over what is built here.
            let mut parts: Vec<_> = name.0.splitn(PATTERN_LEVELS_MAX, |byte| *byte == b'.').collect();
            let last = parts.pop().unwrap_or_default();
            if last.contains(&b'.') {
                self.add_flaw(&path, PatternProblem::TooDeep);
            }
            let parent = parts.into_iter().fold(&mut *patterns, object_named);
            match value.value() {
                Value::Object(_) => self.add_fields(object_named(parent, last), value, &path, level + 1)?,
                Value::Array(tests) if tests.is_empty() => return error(&path, PatternProblem::NoValues),
                Value::Array(tests) => {
                    let tests = tests.iter().map(|value| self.test(value, &path)).collect::<Result<_>>()?;
                    let is_same =
                        |(name, field): &(Box<[u8]>, _)| **name == *last && matches!(field, FieldPattern::AnyOf(_));
                    if parent.fields.iter().any(is_same) {
                        self.add_flaw(&path, PatternProblem::NamedTwice);
                    }
                    parent.fields.push((last.into(), FieldPattern::AnyOf(Box::new(ValueSet::of(tests)))));
                }
                _ => return error(&path, PatternProblem::NotAList),
            }
        }
        Ok(())
    }

    /// The operand of `$or`.
    fn alternatives(&mut self, operand: &Content<'_>, path: Path<'_>, level: usize) -> Result<Vec<FieldPatterns>> {
        let Value::Array(objects) = operand.value() else { return error(path, PatternProblem::AlternativesNotAList) };
        if objects.is_empty() {
            return error(path, PatternProblem::NoAlternatives);
        }
        let alternative = |object| {
            let mut patterns = FieldPatterns::default();
            self.add_fields(&mut patterns, object, path, level).map(|()| patterns)
        };
        objects.iter().map(alternative).collect()
    }

    /// An element of a list: a value, or an operator such as `{"prefix": "a"}`.
    fn test(&mut self, content: &Content<'_>, path: Path<'_>) -> Result<Test> {
        let Value::Object(members) = content.value() else { return literal(content, path).map(Test::Equals) };
        let [(name, operand)] = &members.0[..] else {
            return error(path, PatternProblem::NotOneOperator);
        };
        match &*shown(name) {
            "exists" => match operand.value() {
                Value::Constant("true") => Ok(Test::Exists(true)),
                Value::Constant("false") => Ok(Test::Exists(false)),
                _ => error(path, PatternProblem::InvalidExists),
            },
            "anything-but" => self.none_of(operand, path),
            "numeric" => {
                let range = numeric(operand, path)?;
                if range_of(range.clone()).is_empty() {
                    self.add_flaw(path, PatternProblem::EmptyRange);
                }
                Ok(Test::Numeric(range))
            }
            "cidr" => match string_operand("cidr", operand, path)?.parse() {
                Ok(network) => Ok(Test::Cidr(network)),
                Err(_) => error(path, PatternProblem::InvalidCidr),
            },
            "exactly" => Ok(Test::Equals(Literal::Text(string_operand("exactly", operand, path)?.as_bytes().into()))),
            name => self.string_test(name, operand, path),
        }
    }

    /// An operator for strings, which `anything-but` accepts too.
    fn string_test(&mut self, operator: &str, operand: &Content<'_>, path: Path<'_>) -> Result<Test> {
        if operator != "wildcard" {
            return text_test(operator, operand, path).map(Test::Text);
        }
        let wildcard = Wildcard::parse(&string_operand("wildcard", operand, path)?);
        wildcard.map(Test::Wildcard).or_else(|problem| error(path, problem))
    }

    /// The operand of `anything-but`: a value, a list of values, or an operator for text with one or several strings.
    fn none_of(&mut self, operand: &Content<'_>, path: Path<'_>) -> Result<Test> {
        let tests: Vec<_> = match operand.value() {
            Value::Object(members) => {
                let [(name, texts)] = &members.0[..] else { return error(path, PatternProblem::InvalidAnythingBut) };
                let name = shown(name);
                if !matches!(&*name, "prefix" | "suffix" | "equals-ignore-case" | "wildcard") {
                    return error(path, PatternProblem::InvalidAnythingBut);
                }
                elements(texts).iter().map(|text| self.string_test(&name, text, path)).collect::<Result<_>>()?
            }
            _ => elements(operand).iter().map(|value| literal(value, path).map(Test::Equals)).collect::<Result<_>>()?,
        };
        if tests.is_empty() {
            return error(path, PatternProblem::EmptyAnythingBut);
        }
        let is_in_every_string = |test: &Test| matches!(test, Test::Text(TextTest { anchor: Anchor::Beginning | Anchor::End, text, .. }) if text.is_empty());
        if tests.iter().any(is_in_every_string) {
            self.add_flaw(path, PatternProblem::EmptyAffix);
        }
        Ok(Test::NoneOf(tests))
    }
}

/// The patterns for the object in a field. They are added if there are none.
fn object_named<'a>(patterns: &'a mut FieldPatterns, name: &[u8]) -> &'a mut FieldPatterns {
    let is_it = |(known, field): &(Box<[u8]>, _)| **known == *name && matches!(field, FieldPattern::Object(_));
    let index = patterns.fields.iter().position(is_it).unwrap_or_else(|| {
        patterns.fields.push((name.into(), FieldPattern::Object(FieldPatterns::default())));
        patterns.fields.len() - 1
    });
    match &mut patterns.fields[index].1 {
        FieldPattern::Object(object) => object,
        FieldPattern::AnyOf(_) => unreachable!("the field was found or added as an object"),
    }
}

/// The elements of a list, or another value alone.
fn elements<'c, 'a>(content: &'c Content<'a>) -> &'c [Content<'a>] {
    match content.value() {
        Value::Array(elements) => elements,
        _ => std::slice::from_ref(content),
    }
}

fn literal(content: &Content<'_>, path: Path<'_>) -> Result<Literal> {
    match content.value() {
        Value::Text(text) => Ok(Literal::Text(text.0.as_ref().into())),
        Value::Number(number) => Ok(Literal::Number(Decimal::parse(number))),
        Value::Constant(constant) => Ok(Literal::Constant((*constant).into())),
        Value::Array(_) | Value::Object(_) => error(path, PatternProblem::NestedList),
    }
}

/// The operand of an operator that takes a string.
fn string_operand(operator: &str, operand: &Content<'_>, path: Path<'_>) -> Result<String> {
    match operand.value() {
        Value::Text(text) => Ok(shown(text)),
        _ => error(path, PatternProblem::NotAString(operator.to_owned())),
    }
}

fn text_test(operator: &str, operand: &Content<'_>, path: Path<'_>) -> Result<TextTest> {
    let anchor = match operator {
        "prefix" => Anchor::Beginning,
        "suffix" => Anchor::End,
        "equals-ignore-case" => Anchor::Whole,
        _ => return error(path, PatternProblem::UnknownOperator(operator.to_owned())),
    };
    // `{"prefix": {"equals-ignore-case": "a"}}`
    let inner = match operand.value() {
        Value::Object(members) if !matches!(anchor, Anchor::Whole) => {
            members.0.iter().find(|(name, _)| *name.0 == *b"equals-ignore-case").map(|(_, text)| text)
        }
        _ => None,
    };
    match inner.unwrap_or(operand).value() {
        Value::Text(text) => {
            let (text, ignores_case) = (shown(text), inner.is_some() || matches!(anchor, Anchor::Whole));
            Ok(TextTest { anchor, text: if ignores_case { fold_case(&text) } else { text }, ignores_case })
        }
        _ => error(path, PatternProblem::NotAString(operator.to_owned())),
    }
}

/// The operand of `numeric`: comparisons and numbers in turn, such as `[">", 0, "<=", 5]`.
fn numeric(operand: &Content<'_>, path: Path<'_>) -> Result<Vec<(Comparison, Decimal)>> {
    let invalid = || error(path, PatternProblem::InvalidNumeric);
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
    if range.is_empty() { invalid() } else { Ok(range) }
}

fn shown(text: &Text<'_>) -> String {
    String::from_utf8_lossy(&text.0).into_owned()
}
