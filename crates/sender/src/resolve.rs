//! Resolves host names to the addresses that may be dialled.
//!
//! The HTTP client uses this instead of its own resolver and connects only to the addresses returned here. If a name
//! has both public and forbidden addresses, the forbidden ones are left out.
//!
//! If no name server answers for a name, attempts to that name fail at once with `timeout` for the next 5 s.

pub(super) mod lookup_permits;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use async_trait::async_trait;
use recadero_core::attempts::attempt::Shortage;
use recadero_core::ids::WorkspaceId;
use recadero_core::webhook::guard::{Guard, ResolveError};
use tokio::time::Instant;

use self::lookup_permits::{LookupPermit, LookupPermits};
use crate::shortage;

/// How many addresses of a name are used. Each one that does not answer costs a connection attempt.
pub const ADDRESSES_MAX: usize = 16;

/// The maximum number of sockets that a lookup may use.
pub const SOCKETS_PER_LOOKUP: usize = 4;

/// Looks up names. Tests and the simulation replace this trait with their own answers.
#[async_trait]
pub trait Lookup: Send + Sync {
    /// All addresses of a name. The error contains [`NameServersDown`] if the name is not at fault.
    async fn lookup(&self, host: &str) -> io::Result<Vec<IpAddr>>;

    /// The result of [`Self::lookup`], if it is known without querying a name server.
    fn known(&self, _host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        None
    }

    /// Whether the name servers were down during a lookup that began at `since` and was just cancelled.
    async fn were_down(&self, _since: Instant) -> bool {
        false
    }

    /// Asks again for the address family that had no answer when the last lookup of this name ended, if there is one.
    async fn late_addresses(&self, _host: &str) -> Vec<IpAddr> {
        Vec::new()
    }

    /// A lookup that no cache can answer. `None` if the name needs no name server.
    async fn probe(&self, host: &str) -> Option<io::Result<Vec<IpAddr>>> {
        Some(self.lookup(host).await)
    }
}

/// The name servers answer no query, for whatever name.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("no name server answered in time")]
pub struct NameServersDown;

/// Looks up names with the system's resolver (`getaddrinfo`). Each lookup occupies a thread, so many slow names delay
/// all other lookups.
pub struct SystemResolver;

#[async_trait]
impl Lookup for SystemResolver {
    async fn lookup(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(tokio::net::lookup_host((host, 0)).await?.map(|address| address.ip()).collect())
    }
}

/// Looks up names and removes forbidden addresses.
#[derive(Clone)]
pub struct Resolver {
    guard: Arc<Guard>,
    lookup: Arc<dyn Lookup>,
    permits: Arc<LookupPermits>,
}

impl Resolver {
    /// Creates a resolver. Lookups that query name servers need a permit.
    pub fn new(guard: Arc<Guard>, lookup: Arc<dyn Lookup>, permits: Arc<LookupPermits>) -> Self {
        Self { guard, lookup, permits }
    }

    /// The addresses of a name that may be dialled: at least one and at most [`ADDRESSES_MAX`].
    ///
    /// `permit` is a permit for which the caller has waited. Without it, the lookup uses one that is available at once.
    ///
    /// # Errors
    ///
    /// If the name has no such address, no permit is available, or the name servers are down.
    pub async fn resolve(
        &self,
        host: &str,
        workspace: &WorkspaceId,
        permit: Option<LookupPermit>,
    ) -> Result<Vec<IpAddr>, ResolveError> {
        let answer = match self.lookup.known(host) {
            Some(known) => known,
            None => {
                let permit = permit.or_else(|| self.permits.try_acquire(workspace.clone()).ok());
                let _permit = permit.ok_or(ResolveError::Postponed(Shortage::Lookups))?;
                self.lookup.lookup(host).await
            }
        };
        let addresses = answer.map_err(|error| match shortage::of(&error) {
            Some(shortage) => ResolveError::Postponed(shortage),
            None if error.get_ref().is_some_and(|cause| cause.is::<NameServersDown>()) => {
                ResolveError::Postponed(Shortage::NameServers)
            }
            None => ResolveError::Unresolved(error),
        })?;
        self.permitted(addresses)
    }

    /// Like [`Self::resolve`], for [`Lookup::probe`].
    pub(crate) async fn probe(&self, host: &str) -> Option<Result<Vec<IpAddr>, ResolveError>> {
        let answer = self.lookup.probe(host).await?;
        Some(answer.map_err(ResolveError::Unresolved).and_then(|addresses| self.permitted(addresses)))
    }

    fn permitted(&self, mut addresses: Vec<IpAddr>) -> Result<Vec<IpAddr>, ResolveError> {
        addresses.truncate(ADDRESSES_MAX);
        let mut blocked = None;
        addresses.retain(|address| match self.guard.check_ip(*address) {
            Ok(()) => true,
            Err(kind) => {
                blocked.get_or_insert(kind);
                false
            }
        });
        match (addresses.is_empty(), blocked) {
            (false, _) => Ok(addresses),
            (true, Some(kind)) => Err(ResolveError::Blocked(kind)),
            (true, None) => Err(ResolveError::NoAddress),
        }
    }

    /// Those of [`Lookup::late_addresses`] that may be dialled. There are none without a free permit.
    pub(crate) async fn late_addresses(&self, host: &str, workspace: &WorkspaceId) -> Vec<IpAddr> {
        let Ok(_permit) = self.permits.try_acquire(workspace.clone()) else { return Vec::new() };
        let mut addresses = self.lookup.late_addresses(host).await;
        addresses.retain(|address| self.guard.check_ip(*address).is_ok());
        addresses
    }

    /// See [`Lookup::were_down`].
    pub async fn were_down(&self, since: Instant) -> bool {
        self.lookup.were_down(since).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct FixedLookup(Vec<&'static str>);

    #[async_trait]
    impl Lookup for FixedLookup {
        async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
            Ok(self.0.iter().map(|text| text.parse().unwrap()).collect())
        }
    }

    async fn resolve(addresses: &[&'static str]) -> Result<Vec<IpAddr>, ResolveError> {
        let lookup = Arc::new(FixedLookup(addresses.to_vec()));
        let resolver = Resolver::new(Arc::new(Guard::default()), lookup, Arc::new(LookupPermits::new(1, 1)));
        resolver.resolve("a.example", &WorkspaceId::trusted("acme"), None).await
    }

    #[tokio::test]
    async fn forbidden_addresses_are_left_out() {
        let addresses = resolve(&["10.0.0.1", "1.1.1.1", "::1", "2606:4700::1111"]).await.unwrap();
        assert_eq!(addresses, ["1.1.1.1".parse::<IpAddr>().unwrap(), "2606:4700::1111".parse().unwrap()]);
    }

    #[tokio::test]
    async fn a_name_with_only_forbidden_addresses_is_blocked() {
        let error = resolve(&["127.0.0.1", "169.254.169.254"]).await.unwrap_err();
        assert!(matches!(error, ResolveError::Blocked(_)));
        assert!(error.to_string().contains("loopback") && !error.to_string().contains("127"), "{error}");
    }

    #[tokio::test]
    async fn a_name_without_addresses_is_not_blocked() {
        assert!(matches!(resolve(&[]).await, Err(ResolveError::NoAddress)));
    }

    #[tokio::test]
    async fn the_number_of_addresses_is_limited() {
        assert_eq!(resolve(&["1.1.1.1"; 1000]).await.unwrap().len(), ADDRESSES_MAX);
        let mut beyond_limit = vec!["10.0.0.1"; ADDRESSES_MAX];
        beyond_limit.push("1.1.1.1");
        assert!(matches!(resolve(&beyond_limit).await, Err(ResolveError::Blocked(_))));
    }
}
