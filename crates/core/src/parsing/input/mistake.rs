//! Says what is wrong with a document: where, why, and what to write.
//!
//! The messages of serde repeat the value, which may be a password, and name types of Rust. They have fixed forms, which
//! are translated here. A value is never repeated.

use std::fmt;

use serde_path_to_error::Path;

/// The lowest similarity of a name that is suggested, from 0 to 1.
const SIMILARITY_MIN: f64 = 0.6;

/// What serde expects, and how a person says it.
const EXPECTED: [(&str, &str); 12] = [
    ("a string", "text"),
    ("a borrowed string", "text"),
    ("string or map", "text"),
    ("a boolean", "true or false"),
    ("a sequence", "a list"),
    ("a map", "an object with fields"),
    ("struct ", "an object with fields"),
    ("enum ", "text"),
    ("variant identifier", "text"),
    ("u16", "a whole number from 0 to 65535"),
    ("u32", "a whole number from 0 to 4294967295"),
    ("u64", "a whole number"),
];

/// What serde has found instead.
const FOUND: [(&str, &str); 8] = [
    ("string", "text"),
    ("integer", "a number"),
    ("floating point", "a number with a fraction"),
    ("boolean", "true or false"),
    ("sequence", "a list"),
    ("map", "an object"),
    ("null", "null"),
    ("unit", "empty"),
];

/// A mistake in a document.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mistake {
    /// The path of the field, such as `rate.events`. Empty for the whole document.
    pub field: String,
    /// The line and the column, from 1.
    pub place: Option<(usize, usize)>,
    /// What is wrong with the field, without a subject: `is missing`.
    pub sentence: String,
}

impl Mistake {
    /// Translates a message of serde about the value at a path. Any other message is ours, and stays.
    pub fn of_serde(path: &Path, message: &str) -> Self {
        let field = Some(path.to_string()).filter(|path| path != "." && path != "?").unwrap_or_default();
        let named = |start| Some(message.strip_prefix(start)?.rsplit_once('`')?.0);
        // Inside another field, that one is the field of the mistake.
        let about = |name: &str, sentence: &str| match field.as_str() {
            "" => (name.to_owned(), sentence.to_owned()),
            field if field.rsplit('.').next() == Some(name) => (field.to_owned(), sentence.to_owned()),
            field => (field.to_owned(), format!("{name} {sentence}")),
        };
        let (field, sentence) = if let Some(name) = named("missing field `") {
            about(name, "is missing")
        } else if let Some(name) = named("duplicate field `") {
            about(name, "is set twice; remove one")
        } else if let Some((name, known)) = unknown("field", message) {
            let advice = advice(name, &known);
            match about(name, "") {
                (field, name) if name.is_empty() => (field, format!("unknown field; {advice}")),
                (field, _) => (field, format!("unknown field {name}; {advice}")),
            }
        } else if let Some((_, known)) = unknown("variant", message) {
            (field, format!("must be one of {}", known.join(", ")))
        } else {
            (field, wrong_value(message).unwrap_or_else(|| message.to_owned()))
        };
        Self { field, place: None, sentence }
    }

    /// The mistake of a field whose `name`, the end of its path, is none of the known ones.
    pub fn of_unknown_field(field: &str, name: &str, known: &[&str]) -> Self {
        Self { field: field.to_owned(), place: None, sentence: format!("unknown field; {}", advice(name, known)) }
    }
}

/// What to write instead of an unknown name.
fn advice(name: &str, known: &[&str]) -> String {
    match nearest(name, known) {
        Some(nearest) => format!("did you mean {nearest}?"),
        None if known.is_empty() => "remove it".to_owned(),
        None => format!("the fields are {}", known.join(", ")),
    }
}

/// The unknown name and the known ones in a message about a `field` or a `variant`.
fn unknown<'a>(kind: &str, message: &'a str) -> Option<(&'a str, Vec<&'a str>)> {
    let rest = message.strip_prefix("unknown ")?.strip_prefix(kind)?.strip_prefix(" `")?;
    let (name, known) = rest.rsplit_once("`, expected ").or_else(|| rest.rsplit_once("`, there are no "))?;
    Some((name, known.split('`').skip(1).step_by(2).collect()))
}

/// The known name that was probably meant.
fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let name = name.to_ascii_lowercase();
    let similar = known.iter().map(|known| (strsim::normalized_damerau_levenshtein(known, &name), *known));
    similar.max_by(|(a, _), (b, _)| a.total_cmp(b)).filter(|(it, _)| *it >= SIMILARITY_MIN).map(|(_, known)| known)
}

fn wrong_value(message: &str) -> Option<String> {
    let (kind, rest) = message.strip_prefix("invalid ")?.split_once(' ')?;
    let (found, expected) = rest.rsplit_once(", expected ")?;
    let word = |words: &[(&str, &'static str)], text: &str| Some(words.iter().find(|(it, _)| text.starts_with(it))?.1);
    let expected = word(&EXPECTED, expected).unwrap_or(expected);
    Some(match word(&FOUND, found).filter(|_| kind == "type:") {
        Some(found) => format!("must be {expected}, but is {found}"),
        None => format!("must be {expected}"),
    })
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some((line, column)) = self.place {
            write!(f, "line {line} column {column}: ")?;
        }
        match self.field.as_str() {
            "" => write!(f, "the file {}", self.sentence),
            field => write!(f, "{field}: {}", self.sentence),
        }
    }
}

impl std::error::Error for Mistake {}
