//! Compares an export of the archive with the logs and the dropped lists of the endpoints, and with what followers got.

use std::collections::{BTreeMap, BTreeSet};

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let Some(at) = trace.iter().position(|entry| entry.event == TraceEvent::ArchiveExported) else { return Vec::new() };
    // How often the store and the archive have each record.
    let mut counts: BTreeMap<String, (u64, u64)> = BTreeMap::new();
    let (mut routed, mut existing, mut given_up) = (BTreeSet::new(), BTreeSet::new(), 0);
    for entry in trace {
        match &entry.event {
            TraceEvent::LogRow { endpoint, event, attempt, outcome } => {
                routed.insert(event);
                counts.entry(format!("row {endpoint} {event} {attempt} {outcome}")).or_default().0 += 1;
            }
            TraceEvent::InDroppedList { endpoint, event, .. } => {
                routed.insert(event);
                counts.entry(format!("drop {endpoint} {event}")).or_default().0 = 1;
            }
            TraceEvent::EndpointState { endpoint, .. } => drop(existing.insert(endpoint)),
            TraceEvent::RowArchived { endpoint, event, attempt, outcome } if existing.contains(endpoint) => {
                counts.entry(format!("row {endpoint} {event} {attempt} {outcome}")).or_default().1 += 1;
            }
            // An event can be dropped again after it was resent.
            TraceEvent::DropArchived { endpoint, event } => {
                counts.entry(format!("drop {endpoint} {event}")).and_modify(|(_, archived)| *archived = 1);
            }
            TraceEvent::EventArchived { event } => counts.entry(format!("event {event}")).or_insert((1, 0)).1 += 1,
            TraceEvent::ArchiveGap { records } => given_up += records,
            _ => {}
        }
    }
    for event in routed {
        counts.entry(format!("event {event}")).or_insert((1, 0));
    }
    let missing: u64 = counts.values().map(|(stored, archived)| stored.saturating_sub(*archived)).sum();
    let is_wrong = |(stored, archived): &(u64, u64)| archived > stored || (archived < stored && missing > given_up);
    let violation = |(record, (stored, archived)): (String, (u64, u64))| Violation {
        invariant: Invariant::Archive,
        at,
        text: format!("the archive has `{record}` {archived} times, not {stored}; its gaps count {given_up} records"),
    };
    counts
        .into_iter()
        .filter(|(_, counts)| is_wrong(counts))
        .map(violation)
        .chain(check_followers(trace, at))
        .chain(check_deletions(trace, at))
        .chain(trace.iter().filter_map(|entry| check_coverage(entry, at)))
        .collect()
}

fn check_coverage(entry: &Entry, at: usize) -> Option<Violation> {
    let text = match &entry.event {
        TraceEvent::ExportFailed { error } => format!("the export fails: {error}"),
        TraceEvent::LossUnnoticed { file } => format!("an export without {file} lacks records, and does not say so"),
        _ => return None,
    };
    Some(Violation { invariant: Invariant::Archive, at, text })
}

fn check_followers(trace: &[Entry], at: usize) -> Vec<Violation> {
    let mut followed: BTreeMap<&str, u64> = BTreeMap::new();
    let mut has_gap = false;
    for entry in trace {
        match &entry.event {
            TraceEvent::EventArchived { event } => drop(followed.entry(event).or_default()),
            TraceEvent::EventFollowed { event } => *followed.entry(event).or_default() += 1,
            TraceEvent::FollowerToldOfGap => has_gap = true,
            _ => {}
        }
    }
    followed.retain(|_, count| *count > 1 || *count == 0 && !has_gap);
    let violation = |(event, count)| Violation {
        invariant: Invariant::Archive,
        at,
        text: format!("a follower got event {event} {count} times"),
    };
    followed.into_iter().map(violation).collect()
}

fn check_deletions(trace: &[Entry], at: usize) -> Vec<Violation> {
    let mut deleted = BTreeSet::new();
    let mut discarded = BTreeSet::new();
    let mut violations = Vec::new();
    for entry in trace {
        match &entry.event {
            TraceEvent::WorkspaceDeleted { workspace } => drop(deleted.insert(workspace)),
            TraceEvent::WorkspaceSet { workspace } | TraceEvent::EndpointCreated { workspace, .. } => {
                deleted.remove(workspace);
            }
            TraceEvent::EventUnmatched { workspace, event } if deleted.contains(workspace) => {
                discarded.insert(event);
            }
            TraceEvent::EventStored { event } => drop(discarded.remove(event)),
            TraceEvent::EventArchived { event } | TraceEvent::EventFollowed { event } if discarded.contains(event) => {
                let text = format!("the log has event {event}, which arrived while its workspace was deleted");
                violations.push(Violation { invariant: Invariant::Archive, at, text });
            }
            _ => {}
        }
    }
    violations
}
