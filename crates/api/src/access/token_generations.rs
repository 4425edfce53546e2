//! Tells which workspace tokens have been revoked.
//!
//! The store has a token generation for each workspace, and revoking the workspace's tokens increases it. A token
//! contains the generation that it was created in.
//!
//! A process asks the store for the generation of a workspace at most once per [`REFRESH_INTERVAL`], and uses the last
//! answer in between. So a revocation takes effect within a second on every replica, and immediately on the one that
//! revokes. While the store is unavailable or has lost its data, the last answer stays valid, so that events can still be
//! published.
//!
//! A failover can lose a revocation. A process that has seen it still refuses the revoked tokens, and creates new ones in
//! the generation that it knows. The next revocation makes all processes agree again, because a generation is a time.
//!
//! Rejected: repeating the revocation automatically. That would also end the tokens that were created after it.

use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::StoreError;

use crate::access::grant::Grant;
use crate::{Problem, Service};

/// How long an answer of the store is used. This is half of the second that the contract promises. The other half is
/// left for the store to answer.
const REFRESH_INTERVAL: Duration = Duration::from_millis(500);

/// The maximum number of workspaces whose generation is remembered.
const WORKSPACES_MAX: NonZeroUsize = NonZeroUsize::new(16_384).expect("it is not 0");

/// The token generations that this process knows.
pub struct TokenGenerations(Mutex<LruCache<WorkspaceId, Known>>);

impl Default for TokenGenerations {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(WORKSPACES_MAX)))
    }
}

struct Known {
    generation: u64,
    /// When the store was asked, on the monotonic clock.
    at: Duration,
}

impl TokenGenerations {
    /// The known generation of a workspace, and whether the caller has to ask the store for the current one. Only one
    /// of several callers has to, so that a store that hangs does not delay the others.
    fn get(&self, workspace: &WorkspaceId, now: Duration) -> (Option<u64>, bool) {
        match self.0.lock().get_mut(workspace) {
            None => (None, true),
            Some(known) if now < known.at + REFRESH_INTERVAL => (Some(known.generation), false),
            Some(known) => {
                known.at = now;
                (Some(known.generation), true)
            }
        }
    }

    /// Stores an answer. Answers may arrive out of order, but a generation never decreases.
    fn update(&self, workspace: &WorkspaceId, generation: u64, at: Duration) {
        let mut known = self.0.lock();
        match known.get_mut(workspace) {
            Some(known) => *known = Known { generation: known.generation.max(generation), at: known.at.max(at) },
            None => _ = known.put(workspace.clone(), Known { generation, at }),
        }
    }

    /// Whether this process knows that a grant was revoked.
    pub fn is_revoked(&self, grant: &Grant) -> bool {
        grant.generation < self.highest(&grant.workspace)
    }

    /// The highest generation of a workspace that this process has seen, or 0.
    fn highest(&self, workspace: &WorkspaceId) -> u64 {
        self.0.lock().get(workspace).map_or(0, |known| known.generation)
    }
}

impl Service {
    /// The generation of a token that is created now.
    pub(crate) async fn generation_for_new_token(&self, workspace: &WorkspaceId) -> Result<u64, Problem> {
        let stored = self.store.token_generation(workspace).await?;
        Ok(stored.max(self.tokens.generations.highest(workspace)))
    }

    /// Whether the workspace of a grant has revoked its tokens since the grant was made.
    pub async fn is_revoked(&self, grant: &Grant) -> Result<bool, Problem> {
        let generations = &self.tokens.generations;
        let now = self.clock.monotonic();
        let (known, needs_refresh) = generations.get(&grant.workspace, now);
        if needs_refresh {
            match self.store.token_generation(&grant.workspace).await {
                Ok(generation) => self.learn_generation(&grant.workspace, generation, now),
                Err(error) if known.is_none() => return Err(error.into()),
                Err(error) => tracing::debug!(%error, "cannot refresh token generation, using the last known one"),
            }
        }
        if known.is_none() {
            // The wrong data lacks revocations, so its answer counts as none.
            self.require_data()?;
        }
        Ok(generations.is_revoked(grant))
    }

    /// Fetches the token generation of a workspace whose tokens were just revoked. If that fails, the next request does
    /// it.
    pub async fn refresh_token_generation(&self, workspace: &WorkspaceId) {
        let now = self.clock.monotonic();
        if let Ok(generation) = self.store.token_generation(workspace).await {
            self.learn_generation(workspace, generation, now);
        }
    }

    /// A generation in the wrong data could be higher than the right one, and would then refuse new tokens for good.
    fn learn_generation(&self, workspace: &WorkspaceId, generation: u64, at: Duration) {
        if !self.store.is_data_lost() {
            self.tokens.generations.update(workspace, generation, at);
        }
    }

    /// Revokes all tokens of a workspace, with the sessions and one-time codes that were created with them.
    pub async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<(), Problem> {
        let now = self.clock.monotonic();
        let highest = self.tokens.generations.highest(workspace);
        let generation = self.store.revoke_tokens(workspace).await?;
        if generation <= highest {
            let cause = "the store's clock is behind a revocation that it has lost, so newer tokens are still valid";
            return Err(StoreError::Unavailable(cause.to_owned()).into());
        }
        self.learn_generation(workspace, generation, now);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::scopes::Scopes;

    fn grant(workspace: &str, generation: u64) -> Grant {
        let workspace = WorkspaceId::trusted(workspace);
        Grant { workspace, scopes: Scopes::ALL, name: String::new(), until_s: 0, generation }
    }

    #[test]
    fn a_late_answer_does_not_make_a_revoked_token_valid() {
        let generations = TokenGenerations::default();
        generations.update(&grant("w", 0).workspace, 7, Duration::from_secs(2));
        generations.update(&grant("w", 0).workspace, 0, Duration::from_secs(1));
        assert!(generations.is_revoked(&grant("w", 6)));
        assert!(!generations.is_revoked(&grant("w", 7)));
        assert!(!generations.is_revoked(&grant("w", 8)), "created after a revocation that this process missed");
        assert!(!generations.is_revoked(&grant("other", 0)));
    }

    #[test]
    fn one_caller_asks_the_store_while_the_others_use_the_known_generation() {
        let generations = TokenGenerations::default();
        let workspace = grant("w", 0).workspace;
        assert_eq!(generations.get(&workspace, Duration::ZERO), (None, true));
        generations.update(&workspace, 7, Duration::ZERO);
        assert_eq!(generations.get(&workspace, REFRESH_INTERVAL - Duration::from_millis(1)), (Some(7), false));
        assert_eq!(generations.get(&workspace, REFRESH_INTERVAL), (Some(7), true));
        assert_eq!(generations.get(&workspace, REFRESH_INTERVAL), (Some(7), false));
    }

    #[test]
    fn a_workspace_that_is_in_use_stays_known_among_many_others() {
        let (generations, busy) = (TokenGenerations::default(), grant("!", 0));
        generations.update(&busy.workspace, 7, Duration::ZERO);
        for number in 0..WORKSPACES_MAX.get() + 10 {
            generations.update(&grant(&number.to_string(), 0).workspace, 1, Duration::ZERO);
            assert!(generations.is_revoked(&busy));
        }
    }

    #[test]
    fn the_number_of_remembered_workspaces_is_limited() {
        let generations = TokenGenerations::default();
        for number in 0..WORKSPACES_MAX.get() + 10 {
            generations.update(&grant(&number.to_string(), 0).workspace, 1, Duration::ZERO);
        }
        assert_eq!(generations.0.lock().len(), WORKSPACES_MAX.get());
    }
}
