//! Keeps the path and query of a URL from those who may only read. Automation tools and chat services put their keys there.
//!
//! - The service masks the URL of each endpoint that it reads, unless it is given a [`UrlAccess`] that allows more. That is an
//!   argument, so it does not matter on which task the code runs.
//! - A masked configuration would replace a URL that works. So the service's store only takes a [`WholeConfig`], which can only be
//!   read from the store or be made for a new endpoint.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::records::{Config, Endpoint, PutResult, UrlPart};
use recadero_core::store::{self, Store};

use super::create::Create;
use crate::{Caller, Problem, Service};

/// Whether somebody sees whole URLs. Other crates can only get that right from a [`Caller`]:
///
/// ```compile_fail,E0624
/// let _ = recadero_api::UrlAccess::WHOLE;
/// ```
#[derive(Clone, Copy, Debug)]
pub struct UrlAccess {
    sees_whole: bool,
}

impl UrlAccess {
    /// For code that shows no URL.
    pub const MASKED: Self = Self { sees_whole: false };

    /// For operations that send to the URL or that only writers can use.
    pub(crate) const WHOLE: Self = Self { sees_whole: true };

    /// Whoever can change an endpoint may see its URL.
    pub fn of(caller: &Caller) -> Self {
        Self { sees_whole: caller.may_write() }
    }

    /// How much of the URLs a search may look into.
    pub fn searched_part(self) -> UrlPart {
        if self.sees_whole { UrlPart::Whole } else { UrlPart::Origin }
    }

    /// Masks what this access does not allow.
    pub(super) fn mask(self, endpoints: &mut [Endpoint]) {
        if !self.sees_whole {
            for endpoint in endpoints {
                endpoint.config.mask_urls();
            }
        }
    }
}

/// A configuration that was never masked.
pub(crate) struct WholeConfig(Config);

impl Deref for WholeConfig {
    type Target = Config;

    fn deref(&self) -> &Config {
        &self.0
    }
}

impl DerefMut for WholeConfig {
    fn deref_mut(&mut self) -> &mut Config {
        &mut self.0
    }
}

/// The service's store. It has all methods of [`Store`], but its own `put_endpoint` takes the place of the trait's.
pub(crate) struct GuardedStore(Arc<dyn Store>);

impl GuardedStore {
    pub(crate) fn new(store: Arc<dyn Store>) -> Self {
        Self(store)
    }

    pub(crate) async fn put_endpoint(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        config: &WholeConfig,
    ) -> store::Result<PutResult> {
        self.0.put_endpoint(workspace, id, config).await
    }
}

impl Deref for GuardedStore {
    type Target = dyn Store;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl Service {
    /// Returns an endpoint, and a copy of its configuration that can be changed and stored.
    pub(super) async fn endpoint_to_edit(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
    ) -> Result<(Endpoint, WholeConfig), Problem> {
        let endpoint = self.endpoint_for(UrlAccess::WHOLE, workspace, id).await?;
        let config = WholeConfig(endpoint.config.clone());
        Ok((endpoint, config))
    }

    /// The configuration of a new endpoint, to be stored.
    pub(super) fn config_to_create(&self, create: Create) -> Result<WholeConfig, Problem> {
        self.new_config(create).map(WholeConfig)
    }
}
