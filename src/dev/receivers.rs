//! The demo's receivers. Those behind the demo's endpoints work until someone breaks them.
//!
//! A single server on a loopback port implements all of them. `curl -X PUT http://127.0.0.1:PORT/crm/failing` changes
//! the behaviour of a receiver while the demo runs. Each behaviour also has a receiver of its name, for endpoints that
//! people add.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{post, put};
use parking_lot::Mutex;
use recadero_core::names;
use recadero_core::webhook::challenge;
use tokio::net::TcpListener;

use super::origin_guard;

names! {
    /// How a receiver behaves.
    ///
    /// They are shown in this order. Each has the name of the receiver that starts with it.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Behaviour {
        /// Answers 200 at once.
        Fine = "fine",
        /// Answers 200 after a delay.
        Slow = "slow",
        /// Always answers 500.
        Failing = "failing",
        /// Never answers.
        Hanging = "hanging",
        /// Answers 503 to the first two attempts of an event, and 200 to the third.
        Recovering = "recovering",
    }
    with all, parse;
}

/// The receivers for which the demo creates endpoints, with their first behaviours.
pub const CONNECTED: [(&str, Behaviour); 5] = [
    ("fine", Behaviour::Fine),
    ("slow", Behaviour::Slow),
    ("crm", Behaviour::Fine),
    ("shop", Behaviour::Fine),
    ("helpdesk", Behaviour::Fine),
];

/// How long a hanging receiver keeps a request open. It exceeds the timeout of every attempt.
const HANG_TIME: Duration = Duration::from_secs(60);

/// The first attempt that a recovering receiver answers with 200.
const RECOVERED_ATTEMPT: u32 = 3;

/// The preferred port. It is the same for each run, so commands from an earlier one still work.
const PORT: u16 = 8081;

/// The running receivers. Clones share their state.
#[derive(Clone)]
pub struct Receivers {
    address: SocketAddr,
    behaviours: Arc<Mutex<BTreeMap<&'static str, Behaviour>>>,
    slow_delay: Duration,
}

impl Receivers {
    /// Starts the receivers on a loopback port: [`PORT`], or another one if it is in use. A slow receiver answers after `slow_delay`.
    pub async fn start(slow_delay: Duration) -> std::io::Result<Self> {
        let listener = match TcpListener::bind((Ipv4Addr::LOCALHOST, PORT)).await {
            Ok(listener) => listener,
            Err(_) => TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?,
        };
        let address = listener.local_addr()?;
        let named = Behaviour::ALL.map(|behaviour| (behaviour.as_str(), behaviour));
        let behaviours = named.into_iter().chain(CONNECTED).collect();
        let receivers = Self { address, behaviours: Arc::new(Mutex::new(behaviours)), slow_delay };
        let app = Router::new()
            .route("/{receiver}", post(receive))
            .route("/{receiver}/{behaviour}", put(set_behaviour))
            .layer(axum::middleware::from_fn(origin_guard::guard))
            .with_state(receivers.clone());
        tokio::spawn(async move {
            if let Err(error) = axum::serve(listener, app).await {
                tracing::error!(%error, "demo receivers stopped");
            }
        });
        Ok(receivers)
    }

    /// The current behaviour of a receiver. `None` if there is no such receiver.
    pub fn behaviour(&self, receiver: &str) -> Option<Behaviour> {
        self.behaviours.lock().get(receiver).copied()
    }

    /// Changes the behaviour of a receiver. Returns `false` if there is no such receiver.
    pub fn set(&self, receiver: &str, behaviour: Behaviour) -> bool {
        self.behaviours.lock().get_mut(receiver).map(|current| *current = behaviour).is_some()
    }

    /// The base URL of all receivers.
    pub fn base_url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The URL of a receiver.
    pub fn url(&self, receiver: &str) -> String {
        format!("{}/{receiver}", self.base_url())
    }
}

/// A receiver that works also confirms its URL.
async fn receive(
    State(receivers): State<Receivers>,
    Path(receiver): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<String, StatusCode> {
    match respond(&receivers, &receiver, &headers).await {
        StatusCode::OK => Ok(challenge::answer(&body)),
        failure => Err(failure),
    }
}

async fn respond(receivers: &Receivers, receiver: &str, headers: &HeaderMap) -> StatusCode {
    let behaviour = receivers.behaviour(receiver);
    let attempt = headers.get("x-webhook-attempt").and_then(|value| value.to_str().ok()?.parse::<u32>().ok());
    match behaviour {
        None => StatusCode::NOT_FOUND,
        Some(Behaviour::Fine) => StatusCode::OK,
        Some(Behaviour::Slow) => {
            tokio::time::sleep(receivers.slow_delay).await;
            StatusCode::OK
        }
        Some(Behaviour::Failing) => StatusCode::INTERNAL_SERVER_ERROR,
        Some(Behaviour::Hanging) => {
            tokio::time::sleep(HANG_TIME).await;
            StatusCode::OK
        }
        Some(Behaviour::Recovering) if attempt >= Some(RECOVERED_ATTEMPT) => StatusCode::OK,
        Some(Behaviour::Recovering) => StatusCode::SERVICE_UNAVAILABLE,
    }
}

async fn set_behaviour(
    State(receivers): State<Receivers>,
    Path((receiver, behaviour)): Path<(String, String)>,
) -> (StatusCode, String) {
    let Some(behaviour) = Behaviour::parse(&behaviour) else {
        let names = Behaviour::ALL.map(Behaviour::as_str).join(", ");
        return (StatusCode::UNPROCESSABLE_ENTITY, format!("unknown behaviour; use one of {names}\n"));
    };
    if receivers.set(&receiver, behaviour) {
        (StatusCode::OK, format!("{receiver} now behaves like {}\n", behaviour.as_str()))
    } else {
        (StatusCode::NOT_FOUND, format!("unknown receiver {receiver}\n"))
    }
}
