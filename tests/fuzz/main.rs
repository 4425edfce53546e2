//! Fuzz tests for input that anyone can send: event bodies, AMQP properties, endpoint URLs, workspace tokens and
//! cursors.
//!
//! A target is a function from any bytes to a *verdict*, such as `accepted` or the reason of a rejection. It compares
//! the service with an oracle that shares no code with it, and panics if they differ. [`engine`] runs the targets.
//!
//! `corpus/TARGET` has inputs for each verdict, known tricks, and inputs that once failed. `tests/run` tries all of
//! them and a fixed number of mutations, which are always the same. To try new mutations for a longer time:
//!
//! ```sh
//! RECADERO_FUZZ_SECONDS=600 cargo test --profile long-tests --features testing --test fuzz -- --nocapture
//! ```
//!
//! This adds inputs to the corpus: those that fail, reduced to the smallest size, and those with a new verdict.
//!
//! This tries AMQP frames, in memory and through RabbitMQ. `RECADERO_FUZZ_SEED` repeats a seed that failed there:
//!
//! ```sh
//! RECADERO_FUZZ_SECONDS=600 cargo test --features testing --test fuzz --test it with_any_properties -- --nocapture
//! ```
//!
//! The API has its own fuzzer, `a_fuzzer_finds_no_response_that_contradicts_the_document`. It sends 20 random requests
//! for each operation, or `RECADERO_FUZZ_EXAMPLES`.
//!
//! Rejected: cargo-fuzz. Its instrumentation requires a nightly compiler. Its targets would be the same functions.

// Tests may panic, and use real time.
#![allow(clippy::unwrap_used, clippy::disallowed_methods)]

#[allow(dead_code)] // The integration tests use all of it.
#[path = "../it/rig/amqp_bytes.rs"]
mod amqp_bytes;
mod cursor;
mod engine;
mod event;
mod frames;
mod json;
#[path = "../it/rig/redis_only.rs"]
mod rig;
#[allow(dead_code)] // The API's tests use all of it.
#[path = "../api/service.rs"]
mod service;
mod token;
mod url;

use engine::fuzz;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

#[test]
fn an_event_is_accepted_or_rejected_as_the_contract_says() {
    fuzz("event", 40_000, event::VERDICTS, event::check);
}

#[test]
fn a_message_with_any_properties_is_read_and_so_is_the_next_one() {
    // These are larger than the inputs that are mutated.
    for seed in 0..60 {
        let message = amqp_bytes::RawMessage::random("1", &mut StdRng::seed_from_u64(seed));
        assert_ne!(frames::check(&message.content_header()[12..]), "malformed", "seed {seed}");
    }
    fuzz("frames", 4_000, frames::VERDICTS, frames::check);
}

#[test]
fn an_accepted_url_leads_only_to_the_host_that_was_checked() {
    fuzz("url", 60_000, url::VERDICTS, url::check);
}

#[test]
fn a_token_is_valid_only_if_one_of_the_keys_signed_it() {
    fuzz("token", 40_000, token::VERDICTS, token::check);
}

#[test]
fn a_cursor_shows_only_rows_of_the_callers_own_list() {
    let target = cursor::Target::new();
    fuzz("cursor", 3_000, cursor::VERDICTS, |input| target.check(input));
}
