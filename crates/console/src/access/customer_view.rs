//! Lets an administrator see a workspace as its users do: read-only, and without the pages of the administration.
//!
//! A cookie has the workspace. It belongs to one session, and can only reduce what the session may do.

use recadero_api::access::scopes::Scopes;
use recadero_api::console::console_session::Session;
use recadero_api::{Caller, Grant};
use recadero_core::ids::WorkspaceId;

pub const COOKIE: &str = "recadero_view";

pub fn to_cookie(session: &Session, workspace: &WorkspaceId) -> String {
    format!("{}:{workspace}", session.mac(workspace.as_str().as_bytes()))
}

/// What the users of the workspace in a cookie may read. `None` if the cookie is not from this session.
pub fn from_cookie(session: &Session, cookie: &str) -> Option<Caller> {
    let (mac, workspace) = cookie.split_once(':')?;
    let workspace = WorkspaceId::parse(workspace).filter(|_| session.verify_mac(workspace.as_bytes(), mac))?;
    let grant = Grant { workspace, scopes: Scopes::READ_ONLY, name: String::new(), until_s: u64::MAX, generation: 0 };
    Some(Caller::Workspace(grant))
}
