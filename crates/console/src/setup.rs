//! Adding and editing a webhook, and its secrets.

pub(crate) mod client_certificate;
pub(crate) mod condition_trial;
mod condition_warnings;
pub(crate) mod endpoint_form;
pub(crate) mod new_endpoint;
pub(crate) mod receiver_auth;
pub(crate) mod rotation;
pub(crate) mod secret;
pub(crate) mod settings;
pub(crate) mod signing;
