//! Tests of both stores, in memory and on Redis.
//!
//! - [`contract`] has one test for each promise. Every test runs on both stores.
//! - [`differential`] applies the same random operations to two stores and compares all results. It finds differences
//!   that no other test checks.
//! - The modules `redis_*` test what depends on the Redis server.

/// Turns each function into one test for each store.
macro_rules! promises {
    ($($promise:ident),+ $(,)?) => {
        mod on_memory {
            $(
                #[tokio::test]
                async fn $promise() {
                    super::$promise(&crate::store::backends::open_memory).await;
                }
            )+
        }

        mod on_redis {
            $(
                #[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
                #[tokio::test]
                async fn $promise() {
                    super::$promise(&crate::store::backends::open_redis).await;
                }
            )+
        }
    };
}

pub mod backends;
pub mod contract;
mod differential;
mod operations;
mod redis_cost;
mod redis_damage;
mod redis_damaged_backlogs;
mod redis_damaged_borrowers;
mod redis_data;
mod redis_durability;
mod redis_encryption;
mod redis_erasures;
mod redis_later_data;
mod redis_lists;
mod redis_moves;
mod redis_open;
mod redis_overflow;
mod redis_pauses;
mod redis_platform;
mod redis_repairs;
mod redis_scans;
mod redis_scripts;
mod redis_search;
pub mod store_fixture;
