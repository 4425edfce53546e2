//! The hosts that controls go to: those that worked lately, or else those with no failure on record.
//!
//! A witness has no age limit. It leaves when a more recent one needs its place, or when the store shows that its endpoint is
//! gone or disabled. An outage records no failures, so the witnesses outlast it.

use std::num::NonZeroUsize;

use lru::LruCache;
use url::{Host, Url};

use super::{Network, Port, Stage, Suspicion, Verdict};
use crate::ids::WorkspaceId;

/// The fewest witnesses that can show an outage. Each has another workspace and another host.
const PANEL_MIN: usize = 3;

/// The most witnesses that are asked at once. Three workspaces of one customer are a minority among them.
const PANEL_MAX: usize = 7;

/// How many witnesses are remembered, in all and of one workspace.
const WITNESSES_MAX: usize = 64;
const PER_WORKSPACE_MAX: usize = 2;

/// How many origins that have raised a suspicion are remembered.
const FAILING_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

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
#[allow(missing_docs, reason = "the names say it")]
pub struct Witness {
    pub workspace: WorkspaceId,
    pub origin: Origin,
    pub network: Option<Network>,
    /// When it last answered a request, in Unix milliseconds. `None` if it has had none, or has failed often since.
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

    fn is_related_to(&self, other: &Self) -> bool {
        self.workspace == other.workspace || self.origin.0.host() == other.origin.0.host()
    }
}

/// An origin whose last attempt has raised a suspicion.
struct Failing {
    workspace: WorkspaceId,
    /// Whether a failure was counted as its own.
    was_theirs: bool,
}

/// The witnesses that a process knows.
pub struct Witnesses {
    /// The one that worked last comes first.
    known: Vec<Witness>,
    failing: LruCache<Origin, Failing>,
}

impl Default for Witnesses {
    fn default() -> Self {
        Self { known: Vec::new(), failing: LruCache::sparse(FAILING_MAX) }
    }
}

impl Witnesses {
    /// Adds a witness, or what is new about it.
    pub fn add(&mut self, mut witness: Witness) {
        if let Some(at) = self.known.iter().position(|known| known.origin == witness.origin) {
            let known = self.known.remove(at);
            witness.network = witness.network.or(known.network);
            witness.worked_ms = witness.worked_ms.max(known.worked_ms);
        }
        let workspace = witness.workspace.clone();
        self.known.insert(self.known.partition_point(|known| known.worked_ms > witness.worked_ms), witness);
        let mut of_workspace = self.known.iter().enumerate().filter(|(_, known)| known.workspace == workspace);
        if let Some((at, _)) = of_workspace.nth(PER_WORKSPACE_MAX) {
            self.known.remove(at);
        }
        self.known.truncate(WITNESSES_MAX);
    }

    /// Forgets the witnesses of a workspace that are not among these.
    pub fn keep_only(&mut self, workspace: &WorkspaceId, origins: &[Origin]) {
        self.known.retain(|known| known.workspace != *workspace || origins.contains(&known.origin));
    }

    /// Records that an origin has answered a request.
    pub fn record_answer(&mut self, origin: &Origin) {
        self.failing.pop(origin);
    }

    /// Records that an origin has raised a suspicion. Returns whether its previous failure was counted.
    pub fn record_failure(&mut self, origin: &Origin, workspace: &WorkspaceId) -> bool {
        let first = || Failing { workspace: workspace.clone(), was_theirs: false };
        self.failing.get_or_insert(origin.clone(), first).was_theirs
    }

    /// Records that the failure of an origin is counted.
    pub fn record_theirs(&mut self, origin: &Origin) {
        if let Some(failing) = self.failing.peek_mut(origin) {
            failing.was_theirs = true;
        }
    }

    /// The workspaces that have last raised a suspicion. Unlike most in the store, they are known to have traffic.
    pub fn failing_workspaces(&self) -> impl Iterator<Item = &WorkspaceId> {
        self.failing.iter().take(PANEL_MAX).map(|(_, failing)| &failing.workspace)
    }

    /// Chooses the witnesses for a suspicion.
    pub fn panel(&self, suspicion: Suspicion) -> Panel {
        let able = || self.known.iter().filter(|it| it.has_stage(suspicion.stage()) && suspicion.concerns(it.network));
        let network = match suspicion {
            Suspicion::ProxyCredentials => {
                let others = able().filter(|it| !self.failing.contains(&it.origin));
                let witnesses: Vec<_> = others.take(PANEL_MAX).cloned().collect();
                return Panel { is_full: witnesses.len() == PANEL_MAX, witnesses, needed: 1, needs_all: true };
            }
            Suspicion::Stage(_, Some(network), _) => network,
            // Internal names still resolve when the resolver has lost its upstream.
            Suspicion::Stage(_, None, _) | Suspicion::Server(_) => Network::Public,
        };
        let in_network = || able().filter(|it| it.network.is_none_or(|own| own == network));
        if let Suspicion::Stage(.., Port::Https) = suspicion {
            let on_port = self.choose(in_network().filter(|it| it.origin.port() == Port::Https).collect());
            if on_port.can_decide() && !on_port.needs_all {
                return on_port;
            }
        }
        let alike = self.choose(in_network().collect());
        if alike.can_decide() { alike } else { self.choose(able().collect()) }
    }

    /// Takes the hosts that worked and raise no suspicion. Others only fill up what is missing.
    fn choose(&self, mut candidates: Vec<&Witness>) -> Panel {
        let is_failing = |witness: &Witness| self.failing.contains(&witness.origin);
        candidates.sort_by_key(|it| (is_failing(it), it.worked_ms.is_none()));
        let few_worked = unrelated(candidates.iter().copied().filter(|it| it.worked_ms.is_some())).len() < PANEL_MIN;
        let mut witnesses = unrelated(candidates.into_iter());
        let preferred = witnesses.iter().filter(|it| !is_failing(it) && (few_worked || it.worked_ms.is_some())).count();
        witnesses.truncate(preferred.max(PANEL_MIN));
        Panel { witnesses, needed: PANEL_MIN, needs_all: few_worked, is_full: preferred == PANEL_MAX && !few_worked }
    }
}

/// The first candidates that share neither a workspace nor a host.
fn unrelated<'a>(candidates: impl Iterator<Item = &'a Witness>) -> Vec<Witness> {
    let mut chosen: Vec<Witness> = Vec::new();
    for candidate in candidates {
        if chosen.len() < PANEL_MAX && !chosen.iter().any(|it| it.is_related_to(candidate)) {
            chosen.push(candidate.clone());
        }
    }
    chosen
}

/// The witnesses that decide a suspicion.
#[derive(Debug)]
pub struct Panel {
    /// Each gets one control.
    pub witnesses: Vec<Witness>,
    /// Whether further witnesses would not improve it.
    pub is_full: bool,
    /// How many results a verdict needs.
    needed: usize,
    /// Whether one control that passes outweighs all others. Hosts that have never worked may simply not exist.
    needs_all: bool,
}

impl Panel {
    /// Whether it has enough witnesses.
    pub fn can_decide(&self) -> bool {
        self.witnesses.len() >= self.needed
    }

    /// The verdict after so many controls have passed and failed.
    pub fn verdict(&self, passed: usize, failed: usize) -> Verdict {
        let most_fail = if self.needs_all { passed == 0 } else { failed > passed };
        if passed + failed < self.needed {
            Verdict::NoEvidence
        } else if most_fail {
            Verdict::Ours
        } else {
            Verdict::Theirs
        }
    }
}
