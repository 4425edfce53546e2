//! When deliveries fail: retries, outages, the error quota, and the notices about them.

mod egress;
mod endpoint_health;
mod failure_reasons;
mod mail;
mod notices;
mod outages;
pub mod quota;
