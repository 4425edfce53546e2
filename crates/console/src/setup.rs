//! Adding and editing a webhook, and its secrets.

pub(crate) mod accept_status;
mod after_last_attempt;
mod batches;
pub(crate) mod chat;
pub(crate) mod client_certificate;
pub(crate) mod condition_trial;
pub(crate) mod condition_warnings;
pub(crate) mod endpoint_form;
pub(crate) mod exclusions;
pub(crate) mod help;
mod local_url;
pub(crate) mod new_endpoint;
mod pasted_headers;
pub(crate) mod receiver_auth;
pub(crate) mod rotation;
pub(crate) mod secret;
pub(crate) mod settings;
pub(crate) mod signing;
