//! Security and privacy: who may do what and how often, the audit log, and erasure.

mod access;
mod audit;
mod client_limits;
mod destinations;
mod erased_rejects;
mod erasure;
mod responses;
mod staff;
mod tokens;
