//! The commands that print a document about the program itself.

pub mod asyncapi;
pub mod completions;
pub mod man;
pub mod openapi;
pub mod scripts;
