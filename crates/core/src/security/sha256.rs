//! SHA-256 and HMAC-SHA256 of data that consists of several slices.
//!
//! They come from ring, which TLS needs anyway. Rejected: the crates sha2 and hmac. They add eight crates to the demo's
//! build, and have no vector code for processors without SHA instructions.

use ring::{digest, hmac};
use subtle::ConstantTimeEq as _;

/// A hash or a MAC.
pub type Digest = [u8; 32];

/// The hash of the concatenated slices.
pub fn digest(slices: &[&[u8]]) -> Digest {
    let mut context = digest::Context::new(&digest::SHA256);
    slices.iter().for_each(|slice| context.update(slice));
    to_array(context.finish().as_ref())
}

/// The hash of data that arrives in parts.
pub struct Hasher(digest::Context);

impl Default for Hasher {
    fn default() -> Self {
        Self(digest::Context::new(&digest::SHA256))
    }
}

impl Hasher {
    /// Adds the next part.
    pub fn update(&mut self, part: &[u8]) {
        self.0.update(part);
    }

    /// The hash of all parts.
    pub fn finish(self) -> Digest {
        to_array(self.0.finish().as_ref())
    }
}

/// Joins texts, each with its length in front. Different lists therefore never give the same bytes.
pub fn with_lengths(texts: &[&str]) -> Vec<u8> {
    texts.iter().flat_map(|text| (text.len() as u64).to_be_bytes().into_iter().chain(text.bytes())).collect()
}

/// A digest in lower-case hexadecimal digits.
pub fn hex(digest: Digest) -> String {
    hex_of(&digest)
}

/// Any bytes in lower-case hexadecimal digits.
pub(crate) fn hex_of(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 0xf]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

/// A key for HMAC-SHA256.
#[derive(Clone)]
pub struct HmacKey(hmac::Key);

impl HmacKey {
    /// Prepares a key of any length.
    pub fn new(key: &[u8]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, key))
    }

    /// The MAC of the concatenated slices.
    pub fn sign(&self, slices: &[&[u8]]) -> Digest {
        let mut context = hmac::Context::with_key(&self.0);
        slices.iter().for_each(|slice| context.update(slice));
        to_array(context.sign().as_ref())
    }

    /// Checks a MAC in constant time.
    pub fn verify(&self, slices: &[&[u8]], mac: &[u8]) -> bool {
        self.sign(slices).ct_eq(mac).into()
    }
}

fn to_array(digest: &[u8]) -> Digest {
    digest.try_into().expect("SHA-256 has 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_is_that_of_fips_180() {
        assert_eq!(hex(digest(&[b"a", b"bc"])), "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    }

    #[test]
    fn only_the_complete_mac_of_rfc_4231_is_valid() {
        let (key, text) = (HmacKey::new(b"Jefe"), [&b"what do ya want "[..], b"for nothing?"]);
        let mac = key.sign(&text);
        assert_eq!(hex(mac), "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843");
        assert_eq!(
            [&mac[..], &mac[..31], &[], &[0; 32]].map(|mac| key.verify(&text, mac)),
            [true, false, false, false]
        );
    }
}
