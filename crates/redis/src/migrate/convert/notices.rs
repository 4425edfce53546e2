//! Copies the outbox of a partition. Notices get numbers in the order of their times, and the changes of an endpoint's
//! state are chained as `outbox/outbox.lua` describes.

use std::collections::BTreeMap;

use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::store::Result;

use super::PartitionCopy;
use crate::connection::reply::{array, optional_string};
use crate::migrate::format_1::{ITEMS_PER_READ, unreadable};
use crate::schema::texts::{EndpointNoticeText, NoticeText, OutboxMemberText};

/// A notice for one channel.
struct OldNotice {
    id: String,
    channel: String,
    due_ms: String,
    leases: Option<String>,
    at_ms: u64,
    kind: String,
    workspace: String,
    /// The record `endpoint_notice`.
    details: String,
}

impl PartitionCopy<'_> {
    pub(super) async fn notices(&mut self) -> Result<()> {
        let (outbox, texts) = (self.key("outbox", ""), self.key("notices", ""));
        let mut notices = self.read_notices().await?;
        // The id of a disabling or enabling ends with the enable epoch, which orders those of one millisecond.
        let epoch = |id: &str| id.rsplit('-').next().and_then(|number| number.parse::<u64>().ok());
        notices.sort_by_cached_key(|notice| (notice.at_ms, epoch(&notice.id), notice.id.clone()));
        let (mut count, mut last_changes) = (0_u64, BTreeMap::new());
        for channels in notices.chunk_by(|a, b| a.id == b.id) {
            let OldNotice { id, at_ms, kind, workspace, details, .. } = &channels[0];
            count += 1;
            let number = &format!("{count:016}");
            let text = NoticeText { number, kind, at_ms: *at_ms, workspace, details }.text();
            self.writer.command("HSET", &texts).arg(id).bytes(text);
            for OldNotice { channel, due_ms, leases, .. } in channels {
                let (member, mut due_ms) = (OutboxMemberText { number, id, channel }.text(), due_ms.as_str());
                if let Some(leases) = leases {
                    self.writer.command("HSET", &texts).bytes(format!("{id} {channel}")).arg(leases);
                }
                if channel == Channel::Amqp.as_str() && kind != NoticeKind::Dropped.as_str() {
                    let endpoint = EndpointNoticeText::parse(details).map_or("", |details| details.endpoint);
                    self.writer.command("HSET", &texts).bytes(format!("last {endpoint}")).arg(&member);
                    if let Some(previous) = last_changes.insert(endpoint, member.clone()) {
                        self.writer.command("HSET", &texts).bytes(format!("next {previous}")).arg(&member);
                        due_ms = "+inf";
                    }
                }
                self.writer.command("ZADD", &outbox).arg(due_ms).bytes(member);
            }
            self.writer.flush_if_full().await?;
        }
        if count > 0 {
            self.writer.command("HSET", &self.migration.keys.partition(self.partition)).arg("notices").number(count);
        }
        Ok(())
    }

    /// Reads the whole outbox, whose size is limited. Its members are `<id> <channel>`.
    async fn read_notices(&self) -> Result<Vec<OldNotice>> {
        let (outbox, texts) = (self.old("outbox", ""), self.old("notices", ""));
        let mut notices = Vec::new();
        for members in self.migration.all_ranked(&outbox).await?.chunks(ITEMS_PER_READ) {
            let mut command = redis::cmd("HMGET");
            command.arg(&texts);
            for (member, _) in members {
                command.arg(member.split(' ').next()).arg(member);
            }
            let mut replies = array(self.migration.read(&command).await?)?.into_iter();
            let mut next = || optional_string(replies.next().unwrap_or_default());
            for (member, due_ms) in members {
                let (text, leases) = (next()?.unwrap_or_default(), next()?);
                notices.push(parse(member, due_ms, &text, leases).ok_or_else(|| unreadable(&texts))?);
            }
        }
        Ok(notices)
    }
}

fn parse(member: &str, due_ms: &str, text: &str, leases: Option<String>) -> Option<OldNotice> {
    let (id, channel) = member.split_once(' ')?;
    let [kind, at_ms, workspace, details] = text.splitn(4, '\n').collect::<Vec<_>>()[..] else { return None };
    let [id, channel, due_ms, kind, workspace, details] =
        [id, channel, due_ms, kind, workspace, details].map(str::to_owned);
    Some(OldNotice { id, channel, due_ms, leases, at_ms: at_ms.parse().ok()?, kind, workspace, details })
}
