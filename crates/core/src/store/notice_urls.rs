//! The URLs of a workspace that get its notices.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::reporting::notice::Channel;

/// A URL that gets the notices of a workspace. Anyone who knows it can post there, so it is never logged.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoticeUrl {
    /// The whole URL.
    pub url: String,
    /// The secret that signs the requests.
    pub secret: String,
}

impl fmt::Debug for NoticeUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NoticeUrl")
    }
}

/// The URLs of a workspace, at most one for each channel of [`Channel::WITH_URL`].
pub type NoticeUrls = BTreeMap<Channel, NoticeUrl>;
