//! Opens a bucket with the variables `AWS_*`.
//!
//! The library takes any text, and panics at the first request if it cannot make a URL or a header of it. So each value is
//! checked here, and an error names its variable.

use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::{ClientConfigKey, RetryConfig};
use recadero_core::parsing::input::file;
use url::Url;

use super::connector::Connector;
use crate::error::{Error, Result};

/// How often a request is repeated, and for how long. All work that fails is tried again later.
const RETRIES_MAX: usize = 2;
const RETRY_TIME_MAX: Duration = Duration::from_secs(10);

/// The only variable that the library does not know.
const CA_BUNDLE: &str = "AWS_CA_BUNDLE";

struct Variable {
    name: String,
    key: Key,
    value: String,
}

/// Prepares the access to a bucket. This connects to nothing.
pub fn open(bucket: &str) -> Result<AmazonS3> {
    let variables = variables()?;
    let has = |key: Key| variables.iter().any(|variable| variable.key == key);
    match (has(Key::AccessKeyId), has(Key::SecretAccessKey)) {
        (true, false) => return Err(invalid("AWS_SECRET_ACCESS_KEY", "is missing; AWS_ACCESS_KEY_ID requires it")),
        (false, true) => return Err(invalid("AWS_ACCESS_KEY_ID", "is missing; AWS_SECRET_ACCESS_KEY requires it")),
        _ => {}
    }
    // The regions of Ceph can have a colon. In the name of one of Amazon's hosts, it would make an invalid URL.
    let has_colon = |it: &&Variable| matches!(it.key, Key::Region | Key::DefaultRegion) && it.value.contains(':');
    if let Some(region) = variables.iter().find(has_colon)
        && !has(Key::Endpoint)
        && !has(Key::S3Endpoint)
    {
        return Err(invalid(&region.name, "is no region of Amazon's; set AWS_ENDPOINT_URL for another server"));
    }
    let connector = Connector { extra_roots: extra_roots()? };
    build(bucket, variables.iter(), &connector).map_err(|problem| {
        // The library does not say which value it has refused. Without that value, the error is another one, or gone.
        let is_cause = |suspect: &&Variable| {
            let others = variables.iter().filter(|other| other.name != suspect.name);
            let is_checked = matches!(suspect.key, Key::AccessKeyId | Key::SecretAccessKey);
            !is_checked && build(bucket, others, &connector).err().as_ref() != Some(&problem)
        };
        let names: Vec<_> = variables.iter().filter(is_cause).map(|variable| variable.name.as_str()).collect();
        let name = if names.is_empty() { "AWS_*".to_owned() } else { names.join(" or ") };
        invalid(&name, &problem)
    })
}

/// Whether a text can be the name of a bucket or a region, which become part of URLs.
pub fn is_name(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn build<'a>(
    bucket: &str,
    variables: impl Iterator<Item = &'a Variable>,
    connector: &Connector,
) -> std::result::Result<AmazonS3, String> {
    let mut builder = AmazonS3Builder::new();
    for variable in variables {
        builder = builder.with_config(variable.key, &variable.value);
    }
    let builder = builder
        .with_bucket_name(bucket)
        .with_http_connector(connector.clone())
        // As in Amazon's own clients, an endpoint with `http://` needs no further permission.
        .with_allow_http(true)
        // Files are deleted one at a time anyway, and some servers lack the other form.
        .with_disable_bulk_delete(true)
        .with_retry(RetryConfig { max_retries: RETRIES_MAX, retry_timeout: RETRY_TIME_MAX, ..RetryConfig::default() });
    builder.build().map_err(|error| match error {
        object_store::Error::Generic { source, .. } => source.to_string(),
        other => other.to_string(),
    })
}

fn variables() -> Result<Vec<Variable>> {
    let mut variables = Vec::new();
    for (name, value) in std::env::vars_os() {
        if let Some(name) = name.to_str()
            && name.starts_with("AWS_")
            && !value.is_empty()
            && let Ok(key) = name.to_ascii_lowercase().parse()
        {
            let value = value.into_string().map_err(|_| invalid(name, "is not UTF-8"))?;
            check(key, &value).map_err(|problem| invalid(name, problem))?;
            variables.push(Variable { name: name.to_owned(), key, value });
        }
    }
    Ok(variables)
}

fn check(key: Key, value: &str) -> std::result::Result<(), &'static str> {
    match key {
        Key::Client(ClientConfigKey::ProxyCaCertificate) => Ok(()),
        _ if value.contains(char::is_control) => Err("has a line break or another control character; copy it again"),
        Key::Region | Key::DefaultRegion if !is_name(&value.replace(':', "")) => {
            Err("invalid value: expected a region such as eu-west-1")
        }
        Key::Endpoint
        | Key::S3Endpoint
        | Key::StsEndpoint
        | Key::MetadataEndpoint
        | Key::ContainerCredentialsFullUri
            if !is_url(value) =>
        {
            Err("invalid URL: expected one such as https://s3.example.com or http://minio:9000, without credentials")
        }
        Key::ContainerCredentialsRelativeUri if !value.starts_with('/') || value.parse::<http::Uri>().is_err() => {
            Err("invalid value: expected a path that begins with /")
        }
        Key::ContainerAuthorizationTokenFile
            if std::fs::read_to_string(value).is_ok_and(|token| token.contains(char::is_control)) =>
        {
            Err("the token in this file has a line break; write it without one")
        }
        _ => Ok(()),
    }
}

/// The library uses both parsers. Its errors repeat the URL, so they would show a password.
fn is_url(text: &str) -> bool {
    let has_scheme = text.parse::<http::Uri>().is_ok_and(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    has_scheme && Url::parse(text).is_ok_and(|url| url.username().is_empty() && url.password().is_none())
}

fn extra_roots() -> Result<Option<String>> {
    let Some(path) = std::env::var_os(CA_BUNDLE).filter(|path| !path.is_empty()) else { return Ok(None) };
    let unusable = |cause: &dyn std::fmt::Display| invalid(CA_BUNDLE, &format!("cannot use {path:?}: {cause}"));
    let bytes = std::fs::read(&path).map_err(|error| unusable(&error))?;
    let pem = file::pem(&bytes).map_err(|error| unusable(&error))?;
    recadero_http::roots(Vec::new(), Some(pem.as_bytes())).map_err(|error| unusable(&error.0))?;
    Ok(Some(pem))
}

fn invalid(name: &str, problem: &str) -> Error {
    Error::Variable { name: name.to_owned(), problem: problem.to_owned() }
}
