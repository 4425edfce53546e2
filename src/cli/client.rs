//! A client of the HTTP API, for the commands that use it.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, anyhow};
use bytes::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::text::{escape_invisible, one_line};
use recadero_http::Trust;
use reqwest::header::{CONTENT_TYPE, IF_NONE_MATCH, RETRY_AFTER};
use reqwest::{Method, RequestBuilder, StatusCode};
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use url::Url;

use super::unreachable::unreachable;
use crate::config::{ConfigError, environment};
use crate::input::flags::{self, ApiToken};

/// The timeout of a request. It is longer than the API's own, so the API's error arrives first.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The number of items per page of a list.
pub const PAGE_SIZE: usize = 200;

/// How often a request is repeated that was refused because of a rate limit.
const REPEATS_MAX: usize = 5;

/// The longest wait before such a repetition. If the API asks for more, the request fails.
const REPEAT_WAIT_MAX: Duration = Duration::from_secs(10);

/// The maximum length of the reason for a refusal.
const DETAIL_CHARS_MAX: usize = 2000;

/// What is encoded in a segment of a path and in a value of a query.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

const DEFAULT_API_URL: &str = "http://127.0.0.1:8080";

pub const OTHER_RELEASE: &str = "unexpected response; the API may be of another release, or --api-url may be wrong";

/// Where the API is, and the token for it.
#[derive(clap::Args, Clone)]
pub struct Api {
    /// URL of the API
    #[arg(long, visible_alias = "api", value_name = "URL", env = "RECADERO_API_URL")]
    #[arg(default_value = DEFAULT_API_URL, hide_env_values = true)]
    api_url: String,
    /// Token for the API, which is required; a staff token or a workspace token works within its scopes
    #[arg(long, visible_alias = "token", value_name = "TOKEN", env = "RECADERO_API_TOKEN", hide_env_values = true)]
    api_token: Option<String>,
}

impl Api {
    pub fn client(&self) -> anyhow::Result<Client> {
        Client::new(api_url(&self.api_url)?, ApiToken::required(self.api_token.as_deref())?)
    }
}

/// Parses the URL of the API. Clap's error would not name the variable, and would repeat a password.
pub fn api_url(text: &str) -> Result<Url, ConfigError> {
    let text = if text.trim().is_empty() { DEFAULT_API_URL } else { text };
    flags::url(text).map_err(|problem| ConfigError {
        option: "--api-url (RECADERO_API_URL)".to_owned(),
        problem: problem.to_owned(),
    })
}

/// Prepares the HTTP client of a command. It trusts the same certificates as deliveries.
pub fn http_client(url: &Url, timeout: Duration) -> anyhow::Result<reqwest::ClientBuilder> {
    let extra_roots = match environment::extra_roots() {
        // The variable may be meant for a container. Only a redirect could need it.
        Err(_) if url.scheme() == "http" => None,
        roots => roots?,
    };
    Ok(recadero_http::client(timeout, Trust::System(extra_roots.as_deref()))?)
}

/// A client of the HTTP API.
pub struct Client {
    http: reqwest::Client,
    base: Url,
    token: ApiToken,
}

/// A response with a status other than 2xx.
#[derive(Debug, thiserror::Error)]
#[error("{request}: {status}: {detail}")]
pub struct Refusal {
    /// The method and the path.
    request: String,
    pub status: StatusCode,
    /// The API's stable code of the error.
    pub code: String,
    pub detail: String,
    pub retry_after: Option<Duration>,
}

impl Refusal {
    /// Whether an error is a response with this status.
    pub fn has_status(error: &anyhow::Error, status: StatusCode) -> bool {
        error.downcast_ref::<Self>().is_some_and(|refusal| refusal.status == status)
    }
}

impl Client {
    /// Creates a client for the API at `base`.
    pub fn new(base: Url, token: ApiToken) -> anyhow::Result<Self> {
        Ok(Self { http: http_client(&base, TIMEOUT)?.build()?, base, token })
    }

    /// The same without any proxy that the environment names.
    pub fn direct(base: Url, token: ApiToken) -> anyhow::Result<Self> {
        Ok(Self { http: http_client(&base, TIMEOUT)?.no_proxy().build()?, base, token })
    }

    /// Sends a request, and returns the body of the response. Every status other than 2xx is a [`Refusal`].
    pub async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> anyhow::Result<Bytes> {
        self.execute(self.prepare(method.clone(), path, body), &method, path).await
    }

    fn prepare(&self, method: Method, path: &str, body: Option<&Value>) -> RequestBuilder {
        // A workspace's id can have these, which some proxies refuse or change.
        let encoded = path.replace('|', "%7C").replace('+', "%2B");
        let url = format!("{}{encoded}", self.base.as_str().trim_end_matches('/'));
        let mut request = self.http.request(method, url).bearer_auth(self.token.as_str());
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").body(body.to_string());
        }
        request
    }

    /// The method and the path are for errors.
    async fn execute(&self, request: RequestBuilder, method: &Method, path: &str) -> anyhow::Result<Bytes> {
        let response = request.send().await.map_err(|error| anyhow!("{}", unreachable(&self.base, &error)))?;
        let status = response.status();
        let seconds = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
        let bytes = response.bytes().await.with_context(|| format!("{method} {path}"))?;
        if status.is_success() {
            return Ok(bytes);
        }
        let problem: Value = serde_json::from_slice(&bytes).unwrap_or_default();
        let detail = one_line(problem["detail"].as_str().unwrap_or("no detail"), DETAIL_CHARS_MAX);
        Err(anyhow!(Refusal {
            request: format!("{method} {}", path.split('?').next().unwrap_or(path)),
            status,
            code: problem["code"].as_str().unwrap_or_default().to_owned(),
            detail,
            retry_after: seconds.map(Duration::from_secs),
        }))
    }

    /// Retrieves a resource.
    pub async fn get(&self, path: &str) -> anyhow::Result<Record> {
        Record::parse(&self.send_patiently(Method::GET, path, None).await?)
    }

    /// Asks for a change, and returns the response.
    pub async fn post(&self, path: &str, body: &Value) -> anyhow::Result<Record> {
        Record::parse(&self.send_patiently(Method::POST, path, Some(body)).await?)
    }

    /// Changes some fields of a resource, and returns it.
    pub async fn patch(&self, path: &str, body: &Value) -> anyhow::Result<Record> {
        Record::parse(&self.send_patiently(Method::PATCH, path, Some(body)).await?)
    }

    /// Deletes a resource, and returns the receipt.
    pub async fn delete(&self, path: &str) -> anyhow::Result<Record> {
        Record::parse(&self.send_patiently(Method::DELETE, path, None).await?)
    }

    /// Creates a resource, and returns it. If it exists, the API refuses with the status 412.
    pub async fn put_if_absent(&self, path: &str, body: &Value) -> anyhow::Result<Record> {
        let request = self.prepare(Method::PUT, path, Some(body)).header(IF_NONE_MATCH, "*");
        Record::parse(&self.execute(request, &Method::PUT, path).await?)
    }

    /// A link to a path of the service. It leaves out any credentials in the URL of the API.
    pub fn link(&self, path: &str) -> String {
        format!("{}{}{path}", self.base.origin().ascii_serialization(), self.base.path().trim_end_matches('/'))
    }

    /// Retrieves one page of a list.
    pub async fn page(&self, path: &str) -> anyhow::Result<Page> {
        Page::parse(&self.send_patiently(Method::GET, path, None).await?)
    }

    /// Retrieves all pages of a list.
    pub async fn all(&self, path: &str) -> anyhow::Result<Vec<Record>> {
        let (mut records, mut cursor) = (Vec::new(), None);
        loop {
            let parameters = [("limit", Some(PAGE_SIZE.to_string())), ("cursor", cursor)];
            let page = self.page(&with_query(path, &parameters)).await?;
            records.extend(page.records);
            cursor = page.next_cursor;
            if cursor.is_none() {
                return Ok(records);
            }
        }
    }

    /// Waits out short rate limits. A request that they refuse has had no effect.
    async fn send_patiently(&self, method: Method, path: &str, body: Option<&Value>) -> anyhow::Result<Bytes> {
        for _ in 0..REPEATS_MAX {
            let result = self.send(method.clone(), path, body).await;
            match result.as_ref().err().and_then(anyhow::Error::downcast_ref) {
                Some(Refusal { status: StatusCode::TOO_MANY_REQUESTS, retry_after: Some(wait), .. })
                    if *wait <= REPEAT_WAIT_MAX =>
                {
                    tokio::time::sleep(*wait).await;
                }
                _ => return result,
            }
        }
        self.send(method, path, body).await
    }

    /// Explains an empty list: a mistyped workspace has nothing, and is no error.
    pub async fn warn_if_unknown(&self, workspace: &WorkspaceId) {
        if let Err(error) = self.get(&workspace_path(workspace)).await
            && Refusal::has_status(&error, StatusCode::NOT_FOUND)
        {
            eprintln!("warning: the workspace {workspace} was never set up; check its id");
        }
    }
}

/// The path of a workspace.
pub fn workspace_path(workspace: &WorkspaceId) -> String {
    format!("/v1/workspaces/{}", workspace.path_segment())
}

/// The path of an endpoint.
pub fn endpoint_path(workspace: &WorkspaceId, endpoint: &EndpointId) -> String {
    format!("{}/endpoints/{}", workspace_path(workspace), encoded(endpoint.as_str()))
}

/// Encodes a text as a segment of a path, or as a value of a query.
pub fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The id of an event or a contact as a segment of a path.
pub fn path_segment(id: &str) -> String {
    recadero_api::request::segment::protect(id).unwrap_or_else(|| encoded(id))
}

/// Adds the parameters that have a value to a path.
pub fn with_query(path: &str, parameters: &[(&str, Option<String>)]) -> String {
    let pairs = parameters.iter().filter_map(|(name, value)| Some(format!("{name}={}", encoded(value.as_ref()?))));
    let separator = if path.contains('?') { '&' } else { '?' };
    format!("{path}{separator}{}", pairs.collect::<Vec<_>>().join("&"))
}

/// An object of a response. It keeps the text of its fields, because a [`Value`] would change the numbers of a payload.
#[derive(Deserialize)]
#[serde(transparent)]
pub struct Record(BTreeMap<String, Box<RawValue>>);

impl Record {
    pub fn parse(json: &[u8]) -> anyhow::Result<Self> {
        serde_json::from_slice(json).context(OTHER_RELEASE)
    }

    /// The JSON of a field, unless it is missing or null.
    pub fn raw(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|json| json.get()).filter(|json| *json != "null")
    }

    /// Whether a field is there, even if it is null.
    pub fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    /// The value of a field, or null.
    pub fn value(&self, name: &str) -> Value {
        self.raw(name).and_then(|json| serde_json::from_str(json).ok()).unwrap_or_default()
    }

    /// The text in a field. It is empty if the field has none.
    pub fn text(&self, name: &str) -> String {
        self.value(name).as_str().unwrap_or_default().to_owned()
    }

    /// All fields as values.
    pub fn to_value(&self) -> Value {
        self.0.keys().map(|name| (name.clone(), self.value(name))).collect()
    }

    /// Adds a field with a text.
    #[must_use]
    pub fn with(self, name: &str, text: &str) -> Self {
        self.with_value(name, &Value::from(text))
    }

    /// Adds or replaces a field.
    #[must_use]
    pub fn with_value(mut self, name: &str, value: &Value) -> Self {
        self.0.insert(name.to_owned(), serde_json::value::to_raw_value(value).expect("a value is valid JSON"));
        self
    }

    /// The object as one line of JSON. Line breaks in JSON are only ever white space.
    pub fn json_line(&self) -> String {
        let json = serde_json::to_string(&self.0).expect("the keys are texts");
        escape_invisible(&json.replace(['\n', '\r'], " ")).into_owned()
    }
}

/// A page of a list.
pub struct Page {
    pub records: Vec<Record>,
    pub next_cursor: Option<String>,
    /// The other fields, such as `incomplete`.
    pub rest: Record,
}

impl Page {
    pub fn parse(json: &[u8]) -> anyhow::Result<Self> {
        let mut rest = Record::parse(json)?;
        let data = rest.0.remove("data").context(OTHER_RELEASE)?;
        let records = serde_json::from_str(data.get()).context(OTHER_RELEASE)?;
        Ok(Self { records, next_cursor: rest.value("next_cursor").as_str().map(str::to_owned), rest })
    }

    /// Whether the API has skipped something that it cannot read.
    pub fn is_incomplete(&self) -> bool {
        self.rest.value("incomplete") == true
    }
}
