//! Recadero consumes events from RabbitMQ and delivers them, in order, as webhooks.
//!
//! This package is the program: [`cli`] has its commands, [`config`] its options, [`app`] connects the components, and
//! [`dev`] runs them without other servers. The components are the crates in `crates`. They are exported here, and only
//! here, in the order in which an event passes them:
//!
//! | module | purpose | crates |
//! |---|---|---|
//! | [`consume`] | moves events from RabbitMQ's ordered queues to lanes | `amqp`, `intake` |
//! | [`decide`] | the rules: validation, routing, outcomes, retries and the error quota | `core` |
//! | [`store`] | lanes, leases and all other state | `redis`, `memory` |
//! | [`deliver`] | claims lanes, sends their events, commits the outcomes | `delivery`, `sender` |
//! | [`notify`] | sends the notices in the outbox | `notify` |
//! | [`observe`] | log, metrics, health checks and traces | `telemetry` |
//! | [`api`], [`public_port`] | the HTTP API and the web console | `api`, `console` |
//!
//! `docs/reference/contract.md` defines the behaviour. `ARCHITECTURE.md` has the invariants and a map of the code.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod app;
mod asyncapi;
pub mod config;
mod input;
pub mod public_port;

// Only the modules below this one have its macros, and may print.
#[macro_use]
mod printing;

pub mod cli;
pub mod command;
pub mod dev;

#[doc(hidden)]
pub use recadero_archive as archive;
pub use recadero_core::{clock, message, publisher, rejects, sensitive, testing, tls, webhook};
pub use recadero_notify as notify;
pub use recadero_sender::dns;

/// The [HTTP API](recadero_api).
pub mod api {
    pub use recadero_api::access::{operations, scopes};
    pub use recadero_api::console::demo;
    pub use recadero_api::document::openapi;
    pub use recadero_api::library::Api;
    pub use recadero_api::setup::verify;
    pub use recadero_api::{
        AccentColor, AdminTokens, CODE_TTL, Caller, Code, ConsoleOptions, Grant, INVALID_TOKENS_MAX, Problem,
        SignedGrant, Spanish, StaffGrant, Theme, WorkspaceTokens, serve,
    };
}

/// The [intake](recadero_intake) with the interface of brokers, and both brokers.
pub mod consume {
    pub use recadero_amqp as amqp;
    pub use recadero_core::broker::*;
    pub use recadero_core::store::append::ReadyNotifier;
    pub use recadero_intake::*;
    pub use recadero_memory::broker as local;
}

/// The rules of the service as pure functions: which messages are valid events, which lanes they go to, which responses
/// count as delivered, and what follows a failed attempt.
pub mod decide {
    pub use recadero_core::attempts::{attempt, batch, endpoint_status, health, quota, retry, retry_after};
    pub use recadero_core::credentials::{client_certificate, custom_signature, receiver_auth, signing};
    pub use recadero_core::events::{event, event_types, sources, trace};
    pub use recadero_core::leases::{clock_steps, takeover};
    pub use recadero_core::parsing::{input, mail_address, search_text, text};
    pub use recadero_core::reporting::{audit, drop_warnings, notice};
    pub use recadero_core::routing::{conditions, no_effect, route};
    pub use recadero_core::settings::{pace, policy, subscription, success};
    pub use recadero_core::{ids, json, memory_pressure};
}

/// The [deliverer](recadero_delivery) with its sender.
pub mod deliver {
    pub use recadero_delivery::*;
    pub use recadero_sender::{self as send, resolve, shortage};

    /// The module [`webhook::sign`](crate::webhook::sign), with the names that it has in the first release.
    pub mod sign {
        pub use recadero_core::webhook::sign::{VerificationError as Forged, *};
    }
}

/// [Telemetry events](recadero_core::observe) with their sinks.
pub mod observe {
    pub use recadero_core::observe::*;
    pub use recadero_telemetry::{log, metrics};

    /// The [health](recadero_telemetry::health) of a process, which depends on its roles.
    pub mod health {
        pub use recadero_core::roles::Roles;
        pub use recadero_telemetry::health::*;
    }
}

/// The [store](recadero_core::store) with both implementations.
pub mod store {
    pub use recadero_core::store::*;
    pub use recadero_memory::store as memory;
    pub use recadero_redis as redis;
}
