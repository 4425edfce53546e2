//! Notices that the store has lost its data, or has other or older data than a process knew.
//!
//! Each partition has a [`Stamp`], which every process reads once a second and remembers. A process that misses what it
//! knew leaves a *mark* in the partition: the stamp that belongs there. Other processes take it from the mark, also after
//! a restart. The mark is part of the wrong data, so it is gone when the right data is back. `recadero adopt` removes it,
//! and gives the partition an identity that names those it replaces.
//!
//! Data that never had a workspace is not worth a mark, and yields to any other.
//!
//! *Lost writes* are a milder case: a failover or a crash has undone only the last writes. Work goes on. If those writes
//! have given out [numbers](Appends), the partition's sequence numbers first *jump*: they continue far ahead, so that no
//! receiver sees one number for two events.
//!
//! The first jump adds many billions. Each later one adds up to 10,000 for every second since the previous jump.
//!
//! While data is marked, a workspace token can publish only at a process that has checked that workspace's tokens
//! before. Others cannot know whether it was revoked, and answer 503. Lost writes leave tokens valid. If they include a
//! revocation, processes that saw the revocation refuse the new tokens of other processes until it is repeated.
//!
//! Rejected:
//!
//! - A mark in RabbitMQ. Deliverers and the API work without it.
//! - Comparing times. The store's clock can step.

/// Why the intake waits while the store never had a workspace, and what to do.
pub const NO_WORKSPACES: &str = "the store has no workspace, so events wait in RabbitMQ; in a new installation, create one, \
                                 and otherwise correct RECADERO_REDIS_URL or RECADERO_REDIS_PREFIX";

/// How many seconds of writes a server may lack after a restart. A power failure costs it about one.
pub const LOST_WRITES_MAX_S: u64 = 5;

/// Lost writes of so many seconds are reported even if they include no append. A difference of one second can
/// come from a single late write of the age.
pub const LOST_WRITES_REPORTED_S: u64 = 2;

/// The identity of data that a process has never seen, and that no partition has.
pub const UNKNOWN_IDENTITY: u64 = 0;

/// Which data a partition has, and how far it has come.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Stamp {
    /// A random number, chosen at the first start and by each adoption.
    pub identity: u64,
    /// For how many seconds processes have used the data. It stays 0 until all partitions have an identity.
    pub age_s: u64,
    /// Rises with each call that appends events. A process expects only those that it has acknowledged to RabbitMQ.
    pub appends: u64,
}

/// How far a partition's count of appends has come, whether or not they were acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Appends {
    /// The count.
    pub all: u64,
    /// The count at the last append of this process. After lost writes, others can raise `all` again before it looks.
    pub own: u64,
}

impl Appends {
    /// Whether a partition with these counts lacks an append that a process has seen.
    pub fn lack_any_of(self, seen: Self) -> bool {
        self.all < seen.all || self.own < seen.own
    }
}

impl Stamp {
    /// The further progress of two stamps with the same identity. Otherwise `other`, unless that is unknown.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        if other.identity == self.identity {
            Self { age_s: self.age_s.max(other.age_s), appends: self.appends.max(other.appends), ..self }
        } else if other.identity == UNKNOWN_IDENTITY {
            self
        } else {
            other
        }
    }

    /// The lowest age that the same data can have after a restart of its server.
    pub fn age_min_s(self) -> u64 {
        self.age_s.saturating_sub(LOST_WRITES_MAX_S)
    }
}

/// What a partition says about its data.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Found {
    /// `None` if the partition is empty, or only earlier releases have used it.
    pub stamp: Option<Stamp>,
    /// The identities that adoptions have replaced.
    pub replaces: Vec<u64>,
    /// The stamp that belongs here, according to a process that has missed it.
    pub mark: Option<Stamp>,
}

/// What a process knows about a partition.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Known {
    /// The stamp that it expects.
    pub stamp: Stamp,
    /// Whether it misses that data.
    pub is_lost: bool,
}

/// What a partition has instead of its data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Loss {
    /// Nothing.
    Empty,
    /// The data of another server, or of a first start on an empty one.
    Other,
    /// The same data at an earlier time.
    Older,
    /// A mark.
    Marked,
}

impl Loss {
    /// What happened, for the log.
    pub fn describe(self) -> &'static str {
        match self {
            Self::Empty => "the partition is empty",
            Self::Other => "the partition has other data",
            Self::Older => "the partition has older data",
            Self::Marked => "the partition is marked as lost",
        }
    }
}

/// The result of [`judge`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The partition has no identity yet, and nothing says that it ever had one.
    Unused,
    /// It has the expected data.
    Intact(Stamp),
    /// An operator has adopted its data in place of the expected one.
    Adopted(Stamp),
    /// It lacks the data with this stamp.
    Lost(Loss, Stamp),
}

/// Compares a partition with what a process knew before it read it. `is_established` says that some partition had an age
/// by then, so that all have had an identity.
pub fn judge(known: Known, found: &Found, is_established: bool) -> Verdict {
    let expected = known.stamp;
    if let Some(mark) = found.mark {
        return Verdict::Lost(Loss::Marked, expected.merge(mark));
    }
    let is_unknown = expected.identity == UNKNOWN_IDENTITY;
    let Some(stamp) = found.stamp else {
        let is_first_start = is_unknown && !known.is_lost && !is_established;
        return if is_first_start { Verdict::Unused } else { Verdict::Lost(Loss::Empty, expected) };
    };
    if is_unknown {
        return Verdict::Intact(stamp);
    }
    if found.replaces.contains(&expected.identity) {
        return Verdict::Adopted(stamp);
    }
    if stamp.identity != expected.identity {
        return Verdict::Lost(Loss::Other, expected);
    }
    // After a loss, data that lacks a single event is a backup, however recent.
    let lacks_events = known.is_lost && stamp.appends < expected.appends;
    if lacks_events || stamp.age_s < expected.age_min_s() {
        return Verdict::Lost(Loss::Older, expected);
    }
    Verdict::Intact(stamp)
}

#[cfg(test)]
mod tests {
    use super::*;

    const STAMP: Stamp = Stamp { identity: 7, age_s: 100, appends: 40 };
    const RUNNING: Known = Known { stamp: STAMP, is_lost: false };
    const WAITING: Known = Known { stamp: STAMP, is_lost: true };

    fn found(identity: u64, age_s: u64, appends: u64) -> Found {
        Found { stamp: Some(Stamp { identity, age_s, appends }), ..Found::default() }
    }

    fn loss(known: Known, found: &Found) -> Option<Loss> {
        match judge(known, found, false) {
            Verdict::Lost(loss, _) => Some(loss),
            _ => None,
        }
    }

    #[test]
    fn an_empty_partition_is_a_first_start_only_if_nothing_says_otherwise() {
        let empty = Found::default();
        assert_eq!(judge(Known::default(), &empty, false), Verdict::Unused);
        assert_eq!(judge(Known::default(), &empty, true), Verdict::Lost(Loss::Empty, Stamp::default()));
        assert_eq!(judge(RUNNING, &empty, false), Verdict::Lost(Loss::Empty, STAMP));
        assert_eq!(loss(Known { is_lost: true, ..Known::default() }, &empty), Some(Loss::Empty));
    }

    #[test]
    fn a_restart_may_cost_five_seconds() {
        assert_eq!(loss(RUNNING, &found(7, 95, 30)), None);
        assert_eq!(loss(RUNNING, &found(7, 94, 40)), Some(Loss::Older));
        assert_eq!(loss(RUNNING, &found(8, 100, 40)), Some(Loss::Other));
    }

    #[test]
    fn after_a_loss_only_data_with_every_event_is_the_same() {
        assert_eq!(loss(WAITING, &found(7, 99, 40)), None);
        assert_eq!(loss(WAITING, &found(7, 100, 39)), Some(Loss::Older));
        assert_eq!(loss(WAITING, &found(7, 94, 40)), Some(Loss::Older));
    }

    #[test]
    fn a_mark_tells_a_new_process_what_belongs_there() {
        let marked = |mark| Found { mark: Some(mark), ..found(8, 1, 0) };
        let started_on_empty = Known { stamp: Stamp { identity: 8, age_s: 1, appends: 0 }, is_lost: false };
        for known in [Known::default(), started_on_empty] {
            assert_eq!(judge(known, &marked(STAMP), false), Verdict::Lost(Loss::Marked, STAMP));
        }
        for less in [Stamp::default(), Stamp { appends: 39, ..STAMP }] {
            assert_eq!(judge(RUNNING, &marked(less), false), Verdict::Lost(Loss::Marked, STAMP));
        }
    }

    #[test]
    fn an_adoption_counts_only_for_the_data_that_it_replaces() {
        let adopted = |replaces: &[u64]| Found { replaces: replaces.to_vec(), ..found(9, 1, 0) };
        assert!(matches!(judge(WAITING, &adopted(&[8, 7]), false), Verdict::Adopted(Stamp { identity: 9, .. })));
        assert_eq!(loss(WAITING, &adopted(&[8])), Some(Loss::Other));
    }
}
