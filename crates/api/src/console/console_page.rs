//! The pages of a workspace at which a sign-in can arrive.
//!
//! A page travels through the platform's sign-in in a URL that anyone can edit. It is therefore compared with a list, and
//! not merely checked for a prefix: it cannot lead to another site or workspace, and carries no query.

use std::fmt;

use recadero_core::ids::WorkspaceId;

use crate::request::path::is_endpoint_id;

/// What all pages begin with, whatever the path of `RECADERO_PUBLIC_URL`.
const WORKSPACES: &str = "/console/workspaces/";

/// The pages below that of a workspace.
const WORKSPACE_PAGES: [&str; 6] = ["events", "event-types", "notices", "audit", "erase", "endpoints/new"];

/// The pages below that of an endpoint. Opening one changes nothing.
const ENDPOINT_PAGES: [&str; 8] = ["enable", "attempts", "queue", "dropped", "settings", "edit", "signatures", "test"];

/// The longest id of an event, with every byte percent-encoded.
const EVENT_SEGMENT_BYTES_MAX: usize = 3 * 128;

/// A known page of a workspace. It is displayed as its path, such as `/console/workspaces/acme/notices`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsolePage {
    workspace: WorkspaceId,
    /// The path below the workspace's page: empty, or beginning with a slash.
    rest: String,
}

impl ConsolePage {
    /// `None` unless the text is exactly the path of a known page.
    pub fn parse(path: &str) -> Option<Self> {
        let below = path.strip_prefix(WORKSPACES)?;
        let (workspace, rest) = below.split_at(below.find('/').unwrap_or(below.len()));
        let workspace = WorkspaceId::from_path_segment(workspace)?;
        rest.strip_prefix('/').is_none_or(is_known).then(|| Self { workspace, rest: rest.to_owned() })
    }

    /// The known page with this path, or else the nearest one above it. A query is ignored.
    pub fn nearest(path: &str) -> Option<Self> {
        let path = path.split('?').next()?;
        std::iter::successors(Some(path), |path| Some(path.rsplit_once('/')?.0)).find_map(Self::parse)
    }

    /// The workspace that the page belongs to.
    pub fn workspace(&self) -> &WorkspaceId {
        &self.workspace
    }

    /// The path below the console's.
    pub fn below_console(&self) -> String {
        format!("/workspaces/{}{}", self.workspace.path_segment(), self.rest)
    }
}

impl fmt::Display for ConsolePage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{WORKSPACES}{}{}", self.workspace.path_segment(), self.rest)
    }
}

/// Whether a path below the page of a workspace is known.
fn is_known(path: &str) -> bool {
    match path.splitn(5, '/').collect::<Vec<_>>()[..] {
        _ if WORKSPACE_PAGES.contains(&path) => true,
        ["events", event] => is_event_segment(event),
        ["endpoints", id] => is_endpoint_id(id),
        ["endpoints", id, page] => is_endpoint_id(id) && ENDPOINT_PAGES.contains(&page),
        ["endpoints", id, "events", event] => is_endpoint_id(id) && is_event_segment(event),
        _ => false,
    }
}

/// Whether a segment is written as the console writes the id of an event. Browsers read `%2e` as a dot, and dots alone as a
/// step up.
fn is_event_segment(segment: &str) -> bool {
    (1..=EVENT_SEGMENT_BYTES_MAX).contains(&segment.len())
        && segment.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.%~".contains(&byte))
        && !matches!(segment, "." | "..")
        && !segment.to_ascii_lowercase().contains("%2e")
}
