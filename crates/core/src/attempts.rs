//! Attempts and what follows them: outcomes, retries, the error quota and the health of an endpoint.
//!
//! A failed attempt is a value, not an `Err`.

pub mod attempt;
pub mod batch;
pub mod egress;
pub mod endpoint_status;
pub mod health;
pub mod quota;
pub mod remark;
pub mod retry;
pub mod retry_after;
