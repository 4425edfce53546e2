//! Settings for connections that the URL does not contain: TLS, the Sentinels' credentials, and the connection name.

use std::fmt;
use std::sync::Arc;

use recadero_core::store::format::FORMAT_NEWEST;
use recadero_core::tls::ServerTls;
use redis::{ClientTlsConfig, Cmd, TlsCertificates};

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
