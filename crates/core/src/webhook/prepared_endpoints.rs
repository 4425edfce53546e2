//! Caches endpoints with parsed URLs and derived signing keys, which saves that work for each attempt.
//!
//! An entry is used only for an equal configuration. The id and the version do not identify one, because a deleted
//! endpoint can be created again, and a failover can lose a version.

use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use http::HeaderValue;
use http::header::USER_AGENT;
use lru::LruCache;
use parking_lot::Mutex;
use url::Url;

use super::access_tokens::AccessTokens;
use super::batch::Batch;
use super::challenge::WEBHOOK_CHALLENGE;
use super::custom_headers::CustomHeaders;
use super::headers::{self, HeaderInput, Traceparent};
use super::probe::test_header;
use super::sign::{KeyPair, Secret};
use super::{Request, Sender, authorization, chat_body};
use crate::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed};
use crate::attempts::remark::Remark;
use crate::credentials::header_names::{WEBHOOK_SIGNATURE, X_WEBHOOK_SIGNATURE};
use crate::credentials::receiver_auth::ReceiverAuth;
use crate::events::chat_message::Occasion;
use crate::events::event_types::EventTypes;
use crate::ids::EndpointId;
use crate::parsing::masking::Mask;
use crate::process::clock::millis;
use crate::settings::policy::Policy;
use crate::settings::success::SuccessRule;
use crate::store::lease::Lease;
use crate::store::records::Config;

/// The maximum number of prepared endpoints of each kind. A new one then replaces the one that was used least recently.
const ENDPOINTS_MAX: NonZeroUsize = NonZeroUsize::new(20_000).expect("it is not 0");

/// The prepared endpoints of a process. Cheap to clone.
#[derive(Clone)]
pub struct PreparedEndpoints {
    endpoints: Arc<Mutex<Endpoints>>,
    sender: Arc<dyn Sender>,
    policy: Arc<Policy>,
    event_types: Arc<EventTypes>,
}

/// What a request is for.
pub(super) enum Purpose {
    Delivery,
    Test,
    /// The verification of a URL, with the value that the receiver can sign.
    Challenge(HeaderValue),
}

/// The two kinds are apart, so that any number of endpoints that are cheap to prepare does not evict the others.
struct Endpoints {
    plain: LruCache<EndpointId, Arc<PreparedEndpoint>>,
    /// Those with an access token or with connections of their own.
    stateful: LruCache<EndpointId, Arc<PreparedEndpoint>>,
}

/// An endpoint, prepared from one version of its configuration.
struct PreparedEndpoint {
    config: Arc<Config>,
    url: Arc<Url>,
    /// In the order of `config.secrets`, which also says how long each of them signs.
    secrets: Vec<Secret>,
    key_pair: Option<KeyPair>,
    /// With `Authorization`, if the receiver requires basic authentication.
    custom_headers: CustomHeaders,
    credentials: Mask,
    tokens: Option<Arc<AccessTokens>>,
    /// That of all endpoints, or one with the endpoint's client certificate or time limit, and its own connections.
    sender: Arc<dyn Sender>,
}

impl PreparedEndpoints {
    /// Starts with no endpoints. Requests go through `sender`. The catalogue has the messages for chat channels.
    pub fn new(sender: Arc<dyn Sender>, policy: Arc<Policy>, event_types: Arc<EventTypes>) -> Self {
        let endpoints = Endpoints { plain: LruCache::sparse(ENDPOINTS_MAX), stateful: LruCache::sparse(ENDPOINTS_MAX) };
        Self { endpoints: Arc::new(Mutex::new(endpoints)), sender, policy, event_types }
    }

    /// The configuration from which an endpoint was prepared. `None` if the endpoint is not prepared.
    pub fn config(&self, endpoint: &EndpointId) -> Option<Arc<Config>> {
        self.endpoints.lock().get(endpoint).map(|endpoint| endpoint.config.clone())
    }

    /// Attempts the event of a lease, or a batch that begins with it.
    ///
    /// `at` is the Unix time at which the attempt begins. The attempt may wait for a
    /// resource of this process until `begin_by`, in monotonic time.
    ///
    /// # Errors
    ///
    /// If the resource was not available by then.
    pub async fn send(
        &self,
        lease: &Lease,
        batch: Option<&Batch>,
        at: Duration,
        begin_by: Duration,
    ) -> Result<FinishedAttempt, Postponed> {
        self.send_with(lease, batch, Purpose::Delivery, at, begin_by).await
    }

    /// The same for any purpose.
    pub(super) async fn send_with(
        &self,
        lease: &Lease,
        batch: Option<&Batch>,
        purpose: Purpose,
        at: Duration,
        begin_by: Duration,
    ) -> Result<FinishedAttempt, Postponed> {
        let endpoint = match self.prepared(lease) {
            Ok(endpoint) => endpoint,
            // Configurations are checked when they are saved, so this one comes from another release.
            Err(detail) => {
                return Ok(FinishedAttempt::failed(FailureReason::Blocked, Remark::Other(detail), Duration::ZERO));
            }
        };
        let event = &lease.event;
        let traceparent = event.traceparent.as_deref().and_then(Traceparent::parse);
        let span = |trace: Traceparent| trace.attempt(&lease.lane.endpoint, &event.id, lease.attempt, at);
        let secrets = endpoint.signing_secrets(at);
        let occasion = match purpose {
            Purpose::Delivery => chat_body::occasion_of(event, at),
            Purpose::Test | Purpose::Challenge(_) => Occasion::Test,
        };
        let message = chat_body::of_event(&self.event_types, &lease.lane.workspace, &lease.config, event, occasion);
        let body = batch.map(|batch| &batch.body).or(message.as_ref()).unwrap_or(&event.body);
        let input = HeaderInput {
            event: &event.id,
            event_type: &event.event_type,
            seq: lease.seq,
            attempt: lease.attempt,
            at,
            body,
            secrets,
            body_secret: secrets.last(),
            key_pair: endpoint.key_pair.as_ref(),
            traceparent: traceparent.map(span),
            custom_headers: &endpoint.custom_headers,
            resend: event.resend,
        };
        let signature = self.policy.signature.as_deref().map(|signature| signature.for_url(&endpoint.config.url));
        let signature = signature.as_deref().zip(Some(&lease.lane.workspace));
        let mut headers =
            headers::build_with(&input, signature, batch.map(|batch| batch.label), event.original_of(lease.seq));
        let custom_name = signature.map(|(signature, _)| signature.header().name.clone());
        let names = [Some(X_WEBHOOK_SIGNATURE), Some(WEBHOOK_SIGNATURE), custom_name];
        let signatures = names.map(|name| headers.get(name?).cloned());
        let is_challenge = matches!(purpose, Purpose::Challenge(_));
        // The owner of a URL that is being verified may have nothing to do with the workspace.
        if self.policy.workspace_header && !is_challenge {
            headers::add_workspace(&mut headers, &lease.lane.workspace);
        }
        let header = match purpose {
            Purpose::Delivery => None,
            Purpose::Test => test_header(&lease.config),
            Purpose::Challenge(value) => Some((WEBHOOK_CHALLENGE, value)),
        };
        let agent = self.policy.user_agent.clone().map(|agent| (USER_AGENT, agent));
        for (name, value) in header.into_iter().chain(agent) {
            headers.insert(name, value);
        }
        let workspace = lease.lane.workspace.clone();
        let (url, body, tokens) = (endpoint.url.clone(), body.clone(), endpoint.tokens.clone());
        let success = lease.config.success_under(&self.policy);
        let request = Request { workspace, begin_by, url, body, headers, tokens, success };
        let mut attempted = endpoint.sender.send(request).await?;
        if let AttemptResult::Response { status, excerpt } = &mut attempted.result {
            *status = lease.config.format.status_of(*status, excerpt);
            // The log keeps no chat messages.
            if lease.config.format.repeats_message(*status) {
                excerpt.clear();
            }
        }
        // The answer to a challenge is compared as it came, and is not stored.
        let has_text = !attempted.excerpt().is_empty() || !attempted.response_headers.is_empty();
        if has_text && !is_challenge {
            attempted.mask(&endpoint.credentials);
            attempted.mask(&Mask::of_headers(signatures.iter().flatten()));
        }
        Ok(attempted)
    }

    fn prepared(&self, lease: &Lease) -> Result<Arc<PreparedEndpoint>, String> {
        let mut endpoints = self.endpoints.lock();
        if let Some(endpoint) = endpoints.get(&lease.lane.endpoint)
            && endpoint.config == lease.config
        {
            return Ok(endpoint.clone());
        }
        let sender = self.sender_for(&lease.config);
        let success = lease.config.success_under(&self.policy);
        let endpoint = Arc::new(PreparedEndpoint::new(&lease.lane.endpoint, &lease.config, &sender, success)?);
        endpoints.insert(lease.lane.endpoint.clone(), endpoint.clone());
        Ok(endpoint)
    }

    /// A sender with the time limit of an endpoint.
    fn sender_for(&self, config: &Config) -> Arc<dyn Sender> {
        let timeout = config.timeout_under(&self.policy);
        if timeout != self.policy.timeout
            && let Some(sender) = self.sender.with_timeout(timeout)
        {
            return sender;
        }
        self.sender.clone()
    }
}

impl Endpoints {
    fn get(&mut self, id: &EndpointId) -> Option<&Arc<PreparedEndpoint>> {
        self.plain.get(id).or_else(|| self.stateful.get(id))
    }

    fn insert(&mut self, id: EndpointId, endpoint: Arc<PreparedEndpoint>) {
        let has_connections = endpoint.config.client_certificate.is_some() || endpoint.config.timeout_seconds.is_some();
        let (own, other) = match endpoint.tokens.is_some() || has_connections {
            true => (&mut self.stateful, &mut self.plain),
            false => (&mut self.plain, &mut self.stateful),
        };
        other.pop(&id);
        own.put(id, endpoint);
    }
}

impl PreparedEndpoint {
    fn new(
        id: &EndpointId,
        config: &Arc<Config>,
        sender: &Arc<dyn Sender>,
        success: SuccessRule,
    ) -> Result<Self, String> {
        let url = Url::parse(&config.url).map_err(|error| format!("the endpoint's URL is invalid: {error}"))?;
        let url = config.format.request_url(url, success);
        let secrets = config.secrets.iter().map(|secret| Secret::from_text(&secret.text)).collect();
        let key_pair = config.signing_key.as_ref().map(|key| KeyPair::parse(id.clone(), &key.private_key));
        let key_pair = key_pair.transpose().map_err(|error| error.to_string())?;
        let custom_headers = CustomHeaders::check(config.headers.iter().cloned()).map_err(|error| error.to_string())?;
        let (custom_headers, tokens) = match &config.auth {
            None => (custom_headers, None),
            Some(ReceiverAuth::Basic { username, password }) => {
                (custom_headers.with_authorization(authorization::basic(username, password)), None)
            }
            Some(ReceiverAuth::OAuth2(client)) => {
                let tokens = AccessTokens::new(client).map_err(|error| format!("the token URL is invalid: {error}"))?;
                (custom_headers, Some(Arc::new(tokens)))
            }
        };
        let sender = match &config.client_certificate {
            None => sender.clone(),
            Some(certificate) => sender
                .clone()
                .with_certificate(certificate)
                .map_err(|problem| format!("the client certificate is invalid: {problem}"))?,
        };
        let credentials = config.credentials();
        Ok(Self {
            config: config.clone(),
            url: Arc::new(url),
            secrets,
            key_pair,
            custom_headers,
            credentials,
            tokens,
            sender,
        })
    }

    fn signing_secrets(&self, at: Duration) -> &[Secret] {
        &self.secrets[..self.config.secrets.signing(millis(at)).len()]
    }
}
