//! Erases the data of a contact.

use async_trait::async_trait;
use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::Result;
use recadero_core::store::erasure::{ErasedData, ErasurePosition, ErasureStep, ErasureStore};
use redis::Value;

use crate::event::contact_text;
use crate::generations::{Generations, retry_on_change};
use crate::reply::{array_of, corrupt, number, string};
use crate::{RedisStore, scripts};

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
                frame.add_endpoint(workspace, endpoint);
                for lane in lanes_of(&generations, contact) {
                    frame.add_endpoint_lane(workspace, endpoint, lane);
                }
                let mut call = store.call(&scripts::ERASE_CONTACT, &frame.sorted());
                call.arg(generations.version).arg(contact_text(Some(contact)));
                call.arg(contact_text(Some(contact.keyed(contact_key))));
                call.arg(from.part.max(1).to_string()).arg(from.after.to_string());
                read_step(store.connections.run(&call).await?)
            })
            .await
        };
        self.change(StoreOperation::EraseContact, self.partition(workspace), erase).await
    }
}

/// The lane that a contact has in each lane generation, also in those that have ended.
fn lanes_of(generations: &Generations, ContactHash(hash): ContactHash) -> impl Iterator<Item = (u32, u16)> {
    generations.current.iter().chain(&generations.ended).map(move |generation| {
        let index = hash % u64::from(generation.lanes.max(1));
        (generation.number, u16::try_from(index).expect("a remainder of a u16 fits into a u16"))
    })
}

/// Reads the result of a step. It is `None` if the lane generations have changed.
fn read_step(reply: Value) -> Result<Option<ErasureStep>> {
    let [result, part, after, waiting_events, payloads, dropped_events, attempts] = array_of(reply)?;
    let erased = ErasedData {
        waiting_events: number(waiting_events)?,
        payloads: number(payloads)?,
        dropped_events: number(dropped_events)?,
        attempts: number(attempts)?,
    };
    let part = u8::try_from(number(part)?).map_err(|_| corrupt("the result of an erasure"))?;
    let next = ErasurePosition { part, after: number(after)? };
    Ok(match string(result)?.as_str() {
        "changed" => None,
        "more" => Some(ErasureStep { erased, next: Some(next) }),
        _ => Some(ErasureStep { erased, next: None }),
    })
}
