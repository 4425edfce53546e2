//! What every page has: its layout, language, messages and assets, and the pages for errors.

pub(crate) mod accept_language;
pub(crate) mod assets;
pub(crate) mod error_page;
pub(crate) mod flash;
pub(crate) mod handover;
pub(crate) mod home;
pub(crate) mod language;
pub(crate) mod look;
pub(crate) mod middleware;
pub(crate) mod outdated;
pub(crate) mod page;
pub(crate) mod problem;
pub(crate) mod request_context;
