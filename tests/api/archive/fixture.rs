//! A service with an archive, whose files the test writes when it lets time pass.

use recadero_core::events::event_types::EventTypes;
use recadero_core::store::short_forms::ShortForms;
use std::ops::{Deref, Range};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::TryStreamExt;
use object_store::memory::InMemory;
use object_store::{ObjectStore, ObjectStoreExt};
use recadero_archive::{Archive, Exported, Parts, Selection};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, Limits, Policy};
use recadero_core::store::history::EventState;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::service::{PARTITIONS, Service, SoleOwner, StoreKind, lane};
use crate::storage::{self, Gate};

pub const EVENTS: &str = "/v1/workspaces/acme/events";
pub const SECOND: Duration = Duration::from_secs(1);
pub const HOUR: Duration = Duration::from_secs(3_600);
pub const DAY: Duration = Duration::from_secs(86_400);

pub struct Archived {
    service: Service,
    pub archive: Arc<Archive>,
    objects: Arc<InMemory>,
    way: Arc<WayToStorage>,
    policy: ArchivePolicy,
}

#[derive(Default)]
struct WayToStorage {
    is_away: AtomicBool,
    is_silent: AtomicBool,
    requests: AtomicUsize,
    bytes: AtomicUsize,
    failures: Mutex<Vec<String>>,
}

impl Sink for WayToStorage {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if let TelemetryEvent::ArchiveFailed { detail, .. } = event {
            self.failures.lock().unwrap().push((*detail).to_owned());
        }
    }
}

#[async_trait]
impl Gate for WayToStorage {
    async fn admits(&self) -> bool {
        self.requests.fetch_add(1, Ordering::SeqCst);
        if self.is_silent.load(Ordering::SeqCst) {
            std::future::pending::<()>().await;
        }
        !self.is_away.load(Ordering::SeqCst)
    }

    fn carries(&self, bytes: u64) {
        self.bytes.fetch_add(bytes.try_into().unwrap(), Ordering::SeqCst);
    }
}

impl Deref for Archived {
    type Target = Service;

    fn deref(&self) -> &Service {
        &self.service
    }
}

impl Archived {
    pub async fn start(kind: StoreKind) -> Self {
        Self::with_limits(kind, Limits::default()).await
    }

    pub async fn with_limits(kind: StoreKind, limits: Limits) -> Self {
        Self::with_policy(kind, Policy { limits, ..Policy::default() }).await
    }

    /// A backlog stays in the store, which has room for one event and drops the others for good.
    pub async fn with_room_for_one(kind: StoreKind) -> Self {
        let limits = Limits { backlog_events: 1, dropped_events: 0, ..Limits::default() };
        let archive = Some(ArchivePolicy { holds_backlogs: false, ..ArchivePolicy::default() });
        Self::with_policy(kind, Policy { archive, limits, ..Policy::default() }).await
    }

    /// With a store in memory, in which failures disable no endpoint.
    pub async fn without_quota() -> Self {
        let mut policy = Policy::default();
        policy.quota.limit = 1_000_000;
        Self::with_policy(StoreKind::Memory, policy).await
    }

    async fn with_policy(kind: StoreKind, policy: Policy) -> Self {
        let limits = Limits { log_attempts: 3, log_events: 4, log_payloads: 2, ..policy.limits };
        let archive = Some(ArchivePolicy { extends_dropped_retention: false, ..policy.archive.unwrap_or_default() });
        let policy = Policy { archive, limits, ..policy };
        let mut service = Service::with_policy(kind, policy).await;
        service.store.heartbeat(None).await.unwrap();
        let (objects, way) = (Arc::new(InMemory::new()), Arc::default());
        let policy = ArchivePolicy::default();
        let archive = open(&service, &objects, &way, policy, service.api.clock.clone());
        service.serve_with(archive.clone()).await;
        assert_eq!(service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await.status, 200);
        Self { service, archive, objects, way, policy }
    }

    pub fn partition(&self) -> Partition {
        Partition::of(&WorkspaceId::trusted("acme"), PARTITIONS)
    }

    pub fn set_away(&self, is_away: bool) {
        self.way.is_away.store(is_away, Ordering::SeqCst);
    }

    /// From now on, the storage answers no request.
    pub fn fall_silent(&self) {
        self.way.is_silent.store(true, Ordering::SeqCst);
    }

    /// Does something while the storage has no objects, like a volume that is not mounted.
    pub async fn while_unmounted<T>(&self, action: impl Future<Output = T>) -> T {
        let copy = self.objects.fork();
        let objects: Vec<_> = copy.list(None).try_collect().await.unwrap();
        for object in &objects {
            self.objects.delete(&object.location).await.unwrap();
        }
        let result = action.await;
        for object in &objects {
            let content = copy.get(&object.location).await.unwrap().bytes().await.unwrap();
            self.objects.put(&object.location, content.into()).await.unwrap();
        }
        result
    }

    /// The number of requests to the storage since the last call.
    pub fn take_requests(&self) -> usize {
        self.way.requests.swap(0, Ordering::SeqCst)
    }

    /// The same for the bytes that were read.
    pub fn take_bytes(&self) -> usize {
        self.way.bytes.swap(0, Ordering::SeqCst)
    }

    /// What the archive has reported to the operator since the last call.
    pub fn failures(&self) -> Vec<String> {
        std::mem::take(&mut self.way.failures.lock().unwrap())
    }

    /// The name and the content of each file, in order.
    pub async fn objects(&self) -> Vec<(String, Vec<u8>)> {
        storage::objects(&*self.objects).await
    }

    pub async fn put_object(&self, name: &str, content: Vec<u8>) {
        self.objects.put(&name.into(), content.into()).await.unwrap();
    }

    pub async fn delete_object(&self, name: &str) {
        self.objects.delete(&name.into()).await.unwrap();
    }

    pub fn snapshot(&self) -> InMemory {
        self.objects.fork()
    }

    /// Lets the archive do a deliverer's work, on virtual time. The store must be in memory, and its clock stands still.
    pub async fn run_for(&self, span: Duration) {
        tokio::time::pause();
        let _ = tokio::time::timeout(span, self.archive.run(Some(&SoleOwner), &CancellationToken::new())).await;
        tokio::time::resume();
    }

    /// Does something while replays are driven.
    pub async fn while_replaying<T>(&self, action: impl Future<Output = T>) -> T {
        tokio::select! {
            () = self.drive_replays(Some(self.archive.clone())) => unreachable!("it runs for ever"),
            result = action => result,
        }
    }

    /// Lets it merge and delete the files that are due.
    pub async fn keep_house(&self) {
        self.run_for(40 * SECOND).await;
    }

    /// Continues with another process, which has cached nothing.
    pub async fn restart(&mut self) {
        self.restart_with_clock(self.service.api.clock.clone()).await;
    }

    pub async fn restart_with_clock(&mut self, clock: Clock) {
        self.archive = open(&self.service, &self.objects, &self.way, self.policy, clock);
        self.service.serve_with(self.archive.clone()).await;
    }

    pub async fn restart_with_empty_storage(&mut self) {
        self.restart_with_storage(InMemory::new()).await;
    }

    pub async fn restart_with_retention(&mut self, retention: Duration) {
        self.policy.retention = retention;
        self.restart().await;
    }

    pub async fn restart_with_storage(&mut self, objects: InMemory) {
        self.objects = Arc::new(objects);
        self.restart().await;
    }

    /// Archives what waits, lets time pass, and lets the store forget what has expired.
    pub async fn after(&self, span: Duration) -> &Self {
        self.archive.flush().await.unwrap();
        self.pass(span);
        // The first round takes a long time for a jump of the clock.
        for _ in 0..2 {
            let mut from = None;
            while let Some(next) = self.store.maintain(self.partition(), from).await.unwrap().next {
                from = Some(next);
            }
        }
        self
    }

    pub async fn clean(&self) {
        self.archive.clean(&|_| {}).await.unwrap();
    }

    /// The text of each file's blocks.
    pub async fn files(&self) -> Vec<String> {
        let files = storage::objects(&*self.objects).await.into_iter();
        files.map(|(_, file)| String::from_utf8_lossy(&storage::blocks(&file).unwrap()).into_owned()).collect()
    }

    pub async fn has_text(&self, text: &str) -> bool {
        self.files().await.iter().any(|file| file.contains(text))
    }

    pub async fn has_bytes(&self, wanted: &[u8]) -> bool {
        let has = |file: &[u8]| storage::blocks(file).unwrap().windows(wanted.len()).any(|bytes| bytes == wanted);
        storage::objects(&*self.objects).await.iter().any(|(_, file)| has(file))
    }

    /// All records of an export, as text.
    pub async fn export(&self) -> String {
        let (text, has_succeeded) = self.try_export().await;
        assert!(has_succeeded, "{:?}", self.failures());
        text
    }

    /// The same, and whether the export has succeeded.
    pub async fn try_export(&self) -> (String, bool) {
        let mut text = String::new();
        let mut sink = |record: Exported<'_>| {
            text += &format!("{record:?}\n");
            Ok(())
        };
        let result = self.archive.export(&Selection { period: 0..u64::MAX, workspace: None }, &mut sink).await;
        (text, result.is_ok())
    }

    pub async fn deliver(&self, endpoint: &str) {
        self.attempt(endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }

    /// Appends and delivers events, each of a contact of its own.
    pub async fn deliver_new(&self, endpoint: &str, events: Vec<String>) {
        for event in events {
            self.append_for(
                endpoint,
                0,
                &event,
                Some(&format!("of-{event}")),
                &format!(r#"{{"text":"body of {event}"}}"#),
            )
            .await;
            self.deliver(endpoint).await;
        }
    }

    /// Delivers the events that wait now. Returns their ids and original numbers.
    pub async fn deliver_all(&self, endpoint: &str) -> Vec<(String, Option<u64>)> {
        let lane = lane(endpoint, 0);
        let (mut after, mut delivered) = (Some(0), Vec::new());
        while let Some(from) = after {
            let history = self.store.history(&lane.workspace, &lane.endpoint, from, 500).await.unwrap();
            after = history.next;
            for waiting in history.events.iter().filter(|event| event.state == EventState::Waiting) {
                let event = self.store.payload(&lane.workspace, &lane.endpoint, &waiting.id).await.unwrap().unwrap();
                delivered.push((event.id.to_string(), event.original_seq));
                self.deliver(endpoint).await;
            }
        }
        delivered
    }

    pub async fn stored_attempts(&self, endpoint: &str) -> usize {
        let lane = lane(endpoint, 0);
        self.store.attempts(&lane.workspace, &lane.endpoint, None, 500).await.unwrap().len()
    }

    /// The items of all pages of a list.
    pub async fn all(&self, path: &str) -> Vec<Value> {
        let (mut items, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self.get(&format!("{path}{}cursor={cursor}", if path.contains('?') { '&' } else { '?' })).await;
            items.extend(page.body["data"].as_array().unwrap_or_else(|| panic!("{page:?}")).clone());
            match page.body["next_cursor"].as_str() {
                Some(next) => cursor = next.to_owned(),
                None => return items,
            }
        }
    }
}

fn open(
    service: &Service,
    objects: &Arc<InMemory>,
    way: &Arc<WayToStorage>,
    policy: ArchivePolicy,
    clock: Clock,
) -> Arc<Archive> {
    Arc::new(Archive::new(Parts {
        event_types: EventTypes::new([]),
        plans: Policy::default().plans,
        storage: storage::gated(objects.clone(), way.clone()),
        store: service.store.clone(),
        partitions: PARTITIONS,
        policy,
        limits: service.api.policy.limits.clone(),
        cipher: None,
        clock,
        telemetry: Telemetry::new([way.clone() as Arc<dyn Sink>]),
        seed: rand::random(),
    }))
}

pub fn names(prefix: &str, numbers: Range<u32>) -> Vec<String> {
    numbers.map(|number| format!("{prefix}-{number}")).collect()
}

pub fn ids(rows: &[Value]) -> Vec<&str> {
    rows.iter().map(|row| row["event_id"].as_str().unwrap()).collect()
}
