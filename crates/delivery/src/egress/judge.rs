//! Makes the controls for a suspicion, and keeps what they find. All attempts that wait for a verdict share them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use recadero_core::attempts::attempt::{FinishedAttempt, Postponed};
use recadero_core::attempts::egress::witnesses::{Origin, Panel, Witness, Witnesses};
use recadero_core::attempts::egress::{Cause, Evidence, Fault, Stage, Suspicion, Verdict};
use recadero_core::clock::Clock;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::Store;
use recadero_core::store::seek::Seek;
use recadero_core::webhook::Sender;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

use super::stored_witnesses;

/// The shortest time between the controls for one suspicion.
const CONTROL_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// How long a failed attempt waits for its verdict. Its lease lasts at least six seconds longer than the attempt.
const VERDICT_WAIT_MAX: Duration = Duration::from_secs(4);

/// How long the store is searched for witnesses, and how many further workspaces are read at once.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(1);
const SEARCHED_WORKSPACES_MAX: usize = 32;

/// An outage of our own.
#[derive(Clone, Debug)]
pub struct Outage {
    pub fault: Fault,
    /// The fault in words. `None` if the sender has found it, which writes its own line to the log.
    pub detail: Option<String>,
    /// The workspaces whose witness hosts have failed the last controls.
    pub witnesses: Vec<WorkspaceId>,
}

/// Decides whose failures are.
pub struct Judge {
    pub sender: Arc<dyn Sender>,
    pub clock: Clock,
    /// Notified when an outage begins.
    pub outage_began: Notify,
    store: Arc<dyn Store>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    witnesses: Witnesses,
    cases: BTreeMap<Suspicion, Case>,
    /// The workspace after which the search for witnesses continues.
    searched_until: Option<WorkspaceId>,
}

#[derive(Default)]
struct Case {
    evidence: Evidence,
    /// How the last outage began. An alert would start anew if its labels changed.
    outage: Option<Outage>,
    /// Held during controls.
    controlling: Arc<tokio::sync::Mutex<()>>,
}

impl Judge {
    pub fn new(sender: Arc<dyn Sender>, store: Arc<dyn Store>, clock: Clock) -> Arc<Self> {
        Arc::new(Self { sender, clock, outage_began: Notify::new(), store, state: Mutex::default() })
    }

    /// Records that a host has answered a request on a new connection.
    pub fn record_answer(&self, witness: Witness) {
        let mut state = self.state();
        state.witnesses.record_answer(&witness.origin);
        state.witnesses.add(witness);
    }

    /// Takes in that the sender has found the proxy or the name servers down.
    pub fn record_postponed(&self, Postponed(shortage): Postponed) {
        if let Some(stage) = Stage::ALL.into_iter().find(|stage| stage.shortage() == shortage) {
            self.record_server_down(Fault { stage, cause: Cause::NoAnswer }, None);
        }
    }

    /// Postpones an attempt that began at `began_at` if its failure is ours.
    pub async fn check_failure(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        origin: &Origin,
        attempted: &FinishedAttempt,
        began_at: Duration,
    ) -> Result<(), Postponed> {
        let reach = attempted.transport.reach;
        let Some(fault) = reach.fault else { return Ok(()) };
        let suspicion = Suspicion::of(fault, reach.network, origin.port());
        let was_theirs = self.state().witnesses.record_failure(origin, workspace);
        let verdict_of = move |evidence: &Evidence| evidence.verdict(began_at, was_theirs);
        if verdict_of(&self.evidence(suspicion)).is_none() {
            // In a task, because other attempts need these controls even if this one stops waiting.
            let controls = self.clone().control_if(suspicion, move |evidence| verdict_of(evidence).is_none());
            let _ = timeout(VERDICT_WAIT_MAX, tokio::spawn(controls)).await;
        }
        match verdict_of(&self.evidence(suspicion)).unwrap_or(Verdict::NoEvidence) {
            Verdict::Ours => {}
            Verdict::NoEvidence if suspicion == Suspicion::ProxyCredentials => {
                self.record_server_down(fault, Some(attempted.detail()));
            }
            Verdict::Theirs | Verdict::NoEvidence => {
                self.state().witnesses.record_theirs(origin);
                return Ok(());
            }
        }
        Err(Postponed(fault.stage.shortage()))
    }

    /// The present outages.
    pub fn outages(&self) -> BTreeMap<Suspicion, Outage> {
        let now = self.clock.monotonic();
        let state = self.state();
        let present = state.cases.iter().filter(|(_, case)| case.evidence.is_outage(now));
        present.filter_map(|(suspicion, case)| Some((*suspicion, case.outage.clone()?))).collect()
    }

    /// Finds out whether the present outages still last.
    pub async fn review(self: &Arc<Self>) {
        join_all(self.outages().into_keys().map(|suspicion| self.clone().control_if(suspicion, |_| true))).await;
    }

    /// Waits for controls in progress, and makes new ones if they are still needed.
    async fn control_if(self: Arc<Self>, suspicion: Suspicion, is_needed: impl Fn(&Evidence) -> bool) {
        let controlling = self.state().cases.entry(suspicion).or_default().controlling.clone();
        let _controlling = controlling.lock().await;
        let evidence = self.evidence(suspicion);
        if !is_needed(&evidence) {
            return;
        }
        if let Some(last_at) = evidence.controlled_at() {
            sleep((last_at + CONTROL_INTERVAL_MIN).saturating_sub(self.clock.monotonic())).await;
        }
        let began_at = self.clock.monotonic();
        let known = self.state().witnesses.panel(suspicion);
        if !known.is_full || evidence.is_outage(began_at) {
            // Without the store, the known witnesses decide.
            let _ =
                timeout(SEARCH_TIME_MAX, self.search_witnesses(suspicion, evidence.controlled_at().is_none())).await;
        }
        let panel = self.state().witnesses.panel(suspicion);
        let (verdict, outage) = self.control(suspicion, &panel).await;
        self.record(suspicion, verdict, outage, began_at);
    }

    /// Returns the verdict of a panel, and what the first control that failed has found.
    async fn control(&self, suspicion: Suspicion, panel: &Panel) -> (Verdict, Option<Outage>) {
        if !panel.can_decide() {
            return (Verdict::NoEvidence, None);
        }
        let mut controls = FuturesUnordered::new();
        for witness in &panel.witnesses {
            controls.push(async move { (witness, self.sender.control(witness, suspicion.stage()).await) });
        }
        let mut passed = 0;
        let mut failures = Vec::new();
        while let Some((witness, result)) = controls.next().await {
            let Some((reach, detail)) = result else { continue };
            self.state().witnesses.add(Witness { network: reach.network, ..witness.clone() });
            match reach.fault {
                _ if !suspicion.concerns(reach.network) => {}
                Some(fault) => failures.push((witness.workspace.clone(), fault, detail)),
                None => passed += 1,
            }
            // A witness that hangs does not delay a verdict that it cannot change.
            if panel.verdict(passed, failures.len() + controls.len()) == Verdict::Theirs {
                return (Verdict::Theirs, None);
            }
        }
        let verdict = panel.verdict(passed, failures.len());
        let witnesses = failures.iter().map(|(workspace, ..)| workspace.clone()).collect();
        (
            verdict,
            failures.into_iter().next().map(|(_, fault, detail)| Outage { fault, detail: Some(detail), witnesses }),
        )
    }

    /// Compares the known witnesses with the store, and looks for more. The first search goes on until it has enough.
    async fn search_witnesses(&self, suspicion: Suspicion, is_first: bool) {
        loop {
            self.search_page(suspicion).await;
            let state = self.state();
            if !is_first || state.searched_until.is_none() || state.witnesses.panel(suspicion).can_decide() {
                return;
            }
        }
    }

    async fn search_page(&self, suspicion: Suspicion) {
        let known = self.state().witnesses.panel(suspicion);
        let mut workspaces: BTreeSet<_> = known.witnesses.into_iter().map(|witness| witness.workspace).collect();
        workspaces.extend(self.state().witnesses.failing_workspaces().cloned());
        let after = self.state().searched_until.take();
        let page = self.store.readable_workspaces(Seek::after(after.as_ref()), None, SEARCHED_WORKSPACES_MAX).await;
        let page = page.unwrap_or_default().found;
        self.state().searched_until = page.get(SEARCHED_WORKSPACES_MAX - 1).cloned();
        workspaces.extend(page);
        let read = |workspace: WorkspaceId| async move {
            if let Ok(stored) = stored_witnesses::read(&*self.store, workspace).await {
                stored.add_to(&mut self.state().witnesses);
            }
        };
        join_all(workspaces.into_iter().map(read)).await;
    }

    fn record_server_down(&self, fault: Fault, detail: Option<String>) {
        let outage = Outage { fault, detail, witnesses: Vec::new() };
        self.record(Suspicion::Server(fault.stage), Verdict::Ours, Some(outage), self.clock.monotonic());
    }

    fn record(&self, suspicion: Suspicion, verdict: Verdict, outage: Option<Outage>, began_at: Duration) {
        let now = self.clock.monotonic();
        let mut state = self.state();
        let case = state.cases.entry(suspicion).or_default();
        if verdict == Verdict::Ours && !case.evidence.is_outage(now) {
            case.outage = outage;
            self.outage_began.notify_one();
        } else if let (Some(known), Some(outage)) = (&mut case.outage, outage) {
            known.witnesses = outage.witnesses;
        }
        case.evidence.record(verdict, began_at, now);
    }

    fn evidence(&self, suspicion: Suspicion) -> Evidence {
        self.state().cases.entry(suspicion).or_default().evidence.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
