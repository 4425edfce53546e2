//! Reads workspaces and endpoints from the API, as the file has them.

use std::slice::Chunks;

use anyhow::{Context, bail};
use futures_util::{StreamExt, TryStreamExt, stream};
use reqwest::{Method, StatusCode};
use serde_json::Value;

use super::file::Workspace;
use super::progress::Progress;
use super::response;
use crate::cli::client::{Client, OTHER_RELEASE, PAGE_SIZE, Refusal, with_query};

/// The number of requests at the same time.
pub const REQUESTS_AT_ONCE: usize = 8;

/// The number of workspaces in one request. With long ids, its URL still passes a proxy that allows 8 KiB.
const WORKSPACES_PER_REQUEST: usize = 50;

/// Divides workspaces among requests. A few large workspaces are read at the same time too.
pub fn parts_of<T>(workspaces: &[T]) -> Chunks<'_, T> {
    workspaces.chunks((workspaces.len() / REQUESTS_AT_ONCE).clamp(1, WORKSPACES_PER_REQUEST))
}

/// The list of these workspaces with their endpoints.
pub fn path_of_workspaces(ids: &[&str]) -> String {
    with_query("/v1/workspaces", &[("ids", Some(ids.join(","))), ("include", Some("endpoints".to_owned()))])
}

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

    /// Fetches those of these workspaces that were set up or have endpoints, with their endpoints.
    pub async fn workspaces_among(&self, ids: &[&str], with_secrets: bool) -> anyhow::Result<Vec<Workspace>> {
        let responses = match ids {
            // The token of a workspace cannot read the list.
            [id] => Vec::from_iter(self.request_optional(Method::GET, &format!("/v1/workspaces/{id}"), None).await?),
            _ => self.list(&path_of_workspaces(ids)).await?,
        };
        let mut workspaces = Vec::with_capacity(responses.len());
        for response in responses {
            workspaces.push(self.with_endpoints(response, with_secrets).await?);
        }
        Ok(workspaces)
    }

    /// Fetches all workspaces with their endpoints.
    pub async fn workspaces(&self, with_secrets: bool) -> anyhow::Result<Vec<Workspace>> {
        let ids = self.workspace_ids().await?;
        let ids: Vec<_> = ids.iter().map(String::as_str).collect();
        let mut progress = Progress::new("read", ids.len());
        let parts = stream::iter(parts_of(&ids)).map(|ids| self.workspaces_among(ids, with_secrets));
        parts.buffered(REQUESTS_AT_ONCE).inspect_ok(|part| progress.add(part.len())).try_concat().await
    }

    pub async fn workspace_ids(&self) -> anyhow::Result<Vec<String>> {
        Ok(self.all("/v1/workspaces").await?.iter().map(|workspace| workspace.text("id")).collect())
    }

    async fn with_endpoints(&self, mut response: Value, with_secrets: bool) -> anyhow::Result<Workspace> {
        let included = response.as_object_mut().and_then(|fields| fields.remove("endpoints"));
        let mut workspace = response::workspace(response).context(OTHER_RELEASE)?;
        let path = format!("/v1/workspaces/{}/endpoints", workspace.id);
        let mut responses = match included {
            Some(Value::Array(responses)) => responses,
            _ => self.list(&path).await?,
        };
        if with_secrets {
            responses = self.reveal_secrets(&path, &responses).await?;
        }
        let mut endpoints = Vec::with_capacity(responses.len());
        for response in responses {
            endpoints.push(response::endpoint(response).context(OTHER_RELEASE)?);
        }
        workspace.endpoints = Some(endpoints);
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
        let mut cursor = None;
        loop {
            let page = with_query(path, &[("limit", Some(PAGE_SIZE.to_string())), ("cursor", cursor)]);
            let Value::Object(mut page) = self.request(Method::GET, &page, None).await? else {
                bail!("GET {path}: the response is not a list");
            };
            if let Some(Value::Array(data)) = page.remove("data") {
                items.extend(data);
            }
            match page.remove("next_cursor") {
                Some(Value::String(next)) => cursor = Some(next),
                _ => return Ok(items),
            }
        }
    }
}
