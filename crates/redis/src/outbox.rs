//! Notices that have to be sent.

pub(crate) mod scripts;

use async_trait::async_trait;
use bytes::Bytes;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::reporting::notice::{Channel, Notice, NoticeKind};
use recadero_core::store::notice_addresses::{AddressChange, AddressChangeResult, NoticeAddress};
use recadero_core::store::notice_urls::{NoticeUrl, NoticeUrls};
use recadero_core::store::outbox::{LeasedNotice, NOTICE_LEASE, NoticeResult};
use recadero_core::store::{OutboxStore, Result};
use redis::Value;
use serde::Serialize;

use self::scripts::{LeaseNotices, NoticeReply, PutNoticeAddresses, PutNoticeUrl, Settle};
use crate::connection::reply::{array, bytes, corrupt};
use crate::encoding::json::to_json;
use crate::encryption::Owner;
use crate::lease::scripts::FindDue;
use crate::schema::constants::{BEHIND_WARNING_KIND, RECIPIENTS_PREFIX};
use crate::schema::texts::{EndpointNoticeText, NoticeText};
use crate::scripts::arguments::Digits;
use crate::{RedisStore, audit};

#[async_trait]
impl OutboxStore for RedisStore {
    async fn lease_notices(&self, partition: Partition, limit: usize) -> Result<Vec<LeasedNotice>> {
        let (outbox, notices) = (self.partition_key(partition, "outbox"), self.partition_key(partition, "notices"));
        let call = self.call(&LeaseNotices { outbox, notices, limit, lease_ms: millis(NOTICE_LEASE) });
        let notices = self.timed(StoreOperation::LeaseNotices, self.connections.run(&call)).await?;
        // An unknown notice is due again when its lease has ended, for a process that knows it.
        Ok(self.known_rows("notices", notices.into_iter().map(read_leased)))
    }

    async fn with_due_notices(&self, partitions: &[Partition]) -> Result<Vec<Partition>> {
        let sets = partitions.iter().map(|partition| self.partition_key(*partition, "outbox")).collect();
        let call = self.call(&FindDue { sets, limits: vec![Digits(1); partitions.len()] });
        let reply = self.timed(StoreOperation::LeaseNotices, self.connections.run(&call)).await?;
        Ok(reply.sets.iter().map(|set| partitions[set.position - 1]).collect())
    }

    async fn settle(&self, partition: Partition, id: &str, channel: Channel, result: NoticeResult) -> Result<()> {
        let (pause_ms, was_tried) = match result {
            NoticeResult::Done => (None, true),
            NoticeResult::Retry(pause) => (Some(millis(pause)), true),
            NoticeResult::Postponed(pause) => (Some(millis(pause)), false),
        };
        let (outbox, notices) = (self.partition_key(partition, "outbox"), self.partition_key(partition, "notices"));
        let call = self.call(&Settle {
            outbox,
            notices,
            id: id.to_owned(),
            channel: channel.as_str().to_owned(),
            pause_ms,
            was_tried,
        });
        self.timed(StoreOperation::Settle, self.connections.run(&call)).await
    }

    async fn put_notice_url(&self, workspace: &WorkspaceId, channel: Channel, url: Option<&NoticeUrl>) -> Result<bool> {
        let encode = |url| self.encode_recipients(workspace, channel, url);
        let call = self
            .workspace_call(workspace, &PutNoticeUrl { channel: channel.as_str().to_owned(), url: url.map(encode) });
        self.run_change(StoreOperation::PutNoticeUrl, self.partition(workspace), &call).await
    }

    async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<NoticeUrls> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.workspace(self.partition(workspace), workspace));
        command.arg(Channel::WITH_URL.map(recipients_field).as_slice());
        let records = array(self.timed(StoreOperation::NoticeUrls, self.connections.send(&command)).await?)?;
        let mut urls = NoticeUrls::new();
        for (channel, record) in Channel::WITH_URL.into_iter().zip(records) {
            if record != Value::Nil {
                let json = self.encryption.decrypt(Owner::Recipients(workspace, channel), bytes(record)?)?;
                urls.insert(channel, serde_json::from_slice(&json).map_err(|_| corrupt("a URL for notices"))?);
            }
        }
        Ok(urls)
    }

    async fn change_notice_addresses(
        &self,
        workspace: &WorkspaceId,
        change: AddressChange<'_>,
    ) -> Result<AddressChangeResult> {
        // The script cannot decrypt the addresses, so it compares the stored bytes.
        let stored = self.stored_addresses(workspace).await?;
        if self.decode_addresses(workspace, stored.clone())? != change.before {
            return Ok(AddressChangeResult::Outdated);
        }
        let put = PutNoticeAddresses {
            read_addresses: if stored == Value::Nil { Bytes::new() } else { bytes(stored)?.into() },
            addresses: (!change.after.is_empty())
                .then(|| self.encode_recipients(workspace, Channel::Mail, &change.after)),
            notice_id: change.to_confirm.map(NoticeAddress::notice_id),
        };
        let call = self.workspace_call(workspace, &put);
        let reply = self.run_change(StoreOperation::PutNoticeAddresses, self.partition(workspace), &call).await?;
        Ok(if reply.is_outdated {
            AddressChangeResult::Outdated
        } else if reply.is_missing {
            AddressChangeResult::NoWorkspace
        } else {
            AddressChangeResult::Stored
        })
    }

    async fn notice_addresses(&self, workspace: &WorkspaceId) -> Result<Vec<NoticeAddress>> {
        self.decode_addresses(workspace, self.stored_addresses(workspace).await?)
    }
}

impl RedisStore {
    /// Reads the addresses in the field of the channel `mail`.
    pub(crate) fn decode_addresses(&self, workspace: &WorkspaceId, stored: Value) -> Result<Vec<NoticeAddress>> {
        if stored == Value::Nil {
            return Ok(Vec::new());
        }
        let json = self.encryption.decrypt(Owner::Recipients(workspace, Channel::Mail), bytes(stored)?)?;
        serde_json::from_slice(&json).map_err(|_| corrupt("the addresses for notices"))
    }

    async fn stored_addresses(&self, workspace: &WorkspaceId) -> Result<Value> {
        let mut command = redis::cmd("HGET");
        command.arg(self.keys.workspace(self.partition(workspace), workspace)).arg(recipients_field(Channel::Mail));
        self.timed(StoreOperation::NoticeAddresses, self.connections.send(&command)).await
    }

    fn encode_recipients(&self, workspace: &WorkspaceId, channel: Channel, recipients: &impl Serialize) -> Bytes {
        let json = to_json(recipients);
        self.encryption.encrypt(Owner::Recipients(workspace, channel), &json).unwrap_or(json).into()
    }
}

/// The field of a workspace's hash with its URL or its addresses for a channel.
pub(crate) fn recipients_field(channel: Channel) -> String {
    format!("{RECIPIENTS_PREFIX}{channel}")
}

/// `None` if its channel, kind or action is unknown.
fn read_leased(NoticeReply { id, channel, tries, text }: NoticeReply) -> Option<LeasedNotice> {
    Some(LeasedNotice { notice: parse_notice(id, &text)?, channel: Channel::parse(&channel)?, tries })
}

fn parse_notice(id: String, text: &str) -> Option<Notice> {
    let NoticeText { kind, at_ms, workspace, details, .. } = NoticeText::parse(text)?;
    let kind = if kind == BEHIND_WARNING_KIND { NoticeKind::Warning } else { NoticeKind::parse(kind)? };
    let workspace = WorkspaceId::trusted(workspace);
    if kind == NoticeKind::Audit {
        return Some(Notice::of_audit(audit::parse_entry(details)?, workspace, at_ms));
    }
    let details = EndpointNoticeText::parse(details)?;
    let cause = if kind == NoticeKind::Warning { Some(warning_cause(&id, details.cause)) } else { None };
    Some(Notice {
        id,
        cause,
        kind,
        at_ms,
        workspace,
        endpoint: EndpointId::trusted(details.endpoint),
        event: Some(details.event).filter(|event| !event.is_empty()).map(EventId::trusted),
        reason: details.reason.to_owned(),
        count: details.count.parse().ok(),
        audit: None,
    })
}

/// An older record has the cause only at the beginning of its id, where that of the quota is `warning`.
fn warning_cause(id: &str, stored: Option<&str>) -> WarningCause {
    let name = stored.or(id.split('-').next());
    name.and_then(WarningCause::parse).unwrap_or(WarningCause::Quota)
}
