//! What operators and the owners of endpoints can set: the policy, subscriptions, pace, and which statuses count as
//! delivered.

pub mod body_format;
pub mod found_pace;
pub mod pace;
pub mod policy;
pub mod subscription;
pub mod success;
