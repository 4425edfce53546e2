//! The texts of the console, in a file for each page or subject.

pub mod addresses;
pub mod audit;
pub mod batches;
pub mod chat;
pub mod enable;
pub mod erasure;
pub mod event_list;
pub mod event_types;
pub mod history;
pub mod layout;
pub mod lists;
pub mod mistakes;
pub mod notices;
pub mod outdated;
pub mod overview;
pub mod pace;
mod pattern_errors;
pub mod platform;
pub mod problems;
pub mod receiver;
pub mod remarks;
pub mod returned_form;
pub mod setup;
pub mod speed_up;
pub mod webhook;
pub mod workspace_events;
