//! The certificate with which Recadero identifies itself to an endpoint's receiver (mutual TLS).

use std::fmt;

use serde::{Deserialize, Serialize};

/// How long before its expiry the owner of a certificate is warned, at most.
const WARNED_BEFORE_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// A certificate with its private key. The key is a secret, so `Debug` shows only the fingerprint.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientCertificate {
    /// The certificate and those of its intermediate authorities, as PEM.
    pub chain: String,
    /// The private key, as PEM.
    pub private_key: String,
    /// Who the certificate is for.
    pub subject: String,
    /// The authority that issued it.
    pub issuer: String,
    /// Its SHA-256 digest in hexadecimal.
    pub fingerprint: String,
    /// When it becomes valid, in Unix milliseconds.
    pub valid_from_ms: u64,
    /// When it expires, in Unix milliseconds.
    pub expires_ms: u64,
}

impl ClientCertificate {
    /// When its owner is warned of the expiry: 30 days before. Certificates with a lifetime of less than 90 days are mostly
    /// replaced by programs, so the warning only comes in the last third of it.
    pub fn warn_at_ms(&self) -> u64 {
        let lifetime_ms = self.expires_ms.saturating_sub(self.valid_from_ms);
        self.expires_ms - WARNED_BEFORE_MS.min(lifetime_ms / 3)
    }
}

impl fmt::Debug for ClientCertificate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClientCertificate({})", self.fingerprint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warning_comes_30_days_before_the_expiry_or_in_the_last_third_of_a_short_lifetime() {
        const DAY_MS: u64 = 24 * 60 * 60 * 1000;
        for (lifetime_days, warned_after_days) in [(365, 335), (90, 60), (30, 20), (3, 2), (0, 0)] {
            let certificate = ClientCertificate {
                chain: String::new(),
                private_key: String::new(),
                subject: String::new(),
                issuer: String::new(),
                fingerprint: String::new(),
                valid_from_ms: DAY_MS,
                expires_ms: (1 + lifetime_days) * DAY_MS,
            };
            assert_eq!(certificate.warn_at_ms(), (1 + warned_after_days) * DAY_MS, "{lifetime_days}");
        }
    }
}
