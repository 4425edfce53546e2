//! Whose failures have exceeded the error quota that the endpoints of a workspace share.
//!
//! The store records the shares when it disables an endpoint. Rejected: counting them in the logs later. A list cannot afford
//! that, and a deleted endpoint has no log.

use std::cmp::Reverse;

use super::Facts;
use super::receiver::{Receiver, Verdict};
use crate::attempts::attempt::Outcome;
use crate::ids::EndpointId;
use crate::process::clock::millis;
use crate::settings::policy::Policy;
use crate::store::records::{Attempt, Endpoint};

/// Another endpoint is blamed if it has failed at least this many times as often.
const BLAME_FACTOR: u32 = 4;

/// The endpoint that had most of the failures that disabled another.
#[derive(Clone, Debug)]
pub struct Blame {
    pub id: EndpointId,
    /// `None` if it was deleted.
    pub endpoint: Option<Endpoint>,
    /// Its failures, and those of the disabled endpoint.
    pub failures: u32,
    pub own_failures: u32,
    /// How it is doing now.
    pub standing: Standing,
    /// Whether the disabled endpoint probably works: it delivered events meanwhile, and no test has failed since.
    pub is_bystander: bool,
}

/// Whether a blamed endpoint can use up the quota again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It can.
    Failing,
    Repaired,
    Disabled,
    Deleted,
}

/// The endpoint to blame for the disabling of this one, with its number of failures.
pub fn culprit(endpoint: &Endpoint) -> Option<&(EndpointId, u32)> {
    let others = endpoint.quota_shares.iter().filter(|(id, _)| *id != endpoint.id);
    let most = others.min_by_key(|(_, failures)| Reverse(*failures))?;
    (most.1 >= own_failures(endpoint).saturating_mul(BLAME_FACTOR)).then_some(most)
}

fn own_failures(endpoint: &Endpoint) -> u32 {
    endpoint.quota_shares.iter().find(|(id, _)| *id == endpoint.id).map_or(0, |(_, failures)| *failures)
}

impl Blame {
    pub(super) fn of(facts: &Facts<'_>, receiver: &Receiver, policy: &Policy) -> Option<Self> {
        let (id, failures) = culprit(facts.endpoint)?.clone();
        let since_ms = facts.endpoint.disabled?.at_ms.saturating_sub(millis(policy.quota.window));
        let is_delivery =
            |row: &Attempt| row.row.outcome == Outcome::Delivered && !row.is_test() && row.at_ms > since_ms;
        let has_failed_test = receiver.is_tested() && receiver.failure().is_some();
        let standing = match &facts.culprit {
            None => Standing::Deleted,
            Some(culprit) if culprit.disabled.is_some() => Standing::Disabled,
            Some(culprit) => match Receiver::of(&Facts::of_record(culprit, facts.now_ms), policy).verdict {
                Verdict::Fails(_) | Verdict::Untested | Verdict::Unknown => Standing::Failing,
                Verdict::Works | Verdict::Repaired => Standing::Repaired,
            },
        };
        Some(Self {
            id,
            endpoint: facts.culprit.clone(),
            failures,
            own_failures: own_failures(facts.endpoint),
            standing,
            is_bystander: facts.log.iter().any(is_delivery) && !has_failed_test,
        })
    }
}
