//! Parts that several pages show.

pub(crate) mod body;
pub(crate) mod chart;
pub(crate) mod confirm;
pub(crate) mod continuation;
pub(crate) mod event_names;
pub(crate) mod json_colours;
pub(crate) mod list_page;
pub(crate) mod panel;
pub(crate) mod periods;
pub(crate) mod rate;
pub(crate) mod result;
pub(crate) mod shell;
pub(crate) mod sort;
pub(crate) mod time_field;
pub(crate) mod timestamp;
pub(crate) mod url_query;
pub(crate) mod webhook_name;
