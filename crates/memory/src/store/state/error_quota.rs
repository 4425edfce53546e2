//! The use of an error quota.

use recadero_core::attempts::quota::ErrorWindow;

/// The use of an error quota. Either each workspace has one or each endpoint, depending on the scope in the policy.
#[derive(Default)]
pub struct ErrorQuota {
    /// The failures that count.
    pub failures: ErrorWindow,
    /// The time of the last warning.
    pub warned_ms: Option<u64>,
}
