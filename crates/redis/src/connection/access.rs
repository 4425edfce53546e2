//! Settings for connections that the URL does not contain: TLS, the Sentinels' credentials, and the connection name.

use std::fmt;
use std::sync::Arc;

use recadero_core::security::renewal::Renewal;
use recadero_core::security::tls::ServerTls;
use recadero_core::store::format::FORMAT_NEWEST;
use redis::{ClientTlsConfig, Cmd, RedisConnectionInfo, TlsCertificates};

use super::address::{Address, PROTOCOL};
use crate::Options;

/// What separates the name of a connection from the newest format that its process knows.
pub const FORMAT_IN_NAME: &str = "/format-";

/// Settings in addition to the URL. The credentials in the URL are those of the primary.
#[derive(Clone, Default)]
pub struct Access {
    /// TLS settings for all servers, including the Sentinels.
    pub tls: ServerTls,
    /// The user name for the Sentinels. `None` means their default user.
    pub sentinel_username: Option<String>,
    /// The password for the Sentinels.
    pub sentinel_password: Option<String>,
    /// Whether to use TLS for the Sentinels. `None` means the same as for the primary.
    pub sentinel_tls: Option<bool>,
    /// The name of the connections. `CLIENT LIST` shows it with the newest format of this release: `<name>/format-5`.
    pub client_name: Option<Arc<str>>,
}

impl fmt::Debug for Access {
    /// Omits the credentials.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { tls, sentinel_tls, client_name, sentinel_username: _, sentinel_password: _ } = self;
        let mut output = f.debug_struct("Access");
        output.field("tls", tls).field("sentinel_tls", sentinel_tls).field("client_name", client_name);
        output.finish_non_exhaustive()
    }
}

/// How new connections sign in: with the passwords and certificates of the start, or with those that have replaced them.
pub struct Logins {
    pub(super) first: Access,
    pub(super) renewal: Renewal<Options>,
}

/// How a connection signs in that is opened now.
pub(super) struct Login {
    pub access: Access,
    /// The user of a renewed URL.
    user: Option<RedisConnectionInfo>,
}

impl Logins {
    pub(super) fn current(&self) -> Login {
        let Some(Options { url, access, .. }) = self.renewal.current() else {
            return Login { access: self.first.clone(), user: None };
        };
        let user = match Address::parse_list(&url) {
            Ok(Address::Nodes(nodes)) => nodes.first().map(|node| node.redis_settings().clone()),
            Ok(Address::Sentinels(sentinels)) => Some(sentinels.primary),
            Err(_) => None,
        };
        Login { access, user }
    }
}

impl Login {
    /// The settings for a server with data. `first` are those of its URL at the start, whose database stays.
    pub fn for_data(&self, first: &RedisConnectionInfo) -> RedisConnectionInfo {
        self.user.as_ref().map_or_else(|| first.clone(), |user| user.clone().set_db(first.db()))
    }

    /// The settings for a Sentinel.
    pub fn for_sentinel(&self) -> RedisConnectionInfo {
        let mut settings = RedisConnectionInfo::default().set_protocol(PROTOCOL);
        if let Some(username) = &self.access.sentinel_username {
            settings = settings.set_username(username);
        }
        if let Some(password) = &self.access.sentinel_password {
            settings = settings.set_password(password);
        }
        settings
    }
}

impl Access {
    /// The TLS settings in the client library's form. `None` if nothing is set.
    pub(super) fn tls_certificates(&self) -> Option<TlsCertificates> {
        if self.tls.is_default() {
            return None;
        }
        let client_tls = self.tls.identity.as_ref().map(|identity| ClientTlsConfig {
            client_cert: identity.certificate().to_vec(),
            client_key: identity.key().to_vec(),
        });
        Some(TlsCertificates { client_tls, root_cert: self.tls.all_roots().map(String::into_bytes) })
    }

    /// The command that sets the name of a connection.
    pub(super) fn set_name_command(&self) -> Option<Cmd> {
        let mut command = redis::cmd("CLIENT");
        command.arg("SETNAME").arg(format!("{}{FORMAT_IN_NAME}{FORMAT_NEWEST}", self.client_name.as_deref()?));
        Some(command)
    }
}
