//! Text from outside: how it is read, checked, compared and shown.

pub mod contact;
pub mod host;
pub mod input;
pub mod mail_address;
pub mod masking;
pub mod search_term;
pub mod search_text;
pub mod text;
