//! What people type and save.
//!
//! - [`file`](mod@file) turns the bytes of every file and API body into text.
//! - [`typed`] cleans every query parameter and form field.
//! - [`json`] reads such text into a type, and [`mistake`] words what is wrong with it.
//!
//! Bodies of events over AMQP do not pass here: programs write them.
//!
//! Input varies in ways that mean nothing: a file has a byte order mark, or a pasted value has spaces or invisible
//! characters around it. A value that could mean two things is refused.
//!
//! The rules are:
//!
//! - Files and bodies are UTF-8, unless a byte order mark says that they are UTF-16.
//! - White space and invisible characters are removed from both ends of a typed value. In names, numbers and URLs,
//!   invisible characters are also removed from the middle.
//! - Case does not matter in choices, plans, event types and languages. A language with a region, such as `es-MX`,
//!   counts as `es`.
//! - In PEM, the two characters `\n` are read as a line break.
//! - Secrets, header values, values in patterns, the case of ids, an event's `event_type` and API paths are never
//!   changed.

pub mod file;
pub mod json;
pub mod mistake;
pub mod typed;

#[cfg(test)]
mod tests;
