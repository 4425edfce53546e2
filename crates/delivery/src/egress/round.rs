//! One round of probes for a suspicion.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use recadero_core::attempts::egress::witnesses::{FailedProbe, KnownWitness, Results};
use recadero_core::attempts::egress::{Reach, Suspicion};
use tokio::task::JoinHandle;

use super::Judge;

/// How long a probe waits for the store to say whether its endpoint still exists.
const REFRESH_TIME_MAX: Duration = Duration::from_millis(500);

/// A witness, how far its probe got, and the fault in words.
type Probe = (KnownWitness, Reach, String);

pub struct Round {
    judge: Arc<Judge>,
    suspicion: Suspicion,
    /// Whether each witness is compared with the store before its probe.
    reads_store: bool,
    asked: Vec<KnownWitness>,
    /// Tasks, so that a probe ends in order even if the verdict does not wait for it.
    running: FuturesUnordered<JoinHandle<Option<Probe>>>,
    pub results: Results,
}

impl Round {
    pub fn new(judge: Arc<Judge>, suspicion: Suspicion, reads_store: bool) -> Self {
        let running = FuturesUnordered::new();
        Self { judge, suspicion, reads_store, asked: Vec::new(), running, results: Results::default() }
    }

    /// Starts the probes to those witnesses that have had none in this round.
    pub fn ask(&mut self, witnesses: Vec<KnownWitness>) {
        for known in witnesses {
            if !self.asked.iter().any(|asked| asked.is_of(&known.witness.workspace, &known.endpoint)) {
                self.asked.push(known.clone());
                self.running.push(tokio::spawn(probe(self.judge.clone(), known, self.suspicion, self.reads_store)));
            }
        }
    }

    /// Waits for the probes that are running. It can be cancelled.
    pub async fn finish(&mut self) {
        while let Some(ended) = self.running.next().await {
            let Ok(Some((known, reach, detail))) = ended else { continue };
            match reach.fault {
                _ if !self.suspicion.concerns(reach.network) => {}
                Some(fault) => self.results.failed.push(FailedProbe { known, fault, detail }),
                None => self.results.passed.push(known),
            }
        }
    }
}

async fn probe(judge: Arc<Judge>, mut known: KnownWitness, suspicion: Suspicion, reads_store: bool) -> Option<Probe> {
    if reads_store {
        let _ = tokio::time::timeout(REFRESH_TIME_MAX, judge.witnesses.refresh(&known)).await;
        known = judge.witnesses.known().get(&known.witness.workspace, &known.endpoint)?.clone();
    }
    let count = judge.evidence(suspicion).probes_per_host(judge.clock.monotonic());
    let probes = join_all((0..count).map(|_| judge.sender.probe(&known.witness, suspicion.stage()))).await;
    let (reach, detail) = probes.into_iter().flatten().max_by_key(|(reach, _)| reach.fault.is_some())?;
    let origin = &known.witness.origin;
    let now_ms = judge.clock.unix_ms();
    match reach.fault {
        Some(fault) => judge.witnesses.known().record_failure(origin, reach.network, fault.stage, now_ms),
        None => judge.witnesses.known().record_pass(origin, reach.network, suspicion.stage(), now_ms),
    }
    Some((known, reach, detail))
}
