//! Looks up host names as the machine is configured: first in `/etc/hosts`, then at the name servers.
//!
//! The name servers are those of `RECADERO_NAME_SERVERS` or, without that option, of `/etc/resolv.conf`. Changes to
//! both files take effect while the process runs, because a machine's name servers change with its network.
//! `nsswitch.conf` is not supported, so names from multicast DNS or a directory do not resolve.
//!
//! The resolver is hickory-resolver, without DNSSEC or encrypted DNS.
//!
//! Rejected: the system's resolver (`getaddrinfo`). It occupies a thread for longer than an attempt, so a few hundred
//! dead names would delay every lookup. It is used only on machines without a usable `resolv.conf`.

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use async_trait::async_trait;
use parking_lot::Mutex;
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
    loaded: Mutex<Loaded>,
}

/// The loaded configuration.
#[derive(Default)]
struct Loaded {
    checked_at: Option<Instant>,
    resolv_conf: FileContent,
    hosts: FileContent,
    /// `None`: the system's resolver is used.
    dns: Option<Arc<Dns>>,
}

/// What was last read from a file. A missing file is empty.
#[derive(Default)]
struct FileContent {
    bytes: Vec<u8>,
    is_unreadable: bool,
}

impl FileContent {
    /// Reads the file, and returns whether it has changed. After a failure, as without free descriptors, the content stays.
    fn refresh(&mut self, path: &Path) -> bool {
        let bytes = match fs::read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                if !self.is_unreadable {
                    tracing::warn!(%error, file = %path.display(), "cannot read a file for name lookups; will try again");
                }
                self.is_unreadable = true;
                return false;
            }
        };
        let has_changed = bytes != self.bytes;
        *self = Self { bytes, is_unreadable: false };
        has_changed
    }
}

impl SystemLookup {
    /// Uses these name servers or, if there are none, those of `/etc/resolv.conf`. The files are read at the first
    /// lookup.
    pub fn new(name_servers: Vec<SocketAddr>) -> Self {
        Self::with_files(name_servers, "/etc/resolv.conf".into(), "/etc/hosts".into())
    }

    fn with_files(name_servers: Vec<SocketAddr>, resolv_conf: PathBuf, hosts: PathBuf) -> Self {
        Self { name_servers, resolv_conf, hosts, loaded: Mutex::default() }
    }

    /// The current DNS client. The files are small and local, so they are read without a blocking task.
    fn dns(&self) -> Option<Arc<Dns>> {
        let mut loaded = self.loaded.lock();
        let now = Instant::now();
        if loaded.checked_at.is_some_and(|checked_at| now < checked_at + CHECK_INTERVAL) {
            return loaded.dns.clone();
        }
        let has_new_servers = self.name_servers.is_empty() && loaded.resolv_conf.refresh(&self.resolv_conf);
        let has_new_hosts = loaded.hosts.refresh(&self.hosts);
        if loaded.checked_at.is_none() || has_new_servers || has_new_hosts {
            loaded.dns = self.load(&loaded.resolv_conf.bytes, &loaded.hosts.bytes);
        }
        loaded.checked_at = Some(now);
        loaded.dns.clone()
    }

    fn load(&self, resolv_conf: &[u8], hosts: &[u8]) -> Option<Arc<Dns>> {
        let dns = match &self.name_servers[..] {
            [] => Dns::new(resolv_conf, hosts),
            name_servers => Dns::from_servers(name_servers, hosts),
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

    async fn probe(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        match self.dns() {
            Some(dns) => dns.probe(host).await,
            None => SystemResolver.probe(host).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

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

    #[tokio::test(start_paused = true)]
    async fn a_file_that_cannot_be_read_is_tried_again_and_keeps_its_last_content() {
        const HOSTS: &str = "10.0.0.1 receiver\n";
        for (name, text) in [("resolv.conf", SILENT), ("hosts", HOSTS)] {
            let files = Files::new(SILENT, HOSTS);
            let path = files.path(name);
            // Not even root can read a directory as a file. The modification time stays, as it does with `chmod`.
            let make_unreadable = || {
                fs::remove_file(&path).unwrap();
                fs::create_dir(&path).unwrap();
                fs::File::open(&path).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
            };
            make_unreadable();
            let lookup = files.lookup();
            assert!(lookup.known("receiver").is_none());

            fs::remove_dir(&path).unwrap();
            files.write(name, text, 0);
            tokio::time::advance(CHECK_INTERVAL).await;
            assert_eq!(lookup.known("receiver").expect(name).unwrap(), ips(&["10.0.0.1"]));

            let client = lookup.dns().unwrap();
            make_unreadable();
            tokio::time::advance(CHECK_INTERVAL).await;
            assert!(Arc::ptr_eq(&client, &lookup.dns().unwrap()), "the client and its cache stay");
        }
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
