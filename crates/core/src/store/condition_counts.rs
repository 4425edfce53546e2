//! How many events the conditions of an endpoint let through, how many they exclude, and the categories of those.

use std::ops::AddAssign;

use crate::ids::{EndpointId, WorkspaceId};
use crate::routing::categories::Category;

/// The number of categories that an endpoint keeps for an hour.
pub const EXCLUDED_CATEGORIES_MAX: usize = 16;

/// Events of the types for which an endpoint has a condition.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ConditionCounts {
    /// Those that fulfilled their condition.
    pub matched: u64,
    /// Those that did not, and were not sent.
    pub excluded: u64,
}

/// What a router has counted for an endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EndpointCounts {
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
    pub counts: ConditionCounts,
    /// Categories of the excluded events.
    pub excluded: Vec<Category>,
}

/// The counts of an endpoint for one hour. Events belong to the hour in which the store got their counts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConditionHour {
    /// The start of the hour, in Unix milliseconds.
    pub hour_ms: u64,
    /// Its events.
    pub counts: ConditionCounts,
    /// The first [`EXCLUDED_CATEGORIES_MAX`] different categories of its excluded events.
    pub excluded: Vec<Category>,
}

/// Adds the categories that a list lacks, as long as it has room.
pub fn add_categories(list: &mut Vec<Category>, categories: &[Category]) {
    for category in categories {
        if list.len() < EXCLUDED_CATEGORIES_MAX && !list.contains(category) {
            list.push(category.clone());
        }
    }
}

impl ConditionCounts {
    /// Whether there were events, and none fulfilled its condition.
    pub fn excludes_all(self) -> bool {
        self.excluded > 0 && self.matched == 0
    }
}

impl AddAssign for ConditionCounts {
    fn add_assign(&mut self, other: Self) {
        self.matched += other.matched;
        self.excluded += other.excluded;
    }
}
