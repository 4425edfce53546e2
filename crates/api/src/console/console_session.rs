//! The console's sessions: a signed cookie that contains the access rights, and a record in the store that the cookie
//! needs to be valid.
//!
//! - The cookie is signed with the key of the token that was used to sign in. Removing that admin token or token key
//!   ends the session.
//! - Signing out deletes the record, which ends the session on all replicas at once.
//! - Only cookies with a valid signature are looked up, so forged ones never reach the store.
//! - The store contains nothing that could be used to sign in.
//!
//! Rejected:
//!
//! - A cookie without a record, because a copy of it would outlive the sign-out.
//! - A new record for each sign-in, because anyone with a token could fill the store. Instead, each workspace has
//!   `SESSIONS_MAX` slots for records.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::security::sha256::HmacKey;
use recadero_core::store;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};

use crate::access::signing_keys::{KeyIndex, Purpose};
use crate::access::staff;
use crate::access::tokens::SignedGrant;
use crate::{Caller, Code, Grant, Problem, ProblemReason, Service, StaffGrant};

const SESSION_LIFETIME_MAX: Duration = Duration::from_secs(12 * 60 * 60);

/// The number of sessions that a workspace or a staff token can have at once, and that all administrators can have together. Further
/// sign-ins replace existing sessions.
const SESSIONS_MAX: u16 = 1024;

/// How many random slots are tried to find a free one. When half of them are taken, 1 in 250 new sessions replaces
/// another.
const FREE_SLOT_TRIES_MAX: usize = 8;

/// How often a taken slot is replaced. This only fails if someone else takes the same slot at that moment.
const REPLACE_TRIES_MAX: usize = 4;

const ADMIN: Purpose = Purpose(b"recadero console session of an administrator, first form\0");
const STAFF: Purpose = Purpose(b"recadero console session of the staff, first form\0");
const WORKSPACE: Purpose = Purpose(b"recadero console session of a workspace, first form\0");

/// Separates the MACs of forms and messages from all other uses of the cookie's value.
const FORM_DOMAIN: &[u8] = b"recadero console form, first form\0";

/// How long a page that is shown once can be opened.
const SINGLE_VIEW_LIFETIME: Duration = Duration::from_secs(5 * 60);

const ID_BYTES: usize = 16;

/// The number of records that are deleted at the same time.
const CONCURRENT_DELETIONS: usize = 16;

#[derive(Clone)]
pub struct Session {
    /// Who has signed in.
    pub caller: Caller,
    /// The workspace's users, while an administrator or one of the staff sees the pages as they do.
    pub customer: Option<Caller>,
    /// When it ends at the latest, in Unix seconds.
    pub until_s: u64,
    record: EphemeralKey,
    /// Keyed with the cookie's value, so only those who can read the cookie can make a valid MAC.
    key: HmacKey,
}

#[derive(Clone)]
pub struct NewSession {
    pub cookie: String,
    pub lifetime: Duration,
}

/// What someone signs in with, and the key that signs the session's cookie.
pub enum Credential {
    /// An admin token.
    Admin(KeyIndex),
    /// A workspace token or a one-time code.
    Workspace(SignedGrant),
    /// A staff token.
    Staff(StaffGrant, KeyIndex),
}

/// The content of a cookie.
struct Claims {
    id: [u8; ID_BYTES],
    /// The slot of the session's record.
    slot: u16,
    /// When the session ends, in Unix seconds.
    until_s: u64,
    caller: Caller,
}

impl Session {
    /// Finds the session of a cookie. Returns `None` if the signature is invalid, or if the session has ended.
    pub async fn find(service: &Service, cookie: &str) -> Result<Option<Self>, Problem> {
        let Some(claims) = Claims::verify(service, cookie) else { return Ok(None) };
        if service.has_lost_access(&claims.caller).await? {
            return Ok(None);
        }
        let record = claims.record();
        let is_active = service.store.get(&record).await? == Some(claims.id());
        let session = || Self {
            caller: claims.caller,
            customer: None,
            until_s: claims.until_s,
            record,
            key: HmacKey::new(cookie.as_bytes()),
        };
        Ok(is_active.then(session))
    }

    /// Whose pages and rights the session has.
    pub fn access(&self) -> &Caller {
        self.customer.as_ref().unwrap_or(&self.caller)
    }

    /// Ends the session on all replicas. A session that replaced it at this very moment ends as well.
    pub async fn end(&self, service: &Service) -> Result<(), Problem> {
        service.store.get_and_delete(&self.record).await?;
        Ok(())
    }

    /// Lets this session see the secret that belongs to a path once.
    pub async fn allow_single_view(&self, service: &Service, path: &str) -> Result<(), Problem> {
        service.store.put_if_absent(&self.single_view(path), "unopened", SINGLE_VIEW_LIFETIME).await?;
        Ok(())
    }

    /// Uses up the view that [`Self::allow_single_view`] has allowed. Returns whether there was one.
    pub async fn take_single_view(&self, service: &Service, path: &str) -> Result<bool, Problem> {
        Ok(service.store.get_and_delete(&self.single_view(path)).await?.is_some())
    }

    /// The key has a MAC of the session, so other sessions do not find it.
    fn single_view(&self, path: &str) -> EphemeralKey {
        EphemeralKey::of(&["console new endpoint", &self.mac(path.as_bytes())])
    }

    /// The token that proves that a form comes from a page of this session.
    pub fn csrf_token(&self) -> String {
        self.mac(b"")
    }

    pub fn verify_csrf_token(&self, token: &str) -> bool {
        self.verify_mac(b"", token)
    }

    /// The MAC of a text for this session.
    pub fn mac(&self, text: &[u8]) -> String {
        URL_SAFE_NO_PAD.encode(self.key.sign(&[FORM_DOMAIN, text]))
    }

    /// Verifies a MAC in constant time.
    pub fn verify_mac(&self, text: &[u8], mac: &str) -> bool {
        let mac = URL_SAFE_NO_PAD.decode(mac).unwrap_or_default();
        self.key.verify(&[FORM_DOMAIN, text], &mac)
    }
}

impl Credential {
    /// Verifies a token.
    pub async fn of_token(service: &Service, token: &str) -> Result<Option<Self>, Problem> {
        if let Some(key) = service.admin_tokens.key_of(token) {
            return Ok(Some(Self::Admin(key)));
        }
        let of_staff = service.verify_staff_token(token).map(|(grant, key)| Self::Staff(grant, key));
        match of_staff.or_else(|| service.tokens.verify_signed(token, service.clock.unix()).map(Self::Workspace)) {
            Some(credential) if !service.has_lost_access(&credential.caller()).await? => Ok(Some(credential)),
            _ => Ok(None),
        }
    }

    pub fn caller(&self) -> Caller {
        match self {
            Self::Admin(_) => Caller::Admin,
            Self::Workspace(signed) => Caller::Workspace(signed.grant.clone()),
            Self::Staff(grant, _) => Caller::Staff(grant.clone()),
        }
    }

    fn sign(&self, service: &Service, bytes: &[u8]) -> String {
        match self {
            Self::Admin(key) => service.admin_tokens.keys.sign(*key, ADMIN, bytes),
            Self::Workspace(signed) => service.tokens.keys.sign(signed.key, WORKSPACE, bytes),
            Self::Staff(_, key) => service.tokens.keys.sign(*key, STAFF, bytes),
        }
    }
}

impl NewSession {
    pub async fn open(service: &Service, credential: &Credential) -> Result<Self, Problem> {
        let (now, caller) = (service.clock.unix(), credential.caller());
        let lifetime = match &caller {
            Caller::Admin => SESSION_LIFETIME_MAX,
            Caller::Workspace(Grant { until_s, .. }) | Caller::Staff(StaffGrant { until_s, .. }) => {
                Duration::from_secs(*until_s).saturating_sub(now).min(SESSION_LIFETIME_MAX)
            }
        };
        let until_s = (now + lifetime).as_secs();
        let mut claims = Claims { id: rand::random(), slot: 0, until_s, caller };
        for attempt in 0..FREE_SLOT_TRIES_MAX + REPLACE_TRIES_MAX {
            claims.slot = rand::random::<u16>() % SESSIONS_MAX;
            let record = claims.record();
            if attempt >= FREE_SLOT_TRIES_MAX {
                service.store.get_and_delete(&record).await?;
            }
            if service.store.put_if_absent(&record, &claims.id(), lifetime).await?.is_none() {
                return Ok(Self { cookie: credential.sign(service, &claims.to_bytes()), lifetime });
            }
        }
        Err(Problem::new(Code::Overloaded, "too many sign-ins at once; try again")
            .with_reason(ProblemReason::TooManySignIns))
    }
}

impl Claims {
    fn verify(service: &Service, cookie: &str) -> Option<Self> {
        let claims = if let Some(verified) = service.admin_tokens.keys.verify(ADMIN, cookie) {
            Self::from_bytes(&verified.bytes, |rest| rest.is_empty().then_some(Caller::Admin))
        } else if let Some(verified) = service.tokens.keys.verify(WORKSPACE, cookie) {
            Self::from_bytes(&verified.bytes, |rest| Grant::from_bytes(rest).map(Caller::Workspace))
        } else {
            let verified = service.tokens.keys.verify(STAFF, cookie)?;
            Self::from_bytes(&verified.bytes, |rest| StaffGrant::from_bytes(rest).map(Caller::Staff))
        };
        claims.filter(|claims| service.clock.unix() < Duration::from_secs(claims.until_s))
    }

    fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = self.id.to_vec();
        bytes.extend(self.slot.to_be_bytes());
        bytes.extend(self.until_s.to_be_bytes());
        match &self.caller {
            Caller::Admin => {}
            Caller::Workspace(grant) => bytes.extend(grant.to_bytes()),
            Caller::Staff(grant) => bytes.extend(grant.to_bytes()),
        }
        bytes
    }

    fn from_bytes(bytes: &[u8], caller: impl FnOnce(&[u8]) -> Option<Caller>) -> Option<Self> {
        let (id, rest) = bytes.split_first_chunk()?;
        let (slot, rest) = rest.split_first_chunk()?;
        let (until_s, rest) = rest.split_first_chunk()?;
        let (slot, until_s) = (u16::from_be_bytes(*slot), u64::from_be_bytes(*until_s));
        Some(Self { id: *id, slot, until_s, caller: caller(rest)? })
    }

    /// The value of the session's record.
    fn id(&self) -> String {
        URL_SAFE_NO_PAD.encode(self.id)
    }

    fn record(&self) -> EphemeralKey {
        match &self.caller {
            Caller::Admin => record(ADMINISTRATORS, self.slot),
            Caller::Workspace(grant) => record(grant.workspace.as_str(), self.slot),
            Caller::Staff(grant) => record(&format!("/{}", grant.id()), self.slot),
        }
    }
}

/// The owner of the administrators' records. The id of a workspace is never empty, and has no slash.
const ADMINISTRATORS: &str = "";

fn record(owner: &str, slot: u16) -> EphemeralKey {
    EphemeralKey::of(&["console session", owner, &slot.to_string()])
}

/// Ends the sessions of all administrators, and all staff tokens with their sessions.
pub async fn end_platform_access(store: &impl EphemeralStore) -> store::Result<()> {
    let records = (0..SESSIONS_MAX).map(|slot| record(ADMINISTRATORS, slot)).chain(staff::records());
    let delete = async |record: EphemeralKey| {
        // A deletion waits for the replicas, and few of the records exist.
        if store.get(&record).await?.is_some() {
            store.get_and_delete(&record).await?;
        }
        Ok(())
    };
    stream::iter(records).map(Ok).try_for_each_concurrent(CONCURRENT_DELETIONS, delete).await
}
