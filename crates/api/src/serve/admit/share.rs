//! The clients that limits apply to, and how much of each resource a client can use.

use std::net::{IpAddr, Ipv4Addr};

use axum::extract::Request;
use recadero_core::flow::keyed_permits::{self, Exhausted, KeyedPermits};
use recadero_core::ids::WorkspaceId;

use super::{Service, SessionCaller, auth};
use crate::Caller;
use crate::serve::{ClientAddress, client_prefix};

const KIB: usize = 1 << 10;
const MIB: usize = 1 << 20;

/// Request bodies that are being received. The limit is below that of connections, which leaves some for other
/// requests.
pub(super) const UPLOADS: Bounds = Bounds { known: (384, 64), anonymous: (128, 16) };

/// Memory for request bodies, in bytes.
pub(super) const BODY_BYTES: Bounds = Bounds { known: (32 * MIB, 4 * MIB), anonymous: (4 * MIB, 512 * KIB) };

/// Requests that are being processed or wait for their turn.
pub(super) const REQUESTS: Bounds = Bounds { known: (224, 56), anonymous: (32, 8) };

/// Memory for responses that have not been read, in bytes.
pub(super) const RESPONSE_BYTES: Bounds = Bounds { known: (32 * MIB, 8 * MIB), anonymous: (16 * MIB, 4 * MIB) };

/// The total is at least this many shares, even if a share has to be larger than its constant.
const SHARES_MIN: usize = 4;

/// The limits of a resource: for all clients together, and for each client.
pub(super) struct Bounds {
    /// The limits of clients with a token or session.
    known: (usize, usize),
    /// The limits of other clients.
    anonymous: (usize, usize),
}

impl Bounds {
    /// Creates the permits. The share of a known client is at least `share_min`.
    pub(super) fn shares(&self, share_min: usize) -> Shares {
        let (total, share) = self.known;
        let share = share.max(share_min);
        let known = KeyedPermits::new(total.max(share * SHARES_MIN), share);
        Shares { known, anonymous: KeyedPermits::new(self.anonymous.0, self.anonymous.1) }
    }
}

/// The permits for a resource.
pub(super) struct Shares {
    known: KeyedPermits<Client>,
    anonymous: KeyedPermits<Client>,
}

/// Permits that a request holds. They are released when the value is dropped.
pub(super) type Permit = keyed_permits::Permit<Client>;

impl Shares {
    /// Acquires permits for a client. A client that needs more than its share gets all of it.
    pub(super) fn acquire(&self, client: &Client, count: usize) -> Result<Permit, Exhausted> {
        let permits = if client.is_anonymous() { &self.anonymous } else { &self.known };
        permits.try_acquire_many(client.clone(), count.min(permits.share()))
    }
}

/// The client that a request counts towards.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Client {
    /// The platform, with a separate share for each workspace that its requests are about.
    Platform(Option<WorkspaceId>),
    /// A client with a token or session of this workspace.
    Workspace(WorkspaceId),
    /// A client with the staff token of this id, or a session of it.
    Staff(String),
    /// A client without a valid token, at this address.
    Anonymous(IpAddr),
}

impl Client {
    /// The client that sent a request.
    pub(super) fn of(service: &Service, request: &Request) -> Self {
        let by_token = || auth::bearer(request.headers()).and_then(|token| service.caller(token));
        let by_session = request.extensions().get::<SessionCaller>().map(|SessionCaller(caller)| caller.clone());
        match by_session.or_else(by_token) {
            Some(Caller::Admin) => Self::Platform(workspace(request.uri().path())),
            Some(Caller::Workspace(grant)) => Self::Workspace(grant.workspace),
            Some(Caller::Staff(grant)) => Self::Staff(grant.id()),
            None => {
                let address = request.extensions().get::<ClientAddress>();
                Self::Anonymous(client_prefix(address.map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |client| client.0)))
            }
        }
    }

    pub(super) fn is_anonymous(&self) -> bool {
        matches!(self, Self::Anonymous(_))
    }
}

/// The workspace in a path, if there is one.
fn workspace(path: &str) -> Option<WorkspaceId> {
    let rest = ["/v1/workspaces/", "/console/workspaces/"].iter().find_map(|prefix| path.strip_prefix(prefix))?;
    WorkspaceId::from_path_segment(rest.split('/').next()?)
}
