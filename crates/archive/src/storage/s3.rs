//! Opens a bucket with the variables `AWS_*`.
//!
//! The library takes any text, and panics at the first request if it cannot make a URL or a header of it. So each value that
//! it uses is checked here, and an error names its variable.

use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key, AwsCredential, AwsCredentialProvider};
use object_store::{ClientConfigKey, CredentialProvider, RetryConfig};
use recadero_core::parsing::input::file;
use recadero_core::parsing::input::typed::{clean, unquoted};
use url::Url;

use super::connector::Connector;
use crate::error::{Error, Result};

/// How often a request is repeated, and for how long. All work that fails is tried again later.
const RETRIES_MAX: usize = 2;
const RETRY_TIME_MAX: Duration = Duration::from_secs(10);

/// The only variable that the library does not know.
const CA_BUNDLE: &str = "AWS_CA_BUNDLE";

const BROKEN_TOKEN: &str = "the token in this file has a line break; write it without one";

/// The sources of credentials, each with the variables that select it and its further ones. The library uses the first that is selected.
const SOURCES: [(&[Key], &[Key]); 5] = [
    (&[Key::AccessKeyId], &[Key::Token]),
    (&[Key::WebIdentityTokenFile, Key::RoleArn], &[Key::RoleSessionName, Key::StsEndpoint]),
    (&[Key::ContainerCredentialsRelativeUri], &[]),
    (&[Key::ContainerCredentialsFullUri, Key::ContainerAuthorizationTokenFile], &[]),
    (&[], &[Key::MetadataEndpoint, Key::ImdsV1Fallback]),
];

struct Variable {
    name: String,
    key: Key,
    value: String,
}

/// Prepares the access to a bucket. This connects to nothing.
pub fn open(bucket: &str) -> Result<AmazonS3> {
    let variables = variables(std::env::vars_os())?;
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
    let describe = |error: object_store::Error| match error {
        object_store::Error::Generic { source, .. } => source.to_string(),
        other => other.to_string(),
    };
    let store = builder.clone().build().map_err(describe)?;
    let Some(path) = builder.get_config_value(&Key::ContainerAuthorizationTokenFile) else { return Ok(store) };
    let checked = CheckedTokenFile { path, provider: store.credentials().clone() };
    builder.with_credentials(Arc::new(checked)).build().map_err(describe)
}

/// Checks a container's token before the library reads it, because the file is replaced while the process runs.
#[derive(Debug)]
struct CheckedTokenFile {
    path: String,
    provider: AwsCredentialProvider,
}

#[async_trait]
impl CredentialProvider for CheckedTokenFile {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        if tokio::fs::read_to_string(&self.path).await.is_ok_and(|token| token.contains(char::is_control)) {
            let source = format!("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: {BROKEN_TOKEN}").into();
            return Err(object_store::Error::Generic { store: "S3", source });
        }
        self.provider.get_credential().await
    }
}

/// Checks and returns the variables that have an effect.
fn variables(environment: impl IntoIterator<Item = (OsString, OsString)>) -> Result<Vec<Variable>> {
    let mut known: Vec<(String, Key, OsString)> = Vec::new();
    for (name, value) in environment {
        if let Some(name) = name.to_str()
            && name.starts_with("AWS_")
            && !value.as_encoded_bytes().trim_ascii().is_empty()
            && let Ok(key) = name.to_ascii_lowercase().parse()
        {
            known.push((name.to_owned(), key, value));
        }
    }
    let keys: Vec<Key> = known.iter().map(|(_, key, _)| *key).collect();
    let mut variables = Vec::new();
    for (name, key, value) in known {
        if is_used(key, &keys) {
            let value = value.into_string().map_err(|_| invalid(&name, "is not UTF-8"))?.trim().to_owned();
            check(key, &value).map_err(|problem| invalid(&name, problem))?;
            variables.push(Variable { name, key, value });
        }
    }
    Ok(variables)
}

/// Whether the library uses a variable if these are set.
fn is_used(key: Key, set: &[Key]) -> bool {
    let selected = SOURCES.iter().position(|(selecting, _)| selecting.iter().all(|key| set.contains(key)));
    let source = SOURCES.iter().position(|(selecting, further)| selecting.contains(&key) || further.contains(&key));
    match key {
        Key::Bucket => false,
        Key::Endpoint => !set.contains(&Key::S3Endpoint),
        Key::DefaultRegion => !set.contains(&Key::Region),
        _ => source.is_none() || source == selected,
    }
}

fn check(key: Key, value: &str) -> std::result::Result<(), &'static str> {
    match key {
        Key::Client(ClientConfigKey::ProxyCaCertificate) => Ok(()),
        _ if value.contains(char::is_control) => Err("has a line break or another control character; copy it again"),
        _ if unquoted(value).is_some() || clean(value) != value => {
            Err("has quotation marks around it, or an invisible character; remove them")
        }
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
            Err(BROKEN_TOKEN)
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
    let path = std::env::var(CA_BUNDLE).unwrap_or_default();
    let path = path.trim();
    if path.is_empty() {
        return Ok(None);
    }
    let unusable = |cause: &dyn std::fmt::Display| invalid(CA_BUNDLE, &format!("cannot use {path:?}: {cause}"));
    let bytes = std::fs::read(path).map_err(|error| unusable(&error))?;
    let pem = file::pem(&bytes);
    recadero_http::roots(Vec::new(), Some(pem.as_bytes())).map_err(|error| unusable(&error.0))?;
    Ok(Some(pem))
}

fn invalid(name: &str, problem: &str) -> Error {
    Error::Variable { name: name.to_owned(), problem: problem.to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(environment: &[(&str, &str)]) -> Result<Vec<Variable>> {
        variables(environment.iter().map(|(name, value)| (OsString::from(name), OsString::from(value))))
    }

    #[test]
    fn an_invalid_value_is_refused_only_if_it_is_used() {
        for (name, overriding) in [
            ("AWS_DEFAULT_REGION", ("AWS_REGION", "eu-west-1")),
            ("AWS_ENDPOINT_URL", ("AWS_ENDPOINT_URL_S3", "https://s3.example.com")),
            ("AWS_METADATA_ENDPOINT", ("AWS_ACCESS_KEY_ID", "id")),
            ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", ("AWS_ACCESS_KEY_ID", "id")),
        ] {
            assert!(read(&[(name, "a b")]).is_err(), "{name}");
            assert_eq!(read(&[(name, "a b"), overriding]).unwrap().len(), 1, "{name}");
        }
    }

    #[tokio::test]
    async fn a_line_break_that_appears_in_the_token_file_is_an_error() {
        let issuer = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", issuer.local_addr().unwrap());
        let path = std::env::temp_dir().join(format!("recadero-token-{}", std::process::id()));
        let name = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";
        let environment = [("AWS_CONTAINER_CREDENTIALS_FULL_URI", url.as_str()), (name, path.to_str().unwrap())];
        std::fs::write(&path, "token").unwrap();
        let variables = read(&environment).unwrap();
        assert_eq!(variables.len(), 2);
        let store = build("history", variables.iter(), &Connector { extra_roots: None }).unwrap();

        std::fs::write(&path, "token\n").unwrap();
        let error = store.credentials().get_credential().await.unwrap_err();
        assert!(error.to_string().contains(name), "{error}");
        assert!(read(&environment).is_err_and(|error| error.to_string().contains(name)), "a start is refused too");
        std::fs::remove_file(&path).unwrap();
    }
}
