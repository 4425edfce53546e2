//! A client of the HTTP API for these commands.

use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use futures_util::{StreamExt, TryStreamExt, stream};
use reqwest::Method;
use serde_json::Value;
use url::Url;

use super::file::{Endpoint, Workspace};
use super::progress::Progress;
use super::response;
use crate::cli::unreachable::unreachable;
use crate::input::flags::ApiToken;

/// The timeout of a request. It is longer than the API's own, so the API's error arrives first.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The number of items per page of a list.
const PAGE_SIZE: usize = 200;

/// The number of workspaces that are read at the same time.
pub const WORKSPACES_AT_ONCE: usize = 8;

const OTHER_RELEASE: &str = "unexpected response; the API may be of another release";

/// A client of the HTTP API.
pub struct Client {
    http: reqwest::Client,
    base: Url,
    token: ApiToken,
}

impl Client {
    /// Creates a client for the API at `base`.
    pub fn new(base: Url, token: ApiToken) -> anyhow::Result<Self> {
        Ok(Self { http: reqwest::Client::builder().timeout(TIMEOUT).build()?, base, token })
    }

    /// Sends a request, and returns the body of the response, or `null`. Every status other than 2xx is an error.
    pub async fn request(&self, method: Method, path: &str, body: Option<&Value>) -> anyhow::Result<Value> {
        match self.request_optional(method.clone(), path, body).await? {
            Some(response) => Ok(response),
            None => bail!("{method} {path}: not found"),
        }
    }

    /// Like [`Client::request`], but returns `None` for the status 404.
    pub async fn request_optional(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> anyhow::Result<Option<Value>> {
        // A workspace's id can have these, which some proxies refuse or change.
        let encoded = path.replace('|', "%7C").replace('+', "%2B");
        let url = format!("{}{encoded}", self.base.as_str().trim_end_matches('/'));
        let mut request = self.http.request(method.clone(), url).bearer_auth(self.token.as_str());
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        let response = request.send().await.map_err(|error| anyhow!("{}", unreachable(&self.base, &error)))?;
        let status = response.status();
        let bytes = response.bytes().await.with_context(|| format!("{method} {path}"))?;
        let body = response::body(&bytes).unwrap_or_default();
        match status.as_u16() {
            200..300 => Ok(Some(body)),
            404 => Ok(None),
            code => bail!(
                "{method} {path}: {status}: {}{}",
                body["detail"].as_str().unwrap_or("no detail"),
                self.token.advice(code)
            ),
        }
    }

    /// Fetches a workspace with its endpoints. `None` if it was never set up and has no endpoints.
    pub async fn workspace(&self, id: &str) -> anyhow::Result<Option<Workspace>> {
        let path = format!("/v1/workspaces/{id}");
        let Some(response) = self.request_optional(Method::GET, &path, None).await? else { return Ok(None) };
        self.with_endpoints(response, false).await.map(Some)
    }

    /// Fetches all workspaces with their endpoints.
    pub async fn workspaces(&self, with_secrets: bool) -> anyhow::Result<Vec<Workspace>> {
        let workspaces = self.list("/v1/workspaces").await?;
        let mut progress = Progress::new("read", workspaces.len());
        let complete = stream::iter(workspaces).map(|workspace| self.with_endpoints(workspace, with_secrets));
        complete.buffered(WORKSPACES_AT_ONCE).inspect(|_| progress.add()).try_collect().await
    }

    async fn with_endpoints(&self, workspace: Value, with_secrets: bool) -> anyhow::Result<Workspace> {
        let mut workspace = response::workspace(workspace).context(OTHER_RELEASE)?;
        let path = format!("/v1/workspaces/{}/endpoints", workspace.id);
        let mut endpoints = self.list(&path).await?;
        if with_secrets {
            endpoints = self.reveal_secrets(&path, &endpoints).await?;
        }
        let endpoints: Result<Vec<Endpoint>, _> = endpoints.into_iter().map(response::endpoint).collect();
        workspace.endpoints = Some(endpoints.context(OTHER_RELEASE)?);
        Ok(workspace)
    }

    /// Fetches the endpoints of a list again, with their secrets. Those that were deleted in between are left out.
    async fn reveal_secrets(&self, path: &str, endpoints: &[Value]) -> anyhow::Result<Vec<Value>> {
        let mut revealed = Vec::with_capacity(endpoints.len());
        for endpoint in endpoints {
            let path = format!("{path}/{}/reveal-secret?export=true", endpoint["id"].as_str().context(OTHER_RELEASE)?);
            let Some(endpoint) = self.request_optional(Method::POST, &path, None).await? else { continue };
            if !endpoint["export"].is_object() {
                bail!("the service is of an earlier release, which cannot export secrets; upgrade it first");
            }
            revealed.push(endpoint);
        }
        Ok(revealed)
    }

    /// Fetches all pages of a list.
    async fn list(&self, path: &str) -> anyhow::Result<Vec<Value>> {
        let mut items = Vec::new();
        let mut cursor = String::new();
        loop {
            let page = format!("{path}?limit={PAGE_SIZE}&cursor={cursor}");
            let Value::Object(mut page) = self.request(Method::GET, &page, None).await? else {
                bail!("GET {path}: the response is not a list");
            };
            if let Some(Value::Array(data)) = page.remove("data") {
                items.extend(data);
            }
            match page.remove("next_cursor") {
                Some(Value::String(next)) => cursor = next,
                _ => return Ok(items),
            }
        }
    }
}
