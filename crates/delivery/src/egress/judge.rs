//! Decides suspicions, and keeps the verdicts. All requests of a process that wait for a verdict share its probes.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use lru::LruCache;
use parking_lot::{Mutex, MutexGuard};
use recadero_core::attempts::attempt::{FinishedAttempt, Postponed};
use recadero_core::attempts::egress::traffic::Traffic;
use recadero_core::attempts::egress::witnesses::{
    KnownWitness, Origin, PASSES_NEEDED, Results, Witness, can_show_outage,
};
use recadero_core::attempts::egress::{Cause, Evidence, Fault, Stage, Suspicion, Verdict};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::Clock;
use recadero_core::store::Store;
use recadero_core::store::lease::Lease;
use recadero_core::webhook::Sender;
use tokio::time::{sleep, timeout};

use super::round::Round;
use super::stored_witnesses::{StoredWitnesses, witness_of};

/// The shortest time between the probes for one suspicion.
const PROBE_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// How long a failed attempt waits for its verdict. Its lease lasts at least six seconds longer than the attempt.
const VERDICT_WAIT_MAX: Duration = Duration::from_secs(4);

/// How long the two hosts that passed last have before others are asked too.
const FIRST_HOSTS_WAIT_MAX: Duration = Duration::from_millis(750);

/// How long probes wait for a search of the store if they have enough witnesses without it.
const SEARCH_WAIT_MAX: Duration = Duration::from_secs(1);

/// After this time, a search begins no further step.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(10);

/// How often the store is searched during an outage.
const SEARCH_INTERVAL: Duration = Duration::from_secs(10);

/// A search begins with so many workspaces whose attempts have failed last. Unlike most in the store, they have traffic.
const SEARCHED_SUSPECTS_MAX: usize = 8;

/// How many origins that have raised a suspicion are remembered.
const SUSPECTS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// For how long a host whose failure was counted needs no fresh probes for each further one.
const COUNTED_FOR: Duration = Duration::from_secs(120);

/// A proxy denies a destination if it answers 407 to so many further tunnels. Behind a balancer, only some proxies may
/// refuse our credentials.
const DENIALS_NEEDED: usize = 16;

/// An outage of our own.
#[derive(Clone, Debug)]
pub struct Outage {
    pub fault: Fault,
    /// The fault in words. `None` if the sender has found it, which writes its own line to the log.
    pub detail: Option<String>,
    /// The workspaces whose witness hosts have failed the last probes.
    pub witnesses: Vec<WorkspaceId>,
    /// The hosts that have passed them.
    pub spared: Vec<Origin>,
}

/// Decides whose failures are.
pub struct Judge {
    pub sender: Arc<dyn Sender>,
    pub clock: Clock,
    pub(super) witnesses: StoredWitnesses,
    traffic: Mutex<Traffic>,
    suspects: Mutex<LruCache<Origin, Suspect>>,
    cases: Mutex<BTreeMap<Suspicion, Case>>,
}

/// An origin whose last attempt has raised a suspicion.
struct Suspect {
    workspace: WorkspaceId,
    /// When a failure was last counted as its own.
    counted_at: Option<Duration>,
}

#[derive(Default)]
struct Case {
    evidence: Evidence,
    /// How the last outage began. An alert would start anew if its labels changed.
    outage: Option<Outage>,
    searched_at: Option<Duration>,
    /// Held during probes.
    probing: Arc<tokio::sync::Mutex<()>>,
}

impl Judge {
    pub fn new(sender: Arc<dyn Sender>, store: Arc<dyn Store>, clock: Clock) -> Arc<Self> {
        Arc::new(Self {
            sender,
            clock,
            witnesses: StoredWitnesses::new(store),
            traffic: Mutex::default(),
            suspects: Mutex::new(LruCache::sparse(SUSPECTS_MAX)),
            cases: Mutex::default(),
        })
    }

    pub fn traffic(&self) -> MutexGuard<'_, Traffic> {
        self.traffic.lock()
    }

    /// Records that an endpoint has answered a delivery. If that took a new connection, its host is a witness.
    pub fn record_answer(&self, lease: &Lease, attempted: &FinishedAttempt) {
        let network = attempted.transport.reach.network;
        if network.is_some()
            && let Some(witness) = witness_of(&lease.lane.workspace, &lease.config)
        {
            self.suspects.lock().pop(&witness.origin);
            let witness = Witness { network, worked_ms: Some(self.clock.unix_ms()), ..witness };
            self.witnesses.known().put(lease.lane.endpoint.clone(), witness);
        }
    }

    /// Takes in that the sender has found the proxy or the name servers down.
    pub fn record_postponed(&self, Postponed(shortage): Postponed) {
        if let Some(stage) = Stage::ALL.into_iter().find(|stage| stage.shortage() == shortage) {
            self.record_proof(Suspicion::Server(stage), Fault { stage, cause: Cause::NoAnswer }, None);
        }
    }

    /// Whether the fault of an attempt that began at `began_at` is ours. `host` is the one that it has not reached.
    pub async fn is_ours(self: &Arc<Self>, host: &Witness, fault: Fault, detail: String, began_at: Duration) -> bool {
        let suspicion = Suspicion::of(fault, host.network, host.origin.port());
        self.witnesses.known().record_failure(&host.origin, host.network, fault.stage, self.clock.unix_ms());
        let suspect = |counted_at| Suspect { workspace: host.workspace.clone(), counted_at };
        let counted_at = self.suspects.lock().get_or_insert(host.origin.clone(), || suspect(None)).counted_at;
        let was_theirs = counted_at.is_some_and(|at| began_at < at + COUNTED_FOR);
        let verdict_of = move |evidence: &Evidence| evidence.verdict(began_at, was_theirs);
        let deciding = async {
            if verdict_of(&self.evidence(suspicion)).is_none() {
                // In a task, because other attempts need these probes even if this one stops waiting.
                let _ = tokio::spawn(self.clone().probe_if(suspicion, move |it| verdict_of(it).is_none())).await;
            }
            match verdict_of(&self.evidence(suspicion)) {
                Some(Verdict::Ours) => true,
                verdict if suspicion == Suspicion::ProxyCredentials => {
                    let is_denied = verdict == Some(Verdict::Theirs) && self.is_denied(host).await;
                    if !is_denied {
                        self.record_proof(suspicion, fault, Some(detail));
                    }
                    !is_denied
                }
                _ => false,
            }
        };
        let decided = timeout(VERDICT_WAIT_MAX, deciding).await;
        let is_ours = decided.unwrap_or_else(|_| self.evidence(suspicion).is_in_doubt(self.clock.monotonic()));
        if !is_ours {
            self.suspects.lock().put(host.origin.clone(), suspect(Some(self.clock.monotonic())));
        }
        is_ours
    }

    /// The present outages.
    pub fn outages(&self) -> BTreeMap<Suspicion, Outage> {
        let now = self.clock.monotonic();
        let cases = self.cases.lock();
        let present = cases.iter().filter(|(_, case)| case.evidence.is_outage(now));
        present.filter_map(|(suspicion, case)| Some((*suspicion, case.outage.clone()?))).collect()
    }

    /// Whether there are outages, and the host of an endpoint has passed the last probes of all.
    pub fn is_spared(&self, lease: &Lease) -> bool {
        let outages = self.outages();
        let Some(witness) = witness_of(&lease.lane.workspace, &lease.config) else { return false };
        !outages.is_empty() && outages.values().all(|outage| outage.spared.contains(&witness.origin))
    }

    /// Finds out whether the present outages still last.
    pub async fn review(self: &Arc<Self>) {
        join_all(self.outages().into_keys().map(|suspicion| self.clone().probe_if(suspicion, |_| true))).await;
    }

    async fn is_denied(&self, host: &Witness) -> bool {
        let probes = join_all((0..DENIALS_NEEDED).map(|_| self.sender.probe(host, Stage::Tunnel))).await;
        probes.into_iter().flatten().all(|(reach, _)| reach.fault.is_some())
    }

    /// Waits for probes in progress, and makes new ones if they are still needed.
    async fn probe_if(self: Arc<Self>, suspicion: Suspicion, is_needed: impl Fn(&Evidence) -> bool) {
        let probing = self.with_case(suspicion, |case| case.probing.clone());
        let _probing = probing.lock().await;
        if !is_needed(&self.evidence(suspicion)) {
            return;
        }
        let mut began_at = self.await_interval(suspicion).await;
        let results = self.probe(suspicion, began_at).await;
        if results.has_recovery(suspicion.stage()) {
            self.with_case(suspicion, |case| case.evidence.record_recovery(began_at));
        }
        let mut verdict = results.verdict(suspicion, self.clock.unix_ms());
        if verdict == Verdict::Mixed {
            self.record(suspicion, verdict, None, began_at);
            began_at = self.await_interval(suspicion).await;
            let mut again = Round::new(self.clone(), suspicion, false);
            again.ask(results.reached().unwrap_or_default());
            again.finish().await;
            verdict = if again.results.reached().is_some() { Verdict::Theirs } else { Verdict::Ours };
        }
        if verdict != Verdict::Ours {
            self.witnesses.known().record_dead(&results);
        }
        self.record(suspicion, verdict, outage_of(results), began_at);
    }

    /// Waits until the next probes may begin, and returns that time.
    async fn await_interval(&self, suspicion: Suspicion) -> Duration {
        if let Some(last_at) = self.evidence(suspicion).probed_at() {
            sleep((last_at + PROBE_INTERVAL_MIN).saturating_sub(self.clock.monotonic())).await;
        }
        self.clock.monotonic()
    }

    /// Asks the hosts that passed last. Unless they pass again, it looks for more witnesses, and asks the whole panel.
    async fn probe(self: &Arc<Self>, suspicion: Suspicion, now: Duration) -> Results {
        let reads_store = self.with_case(suspicion, |case| {
            !case.evidence.is_outage(now) || case.searched_at.is_none_or(|at| now >= at + SEARCH_INTERVAL)
        });
        let mut round = Round::new(self.clone(), suspicion, reads_store);
        let mut first = self.panel(suspicion);
        let has_enough = can_show_outage(&first, self.clock.unix_ms());
        if has_enough {
            first.truncate(PASSES_NEEDED);
            round.ask(first);
            let _ = timeout(FIRST_HOSTS_WAIT_MAX, round.finish()).await;
            if round.results.reached().is_some() {
                return round.results;
            }
        }
        if reads_store {
            // In a task, because a slow store would otherwise end every search before it has found anything.
            let search = tokio::spawn(self.clone().search(suspicion, now));
            if has_enough {
                let _ = timeout(SEARCH_WAIT_MAX, search).await;
            } else {
                let _ = search.await;
            }
        }
        let panel = self.panel(suspicion);
        if suspicion == Suspicion::ProxyCredentials || can_show_outage(&panel, self.clock.unix_ms()) {
            round.ask(panel);
            round.finish().await;
        }
        round.results
    }

    /// Takes a step of the search in the store. The first search goes on until it has enough witnesses.
    async fn search(self: Arc<Self>, suspicion: Suspicion, now: Duration) {
        let is_first = self.with_case(suspicion, |case| case.searched_at.replace(now).is_none());
        let latest = |suspects: &LruCache<Origin, Suspect>| -> Vec<WorkspaceId> {
            suspects.iter().take(SEARCHED_SUSPECTS_MAX).map(|(_, suspect)| suspect.workspace.clone()).collect()
        };
        let workspaces = latest(&self.suspects.lock());
        let mut has_more = self.witnesses.search(workspaces).await;
        while is_first && has_more && self.clock.monotonic() < now + SEARCH_TIME_MAX {
            if can_show_outage(&self.panel(suspicion), self.clock.unix_ms()) {
                return;
            }
            has_more = self.witnesses.search(Vec::new()).await;
        }
    }

    fn panel(&self, suspicion: Suspicion) -> Vec<KnownWitness> {
        let mut panel = self.witnesses.known().panel(suspicion, self.clock.unix_ms());
        if suspicion == Suspicion::ProxyCredentials {
            // Only another destination can show that the credentials are right.
            let suspects = self.suspects.lock();
            panel.retain(|known| !suspects.contains(&known.witness.origin));
        }
        panel
    }

    /// Records an outage that needs no witnesses.
    fn record_proof(&self, suspicion: Suspicion, fault: Fault, detail: Option<String>) {
        let outage = Outage { fault, detail, witnesses: Vec::new(), spared: Vec::new() };
        self.record(suspicion, Verdict::Ours, Some(outage), self.clock.monotonic());
    }

    fn record(&self, suspicion: Suspicion, verdict: Verdict, outage: Option<Outage>, began_at: Duration) {
        let now = self.clock.monotonic();
        self.with_case(suspicion, |case| {
            if verdict == Verdict::Ours && !case.evidence.is_outage(now) {
                case.outage = outage;
            } else if let (Some(known), Some(outage)) = (&mut case.outage, outage) {
                known.witnesses = outage.witnesses;
                known.spared = outage.spared;
            }
            case.evidence.record(verdict, began_at, now);
        });
    }

    pub(super) fn evidence(&self, suspicion: Suspicion) -> Evidence {
        self.with_case(suspicion, |case| case.evidence.clone())
    }

    fn with_case<T>(&self, suspicion: Suspicion, work: impl FnOnce(&mut Case) -> T) -> T {
        work(self.cases.lock().entry(suspicion).or_default())
    }
}

/// The outage that these results describe, if the verdict is ours. The host that worked last is the least likely to have a
/// fault of its own.
fn outage_of(Results { passed, failed }: Results) -> Option<Outage> {
    let witnesses = failed.iter().map(|failed| failed.known.witness.workspace.clone()).collect();
    let spared = passed.into_iter().map(|known| known.witness.origin).collect();
    let telling = failed.into_iter().max_by_key(|failed| failed.known.witness.worked_ms)?;
    Some(Outage { fault: telling.fault, detail: Some(telling.detail), witnesses, spared })
}
