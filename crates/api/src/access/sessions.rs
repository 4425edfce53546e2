//! Creates and revokes workspace tokens, and the one-time codes that open the console.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::ephemeral::EphemeralKey;
use serde::{Deserialize, Serialize};
use url::Url;
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::access::auth::Admin;
use crate::access::grant::{Grant, TOKEN_NAME_CHARS_MAX, TOKEN_TTL_MAX_S};
use crate::access::scopes::Scopes;
use crate::access::signing_keys::Purpose;
use crate::access::tokens::SignedGrant;
use crate::console::console_page::ConsolePage;
use crate::document::schemas;
use crate::request::body::{Body, integer_or_null, null_as_default};
use crate::request::fields;
use crate::request::path::WorkspacePath;
use crate::{Code, Problem, Service, audit, problem};

/// The default lifetime of a token, in seconds.
const TTL_DEFAULT_S: u64 = 60 * 60;

/// How long a one-time code can be used.
pub const CODE_TTL: Duration = Duration::from_secs(10 * 60);

/// Bytes of randomness in a one-time code.
const CODE_BYTES: usize = 24;

/// The purpose of a one-time code's own signature. It covers the expiry, in Unix seconds, and the random bytes.
const LINK: Purpose = Purpose(b"recadero code in a link, first form\0");

/// The path at which the console accepts a one-time code, relative to its base.
pub const CONSOLE_ENTRY: &str = "console/enter";

/// The settings of a new workspace token.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewToken {
    #[serde(default, deserialize_with = "integer_or_null")]
    ttl_seconds: Option<u64>,
    #[serde(default, deserialize_with = "null_as_default")]
    name: String,
    scopes: Option<Vec<String>>,
    read_only: Option<bool>,
    page: Option<String>,
}

impl PartialSchema for NewToken {
    fn schema() -> RefOr<Schema> {
        schemas::new_token().into()
    }
}

impl ToSchema for NewToken {}

/// A workspace token, with a link to the console.
#[derive(Serialize, ToSchema)]
#[schema(as = Token)]
pub struct CreatedToken {
    /// The token, `rwt_…`. Send it as a bearer token. It is not shown again.
    token: String,
    /// When the token expires.
    #[schema(format = DateTime)]
    expires_at: String,
    /// A link that opens the console with the access of the token. It works once, within 10 minutes. If
    /// `RECADERO_PUBLIC_URL` is not set, the link is relative to the address of the service. Null if the token lacks
    /// the scope `endpoints:read`. A `HEAD` request does not use the link up.
    #[schema(format = "uri-reference", required = true)]
    console_url: Option<String>,
    /// Texts for people about limits that the scopes do not suggest. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    warnings: Vec<&'static str>,
}

/// Create a workspace token
///
/// The token gives access to this workspace only. It is valid until one of these happens:
///
/// - The token expires.
/// - The workspace's tokens are revoked, or the workspace is deleted.
/// - The key that signed the token is removed from `RECADERO_TOKEN_KEYS`.
///
/// Requires an admin token. Otherwise, a workspace token could be used to create another one before it expires.
///
/// `page` must be one of these paths, in the token's workspace:
///
/// - `/console/workspaces/{workspace}`, and below it `events`, `events/{event}`, `event-types`, `notices`, `audit`,
///   `erase` and `endpoints/new`
/// - `/console/workspaces/{workspace}/endpoints/{endpoint}`, and below it `enable`, `attempts`, `queue`, `dropped`,
///   `settings`, `edit`, `signatures`, `test` and `events/{event}`
///
/// Creating a deleted workspace again does not bring its tokens back. While Redis is unavailable, a process checks
/// tokens against what it last knew of the workspace, and answers 503 if it knows nothing.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/tokens",
    operation_id = "create_token",
    tag = "Workspaces",
    params(WorkspacePath),
    request_body = NewToken,
    responses(
        (status = 201, body = CreatedToken),
        (status = 409, description = "`conflict`: `RECADERO_TOKEN_KEYS` is not set, so tokens cannot be signed",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(service): State<Arc<Service>>,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    Body(settings): Body<NewToken>,
) -> Result<(StatusCode, Json<CreatedToken>), Problem> {
    Ok((StatusCode::CREATED, Json(service.create_token(workspace, settings).await?)))
}

/// Checks the lifetime of a new token, in seconds.
pub(crate) fn check_ttl(ttl_s: u64) -> Result<u64, Problem> {
    if (1..=TOKEN_TTL_MAX_S).contains(&ttl_s) {
        return Ok(ttl_s);
    }
    Err(Problem::with_field(Code::InvalidBody, "ttl_seconds", format!("must be 1 to {TOKEN_TTL_MAX_S}")))
}

pub(crate) fn no_token_key() -> Problem {
    let detail = "there is no key to sign tokens; set RECADERO_TOKEN_KEYS to a key of at least 32 characters";
    Problem::new(Code::Conflict, detail)
}

fn check_page(text: &str, workspace: &WorkspaceId, scopes: Scopes) -> Result<ConsolePage, Problem> {
    let sentence = match ConsolePage::parse(text) {
        None => format!(
            "must be the path of a page of the workspace, without a query, such as /console/workspaces/{workspace}/notices"
        ),
        Some(page) if page.workspace() != workspace => "belongs to another workspace".to_owned(),
        Some(_) if !scopes.include(Scopes::ENDPOINTS_READ) => {
            "needs the scope endpoints:read, without which there is no console_url".to_owned()
        }
        Some(page) => return Ok(page),
    };
    Err(Problem::with_field(Code::InvalidBody, "page", sentence))
}

/// Revoke all tokens of a workspace
///
/// Revokes all existing tokens of the workspace, with the console sessions that they opened and their unused
/// `console_url`s. Every replica refuses them within a second. Requires an admin token.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/tokens/revoke-all",
    operation_id = "revoke_tokens",
    tag = "Workspaces",
    params(WorkspacePath),
    responses((status = 204, description = "The tokens are revoked.")),
)]
pub async fn revoke_all(
    State(service): State<Arc<Service>>,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
) -> Result<StatusCode, Problem> {
    service.revoke_tokens(&workspace).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl Service {
    /// Creates a workspace token, with a link to the console if it may read there.
    async fn create_token(&self, workspace: WorkspaceId, settings: NewToken) -> Result<CreatedToken, Problem> {
        let ttl_s = check_ttl(settings.ttl_seconds.unwrap_or(TTL_DEFAULT_S))?;
        let name = fields::text("name", settings.name, TOKEN_NAME_CHARS_MAX)?;
        let scopes = match (settings.scopes, settings.read_only.unwrap_or_default()) {
            (None, false) => Scopes::MANAGE,
            (None, true) => Scopes::READ_ONLY,
            (Some(names), false) => Scopes::parse(&names)?,
            (Some(_), true) => {
                return Err(Problem::with_field(Code::InvalidBody, "scopes", "cannot be combined with read_only"));
            }
        };
        let page = settings.page.map(|page| check_page(&page, &workspace, scopes)).transpose()?;
        audit::describe(|details| details.token = Some(name.clone()).filter(|name| !name.is_empty()));
        let until_s = self.clock.unix().as_secs() + ttl_s;
        let generation = self.generation_for_new_token(&workspace).await?;
        let grant = Grant { workspace, scopes, name, until_s, generation };
        let token = self.tokens.sign(&grant).ok_or_else(no_token_key)?;
        let console_url = match scopes.include(Scopes::ENDPOINTS_READ) {
            true => {
                let code = self.create_code(&grant).await?.ok_or_else(no_token_key)?;
                if let Some(page) = page {
                    self.store.put_if_absent(&page_name(&code), &page.to_string(), CODE_TTL).await?;
                }
                Some(console_url(self.public_url.as_ref(), &code))
            }
            false => None,
        };
        Ok(CreatedToken {
            token: token.reveal().to_owned(),
            expires_at: rfc3339(until_s * 1000),
            console_url,
            warnings: scopes.warnings(),
        })
    }

    /// Creates a code that opens the console once. The store only has its digest. `None` if there is no key to sign
    /// with.
    pub async fn create_code(&self, grant: &Grant) -> Result<Option<String>, Problem> {
        let (Some(signed), Some(key)) = (self.tokens.sign_for_code(grant), self.tokens.keys.first()) else {
            return Ok(None);
        };
        let until_s = (self.clock.unix() + CODE_TTL).as_secs();
        let random: [u8; CODE_BYTES] = rand::random();
        let code = self.tokens.keys.sign(key, LINK, &[&until_s.to_be_bytes()[..], &random].concat());
        self.store.put_if_absent(&code_name(&code), &signed, CODE_TTL).await?;
        Ok(Some(code))
    }

    /// Whether a one-time code has a valid signature and has not expired. Only the store knows whether it was used.
    pub fn is_code_authentic(&self, code: &str) -> bool {
        let until_s = self.tokens.keys.verify(LINK, code).and_then(|code| code.bytes.first_chunk().copied());
        until_s.is_some_and(|until_s| self.clock.unix().as_secs() <= u64::from_be_bytes(until_s))
    }

    /// Whether to look for a code in the store. From an address at its limit, only authentic codes are looked up: guesses
    /// cost the store nothing, and valid links still work.
    pub fn may_look_up(&self, code: &str, address: IpAddr) -> bool {
        !self.limiters.invalid_tokens.is_at_limit(address, self.clock.monotonic()) || self.is_code_authentic(code)
    }

    /// The grant of a one-time code. The code cannot be used again.
    pub async fn redeem_code(&self, code: &str) -> Result<Option<SignedGrant>, Problem> {
        self.require_data()?;
        // Otherwise a missing replica would use up the code, and open no session.
        self.store.await_replicas(None).await?;
        let signed = self.store.get_and_delete(&code_name(code)).await?;
        self.verify_code(signed).await
    }

    /// Takes the page that was stored with a one-time code of this workspace, if there is one.
    pub async fn take_page_of_code(&self, code: &str, workspace: &WorkspaceId) -> Result<Option<ConsolePage>, Problem> {
        let page = self.store.get_and_delete(&page_name(code)).await?;
        Ok(page.and_then(|page| ConsolePage::parse(&page)).filter(|page| page.workspace() == workspace))
    }

    /// The grant of a one-time code, which can still be redeemed.
    pub async fn peek_code(&self, code: &str) -> Result<Option<SignedGrant>, Problem> {
        let signed = self.store.get(&code_name(code)).await?;
        self.verify_code(signed).await
    }

    async fn verify_code(&self, signed: Option<String>) -> Result<Option<SignedGrant>, Problem> {
        match signed.and_then(|text| self.tokens.verify_for_code(&text, self.clock.unix())) {
            Some(signed) if !self.is_revoked(&signed.grant).await? => Ok(Some(signed)),
            _ => Ok(None),
        }
    }
}

fn code_name(code: &str) -> EphemeralKey {
    EphemeralKey::of(&["console code", code])
}

fn page_name(code: &str) -> EphemeralKey {
    EphemeralKey::of(&["page of a console code", code])
}

/// A link below `RECADERO_PUBLIC_URL`, or a path if that is not set. The link is not built from the `Host` header: a
/// client could set it to a server of its own, which would then get the code.
fn console_url(base: Option<&Url>, code: &str) -> String {
    let base = base.map(Url::as_str).unwrap_or_default();
    format!("{}/{CONSOLE_ENTRY}?code={code}", base.trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_link_to_the_console_begins_with_the_public_url_or_is_relative() {
        let base: Url = "https://hooks.example/platform/".parse().unwrap();
        assert_eq!(console_url(Some(&base), "c"), "https://hooks.example/platform/console/enter?code=c");
        assert_eq!(console_url(None, "c"), "/console/enter?code=c");
    }
}
