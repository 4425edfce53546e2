//! The operations of the archive's feed on a store.

use rand::RngExt as _;
use rand::rngs::StdRng;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, Partition, WorkspaceId};
use recadero_core::store::Store;
use recadero_core::store::journal::spill::{Absence, Refill, Shrink, Spill, Window};
use recadero_core::store::queued_event::QueuedEvent;

use crate::store::backends::PARTITIONS;

#[derive(Clone, Debug)]
pub enum SpillOp {
    Begin,
    Refill {
        /// For each of the next numbers, the contact and the size of its event, unless that is absent.
        events: Vec<Option<(u64, usize)>>,
        absence: Absence,
        knows_cursor: bool,
        knows_erasures: bool,
    },
    /// Takes the events that are older than the first spilled one by this much at most.
    Shrink(Window, u64),
}

pub fn generate(random: &mut StdRng) -> SpillOp {
    match random.random_range(0..10) {
        0..2 => SpillOp::Begin,
        2..4 => {
            let keep = Window { events: random.random_range(1..5), bytes: random.random_range(1..900) };
            SpillOp::Shrink(keep, [1_000, 600_000, u64::MAX, u64::MAX][random.random_range(0..4)])
        }
        _ => SpillOp::Refill {
            events: (0..random.random_range(0..9))
                .map(|_| random.random_ratio(5, 6).then(|| (random.random_range(0..6), random.random_range(1..300))))
                .collect(),
            absence: [Absence::Erased, Absence::Expired, Absence::Lost][random.random_range(0..3)],
            knows_cursor: random.random_ratio(9, 10),
            knows_erasures: random.random_ratio(9, 10),
        },
    }
}

pub async fn apply(store: &dyn Store, workspace: &WorkspaceId, endpoint: &EndpointId, op: &SpillOp) -> String {
    let state = store.spill_state(workspace, endpoint).await.expect("spill_state");
    let Spill { cursor, since_ms, .. } =
        state.map_or(Spill { cursor: 0, events: 0, until: 0, since_ms: 0 }, |state| state.spill);
    let result = match op {
        SpillOp::Begin => format!("{:?}", store.begin_spill(workspace, endpoint).await),
        SpillOp::Shrink(keep, older_ms) => {
            let shrink = Shrink { keep: *keep, archived: since_ms.saturating_sub(*older_ms)..since_ms + 1 };
            format!("shrunk {}", store.shrink(workspace, endpoint, &shrink).await.expect("shrink"))
        }
        SpillOp::Refill { events, absence, knows_cursor, knows_erasures } => {
            let erased_ms = store.journal().unwrap().waiting_erasures(workspace).await.expect("waiting_erasures").1;
            let after = cursor + u64::from(!knows_cursor);
            let present = (after + 1..).zip(events).filter_map(|(number, event)| Some((number, (*event)?)));
            let refill = Refill {
                after,
                until: after + events.len() as u64,
                events: present.map(|(number, shape)| (number, event(number, shape, since_ms))).collect(),
                absence: *absence,
                since_ms,
                erased_ms: erased_ms + u64::from(!knows_erasures),
            };
            let mut refilled = store.refill(workspace, endpoint, &refill).await.expect("refill");
            refilled.iter_mut().for_each(|refilled| refilled.ready.sort());
            format!("refilled {refilled:?}")
        }
    };
    let mut spilled = store.spilled(&[Partition::of(workspace, PARTITIONS)]).await.expect("spilled");
    spilled.sort();
    let discarded = store.discarded_spills(workspace, endpoint).await.expect("discarded_spills");
    format!("{state:?} {result} {spilled:?} {discarded:?} {:?}", store.endpoint(workspace, endpoint).await)
}

fn event(number: u64, (contact, bytes): (u64, usize), at_ms: u64) -> QueuedEvent {
    QueuedEvent {
        id: EventId::trusted(format!("spilled{number}")),
        event_type: EventType::trusted("message.sent"),
        contact: Some(ContactHash(contact)),
        traceparent: None,
        at_ms,
        waited_ms: number % 2 * 300,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: vec![b'7'; bytes].into(),
    }
}
