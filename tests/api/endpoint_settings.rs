//! The settings of an endpoint: how they are checked, changed and shown.

mod batches;
mod behind;
mod chat;
mod client_certificates;
mod conditions;
mod editing;
mod metadata;
mod pace;
mod receiver_auth;
mod success;
mod timeouts;
mod url_verification;
