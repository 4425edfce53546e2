//! The outbox of a partition, and how notices are recorded in it.

use std::collections::{BTreeMap, VecDeque};

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::reporting::notice::{Channel, DropReason, Notice, NoticeKind};
use recadero_core::store::notice_addresses::NoticeAddress;
use recadero_core::store::notice_urls::NoticeUrls;
use recadero_core::store::outbox::{DROP_NOTICE_PERIOD_MS, OUTBOX_ENTRIES_MAX, OUTBOX_ENTRIES_SUPPRESS};

/// The notices of a partition that have to be sent.
#[derive(Default)]
pub struct Outbox {
    /// One entry for each channel of a notice, by the notice's id.
    pub entries: BTreeMap<(String, Channel), OutboxEntry>,
    /// The ids of the notices about each endpoint's state that have to be sent to RabbitMQ. Only the first can be sent.
    pub state_notices: BTreeMap<EndpointId, VecDeque<String>>,
    /// The URLs of the partition's workspaces that get notices.
    pub urls: BTreeMap<WorkspaceId, NoticeUrls>,
    /// The addresses that the partition's workspaces have added.
    pub addresses: BTreeMap<WorkspaceId, Vec<NoticeAddress>>,
    /// The number of the last notice that was recorded.
    last_number: u64,
    /// The number of notices about drops and warnings that were suppressed.
    pub suppressed: u64,
}

/// A notice for one channel.
pub struct OutboxEntry {
    pub notice: Notice,
    /// The position in the order in which notices were recorded.
    pub number: u64,
    pub due_ms: u64,
    pub tries: u32,
}

impl Outbox {
    /// Records a notice for all of its channels. If it is recorded already, it is sent again, but keeps its position.
    pub fn record(&mut self, notice: &Notice, due_ms: u64) {
        let has_url = |channel| self.urls.get(&notice.workspace).is_some_and(|urls| urls.contains_key(&channel));
        let is_wanted = |channel| match channel {
            Channel::Amqp => NoticeKind::OUTCOMES.contains(&notice.kind),
            Channel::Mail => notice.is_for_owner() || notice.kind == NoticeKind::Confirmation,
            Channel::Slack | Channel::Teams | Channel::Webhook => notice.is_for_owner() && has_url(channel),
        };
        let (channels, unwanted): (Vec<_>, Vec<_>) = Channel::ALL.into_iter().partition(|channel| is_wanted(*channel));
        let key = |channel: &Channel| (notice.id.clone(), *channel);
        let recorded = Channel::ALL.iter().find_map(|channel| self.entries.get(&key(channel)));
        let number = recorded.map_or(self.last_number + 1, |entry| entry.number);
        self.last_number = self.last_number.max(number);
        for channel in &unwanted {
            self.entries.remove(&key(channel));
        }
        for channel in &channels {
            let entry = OutboxEntry { notice: notice.clone(), number, due_ms, tries: 0 };
            let is_new = self.entries.insert(key(channel), entry).is_none();
            if is_new && is_ordered(notice, *channel) {
                self.state_notices.entry(notice.endpoint.clone()).or_default().push_back(notice.id.clone());
            }
        }
    }

    /// Records a notice that is due now, unless the outbox is too full for notices of its kind.
    pub fn record_unless_full(&mut self, notice: &Notice) {
        self.record_delayed(notice, 0);
    }

    /// The same for a notice that is due later.
    pub fn record_delayed(&mut self, notice: &Notice, delay_ms: u64) {
        if self.is_full() {
            self.suppressed += 1;
        } else {
            self.record(notice, notice.at_ms + delay_ms);
        }
    }

    /// Records that an event was dropped. The notice is about this event. It is only recorded as such if the reason is
    /// [`DropReason::Retries`] and the outbox is short. Otherwise the event is counted in the notice of the minute.
    ///
    /// `last` is the number at the end of the id of the previous such notice for this endpoint and reason.
    pub fn record_drop(&mut self, reason: DropReason, notice: Notice, last: &mut u64) {
        if reason == DropReason::Retries && self.entries.len() < OUTBOX_ENTRIES_MAX {
            self.record(&notice, notice.at_ms);
            return;
        }
        let minute = notice.at_ms / DROP_NOTICE_PERIOD_MS;
        let id_with = |number: u64| format!("dropped-{}-{}-{number}", notice.endpoint, reason.as_str());
        if let Some(entry) = self.entries.get_mut(&(id_with(minute.max(*last)), Channel::Amqp))
            && entry.notice.at_ms / DROP_NOTICE_PERIOD_MS == minute
        {
            entry.notice.count = entry.notice.count.map(|count| count + 1);
        } else if self.is_full() {
            self.suppressed += 1;
        } else {
            *last = minute.max(*last + 1);
            let id = id_with(*last);
            self.record(&Notice { id, event: None, count: Some(1), ..notice }, (minute + 1) * DROP_NOTICE_PERIOD_MS);
        }
    }

    /// Whether a workspace has URLs or addresses.
    pub fn has_recipients(&self, workspace: &WorkspaceId) -> bool {
        self.urls.get(workspace).is_some_and(|urls| !urls.is_empty())
            || self.addresses.get(workspace).is_some_and(|addresses| !addresses.is_empty())
    }

    /// Deletes the URLs and addresses of a workspace.
    pub fn delete_recipients(&mut self, workspace: &WorkspaceId) {
        self.urls.remove(workspace);
        self.addresses.remove(workspace);
    }

    fn is_full(&self) -> bool {
        self.entries.len() >= OUTBOX_ENTRIES_SUPPRESS
    }

    /// Removes a notice that was sent. The next one about the state of its endpoint is then due.
    pub fn remove(&mut self, key: &(String, Channel), now_ms: u64) {
        let Some(entry) = self.entries.remove(key).filter(|entry| is_ordered(&entry.notice, key.1)) else { return };
        let Some(queue) = self.state_notices.get_mut(&entry.notice.endpoint) else { return };
        queue.pop_front();
        if let Some(next) = queue.front() {
            let next = self.entries.get_mut(&(next.clone(), key.1)).expect("a notice in the queue has an entry");
            next.due_ms = now_ms;
        } else {
            self.state_notices.remove(&entry.notice.endpoint);
        }
    }

    /// Whether no earlier notice has to be sent before this one.
    pub fn is_next(&self, notice: &Notice, channel: Channel) -> bool {
        let first = self.state_notices.get(&notice.endpoint).and_then(VecDeque::front);
        !is_ordered(notice, channel) || first == Some(&notice.id)
    }
}

/// Whether notices of this kind are sent in order for each endpoint.
fn is_ordered(notice: &Notice, channel: Channel) -> bool {
    channel == Channel::Amqp && !matches!(notice.kind, NoticeKind::Dropped | NoticeKind::Audit)
}
