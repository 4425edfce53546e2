//! The features of a scenario. Any seed works with any profile.

use std::ops::Range;
use std::str::FromStr;

use serde::Deserialize;

/// A set of features. No scenario has all of them, because some make others rare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Profile {
    Plain,
    /// Endpoints have batches. Their receivers can also refuse one event, or large bodies.
    Batches,
    /// Endpoints have timeouts of their own, which change during attempts. Odd seeds have batches too.
    Timeouts,
    /// Endpoints are chat channels.
    Chat,
    /// There is an [`archive`](crate::archive).
    Archive,
    /// The [`network`](crate::network) of the processes fails, or receivers' hosts die.
    Egress,
    /// A small workspace has difficult neighbours. These have receivers with size limits, outages or one refused event, more
    /// events than the store has room for, or damaged data. The store's clock can step. Only this and the next are checked for
    /// [`Isolation`](crate::check::Invariant::Isolation) and [`Blame`](crate::check::Invariant::Blame).
    Neighbours,
    /// Backlogs borrow more memory than the store has, beside a small workspace and a large backlog within the limits.
    Borrowing,
    /// The number of lanes changes while a slow receiver has a backlog. Half of the seeds have batches too.
    Moves,
    /// Backlogs continue in an archive. Only this is checked for [`Spill`](crate::check::Invariant::Spill), and for nothing else.
    Spill,
    /// An operator pauses deliveries and recalls events. Only this is checked for
    /// [`Incidents`](crate::check::Invariant::Incidents), and for nothing else.
    Incidents,
    /// Owners start and stop replays. Only this is checked for [`Replays`](crate::check::Invariant::Replays), and for nothing else.
    Replays,
}

impl Profile {
    pub const ALL: [Self; 12] = [
        Self::Plain,
        Self::Batches,
        Self::Timeouts,
        Self::Chat,
        Self::Archive,
        Self::Egress,
        Self::Neighbours,
        Self::Borrowing,
        Self::Moves,
        Self::Spill,
        Self::Incidents,
        Self::Replays,
    ];

    /// Seeds that have this profile if they are recorded without one.
    pub fn seeds(self) -> Range<u64> {
        match self {
            Self::Plain => 0..16_000,
            Self::Batches => 16_000..20_000,
            Self::Timeouts => 500_000_000..500_016_000,
            Self::Chat => 550_000_000..550_016_000,
            Self::Archive => 600_000_000..600_016_000,
            Self::Egress => 700_000_000..700_016_000,
            Self::Borrowing => 800_000_000..800_016_000,
            Self::Moves => 850_000_000..850_016_000,
            Self::Spill => 900_000_000..900_016_000,
            Self::Incidents => 950_000_000..950_016_000,
            Self::Replays => 960_000_000..960_016_000,
            Self::Neighbours => 1_000_000_000..2_000_000_000,
        }
    }

    /// The profile of a seed that is recorded without one, as in `regressions.txt`. Outside of the ranges above, those of
    /// `Plain` and `Batches` repeat.
    pub fn of_recorded_seed(seed: u64) -> Self {
        let own = Self::ALL.into_iter().find(|profile| profile.seeds().contains(&seed));
        own.unwrap_or_else(|| Self::of_recorded_seed(seed % Self::Batches.seeds().end))
    }

    pub fn has_batches(self, seed: u64) -> bool {
        match self {
            Self::Timeouts => seed % 2 == 1,
            Self::Moves => seed % 8 >= 4,
            _ => self == Self::Batches,
        }
    }
}

impl FromStr for Profile {
    type Err = serde_json::Error;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        serde_json::from_value(name.into())
    }
}
