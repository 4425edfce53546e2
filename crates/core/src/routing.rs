//! Which lanes receive an event, by its type and its content.

pub mod categories;
pub mod conditions;
pub mod no_effect;
pub mod route;
