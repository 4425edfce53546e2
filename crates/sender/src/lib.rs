//! Sends one webhook request and reports the result.
//!
//! An attempt's time limit covers everything from the first DNS packet to the status line. The response body is then
//! read for the log, up to a maximum size and within the same time limit. The body never changes the outcome.
//!
//! `resolve` finds the addresses of a host, `connecting` opens a connection, `responses` reads from it, and
//! `kept_connections` decides whether it is used again.
//!
//! # Repeated requests
//!
//! A request is sent a second time only if its reused connection ended before a response began (`repeat.rs`).
//! The repeat uses a new connection and counts towards the same time limit, except that the wait on a silent
//! connection does not count. The receiver may have read both requests, which at-least-once delivery allows.
//!
//! Nothing else sends a request twice:
//!
//! - Redirects are not followed.
//! - The body is a stream that cannot be cloned (`body.rs`), so no layer of the client can send it again.
//! - hyper-util's pool retries a request if the pooled connection turns out to be closed, but only while the request is
//!   still in the connection's queue and not yet encoded. Once hyper has taken it from the queue, a failure does not
//!   return it (`TrySendError::message` is `None`).
//! - A receiver that speaks only HTTP/2 needs a second connection (`connect.rs`). It is opened before any part of
//!   the request is sent.

#![warn(clippy::print_stdout, clippy::print_stderr)]

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use http::Response;
use http::header::RETRY_AFTER;
use hyper::body::Incoming;
use recadero_core::advice::known_answers::is_challenge_header;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed, Shortage, Transport};
use recadero_core::attempts::egress::witnesses::Witness;
use recadero_core::attempts::egress::{Cause, Reach, Stage};
use recadero_core::attempts::remark::Remark;
use recadero_core::attempts::retry_after;
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::flow::backoff::Backoff;
use recadero_core::process::clock::{Clock, millis};
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::challenge::{WEBHOOK_CHALLENGE, WEBHOOK_CHALLENGE_RESPONSE};
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::header_names::X_WEBHOOK_ATTEMPT;
use recadero_core::webhook::{IDLE_MAX, Request, Sender};
use rustls::ClientConfig;
use tokio::time::{Instant, Sleep, sleep, timeout};

use self::connecting::{tcp, tls};
use self::kept_connections::{keep_alive, repeat};
use self::resolve::lookup_permits::{LookupPermits, lookups_max};
use self::resolve::{Lookup, Resolver};
use self::responses::{excerpt, response_headers};

mod access_token;
mod attempt_context;
mod body;
mod classify;
mod client;
mod connecting;
mod descriptors;
pub mod dns;
mod error;
mod header_case;
mod kept_connections;
mod outage_log;
pub mod resolve;
mod responses;
pub mod shortage;

use attempt_context::AttemptContext;
use body::{Deadline, RequestBody, RequestStart};
use client::{Client, Connections};
pub use connecting::egress::EgressProxy;
use connecting::egress::ProxyDown;
use connecting::failed_addresses::{FailedAddresses, Target};
use connecting::probes::Probes;
use connecting::route::Route;
use connecting::tls::ExtraRoots;
pub use connecting::tls::{SetupError, install_crypto};
use connecting::verifier::Trust;
use kept_connections::connection::{ChosenConnection, ConnectionState};
use kept_connections::keep_alive::{CAUTIOUS_IDLE_MAX, ClosingHosts};
use kept_connections::open_connections::OpenConnections;
use kept_connections::repeat::Unanswered;

/// A workspace may use one in this many of the lookup permits.
const LOOKUPS_SHARE: usize = 8;

/// How long an attempt pauses when the system has run out of descriptors, ports or memory. The pause doubles each time,
/// up to the maximum.
const SHORTAGE_PAUSE: Duration = Duration::from_millis(100);
const SHORTAGE_PAUSE_MAX: Duration = Duration::from_secs(1);

/// The settings of the HTTP client.
#[derive(Clone, Debug)]
pub struct HttpOptions {
    /// `RECADERO_TIMEOUT`.
    pub timeout: Duration,
    /// The contents of `RECADERO_CA_FILE`: PEM.
    pub extra_roots: Option<Vec<u8>>,
    /// Where each full handshake gets the current contents of that file.
    pub renewal_of_roots: ExtraRoots,
    /// `RECADERO_EGRESS_PROXY`.
    pub egress_proxy: Option<EgressProxy>,
}

/// Sends requests over HTTP. The guard checks every URL and address.
///
/// All endpoints share one connection pool, except those with a client certificate or with another time limit. Each of
/// them has a pool of its own.
pub struct HttpSender {
    client: Client,
    route: Route,
    trust: Arc<Trust>,
    tls: ClientConfig,
    closing: ClosingHosts,
    failed_addresses: Arc<FailedAddresses>,
    probes: Arc<Probes>,
    open: Arc<OpenConnections>,
    guard: Arc<Guard>,
    lookups: Arc<LookupPermits>,
    clock: Clock,
    timeout: Duration,
}

struct AttemptTimeLimit<'a> {
    /// When the attempt began, on the clock that also runs while the machine is suspended.
    started_at: Duration,
    timer: Pin<&'a mut Sleep>,
}

impl AttemptTimeLimit<'_> {
    /// Lets the attempt begin later, by a time that the receiver did not have.
    fn extend(&mut self, by: Duration) {
        self.started_at += by;
        let deadline = self.timer.deadline() + by;
        self.timer.as_mut().reset(deadline);
    }
}

/// The result of one request over one connection.
enum RequestResult {
    Answered(Response<Incoming>),
    /// The status line arrived, but not the rest of the head.
    Status(u16),
    Failed(FailureReason, Remark),
    /// The reused connection ended before a response began.
    Unanswered(Unanswered, FailureReason, Remark),
}

impl HttpSender {
    /// Creates the client.
    ///
    /// # Errors
    ///
    /// If the extra root certificates are not valid PEM. A machine without certificates of its own is not an error:
    /// Mozilla's root certificates are built in.
    pub fn new(
        options: &HttpOptions,
        guard: Arc<Guard>,
        lookup: Arc<dyn Lookup>,
        clock: Clock,
    ) -> Result<Self, SetupError> {
        let trust = Arc::new(Trust::new(options.extra_roots.as_deref(), options.renewal_of_roots.clone())?);
        let tls = tls::config(&trust, &clock);
        let lookups_max = lookups_max();
        let lookups = Arc::new(LookupPermits::new(lookups_max, (lookups_max / LOOKUPS_SHARE).max(1)));
        let resolver = Resolver::new(guard.clone(), lookup.clone(), lookups.clone());
        // A proxy acknowledges a request even if its own connection to the receiver has died.
        let idle_max = if options.egress_proxy.is_some() { CAUTIOUS_IDLE_MAX } else { IDLE_MAX };
        let open = OpenConnections::new(idle_max, clock.clone());
        let route = Route::new(resolver, options.egress_proxy.as_ref(), open.clone());
        let client = Client::new(route.clone(), &tls, options.timeout);
        let closing = ClosingHosts::new(clock.clone());
        let probes = Arc::new(Probes::new(guard.clone(), lookup, route.clone(), tls.clone()));
        Ok(Self {
            client,
            route,
            trust,
            tls,
            closing,
            failed_addresses: Arc::default(),
            probes,
            open,
            guard,
            lookups,
            clock,
            timeout: options.timeout,
        })
    }

    /// Sends the headers of a custom signature in the letter case of its description.
    #[must_use]
    pub fn with_names_of(self, signature: Option<&CustomSignature>) -> Self {
        let names = signature.into_iter().flat_map(CustomSignature::names);
        let spellings: Vec<_> = names.map(|name| name.spelling.as_str()).collect();
        Self { client: self.client.with_spellings(&spellings), ..self }
    }

    /// A sender that shares the limits of this one, but none of its connections.
    fn with_own_pool(&self, tls: ClientConfig, timeout: Duration) -> Arc<Self> {
        Arc::new(Self {
            client: Client::new(self.route.clone(), &tls, timeout).with_spellings_of(&self.client),
            route: self.route.clone(),
            trust: self.trust.clone(),
            tls,
            closing: ClosingHosts::new(self.clock.clone()),
            failed_addresses: self.failed_addresses.clone(),
            probes: self.probes.clone(),
            open: self.open.clone(),
            guard: self.guard.clone(),
            lookups: self.lookups.clone(),
            clock: self.clock.clone(),
            timeout,
        })
    }

    async fn attempt(&self, request: Request, mut limit: AttemptTimeLimit<'_>) -> Result<FinishedAttempt, Postponed> {
        // The resolver never sees an IP address in the URL, and the options may have changed since the URL was saved.
        if let Err(problem) = self.guard.check(&request.url) {
            let duration = self.clock.monotonic().saturating_sub(limit.started_at);
            return Ok(FinishedAttempt::failed(FailureReason::Blocked, Remark::Other(problem.to_string()), duration));
        }
        // With a large body, a dead connection cannot be told from a receiver that reads late.
        if request.body.len() > tcp::SMALL_BODY_BYTES_MAX {
            self.open.close_long_idle(&request.url);
        }
        let mut transport = Transport::default();
        let connections = if self.closing.contains(&request.url) { Connections::New } else { Connections::Pooled };
        let mut result = self.send_request(&request, connections, &mut limit, &mut transport, |_| {}).await?;
        if let RequestResult::Unanswered(unanswered, ..) = &result {
            self.closing.record_close(&request.url, unanswered);
            transport.reconnected = true;
            transport.note(Remark::Reconnected);
            result = self.send_request(&request, Connections::New, &mut limit, &mut transport, |_| {}).await?;
        }
        let duration = self.clock.monotonic().saturating_sub(limit.started_at);
        let (mut retry_after, mut response_headers) = (None, String::new());
        let (mut challenge, mut challenge_response) = (None, None);
        let result = match result {
            RequestResult::Answered(response) => {
                let status = response.status().as_u16();
                let hint = response.headers().get(RETRY_AFTER).filter(|_| retry_after::applies_to(status));
                retry_after = hint.and_then(|hint| retry_after::parse(hint.to_str().ok()?, self.clock.unix()));
                let header = |name| Some(response.headers().get(name)?.to_str().ok()?.to_owned());
                (challenge, challenge_response) = (header(WEBHOOK_CHALLENGE), header(WEBHOOK_CHALLENGE_RESPONSE));
                if status != 200 || response.headers().keys().any(|name| is_challenge_header(name.as_str())) {
                    response_headers = response_headers::text(response.headers());
                }
                let excerpt = excerpt::read(response, limit.timer).await;
                if let Some(remark) = classify::explain_response(status, &excerpt) {
                    transport.note(remark);
                }
                AttemptResult::Response { status, excerpt }
            }
            RequestResult::Status(status) => AttemptResult::Response { status, excerpt: String::new() },
            RequestResult::Failed(reason, cause) | RequestResult::Unanswered(_, reason, cause) => {
                transport.fail(reason, cause)
            }
        };
        Ok(FinishedAttempt {
            result,
            transport,
            duration,
            response_headers,
            retry_after,
            challenge,
            challenge_response,
        })
    }

    /// Sends the request over one connection and waits for the head of the response. Time spent waiting for resources
    /// of this process does not count towards the limit. `on_shortage` is called before each such wait.
    async fn send_request(
        &self,
        request: &Request,
        connections: Connections,
        limit: &mut AttemptTimeLimit<'_>,
        transport: &mut Transport,
        on_shortage: impl Fn(Shortage),
    ) -> Result<RequestResult, Postponed> {
        let mut lookup_permit = None;
        let mut backoff = Backoff::new(SHORTAGE_PAUSE, SHORTAGE_PAUSE_MAX);
        loop {
            let (try_started, try_started_at) = (Instant::now(), self.clock.monotonic());
            let context = AttemptContext::new(request.workspace.clone(), lookup_permit.take());
            let shortage = match self.try_send_request(request, connections, &context, limit, transport).await {
                Ok(result) => {
                    if matches!(&result, RequestResult::Unanswered(lost, ..) if lost.connection.is_silent()) {
                        let wait = self.clock.monotonic().saturating_sub(try_started_at);
                        limit.extend(wait.min(request.begin_by.saturating_sub(limit.started_at)));
                    }
                    return Ok(result);
                }
                Err(shortage) => shortage,
            };
            on_shortage(shortage);
            let wait_max = request.begin_by.saturating_sub(self.clock.monotonic());
            match shortage {
                Shortage::Lookups => {
                    let permit = timeout(wait_max, self.lookups.acquire(request.workspace.clone())).await;
                    lookup_permit = Some(permit.map_err(|_| Postponed(shortage))?);
                }
                Shortage::Descriptors | Shortage::Ports | Shortage::Memory => {
                    self.open.record_shortage();
                    sleep(wait_max.min(backoff.next_delay())).await;
                }
                Shortage::Proxy | Shortage::NameServers | Shortage::Connect | Shortage::Tls => {
                    return Err(Postponed(shortage));
                }
            }
            let now = self.clock.monotonic();
            if now >= request.begin_by {
                return Err(Postponed(shortage));
            }
            limit.started_at += now.saturating_sub(try_started_at);
            let deadline = limit.timer.deadline() + try_started.elapsed();
            limit.timer.as_mut().reset(deadline);
        }
    }

    /// Like [`Self::send_request`], but fails at once if the process lacks a resource or a server that a connection needs.
    async fn try_send_request(
        &self,
        request: &Request,
        mut connections: Connections,
        context: &Arc<AttemptContext>,
        limit: &mut AttemptTimeLimit<'_>,
        transport: &mut Transport,
    ) -> Result<RequestResult, Shortage> {
        let target = (request.workspace.clone(), request.url.clone());
        if let Some(failures) = self.failed_addresses.of(&target) {
            if connections == Connections::Pooled {
                connections = failures.connections();
            }
            let attempt = request.headers.get(X_WEBHOOK_ATTEMPT).and_then(|it| it.to_str().ok()?.parse().ok());
            context.failures.get_or_init(|| failures.for_attempt(attempt.unwrap_or(1)));
        }
        let next_connection = ConnectionState::next_number();
        let start = RequestStart::new(self.clock.clone());
        let deadline = Deadline { clock: self.clock.clone(), at: limit.started_at + self.timeout };
        let body = RequestBody::new(request.body.clone(), start.clone(), deadline);
        let mut post = match client::post(&request.url, request.headers.clone(), body) {
            Ok(post) => post,
            Err(error) => return Ok(RequestResult::Failed(FailureReason::Protocol, Remark::Other(error.to_string()))),
        };
        let chosen = ChosenConnection::of(&mut post);
        start.set_connection(chosen.clone());
        let sending = std::pin::pin!(self.client.send(post, connections));
        let response = tokio::select! {
            biased;
            response = context.clone().scope(sending) => Some(response),
            () = limit.timer.as_mut() => None,
        };
        if let Some(shortage) = context.shortage().filter(|_| !start.has_begun() && !matches!(response, Some(Ok(_)))) {
            return Err(shortage);
        }
        // If the request used an existing connection, the addresses dialled for a new one are irrelevant.
        if start.connection().is_none_or(|(connection, usage)| !connection.was_reused(*usage, next_connection)) {
            if let Some(remark) = context.dials.note() {
                transport.note(remark);
            }
            transport.connect_times = context.connect_times();
            transport.reach = context.reach(match &response {
                None if !start.has_begun() => Some(Cause::NoAnswer),
                Some(Err(error)) if !start.has_begun() => Some(classify::cause_of(&**error)),
                _ => None,
            });
        }
        // The status line counts even if the rest of the head never arrives.
        let status = || Some(RequestResult::Status(start.connection()?.0.status()?));
        let mut is_cut_off = false;
        let result = match response {
            None => {
                status().unwrap_or_else(|| RequestResult::Failed(FailureReason::Timeout, self.timeout_cause(&start)))
            }
            Some(Ok(response)) => self.record_response(request, response, &start, &chosen),
            Some(Err(error)) => status().unwrap_or_else(|| {
                if let Some(alert) = chosen.state().or_else(|| context.connection()).and_then(|state| state.refusal()) {
                    return RequestResult::Failed(FailureReason::Tls, classify::describe_alert(alert));
                }
                let (reason, cause) = classify::classify(&*error);
                is_cut_off = classify::is_cut_off(&*error, reason);
                match repeat::unanswered(&error, &start, &chosen, next_connection) {
                    Some(unanswered) => RequestResult::Unanswered(unanswered, reason, cause),
                    None => RequestResult::Failed(reason, cause),
                }
            }),
        };
        let is_success = matches!(&result, RequestResult::Answered(response) if response.status().is_success());
        if let Some((connection, _)) = start.connection().filter(|_| !is_success) {
            connection.lifetime().history().has_failed = true;
        }
        if let RequestResult::Failed(reason, _) = result {
            let failed_at = self.clock.monotonic();
            // Boxed, to keep the future small for attempts that succeed.
            let outage = match reason {
                FailureReason::Timeout if !start.has_begun() => {
                    Box::pin(self.route.outage_after_timeout(context)).await
                }
                _ if is_cut_off => Box::pin(self.route.proxy_outage()).await,
                _ => None,
            };
            outage.map_or(Ok(()), Err)?;
            transport.probe_time = self.clock.monotonic().saturating_sub(failed_at);
            limit.started_at += transport.probe_time;
        }
        Ok(self.record_address(target, request.success, result, &start, context))
    }

    /// Lets the next request prefer another address of the host, if this one may be why the request has failed.
    fn record_address(
        &self,
        target: Target,
        success: SuccessRule,
        result: RequestResult,
        start: &RequestStart,
        context: &AttemptContext,
    ) -> RequestResult {
        let status = match &result {
            RequestResult::Answered(response) => Some(response.status().as_u16()),
            RequestResult::Status(status) => Some(*status),
            RequestResult::Failed(..) => None,
            RequestResult::Unanswered(..) => return result,
        };
        let lifetime = start.connection().map(|(connection, _)| connection.lifetime());
        let address = match lifetime {
            Some(lifetime) => lifetime.history().one_of_several,
            None => context.progress().one_of_several,
        };
        let Some(address) = address else {
            if status.is_some() && context.failures.get().is_some() {
                self.failed_addresses.forget(&target);
            }
            return result;
        };
        if status.is_some_and(|status| success.accepts(status)) {
            self.failed_addresses.record_delivery(target, address);
            return result;
        }
        if self.failed_addresses.record_failure(target.clone(), address, status)
            && let Some(lifetime) = lifetime
        {
            lifetime.retire();
        }
        let is_steered = lifetime.is_some_and(|lifetime| lifetime.history().is_steered);
        // The status 410 would disable the endpoint, and a retired server that is still in DNS may answer so.
        if status == Some(410)
            && self.failed_addresses.doubts_gone(&target, context.failures.get(), address, is_steered)
        {
            let cause = "one of the host's addresses answered 410, but another may still work";
            return RequestResult::Failed(FailureReason::Protocol, Remark::Other(cause.to_owned()));
        }
        result
    }

    /// Records what the head of a response says about its connection.
    fn record_response(
        &self,
        request: &Request,
        mut response: Response<Incoming>,
        start: &RequestStart,
        chosen: &ChosenConnection,
    ) -> RequestResult {
        let Some((connection, usage)) = start.connection() else { return RequestResult::Answered(response) };
        if let Some(unanswered) = repeat::timed_out_while_idle(response.status().as_u16(), start) {
            connection.lifetime().retire();
            let cause = Remark::Other("the server closed the idle connection with the status 408".to_owned());
            return RequestResult::Unanswered(unanswered, FailureReason::Protocol, cause);
        }
        connection.lifetime().record_response(chosen, keep_alive::idle_max(response.headers()));
        if usage.requests > 0 {
            self.closing.record_reuse(&request.url);
        }
        // While the body is read, the request stays open: it keeps its budget, and the connection is not idle.
        response.extensions_mut().insert(start.clone());
        RequestResult::Answered(response)
    }

    fn timeout_cause(&self, start: &RequestStart) -> Remark {
        let ms = millis(self.timeout);
        if start.has_begun() { Remark::StatusTimeout { ms } } else { Remark::ConnectTimeout { ms } }
    }
}

#[async_trait]
impl Sender for HttpSender {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let attempted = self.send_unjudged(request).await?;
        if attempted.transport.reach.fault.is_some_and(|fault| fault.cause == Cause::Unauthorized) {
            self.route.outages.record_proxy(&ProxyDown::Unauthorized);
            return Err(Postponed(Shortage::Proxy));
        }
        Ok(attempted)
    }

    async fn probe(&self, witness: &Witness, stage: Stage) -> Option<(Reach, String)> {
        self.probes.make(witness, stage).await
    }

    async fn send_unjudged(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        if let Some(tokens) = request.tokens.clone() {
            // Boxed, to keep the future small for attempts without a token.
            return Box::pin(self.send_with_token(request, &tokens)).await;
        }
        let started_at = self.clock.monotonic();
        let timer = std::pin::pin!(sleep(self.timeout));
        self.attempt(request, AttemptTimeLimit { started_at, timer }).await
    }

    fn with_certificate(
        self: Arc<Self>,
        certificate: &ClientCertificate,
    ) -> Result<Arc<dyn Sender>, CertificateProblem> {
        let tls = tls::with_certificate(&self.trust, &self.clock, certificate)?;
        Ok(self.with_own_pool(tls, self.timeout))
    }

    fn with_timeout(&self, timeout: Duration) -> Option<Arc<dyn Sender>> {
        Some(self.with_own_pool(self.tls.clone(), timeout))
    }
}

impl fmt::Debug for HttpSender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpSender").field("timeout", &self.timeout).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
