//! The servers, receivers and processes that the tests use.
//!
//! Each server has its own directory and port. A [`guard`] kills it when the test ends, however the test ends.
//!
//! RabbitMQ takes seconds to start, so tests that do not harm it share a node. Each of them has its own virtual host.
//!
//! `tests/run --all` repeats some tests on Redis 8, Valkey 9 and RabbitMQ 4. Two variables select the servers for any
//! test. `RECADERO_TEST_RABBITMQ` is the prefix of an installation of `rabbitmq-server`, and the other names Redis:
//!
//! ```sh
//! micromamba create --prefix target/redis-8 --channel conda-forge redis-server=8    # or: valkey-server
//! export RECADERO_TEST_REDIS_SERVER=$PWD/target/redis-8/bin/redis-server
//! ```
//!
//! Rejected:
//!
//! - Containers: they need a daemon, and take longer to start than most tests to run.
//! - One set of servers for all tests: a test that kills Redis would affect the others.

pub mod amqp_bytes;
pub mod bucket;
pub mod ca;
pub mod cluster;
pub mod guard;
pub mod haproxy;
pub mod nginx;
pub mod node;
pub mod ports;
pub mod publish;
pub mod python;
pub mod rabbit;
pub mod raw_publisher;
pub mod recadero;
pub mod receiver;
pub mod redis;
pub mod redis_cluster;
pub mod s3;
mod selftest;
pub mod sentinel;
pub mod smtp;
pub mod storage;
mod wait;

use std::time::Duration;

pub use wait::{STARTUP_TIMEOUT, until, while_progressing};

/// The time limit for everything else that a test waits for. Most of it takes milliseconds, some of it several leases
/// of 11 seconds.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// Gives the current thread the lowest priority. Real attackers have their own machines. In the tests they share the
/// processors with the service, and must not take processor time from it.
pub fn lower_priority() {
    rustix::process::setpriority_process(None, 19).expect("a thread may lower its priority");
}
