//! The parts of a secret that people use as the key.

use std::borrow::Cow;
use std::fmt;

use base64::Engine as _;

use crate::webhook::sign::{IGNORING_THE_END, LENIENT, PREFIX, Secret};

/// A part of a secret that can be the key of an HMAC.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KeyPart {
    /// The whole text, including `whsec_`. This is the key of `X-Webhook-Signature`.
    Whole,
    /// The text after `whsec_`.
    Encoded,
    /// The text after `whsec_`, decoded from base64. This is the key of `webhook-signature`.
    Decoded,
    /// The whole text, decoded as if it were base64.
    WholeDecoded,
}

impl KeyPart {
    pub(super) const ALL: [Self; 4] = [Self::Whole, Self::Encoded, Self::Decoded, Self::WholeDecoded];

    /// The key. `None` if the secret does not have this part.
    pub(super) fn of(self, secret: &Secret) -> Option<Cow<'_, [u8]>> {
        let text = secret.expose();
        let encoded = text.strip_prefix(PREFIX);
        match self {
            Self::Whole => Some(text.as_bytes().into()),
            Self::Encoded => Some(encoded?.as_bytes().into()),
            Self::Decoded => Some(LENIENT.decode(encoded?).ok()?.into()),
            Self::WholeDecoded => Some(IGNORING_THE_END.decode(text.replace('_', "/")).ok()?.into()),
        }
    }
}

impl fmt::Display for KeyPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Whole => "the whole secret as text, including `whsec_`",
            Self::Encoded => "the text after `whsec_`, not decoded",
            Self::Decoded => "the part of the secret after `whsec_`, decoded from base64",
            Self::WholeDecoded => "the whole secret, decoded from base64 together with `whsec_`",
        })
    }
}
