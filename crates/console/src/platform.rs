//! The pages of the platform's administrators, and that of the demo.

pub(crate) mod attention;
pub(crate) mod demo;
pub(crate) mod rejected;
pub(crate) mod search;
mod workspace_link;
pub(crate) mod workspaces;
