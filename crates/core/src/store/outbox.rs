//! The outbox: notices that have to be sent.
//!
//! A notice is recorded in the same atomic step as its cause, once for each channel. It leaves the outbox only after
//! its result was recorded, so it is sent at least once, always with the same id.
//!
//! | notice | id | due |
//! |---|---|---|
//! | endpoint disabled | `disabled-<endpoint>-<new enable epoch>` | now |
//! | endpoint enabled | `enabled-<endpoint>-<new enable epoch>` | now |
//! | warning | `warning-<workspace or endpoint>-<at_ms>` | now |
//! | client certificate expires soon | `certificate-<endpoint>-<fingerprint>` | now |
//! | event dropped after its retries | `dropped-<endpoint>-<seq>` | now |
//! | events dropped for another reason | `dropped-<endpoint>-<reason>-<minute>` | when the minute is over |
//! | new entry of the audit log | `audit-<id of the entry>` | now |
//! | link that confirms an address, only by e-mail | `confirmation-<address id>-<requested_ms>` | now |
//!
//! - The reason of *endpoint enabled* is always `manual`.
//! - A warning about the quota has the id of the workspace or of the endpoint, depending on the scope of the quota. It is
//!   about the endpoint that failed.
//! - The notice of an event that was dropped after its retries contains the id of the event.
//! - For other reasons there is one notice per endpoint, reason and minute, with a count. Its `at_ms` is the time of
//!   the first drop. The minute is the store's Unix time in whole minutes. After a step back of that clock, the id counts on
//!   from the previous one instead, because a consumer would take a repeated id for a duplicate.
//! - Events that are dropped because their endpoint is deleted cause no notice, because the person who deletes it
//!   knows.
//!
//! # Order
//!
//! All notices except those about drops, the audit log and addresses describe the state of an endpoint. For each endpoint they are
//! sent to RabbitMQ one after another, each after the previous one was sent. A program that follows the state must not end
//! up with an outdated one, however often sending fails and however many notifiers there are.
//!
//! Notices to the owner do not wait for each other: one that cannot be delivered for a day would hold up the others.
//!
//! # When notices are not sent
//!
//! The length of the outbox is limited in two steps. From [`OUTBOX_ENTRIES_MAX`] entries on, all drops are counted by
//! the minute. From [`OUTBOX_ENTRIES_SUPPRESS`] on, new notices about drops, warnings and the audit log are
//! suppressed and only counted. Disabling and enabling an endpoint always cause a notice, and so do certificates that
//! expire and addresses that have to be confirmed.

use std::time::Duration;

use async_trait::async_trait;

use super::Result;
use super::notice_addresses::{AddressChange, AddressChangeResult, NoticeAddress};
use super::notice_urls::{NoticeUrl, NoticeUrls};
use crate::ids::{Partition, WorkspaceId};
use crate::reporting::notice::{Channel, Notice};

/// How long a notifier has a notice to itself.
pub const NOTICE_LEASE: Duration = Duration::from_secs(60);

/// The longest pause before a notice is due again.
pub const NOTICE_PAUSE_MAX: Duration = Duration::from_secs(15 * 60);

/// The period in which the dropped events of an endpoint and reason share one notice.
pub const DROP_NOTICE_PERIOD_MS: u64 = 60_000;

/// From this number of entries in a partition, events dropped after their retries share one notice per endpoint and
/// minute.
pub const OUTBOX_ENTRIES_MAX: usize = 10_000;

/// From this number of entries in a partition, drops and warnings that need a new entry are only counted, in
/// [`PartitionStats`](super::maintenance::PartitionStats).
pub const OUTBOX_ENTRIES_SUPPRESS: usize = 2 * OUTBOX_ENTRIES_MAX;

/// Notices that have to be sent.
#[async_trait]
pub trait OutboxStore: Send + Sync {
    /// Leases at most `limit` notices that are due, for [`NOTICE_LEASE`]. Those that have been due longest come first.
    /// Of those due at the same time, the one that was recorded first comes first.
    ///
    /// For RabbitMQ, a notice about the state of an endpoint is not due before the previous one was sent.
    async fn lease_notices(&self, partition: Partition, limit: usize) -> Result<Vec<LeasedNotice>>;

    /// Those of these partitions, which are of one call group, in which a notice may be due.
    async fn with_due_notices(&self, partitions: &[Partition]) -> Result<Vec<Partition>>;

    /// Records the result for a notice. It has no effect if the notice is no longer in the outbox.
    async fn settle(&self, partition: Partition, id: &str, channel: Channel, result: NoticeResult) -> Result<()>;

    /// Sets or removes the URL of a workspace for one channel. Later notices to the owner go there as well. Returns `false`
    /// if the workspace does not exist. The URLs are deleted with the workspace.
    async fn put_notice_url(&self, workspace: &WorkspaceId, channel: Channel, url: Option<&NoticeUrl>) -> Result<bool>;

    /// Returns the URLs of a workspace.
    async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<NoticeUrls>;

    /// Replaces the addresses that a workspace has added, unless they have changed since the caller read them. In the same
    /// step it records the [notice](NoticeAddress::notice) for the address to confirm, unless the outbox has it already. The
    /// addresses are deleted with the workspace.
    async fn change_notice_addresses(
        &self,
        workspace: &WorkspaceId,
        change: AddressChange<'_>,
    ) -> Result<AddressChangeResult>;

    /// Returns the addresses that a workspace has added.
    async fn notice_addresses(&self, workspace: &WorkspaceId) -> Result<Vec<NoticeAddress>>;
}

/// A leased notice for one channel.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LeasedNotice {
    pub notice: Notice,
    pub channel: Channel,
    /// The number of earlier leases, without those that ended with [`NoticeResult::Postponed`].
    pub tries: u32,
}

/// The result for a leased notice.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoticeResult {
    /// The notice was sent or given up. It leaves the outbox.
    Done,
    /// Sending failed. The notice is due again after this pause.
    Retry(Duration),
    /// The notice was not tried. It is due again after this pause, and the lease does not count as a try.
    Postponed(Duration),
}
