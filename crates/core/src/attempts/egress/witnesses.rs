//! The hosts that probes go to, and the verdict that follows from their results.
//!
//! A *witness* is such a host: whether a probe reaches it is evidence about our own network.
//!
//! A probe that passes always counts. What a failed one shows depends on the host's past, which gives it a vote: an
//! abandoned receiver fails even if our network works.

use std::cmp::Reverse;

use url::{Host, Url};

use super::{Cause, Fault, Network, Port, Stage, Suspicion, Verdict};
use crate::ids::{EndpointId, WorkspaceId};
use crate::process::clock::HOUR_MS;

/// So many unrelated hosts that pass show that our network works.
pub const PASSES_NEEDED: usize = 2;

/// So many unrelated hosts that fail can show an outage.
const FAILURES_NEEDED: usize = 3;

/// How many hosts are asked because they are likely to pass, and how many because their failure would show an outage.
const LIKELY_MAX: usize = 10;
const VOTERS_MAX: usize = 5;

/// For how long an answer to a request gives a host a full vote.
const FULL_VOTE_FOR_MS: u64 = 24 * HOUR_MS;

/// How many witnesses are remembered: in all, and of one workspace or host. Those that have failed have as many places of
/// their own, so that they displace no others.
const WITNESSES_MAX: usize = 64;
const RELATED_MAX: usize = 3;

/// A URL without its path and query, which may have secrets.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Origin(Url);

impl Origin {
    /// The origin of an endpoint's URL.
    pub fn of(url: &Url) -> Self {
        let mut url = url.clone();
        url.set_query(None);
        url.set_path("");
        Self(url)
    }

    /// The kind of its port.
    pub fn port(&self) -> Port {
        if self.0.port_or_known_default() == Some(443) { Port::Https } else { Port::Other }
    }

    /// Its scheme, host and port.
    pub fn url(&self) -> &Url {
        &self.0
    }
}

/// A receiver that should be reachable.
#[derive(Clone, Debug)]
pub struct Witness {
    pub workspace: WorkspaceId,
    pub origin: Origin,
    pub network: Option<Network>,
    /// When a request last reached it, in Unix milliseconds. `None` if none has, or if a failure was counted since.
    pub worked_ms: Option<u64>,
    /// Whether it may refuse a handshake without the endpoint's client certificate.
    pub wants_certificate: bool,
}

impl Witness {
    fn has_stage(&self, stage: Stage) -> bool {
        match stage {
            Stage::Lookup => matches!(self.origin.0.host(), Some(Host::Domain(_))),
            Stage::Connect | Stage::Tunnel => true,
            Stage::Tls => self.origin.0.scheme() == "https" && !self.wants_certificate,
        }
    }

    fn shares_host_with(&self, other: &Self) -> bool {
        self.origin.0.host() == other.origin.0.host()
    }

    fn is_related_to(&self, other: &Self) -> bool {
        self.workspace == other.workspace || self.shares_host_with(other)
    }
}

/// What it shows if a probe to a host fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Vote {
    /// An outage only if no probe passes. The host has not worked lately, or has already failed while another one passed.
    Weak,
    /// An outage, even if it spares one host.
    Full,
}

/// A witness, and what this process has seen of it. Times are Unix milliseconds.
#[derive(Clone, Debug)]
pub struct KnownWitness {
    pub witness: Witness,
    pub endpoint: EndpointId,
    /// When an attempt or a probe last passed.
    passed_ms: Option<u64>,
    /// When and where one last failed, unless the host has passed that stage since.
    failure: Option<(u64, Stage)>,
    /// Whether it has failed while another host passed. This ends together with `failure`.
    is_dead: bool,
}

impl KnownWitness {
    fn vote(&self, now_ms: u64) -> Vote {
        match self.witness.worked_ms {
            Some(worked_ms) if !self.is_dead && now_ms < worked_ms + FULL_VOTE_FOR_MS => Vote::Full,
            _ => Vote::Weak,
        }
    }

    /// Whether its last attempt or probe has failed.
    fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// Whether that failure was at this stage or an earlier one.
    fn has_failed_by(&self, stage: Stage) -> bool {
        self.failure.is_some_and(|(_, failed)| failed <= stage)
    }

    /// Whether it is the witness of this endpoint.
    pub fn is_of(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> bool {
        self.endpoint == *endpoint && self.witness.workspace == *workspace
    }
}

/// The witnesses that a process knows. The one that passed last comes first.
#[derive(Default)]
pub struct Witnesses(Vec<KnownWitness>);

impl Witnesses {
    /// Sets the witness of an endpoint. What is known about its host stays, unless the host has worked since.
    pub fn put(&mut self, endpoint: EndpointId, mut witness: Witness) {
        let same = self.0.iter().find(|known| known.witness.origin == witness.origin);
        witness.network = witness.network.or(same.and_then(|same| same.witness.network));
        let passed_ms = witness.worked_ms.max(same.and_then(|same| same.passed_ms));
        let still_failing = same.filter(|same| same.failure.map(|(at_ms, _)| at_ms) >= witness.worked_ms);
        let failure = still_failing.and_then(|same| same.failure);
        let is_dead = still_failing.is_some_and(|same| same.is_dead);
        self.forget(&witness.workspace, &endpoint);
        self.insert(KnownWitness { witness, endpoint, passed_ms, failure, is_dead });
    }

    /// Forgets the witness of an endpoint.
    pub fn forget(&mut self, workspace: &WorkspaceId, endpoint: &EndpointId) {
        self.0.retain(|known| !known.is_of(workspace, endpoint));
    }

    /// The witness of an endpoint.
    pub fn get(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Option<&KnownWitness> {
        self.0.iter().find(|known| known.is_of(workspace, endpoint))
    }

    /// Records that a probe has passed a stage.
    pub fn record_pass(&mut self, origin: &Origin, network: Option<Network>, stage: Stage, now_ms: u64) {
        self.change(origin, |known| {
            known.witness.network = network.or(known.witness.network);
            known.passed_ms = Some(now_ms);
            if known.has_failed_by(stage) {
                known.failure = None;
                known.is_dead = false;
            }
        });
    }

    /// Records that an attempt or a probe has failed, whoever is at fault.
    pub fn record_failure(&mut self, origin: &Origin, network: Option<Network>, stage: Stage, now_ms: u64) {
        self.change(origin, |known| {
            known.witness.network = network.or(known.witness.network);
            known.failure = Some((now_ms, stage));
        });
    }

    /// Takes the full vote from the hosts that have failed while another one passed. The verdict must not have been ours.
    pub fn record_dead(&mut self, results: &Results) {
        if results.passed.is_empty() {
            return;
        }
        for FailedProbe { known, .. } in &results.failed {
            self.change(&known.witness.origin, |known| known.is_dead = known.has_failed());
        }
    }

    /// The witnesses to ask about a suspicion: first those that are most likely to pass, and then those with the best votes.
    /// Hosts that have failed take turns, so that a long search reaches each of them.
    pub fn panel(&self, suspicion: Suspicion, now_ms: u64) -> Vec<KnownWitness> {
        let mut candidates = self.candidates(suspicion, now_ms);
        candidates.sort_by_key(|known| (known.failure, known.witness.wants_certificate));
        let mut panel = unrelated(candidates.iter().copied(), LIKELY_MAX);
        let fails_alike = |known: &KnownWitness| known.failure.is_some_and(|(_, stage)| stage == suspicion.stage());
        candidates.sort_by_key(|known| Reverse((known.vote(now_ms), fails_alike(known), known.witness.worked_ms)));
        if suspicion.stage() != Stage::Lookup {
            // Abandoned names may have the best votes, but would only take the places of hosts that can show the outage.
            candidates.sort_by_key(|known| known.has_failed_by(Stage::Lookup));
        }
        for voter in unrelated(candidates, VOTERS_MAX) {
            if !panel.iter().any(|known| known.is_of(&voter.witness.workspace, &voter.endpoint)) {
                panel.push(voter);
            }
        }
        panel.into_iter().cloned().collect()
    }

    /// The witnesses with the suspicion's network and port, or with its network, if there are enough of them to decide.
    fn candidates(&self, suspicion: Suspicion, now_ms: u64) -> Vec<&KnownWitness> {
        let mut all: Vec<_> = self.0.iter().collect();
        all.retain(|it| it.witness.has_stage(suspicion.stage()) && suspicion.concerns(it.witness.network));
        let network = match suspicion {
            Suspicion::ProxyCredentials => return all,
            Suspicion::Stage(_, Some(network), _) => network,
            // Internal names still resolve when the resolver has lost its upstream.
            Suspicion::Stage(_, None, _) | Suspicion::Server(_) => Network::Public,
        };
        let mut in_network = all.clone();
        in_network.retain(|it| it.witness.network.is_none_or(|own| own == network));
        let mut on_port = in_network.clone();
        on_port.retain(|it| it.witness.origin.port() == Port::Https);
        if matches!(suspicion, Suspicion::Stage(.., Port::Https)) && has_votes(on_port.clone(), Vote::Full, now_ms) {
            on_port
        } else if has_votes(in_network.clone(), Vote::Full, now_ms) {
            in_network
        } else {
            all
        }
    }

    fn change(&mut self, origin: &Origin, change: impl Fn(&mut KnownWitness)) {
        let changed: Vec<_> = self.0.extract_if(.., |known| known.witness.origin == *origin).collect();
        for mut known in changed {
            change(&mut known);
            self.insert(known);
        }
    }

    fn insert(&mut self, new: KnownWitness) {
        self.0.insert(self.0.partition_point(|known| known.passed_ms > new.passed_ms), new.clone());
        let competes = |known: &KnownWitness| known.has_failed() == new.has_failed();
        self.limit(RELATED_MAX, |known| competes(known) && known.witness.workspace == new.witness.workspace);
        self.limit(RELATED_MAX, |known| competes(known) && known.witness.shares_host_with(&new.witness));
        self.limit(WITNESSES_MAX, competes);
    }

    /// Keeps only the first `max` witnesses of a group.
    fn limit(&mut self, max: usize, is_member: impl Fn(&KnownWitness) -> bool) {
        if let Some((at, _)) = self.0.iter().enumerate().filter(|(_, known)| is_member(known)).nth(max) {
            self.0.remove(at);
        }
    }
}

/// Whether the failure is ours if the probes to all these witnesses fail.
pub fn can_show_outage(panel: &[KnownWitness], now_ms: u64) -> bool {
    has_votes(panel, Vote::Weak, now_ms)
}

/// Whether enough unrelated witnesses have at least this vote.
fn has_votes<'a>(witnesses: impl IntoIterator<Item = &'a KnownWitness>, vote: Vote, now_ms: u64) -> bool {
    let mut voters: Vec<_> = witnesses.into_iter().filter(|known| known.vote(now_ms) >= vote).collect();
    // The result must not depend on the order in which probes end.
    voters.sort_by_key(|known| Reverse((known.vote(now_ms), known.witness.worked_ms)));
    unrelated(voters, FAILURES_NEEDED).len() == FAILURES_NEEDED
}

/// The first `max` witnesses that share neither a workspace nor a host.
fn unrelated<'a>(witnesses: impl IntoIterator<Item = &'a KnownWitness>, max: usize) -> Vec<&'a KnownWitness> {
    let mut chosen: Vec<&KnownWitness> = Vec::new();
    for known in witnesses {
        if chosen.len() < max && !chosen.iter().any(|it| it.witness.is_related_to(&known.witness)) {
            chosen.push(known);
        }
    }
    chosen
}

/// A probe that has failed.
#[derive(Debug)]
pub struct FailedProbe {
    pub known: KnownWitness,
    pub fault: Fault,
    /// The fault in words.
    pub detail: String,
}

/// What the probes for a suspicion have found.
#[derive(Default, Debug)]
pub struct Results {
    pub passed: Vec<KnownWitness>,
    pub failed: Vec<FailedProbe>,
}

impl Results {
    /// The hosts that show that our network works, if enough have passed.
    pub fn reached(&self) -> Option<Vec<KnownWitness>> {
        let reached = unrelated(&self.passed, PASSES_NEEDED);
        (reached.len() == PASSES_NEEDED).then(|| reached.into_iter().cloned().collect())
    }

    /// Whether a host has passed a stage at which it had failed before.
    pub fn has_recovery(&self, stage: Stage) -> bool {
        self.passed.iter().any(|known| known.has_failed_by(stage))
    }

    /// The verdict on the suspicion.
    pub fn verdict(&self, suspicion: Suspicion, now_ms: u64) -> Verdict {
        if suspicion == Suspicion::ProxyCredentials {
            return if self.passed.is_empty() { Verdict::NoEvidence } else { Verdict::Theirs };
        }
        let shows_outage = if self.passed.is_empty() {
            let is_about_lookups = suspicion.stage() == Stage::Lookup;
            let telling =
                self.failed.iter().filter(|failed| is_about_lookups || failed.fault.cause != Cause::UnknownName);
            has_votes(telling.map(|failed| &failed.known), Vote::Weak, now_ms)
        } else {
            let at_stage = self.failed.iter().filter(|failed| failed.fault.stage == suspicion.stage());
            has_votes(at_stage.map(|failed| &failed.known), Vote::Full, now_ms)
        };
        match (self.reached().is_some(), shows_outage) {
            (true, false) => Verdict::Theirs,
            (true, true) => Verdict::Mixed,
            (false, true) => Verdict::Ours,
            (false, false) => Verdict::NoEvidence,
        }
    }
}
