//! Verifies signatures as a receiver should. [`diagnose`](super::diagnose()) explains those that do not verify.

use std::time::Duration;

use super::Secret;

/// The signed parts of a received request.
#[derive(Clone, Copy, Debug)]
pub struct Received<'a> {
    /// `webhook-id`.
    pub id: &'a str,
    /// `webhook-timestamp`.
    pub timestamp: &'a str,
    /// The unchanged bytes of the body.
    pub body: &'a [u8],
}

/// Why a `webhook-signature` is not valid.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum VerificationError {
    /// The secret cannot be used for Standard Webhooks.
    #[error("Standard Webhooks needs a `whsec_…` secret")]
    UnsupportedSecret,
    /// `webhook-timestamp` is not a number.
    #[error("`webhook-timestamp` is not a number of Unix seconds")]
    InvalidTimestamp,
    /// The request was sent too long ago or in the future. It may be a replay.
    #[error("`webhook-timestamp` is too far from the receiver's clock")]
    OutsideTolerance,
    /// None of the signatures was made with the secret.
    #[error("no `v1` signature in `webhook-signature` matches")]
    Mismatch,
}

impl Secret {
    /// Whether `header` is the `X-Webhook-Signature` of `body`.
    pub fn verify_body(&self, body: &[u8], header: &str) -> bool {
        self.sign_body(body).matches(header.trim())
    }

    /// Verifies `webhook-signature` as Standard Webhooks specifies. One of its `v1` signatures must match, and the
    /// timestamp must be at most `tolerance` before or after `now` (since the Unix epoch).
    ///
    /// # Errors
    ///
    /// The first problem found.
    pub fn verify_standard(
        &self,
        received: Received<'_>,
        header: &str,
        now: Duration,
        tolerance: Duration,
    ) -> Result<(), VerificationError> {
        let expected = self
            .sign_standard(received.id, received.timestamp, received.body)
            .ok_or(VerificationError::UnsupportedSecret)?;
        let sent = received.timestamp.parse::<u64>().map_err(|_| VerificationError::InvalidTimestamp)?;
        if now.as_secs().abs_diff(sent) > tolerance.as_secs() {
            return Err(VerificationError::OutsideTolerance);
        }
        let signatures = header.split_ascii_whitespace().filter_map(|part| part.strip_prefix("v1,"));
        // Not `any`, which stops at a match: the duration must not depend on the signatures.
        let matched = signatures.fold(false, |matched, signature| expected.matches(signature) | matched);
        if matched { Ok(()) } else { Err(VerificationError::Mismatch) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOLERANCE: Duration = Duration::from_secs(300);
    const SENT: Duration = Duration::from_secs(1_649_367_553);
    const HEADER: &str = "v1,tZ1I4/hDygAJgO5TYxiSd6Sd0kDW6hPenDe+bTa3Kkw=";
    const RECEIVED: Received<'static> = Received {
        id: "msg_27UH4WbU6Z5A5EzD8u03UvzRbpk",
        timestamp: "1649367553",
        body: br#"{"email":"test@example.com","username":"test_user"}"#,
    };

    fn secret() -> Secret {
        Secret::parse("whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD").unwrap()
    }

    #[test]
    fn a_valid_signature_is_accepted_alone_and_among_others() {
        assert_eq!(secret().verify_standard(RECEIVED, HEADER, SENT, TOLERANCE), Ok(()));
        let several = format!("v1a,xyz v1,AAAA {HEADER} v1,BBBB");
        assert_eq!(secret().verify_standard(RECEIVED, &several, SENT, TOLERANCE), Ok(()));
    }

    #[test]
    fn a_different_body_id_time_secret_or_version_is_refused() {
        let mismatch = Err(VerificationError::Mismatch);
        let body = Received { body: b"{}", ..RECEIVED };
        assert_eq!(secret().verify_standard(body, HEADER, SENT, TOLERANCE), mismatch);
        let id = Received { id: "msg_other", ..RECEIVED };
        assert_eq!(secret().verify_standard(id, HEADER, SENT, TOLERANCE), mismatch);
        let time = Received { timestamp: "1649367554", ..RECEIVED };
        assert_eq!(secret().verify_standard(time, HEADER, SENT, TOLERANCE), mismatch);
        let other = Secret::parse("whsec_AAAA").unwrap();
        assert_eq!(other.verify_standard(RECEIVED, HEADER, SENT, TOLERANCE), mismatch);
        let version = HEADER.replace("v1,", "v2,");
        assert_eq!(secret().verify_standard(RECEIVED, &version, SENT, TOLERANCE), mismatch);
        assert_eq!(secret().verify_standard(RECEIVED, "", SENT, TOLERANCE), mismatch);
    }

    #[test]
    fn a_timestamp_outside_the_tolerance_is_refused() {
        for (now, expected) in [
            (SENT + TOLERANCE, Ok(())),
            (SENT - TOLERANCE, Ok(())),
            (SENT + TOLERANCE + Duration::from_secs(1), Err(VerificationError::OutsideTolerance)),
            (SENT - TOLERANCE - Duration::from_secs(1), Err(VerificationError::OutsideTolerance)),
        ] {
            assert_eq!(secret().verify_standard(RECEIVED, HEADER, now, TOLERANCE), expected, "{now:?}");
        }
        let soon = Received { timestamp: "soon", ..RECEIVED };
        let verified = secret().verify_standard(soon, HEADER, SENT, TOLERANCE);
        assert_eq!(verified, Err(VerificationError::InvalidTimestamp));
    }

    #[test]
    fn the_signature_of_the_body_must_match_completely() {
        let secret = Secret::parse("secret").unwrap();
        let body = br#"{"event":"message","data":"test"}"#;
        assert!(secret.verify_body(body, "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI="));
        assert!(!secret.verify_body(body, "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI"));
        assert!(!secret.verify_body(b"{}", "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI="));
        let verified = secret.verify_standard(RECEIVED, HEADER, SENT, TOLERANCE);
        assert_eq!(verified, Err(VerificationError::Mismatch));
    }
}
