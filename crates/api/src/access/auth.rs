//! Authentication, with an admin token, a staff token or the token of one workspace.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::extract::{FromRequestParts, MatchedPath, Request, State};
use axum::http::request::Parts;
use axum::http::{Extensions, HeaderMap, header};
use axum::middleware::Next;
use axum::response::Response;
use recadero_core::ids::WorkspaceId;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::security::sha256;
use subtle::ConstantTimeEq;

use crate::access::grant::Grant;
use crate::access::operations::{Operation, PUBLISH};
use crate::access::scopes::Scopes;
use crate::access::signing_keys::{KeyIndex, SigningKeys};
use crate::console::console_session::Session;
use crate::serve::{ClientAddress, changes};
use crate::{Code, Problem, ProblemReason, Service, StaffGrant, audit};

/// The authenticated caller. Every request behind `authenticate` has one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Caller {
    /// Has access to everything.
    Admin,
    /// Has the access that the grant describes.
    Workspace(Grant),
    /// Has access to all workspaces, within the scopes of the grant.
    Staff(StaffGrant),
}

impl Caller {
    /// Whether the caller has access to a workspace.
    pub fn has_access_to(&self, workspace: &WorkspaceId) -> bool {
        match self {
            Self::Admin | Self::Staff(_) => true,
            Self::Workspace(grant) => grant.workspace == *workspace,
        }
    }

    /// The only workspace that the caller has access to. `None` for administrators and staff.
    pub fn workspace(&self) -> Option<&WorkspaceId> {
        match self {
            Self::Admin | Self::Staff(_) => None,
            Self::Workspace(grant) => Some(&grant.workspace),
        }
    }

    /// Whether the caller may change endpoints.
    pub fn may_write(&self) -> bool {
        self.has(Scopes::ENDPOINTS_WRITE)
    }

    /// Whether the caller may see payloads, and the responses that can repeat them.
    pub fn may_read_payloads(&self) -> bool {
        self.has(Scopes::PAYLOADS_READ)
    }

    /// Whether the caller may create endpoints and change their URLs. Whoever chooses where events go can read them.
    pub fn may_choose_urls(&self) -> bool {
        self.has(Scopes::MANAGE)
    }

    /// Whether the caller has all of these scopes.
    pub fn has(&self, scopes: Scopes) -> bool {
        match self {
            Self::Admin => true,
            Self::Workspace(grant) => grant.scopes.include(scopes),
            Self::Staff(grant) => grant.scopes.include(scopes),
        }
    }

    /// The name of the caller's token, if it has one.
    pub fn token_name(&self) -> Option<&str> {
        match self {
            Self::Admin => None,
            Self::Workspace(grant) => Some(grant.name.as_str()).filter(|name| !name.is_empty()),
            Self::Staff(grant) => Some(&grant.name),
        }
    }
}

impl Service {
    /// The caller with this token, as far as this process can tell without asking the store.
    pub fn caller(&self, token: &str) -> Option<Caller> {
        if self.admin_tokens.contains(token) {
            return Some(Caller::Admin);
        }
        if let Some((grant, _)) = self.verify_staff_token(token) {
            return Some(Caller::Staff(grant));
        }
        let grant = self.tokens.verify(token, self.clock.unix())?;
        (!self.tokens.generations.is_revoked(&grant)).then_some(Caller::Workspace(grant))
    }

    /// Whether the token of a caller has been revoked. Fails for all but administrators while the store has lost its data.
    pub(crate) async fn has_lost_access(&self, caller: &Caller) -> Result<bool, Problem> {
        match caller {
            Caller::Admin => Ok(false),
            Caller::Staff(grant) => self.is_staff_token_revoked(grant).await,
            Caller::Workspace(grant) => {
                self.require_data()?;
                self.is_revoked(grant).await
            }
        }
    }

    /// Refuses what would show customers a store that has lost its data.
    pub(crate) fn require_data(&self) -> Result<(), Problem> {
        if !self.store.is_data_lost() {
            return Ok(());
        }
        let problem = Problem::new(Code::StoreUnavailable, "the store is unavailable; try again later");
        Err(problem.with_reason(ProblemReason::StoreUnavailable))
    }

    /// The error for an invalid token or one-time code. Counts it against the client's address.
    pub fn invalid_token(&self, address: IpAddr) -> Problem {
        if self.limiters.invalid_tokens.count(address, self.clock.monotonic()) {
            let detail = "too many invalid tokens from this address; try again in a minute";
            return Problem::new(Code::RateLimited, detail);
        }
        Problem::new(Code::Unauthorized, "this token is invalid or has expired")
    }
}

/// The admin tokens, as digests. Digests all have the same length, and comparing them reveals nothing about the tokens.
#[derive(Clone)]
pub struct AdminTokens {
    digests: Vec<[u8; 32]>,
    /// The digests as keys, in the same order. They sign the sessions of administrators.
    pub keys: SigningKeys,
}

impl AdminTokens {
    /// Computes the digests of the tokens.
    pub fn new(tokens: &[Sensitive]) -> Self {
        let digests: Vec<_> = tokens.iter().map(|token| digest(token.reveal())).collect();
        Self { keys: SigningKeys::new(&digests), digests }
    }

    /// Whether this is an admin token. The duration of the check does not depend on how much of the token is right.
    pub fn contains(&self, token: &str) -> bool {
        self.key_of(token).is_some()
    }

    /// The key that belongs to an admin token. `None` if this is not one.
    pub fn key_of(&self, token: &str) -> Option<KeyIndex> {
        let token = digest(token);
        let mut matching = None;
        for (known, key) in self.digests.iter().zip(self.keys.indexes()) {
            if known.ct_eq(&token).into() {
                matching = Some(key);
            }
        }
        matching
    }
}

fn digest(token: &str) -> [u8; 32] {
    sha256::digest(&[token.as_bytes()])
}

/// How a request has proved who sends it.
#[derive(Clone, Copy)]
pub enum Proof<'a> {
    Token(&'a Caller),
    Session(&'a Session),
}

impl<'a> Proof<'a> {
    /// Whose access the request has. Whoever views a workspace as its customer has only that of the view.
    pub(crate) fn access(self) -> &'a Caller {
        match self {
            Self::Token(caller) => caller,
            Self::Session(session) => session.access(),
        }
    }

    /// Whom the audit log names.
    pub(crate) fn actor(self) -> &'a Caller {
        match self {
            Self::Token(caller) => caller,
            Self::Session(session) => &session.caller,
        }
    }

    pub(crate) fn is_console(self) -> bool {
        matches!(self, Self::Session(_))
    }
}

/// Runs an operation for a request of the API or the console: checks access, adds the [`Caller`] to the request, and
/// records what it does. This is done here, and not in the handlers, so that no route can forget it.
pub async fn perform(
    service: &Arc<Service>,
    operation: &Operation,
    proof: Proof<'_>,
    mut request: Request,
    next: Next,
) -> Result<Response, Problem> {
    operation.check(proof.access())?;
    if operation.waits_for_replicas() {
        changes::begin(service, &mut request).await?;
    }
    request.extensions_mut().insert(proof.access().clone());
    Ok(audit::record(service, operation, proof.actor(), proof.is_console(), request, next).await)
}

/// The middleware before every route of the API. Responds with 401 without a valid token.
pub(crate) async fn authenticate(
    State(service): State<Arc<Service>>,
    path: MatchedPath,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let Some(token) = bearer(request.headers()) else {
        return Err(Problem::new(Code::Unauthorized, "there is no token; send `Authorization: Bearer TOKEN`"));
    };
    let address = client_address(request.extensions());
    let caller = service.caller(token).ok_or_else(|| service.invalid_token(address))?;
    let operation = Operation::find(request.method(), path.as_str()).ok_or_else(unknown_operation)?;
    let is_revoked = match &caller {
        // Publishing needs no data.
        Caller::Workspace(grant) if operation.access == PUBLISH => service.is_revoked(grant).await?,
        caller => service.has_lost_access(caller).await?,
    };
    if is_revoked {
        return Err(service.invalid_token(address));
    }
    perform(&service, operation, Proof::Token(&caller), request, next).await
}

/// The error for an operation without access rules. A test checks that all have some.
fn unknown_operation() -> Problem {
    Problem::new(Code::NotFound, "there is no such operation")
}

/// The address against which the invalid tokens of a request are counted.
pub fn client_address(extensions: &Extensions) -> IpAddr {
    extensions.get::<ClientAddress>().map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |client| client.0)
}

/// The bearer token of a request.
pub fn bearer(headers: &HeaderMap) -> Option<&str> {
    let (scheme, token) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Proof that the caller is an administrator.
pub struct Admin;

impl<S: Send + Sync> FromRequestParts<S> for Admin {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        match parts.extensions.get::<Caller>() {
            Some(Caller::Admin) => Ok(Self),
            _ => Err(admin_required()),
        }
    }
}

/// Proof that the caller is an administrator or one of the staff.
pub struct Staff;

impl<S: Send + Sync> FromRequestParts<S> for Staff {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        match parts.extensions.get::<Caller>() {
            Some(Caller::Admin | Caller::Staff(_)) => Ok(Self),
            _ => Err(admin_required()),
        }
    }
}

pub(crate) fn admin_required() -> Problem {
    Problem::new(Code::Forbidden, "this request requires an admin token").with_reason(ProblemReason::AdminRequired)
}
