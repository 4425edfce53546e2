//! Explains why a signature does not verify.
//!
//! HMACs cannot be inverted, so the usual mistakes are tried one by one until one of them produces the signature. This
//! works in both directions: for a request whose body was changed on the way to the check, and for a signature that
//! someone has computed in another way than Recadero.
//!
//! The work is limited ([`HASHED_BYTES_MAX`]), because the body can be large and a workspace can have thousands of
//! secrets. The most likely mistakes are tried first.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderName};
use subtle::ConstantTimeEq as _;

use super::{Received, Secret};
use crate::credentials::custom_signature::{self, Content, CustomSignature, Key, Name, Placeholder};
use crate::ids::EndpointId;
use crate::json::{self, JsonWriter};
use crate::security::sha256::HmacKey;
use crate::webhook::header_names::{
    WEBHOOK_ID, WEBHOOK_SIGNATURE, WEBHOOK_TIMESTAMP, X_WEBHOOK_EVENT, X_WEBHOOK_SIGNATURE,
};

mod claimed;
mod key;
#[cfg(test)]
mod tests;
mod wording;

use claimed::{Claimed, Encoding};
pub use key::KeyPart;

/// The allowed difference between a delivery's timestamp and the receiver's clock, as Standard Webhooks recommends.
pub const TOLERANCE: Duration = Duration::from_secs(5 * 60);

/// The maximum number of bytes that are hashed for one signature, in addition to the regular verification. This takes
/// about a tenth of a second.
const HASHED_BYTES_MAX: usize = 32 << 20;

/// What HMAC hashes in addition to the content: the key and the inner hash, each padded to a block.
const HMAC_BYTES: usize = 256;

/// What is known about an endpoint and its request.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    /// The secrets that sign deliveries, newest first.
    pub signing: &'a [Secret],
    /// Earlier secrets of the endpoint, which no longer sign.
    pub expired: &'a [Secret],
    /// The secrets of other endpoints.
    pub others: &'a [(EndpointId, Secret)],
    /// The body that was sent with this `webhook-id`, if it is known.
    pub sent_body: Option<&'a [u8]>,
    /// When the request was received, since the Unix epoch.
    pub now: Duration,
    /// The maximum difference between `webhook-timestamp` and `now`.
    pub tolerance: Duration,
}

/// The result for each signature of a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Diagnosis {
    /// `webhook-signature`.
    pub standard: Verdict,
    /// `X-Webhook-Signature`.
    pub body: Verdict,
    /// The custom signature with its header, if there is one. If that has the name of one above, both results are this one.
    pub custom: Option<(Name, Verdict)>,
}

/// The secrets that made a signature, as positions in [`Context::signing`], or why the signature does not verify.
pub type Verdict = Result<Vec<usize>, Mistake>;

/// Why a signature does not verify.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mistake {
    /// The request does not have this header.
    MissingHeader(HeaderName),
    /// The timestamp is not a number.
    InvalidTimestamp,
    /// The signature is right, but the request was sent too long ago, or in the future.
    OutsideTolerance {
        /// How long before `now` the request was sent, in seconds. Negative if it was sent later.
        age_seconds: i64,
    },
    /// The signature is that of an earlier secret of the endpoint, which no longer signs.
    PreviousSecret,
    /// The signature is that of another endpoint of the workspace.
    OtherEndpoint(EndpointId),
    /// The wrong part of the secret was the key.
    WrongKey {
        /// The part that was used.
        used: KeyPart,
        /// The right one.
        expected: KeyPart,
    },
    /// `webhook-signature` signs only the body, without the id and the timestamp.
    OnlyBodySigned,
    /// The signature is in hexadecimal instead of base64.
    Hexadecimal,
    /// The signature is right, but not written as it should be: for example without `v1,` or the padding.
    WrongFormat,
    /// The header of the custom signature is not written as it should be.
    NotInFormat {
        /// The value that it should have, with placeholders.
        format: String,
        /// How the signature should be written.
        encoding: custom_signature::Encoding,
    },
    /// Whitespace at the start or the end of the body was added or removed.
    OuterWhitespace,
    /// The body was parsed and written again.
    Reserialized {
        /// The library that did it, if it is known.
        by: Option<JsonWriter>,
    },
    /// The body is not the one that was sent.
    BodyChanged {
        /// The first byte that differs.
        at: usize,
    },
    /// None of these.
    Unknown,
}

/// Verifies both signatures of a request that a receiver got. If one does not verify, finds the mistake that explains
/// it.
/// `signature` is the custom signature that the request may have too.
pub fn diagnose(
    signature: Option<&CustomSignature>,
    headers: &HeaderMap,
    body: &[u8],
    context: &Context<'_>,
) -> Diagnosis {
    let custom = signature.map(|signature| (signature.header().clone(), custom(signature, headers, body, context)));
    let replaced = |name| custom.as_ref().filter(|(header, _)| header.name == name).map(|(_, verdict)| verdict.clone());
    Diagnosis {
        standard: replaced(WEBHOOK_SIGNATURE).unwrap_or_else(|| standard(headers, body, context)),
        body: replaced(X_WEBHOOK_SIGNATURE).unwrap_or_else(|| body_only(headers, body, context)),
        custom,
    }
}

impl Diagnosis {
    /// Whether a receiver should accept the request. `X-Webhook-Signature` counts only if there is no
    /// `webhook-signature`, because it does not protect against replays. A custom signature decides alone, unless
    /// `webhook-signature` shows that the request is a replay.
    pub fn is_genuine(&self) -> bool {
        if let Some((_, verdict)) = &self.custom {
            return verdict.is_ok() && !matches!(self.standard, Err(Mistake::OutsideTolerance { .. }));
        }
        match &self.standard {
            Ok(_) => true,
            Err(Mistake::MissingHeader(name)) if *name == WEBHOOK_SIGNATURE => self.body.is_ok(),
            Err(_) => false,
        }
    }

    /// Whether a signature is still unexplained. More secrets or the body that was sent could explain it.
    pub fn is_unexplained(&self) -> bool {
        self.verdicts().any(|(_, verdict)| *verdict == Err(Mistake::Unknown))
    }

    /// The name of each header that was checked, with its result. The custom signature comes last.
    pub fn verdicts(&self) -> impl Iterator<Item = (&str, &Verdict)> {
        let custom = self.custom.as_ref().map(|(header, verdict)| (header.spelling.as_str(), verdict));
        let is_replaced = move |name: &str| custom.is_some_and(|(header, _)| header.eq_ignore_ascii_case(name));
        let own = [("webhook-signature", &self.standard), ("X-Webhook-Signature", &self.body)];
        own.into_iter().filter(move |(name, _)| !is_replaced(name)).chain(custom)
    }
}

fn standard(headers: &HeaderMap, body: &[u8], context: &Context<'_>) -> Verdict {
    let header = required(headers, WEBHOOK_SIGNATURE)?;
    let (id, timestamp) = (required(headers, WEBHOOK_ID)?, required(headers, WEBHOOK_TIMESTAMP)?);
    let sent = Duration::from_secs(timestamp.parse().map_err(|_| Mistake::InvalidTimestamp)?);
    let received = Received { id, timestamp, body };
    let signers_at = |now| {
        let verifies = |secret: &Secret| secret.verify_standard(received, header, now, context.tolerance).is_ok();
        positions(context.signing, verifies)
    };
    if let Some(signers) = signers_at(context.now) {
        return Ok(signers);
    }
    if signers_at(sent).is_some() {
        return Err(outside_tolerance(context, sent.as_secs()));
    }
    let prefix = format!("{id}.{timestamp}.");
    let is_text = context.signing.first().is_some_and(|secret| !Secret::is_standard(secret.expose()));
    let key = if is_text { KeyPart::Whole } else { KeyPart::Decoded };
    Err(Search::new(context, key, prefix, Claimed::in_standard_header(header)).mistake(body))
}

fn body_only(headers: &HeaderMap, body: &[u8], context: &Context<'_>) -> Verdict {
    let header = required(headers, X_WEBHOOK_SIGNATURE)?;
    match positions(context.signing, |secret| secret.verify_body(body, header)) {
        Some(signers) => Ok(signers),
        None => Err(Search::new(context, KeyPart::Whole, String::new(), Claimed::in_body_header(header)).mistake(body)),
    }
}

fn custom(signature: &CustomSignature, headers: &HeaderMap, body: &[u8], context: &Context<'_>) -> Verdict {
    let value = required(headers, signature.header.name.clone())?.trim();
    let not_in_format = || Mistake::NotInFormat { format: signature.format.clone(), encoding: signature.encoding };
    let header = |content, own| required(headers, signature.header_with(content).cloned().unwrap_or(own));
    let id = if signature.signed.has(Placeholder::Id) { header(Content::Id, WEBHOOK_ID)? } else { "" };
    let event_type = if signature.signed.has(Placeholder::Type) { header(Content::Type, X_WEBHOOK_EVENT)? } else { "" };
    let signature = &*signature.bound(Placeholder::Type, event_type);
    let timestamp = if !signature.signed.has(Placeholder::Time) {
        None
    } else if signature.parts.iter().any(|part| part.has(Placeholder::Time)) {
        Some(*signature.read(value, Placeholder::Time).first().ok_or_else(not_in_format)?)
    } else {
        Some(header(Content::Time, WEBHOOK_TIMESTAMP)?)
    };
    let sent = timestamp.map(str::parse::<u64>).transpose().map_err(|_| Mistake::InvalidTimestamp)?;
    let sent = sent.map(|units| units / signature.units_per_second);
    let received = Received { id, timestamp: timestamp.unwrap_or_default(), body };
    let written = signature.read(value, Placeholder::Signature);
    let verifies = |secret: &Secret| {
        let expected = signature.signature(secret, received);
        written.iter().any(|text| text.as_bytes().ct_eq(expected.as_bytes()).into())
    };
    if let Some(signers) = positions(context.signing, verifies) {
        let is_outside = |sent: &u64| context.now.as_secs().abs_diff(*sent) > context.tolerance.as_secs();
        return sent.filter(is_outside).map_or(Ok(signers), |sent| Err(outside_tolerance(context, sent)));
    }
    let key = match signature.key {
        Key::Text => KeyPart::Whole,
        Key::Decoded => KeyPart::Decoded,
    };
    let search = Search::new(context, key, String::new(), Claimed::among(&written, signature.mac_bytes()));
    Err(match (Search { custom: Some((signature, received)), ..search }).mistake(body) {
        Mistake::Hexadecimal if signature.encoding == custom_signature::Encoding::Base64 => Mistake::Hexadecimal,
        Mistake::Hexadecimal | Mistake::WrongFormat => not_in_format(),
        mistake => mistake,
    })
}

fn outside_tolerance(context: &Context<'_>, sent_seconds: u64) -> Mistake {
    let age_seconds = i128::from(context.now.as_secs()) - i128::from(sent_seconds);
    Mistake::OutsideTolerance { age_seconds: i64::try_from(age_seconds).unwrap_or(i64::MIN) }
}

fn required(headers: &HeaderMap, name: HeaderName) -> Result<&str, Mistake> {
    let value = headers.get(&name).and_then(|value| value.to_str().ok());
    value.filter(|value| !value.trim().is_empty()).ok_or(Mistake::MissingHeader(name))
}

/// The positions of the secrets that verify. `None` if there are none.
fn positions(secrets: &[Secret], verifies: impl Fn(&Secret) -> bool) -> Option<Vec<usize>> {
    let verifying = secrets.iter().enumerate().filter(|(_, secret)| verifies(secret));
    let positions: Vec<_> = verifying.map(|(position, _)| position).collect();
    (!positions.is_empty()).then_some(positions)
}

/// Tries the usual mistakes for one signature that does not verify.
struct Search<'a> {
    context: &'a Context<'a>,
    /// The right part of the secret.
    key: KeyPart,
    /// What is signed before the body.
    prefix: String,
    /// The custom signature with the id and the time of the request, if the search is about that.
    custom: Option<(&'a CustomSignature, Received<'a>)>,
    claimed: Vec<Claimed>,
    hashed_bytes: usize,
}

impl<'a> Search<'a> {
    fn new(context: &'a Context<'a>, key: KeyPart, prefix: String, claimed: Vec<Claimed>) -> Self {
        Self { context, key, prefix, custom: None, claimed, hashed_bytes: 0 }
    }

    fn mistake(mut self, body: &[u8]) -> Mistake {
        if self.claimed.is_empty() {
            return Mistake::WrongFormat;
        }
        self.wrong_secret_or_format(body)
            .or_else(|| self.wrong_key(body))
            .or_else(|| self.outer_whitespace(body))
            .or_else(|| self.other_body(body))
            .or_else(|| self.reserialized(body))
            .or_else(|| self.other_endpoint(body))
            .unwrap_or(Mistake::Unknown)
    }

    /// The body, the key and the content are right.
    fn wrong_secret_or_format(&mut self, body: &[u8]) -> Option<Mistake> {
        let encoding = self.signed_by(self.context.signing, self.key, body);
        if let Some(encoding) = encoding {
            return Some(if encoding == Encoding::Hexadecimal { Mistake::Hexadecimal } else { Mistake::WrongFormat });
        }
        self.signed_by(self.context.expired, self.key, body).map(|_| Mistake::PreviousSecret)
    }

    fn wrong_key(&mut self, body: &[u8]) -> Option<Mistake> {
        let expected = self.key;
        for secrets in [self.context.signing, self.context.expired] {
            for used in KeyPart::ALL.into_iter().filter(|used| *used != expected) {
                if self.signed_by(secrets, used, body).is_some() {
                    return Some(Mistake::WrongKey { used, expected });
                }
            }
        }
        if self.prefix.is_empty() {
            return None;
        }
        let prefix = std::mem::take(&mut self.prefix);
        let mut signs_body = |key| self.signed_by(self.context.signing, key, body).is_some();
        let only_body = KeyPart::ALL.into_iter().any(&mut signs_body);
        self.prefix = prefix;
        only_body.then_some(Mistake::OnlyBodySigned)
    }

    fn outer_whitespace(&mut self, body: &[u8]) -> Option<Mistake> {
        let trimmed = body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii();
        let variants = [trimmed.to_vec(), [trimmed, b"\n"].concat(), [trimmed, b"\r\n"].concat()];
        let mut variants = variants.iter().filter(|variant| variant.as_slice() != body);
        variants
            .any(|variant| self.signed_by(self.context.signing, self.key, variant).is_some())
            .then_some(Mistake::OuterWhitespace)
    }

    /// The signature is that of the body that was sent, and `body` is another one.
    fn other_body(&mut self, body: &[u8]) -> Option<Mistake> {
        let sent = self.context.sent_body.filter(|sent| *sent != body)?;
        self.signed_by(self.context.signing, self.key, sent)
            .or_else(|| self.signed_by(self.context.expired, self.key, sent))?;
        if json::is_same_json(sent, body) {
            return Some(Mistake::Reserialized { by: writer_of(body, sent) });
        }
        let common = sent.iter().zip(body).take_while(|(sent, received)| sent == received).count();
        Some(Mistake::BodyChanged { at: common })
    }

    /// Without the sent body, there are two cases. If `body` is a copy, its compact form can be the original. If `body`
    /// is the original, the signature can be that of a copy.
    fn reserialized(&mut self, body: &[u8]) -> Option<Mistake> {
        let document = json::compact(body).ok()?;
        let compact = document.as_str().as_bytes();
        if compact != body && self.signed_by(self.context.signing, self.key, compact).is_some() {
            return Some(Mistake::Reserialized { by: writer_of(body, compact) });
        }
        let by = JsonWriter::ALL.into_iter().find(|writer| {
            let copy = writer.rewrite(&document);
            copy.as_bytes() != compact && self.signed_by(self.context.signing, self.key, copy.as_bytes()).is_some()
        });
        by.map(|by| Mistake::Reserialized { by: Some(by) })
    }

    fn other_endpoint(&mut self, body: &[u8]) -> Option<Mistake> {
        let others = self.context.others.iter();
        let mut signers =
            others.filter(|(_, secret)| self.signed_by(std::slice::from_ref(secret), self.key, body).is_some());
        signers.next().map(|(endpoint, _)| Mistake::OtherEndpoint(endpoint.clone()))
    }

    /// How the signature of one of these secrets is written in the header. `None` if it is not there.
    fn signed_by(&mut self, secrets: &[Secret], key: KeyPart, body: &[u8]) -> Option<Encoding> {
        secrets.iter().find_map(|secret| {
            self.hashed_bytes += self.prefix.len() + body.len() + HMAC_BYTES;
            if self.hashed_bytes > HASHED_BYTES_MAX {
                return None;
            }
            let signature = match self.custom {
                None => STANDARD.encode(HmacKey::new(&key.of(secret)?).sign(&[self.prefix.as_ref(), body])),
                Some((custom, received)) => {
                    let key = if key == self.key { custom.key_of(secret) } else { key.of(secret)? };
                    STANDARD.encode(custom.mac(&key, Received { body, ..received }))
                }
            };
            let matches = |claimed: &&Claimed| signature.as_bytes().ct_eq(claimed.base64.as_bytes()).into();
            self.claimed.iter().find(matches).map(|claimed| claimed.encoding)
        })
    }
}

/// The library that turns `original` into `copy`.
fn writer_of(copy: &[u8], original: &[u8]) -> Option<JsonWriter> {
    let original = json::compact(original).ok()?;
    JsonWriter::ALL.into_iter().find(|writer| writer.wrote(copy, &original))
}
