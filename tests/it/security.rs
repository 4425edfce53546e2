//! Security and privacy: forbidden addresses, encryption, erasure, and the isolation of workspaces.

mod attack_fixture;
mod disclosure;
mod encryption;
mod erased_rejects;
mod erasure;
mod fairness;
mod public_port;
mod ssrf;
mod tenant_attacks;
