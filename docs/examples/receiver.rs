//! Receives webhooks. Needs axum, hmac, sha2, base64, serde, and serde_json with the feature `raw_value`.
//!
//! ```sh
//! WEBHOOK_SECRET=whsec_... PORT=3000 cargo run --example receiver
//! ```
//!
//! Set `WEBHOOK_SCHEME=body` to check `X-Webhook-Signature` instead of `webhook-signature`.
//! While you rotate the secret, list both secrets: `WEBHOOK_SECRET=whsec_new...,whsec_previous...`
//! For several workspaces, name the owner of each secret: `WEBHOOK_SECRET="acme whsec_...,globex whsec_..."`

use std::collections::HashSet;
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use serde::Deserialize;
use serde_json::value::RawValue;
use sha2::Sha256;
use tokio::sync::mpsc;

const TOLERANCE_SECONDS: u64 = 5 * 60;
const BODY_BYTES_MAX: usize = 16 << 20;

/// `webhook-signature` also covers the id and the timestamp, which prevents replay attacks.
fn verify_standard(secret: &str, headers: &HeaderMap, body: &[u8], now: u64) -> Option<()> {
    let header = |name| headers.get(name)?.to_str().ok();
    let (id, timestamp) = (header("webhook-id")?, header("webhook-timestamp")?);
    if timestamp.parse::<u64>().ok()?.abs_diff(now) > TOLERANCE_SECONDS {
        return None;
    }
    let key = STANDARD.decode(secret.strip_prefix("whsec_")?).ok()?;
    let signed = [format!("{id}.{timestamp}.").as_bytes(), body].concat();
    // During a rotation, there is one signature for each secret.
    let mut signatures = header("webhook-signature")?.split(' ').filter_map(|entry| entry.strip_prefix("v1,"));
    signatures.any(|signature| matches(&key, &signed, signature)).then_some(())
}

/// `X-Webhook-Signature` covers only the body. The key is the whole secret as a string, including `whsec_`.
fn verify_body(secret: &str, headers: &HeaderMap, body: &[u8]) -> Option<()> {
    let signature = headers.get("x-webhook-signature")?.to_str().ok()?;
    matches(secret.as_bytes(), body, signature).then_some(())
}

/// Compares in constant time. Otherwise, the duration would reveal how much of a forged signature is correct.
fn matches(key: &[u8], signed: &[u8], signature: &str) -> bool {
    let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(key) else { return false };
    mac.update(signed);
    STANDARD.decode(signature).is_ok_and(|signature| mac.verify_slice(&signature).is_ok())
}

#[derive(Deserialize)]
struct Batch {
    events: Vec<Member>,
}

#[derive(Deserialize)]
struct Member {
    id: String,
    payload: Box<RawValue>,
}

/// The id and the JSON of each event in a request, in order.
fn events_of(webhook_id: &str, headers: &HeaderMap, body: Bytes) -> serde_json::Result<Vec<(String, Bytes)>> {
    if !headers.contains_key("x-webhook-batch") {
        return Ok(vec![(webhook_id.to_owned(), body)]);
    }
    // An event can arrive again in a batch with another webhook-id, so recognise repeats by the id of each member.
    let batch: Batch = serde_json::from_slice(&body)?;
    Ok(batch.events.into_iter().map(|member| (member.id, member.payload.to_string().into())).collect())
}

struct Receiver {
    secrets: Vec<String>,
    only_body: bool,
    /// The workspace and id of all events received so far. In production, use a unique key, and write it in the
    /// transaction that stores the event.
    seen: Mutex<HashSet<(String, String)>>,
    work: mpsc::Sender<(String, String, Bytes)>,
}

/// The workspace of a request, or `None` if no secret has signed it. `X-Webhook-Workspace` is not signed, so a secret
/// with an owner is valid only for that workspace.
fn verified_workspace(receiver: &Receiver, headers: &HeaderMap, body: &[u8]) -> Option<String> {
    let now = UNIX_EPOCH.elapsed().expect("the clock is after 1970").as_secs();
    let claimed = headers.get("x-webhook-workspace").and_then(|name| name.to_str().ok()).unwrap_or_default();
    receiver.secrets.iter().find_map(|entry| {
        let (owner, secret) = entry.split_once(' ').unwrap_or((claimed, entry));
        // Anyone can sign with an empty secret.
        if secret.is_empty() || (!claimed.is_empty() && claimed != owner) {
            return None;
        }
        match receiver.only_body {
            true => verify_body(secret, headers, body)?,
            false => verify_standard(secret, headers, body, now)?,
        }
        Some(owner.to_owned())
    })
}

async fn receive(State(receiver): State<Arc<Receiver>>, headers: HeaderMap, body: Bytes) -> Result<String, StatusCode> {
    // `body` is the raw bytes: they change if you parse the JSON and serialize it again.
    let workspace = verified_workspace(&receiver, &headers, &body);
    let id = headers.get("webhook-id").and_then(|id| id.to_str().ok());
    let (Some(workspace), Some(id)) = (workspace, id) else { return Err(StatusCode::UNAUTHORIZED) };
    // A new URL has to confirm that it wants events.
    if headers.get("x-webhook-event").is_some_and(|event_type| event_type == "endpoint.verification") {
        let event: serde_json::Value = serde_json::from_slice(&body).map_err(|_| StatusCode::BAD_REQUEST)?;
        return Ok(event["challenge"].as_str().unwrap_or_default().to_owned());
    }
    for (id, payload) in events_of(id, &headers, body).map_err(|_| StatusCode::BAD_REQUEST)? {
        let key = (workspace.clone(), id.clone());
        let new = receiver.seen.lock().expect("no thread panics while it holds the lock").insert(key);
        if new && receiver.work.send((workspace.clone(), id, payload)).await.is_err() {
            return Err(StatusCode::SERVICE_UNAVAILABLE);
        }
    }
    // Respond immediately, also to a duplicate.
    Ok(String::new())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let (work, mut events) = mpsc::channel::<(String, String, Bytes)>(1000);
    // Processes the events, independently of the responses.
    tokio::spawn(async move {
        while let Some((workspace, id, body)) = events.recv().await {
            println!("handled {id} {} {workspace}", body.len());
        }
    });
    let receiver = Receiver {
        secrets: std::env::var("WEBHOOK_SECRET")?.split(',').map(str::to_owned).collect(),
        only_body: std::env::var("WEBHOOK_SCHEME").is_ok_and(|scheme| scheme == "body"),
        seen: Mutex::default(),
        work,
    };
    let app = Router::new()
        .route("/{*path}", post(receive))
        .route("/", post(receive))
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .with_state(Arc::new(receiver));
    let port = std::env::var("PORT").unwrap_or_else(|_| "3000".to_owned());
    axum::serve(tokio::net::TcpListener::bind(format!("127.0.0.1:{port}")).await?, app).await?;
    Ok(())
}
