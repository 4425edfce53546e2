//! Integration tests: the promises of the contract, checked with real servers, real HTTP and the real binary.
//!
//! - `rig` starts servers and processes, `service` a complete service.
//! - `in_process_service` runs the service inside the test process, on virtual time.
//! - Each of the other modules tests one subject.

// Tests may read the clock and may panic. The rig also has helpers that no test uses at the moment.
#![allow(clippy::disallowed_methods, clippy::unwrap_used, dead_code)]

mod alarms;
mod api;
mod archive;
mod attack_fixture;
mod batches;
mod bench;
mod caches;
mod chat;
mod clock_steps;
mod commands;
mod conditions;
mod consume;
mod custom_signatures;
mod daily_work;
mod damage;
mod deliverer_fixture;
mod delivery;
mod dev;
mod doctor;
mod egress;
mod encryption;
mod endpoint_health;
mod erasure;
mod event_catalogue;
mod examples;
mod failure_reasons;
mod fairness;
mod faults;
mod fixtures;
mod foreign;
mod foreign_names;
mod formats;
mod in_process_service;
mod input;
mod intake_stopped;
mod json_writers;
mod limits;
mod listen;
mod machines;
mod mail;
mod moving;
mod notices;
mod observability;
mod options;
mod other_programs;
mod outages;
mod preset;
mod public_port;
mod quota;
mod readiness;
mod rejects;
mod replays;
mod rig;
mod roles;
mod servers;
mod service;
mod sources;
mod ssrf;
mod store;
mod subscriptions;
mod tenant_attacks;
mod timeouts;
mod traces;
mod virtual_time;
