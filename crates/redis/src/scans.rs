//! The budget that keeps the scans of one workspace to about a tenth of Redis's time.
//!
//! A scan is a series of short scripts. Each millisecond that Redis spends on them adds ten to a debt, which passing time pays
//! off. The next step waits while the debt exceeds an allowance. The debts are stored in Redis, so all processes share them.
//!
//! Each [`Scan`] has its own debt, and those that run divide the budget equally. So searches cannot starve an erasure.
//!
//! Some work may use a third of Redis's time for about 20 seconds before it is slowed: restoring dropped events, moving
//! events to new lanes, taking over from another sender, deleting an endpoint's data, and a discard of up to 100,000 events.
//!
//! Rejected: timing the round trip, which charges for the network and for other clients; and a price per event, which fits
//! only one machine.

pub(crate) mod scripts;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use tokio::time::Instant;

use self::scripts::ChargeScans;
use crate::RedisStore;
use crate::scripts::arguments::Key;

/// Scans get one of this many parts of Redis's time.
const PARTS: u32 = 10;
/// The debt that causes no wait.
const ALLOWANCE: Duration = Duration::from_secs(3);
/// The same for erasures, which go through all endpoints of a workspace.
const ERASURE_ALLOWANCE: Duration = Duration::from_secs(10);
/// The debt up to which a [`Scan::Move`] only pauses for twice the time of each step, and the longest such pause.
const MOVE_ALLOWANCE: Duration = Duration::from_secs(50);
const MOVE_PAUSE_MAX: Duration = Duration::from_millis(15);
/// The longest wait between two steps.
const WAIT_MAX: Duration = Duration::from_secs(2);
/// A process collects this much time before it writes a charge.
const CHARGE_MIN: Duration = Duration::from_millis(5);
/// With this many accounts, a process forgets the idle ones.
const ACCOUNTS_MAX: usize = 4_096;

/// A kind of scan.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Scan {
    /// Searches a backlog.
    Search = 1,
    /// Reads a log, the dropped list, or events by their numbers.
    List,
    Erasure,
    /// Drops waiting events, on request or because of their age.
    Discard,
    /// Moves or deletes events while somebody waits for the end, as a restore does. It may run ahead of the budget.
    Move,
}

impl Scan {
    const COUNT: usize = Self::Move as usize;

    fn allowance(self) -> Duration {
        match self {
            Self::Search | Self::List | Self::Discard => ALLOWANCE,
            Self::Erasure => ERASURE_ALLOWANCE,
            Self::Move => MOVE_ALLOWANCE,
        }
    }

    /// The wait after steps that took Redis the time `used`.
    fn wait(self, used: Duration, debt: Duration) -> Duration {
        let wait = debt.saturating_sub(self.allowance());
        if self == Self::Move { wait.max(MOVE_PAUSE_MAX.min(2 * used)) } else { wait }
    }
}

/// The scans of this process.
#[derive(Default)]
pub(crate) struct Scans {
    accounts: Mutex<HashMap<(WorkspaceId, Scan), Arc<Account>>>,
    in_background: Mutex<HashSet<(WorkspaceId, EndpointId)>>,
}

struct Account {
    /// Held during a step, so that scans alternate.
    next_step_at: tokio::sync::Mutex<Instant>,
    uncharged_us: Arc<AtomicU64>,
}

impl Scans {
    fn account(&self, workspace: &WorkspaceId, kind: Scan) -> Arc<Account> {
        let mut accounts = self.accounts.lock();
        if accounts.len() >= ACCOUNTS_MAX {
            accounts.retain(|_, account| Arc::strong_count(account) > 1);
        }
        let new = || Arc::new(Account { next_step_at: Instant::now().into(), uncharged_us: Arc::default() });
        accounts.entry((workspace.clone(), kind)).or_insert_with(new).clone()
    }
}

impl RedisStore {
    /// Runs one step of a scan when the budget allows it. `step` gets a store whose scripts are charged.
    pub(crate) async fn scan_step<T, F>(
        &self,
        workspace: &WorkspaceId,
        kind: Scan,
        step: impl FnOnce(Self) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        // The clock of a test stands still, and would pay off no debt.
        if self.script_clock.is_some() {
            return Box::pin(step(self.clone())).await;
        }
        let account = self.scans.account(workspace, kind);
        let mut next_step_at = account.next_step_at.lock().await;
        self.settle_account(workspace, kind, &account, &mut next_step_at).await;
        if *next_step_at > Instant::now() {
            tokio::time::sleep_until(*next_step_at).await;
        }
        Box::pin(step(self.charged_to(&account))).await
    }

    /// Returns a store for one step of a scan, if the budget allows that at once. It is for callers who serve other workspaces too.
    pub(crate) async fn for_step_without_waiting(&self, workspace: &WorkspaceId, kind: Scan) -> Option<Self> {
        if self.script_clock.is_some() {
            return Some(self.clone());
        }
        let account = self.scans.account(workspace, kind);
        let mut next_step_at = account.next_step_at.try_lock().ok()?;
        self.settle_account(workspace, kind, &account, &mut next_step_at).await;
        (*next_step_at <= Instant::now()).then(|| self.charged_to(&account))
    }

    /// Charges the time that earlier steps have used, which decides when the next one may begin.
    async fn settle_account(&self, workspace: &WorkspaceId, kind: Scan, account: &Account, next_step_at: &mut Instant) {
        let used = Duration::from_micros(account.uncharged_us.load(Ordering::Relaxed));
        if used >= CHARGE_MIN {
            account.uncharged_us.store(0, Ordering::Relaxed);
            let wait = self.charge(workspace, kind, used).await;
            *next_step_at = Instant::now() + wait;
        }
    }

    fn charged_to(&self, account: &Account) -> Self {
        Self { connections: self.connections.metered_by(account.uncharged_us.clone()), ..self.clone() }
    }

    /// A step that is a [change](Self::change).
    pub(crate) async fn change_step<T, F>(
        &self,
        workspace: &WorkspaceId,
        kind: Scan,
        operation: StoreOperation,
        run: impl FnOnce(Self) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let step = |store: Self| async move { store.change(operation, store.partition(workspace), run).await };
        self.scan_step(workspace, kind, step).await
    }

    /// Reads a part of a list. Only a read that goes far into it is a scan, so that ordinary pages never wait.
    pub(crate) async fn list_step<T, F>(
        &self,
        workspace: &WorkspaceId,
        is_scan: bool,
        step: impl FnOnce(Self) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        if is_scan { self.scan_step(workspace, Scan::List, step).await } else { Box::pin(step(self.clone())).await }
    }

    /// Runs the rest of a scan in a task, unless the endpoint has one. If it fails, maintenance starts it again.
    pub(crate) fn finish_in_background<F>(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        rest: impl FnOnce(Self, WorkspaceId, EndpointId) -> F,
    ) where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let scans = self.scans.clone();
        let path = (workspace.clone(), endpoint.clone());
        if !scans.in_background.lock().insert(path.clone()) {
            return;
        }
        let rest = rest(self.clone(), workspace.clone(), endpoint.clone());
        tokio::spawn(async move {
            if let Err(error) = rest.await {
                let (workspace, endpoint) = &path;
                tracing::warn!(%workspace, %endpoint, %error, "the removal of events was interrupted and will continue");
            }
            scans.in_background.lock().remove(&path);
        });
    }

    /// Returns how long the next step has to wait.
    async fn charge(&self, workspace: &WorkspaceId, kind: Scan, used: Duration) -> Duration {
        let charge = ChargeScans {
            workspace: Key(self.keys.workspace(self.partition(workspace), workspace)),
            kind: kind as usize,
            kinds: Scan::COUNT,
            price_ms: millis(used * PARTS),
            debt_ms_max: millis(kind.allowance() + WAIT_MAX),
        };
        match self.connections.run(&self.call(&charge)).await {
            Ok(debt_ms) => kind.wait(used, Duration::from_millis(debt_ms)),
            // A server that refuses writes can still be read. Any other failure also fails the step.
            Err(_) => used * PARTS,
        }
    }
}
