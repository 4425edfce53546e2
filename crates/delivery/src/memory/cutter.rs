//! Cuts history.
//!
//! Every delivery adds history, so that of deliveries is cut in a loop of its own. Behind the many calls of a step of
//! maintenance, the store could fill up first. A backlog that borrows memory can grow as fast, so the same loop takes back
//! what is urgent.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::Mutex;
use recadero_core::memory_pressure::borrowing::{can_pay, protected_history, without_loans};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::relief::{Relief, share};
use recadero_core::memory_pressure::report::{Footprint, NodeMemory};
use recadero_core::memory_pressure::{bytes_to_free, history_to_free, usage_permille};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::{Result, StoreError};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::histories::{Cut, DELIVERIES};
use super::lender::Lender;
use super::look_pause::{self, LookPause};
use super::{Failed, Histories, Urgency, report_failure};
use crate::components::Components;
use crate::members::Members;

/// How long one kind of history is cut on a node before its memory is read again.
const CUT_TIME_MAX: Duration = Duration::from_millis(250);

/// Above this memory usage, [`Histories`] follows the commits, in thousandths of the limit.
const FOLLOW_COMMITS_PERMILLE: u64 = 400;

/// History that has outgrown its protected memory is cut by this part of it in addition, so that such cuts are rare.
const PROTECTED_SLACK_PARTS: u64 = 10;

pub struct Cutter {
    components: Components,
    members: Arc<Members>,
    histories: Arc<Histories>,
    lender: Arc<Lender>,
    has_limit: Notify,
    /// The result of the last look.
    urgency: Mutex<Urgency>,
}

impl Cutter {
    pub fn new(components: Components, members: Arc<Members>, histories: Arc<Histories>, lender: Arc<Lender>) -> Self {
        Self { components, members, histories, lender, has_limit: Notify::new(), urgency: Mutex::default() }
    }

    /// Says that the store has a limit. Returns how urgently more history has to be found.
    pub fn wake(&self) -> Urgency {
        self.has_limit.notify_one();
        *self.urgency.lock()
    }

    /// Cuts the history of deliveries until `stop`. A store without a limit gets no calls.
    pub async fn run(&self, stop: &CancellationToken) {
        let mut pause = LookPause::default();
        loop {
            let urgency = *self.urgency.lock();
            let wait = async {
                match urgency {
                    Urgency::Unlimited => self.has_limit.notified().await,
                    Urgency::Watching | Urgency::Searching => tokio::time::sleep(pause.get()).await,
                    Urgency::Racing => tokio::time::sleep(look_pause::PAUSE_MIN).await,
                }
            };
            if stop.run_until_cancelled(wait).await.is_none() {
                return;
            }
            // The heartbeat reports a store that is unavailable.
            let urgency = self.look(&mut pause).await.unwrap_or(Urgency::Watching);
            *self.urgency.lock() = urgency;
        }
    }

    async fn look(&self, pause: &mut LookPause) -> Result<Urgency> {
        let Components { store, clock, .. } = &self.components;
        let (used, max) = store.memory_usage().await?.fullest;
        pause.update(clock.monotonic(), (used, max));
        self.histories.follow_commits(usage_permille(used, max) > FOLLOW_COMMITS_PERMILLE);
        let mut urgency = if max == 0 { Urgency::Unlimited } else { Urgency::Watching };
        if history_to_free((used, max)) > 0 {
            for node in store.memory_reports().await? {
                // A node that is unavailable cannot be cut either.
                let Ok(lent) = self.lender.lent(&node).await else { continue };
                if can_pay(node.usage, lent) {
                    self.cut_beside_loans(&node).await;
                } else {
                    // Beside loans, history pays only what they cannot.
                    let bytes = if lent > 0 {
                        bytes_to_free(without_loans(node.usage, lent))
                    } else {
                        Relief::of(&node).deliveries
                    };
                    urgency = urgency.max(self.cut(&node, HistoryKind::Deliveries, bytes).await);
                }
                if self.lender.take_back_urgent(&node).await {
                    pause.shorten();
                }
            }
        }
        Ok(urgency)
    }

    /// The bytes of history that this process has yet to cut on a node whose loans can pay.
    pub fn unprotected(&self, node: &NodeMemory) -> u64 {
        let (mine, protected) = self.own_part(node);
        self.histories.total(&mine, DELIVERIES).saturating_sub(protected)
    }

    /// A node with only the partitions of this process, and the memory that their history keeps beside loans.
    fn own_part(&self, node: &NodeMemory) -> (NodeMemory, u64) {
        let is_mine = |partition| self.members.is_mine(partition);
        let mut mine = node.clone();
        mine.partitions.retain(|(partition, _)| is_mine(*partition));
        let of_others = node.footprint().spare_deliveries - mine.footprint().spare_deliveries;
        let protected = protected_history(node);
        (mine, share(node, HistoryKind::Deliveries, protected, is_mine).max(protected.saturating_sub(of_others)))
    }

    /// Cuts what loans may displace. It goes by [`Histories`], because the sweep does not hurry, and reports are old.
    async fn cut_beside_loans(&self, node: &NodeMemory) {
        let (mine, protected) = self.own_part(node);
        let total = |cut| self.histories.total(&mine, cut);
        if total(DELIVERIES) <= protected {
            return;
        }
        let kept = protected - protected / PROTECTED_SLACK_PARTS;
        let wanted = share(node, HistoryKind::Deliveries, history_to_free(node.usage), |it| self.members.is_mine(it));
        let excess = total(DELIVERIES).saturating_sub(kept);
        let Some(freed) = self.cut_largest(&mine, Cut::Summaries, excess.min(wanted)).await else { return };
        let excess = total(DELIVERIES).saturating_sub(total(Cut::Summaries) + kept);
        self.cut_largest(&mine, DELIVERIES, excess.min(wanted.saturating_sub(freed))).await;
    }

    /// Cuts the largest histories until this process has freed its share of `bytes`.
    pub async fn cut(&self, node: &NodeMemory, kind: HistoryKind, bytes: u64) -> Urgency {
        let wanted = share(node, kind, bytes, |partition| self.members.is_mine(partition));
        match self.cut_largest(node, Cut::Half(kind), wanted).await {
            None => Urgency::Watching,
            Some(freed) if freed >= wanted => Urgency::Watching,
            // Small gains are those of a store that is full of something else.
            Some(freed) if freed < node.usage.1 / 1_000 => Urgency::Searching,
            Some(_) => Urgency::Racing,
        }
    }

    /// Returns the bytes that were freed, or `None` if the store is unavailable. An endpoint whose cut fails is skipped until
    /// it is measured again.
    async fn cut_largest(&self, node: &NodeMemory, kind: Cut, wanted: u64) -> Option<u64> {
        let Components { store, clock, telemetry, .. } = &self.components;
        let (mut freed, started_at) = (0, clock.monotonic());
        while freed < wanted && clock.monotonic().saturating_sub(started_at) < CUT_TIME_MAX {
            let largest = self.histories.take_largest(node, kind, wanted - freed);
            if largest.is_empty() {
                break;
            }
            let cuts = join_all(largest.iter().map(|(_, candidate)| match kind {
                Cut::Half(kind) => store.cut_history(candidate, kind),
                Cut::Summaries => store.cut_summaries(candidate),
            }))
            .await;
            for ((partition, candidate), cut) in largest.into_iter().zip(&cuts) {
                let left = match cut {
                    Ok(cut) => {
                        freed += cut.freed_bytes;
                        if cut.rows + cut.payloads > 0 {
                            telemetry.emit(&TelemetryEvent::HistoryCut { rows: cut.rows, payloads: cut.payloads });
                        }
                        cut.left
                    }
                    Err(error) => {
                        report_failure(&self.components, Failed::Endpoint(&candidate), error);
                        Footprint::default()
                    }
                };
                let summaries = if kind == Cut::Summaries { 0 } else { left.spare_deliveries };
                self.histories.set(partition, &candidate.workspace, &candidate.endpoint, &left, summaries);
            }
            if cuts.iter().any(|cut| matches!(cut, Err(StoreError::Unavailable(_)))) {
                return None;
            }
        }
        Some(freed)
    }
}
