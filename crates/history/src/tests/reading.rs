//! What a reader asks its sources, and what it makes of their replies. The store is the one in memory.

use std::ops::Range;
use std::time::Duration;

use async_trait::async_trait;

use recadero_core::clock::Clock;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::archive::{
    Archive, ArchivedAttempts, ArchivedEvent, ArchivedSequence, AttemptQuery, Counted, Lack,
};
use recadero_core::store::event_log::{EventPage, EventQuery, LoggedEvent};
use recadero_core::store::history::EventState;
use recadero_core::store::journal::Gap;
use recadero_core::store::records::{AttemptRow, Config, Endpoint};
use recadero_core::store::replays::ReplayFilter;
use recadero_core::store::{Result, Store};
use recadero_memory::store::MemoryStore;

use super::fixtures::{EXTENT, attempt, attempts, event, failure, gap, numbers};
use crate::{Cause, Extent, Filter, Parts, Reader};

/// An archive that has the delivered event `e1` and these attempts, and gives every question the same lacks.
#[derive(Default)]
struct FixedArchive {
    attempts: Vec<u64>,
    lacks: Vec<Lack>,
    is_down: bool,
}

impl FixedArchive {
    fn lacking(lack: Lack) -> Self {
        Self { lacks: vec![lack], ..Self::default() }
    }

    fn down() -> Self {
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
        Ok(ArchivedSequence { events: Vec::new(), lacks })
    }

    async fn count_replay(&self, _: &WorkspaceId, _: &EndpointId, _: &ReplayFilter) -> Result<Counted> {
        let lacks = self.lacks()?.into_iter().filter(|lack| lack.gap().is_none()).collect();
        Ok(Counted { events: 4, lacks })
    }

    async fn gaps(&self, _: &WorkspaceId, period: Range<u64>) -> Result<Vec<Gap>> {
        Ok(self.lacks()?.iter().filter_map(Lack::gap).filter(|gap| gap.touches(&period)).collect())
    }

    async fn last_hole(&self, _: &WorkspaceId) -> Result<Option<Gap>> {
        Ok(self.lacks()?.iter().find_map(Lack::gap))
    }
}

/// A store with an endpoint that was created at 50.
struct Installation {
    store: MemoryStore,
    policy: Policy,
    telemetry: Telemetry,
    workspace: WorkspaceId,
    endpoint: Endpoint,
    now_ms: u64,
}

impl Installation {
    /// The endpoint's log has so many attempts of `e1`, which are much later than those of the archive.
    async fn with_attempts(count: u64) -> Self {
        let clock = Clock::system();
        let memory = MemoryStore::new(Policy::default(), 1, clock.clone());
        let store: &dyn Store = &memory;
        let workspace = WorkspaceId::trusted("acme");
        let id = EndpointId::trusted("ep_1");
        store.put_endpoint(&workspace, &id, &Config { created_ms: 50, ..Config::for_tests() }).await.unwrap();
        for number in 1..=count {
            // The store takes an equal row for a repeat.
            let row = AttemptRow { duration_ms: number, ..attempt(number).row };
            assert_eq!(store.record_test(&workspace, &id, &row).await.unwrap(), Some(number));
        }
        let endpoint = store.endpoint(&workspace, &id).await.unwrap().unwrap();
        let now_ms = clock.unix_ms();
        Self { store: memory, policy: Policy::default(), telemetry: Telemetry::default(), workspace, endpoint, now_ms }
    }

    fn reader<'a>(&'a self, archive: &'a FixedArchive, extent: Extent) -> Reader<'a> {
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

#[tokio::test]
async fn the_archive_is_asked_for_attempts_unless_the_store_has_the_whole_page() {
    let it = Installation::with_attempts(2).await;
    let archive = FixedArchive::down();
    let lost_writes = Extent { writes_lost_ms: Some(900), ..EXTENT };
    let delivered = Filter { outcome: Some("delivered"), ..Filter::default() };
    for (case, filter, before, extent, is_asked) in [
        ("all rows", Filter::default(), None, EXTENT, false),
        ("the next rows", Filter::default(), Some(3), EXTENT, false),
        ("a row is absent", Filter::default(), Some(4), EXTENT, true),
        ("a filter", delivered, None, EXTENT, true),
        ("lost writes", Filter::default(), None, lost_writes, true),
    ] {
        let page = it.reader(&archive, extent).attempts(&it.endpoint, &filter, before, 10).await.unwrap();
        assert_eq!((numbers(&page.rows), page.missing.is_interrupted()), (vec![2, 1], is_asked), "{case}");
    }
}

#[tokio::test]
async fn a_gap_is_reported_unless_the_numbers_show_that_it_has_cost_no_attempt() {
    let it = Installation::with_attempts(0).await;
    for (case, attempts, before, gap, is_reported) in [
        ("a number is absent", vec![3, 1], None, gap(150, 250), true),
        ("consecutive numbers", vec![3, 2, 1], None, gap(150, 160), false),
        ("it may have newer rows", vec![3, 2, 1], None, gap(350, 360), true),
        ("newer rows are not asked for", vec![3, 2, 1], Some(4), gap(350, 360), false),
        ("it is older than the endpoint", vec![3, 1], None, gap(10, 49), false),
    ] {
        let archive = FixedArchive { attempts, ..FixedArchive::lacking(Lack::Gap(gap)) };
        let page = it.reader(&archive, EXTENT).attempts(&it.endpoint, &Filter::default(), before, 10).await.unwrap();
        assert_eq!(numbers(&page.rows), archive.attempts, "{case}");
        assert_eq!(page.missing.has(Cause::Gap), is_reported, "{case}");
    }
}

#[tokio::test]
async fn the_store_is_asked_for_an_event_unless_the_archive_lacks_nothing_of_it() {
    let it = Installation::with_attempts(2).await;
    let archive = |lacks| FixedArchive { attempts: vec![1], lacks, is_down: false };
    for (case, archive, attempts, is_incomplete) in [
        ("it lacks nothing", archive(vec![]), 1, false),
        ("the store covers its gap", archive(vec![Lack::Gap(gap(150, 250))]), 3, false),
        ("it is damaged", archive(vec![Lack::Unreadable]), 3, true),
        ("it is down", FixedArchive::down(), 2, true),
    ] {
        let answer = it.reader(&archive, EXTENT).event(&it.endpoint.id, &EventId::trusted("e1")).await.unwrap();
        assert_eq!(answer.rows[0].attempts.len(), attempts, "{case}");
        assert_eq!(answer.rows[0].located.is_some(), !archive.is_down, "{case}");
        assert_eq!(answer.missing.is_incomplete(), is_incomplete, "{case}");
    }
}

#[tokio::test]
async fn every_question_reports_what_the_archive_cannot_read() {
    let it = Installation::with_attempts(0).await;
    let all = Filter::default();
    let query = EventQuery::default();
    let id = EventId::trusted("e1");

    let damaged = FixedArchive::lacking(Lack::Unreadable);
    let reader = it.reader(&damaged, EXTENT);
    assert!(reader.attempts(&it.endpoint, &all, None, 10).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.sequence(&it.endpoint, 0, 10).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.events(&query).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.search("e1", &query, false).await.unwrap().missing.has(Cause::Unreadable));

    // The store has nothing, which nobody may take for the truth.
    let down = FixedArchive::down();
    let reader = it.reader(&down, EXTENT);
    assert!(reader.attempts(&it.endpoint, &all, None, 10).await.is_err());
    assert!(reader.sequence(&it.endpoint, 0, 10).await.is_err());
    assert!(reader.event(&it.endpoint.id, &id).await.is_err());
    assert!(reader.find_event(&id).await.is_err());
    assert!(reader.plan_replay(&it.endpoint, &ReplayFilter::default()).await.is_err());
}

#[tokio::test]
async fn the_plan_of_the_archive_has_its_period_its_gaps_and_its_doubts() {
    let it = Installation::with_attempts(0).await;
    let lacks = vec![Lack::Gap(gap(200, 300))];
    for (since_ms, lacks, expected_since_ms, gaps, is_estimate) in [
        (None, lacks.clone(), 100, 1, false),
        (Some(400), lacks, 400, 0, false),
        (None, vec![Lack::NotCounted], 100, 0, true),
        (None, vec![Lack::Unreadable], 100, 0, true),
    ] {
        let archive = FixedArchive { lacks, ..FixedArchive::default() };
        let filter = ReplayFilter { since_ms, ..ReplayFilter::default() };
        let plan = it.reader(&archive, EXTENT).plan_replay(&it.endpoint, &filter).await.unwrap();
        assert_eq!((plan.filter.archive, plan.filter.since_ms, plan.events), (true, Some(expected_since_ms), 4));
        assert_eq!((plan.missing.gaps().len(), plan.is_estimate()), (gaps, is_estimate));
        assert!(!plan.missing.is_interrupted());
    }

    let archive = FixedArchive::default();
    let reader = it.reader(&archive, Extent { has_payloads: false, ..EXTENT });
    assert!(!reader.plan_replay(&it.endpoint, &ReplayFilter::default()).await.unwrap().filter.archive);
}

#[tokio::test]
async fn the_reach_of_a_log_depends_on_the_files_of_the_archive() {
    let it = Installation::with_attempts(0).await;
    for (archive, complete_since_ms) in [
        (FixedArchive::default(), 100),
        (FixedArchive::lacking(Lack::Gap(gap(200, 299))), 300),
        (FixedArchive::down(), 800),
    ] {
        let (reach, extent) = it.reader(&archive, EXTENT).reach(&it.endpoint).await.unwrap();
        assert_eq!(reach.complete_since_ms, Some(complete_since_ms));
        assert_eq!(extent.unwrap().gap, archive.lacks.iter().find_map(Lack::gap));
    }
}
