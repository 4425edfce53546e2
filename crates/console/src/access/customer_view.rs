//! Lets administrators and staff see a workspace as its users do: read-only, and without the pages of the administration.
//!
//! A cookie has the workspace. It belongs to one session, and can only reduce what the session may do: staff who may not
//! read payloads see none in this view either.

use recadero_api::access::scopes::Scopes;
use recadero_api::console::console_session::Session;
use recadero_api::{Caller, Grant};
use recadero_core::ids::WorkspaceId;

pub const COOKIE: &str = "recadero_view";

pub fn to_cookie(session: &Session, workspace: &WorkspaceId) -> String {
    format!("{}:{workspace}", session.mac(workspace.as_str().as_bytes()))
}

/// What the session may read in the workspace of a cookie. `None` if the cookie is not from this session, or the session is
/// a customer's.
pub fn from_cookie(session: &Session, cookie: &str) -> Option<Caller> {
    if session.caller.workspace().is_some() {
        return None;
    }
    let (mac, workspace) = cookie.split_once(':')?;
    let workspace = WorkspaceId::parse(workspace).filter(|_| session.verify_mac(workspace.as_bytes(), mac))?;
    // Nobody has a session without `endpoints:read`.
    let scopes = if session.caller.may_read_payloads() { Scopes::READ_ONLY } else { Scopes::ENDPOINTS_READ };
    let grant = Grant { workspace, scopes, name: String::new(), until_s: u64::MAX, generation: 0 };
    Some(Caller::Workspace(grant))
}
