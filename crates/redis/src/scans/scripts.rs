//! The script that keeps the budget of scans.

use crate::scripts::arguments::Key;
use crate::scripts::declare_scripts;

declare_scripts! {
    /// Returns the debt of the kind of scan, in ms.
    ChargeScans = "charge_scans" {
        workspace: Key,
        /// The number of the kind, from 1, and how many there are.
        kind: usize,
        kinds: usize,
        /// What is added to its debt if no other kind runs.
        price_ms: u64,
        debt_ms_max: u64,
    } -> u64;
}
