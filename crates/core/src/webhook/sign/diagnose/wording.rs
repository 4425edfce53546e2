//! The names and sentences for mistakes. `recadero listen` and the API show the same ones.

use std::fmt;

use super::Mistake;
use crate::credentials::custom_signature::Encoding;

impl Mistake {
    /// All values of [`Mistake::code`].
    pub const CODES: [&str; 13] = [
        "missing_header",
        "invalid_timestamp",
        "outside_tolerance",
        "previous_secret",
        "other_endpoint",
        "wrong_key",
        "only_body_signed",
        "hexadecimal",
        "wrong_format",
        "outer_whitespace",
        "reserialized",
        "body_changed",
        "unknown",
    ];

    /// The stable name of the mistake.
    pub fn code(&self) -> &'static str {
        match self {
            Self::MissingHeader(_) => "missing_header",
            Self::InvalidTimestamp => "invalid_timestamp",
            Self::OutsideTolerance { .. } => "outside_tolerance",
            Self::PreviousSecret => "previous_secret",
            Self::OtherEndpoint(_) => "other_endpoint",
            Self::WrongKey { .. } => "wrong_key",
            Self::OnlyBodySigned => "only_body_signed",
            Self::Hexadecimal => "hexadecimal",
            Self::WrongFormat | Self::NotInFormat { .. } => "wrong_format",
            Self::OuterWhitespace => "outer_whitespace",
            Self::Reserialized { .. } => "reserialized",
            Self::BodyChanged { .. } => "body_changed",
            Self::Unknown => "unknown",
        }
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MissingHeader(name) => {
                write!(f, "the request has no `{name}` header; check whether a proxy removes it")
            }
            Self::InvalidTimestamp => f.write_str("the timestamp of the request is not a number of Unix seconds"),
            Self::OutsideTolerance { age_seconds } => {
                let relation = if *age_seconds < 0 { "after" } else { "before" };
                let seconds = age_seconds.unsigned_abs();
                write!(f, "the signature is correct, but the request was sent {seconds} s {relation} it was received; ")?;
                f.write_str("it may be a replay, or the receiver's clock is wrong")
            }
            Self::PreviousSecret => {
                f.write_str("the signature was made with an earlier secret, which is no longer valid; use the current one")
            }
            Self::OtherEndpoint(endpoint) => {
                write!(f, "the signature was made with the secret of the endpoint {endpoint}; each endpoint has its own")
            }
            Self::WrongKey { used, expected } => write!(f, "the key was {used}; it must be {expected}"),
            Self::OnlyBodySigned => {
                f.write_str("only the body was signed; sign the id, the timestamp and the body, joined with dots")
            }
            Self::Hexadecimal => f.write_str("the signature is in hexadecimal; it must be in base64"),
            Self::WrongFormat => f.write_str(
                "the signature is not written correctly: `webhook-signature` has `v1,` before each signature, and all \
                 signatures are in padded base64",
            ),
            Self::NotInFormat { format, encoding } => {
                let encoding = match encoding {
                    Encoding::Hex => "lower-case hexadecimal",
                    Encoding::Base64 => "padded base64",
                };
                write!(f, "the signature is not written correctly: the header is `{format}`, with the signature in {encoding}")
            }
            Self::OuterWhitespace => f.write_str(
                "whitespace was added or removed at the start or the end of the body, such as a final newline; verify the \
                 raw body",
            ),
            Self::Reserialized { by: Some(by) } => {
                write!(f, "the body was parsed and written again, as by `{by}`; verify the raw body")
            }
            Self::Reserialized { by: None } => f.write_str("the body was parsed and written again; verify the raw body"),
            Self::BodyChanged { at } => {
                write!(f, "the body differs from the one that was sent from byte {at} on; verify the raw body")
            }
            Self::Unknown => f.write_str(
                "no known secret made this signature; the body may have been changed, or the request is not from Recadero",
            ),
        }
    }
}
