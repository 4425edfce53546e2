//! Extracts the workspace, endpoint and event from the path of a request.
//!
//! The extractors also check access: a handler that has a workspace may work on it.

use axum::extract::{FromRequestParts, RawPathParams};
use axum::http::request::Parts;
use recadero_core::ids::{EndpointId, EventId, WORKSPACE_RULE, WorkspaceId};
use recadero_core::parsing::host::{HOST_RULE, HostPattern};
use recadero_core::reporting::notice::Channel;
use utoipa::IntoParams;

use super::segment;
use crate::access::auth::Caller;
use crate::{Code, Problem, ProblemReason};

/// The workspace in the path. The caller has access to it.
#[derive(IntoParams)]
#[into_params(names("workspace"), parameter_in = Path)]
pub struct WorkspacePath(
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub WorkspaceId,
);

/// The workspace and one of its channels for notices in the path. The caller has access to the workspace.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct NoticePath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The channel: `slack`, `teams` or `webhook`.
    #[param(value_type = String, pattern = "^(slack|teams|webhook)$")]
    pub channel: Channel,
}

/// One of a workspace's addresses for notices in the path. The caller has access to the workspace.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct AddressPath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The id of the address.
    #[param(pattern = "^na_[0-9a-f]{32}$")]
    pub id: String,
}

/// The endpoint in the path. The caller has access to its workspace, but the endpoint does not have to exist.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct EndpointPath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The id of the endpoint.
    #[param(value_type = String, pattern = "^ep_[A-Za-z0-9]{1,125}$")]
    pub endpoint: EndpointId,
}

/// The contact in the path. The caller has access to its workspace.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct ContactPath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The id of the contact on the platform, or its `reference`. Behind a proxy, write an id with a slash as `~base64~` and its base64url.
    pub contact: String,
}

/// The event and the endpoint in the path. The caller has access to their workspace, but neither needs to exist.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct EventPath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The id of the endpoint.
    #[param(value_type = String, pattern = "^ep_[A-Za-z0-9]{1,125}$")]
    pub endpoint: EndpointId,
    /// The id of the event. Behind a proxy, write an id with a slash as `~base64~` and its base64url.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)([!-~]{1,128}|~base64~[A-Za-z0-9_=-]{1,172})$")]
    pub event: EventId,
}

/// The event in the path, at whichever endpoints. The caller has access to its workspace, but it does not have to exist.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct WorkspaceEventPath {
    /// The id of the workspace.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)[A-Za-z0-9._:@|+=-]{1,128}$")]
    pub workspace: WorkspaceId,
    /// The id of the event. Behind a proxy, write an id with a slash as `~base64~` and its base64url.
    #[param(value_type = String, pattern = "^(?!\\.{1,2}$)([!-~]{1,128}|~base64~[A-Za-z0-9_=-]{1,172})$")]
    pub event: EventId,
}

/// The id of a staff token in the path. It does not have to exist.
#[derive(IntoParams)]
#[into_params(names("id"), parameter_in = Path)]
pub struct StaffTokenPath(
    /// The id of the staff token.
    #[param(pattern = "^st_[0-9a-f]{19}$")]
    pub String,
);

impl<S: Send + Sync> FromRequestParts<S> for StaffTokenPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        path_parameter(parts, state, "id").await.map(Self)
    }
}

/// The id of a recall in the path. It does not have to exist.
#[derive(IntoParams)]
#[into_params(names("id"), parameter_in = Path)]
pub struct RecallPath(
    /// The id of the recall.
    #[param(pattern = "^rcl_[0-9a-f]{32}$")]
    pub String,
);

impl<S: Send + Sync> FromRequestParts<S> for RecallPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        path_parameter(parts, state, "id").await.map(Self)
    }
}

/// The host in the path.
#[derive(IntoParams)]
#[into_params(names("host"), parameter_in = Path)]
pub struct HostPath(
    /// A host such as `hooks.example.com`, or all hosts below a domain: `*.example.com`. It can have a port.
    #[param(value_type = String)]
    pub HostPattern,
);

impl<S: Send + Sync> FromRequestParts<S> for HostPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let host = HostPattern::parse(&path_parameter(parts, state, "host").await?);
        host.map(Self).ok_or_else(|| Problem::with_field(Code::InvalidBody, "host", HOST_RULE))
    }
}

impl<S: Send + Sync> FromRequestParts<S> for WorkspacePath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let workspace = path_parameter(parts, state, "workspace").await?;
        let workspace = WorkspaceId::parse(&workspace).ok_or_else(|| {
            Problem::with_field(Code::InvalidBody, "workspace", WORKSPACE_RULE)
                .with_reason(ProblemReason::InvalidWorkspaceId)
        })?;
        match parts.extensions.get::<Caller>() {
            Some(caller) if caller.has_access_to(&workspace) => Ok(Self(workspace)),
            Some(_) => Err(Problem::new(Code::Forbidden, "this token is for another workspace")
                .with_reason(ProblemReason::NoWorkspaceAccess)),
            None => Err(Problem::new(Code::Unauthorized, "send a token")),
        }
    }
}

impl<S: Send + Sync> FromRequestParts<S> for NoticePath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let WorkspacePath(workspace) = WorkspacePath::from_request_parts(parts, state).await?;
        let name = path_parameter(parts, state, "channel").await?;
        let channel = Channel::WITH_URL.into_iter().find(|channel| channel.as_str() == name);
        let unknown = || {
            Problem::new(Code::NotFound, "there is no such channel; use slack, teams or webhook")
                .with_reason(ProblemReason::PageNotFound)
        };
        Ok(Self { workspace, channel: channel.ok_or_else(unknown)? })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for AddressPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let WorkspacePath(workspace) = WorkspacePath::from_request_parts(parts, state).await?;
        Ok(Self { workspace, id: path_parameter(parts, state, "id").await? })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for EndpointPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let WorkspacePath(workspace) = WorkspacePath::from_request_parts(parts, state).await?;
        let endpoint = path_parameter(parts, state, "endpoint").await?;
        // No endpoint has a malformed id, so the store is not asked and never sees odd characters.
        if !is_endpoint_id(&endpoint) {
            return Err(Problem::no_endpoint());
        }
        Ok(Self { workspace, endpoint: EndpointId::trusted(endpoint) })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for EventPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let EndpointPath { workspace, endpoint } = EndpointPath::from_request_parts(parts, state).await?;
        let event = path_parameter(parts, state, "event").await?;
        let event = EventId::parse(&segment::id_of(&event)).ok_or_else(Problem::no_event)?;
        Ok(Self { workspace, endpoint, event })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for WorkspaceEventPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let WorkspacePath(workspace) = WorkspacePath::from_request_parts(parts, state).await?;
        let event = path_parameter(parts, state, "event").await?;
        let event = EventId::parse(&segment::id_of(&event)).ok_or_else(Problem::no_event)?;
        Ok(Self { workspace, event })
    }
}

impl<S: Send + Sync> FromRequestParts<S> for ContactPath {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let WorkspacePath(workspace) = WorkspacePath::from_request_parts(parts, state).await?;
        Ok(Self { workspace, contact: segment::id_of(&path_parameter(parts, state, "contact").await?) })
    }
}

/// Whether a text has the form of an endpoint's id.
pub(crate) fn is_endpoint_id(text: &str) -> bool {
    text.len() <= recadero_core::ids::ID_BYTES_MAX
        && text.strip_prefix("ep_").is_some_and(|rest| rest.bytes().all(|byte| byte.is_ascii_alphanumeric()))
}

async fn path_parameter<S: Send + Sync>(parts: &mut Parts, state: &S, name: &str) -> Result<String, Problem> {
    let params = RawPathParams::from_request_parts(parts, state).await;
    let params = params
        .map_err(|_| Problem::new(Code::NotFound, "the path is not UTF-8").with_reason(ProblemReason::PageNotFound))?;
    let parameter = params.iter().find(|(key, _)| *key == name);
    parameter.map(|(_, value)| value.to_owned()).ok_or_else(|| Problem::new(Code::NotFound, "there is no such route"))
}
