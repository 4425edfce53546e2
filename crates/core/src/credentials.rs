//! What a request has so that its receiver trusts it: signatures, passwords, certificates and custom headers.
//!
//! This folder describes them, and [`webhook`](crate::webhook) puts them into requests.

pub mod client_certificate;
pub mod custom_headers;
pub mod custom_signature;
pub mod header_names;
pub mod receiver_auth;
pub mod signing;
