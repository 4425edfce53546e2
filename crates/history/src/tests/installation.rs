//! The sources of a reader: the store in memory, and an archive with fixed replies.

use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, Policy};
use recadero_core::store::append::{Append, Part, ReservedPermits};
use recadero_core::store::archive::{
    Archive, ArchivedAttempts, ArchivedEvent, ArchivedSequence, AttemptQuery, Counted, Lack,
};
use recadero_core::store::event_log::{EventPage, EventQuery, LoggedEvent};
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::Gap;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero_core::store::records::{AttemptRow, Config, Endpoint, Workspace};
use recadero_core::store::replays::{ReplayFilter, ResendableEvent};
use recadero_core::store::{Result, Store};
use recadero_memory::store::MemoryStore;

use super::fixtures::{attempt, attempts, event, failure};
use crate::{Extent, Parts, Reader};

/// An archive that has the delivered event `e1` and these records, and gives every question the same lacks.
#[derive(Default)]
pub struct FixedArchive {
    pub attempts: Vec<u64>,
    pub sequence: Vec<PastEvent>,
    pub lacks: Vec<Lack>,
    pub is_down: bool,
}

impl FixedArchive {
    pub fn lacking(lack: Lack) -> Self {
        Self { lacks: vec![lack], ..Self::default() }
    }

    pub fn down() -> Self {
        Self { is_down: true, ..Self::default() }
    }

    fn lacks(&self) -> Result<Vec<Lack>> {
        if self.is_down { Err(failure()) } else { Ok(self.lacks.clone()) }
    }
}

#[async_trait]
impl Archive for FixedArchive {
    async fn logged_events(&self, _: &WorkspaceId, _: &EventQuery) -> Result<EventPage> {
        Ok(EventPage { lacks: self.lacks()?, ..EventPage::default() })
    }

    async fn logged_event(&self, _: &WorkspaceId, _: &EventId) -> Result<Option<LoggedEvent>> {
        self.lacks().map(|_| None)
    }

    async fn event(&self, _: &WorkspaceId, _: &EndpointId, _: &EventId) -> Result<ArchivedEvent> {
        Ok(ArchivedEvent {
            event_type: Some(EventType::trusted("message.sent")),
            state: Some(EventState::Delivered),
            event: Some(event("e1", 100)),
            attempts: attempts(&self.attempts),
            lacks: self.lacks()?,
            ..ArchivedEvent::default()
        })
    }

    async fn attempts(&self, _: &WorkspaceId, _: &EndpointId, _: &AttemptQuery<'_>) -> Result<ArchivedAttempts> {
        Ok(ArchivedAttempts { rows: attempts(&self.attempts), examined_until: None, lacks: self.lacks()? })
    }

    async fn history(&self, _: &WorkspaceId, _: &EndpointId, _: u64, _: usize) -> Result<ArchivedSequence> {
        let lacks = self.lacks()?.into_iter().filter(|lack| lack.gap().is_none()).collect();
        Ok(ArchivedSequence { events: self.sequence.clone(), lacks })
    }

    async fn count_replay(&self, _: &WorkspaceId, _: &EndpointId, _: &ReplayFilter) -> Result<Counted> {
        let lacks = self.lacks()?.into_iter().filter(|lack| lack.gap().is_none()).collect();
        Ok(Counted { events: 4, lacks })
    }

    async fn spilled(&self, _: &WorkspaceId, _: &Endpoint, _: u64, _: usize) -> Result<ArchivedSequence> {
        Ok(ArchivedSequence::default())
    }

    async fn gaps(&self, _: &WorkspaceId, period: Range<u64>) -> Result<Vec<Gap>> {
        Ok(self.lacks()?.iter().filter_map(Lack::gap).filter(|gap| gap.touches(&period)).collect())
    }

    async fn last_hole(&self, _: &WorkspaceId) -> Result<Option<Gap>> {
        Ok(self.lacks()?.iter().find_map(Lack::gap))
    }
}

/// A store with an endpoint that was created at 50.
pub struct Installation {
    pub store: MemoryStore,
    pub policy: Policy,
    telemetry: Telemetry,
    pub workspace: WorkspaceId,
    pub endpoint: Endpoint,
    pub now_ms: u64,
}

impl Installation {
    /// The endpoint's log has so many attempts of `e1`, which are much later than those of the archive.
    pub async fn with_attempts(count: u64) -> Self {
        let clock = Clock::system();
        let policy = Policy { archive: Some(ArchivePolicy::default()), ..Policy::default() };
        let memory = MemoryStore::new(policy.clone(), 1, clock.clone());
        let store: &dyn Store = &memory;
        let workspace = WorkspaceId::trusted("acme");
        store
            .put_workspace(&workspace, &Workspace { plan: "advanced".to_owned(), ..Workspace::default() })
            .await
            .unwrap();
        let id = EndpointId::trusted("ep_1");
        store.put_endpoint(&workspace, &id, &Config { created_ms: 50, ..Config::for_tests() }).await.unwrap();
        for number in 1..=count {
            // The store takes an equal row for a repeat.
            let row = AttemptRow { duration_ms: number, ..attempt(number).row };
            assert_eq!(store.record_test(&workspace, &id, &row).await.unwrap(), Some(number));
        }
        let endpoint = store.endpoint(&workspace, &id).await.unwrap().unwrap();
        let now_ms = clock.unix_ms();
        Self { store: memory, policy, telemetry: Telemetry::default(), workspace, endpoint, now_ms }
    }

    /// Appends an event, and ends it with one attempt in a later millisecond. Returns the event as the store keeps it.
    pub async fn end_event(&mut self, id: &str, outcome: Outcome) -> ResendableEvent {
        let store: &dyn Store = &self.store;
        let endpoint = self.endpoint.id.clone();
        let lane = LaneId { workspace: self.workspace.clone(), endpoint: endpoint.clone(), generation: 1, index: 0 };
        let append = Append {
            workspace: self.workspace.clone(),
            id: EventId::trusted(id),
            event_type: EventType::trusted("message.sent"),
            contact: None,
            traceparent: None,
            body: "{}".into(),
            routing_version: store.routing(&self.workspace).await.unwrap().version,
            published_ms: None,
            lanes: vec![lane.clone()],
            part: Part::WHOLE,
            is_excluded_by_plan: false,
        };
        store.open_appender().await.unwrap().append_plainly(&[append], ReservedPermits::NONE).await.unwrap();
        tokio::time::sleep(Duration::from_millis(2)).await;

        let claims = store.claim_uncached(&[ClaimRequest::new(lane, Token(7), None)]).await.unwrap();
        let Claim::Leased(lease) = &claims[0] else { panic!("{claims:?}") };
        let row = AttemptRow { event_id: lease.event.id.clone(), outcome, ..attempt(1).row };
        store.commit(&[Commit { wants_next: false, ..Commit::of(lease, row, AfterFailure::Drop) }]).await.unwrap();
        self.endpoint = store.endpoint(&self.workspace, &endpoint).await.unwrap().unwrap();
        store.resendable(&self.workspace, &endpoint, 0, 100).await.unwrap().pop().unwrap()
    }

    pub async fn drop_event(&mut self, id: &str) -> ResendableEvent {
        self.end_event(id, Outcome::Failed(FailureReason::Status)).await
    }

    pub fn reader<'a>(&'a self, archive: &'a FixedArchive, extent: Extent) -> Reader<'a> {
        let parts = Parts {
            store: &self.store,
            archive: Some(archive),
            policy: &self.policy,
            telemetry: &self.telemetry,
            now_ms: self.now_ms,
            read_time_left: || Duration::from_secs(60),
            scan_time_left: || Duration::from_secs(60),
            begin_scan: || Duration::from_secs(60),
        };
        Reader { extent: extent.into(), ..Reader::new(parts, &self.workspace) }
    }
}
