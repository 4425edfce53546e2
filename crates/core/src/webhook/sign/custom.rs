//! Computes the [signature of another sender](crate::credentials::custom_signature), and adds its headers to a request.
//!
//! The key is prepared for each request. That costs two blocks of the hash, and keeps the cache of endpoints as it is for
//! installations without such a signature.

use std::borrow::Cow;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderName, HeaderValue};
use ring::hmac;

use super::{IGNORING_THE_END, PREFIX, Received, Secret};
use crate::credentials::custom_signature::{Content, CustomSignature, Encoding, Hash, Key, Placeholder};
use crate::ids::WorkspaceId;
use crate::process::clock::millis;
use crate::security::sha256;
use crate::webhook::header_names::WEBHOOK_ID;
use crate::webhook::headers::HeaderInput;

impl CustomSignature {
    /// Adds the headers to those that were built from `input`. They replace Recadero's, but not the endpoint's own.
    /// A signature of `{url}` is left out, unless it comes from [`CustomSignature::for_url`].
    pub fn add_headers(&self, headers: &mut HeaderMap, workspace: &WorkspaceId, input: &HeaderInput<'_>) {
        let (id, time) = (self.id(input), (millis(input.at) / (1000 / self.units_per_second)).to_string());
        let mut set = |name: &HeaderName, value: Option<&[u8]>| {
            if input.custom_headers.iter().any(|(own, _)| own == name) {
                return;
            }
            match value.map(|value| HeaderValue::from_bytes(value).expect("ids, types and the format are checked")) {
                Some(value) => headers.insert(name, value),
                None => headers.remove(name),
            };
        };
        // Where there is room for one signature, the oldest secret makes it: receivers have the new one only later.
        let secrets = match self.signs_with_each_secret() {
            _ if self.signed.has(Placeholder::Url) => &[],
            true => input.secrets,
            false => input.body_secret.map(std::slice::from_ref).unwrap_or_default(),
        };
        let received = Received { id: &id, timestamp: &time, body: input.body };
        let bound = self.bound(Placeholder::Type, input.event_type.as_str());
        set(&self.header.name, (!secrets.is_empty()).then(|| bound.value(secrets, received)).as_deref());
        for (other, content) in &self.others {
            let value = match content {
                Content::Id => &*id,
                Content::Time => &time,
                Content::Type => input.event_type.as_str(),
                Content::Workspace => workspace.as_str(),
                Content::Constant(text) => text,
            };
            set(&other.name, Some(value.as_bytes()));
        }
    }

    /// An id that is signed is that of `webhook-id`, because a dot in it would make the signed text ambiguous. Otherwise it
    /// is the publisher's, which receivers know from the previous sender.
    fn id<'a>(&self, input: &HeaderInput<'a>) -> Cow<'a, str> {
        match self.signed.has(Placeholder::Id) || self.replaces(&WEBHOOK_ID) {
            true => input.event.webhook_id(),
            false => input.event.as_str().into(),
        }
    }

    /// The value of the header, with a signature of each secret.
    fn value(&self, secrets: &[Secret], received: Received<'_>) -> Vec<u8> {
        let mut signatures: Vec<_> = secrets.iter().map(|secret| self.signature(secret, received)).collect();
        if let Some(separator) = self.list_separator {
            signatures = vec![signatures.join(separator)];
        }
        let mut parts: Vec<Vec<u8>> = Vec::new();
        for part in &self.parts {
            let count = if part.has(Placeholder::Signature) { signatures.len() } else { 1 };
            for signature in &signatures[..count] {
                let value = |it| if it == Placeholder::Time { received.timestamp } else { signature }.as_bytes();
                parts.push(part.fill(value).collect::<Vec<_>>().concat());
            }
        }
        parts.join(self.separator.unwrap_or_default().as_bytes())
    }

    /// What stands for a placeholder in each part of a received value.
    pub(super) fn read<'a>(&self, value: &'a str, wanted: Placeholder) -> Vec<&'a str> {
        let parts: Vec<_> = self.separator.map_or_else(|| vec![value], |separator| value.split(separator).collect());
        let found = parts.into_iter().filter_map(|text| self.parts.iter().find_map(|part| part.read(text, wanted)));
        match self.list_separator {
            Some(separator) => found.flat_map(|list| list.split(separator)).collect(),
            None => found.collect(),
        }
    }

    /// One signature, as it is written.
    pub(super) fn signature(&self, secret: &Secret, received: Received<'_>) -> String {
        let mac = self.mac(&self.key_of(secret), received);
        match self.encoding {
            Encoding::Hex => sha256::hex_of(mac.as_ref()),
            Encoding::Base64 => STANDARD.encode(mac),
        }
    }

    pub(super) fn key_of<'a>(&self, secret: &'a Secret) -> Cow<'a, [u8]> {
        let text = secret.expose();
        let decoded = match self.key {
            Key::Text => None,
            Key::Decoded => IGNORING_THE_END.decode(text.strip_prefix(PREFIX).unwrap_or(text)).ok(),
        };
        decoded.filter(|key| !key.is_empty()).map_or(text.as_bytes().into(), Cow::Owned)
    }

    pub(super) fn mac(&self, key: &[u8], received: Received<'_>) -> hmac::Tag {
        let mut context = hmac::Context::with_key(&hmac::Key::new(self.algorithm(), key));
        let value = |placeholder| match placeholder {
            Placeholder::Id => received.id.as_bytes(),
            Placeholder::Time => received.timestamp.as_bytes(),
            Placeholder::Body => received.body,
            Placeholder::Signature | Placeholder::Url | Placeholder::Type => &[],
        };
        self.signed.fill(value).for_each(|piece| context.update(piece));
        context.sign()
    }

    pub(super) fn mac_bytes(&self) -> usize {
        self.algorithm().digest_algorithm().output_len()
    }

    fn algorithm(&self) -> hmac::Algorithm {
        match self.hash {
            Hash::Sha1 => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
            Hash::Sha256 => hmac::HMAC_SHA256,
            Hash::Sha384 => hmac::HMAC_SHA384,
            Hash::Sha512 => hmac::HMAC_SHA512,
        }
    }
}

#[cfg(test)]
mod tests;
