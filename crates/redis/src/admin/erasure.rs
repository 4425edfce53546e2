//! Erases the data of a contact.

use async_trait::async_trait;
use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::erasure::{ErasedData, ErasurePosition, ErasureStep, ErasureStore};
use recadero_core::store::journal::{Erased, Marked};

use super::scripts::{EraseContact, ErasureReply};
use crate::RedisStore;
use crate::connection::reply::corrupt;
use crate::encoding::json::to_json;
use crate::journal::scripts::{MarkCode, MarkErased};
use crate::lanes::event::contact_text;
use crate::lanes::generations::{OnLanes, retry_on_change};
use crate::scans::Scan;

#[async_trait]
impl ErasureStore for RedisStore {
    async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
        contact_key: u64,
        from: ErasurePosition,
    ) -> Result<ErasureStep> {
        let erase = |store: Self| async move {
            retry_on_change(|| async {
                let generations = store.generations(workspace, endpoint).await?;
                if !generations.exists() {
                    return Ok(Some(ErasureStep::default()));
                }
                let mut frame = store.frame();
                frame.add_named_lanes(workspace, endpoint, &generations.version, generations.lanes_of(contact));
                let erase = EraseContact {
                    contact: contact_text(Some(contact)),
                    logged_contact: contact_text(Some(contact.keyed(contact_key))),
                    part: from.part.max(1).into(),
                    after: from.after,
                };
                match store.connections.run(&store.frame_call(&frame.sorted(), &erase)).await? {
                    OnLanes::Done(reply) => read_step(&reply).map(Some),
                    OnLanes::Missing => Ok(Some(ErasureStep::default())),
                    OnLanes::Changed => Ok(None),
                }
            })
            .await
        };
        self.change_step(workspace, Scan::Erasure, StoreOperation::EraseContact, erase).await
    }

    async fn mark_erased(&self, workspace: &WorkspaceId, subject: &Erased) -> Result<Marked> {
        if matches!(subject, Erased::Workspace | Erased::Events { .. }) {
            self.cut_unused_journal(workspace).await?;
        }
        let call = self.workspace_call(workspace, &MarkErased { subject: to_json(subject).into() });
        Ok(match self.run_change(StoreOperation::EraseContact, self.partition(workspace), &call).await? {
            MarkCode::Recorded => Marked::Recorded,
            MarkCode::Widened => {
                tracing::warn!(
                    %workspace,
                    "too many erasures waited for an archive that is off; the workspace's whole history in it is erased"
                );
                Marked::Widened
            }
            MarkCode::Unneeded => Marked::Unneeded,
            MarkCode::Refused => Marked::Refused,
        })
    }
}

fn read_step(reply: &ErasureReply) -> Result<ErasureStep> {
    let ErasureReply { has_more, part, after, waiting_events, payloads, dropped_events, attempts } = *reply;
    let part = u8::try_from(part).map_err(|_| corrupt("the result of an erasure"))?;
    let erased = ErasedData { waiting_events, payloads, dropped_events, attempts };
    Ok(ErasureStep { erased, next: has_more.then_some(ErasurePosition { part, after }) })
}
