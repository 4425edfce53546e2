//! Settings for the connections to RabbitMQ, Redis and the SMTP server: URLs, TLS, credentials and client names.

use std::collections::BTreeSet;
use std::sync::Arc;

use recadero_amqp::AmqpUrl;
use recadero_amqp::topology::Topology;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::security::tls::{ClientIdentity, ServerTls};
use recadero_notify::smtp::SmtpRelay;
use recadero_redis::{Access, Address, Encryption, EncryptionKey};

use super::options::{Mail, Pem, RabbitMq, Store};
use super::raw_options::ConfigError;
use super::{Amqp, StoreSettings, credentials};

/// Validates the settings for RabbitMQ.
pub fn amqp(options: RabbitMq, client_name: &str) -> Result<Amqp, ConfigError> {
    let (username, password) = (options.amqp_username.as_deref(), options.amqp_password.as_deref());
    credentials::both_or_neither("amqp", username, password)?;
    let insert = |url| credentials::insert("amqp", url, username, password);
    let urls = AmqpUrl::split(options.amqp_url.reveal()).into_iter().map(insert).collect::<Result<Vec<_>, _>>()?;
    let url: AmqpUrl = urls.join(",").parse().map_err(|problem| ConfigError::new("amqp-url", problem))?;
    let mut url = url.with_client_name(client_name);
    let files = [options.amqp_ca_file, options.amqp_client_cert_file, options.amqp_client_key_file];
    if let Some(tls) = server_tls("amqp", files, url.is_encrypted(), "amqps://")? {
        url = url.with_tls(tls);
    }
    Ok(Amqp { url, topology: Topology { exchange: options.amqp_exchange, queues: options.amqp_queues } })
}

/// Validates the TLS settings of a server. Setting them for an unencrypted connection is an error, because the
/// connection would only look secure.
fn server_tls(
    server: &str,
    [extra_roots, chain, key]: [Option<Pem>; 3],
    is_encrypted: bool,
    scheme: &str,
) -> Result<Option<ServerTls>, ConfigError> {
    let [ca_flag, chain_flag, key_flag] =
        ["ca", "client-cert", "client-key"].map(|file| format!("{server}-{file}-file"));
    let identity = match (chain, key) {
        (None, None) => None,
        (Some(chain), Some(key)) => {
            Some(ClientIdentity::new(chain, key).map_err(|error| ConfigError::new(&key_flag, error))?)
        }
        (Some(_), None) => return Err(ConfigError::new(&key_flag, format!("is missing; --{chain_flag} requires it"))),
        (None, Some(_)) => return Err(ConfigError::new(&chain_flag, format!("is missing; --{key_flag} requires it"))),
    };
    let tls = ServerTls { extra_roots, identity };
    if !tls.is_default() && !is_encrypted {
        let flag = if tls.extra_roots.is_some() { ca_flag } else { chain_flag };
        let problem = format!("has no effect without TLS; use {scheme} in --{server}-url, or unset it");
        return Err(ConfigError::new(&flag, problem));
    }
    Ok(Some(tls).filter(|tls| !tls.is_default()))
}

/// Validates the settings of the store.
pub fn store(options: Store, client_name: Arc<str>) -> Result<StoreSettings, ConfigError> {
    let (username, password) = (options.redis_username.as_deref(), options.redis_password.as_deref());
    if username.is_some() && password.is_none() {
        return Err(ConfigError::new("redis-username", "requires --redis-password"));
    }
    let urls = options.redis_url.iter().map(|url| credentials::insert("redis", url, username, password));
    let urls = urls.collect::<Result<Vec<_>, _>>()?;
    let address = address(&urls).map_err(|problem| ConfigError::new("redis-url", problem))?;
    let mut access = Access {
        tls: ServerTls::default(),
        sentinel_username: options.redis_sentinel_username,
        sentinel_password: options.redis_sentinel_password,
        sentinel_tls: options.redis_sentinel_tls,
        client_name: Some(client_name),
    };
    if access.sentinel_username.is_some() && access.sentinel_password.is_none() {
        return Err(ConfigError::new("redis-sentinel-username", "requires --redis-sentinel-password"));
    }
    if !address.is_sentinel() {
        let for_sentinels = [
            ("redis-sentinel-password", access.sentinel_password.is_some()),
            ("redis-sentinel-tls", access.sentinel_tls.is_some()),
        ];
        if let Some((flag, _)) = for_sentinels.iter().find(|(_, is_set)| *is_set) {
            let problem = "has no effect without Sentinels; use redis-sentinel:// in --redis-url, or unset it";
            return Err(ConfigError::new(flag, problem));
        }
    }
    let is_encrypted = address.is_encrypted() || access.sentinel_tls == Some(true);
    let files = [options.redis_ca_file, options.redis_client_cert_file, options.redis_client_key_file];
    access.tls = server_tls("redis", files, is_encrypted, "rediss://")?.unwrap_or_default();
    Ok(StoreSettings {
        urls: urls.into_iter().map(Sensitive::new).collect(),
        prefix: options.redis_prefix,
        partitions: options.partitions,
        durability: options.durability,
        encryption: encryption(options.encryption_keys, options.encrypt_payloads)?,
        access,
    })
}

fn encryption(keys: Vec<EncryptionKey>, payloads: bool) -> Result<Encryption, ConfigError> {
    let mut ids = BTreeSet::new();
    if let Some(repeated) = keys.iter().find(|key| !ids.insert(key.id())) {
        return Err(ConfigError::new("encryption-keys", format!("has two keys with the id {}", repeated.id())));
    }
    if payloads && keys.is_empty() {
        return Err(ConfigError::new("encrypt-payloads", "requires --encryption-keys"));
    }
    Ok(Encryption::new(keys, payloads))
}

/// Validates the settings of the SMTP server. `None` if there is none.
pub fn smtp(options: &Mail) -> Result<Option<SmtpRelay>, ConfigError> {
    let (username, password) = (options.smtp_username.clone(), options.smtp_password.clone());
    credentials::both_or_neither("smtp", username.as_deref(), password.as_deref())?;
    let relay = match (options.smtp_url.clone(), &options.smtp_ca_file) {
        (relay, None) => relay,
        (None, Some(_)) => return Err(ConfigError::new("smtp-ca-file", "has no effect without --smtp-url")),
        (Some(relay), Some(pem)) => {
            Some(relay.with_roots(pem).map_err(|error| ConfigError::new("smtp-ca-file", error))?)
        }
    };
    match (relay, username.zip(password)) {
        (relay, None) => Ok(relay),
        (None, Some(_)) => Err(ConfigError::new("smtp-username", "has no effect without --smtp-url")),
        (Some(relay), Some((username, password))) => match relay.with_credentials(username, password) {
            Some(relay) => Ok(Some(relay)),
            None => Err(credentials::set_twice("smtp", "password")),
        },
    }
}

/// Parses the URL of a single Redis or of Sentinels, or the URLs of several nodes of a Cluster.
fn address(urls: &[String]) -> Result<Address, String> {
    let urls: Vec<_> = urls.iter().map(String::as_str).collect();
    // The Redis client supports Unix sockets, but Recadero does not.
    if urls.iter().any(|url| url.starts_with("unix") || url.starts_with("redis+unix")) {
        return Err("must begin with redis://, rediss://, redis-sentinel:// or rediss-sentinel://".to_owned());
    }
    Address::parse(&urls)
}
