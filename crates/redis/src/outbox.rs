//! Notices that have to be sent.

use async_trait::async_trait;
use recadero_core::clock::millis;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::notice::{Channel, Notice, NoticeKind};
use recadero_core::store::notice_urls::{NoticeUrl, NoticeUrls};
use recadero_core::store::outbox::{LeasedNotice, NOTICE_LEASE, NoticeResult};
use recadero_core::store::{OutboxStore, Result};
use redis::Value;

use crate::connection::ScriptCall;
use crate::encryption::Owner;
use crate::json::to_json;
use crate::reply::{array, array_of, bytes, corrupt, number, small_number, string};
use crate::schema::constants::{BEHIND_WARNING_KIND, NOTICE_URL_PREFIX};
use crate::schema::texts::{EndpointNoticeText, NoticeText};
use crate::{RedisStore, audit, scripts};

#[async_trait]
impl OutboxStore for RedisStore {
    async fn lease_notices(&self, partition: Partition, limit: usize) -> Result<Vec<LeasedNotice>> {
        let arguments = vec![limit.to_string(), millis(NOTICE_LEASE).to_string()];
        let call = self.outbox_call(&scripts::LEASE_NOTICES, partition, arguments);
        let notices = self.timed(StoreOperation::LeaseNotices, self.connections.run(&call)).await?;
        // An unknown notice is due again when its lease has ended, for a process that knows it.
        let notices = array(notices)?.into_iter().map(read_leased).collect::<Result<Vec<_>>>()?;
        Ok(self.known_rows("notices", notices.into_iter()))
    }

    async fn settle(&self, partition: Partition, id: &str, channel: Channel, result: NoticeResult) -> Result<()> {
        let (pause, was_tried) = match result {
            NoticeResult::Done => ("-".to_owned(), "1"),
            NoticeResult::Retry(pause) => (millis(pause).to_string(), "1"),
            NoticeResult::Postponed(pause) => (millis(pause).to_string(), "0"),
        };
        let arguments = vec![id.to_owned(), channel.as_str().to_owned(), pause, was_tried.to_owned()];
        let call = self.outbox_call(&scripts::SETTLE, partition, arguments);
        self.timed(StoreOperation::Settle, self.connections.run(&call)).await.map(drop)
    }

    async fn put_notice_url(&self, workspace: &WorkspaceId, channel: Channel, url: Option<&NoticeUrl>) -> Result<bool> {
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        let mut call = self.call(&scripts::PUT_NOTICE_URL, &frame.sorted());
        let encode = |url| {
            let json = to_json(url);
            self.encryption.encrypt(Owner::NoticeUrl(workspace, channel), &json).unwrap_or(json)
        };
        call.arg(channel.as_str()).arg(url.map(encode).unwrap_or_default());
        Ok(number(self.run_change(StoreOperation::PutNoticeUrl, self.partition(workspace), &call).await?)? == 1)
    }

    async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<NoticeUrls> {
        let mut command = redis::cmd("HMGET");
        command.arg(self.keys.workspace(self.partition(workspace), workspace));
        command.arg(Channel::WITH_URL.map(|channel| format!("{NOTICE_URL_PREFIX}{channel}")).as_slice());
        let records = array(self.timed(StoreOperation::NoticeUrls, self.connections.send(&command)).await?)?;
        let mut urls = NoticeUrls::new();
        for (channel, record) in Channel::WITH_URL.into_iter().zip(records) {
            if record != Value::Nil {
                let json = self.encryption.decrypt(Owner::NoticeUrl(workspace, channel), bytes(record)?)?;
                urls.insert(channel, serde_json::from_slice(&json).map_err(|_| corrupt("a URL for notices"))?);
            }
        }
        Ok(urls)
    }
}

impl RedisStore {
    fn outbox_call(
        &self,
        script: &'static scripts::Script,
        partition: Partition,
        arguments: Vec<String>,
    ) -> ScriptCall {
        let keys = ["outbox", "notices"].map(|name| self.keys.of_partition(partition, name)).to_vec();
        let arguments = std::iter::once(self.now()).chain(arguments.into_iter().map(Into::into)).collect();
        ScriptCall { script, keys, arguments }
    }
}

/// `None` if its channel, kind or action is unknown.
fn read_leased(reply: Value) -> Result<Option<LeasedNotice>> {
    let [id, channel, tries, text] = array_of(reply)?;
    let (channel, tries) = (Channel::parse(&string(channel)?), small_number(tries)?);
    let notice = parse_notice(string(id)?, &string(text)?);
    Ok(notice.zip(channel).map(|(notice, channel)| LeasedNotice { notice, channel, tries }))
}

fn parse_notice(id: String, text: &str) -> Option<Notice> {
    let NoticeText { kind, at_ms, workspace, details, .. } = NoticeText::parse(text)?;
    let kind = if kind == BEHIND_WARNING_KIND { NoticeKind::Warning } else { NoticeKind::parse(kind)? };
    let workspace = WorkspaceId::trusted(workspace);
    if kind == NoticeKind::Audit {
        return Some(Notice::of_audit(audit::parse_entry(details)?, workspace, at_ms));
    }
    let details = EndpointNoticeText::parse(details)?;
    Some(Notice {
        id,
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
