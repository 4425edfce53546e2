//! Words the errors of serde-saphyr. Its own messages can repeat a value, which may be a password.

use recadero_core::parsing::input::mistake::Mistake;
use serde_path_to_error::Path;
use serde_saphyr::Error;
use serde_saphyr::granit_parser::{ErrorKind, ScanError};

pub const QUOTE: &str = "put the text in single quotes";

/// A mistake of the whole file, at a line and a column.
pub fn at(place: (usize, usize), sentence: &str) -> Mistake {
    Mistake { field: String::new(), place: Some(place), sentence: sentence.to_owned() }
}

pub fn of_syntax(error: &ScanError) -> Mistake {
    let place = (error.marker().line(), error.marker().col() + 1);
    at(place, &format!("is not valid YAML: {}", explain(error.kind())))
}

/// The mistake in the value at a path, without its place.
pub fn of_value(path: &Path, error: &Error) -> Mistake {
    let message = match error {
        Error::Message { msg, .. } => msg.clone(),
        Error::SerdeMissingField { field, .. } => format!("missing field `{field}`"),
        Error::SerdeInvalidType { unexpected, expected, .. } => {
            format!("invalid type: {unexpected}, expected {expected}")
        }
        Error::SerdeInvalidValue { expected, .. } => format!("must be {expected}"),
        Error::SerdeUnknownVariant { expected, .. } => format!("must be one of {}", expected.join(", ")),
        Error::InvalidScalar { ty: "boolean", .. } => "must be true or false".to_owned(),
        Error::InvalidScalar { ty, .. } => format!("invalid value: other, expected {ty}"),
        Error::NullIntoString { .. } => "must be text, but is empty".to_owned(),
        Error::Unexpected { expected: "sequence start", .. } => "must be a list".to_owned(),
        Error::Unexpected { expected: "mapping start", .. } => "must be an object with fields".to_owned(),
        Error::Unexpected { .. } => "must be a single value".to_owned(),
        Error::Budget { .. } | Error::AliasReplayLimitExceeded { .. } => {
            "is nested too deeply, or has aliases that stand for too much".to_owned()
        }
        Error::AliasError { .. } => "has an alias whose value does not fit there, or stands for too much".to_owned(),
        _ => "has a value that does not fit there".to_owned(),
    };
    Mistake::of_serde(path, &message)
}

/// The cause of an error and what to write. It has no character of the file.
fn explain(kind: &ErrorKind) -> String {
    use ErrorKind::*;
    match kind {
        TabNotAllowed | TabInBlockIndentation | TabAtBlockScalarStart | TabInIndentation | TabInPlainScalar => {
            "a line is indented with a tab; use spaces".to_owned()
        }
        UnknownAnchor | MissingAnchorOrAliasName => {
            format!("a value begins with * or &, and is no alias or anchor; {QUOTE}")
        }
        UnclosedQuotedScalar | DocumentIndicatorInQuotedScalar | InvalidQuotedScalarIndent => {
            "a quotation mark is not closed".to_owned()
        }
        InvalidTrailingSingleQuotedScalar | InvalidTrailingDoubleQuotedScalar => {
            format!("text follows a closing quotation mark; {QUOTE}, and write ' twice inside")
        }
        UnknownQuotedScalarEscape | InvalidQuotedScalarHexEscape | InvalidUnicodeEscape => {
            format!("a backslash in double quotes begins no valid escape; {QUOTE}")
        }
        UnclosedFlowCollection { .. }
        | MismatchedFlowCollectionEnd { .. }
        | MisplacedFlowCollectionEnd
        | UnexpectedEofFlowSequence
        | UnexpectedEofFlowMapping
        | UnexpectedEofImplicitFlowMapping => "a bracket has no partner".to_owned(),
        ExpectedFlowMappingSeparator | ExpectedFlowSequenceSeparator => {
            format!("a comma or a closing bracket is missing; if a value has one of , [ ] {{ }}, {QUOTE}")
        }
        MappingValueNotAllowed | InvalidColonPlacement | MappingKeyNotAllowed => {
            format!("a colon is not expected here; check the indentation, or {QUOTE}")
        }
        SimpleKeyExpected | InvalidSimpleKey => "a colon and a space are missing after the name of a field".to_owned(),
        RecursionLimitExceeded => "it is nested too deeply".to_owned(),
        BomInsideDocument => "it has an invisible character (U+FEFF); remove it".to_owned(),
        UnexpectedCharacter { .. } => {
            format!("a value cannot begin with this character, or it is not printable; {QUOTE}")
        }
        _ => {
            format!("check the indentation of this line and the one before; if a value has special characters, {QUOTE}")
        }
    }
}
