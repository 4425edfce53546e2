//! Tests of the API and the console over HTTP, on both stores.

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

mod access;
mod archive;
mod audit;
mod batches;
mod catalogue;
mod chat;
mod client_certificates;
mod client_limits;
mod conditions;
mod console;
mod console_url;
mod editing;
mod embedding;
mod endpoints;
mod erasure;
mod event_list;
mod event_states;
mod event_types;
mod foreign_names;
mod general_wording;
mod handover;
mod http_server;
mod imports;
mod lists;
mod logs;
mod notices;
mod outages;
mod pace;
mod pages;
mod pages_errors;
mod pages_events;
mod pages_outage;
mod pages_platform;
mod pages_repair;
mod pages_setup;
mod pages_state;
mod pages_support;
mod pages_tabs;
mod platform_sign_in;
mod publishing;
mod queue_positions;
mod receiver_auth;
mod resending;
#[path = "../it/rig/redis_only.rs"]
mod rig;
mod searching;
mod service;
mod sessions;
mod staff;
#[path = "../it/rig/storage.rs"]
mod storage;
mod success;
mod timeouts;
mod tokens;
mod unblock;
mod url_verification;
mod verify;
mod workspaces;

const ENDPOINTS: &str = "/v1/workspaces/acme/endpoints";
