//! A simulated process: whether it runs, is paused or has crashed, its clocks, and the faults between it and the store,
//! the broker and the receivers.
//!
//! Every call that leaves the process passes [`Process::step`] before the request takes effect and after it. Crashes,
//! pauses and delays happen there, so they hit any `await` of the service, on either side of the effect.
//!
//! A crashed process never returns from a step. This is equivalent to a real crash, because nothing that the process
//! still does internally has an effect outside.

use std::collections::VecDeque;
use std::future::Future;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{Rng, RngExt as _, SeedableRng as _};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::store::{Result, StoreError};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::trace::{START_UNIX_MS, Trace, TraceEvent};

/// How long a process may take to stop.
pub const SHUTDOWN_GRACE: Duration = Duration::from_secs(20);

/// What really happened to an operation whose reply is lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LostReply {
    NotApplied,
    Applied,
    /// The operation is applied this many milliseconds after the process got the error.
    AppliedLate(u64),
}

impl LostReply {
    fn effect(self) -> &'static str {
        match self {
            Self::NotApplied => "not applied",
            Self::Applied => "applied",
            Self::AppliedLate(_) => "applied late",
        }
    }
}

pub struct Process {
    pub name: String,
    /// Asks the service to stop. Also cancelled by a crash, so the loops of a dead process end.
    pub stop: CancellationToken,
    crashed: CancellationToken,
    trace: Trace,
    environment: Arc<Environment>,
    /// The monotonic clock's value at the start of the simulation.
    boot_offset: Duration,
    state: Mutex<State>,
    state_changed: Notify,
    pause_started: Notify,
}

struct State {
    dead: bool,
    paused: bool,
    /// Faults, with the number of steps until each happens.
    pending_faults: Vec<(u32, StepFault)>,
    /// The time between the end of this process and the start of its successor.
    downtime: Duration,
    lost_replies: VecDeque<LostReply>,
    skew_ms: i64,
    random: SmallRng,
}

/// A fault that happens at a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum StepFault {
    Crash,
    Pause,
}

/// Conditions that all processes share.
pub struct Environment {
    store_outage: Mutex<bool>,
    /// Whether steps take random time.
    pub jitter: bool,
}

impl Environment {
    pub fn new(jitter: bool) -> Arc<Self> {
        Arc::new(Self { store_outage: Mutex::new(false), jitter })
    }

    pub fn set_store_outage(&self, active: bool) {
        *self.store_outage.lock().unwrap() = active;
    }

    fn has_store_outage(&self) -> bool {
        *self.store_outage.lock().unwrap()
    }
}

impl Process {
    pub fn new(name: String, seed: u64, trace: Trace, environment: Arc<Environment>) -> Arc<Self> {
        let mut random = SmallRng::seed_from_u64(seed);
        let boot_offset = Duration::from_millis(random.random_range(0..1_000_000));
        let state = State {
            dead: false,
            paused: false,
            pending_faults: Vec::new(),
            downtime: Duration::from_secs(1),
            lost_replies: VecDeque::new(),
            skew_ms: 0,
            random,
        };
        trace.record(TraceEvent::ProcessStarted { process: name.clone() });
        Arc::new(Self {
            name,
            stop: CancellationToken::new(),
            crashed: CancellationToken::new(),
            trace,
            environment,
            boot_offset,
            state: Mutex::new(state),
            state_changed: Notify::new(),
            pause_started: Notify::new(),
        })
    }

    /// Draws the seed for all randomness of the service in this process.
    pub fn service_seed(&self, slot: u8) -> [u8; 32] {
        let mut seed = [slot; 32];
        self.state().random.fill_bytes(&mut seed[1..]);
        seed
    }

    pub fn clock(self: &Arc<Self>) -> Clock {
        Clock::new(ProcessClock(self.clone()))
    }

    /// Crashes the process after this many more steps, or now if 0. Its successor starts after `downtime`.
    pub fn crash_after(&self, steps: u32, downtime: Duration) {
        self.state().downtime = downtime;
        self.schedule(steps, StepFault::Crash);
    }

    /// Pauses the process after this many more steps, or now if 0. Returns when the pause starts.
    pub async fn pause_after(&self, steps: u32) {
        self.schedule(steps, StepFault::Pause);
        self.pause_started.notified().await;
    }

    fn schedule(&self, steps: u32, fault: StepFault) {
        match steps {
            0 => self.inject(fault),
            _ => self.state().pending_faults.push((steps, fault)),
        }
    }

    fn inject(&self, fault: StepFault) {
        match fault {
            StepFault::Crash => self.crash(),
            StepFault::Pause => self.pause(),
        }
    }

    fn crash(&self) {
        if !std::mem::replace(&mut self.state().dead, true) {
            self.trace.record(TraceEvent::ProcessCrashed { process: self.name.clone() });
            self.stop.cancel();
            self.crashed.cancel();
            self.state_changed.notify_waiters();
        }
    }

    fn pause(&self) {
        if !std::mem::replace(&mut self.state().paused, true) {
            self.trace.record(TraceEvent::ProcessPaused { process: self.name.clone() });
        }
        self.pause_started.notify_one();
    }

    pub fn resume(&self) {
        if std::mem::replace(&mut self.state().paused, false) {
            self.trace.record(TraceEvent::ProcessResumed { process: self.name.clone() });
            self.state_changed.notify_waiters();
        }
    }

    /// Waits until the process has crashed, or `service` has stopped as it was asked to.
    pub async fn wait_for_exit(&self, service: JoinHandle<()>) {
        let asked_at = Instant::now();
        tokio::select! {
            biased;
            () = self.crashed.cancelled() => {}
            _ = service => {
                let timed_out = asked_at.elapsed() >= SHUTDOWN_GRACE;
                self.trace.record(TraceEvent::ProcessStopped { process: self.name.clone(), timed_out });
                self.state().dead = true;
                self.state_changed.notify_waiters();
            }
        }
    }

    /// Waits until the successor of this process may start.
    pub async fn wait_downtime(&self) {
        let downtime = self.state().downtime;
        tokio::time::sleep(downtime).await;
    }

    /// Loses the replies of the next operations.
    pub fn lose_replies(&self, replies: impl IntoIterator<Item = LostReply>) {
        self.state().lost_replies.extend(replies);
    }

    /// Moves the process's Unix clock.
    pub fn skew_clock(&self, by_ms: i64) {
        self.state().skew_ms += by_ms;
        self.trace.record(TraceEvent::ClockSkewed { process: self.name.clone(), by_ms });
    }

    /// Cancels all pending faults and ends a pause. The clock stays wrong.
    pub fn end_faults(&self) {
        let mut state = self.state();
        state.pending_faults.clear();
        state.lost_replies.clear();
        drop(state);
        self.resume();
    }

    /// Draws a number below `bound` from this process's own sequence.
    pub fn random(&self, bound: u64) -> u64 {
        self.state().random.random_range(0..bound)
    }

    /// The point before or after the effect of a call, where the process may be delayed, paused or killed.
    pub async fn step(&self) {
        let due_faults = {
            let mut state = self.state();
            state.pending_faults.iter_mut().for_each(|(steps, _)| *steps -= 1);
            state.pending_faults.extract_if(.., |(steps, _)| *steps == 0).collect::<Vec<_>>()
        };
        due_faults.into_iter().for_each(|(_, fault)| self.inject(fault));
        if self.environment.jitter {
            match self.random(16) {
                0..8 => {}
                8..12 => tokio::task::yield_now().await,
                12..15 => tokio::time::sleep(Duration::from_millis(1 + self.random(4))).await,
                _ => tokio::time::sleep(Duration::from_millis(5 + self.random(120))).await,
            }
        }
        self.wait_while_paused().await;
    }

    /// Returns at once if the process runs, at the end of the pause if it is paused, and never if it is dead.
    pub async fn wait_while_paused(&self) {
        loop {
            // Created before the state is read, so a change in between is not missed.
            let state_changed = self.state_changed.notified();
            let (dead, paused) = {
                let state = self.state();
                (state.dead, state.paused)
            };
            if dead {
                std::future::pending::<()>().await;
            }
            if !paused {
                return;
            }
            state_changed.await;
        }
    }

    /// Whether the reply of the current operation is lost, and what happens to the operation then.
    pub fn next_lost_reply(&self, operation: &'static str) -> Option<LostReply> {
        let lost = self.state().lost_replies.pop_front();
        if let Some(lost) = lost {
            let (process, effect) = (self.name.clone(), lost.effect());
            self.trace.record(TraceEvent::ReplyLost { process, operation, effect });
        }
        lost
    }

    /// Calls the store with all possible faults. For operations that change lanes or notices.
    pub async fn call_with_faults<T: Send + 'static>(
        &self,
        operation: &'static str,
        effect: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Result<T> {
        self.step().await;
        self.check_store_outage()?;
        match self.next_lost_reply(operation) {
            None => {
                let reply = effect.await;
                self.step().await;
                reply
            }
            Some(LostReply::NotApplied) => Err(no_reply()),
            Some(LostReply::Applied) => {
                let _ = effect.await;
                self.step().await;
                Err(no_reply())
            }
            Some(LostReply::AppliedLate(after_ms)) => {
                tokio::spawn(async move {
                    tokio::time::sleep(Duration::from_millis(after_ms)).await;
                    effect.await
                });
                Err(no_reply())
            }
        }
    }

    /// Calls the store without delays and lost replies. Outages, pauses and crashes still apply. For reads and for
    /// background work.
    pub async fn call<T>(&self, effect: impl Future<Output = Result<T>>) -> Result<T> {
        self.wait_while_paused().await;
        self.check_store_outage()?;
        let reply = effect.await;
        self.wait_while_paused().await;
        reply
    }

    fn check_store_outage(&self) -> Result<()> {
        if self.environment.has_store_outage() { Err(no_reply()) } else { Ok(()) }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn no_reply() -> StoreError {
    StoreError::Unavailable("no reply".to_owned())
}

/// The clocks of one process. The monotonic clock has its own origin, and the Unix clock may be wrong.
struct ProcessClock(Arc<Process>);

impl TimeSource for ProcessClock {
    fn monotonic(&self) -> Duration {
        self.0.boot_offset + self.0.trace.elapsed()
    }

    fn unix(&self) -> Duration {
        let correct = Duration::from_millis(START_UNIX_MS) + self.0.trace.elapsed();
        let skew_ms = self.0.state().skew_ms;
        let skew = Duration::from_millis(skew_ms.unsigned_abs());
        if skew_ms < 0 { correct.saturating_sub(skew) } else { correct + skew }
    }
}

/// The store's clock, which is right until it steps. Clones share one time.
#[derive(Clone)]
pub struct StoreClock {
    trace: Trace,
    skew_ms: Arc<AtomicI64>,
}

impl StoreClock {
    pub fn new(trace: Trace) -> Self {
        Self { trace, skew_ms: Arc::default() }
    }

    pub fn step(&self, by_ms: i64) {
        self.skew_ms.fetch_add(by_ms, Ordering::Relaxed);
        self.trace.record(TraceEvent::StoreClockStepped { by_ms });
    }
}

impl TimeSource for StoreClock {
    fn monotonic(&self) -> Duration {
        self.trace.elapsed()
    }

    fn unix(&self) -> Duration {
        let start_ms = START_UNIX_MS.saturating_add_signed(self.skew_ms.load(Ordering::Relaxed));
        Duration::from_millis(start_ms) + self.trace.elapsed()
    }
}
