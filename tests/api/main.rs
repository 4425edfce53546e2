//! Tests of the API and the console over HTTP, on both stores.
//!
//! `pages` has what the console shows, and `console` how people get into it. The other folders follow the subjects of the
//! manual.

#![allow(clippy::unwrap_used)]

/// Makes a test for each store out of each of these functions.
macro_rules! promises {
    ($($promise:ident),+ $(,)?) => {
        mod on_memory {
            $(
                #[tokio::test]
                async fn $promise() {
                    super::$promise(crate::service::StoreKind::Memory).await;
                }
            )+
        }

        mod on_redis {
            $(
                #[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
                #[tokio::test]
                async fn $promise() {
                    super::$promise(crate::service::StoreKind::Redis).await;
                }
            )+
        }
    };
}

mod archive;
mod console;
mod endpoint_settings;
mod endpoints;
mod event_types;
mod failures;
mod history;
mod http_server;
mod moving;
mod pages;
mod publishing;
#[path = "../it/rig/redis_only.rs"]
mod rig;
mod security;
mod service;
#[path = "../it/rig/storage.rs"]
mod storage;
mod verify;
mod workspaces;

const ENDPOINTS: &str = "/v1/workspaces/acme/endpoints";
