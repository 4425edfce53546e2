//! Values that several fixtures share.

use recadero_core::attempts::attempt::{ConnectTimes, Outcome};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::credentials::signing::{Secrets, SignedBy};
use recadero_core::store::lease::Lease;
use recadero_core::store::notice_addresses::NoticeAddress;
use recadero_core::store::records::{AttemptRow, Config, Workspace};

/// The record of a workspace on this plan.
pub fn workspace_on(plan: &str) -> Workspace {
    Workspace { plan: plan.to_owned(), name: "W".to_owned(), locale: "en".to_owned(), ..Workspace::default() }
}

/// The configuration of an endpoint that subscribes to all events.
pub fn endpoint_config(version: u64, lanes: u16) -> Config {
    Config {
        version,
        url: "https://receiver.test/".to_owned(),
        lanes,
        headers: vec![("X-Own".to_owned(), "value".to_owned())],
        secrets: Secrets::new("whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD".to_owned()),
        created_ms: 1,
        updated_ms: version,
        ..Config::for_tests()
    }
}

/// A client certificate that the store never reads, of whose expiry the owner is warned at this time.
pub fn client_certificate(fingerprint: &str, warn_at_ms: u64) -> ClientCertificate {
    const MONTH_MS: u64 = 30 * 24 * 60 * 60 * 1000;
    ClientCertificate {
        chain: "certificate".to_owned(),
        private_key: "key".to_owned(),
        subject: "CN=client".to_owned(),
        issuer: "CN=authority".to_owned(),
        fingerprint: fingerprint.to_owned(),
        valid_from_ms: warn_at_ms.saturating_sub(2 * MONTH_MS),
        expires_ms: warn_at_ms + MONTH_MS,
    }
}

/// What a worker records about the attempt of a lease. The response has an empty body.
pub fn attempt_row(lease: &Lease, outcome: Outcome) -> AttemptRow {
    AttemptRow {
        event_id: lease.event.id.clone(),
        event_type: lease.event.event_type.clone(),
        contact: None,
        attempt: lease.attempt,
        duration_ms: 70,
        outcome,
        status: Some(if outcome == Outcome::Delivered { 200 } else { 500 }),
        excerpt: String::new(),
        detail: String::new(),
        remarks: Vec::new(),
        response_headers: String::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: 1_767_225_600_000,
        signed_by: SignedBy::default(),
        batch: None,
        resend: lease.event.resend,
        config_version: 1,
        kept_whole: false,
        applied: None,
    }
}

/// An address for notices that is not confirmed.
pub fn notice_address(name: &str, requested_ms: u64) -> NoticeAddress {
    NoticeAddress {
        id: format!("na_{name}"),
        address: format!("{name}@acme.test"),
        code: format!("code-of-{name}"),
        page: "https://hooks.example/console/confirm-address".to_owned(),
        locale: None,
        requested_ms,
        confirmed_ms: None,
    }
}
