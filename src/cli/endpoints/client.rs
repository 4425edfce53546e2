//! Reads workspaces and endpoints from the API, as the file has them.

use anyhow::{Context, bail};
use futures_util::{StreamExt, TryStreamExt, stream};
use reqwest::{Method, StatusCode};
use serde_json::Value;

use super::file::{Endpoint, Workspace};
use super::progress::Progress;
use super::response;
use crate::cli::client::{Client, OTHER_RELEASE, PAGE_SIZE, Refusal};

/// The number of workspaces that are read at the same time.
pub const WORKSPACES_AT_ONCE: usize = 8;

impl Client {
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
        match self.send(method, path, body).await {
            Ok(bytes) => Ok(Some(response::body(&bytes).unwrap_or_default())),
            Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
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
