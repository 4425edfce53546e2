//! The way to the receivers, which attempts and probes take alike. A receiver that is reached answers 200.
//!
//! Each request needs a new connection, and none is dialled a second time, so the verdict gets no help from the sender.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed};
use recadero_core::attempts::egress::witnesses::Witness;
use recadero_core::attempts::egress::{self, Cause, Fault, Reach, Stage};
use recadero_core::attempts::remark::Remark;
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use tokio::time::{Instant, sleep};

pub const NAME_GONE: Fault = Fault { stage: Stage::Lookup, cause: Cause::UnknownName };
pub const SERVFAIL: Fault = Fault { stage: Stage::Lookup, cause: Cause::Error };
pub const REFUSED: Fault = Fault { stage: Stage::Connect, cause: Cause::Refused };
pub const SILENT: Fault = Fault { stage: Stage::Connect, cause: Cause::NoAnswer };
pub const BAD_CERTIFICATE: Fault = Fault { stage: Stage::Tls, cause: Cause::Error };

const ROUND_TRIP: Duration = Duration::from_millis(40);

#[derive(Default)]
pub struct Host {
    /// How it fails, if it is dead.
    pub fault: Option<Fault>,
    /// Whether our outage leaves it out.
    pub is_spared: bool,
    /// Whether our outage leaves out its attempts, but not its probes.
    pub is_cached: bool,
    pub attempts: Vec<Instant>,
    pub probes: usize,
    pub deliveries: usize,
}

pub struct State {
    pub hosts: BTreeMap<String, Host>,
    /// Our own fault, and the share of the connections that it hits.
    pub outage: Option<(Fault, f64)>,
    pub probe_delay: Duration,
    random: StdRng,
}

impl State {
    pub fn host(&mut self, name: &str) -> &mut Host {
        self.hosts.entry(name.to_owned()).or_default()
    }
}

pub struct Network(Mutex<State>);

impl Network {
    pub fn new(seed: u64) -> Arc<Self> {
        let random = StdRng::seed_from_u64(seed);
        Arc::new(Self(Mutex::new(State { hosts: BTreeMap::new(), outage: None, probe_delay: Duration::ZERO, random })))
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no test has panicked")
    }

    fn fault(&self, name: &str, stage: Stage, uses_cache: bool) -> Option<Fault> {
        let mut state = self.state();
        let outage = state.outage;
        let ours = outage.filter(|(_, share)| state.random.random_bool(*share)).map(|(fault, _)| fault);
        let host = state.host(name);
        let ours = if host.is_spared || host.is_cached && uses_cache { None } else { ours };
        ours.into_iter().chain(host.fault).filter(|fault| fault.stage <= stage).min_by_key(|fault| fault.stage)
    }
}

async fn reach(fault: Option<Fault>, limit: Duration) -> Reach {
    sleep(if fault.is_some_and(|fault| fault.cause == Cause::NoAnswer) { limit } else { ROUND_TRIP }).await;
    let has_address = fault.is_none_or(|fault| fault.stage != Stage::Lookup);
    Reach { network: has_address.then_some(egress::Network::Public), fault }
}

#[async_trait]
impl Sender for Network {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let name = request.url.host_str().expect("a URL has a host");
        let start = Instant::now();
        self.state().host(name).attempts.push(start);
        let reach = reach(self.fault(name, Stage::Tls, true), Duration::from_secs(5)).await;
        let mut attempted = if reach.fault.is_some() {
            FinishedAttempt::failed(FailureReason::Connect, Remark::Connect("no".to_owned()), start.elapsed())
        } else {
            self.state().host(name).deliveries += 1;
            FinishedAttempt::new(AttemptResult::Response { status: 200, excerpt: String::new() }, start.elapsed())
        };
        attempted.transport.reach = reach;
        Ok(attempted)
    }

    async fn probe(&self, witness: &Witness, stage: Stage) -> Option<(Reach, String)> {
        let name = witness.origin.url().host_str()?;
        self.state().host(name).probes += 1;
        let delay = self.state().probe_delay;
        sleep(delay).await;
        Some((reach(self.fault(name, stage, stage != Stage::Lookup), Duration::from_secs(2)).await, String::new()))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}
