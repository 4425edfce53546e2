//! The usual mistakes in the syntax of YAML.

use std::borrow::Cow;

use serde_saphyr::granit_parser::ErrorKind;

pub const QUOTE: &str = "put the text in single quotes";
pub const TOO_DEEP: &str = "more than 128 levels";
const _: () = assert!(recadero_core::json::NESTING_MAX == 128);

/// Web pages and word processors indent with it.
const NO_BREAK_SPACE: char = '\u{a0}';

/// The cause of an error and what to write. It has no character of the file.
pub fn explain(kind: &ErrorKind) -> String {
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
        RecursionLimitExceeded => format!("it has {TOO_DEEP}"),
        BomInsideDocument => "it has an invisible character (U+FEFF); remove it".to_owned(),
        UnexpectedCharacter { .. } => {
            format!("a value cannot begin with this character, or it is not printable; {QUOTE}")
        }
        _ => {
            format!("check the indentation of this line and the one before; if a value has special characters, {QUOTE}")
        }
    }
}

/// Replaces no-break spaces at the beginning of lines, and after the name of the field with which a line begins.
pub fn with_plain_indentation(text: &str) -> Cow<'_, str> {
    if !text.contains(NO_BREAK_SPACE) {
        return Cow::Borrowed(text);
    }
    let line = |line: &str| {
        let rest = line.trim_start_matches([' ', '-', NO_BREAK_SPACE]);
        let after_name = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "._-".contains(c));
        let rest = after_name.strip_prefix(':').map_or(rest, |value| value.trim_start_matches([' ', NO_BREAK_SPACE]));
        line[..line.len() - rest.len()].replace(NO_BREAK_SPACE, " ") + rest
    };
    text.split_inclusive('\n').map(line).collect()
}
