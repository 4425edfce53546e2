//! How notifiers divide the polls of the outbox.
//!
//! Only deliverers have a list of members that own partitions. So a notifier beside a deliverer polls what that deliverer
//! polls, and any other notifier polls all partitions.
//!
//! Rejected: a second list for notifiers. Few installations have more than two notifiers without a deliverer, and two
//! poll every partition anyway.

use recadero_core::ids::Partition;
use recadero_core::process::roles::{Census, Role};

/// The part of the polls that falls to one notifier.
pub trait Share: Send + Sync {
    /// Whether it has to poll a partition in this second.
    fn polls(&self, partition: Partition) -> bool;

    /// Asks the other notifiers to poll all partitions for a while.
    fn call_for_help(&self);
}

/// Whether every partition is polled if notifiers follow their deliverers.
///
/// That is so with at least as many working notifiers as deliverers. Either each deliverer has one, or one of them has no
/// deliverer and polls all partitions.
pub fn may_follow_deliverers(census: Census) -> bool {
    let mut deliverers = 0;
    let mut working_notifiers = 0;
    for (role, performers) in census.roles() {
        match role {
            Role::Deliverer => deliverers = performers.working + performers.failing + performers.unknown,
            Role::Notifier => working_notifiers = performers.working,
            Role::Router | Role::Api => {}
        }
    }
    working_notifiers >= deliverers
}

#[cfg(test)]
mod tests {
    use recadero_core::process::roles::Roles;

    use super::*;

    /// Takes the roles of each process, and those of them that work.
    fn may_follow(processes: &[(&str, &str)]) -> bool {
        let mut census = Census::default();
        for (roles, working) in processes {
            census.add(Roles::from_name(roles), Some(Roles::from_name(working)));
        }
        may_follow_deliverers(census)
    }

    #[test]
    fn notifiers_follow_deliverers_only_if_that_leaves_no_partition_without_a_working_notifier() {
        let both = ("deliverer+notifier", "deliverer+notifier");
        assert!(may_follow(&[both, both, both, ("api", "api")]));
        assert!(!may_follow(&[both, both, ("deliverer", "deliverer")]));
        assert!(!may_follow(&[both, both, ("deliverer+notifier", "deliverer")]), "it cannot reach RabbitMQ");
        assert!(may_follow(&[both, both, ("deliverer", "deliverer"), ("notifier", "notifier")]));
    }
}
