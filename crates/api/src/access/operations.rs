//! The operations of the API and the forms of the console: who may use each, and what it leaves in the audit log.
//!
//! Both are decided here and not in the handlers, so that no route can forget them: an operation that is not in the
//! table is refused. Pages of the console that are not in it need [`Scopes::ENDPOINTS_READ`].

use axum::http::Method;
use recadero_core::reporting::audit::AuditAction;
use recadero_core::reporting::audit::AuditAction::*;

use crate::access::auth::admin_required;
use crate::access::scopes::Scopes;
use crate::{Caller, Code, Problem, ProblemReason};

/// Who may use an operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Access {
    /// Everyone who is signed in.
    Everyone,
    /// Administrators, and the tokens of a workspace or the staff with these scopes.
    With(Scopes),
    /// Administrators only.
    Admin,
    /// Administrators, and staff tokens that can read endpoints.
    Staff,
}

/// An operation of the API, or a page or form of the console.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// The method of the request.
    pub method: &'static str,
    /// The template of the path.
    pub path: &'static str,
    /// Who may use it.
    pub access: Access,
    /// What it leaves in the audit log.
    pub action: Option<AuditAction>,
}

const READ: Access = Access::With(Scopes::ENDPOINTS_READ);
const WRITE: Access = Access::With(Scopes::ENDPOINTS_WRITE);
const PAYLOAD: Access = Access::With(Scopes::PAYLOADS_READ);
/// Whether a payload fulfils a condition or fits a signature says something about the payload.
const MATCH: Access = Access::With(Scopes::ENDPOINTS_WRITE.and(Scopes::PAYLOADS_READ));
/// Who a contact is comes from payloads, and is asked before an erasure. The service records the read if it names somebody.
const IDENTIFY: Access = Access::With(Scopes::ENDPOINTS_WRITE.and(Scopes::PAYLOADS_READ));
/// Whoever chooses where events go can read them. A change of a URL is checked with the endpoint.
const CREATE: Access = Access::With(Scopes::MANAGE);
pub(crate) const PUBLISH: Access = Access::With(Scopes::EVENTS_PUBLISH);

const ADD_FORM: &str = "/console/workspaces/{workspace}/endpoints/new";
const EDIT_FORM: &str = "/console/workspaces/{workspace}/endpoints/{endpoint}/edit";

const fn of(method: &'static str, path: &'static str, access: Access, action: Option<AuditAction>) -> Operation {
    Operation { method, path, access, action }
}

/// All operations.
pub const OPERATIONS: &[Operation] = &[
    of("GET", "/v1/event-types", Access::Everyone, None),
    of("GET", "/v1/audit", READ, None),
    of("GET", "/v1/endpoints", Access::Staff, None),
    of("GET", "/v1/pause", Access::Staff, None),
    of("PUT", "/v1/pause", Access::Admin, Some(DeliveriesPaused)),
    of("DELETE", "/v1/pause", Access::Admin, Some(DeliveriesResumed)),
    of("GET", "/v1/recalls", Access::Staff, None),
    of("POST", "/v1/recalls", Access::Admin, Some(EventsRecalled)),
    of("DELETE", "/v1/recalls/{id}", Access::Admin, Some(RecallUndone)),
    of("GET", "/v1/hosts", Access::Staff, None),
    of("POST", "/v1/hosts/{host}/recover", Access::Admin, Some(HostRecovered)),
    of("GET", "/v1/rejected", Access::Admin, None),
    of("POST", "/v1/rejected/replay", Access::Admin, Some(RejectedReplayed)),
    of("GET", "/v1/staff-tokens", Access::Admin, None),
    of("POST", "/v1/staff-tokens", Access::Admin, Some(TokenCreated)),
    of("DELETE", "/v1/staff-tokens/{id}", Access::Admin, Some(StaffTokenRevoked)),
    of("GET", "/v1/workspaces", Access::Staff, None),
    of("GET", "/v1/workspaces/{workspace}", READ, None),
    of("PUT", "/v1/workspaces/{workspace}", Access::Admin, Some(WorkspaceChanged)),
    of("PATCH", "/v1/workspaces/{workspace}", Access::Admin, Some(WorkspaceChanged)),
    of("DELETE", "/v1/workspaces/{workspace}", Access::Admin, Some(WorkspaceDeleted)),
    of("POST", "/v1/workspaces/{workspace}/check", WRITE, None),
    of("GET", "/v1/workspaces/{workspace}/quota", READ, None),
    of("GET", "/v1/workspaces/{workspace}/notices", READ, None),
    of("PUT", "/v1/workspaces/{workspace}/notices/{channel}", WRITE, Some(WorkspaceChanged)),
    of("DELETE", "/v1/workspaces/{workspace}/notices/{channel}", WRITE, Some(WorkspaceChanged)),
    of("POST", "/v1/workspaces/{workspace}/notices/{channel}/test", WRITE, Some(TestSent)),
    of("GET", "/v1/workspaces/{workspace}/notices/addresses", READ, None),
    of("POST", "/v1/workspaces/{workspace}/notices/addresses", WRITE, Some(WorkspaceChanged)),
    of("DELETE", "/v1/workspaces/{workspace}/notices/addresses/{id}", WRITE, Some(WorkspaceChanged)),
    of("GET", "/v1/workspaces/{workspace}/contacts/{contact}", IDENTIFY, None),
    of("GET", "/v1/workspaces/{workspace}/events/{event}/contact", IDENTIFY, None),
    of("DELETE", "/v1/workspaces/{workspace}/contacts/{contact}/data", WRITE, Some(ContactErased)),
    of("POST", "/v1/workspaces/{workspace}/tokens", Access::Admin, Some(TokenCreated)),
    of("POST", "/v1/workspaces/{workspace}/tokens/revoke-all", Access::Admin, Some(TokensRevoked)),
    // Events are counted and logged per endpoint. The audit log would have no room for anything else.
    of("POST", "/v1/workspaces/{workspace}/events", PUBLISH, None),
    // These leave an entry only if they return payloads.
    of("GET", "/v1/workspaces/{workspace}/events", READ, Some(PayloadRead)),
    of("GET", "/v1/workspaces/{workspace}/events/{event}", READ, Some(PayloadRead)),
    of("GET", "/v1/workspaces/{workspace}/endpoints", READ, None),
    of("POST", "/v1/workspaces/{workspace}/endpoints", CREATE, Some(EndpointCreated)),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}", READ, None),
    of("PATCH", "/v1/workspaces/{workspace}/endpoints/{endpoint}", WRITE, Some(EndpointChanged)),
    of("DELETE", "/v1/workspaces/{workspace}/endpoints/{endpoint}", WRITE, Some(EndpointDeleted)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/enable", WRITE, Some(EndpointEnabled)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/disable", WRITE, Some(EndpointDisabled)),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/public-key", READ, None),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/reveal-secret", WRITE, Some(SecretRevealed)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret", WRITE, Some(SecretRotated)),
    of(
        "POST",
        "/v1/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret/finish",
        WRITE,
        Some(SecretRotationFinished),
    ),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/match", MATCH, None),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/test", WRITE, Some(TestSent)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/verify", MATCH, None),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/stats", READ, None),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/attempts", READ, None),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/sequence", READ, None),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}", PAYLOAD, Some(PayloadRead)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/resend", WRITE, Some(EventsResent)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry", WRITE, Some(EventRetried)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip", WRITE, Some(EventSkipped)),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/dropped", READ, None),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/dropped/{event}/resend", WRITE, Some(EventsResent)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/recover", WRITE, Some(EventsResent)),
    of("GET", "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay", READ, None),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay", WRITE, Some(ReplayStarted)),
    of("POST", "/v1/workspaces/{workspace}/endpoints/{endpoint}/replay/cancel", WRITE, Some(ReplayCancelled)),
    // The console
    of("POST", "/console/sign-out", Access::Everyone, None),
    of("POST", "/console/demo/receivers/{receiver}", WRITE, None),
    of("POST", "/console/rejected/replay", Access::Admin, Some(RejectedReplayed)),
    of("POST", "/console/workspaces/{workspace}/rate", Access::Admin, Some(WorkspaceChanged)),
    of("POST", "/console/workspaces/{workspace}/revoke-tokens", Access::Admin, Some(TokensRevoked)),
    of("POST", "/console/workspaces/{workspace}/erase", WRITE, Some(ContactErased)),
    of("POST", "/console/workspaces/{workspace}/notices/{channel}", WRITE, Some(WorkspaceChanged)),
    of("POST", "/console/workspaces/{workspace}/notices/{channel}/remove", WRITE, Some(WorkspaceChanged)),
    of("POST", "/console/workspaces/{workspace}/notices/{channel}/test", WRITE, Some(TestSent)),
    of("POST", "/console/workspaces/{workspace}/notices/addresses", WRITE, Some(WorkspaceChanged)),
    of("POST", "/console/workspaces/{workspace}/notices/addresses/{id}/remove", WRITE, Some(WorkspaceChanged)),
    of("GET", ADD_FORM, CREATE, None),
    of("POST", ADD_FORM, CREATE, Some(EndpointCreated)),
    of("POST", "/console/workspaces/{workspace}/endpoints/check", WRITE, None),
    of("POST", "/console/workspaces/{workspace}/endpoints/preview", WRITE, None),
    of("POST", "/console/workspaces/{workspace}/endpoints/warnings", WRITE, None),
    of("GET", "/console/workspaces/{workspace}/endpoints/{endpoint}/created", WRITE, None),
    of("POST", "/console/workspaces/{workspace}/endpoints/match", MATCH, None),
    of("POST", EDIT_FORM, WRITE, Some(EndpointChanged)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/accept", WRITE, Some(EndpointChanged)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/speed-up", WRITE, Some(EndpointChanged)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/delete", WRITE, Some(EndpointDeleted)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/enable", WRITE, Some(EndpointEnabled)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/disable", WRITE, Some(EndpointDisabled)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/reveal-secret", WRITE, Some(SecretRevealed)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret", WRITE, Some(SecretRotated)),
    of(
        "POST",
        "/console/workspaces/{workspace}/endpoints/{endpoint}/rotate-secret/finish",
        WRITE,
        Some(SecretRotationFinished),
    ),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/test", WRITE, Some(TestSent)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/signatures", MATCH, None),
    // The pages of an event show its payload only to those who may read it.
    of("GET", "/console/workspaces/{workspace}/events/{event}", READ, Some(PayloadRead)),
    of("GET", "/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}", READ, Some(PayloadRead)),
    of("GET", "/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/body", PAYLOAD, Some(PayloadRead)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/resend", WRITE, Some(EventsResent)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry", WRITE, Some(EventRetried)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip", WRITE, Some(EventSkipped)),
    of(
        "POST",
        "/console/workspaces/{workspace}/endpoints/{endpoint}/dropped/{event}/resend",
        WRITE,
        Some(EventsResent),
    ),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/replay", WRITE, Some(ReplayStarted)),
    of("POST", "/console/workspaces/{workspace}/endpoints/{endpoint}/replay/cancel", WRITE, Some(ReplayCancelled)),
];

/// A page of the console that has no row.
const PAGE: Operation = of("GET", "", READ, None);

impl Operation {
    /// The operation of a request.
    pub fn find(method: &Method, path: &str) -> Option<&'static Self> {
        let method = if *method == Method::HEAD { Method::GET } else { method.clone() };
        let known = OPERATIONS.iter().find(|known| known.method == method && known.path == path);
        known.or((method == Method::GET && path.starts_with("/console")).then_some(&PAGE))
    }

    /// Whether the operation changes what the store holds, apart from logs, and waits for that before its handler runs.
    pub(crate) fn waits_for_replicas(&self) -> bool {
        match self.action {
            None | Some(PayloadRead | SecretRevealed | TestSent | RejectedReplayed) => false,
            // The handlers of these forms wait, so that they can return the input after a refusal.
            Some(_) if [ADD_FORM, EDIT_FORM].contains(&self.path) => false,
            Some(_) => true,
        }
    }

    /// Returns an error unless the caller may use the operation.
    pub fn check(&self, caller: &Caller) -> Result<(), Problem> {
        let forbidden = |detail: &str, reason| Err(Problem::new(Code::Forbidden, detail).with_reason(reason));
        match (self.access, caller) {
            (Access::Everyone, _) | (_, Caller::Admin) => Ok(()),
            (Access::With(scopes), _) if caller.has(scopes) => Ok(()),
            (Access::Staff, Caller::Staff(_)) => Self { access: READ, ..*self }.check(caller),
            (Access::Admin | Access::Staff, _) => Err(admin_required()),
            (Access::With(scopes), _) if scopes.include(Scopes::ENDPOINTS_WRITE) && !caller.may_write() => {
                forbidden("this token cannot change endpoints; use one that can", ProblemReason::ReadOnlyAccess)
            }
            (Access::With(scopes), _) => {
                let names = scopes.names_lacked_by(caller).join(" and ");
                forbidden(&format!("this token lacks the scope {names}"), ProblemReason::ScopeRequired)
            }
        }
    }
}
