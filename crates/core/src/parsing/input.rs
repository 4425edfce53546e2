//! What people type and save.
//!
//! - [`file`](mod@file) turns the bytes of every file and API body into text.
//! - [`typed`] cleans every variable, flag, query parameter and form field.
//! - [`json`] reads such text into a type, and [`mistake`] words what is wrong with it.
//!
//! Bodies of events over AMQP do not pass here: programs write them.
//!
//! Input varies in ways that mean nothing: a file has a byte order mark, or a pasted value has spaces or invisible
//! characters around it. All input passes here, so a new one handles these cases too. A value that could mean two
//! things is refused.

pub mod file;
pub mod json;
pub mod mistake;
pub mod typed;

#[cfg(test)]
mod tests;
