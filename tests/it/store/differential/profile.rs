//! The features that the operations of a run use. Any seed works with any profile.

/// A set of features. No run has all of them, because some make others rare.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Profile {
    Plain,
    /// Maintenance first goes only where something is due.
    Visits,
    Batches,
    /// Batches, and a clock that steps.
    ClockSteps,
    /// Like `ClockSteps`, and leases are renewed for the timeouts of endpoints.
    Timeouts,
    /// Like `Timeouts`, with the journals of an archive.
    Archive,
    /// Like `Archive` without batches.
    UnbatchedArchive,
    /// Like `ClockSteps`, and an egress outage postpones lanes.
    Postponements,
    /// Backlogs borrow memory, which is taken back.
    Borrowing,
    /// Appends are large, and the limit on events is high enough to have a slack.
    LongBacklogs,
    /// Endpoints change between JSON and the chat formats, and receivers answer 429.
    Chat,
    /// Many receivers answer 429, and the error quota is high enough for their pace to be found.
    Throttled,
    /// Like `Chat`. Events may wait for days, and some channels stay busy for hours.
    Delays,
    /// Failures, rates and changes of endpoints are rare, so that many claims and commits take the fast path.
    Healthy,
    /// Like `Healthy`, with the journals of an archive.
    HealthyArchive,
    /// Batches, and up to 64 lanes, whose number often changes. Waiting events move to the new ones.
    Moves,
    /// Workspaces add and remove addresses for notices.
    Addresses,
    /// Batches, and backlogs that continue in an archive.
    Spill,
    /// Batches and an archive, with pauses, busy hosts and events that have waited in the broker. With odd seeds, backlogs spill.
    Incidents,
    /// Batches and an archive, with replays whose copies are withdrawn.
    Replays,
}

impl Profile {
    /// A run can only be selected by name, or get fresh seeds, if its profile is listed here.
    pub const ALL: [Self; 20] = [
        Self::Plain,
        Self::Visits,
        Self::Batches,
        Self::ClockSteps,
        Self::Timeouts,
        Self::Archive,
        Self::UnbatchedArchive,
        Self::Postponements,
        Self::Borrowing,
        Self::LongBacklogs,
        Self::Chat,
        Self::Throttled,
        Self::Delays,
        Self::Healthy,
        Self::HealthyArchive,
        Self::Moves,
        Self::Addresses,
        Self::Spill,
        Self::Incidents,
        Self::Replays,
    ];

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|profile| format!("{profile:?}") == name)
    }

    /// The profile of a seed that is given without one.
    pub fn of_seed(seed: u64) -> Self {
        match seed {
            0..70 => Self::Plain,
            70..100 => Self::Visits,
            100..200 => Self::Batches,
            200..300 => Self::ClockSteps,
            300..400 => Self::Timeouts,
            407..412 => Self::UnbatchedArchive,
            740..750 => Self::Replays,
            750..760 => Self::Incidents,
            760..770 => Self::Spill,
            770..780 => Self::Addresses,
            780..790 => Self::Chat,
            790..800 => Self::Throttled,
            800..810 => Self::Healthy,
            820..830 => Self::Delays,
            830..850 => Self::Moves,
            850..860 => Self::LongBacklogs,
            860..900 => Self::Borrowing,
            900..1_000 => Self::Postponements,
            _ => Self::Archive,
        }
    }

    /// The seeds that have this profile if they are given without one.
    pub fn seeds(self) -> impl Iterator<Item = u64> {
        (0..1_000).filter(move |seed| Self::of_seed(*seed) == self)
    }

    pub fn has_batches(self) -> bool {
        matches!(
            self,
            Self::Batches
                | Self::ClockSteps
                | Self::Postponements
                | Self::Timeouts
                | Self::Archive
                | Self::Moves
                | Self::Spill
                | Self::Incidents
                | Self::Replays
        )
    }

    pub fn steps_clock(self) -> bool {
        matches!(self, Self::ClockSteps | Self::Postponements) || self.has_timeouts()
    }

    pub fn has_timeouts(self) -> bool {
        matches!(self, Self::Timeouts | Self::Archive | Self::UnbatchedArchive)
    }

    pub fn has_archive(self) -> bool {
        matches!(
            self,
            Self::Archive
                | Self::UnbatchedArchive
                | Self::HealthyArchive
                | Self::Spill
                | Self::Incidents
                | Self::Replays
        )
    }

    pub fn spills(self, seed: u64) -> bool {
        self == Self::Spill || (self == Self::Incidents && seed % 2 == 1)
    }

    pub fn has_chat(self) -> bool {
        matches!(self, Self::Chat | Self::Delays)
    }

    pub fn is_healthy(self) -> bool {
        matches!(self, Self::Healthy | Self::HealthyArchive)
    }
}
