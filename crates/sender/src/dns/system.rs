//! Looks up host names as the machine is configured: first in `/etc/hosts`, then at the name servers.
//!
//! The name servers are those of `RECADERO_NAME_SERVERS` or, without that option, of `/etc/resolv.conf`. Changes to
//! both files take effect while the process runs, because a machine's name servers change with its network.
//! `nsswitch.conf` is not supported, so names from multicast DNS or a directory do not resolve.
//!
//! Rejected: the system's resolver (`getaddrinfo`). See `docs/design.md#checked-addresses`. It is used only
//! on machines without a usable `resolv.conf`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use async_trait::async_trait;
use tokio::time::Instant;

use super::Dns;
use crate::resolve::{Lookup, SystemResolver};

/// The minimum time between two checks of the files for changes.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Looks up names as the machine is configured.
pub struct SystemLookup {
    /// Replaces the name servers of `resolv_conf`, unless empty.
    name_servers: Vec<SocketAddr>,
    resolv_conf: PathBuf,
    hosts: PathBuf,
    loaded: Mutex<Option<Loaded>>,
}

/// The loaded configuration.
struct Loaded {
    checked_at: Instant,
    /// When the two files were last modified.
    modified_at: [Option<SystemTime>; 2],
    /// `None`: the system's resolver is used.
    dns: Option<Arc<Dns>>,
}

impl SystemLookup {
    /// Uses these name servers or, if there are none, those of `/etc/resolv.conf`. The files are read at the first
    /// lookup.
    pub fn new(name_servers: Vec<SocketAddr>) -> Self {
        Self::with_files(name_servers, "/etc/resolv.conf".into(), "/etc/hosts".into())
    }

    fn with_files(name_servers: Vec<SocketAddr>, resolv_conf: PathBuf, hosts: PathBuf) -> Self {
        Self { name_servers, resolv_conf, hosts, loaded: Mutex::new(None) }
    }

    /// The current DNS client. The files are small and local, so they are read without a blocking task.
    fn dns(&self) -> Option<Arc<Dns>> {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        if let Some(loaded) = loaded.as_ref().filter(|loaded| now < loaded.checked_at + CHECK_INTERVAL) {
            return loaded.dns.clone();
        }
        let modified_at =
            [&self.resolv_conf, &self.hosts].map(|path| fs::metadata(path).and_then(|file| file.modified()).ok());
        let dns = match loaded.take() {
            Some(loaded) if loaded.modified_at == modified_at => loaded.dns,
            _ => self.load(),
        };
        *loaded = Some(Loaded { checked_at: now, modified_at, dns: dns.clone() });
        dns
    }

    fn load(&self) -> Option<Arc<Dns>> {
        // The hosts file is optional.
        let hosts = fs::read(&self.hosts).unwrap_or_default();
        let dns = match &self.name_servers[..] {
            [] => fs::read(&self.resolv_conf).and_then(|resolv_conf| Dns::new(&resolv_conf, &hosts)),
            name_servers => Dns::from_servers(name_servers, &hosts),
        };
        dns.map(Arc::new)
            .inspect_err(|error| {
                let file = self.resolv_conf.display();
                // With the system's resolver, many slow names can delay all other lookups.
                tracing::warn!(%error, %file, "no usable name servers; falling back to the system's resolver");
            })
            .ok()
    }
}

impl Default for SystemLookup {
    fn default() -> Self {
        Self::new(Vec::new())
    }
}

#[async_trait]
impl Lookup for SystemLookup {
    async fn lookup(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        match self.dns() {
            Some(dns) => dns.lookup(host).await,
            None => SystemResolver.lookup(host).await,
        }
    }

    fn known(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        self.dns()?.known(host)
    }

    async fn were_down(&self, since: Instant) -> bool {
        match self.dns() {
            Some(dns) => dns.were_down(since).await,
            None => false,
        }
    }

    async fn late_addresses(&self, host: &str) -> Vec<IpAddr> {
        match self.dns() {
            Some(dns) => dns.late_addresses(host).await,
            None => Vec::new(),
        }
    }

    async fn control(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        match self.dns() {
            Some(dns) => dns.control(host).await,
            None => SystemResolver.control(host).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    struct Files(tempfile::TempDir);

    impl Files {
        fn new(resolv_conf: &str, hosts: &str) -> Self {
            let files = Self(tempfile::tempdir().unwrap());
            files.write("resolv.conf", resolv_conf, 0);
            files.write("hosts", hosts, 0);
            files
        }

        /// Sets the modification time explicitly. Two writes within a few milliseconds could otherwise have the same
        /// one.
        fn write(&self, name: &str, text: &str, modified_at: u64) {
            fs::write(self.path(name), text).unwrap();
            let file = fs::File::options().append(true).open(self.path(name)).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(modified_at)).unwrap();
        }

        fn path(&self, name: &str) -> PathBuf {
            Path::join(self.0.path(), name)
        }

        fn lookup(&self) -> SystemLookup {
            SystemLookup::with_files(Vec::new(), self.path("resolv.conf"), self.path("hosts"))
        }
    }

    fn ips(texts: &[&str]) -> Vec<IpAddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    /// A name server that does not answer.
    const SILENT: &str = "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n";

    #[tokio::test]
    async fn a_name_in_the_hosts_file_needs_no_name_server() {
        let files = Files::new(SILENT, "# ours\n10.1.2.3 Receiver.test receiver # short\nfd00::1 receiver\n");
        let lookup = files.lookup();
        assert_eq!(lookup.lookup("receiver.test").await.unwrap(), ips(&["10.1.2.3"]));
        assert_eq!(lookup.lookup("receiver").await.unwrap(), ips(&["10.1.2.3", "fd00::1"]));
        assert!(lookup.lookup("localhost").await.unwrap().iter().all(IpAddr::is_loopback));
    }

    #[tokio::test(start_paused = true)]
    async fn changed_files_are_read_again() {
        let files = Files::new(SILENT, "10.0.0.1 receiver\n");
        let lookup = files.lookup();
        assert_eq!(lookup.lookup("receiver").await.unwrap(), ips(&["10.0.0.1"]));
        files.write("hosts", "10.0.0.2 receiver\n", 1);
        tokio::time::advance(CHECK_INTERVAL).await;
        assert_eq!(lookup.lookup("receiver").await.unwrap(), ips(&["10.0.0.2"]));
    }

    #[tokio::test]
    async fn without_name_servers_the_systems_resolver_is_used() {
        for resolv_conf in ["", "search example.com\n"] {
            let files = Files::new(resolv_conf, "");
            let lookup = files.lookup();
            assert!(lookup.dns().is_none());
            assert!(lookup.lookup("localhost").await.unwrap().iter().all(IpAddr::is_loopback));
        }
        assert!(SystemLookup::with_files(Vec::new(), "/missing".into(), "/missing".into()).dns().is_none());
    }

    #[tokio::test]
    async fn localhost_resolves_with_the_machines_files() {
        assert!(SystemLookup::default().lookup("localhost").await.unwrap().iter().all(IpAddr::is_loopback));
    }
}
