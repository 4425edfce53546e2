//! Secret rotation: which of an endpoint's secrets sign a delivery.
//!
//! After a rotation, the previous secret stays active until its overlap ends: deliveries are signed with it as well.
//! `webhook-signature` contains a signature for each active secret. `X-Webhook-Signature` has room for only one. It is
//! made with the oldest active secret, because a receiver can learn the new secret only after the rotation.
//!
//! Invariants:
//!
//! - Secrets are ordered newest first, and an older secret never signs for longer than a newer one. The active
//!   secrets are therefore always at the front.
//! - An active secret is never removed to make room for a new one. The rotation is refused instead.
//! - The end of an overlap is a Unix time. One process sets it and others compare it with their own clocks, so clock
//!   skew shifts the moment at which a process switches secrets.
//! - [`Secrets::finish`] does not depend on any clock. It takes effect with the configuration that contains it.
//!
//! Rejected: making `X-Webhook-Signature` with the newest secret, and removing a secret early. Both would break
//! receivers that have not switched yet.

use serde::{Deserialize, Serialize};

use crate::process::clock::HOUR_MS;

/// How long a secret keeps signing after a rotation if the user does not choose a time, in hours.
pub const OVERLAP_HOURS: u16 = 24;

/// The longest time that a user can choose, in hours.
pub const OVERLAP_HOURS_MAX: u16 = 72;

/// Maximum number of secrets of an endpoint. Expired ones are kept to reconstruct the signatures of past attempts.
pub const SECRETS_MAX: usize = 8;

/// The end of an overlap that a user ended early. It is in the past on every clock.
const FINISHED_MS: u64 = 0;

/// The secrets of an endpoint, newest first.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Secrets(Vec<SigningSecret>);

/// One secret of an endpoint.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningSecret {
    /// The secret itself: `whsec_…`, or any text if it was imported.
    pub text: String,
    /// 1 for an endpoint's first secret. Each rotation adds 1.
    pub number: u32,
    /// When it stops signing, in Unix milliseconds; `None` for the newest.
    pub until_ms: Option<u64>,
}

/// The key with which an endpoint's deliveries are also signed with Ed25519.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SigningKey {
    /// The key itself: `whsk_…`.
    pub private_key: String,
    /// The first version of the endpoint's configuration with this key.
    pub since_version: u64,
}

/// The secrets that signed an attempt: a range of secret numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SignedBy {
    /// The oldest secret, which signed `X-Webhook-Signature`.
    pub oldest: u32,
    pub newest: u32,
}

/// A rotation was refused, because [`SECRETS_MAX`] secrets are active.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the endpoint already has {SECRETS_MAX} active secrets")]
pub struct TooManySecrets;

impl Secrets {
    /// Starts with an endpoint's first secret.
    pub fn new(text: String) -> Self {
        Self(vec![SigningSecret { text, number: 1, until_ms: None }])
    }

    /// All secrets, newest first.
    pub fn iter(&self) -> impl Iterator<Item = &SigningSecret> {
        self.0.iter()
    }

    /// The newest secret.
    pub fn newest(&self) -> Option<&SigningSecret> {
        self.0.first()
    }

    /// The secrets that are active at a Unix time in milliseconds, newest first.
    pub fn signing(&self, at_ms: u64) -> &[SigningSecret] {
        let is_active = |secret: &&SigningSecret| secret.until_ms.is_none_or(|until_ms| at_ms < until_ms);
        &self.0[..self.0.iter().take_while(is_active).count()]
    }

    /// The numbers of the secrets that are active at a Unix time in milliseconds.
    pub fn signed_by(&self, at_ms: u64) -> SignedBy {
        match self.signing(at_ms) {
            [newest, .., oldest] => SignedBy { oldest: oldest.number, newest: newest.number },
            [only] => SignedBy { oldest: only.number, newest: only.number },
            [] => SignedBy::default(),
        }
    }

    /// When `X-Webhook-Signature` switches to the next secret; `None` outside of an overlap.
    pub fn body_signature_until_ms(&self, now_ms: u64) -> Option<u64> {
        self.signing(now_ms).last()?.until_ms
    }

    /// When the newest secret becomes the only active one; `None` outside of an overlap.
    pub fn overlap_until_ms(&self, now_ms: u64) -> Option<u64> {
        self.signing(now_ms).get(1)?.until_ms
    }

    /// Adds a new secret. The previous one keeps signing for some hours.
    ///
    /// # Errors
    ///
    /// If [`SECRETS_MAX`] secrets are active.
    pub fn rotate(&mut self, text: String, now_ms: u64, overlap_hours: u16) -> Result<(), TooManySecrets> {
        let signing = self.signing(now_ms);
        if signing.len() >= SECRETS_MAX {
            return Err(TooManySecrets);
        }
        // An earlier rotation may have a longer overlap, or have used a clock ahead of this one. Even then, no older secret
        // may sign for longer.
        let older_ms = signing.get(1).and_then(|older| older.until_ms).unwrap_or_default();
        let until_ms = now_ms.saturating_add(u64::from(overlap_hours) * HOUR_MS).max(older_ms);
        let number = self.newest().map_or(1, |newest| newest.number.saturating_add(1));
        if let Some(newest) = self.0.first_mut() {
            newest.until_ms = Some(until_ms);
        }
        self.0.insert(0, SigningSecret { text, number, until_ms: None });
        self.0.truncate(SECRETS_MAX);
        Ok(())
    }

    /// Makes these secrets the active ones: `newest`, and older ones with their ends, unless these have passed. Nothing
    /// changes if they are the active ones already. At most [`SECRETS_MAX`] are kept.
    pub fn import(&mut self, newest: String, mut older: Vec<(String, u64)>, now_ms: u64) {
        older.retain(|(_, until_ms)| now_ms < *until_ms);
        older.sort_by_key(|(_, until_ms)| std::cmp::Reverse(*until_ms));
        let older = older.into_iter().map(|(text, until_ms)| (text, Some(until_ms)));
        let imported: Vec<_> = [(newest, None)].into_iter().chain(older).collect();
        let active = self.signing(now_ms).iter().map(|secret| (&secret.text, &secret.until_ms));
        if active.eq(imported.iter().map(|(text, until_ms)| (text, until_ms))) {
            return;
        }
        // The replaced ones keep their numbers, which rows of the attempts log refer to.
        self.0.iter_mut().for_each(|replaced| replaced.until_ms = Some(FINISHED_MS));
        for (text, until_ms) in imported.into_iter().rev() {
            let number = self.newest().map_or(1, |newest| newest.number.saturating_add(1));
            self.0.insert(0, SigningSecret { text, number, until_ms });
        }
        self.0.truncate(SECRETS_MAX);
    }

    /// Ends the overlap, so that only the newest secret signs. Returns whether there was an overlap.
    pub fn finish(&mut self, now_ms: u64) -> bool {
        if self.overlap_until_ms(now_ms).is_none() {
            return false;
        }
        for older in self.0.iter_mut().skip(1) {
            older.until_ms = Some(FINISHED_MS);
        }
        true
    }
}

impl std::fmt::Debug for SigningSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningSecret")
    }
}

impl std::fmt::Debug for SigningKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SigningKey")
    }
}

impl Default for SignedBy {
    /// Only the endpoint's first secret.
    fn default() -> Self {
        Self { oldest: 1, newest: 1 }
    }
}

impl SignedBy {
    /// Whether only the first secret signed. Rows of the attempts log omit this value.
    pub fn is_first(&self) -> bool {
        *self == Self::default()
    }

    /// Whether the secret with this number signed.
    pub fn contains(self, number: u32) -> bool {
        (self.oldest..=self.newest).contains(&number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OVERLAP_MS: u64 = 24 * HOUR_MS;

    fn signing(secrets: &Secrets, at_ms: u64) -> String {
        secrets.signing(at_ms).iter().map(|secret| secret.text.as_str()).collect()
    }

    fn rotated(rotations: &[(&str, u64)]) -> Secrets {
        let mut secrets = Secrets::new("a".to_owned());
        for (text, at_ms) in rotations {
            secrets.rotate((*text).to_owned(), *at_ms, OVERLAP_HOURS).unwrap();
        }
        secrets
    }

    #[test]
    fn the_previous_secret_signs_until_24_hours_after_the_rotation() {
        let secrets = rotated(&[("b", 1_000)]);
        assert_eq!(signing(&secrets, 1_000), "ba");
        assert_eq!(signing(&secrets, 1_000 + OVERLAP_MS - 1), "ba");
        assert_eq!(signing(&secrets, 1_000 + OVERLAP_MS), "b");
        assert_eq!(secrets.overlap_until_ms(1_000 + OVERLAP_MS - 1), Some(1_000 + OVERLAP_MS));
        assert_eq!(secrets.overlap_until_ms(1_000 + OVERLAP_MS), None);
    }

    #[test]
    fn a_second_rotation_keeps_the_oldest_secret_until_its_own_overlap_ends() {
        let secrets = rotated(&[("b", 1_000), ("c", 5_000)]);
        for (at_ms, all, body_until_ms, overlap_until_ms) in [
            (5_000, "cba", Some(1_000 + OVERLAP_MS), Some(5_000 + OVERLAP_MS)),
            (1_000 + OVERLAP_MS - 1, "cba", Some(1_000 + OVERLAP_MS), Some(5_000 + OVERLAP_MS)),
            (1_000 + OVERLAP_MS, "cb", Some(5_000 + OVERLAP_MS), Some(5_000 + OVERLAP_MS)),
            (5_000 + OVERLAP_MS - 1, "cb", Some(5_000 + OVERLAP_MS), Some(5_000 + OVERLAP_MS)),
            (5_000 + OVERLAP_MS, "c", None, None),
        ] {
            assert_eq!(signing(&secrets, at_ms), all, "{at_ms}");
            assert_eq!(secrets.body_signature_until_ms(at_ms), body_until_ms, "{at_ms}");
            assert_eq!(secrets.overlap_until_ms(at_ms), overlap_until_ms, "{at_ms}");
        }
        assert_eq!(secrets.signed_by(5_000), SignedBy { oldest: 1, newest: 3 });
        assert_eq!(secrets.signed_by(1_000 + OVERLAP_MS), SignedBy { oldest: 2, newest: 3 });
        assert_eq!(secrets.signed_by(5_000 + OVERLAP_MS), SignedBy { oldest: 3, newest: 3 });
    }

    #[test]
    fn finishing_ends_the_overlap_on_every_clock() {
        let mut secrets = rotated(&[("b", 1_000), ("c", 5_000)]);
        assert!(secrets.finish(6_000));
        // On a process whose clock is behind.
        assert_eq!(signing(&secrets, 1), "c");
        assert!(!secrets.finish(6_000));
        secrets.rotate("d".to_owned(), 7_000, OVERLAP_HOURS).unwrap();
        assert_eq!(signing(&secrets, 7_000), "dc", "a finished overlap stays finished");
        assert!(!Secrets::new("a".to_owned()).finish(0));
    }

    #[test]
    fn a_rotation_with_a_slow_clock_does_not_shorten_an_overlap() {
        let secrets = rotated(&[("b", 9_000), ("c", 1_000)]);
        assert_eq!(signing(&secrets, 9_000 + OVERLAP_MS - 1), "cba");
    }

    #[test]
    fn a_shorter_overlap_does_not_end_an_earlier_one() {
        let mut secrets = Secrets::new("a".to_owned());
        secrets.rotate("b".to_owned(), 0, 72).unwrap();
        secrets.rotate("c".to_owned(), 0, 1).unwrap();
        assert_eq!((signing(&secrets, 72 * HOUR_MS - 1), signing(&secrets, 72 * HOUR_MS)), ("cba".into(), "c".into()));
        secrets.rotate("d".to_owned(), 72 * HOUR_MS, 1).unwrap();
        assert_eq!((signing(&secrets, 73 * HOUR_MS - 1), signing(&secrets, 73 * HOUR_MS)), ("dc".into(), "d".into()));
    }

    #[test]
    fn active_secrets_are_never_removed() {
        let mut secrets = Secrets::new("1".to_owned());
        for number in 2..=SECRETS_MAX {
            secrets.rotate(number.to_string(), 1_000, OVERLAP_HOURS).unwrap();
        }
        let full = secrets.clone();
        assert_eq!(secrets.rotate("9".to_owned(), 1_000 + OVERLAP_MS - 1, OVERLAP_HOURS), Err(TooManySecrets));
        assert_eq!(secrets, full);
        secrets.rotate("9".to_owned(), 1_000 + OVERLAP_MS, OVERLAP_HOURS).unwrap();
        assert_eq!(signing(&secrets, 1_000 + OVERLAP_MS), "98");
        assert_eq!(secrets.iter().count(), SECRETS_MAX);
    }
}
