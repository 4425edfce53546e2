//! The rules and the interfaces of Recadero. This crate talks to no server: the store, the broker and the HTTP client
//! are traits.
//!
//! Each module is one subject, and no two import each other. `ARCHITECTURE.md` has their map, and that of all crates.
//!
//! # Terms
//!
//! `docs/concepts.md` has the terms that users meet, and the code uses them too. A few names differ, because
//! installations depend on them:
//!
//! | in the manual | name |
//! |---|---|
//! | probe | `RECADERO_EGRESS_CONTROLS` |
//! | lost writes | `RecaderoStoreSetBack`, `recadero_store_setbacks_total` |
//! | skipped, of damaged or unreachable data | `recadero_store_passed_over_total` |
//! | log reader | `recadero bench --followers` |
//!
//! A word that only one module needs is explained where that module begins. These terms are used throughout the code:
//!
//! - **head**: the first event of a lane. In a batch, the events behind it are its **followers**.
//! - **fast path**: the short way through an append, claim or commit, for a healthy lane that nothing restricts
//! - **routing**: a workspace's versioned table of which event types go to which lanes
//! - **append**: the operation that adds events to their lanes. The events of one append are also called a batch. An
//!   event with too many lanes for one append is added in **parts**.
//! - **quarantine**: events that the store keeps refusing, which are rejected and not appended again. A **control
//!   event** is another event, whose append shows that the store works.
//! - **lease**: a process's exclusive right to attempt a lane's head for some seconds. A **claim** requests it, and a
//!   **fencing token** proves who holds it. A leased head is the **current event**, which size limits never drop.
//! - **due lanes**: a partition's lanes, sorted by the time from which each may be claimed
//! - **pre-lease**: a lease that an append takes, with a permit from a **reservation**
//! - **takeover**: a claim after a lease has ended without a commit
//! - **commit**: the operation that records an attempt's **outcome** with its consequences, and continues the lane
//! - **retry cycle**: an event's attempts since it became the head, or since its endpoint was enabled
//! - **outage**: the time in which an endpoint fails as a whole. Only the failures of one lane, the **prober**, are
//!   then **charged**: they use up attempts and quota. The others are **excused**.
//! - **trial**: an attempt in a lane that has not failed, which shows whether an outage is over
//! - **read-ahead**: the events behind a leased head that a deliverer has already read
//! - **kept payload**: the body of a delivered or skipped event, which stays in the store to be viewed and resent
//! - **plain limits**: the configured limits of a backlog. Events beyond them are **borrowed**.
//! - **drain time**: a time without evictions, which enabled endpoints get after Recadero has delayed their deliveries
//! - **lane generation**: an endpoint's set of lanes, which lasts until the number of lanes changes
//! - **enable epoch**: a number that rises each time an endpoint is disabled or enabled
//! - **cold lane**: a lane that probably needs a new connection. A **warm** lane has recently reused one.
//! - **quiet lane**: a pre-leased lane without further events, whose commit can wait
//! - **call group**: the partitions that one call to the store can cover
//! - **scan**: work that goes through a backlog or a log, such as a search or an erasure
//! - **maintenance**: background work that deletes expired data, applies limits and repairs lanes
//! - **identity**: a random value by which an installation recognises its own data in Redis, or its own archive
//! - **journal**: where records wait in the store until the archive has them. Notices wait in the **outbox**.
//! - **telemetry event**: something that happened, which is reported to each **sink**: log, metrics and health
//!
//! | a lane is | when |
//! |---|---|
//! | idle | it has no events |
//! | ready | its head can be attempted |
//! | leased | an attempt is in progress |
//! | waiting | it waits for a retry, the rate or a trial |
//! | held | it is stopped: its endpoint is disabled or paused, or another lane is the prober |

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod advice;
pub mod attempts;
pub mod credentials;
pub mod events;
pub mod failures;
pub mod flow;
pub mod ids;
pub mod json;
pub mod leases;
pub mod memory_pressure;
pub mod messaging;
mod names;
pub mod observe;
pub mod parsing;
pub mod process;
pub mod report;
pub mod reporting;
pub mod routing;
pub mod security;
pub mod settings;
pub mod store;
pub mod testing;
pub mod webhook;
