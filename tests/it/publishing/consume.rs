//! The path of events from RabbitMQ into lanes. RabbitMQ is real.

mod any_properties;
mod large_messages;
mod lost_topology;
mod permissions;
mod rejected_queue;
mod rejects;
mod router_fixture;
mod routing;
mod topology;
