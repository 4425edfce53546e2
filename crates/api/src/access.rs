//! Who may do what: tokens, their scopes, and the table of operations.

pub mod auth;
pub(crate) mod auth_rate_limiter;
pub(crate) mod grant;
pub mod operations;
pub mod scopes;
pub(crate) mod sessions;
pub mod signing_keys;
pub(crate) mod staff;
pub(crate) mod token_generations;
pub mod tokens;
