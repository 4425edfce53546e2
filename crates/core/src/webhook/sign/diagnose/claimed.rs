//! The signatures in a header, read leniently so that a wrong notation can be told from a wrong signature.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::webhook::sign::LENIENT;

/// The maximum number of signatures that are compared. Recadero sends at most eight.
const SIGNATURES_MAX: usize = 32;

/// The number of bytes of an HMAC-SHA256.
const MAC_BYTES: usize = 32;

/// What senders of other webhooks write before a signature.
const PREFIXES: [&str; 3] = ["v1,", "v1=", "sha256="];

/// A signature that a request claims to have.
pub struct Claimed {
    /// The signature as padded base64.
    pub base64: String,
    /// How it was written.
    pub encoding: Encoding,
}

/// The notation of a signature.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Encoding {
    Base64,
    Hexadecimal,
}

impl Claimed {
    /// The signatures in `webhook-signature`.
    pub fn in_standard_header(header: &str) -> Vec<Self> {
        header.split_ascii_whitespace().take(SIGNATURES_MAX).filter_map(|text| Self::parse(text, MAC_BYTES)).collect()
    }

    /// The signature in `X-Webhook-Signature`.
    pub fn in_body_header(header: &str) -> Vec<Self> {
        Self::parse(header.trim(), MAC_BYTES).into_iter().collect()
    }

    /// The signatures among some texts, if they have this size.
    pub fn among(texts: &[&str], mac_bytes: usize) -> Vec<Self> {
        texts.iter().take(SIGNATURES_MAX).filter_map(|text| Self::parse(text, mac_bytes)).collect()
    }

    fn parse(text: &str, mac_bytes: usize) -> Option<Self> {
        let text = PREFIXES.iter().find_map(|prefix| text.strip_prefix(prefix)).unwrap_or(text);
        let (mac, encoding) = match from_hexadecimal(text, mac_bytes) {
            Some(mac) => (mac, Encoding::Hexadecimal),
            None => (LENIENT.decode(text.replace('-', "+").replace('_', "/")).ok()?, Encoding::Base64),
        };
        (mac.len() == mac_bytes).then(|| Self { base64: STANDARD.encode(mac), encoding })
    }
}

fn from_hexadecimal(text: &str, mac_bytes: usize) -> Option<Vec<u8>> {
    if text.len() != 2 * mac_bytes || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).ok()).collect()
}
