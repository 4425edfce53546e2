//! Reads of several partitions that one failing partition does not stop.

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::{Result, Store, StoreError};

/// Reads all items at once. If that fails and the cause can lie in one partition, reads each partition by itself.
///
/// Returns the replies, each with its items. The items of a partition must follow each other. If no partition answers,
/// the store itself has failed, and so does this.
pub async fn read<'a, I, T, F: Future<Output = Result<T>>>(
    store: &dyn Store,
    omissions: &Omissions,
    items: &'a [I],
    partition_of: fn(&I) -> Partition,
    read: impl Fn(&'a [I]) -> F,
) -> Result<Vec<(&'a [I], T)>> {
    let error = match read(items).await {
        Ok(reply) => return Ok(vec![(items, reply)]),
        Err(error) => error,
    };
    let groups: Vec<u16> = items.iter().map(|item| store.call_group(partition_of(item))).collect();
    let is_one_call = groups.windows(2).all(|pair| pair[0] == pair[1]);
    if is_one_call && !matches!(error, StoreError::Refused(_)) {
        return Err(error);
    }
    let parts: Vec<&[I]> = items.chunk_by(|one, other| partition_of(one) == partition_of(other)).collect();
    let reads: Vec<F> = parts.iter().copied().map(read).collect();
    let results = join_all(reads).await;
    if results.iter().all(Result::is_err) {
        return Err(error);
    }
    let mut replies = Vec::new();
    for (part, result) in parts.into_iter().zip(results) {
        let reply = omissions.unless_failed(result, || StorePart::Partition(partition_of(&part[0])));
        replies.extend(reply.map(|reply| (part, reply)));
    }
    Ok(replies)
}
