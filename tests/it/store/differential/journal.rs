//! The operations of the archive on a store.

use std::collections::BTreeMap;
use std::sync::Mutex;

use rand::RngExt as _;
use rand::rngs::StdRng;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, Partition, WorkspaceId};
use recadero_core::store::Store;
use recadero_core::store::journal::{
    ArchiveLink, ArchivedResend, Erased, JournalPart, JournalStatus, LinkState, Record,
};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState};

use crate::store::backends::PARTITIONS;
use crate::store::contract::replays::new_replay;

/// A time after every run, so that a replay covers the events that were swallowed.
const LATER_MS: u64 = 4_000_000_000_000;

#[derive(Clone, Debug)]
pub enum JournalOp {
    Read(Partition),
    /// Trims the part that was read last, also if that was done before.
    Trim(Partition, u64),
    /// Cuts all records, because each store has its own sizes.
    Cut(Partition),
    CutWorkspace(WorkspaceId),
    /// Links an archive with this identity, as a process that has read the current link or another.
    Link(u64, bool),
    MarkErased(WorkspaceId, Erased),
    Resend {
        workspace: WorkspaceId,
        endpoint: EndpointId,
        events: Vec<QueuedEvent>,
        knows_erasures: bool,
        /// How far the version of a replay is ahead of the stored one.
        replay: Option<u64>,
    },
}

pub fn generate(random: &mut StdRng, workspace: WorkspaceId, endpoint: EndpointId, ids: Vec<EventId>) -> JournalOp {
    let partition = Partition::of(&workspace, PARTITIONS);
    match random.random_range(0..23) {
        0..7 => JournalOp::Read(partition),
        7..13 => JournalOp::Trim(partition, random.random_range(1..1 << 60)),
        13 => JournalOp::Cut(partition),
        14 => JournalOp::MarkErased(
            workspace,
            Erased::Events { key: random.random(), contact: ContactHash(random.random()) },
        ),
        15 => match random.random::<u64>() {
            hash if hash % 2 == 0 => JournalOp::MarkErased(workspace, Erased::Workspace),
            hash => JournalOp::MarkErased(workspace, Erased::Attempts([(endpoint, ContactHash(hash))].into())),
        },
        16 | 17 => JournalOp::CutWorkspace(workspace),
        18 => JournalOp::Link(random.random(), random.random()),
        _ => {
            let (knows_erasures, replay) = (random.random_range(0..6) > 0, random.random_range(0..6));
            let event = |id: EventId| QueuedEvent {
                resend: id.as_str().ends_with(['0', '5']),
                waited_ms: if id.as_str().ends_with(['0', '1']) { 300 } else { 0 },
                id,
                event_type: EventType::trusted("message.sent"),
                contact: Some(ContactHash(random.random_range(0..6))),
                traceparent: None,
                at_ms: 1,
                original_seq: Some(random.random_range(1..9)),
                first_at_ms: None,
                former_drop: None,
                body: vec![b'7'; random.random_range(1..400)].into(),
            };
            let replay = [None, None, Some(1), Some(1), Some(1), Some(2)][replay];
            JournalOp::Resend {
                workspace,
                endpoint,
                events: ids.into_iter().map(event).collect(),
                knows_erasures,
                replay,
            }
        }
    }
}

/// The part of each journal that was read last.
#[derive(Default)]
pub struct Parts(Mutex<BTreeMap<Partition, JournalPart>>);

impl Parts {
    pub async fn apply(&self, store: &dyn Store, op: &JournalOp) -> String {
        let journal = store.journal().expect("the archive is on");
        match op {
            JournalOp::Read(partition) => {
                let status = status(store, *partition).await;
                let part = journal.read_journal(*partition).await.expect("read_journal");
                self.0.lock().unwrap().insert(*partition, part.clone());
                let slice = journal.read_journal_slice(*partition, None, None).await.expect("read_journal_from");
                assert!(slice.records.iter().zip(&part.records).all(|(one, other)| one == other), "{slice:?} {part:?}");
                assert_eq!(slice.start.position, part.position);
                // The order of the records of one operation is not defined, nor that of the workspaces. How many empty
                // records a cut leaves depends on it.
                let mut records: Vec<_> = part
                    .records
                    .iter()
                    .filter(|(_, record)| *record != Record::Nothing)
                    .map(|record| format!("{record:?}"))
                    .collect();
                records.sort();
                let JournalPart { position, until_ms, has_more, gap, mut erasures, .. } = part;
                erasures.sort_by(|one, other| one.0.cmp(&other.0));
                format!("{status} {position} {until_ms} more: {has_more} {gap:?} {erasures:?}\n{}", records.join("\n"))
            }
            JournalOp::Trim(partition, position) => {
                let Some(part) = self.0.lock().unwrap().get(partition).cloned() else { return String::new() };
                if !is_trim_defined(store, *partition, &part).await {
                    return String::new();
                }
                journal.trim_journal(*partition, &part, *position).await.expect("trim_journal");
                journal.note_expired(*partition, part.until_ms).await.expect("note_expired");
                status(store, *partition).await
            }
            JournalOp::Cut(partition) => {
                format!("{:?} {}", journal.cut_journal(*partition, 0).await, status(store, *partition).await)
            }
            JournalOp::CutWorkspace(workspace) => {
                let lost = journal.cut_journal_of(workspace, 0).await;
                format!("{lost:?} {}", status(store, Partition::of(workspace, PARTITIONS)).await)
            }
            JournalOp::Link(identity, is_current) => {
                let new = ArchiveLink { state: LinkState::Beginning, identity: *identity };
                let read = journal.archive_link().await.expect("archive_link");
                let read = if *is_current { read } else { ArchiveLink { identity: *identity, ..read } };
                let is_linked = journal.link_archive(read, new, None).await;
                format!("{is_linked:?} {}", journal.archive_link().await.expect("archive_link").identity)
            }
            JournalOp::MarkErased(workspace, subject) => {
                format!(
                    "{:?} {:?}",
                    store.mark_erased(workspace, subject).await,
                    journal.waiting_erasures(workspace).await
                )
            }
            JournalOp::Resend { workspace, endpoint, events, knows_erasures, replay } => {
                let erased_ms = journal.waiting_erasures(workspace).await.expect("waiting_erasures").1;
                let version = store.replay(workspace, endpoint).await.expect("replay").map_or(0, |last| last.version);
                let state = if events.len() % 2 == 0 { ReplayState::Done } else { ReplayState::Running };
                let filter = ReplayFilter { missed: events.len() % 3 != 0, ..ReplayFilter::default() };
                let request = ArchivedResend {
                    // The time tells them from the events of earlier replays.
                    events: events.iter().map(|event| QueuedEvent { at_ms: 1 + version, ..event.clone() }).collect(),
                    erased_ms: erased_ms + u64::from(!knows_erasures),
                    replay: replay.map(|ahead| Replay {
                        state,
                        filter,
                        created_ms: LATER_MS,
                        ..new_replay(version + ahead)
                    }),
                };
                let mut ready = journal.resend_archived(workspace, endpoint, &request).await.expect("resend_archived");
                ready.iter_mut().for_each(|lanes| lanes.sort());
                let (replay, endpoint) =
                    (store.replay(workspace, endpoint).await, store.endpoint(workspace, endpoint).await);
                format!("archived {ready:?} {replay:?} {endpoint:?}")
            }
        }
    }
}

/// Whether both stores must remove the same records when they trim this part.
///
/// If a workspace was cut since the part was read, a trim goes by time: it removes the first records that are older
/// than the part's last one, but no more than the part had. After a step back of the clock, these can include records
/// behind the part. The stores may then stop at different ones, because a cut can leave more empty records in one.
async fn is_trim_defined(store: &dyn Store, partition: Partition, part: &JournalPart) -> bool {
    let slice = store.journal().unwrap().read_journal_slice(partition, None, None).await.expect("read_journal_from");
    let times: Vec<u64> = part.records.iter().map(|(at_ms, _)| *at_ms).collect();
    let mut earlier = slice.records.iter().take_while(|(at_ms, _)| Some(at_ms) < times.last());
    slice.start.cuts == part.end.cuts || earlier.all(|(at_ms, _)| times.contains(at_ms))
}

async fn status(store: &dyn Store, partition: Partition) -> String {
    let status = store.journal().unwrap().journal_status(&[partition]).await.remove(0).expect("journal_status");
    format!("{:?}", JournalStatus { bytes: status.bytes.min(1), ..status })
}
