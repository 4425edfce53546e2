//! What people are told: notices, warnings of dropped events, and the audit log.
//!
//! Warnings are sent at these times, by their [cause](notice::WarningCause):
//!
//! - `quota`: above half of the quota, at most once per window. It names the endpoint with the most failures first.
//! - `certificate`: 30 days before the expiry, or in the last third of a validity of under 90 days.
//! - `drops`: at the first drop of an endpoint that is not disabled, and then at most daily.
//! - `full`: two seconds after a limit first drops an event of a disabled endpoint, once per disabling.
//! - `lost`: at an outage's first loss to a limit, unless `drops` or `full` is about to be sent.
//! - `evicted`: at the first loss to memory pressure, and then at most daily, whatever else was sent.
//! - `swallowed`: when a bot filter first answers 200 in place of the receiver, and then at most daily.
//! - `expiring`: a day before dropped events are deleted, or after two thirds of a retention of under three days.
//! - `delayed`: after an hour of sending while behind, if catching up takes more than another hour, at most daily.
//! - `filling`: at half of a backlog limit, without borrowed memory. It is repeated only after the backlog has been below a
//!   quarter of both limits. Backlogs are checked every few seconds, so a burst can reach the limit first.
//! - `behind`: when the endpoint is next to lose events to memory pressure, at most daily. The store can fill up too
//!   fast for it.

pub mod audit;
pub mod backlog_warnings;
pub mod delay_warnings;
pub mod drop_warnings;
pub mod loss;
pub mod notice;
pub mod progress;
pub mod swallowed;
