//! The list of a workspace's webhooks, and the state and actions of each.

pub(crate) mod actions;
pub(crate) mod correction;
pub(crate) mod delay;
pub(crate) mod diagnosis;
pub(crate) mod enable;
pub(crate) mod endpoint;
pub(crate) mod endpoint_head;
pub(crate) mod endpoint_tab;
pub(crate) mod endpoints;
pub(crate) mod figures;
mod headline;
pub(crate) mod live;
pub(crate) mod missing;
pub(crate) mod questions;
pub(crate) mod quick_test;
pub(crate) mod quota;
mod siblings;
pub(crate) mod speed_up;
pub(crate) mod state;
pub(crate) mod story;
pub(crate) mod test_event;
