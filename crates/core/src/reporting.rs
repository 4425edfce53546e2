//! What people are told: notices, warnings of dropped events, and the audit log.

pub mod audit;
#[doc(hidden)]
pub mod backlog_warnings;
pub mod drop_warnings;
#[doc(hidden)]
pub mod loss;
pub mod notice;
#[doc(hidden)]
pub mod progress;
