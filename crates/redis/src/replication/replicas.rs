//! Which replicas of one primary a write has to wait for. These rules are pure, and take the time as an argument.
//!
//! The *witnesses* of a primary are the servers that know whether it still is one: its Sentinels, or other nodes of its
//! Cluster.
//!
//! Every replica is *awaited* from the moment at which it connects. One that has been gone or behind for [`GRACE`] is
//! *overdue*. The primary cannot tell a dead replica from one that was promoted, so the caller asks witnesses before it
//! gives up an overdue replica. A replica that catches up or connects again is awaited again.
//!
//! Behind a proxy, there are no witnesses. If Sentinels watch the primary, [`WATCHED_GRACE`] takes their place. During a
//! failover, the proxy's address leads to both primaries, so the replicas of each are remembered by its history.
//!
//! A process that starts during such a failover has never seen the promoted replica. So it confirms nothing until a failover
//! that began before its start would have shown; see [`Replicas::is_too_early`]. All times count from that start.

use std::collections::BTreeMap;
use std::time::Duration;

/// How long writes wait for a replica that is gone or behind. Every Sentinel learns of a promotion in less time.
pub const GRACE: Duration = Duration::from_secs(5);
/// The same if Sentinels watch the primary, but cannot be asked. They demote a replaced primary after about eleven seconds.
pub const WATCHED_GRACE: Duration = Duration::from_secs(30);
/// When a replica is this late, the caller looks for Sentinels. They reconnect during a failover, so one look is too few.
const LATE_AFTER: Duration = Duration::from_secs(2);
/// The time from a promotion until the next replica leaves the replaced primary. Sentinels need about a second.
const NEXT_LEAVES_WITHIN: Duration = Duration::from_secs(3);
/// A replica that was given up is awaited again when it is at most this far behind. Replicas report once a second.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(3);
/// Without offsets, how often one `WAIT` includes the replicas that were given up.
const ASK_ALL_EVERY: Duration = Duration::from_secs(10);
/// After this time, a replica that is gone counts as removed on purpose.
const MISSED_FOR: Duration = Duration::from_secs(60 * 60);
/// The beginning of the names of replicas that only the witnesses know. No address begins with it.
const UNSEEN: &str = "?";

/// What a primary reports about its replication.
#[derive(Clone, Default, Debug)]
pub struct Status {
    /// The id of its data's history. It changes when the server restarts or is promoted.
    pub history: String,
    /// How often a replica has connected.
    pub connects: u64,
    /// The number of bytes that it has sent to replicas. Some proxies report 0 for all offsets.
    pub offset: u64,
    /// The replicas that have a full copy, each with the offset that it has confirmed.
    pub replicas: BTreeMap<String, u64>,
    /// Whether it keeps a replication backlog. By default, it does until an hour after its last replica has left.
    pub has_backlog: bool,
}

impl Status {
    /// How long after the start of the process this can be the status of a primary that was replaced before that start.
    fn doubted_for(&self, is_watched: bool) -> Duration {
        match (self.replicas.is_empty(), is_watched) {
            (true, true) if self.has_backlog => WATCHED_GRACE,
            (true, false) if self.has_backlog => GRACE,
            (false, true) => NEXT_LEAVES_WITHIN,
            _ => Duration::ZERO,
        }
    }
}

/// The replicas of one primary.
#[derive(Default, Debug)]
pub struct Replicas {
    history: String,
    known: BTreeMap<String, Replica>,
    /// [`Status::connects`] when witnesses last confirmed the primary. A replica that has connected since then may have
    /// been promoted before it was ever seen.
    witnessed_connects: Option<u64>,
    /// The number of replicas that the primary should have, and when it last had that many.
    wanted: (usize, Duration),
    /// Whether the last `WAIT` has missed a connected replica. Without offsets, nothing else shows a replica's delay.
    has_missed_one: bool,
    has_offsets: bool,
    /// When [`Self::next_wait`] last included the replicas that were given up.
    asked_all_at: Duration,
    /// Whether Sentinels that cannot be asked were seen on the primary.
    is_watched: bool,
    /// The other servers that have recently answered at this address, by their histories, and until when they did.
    former: BTreeMap<String, (Replicas, Duration)>,
}

#[derive(Debug)]
struct Replica {
    /// The offset that it has to confirm next, and since when.
    target: (u64, Duration),
    is_connected: bool,
    is_awaited: bool,
}

impl Replicas {
    /// Turns to the server that has reported this status.
    pub fn select(&mut self, status: &Status, now: Duration) {
        self.former.retain(|_, (_, until)| now < *until + WATCHED_GRACE);
        if self.history == status.history {
            return;
        }
        let mut former = std::mem::take(&mut self.former);
        let next = match former.remove(&status.history) {
            Some((known, _)) => known,
            None => Self { history: status.history.clone(), ..Self::default() },
        };
        let last = std::mem::replace(self, next);
        former.insert(last.history.clone(), (last, now));
        self.former = former;
    }

    /// Whether Sentinels on the primary would make writes wait longer.
    pub fn looks_for_sentinels(&self, status: &Status, now: Duration) -> bool {
        let has_late = self.known.values().any(|replica| replica.is_late_by(LATE_AFTER, now));
        !self.is_watched && (has_late || now < status.doubted_for(true))
    }

    /// Without witnesses: whether a replica may have been promoted just before the process started.
    pub fn is_too_early(&self, status: &Status, now: Duration) -> bool {
        now < status.doubted_for(self.is_watched)
    }

    /// Records that Sentinels watch the primary.
    pub fn set_watched(&mut self) {
        self.is_watched = true;
    }

    fn grace(&self) -> Duration {
        if self.is_watched { WATCHED_GRACE } else { GRACE }
    }

    /// Takes in what the primary reports. `confirmed` is its reply to a `WAIT` just before, if there was one.
    pub fn observe(&mut self, status: &Status, confirmed: Option<usize>, now: Duration) {
        self.select(status, now);
        self.has_offsets = status.offset > 0;
        self.has_missed_one = confirmed.map_or(self.has_missed_one, |count| count < status.replicas.len());
        for (name, replica) in &mut self.known {
            if replica.is_connected && !status.replicas.contains_key(name) {
                (replica.is_connected, replica.target.1) = (false, now);
            }
        }
        self.known.retain(|_, replica| replica.is_connected || replica.is_awaited);
        for (name, offset) in &status.replicas {
            let is_awaited = match self.known.get(name) {
                Some(Replica { is_connected: true, target: (target, since), is_awaited }) => {
                    if offset < target || !self.has_offsets && self.has_missed_one {
                        continue;
                    }
                    // Without offsets, it has confirmed the last `WAIT`, so it is not behind.
                    *is_awaited || !self.has_offsets || now.saturating_sub(*since) <= CAUGHT_UP_WITHIN
                }
                _ => true,
            };
            self.known.insert(name.clone(), Replica { target: (status.offset, now), is_connected: true, is_awaited });
        }
        let (wanted, complete_at) = self.wanted;
        if status.replicas.len() >= wanted || now.saturating_sub(complete_at) >= MISSED_FOR {
            self.wanted = (status.replicas.len(), now);
        }
    }

    /// The number of replicas that have to confirm a write.
    pub fn awaited(&self) -> usize {
        self.known.values().filter(|replica| replica.is_awaited).count()
    }

    /// The number of replicas that the next `WAIT` asks for. It returns as soon as that many have confirmed, so without
    /// offsets, a replica that was given up can only show that it has caught up if it is asked for from time to time.
    pub fn next_wait(&mut self, now: Duration) -> usize {
        if self.has_offsets || now < self.asked_all_at + ASK_ALL_EVERY {
            return self.awaited();
        }
        self.asked_all_at = now;
        self.known.len()
    }

    /// Whether a write is safe that `confirmed` replicas had confirmed just before the last observation.
    pub fn are_enough(&self, confirmed: usize) -> bool {
        confirmed >= self.awaited() && !self.may_have_promoted_one()
    }

    /// Whether two servers may act as the primary. A replica that is only behind has not been promoted.
    pub fn may_have_promoted_one(&self) -> bool {
        !self.are_connected() || self.has_rival()
    }

    fn are_connected(&self) -> bool {
        self.known.values().all(|replica| replica.is_connected)
    }

    /// Whether a primary that this one has replaced may still answer at the same address, because it has not joined as
    /// a replica. A change that is confirmed here would be missing from a read there. That server may also have joined
    /// unseen and been promoted again, with another history. Then a change here would be lost.
    fn has_rival(&self) -> bool {
        let is_rival =
            |former: &Self| former.is_watched && !former.are_connected() && self.known.len() < former.known.len();
        self.former.values().any(|(former, _)| is_rival(former))
    }

    /// Whether the witnesses have to confirm the primary before its status can be relied on.
    pub fn needs_witnesses(&self, status: &Status) -> bool {
        self.witnessed_connects.is_none_or(|connects| connects < status.connects)
    }

    /// Records that witnesses have confirmed the primary after it reported `status`, and know `listed` replicas. Those that
    /// it has not reported are awaited too.
    pub fn witnessed(&mut self, status: &Status, listed: usize, now: Duration) {
        if self.history != status.history || !self.needs_witnesses(status) {
            return;
        }
        self.witnessed_connects = Some(status.connects);
        self.known.retain(|name, _| !name.starts_with(UNSEEN));
        for number in self.known.len()..listed {
            let unseen = Replica { target: (0, now), is_connected: false, is_awaited: true };
            self.known.insert(format!("{UNSEEN}{number}"), unseen);
        }
    }

    /// Whether an awaited replica has been gone or behind for the grace period.
    pub fn has_overdue(&self, now: Duration) -> bool {
        self.known.values().any(|replica| replica.is_late_by(self.grace(), now))
    }

    /// Stops waiting for the replicas that were overdue at this time.
    pub fn give_up_overdue(&mut self, at: Duration) {
        let grace = self.grace();
        for replica in self.known.values_mut().filter(|replica| replica.is_late_by(grace, at)) {
            replica.is_awaited = false;
        }
        self.known.retain(|_, replica| replica.is_connected || replica.is_awaited);
    }

    /// The number of replicas that the primary should have and that writes do not wait for.
    pub fn missing(&self) -> usize {
        self.wanted.0.saturating_sub(self.awaited())
    }

    /// Whether no server at this address has replicas or misses any.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty() && self.missing() == 0 && self.former.values().all(|(former, _)| former.is_empty())
    }
}

impl Replica {
    fn is_late_by(&self, delay: Duration, now: Duration) -> bool {
        self.is_awaited && now.saturating_sub(self.target.1) >= delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(offset: u64, replicas: &[(&str, u64)]) -> Status {
        let replicas = replicas.iter().map(|(name, offset)| ((*name).to_owned(), *offset)).collect();
        Status { history: "h".to_owned(), connects: 1, offset, replicas, has_backlog: true }
    }

    fn seconds(number: u64) -> Duration {
        Duration::from_secs(number)
    }

    fn with_two() -> Replicas {
        let mut replicas = Replicas::default();
        replicas.observe(&status(10, &[("a", 10), ("b", 10)]), None, seconds(0));
        replicas
    }

    #[test]
    fn a_replica_that_is_gone_is_awaited_until_it_is_given_up() {
        let mut replicas = with_two();
        for second in [100, 104] {
            replicas.observe(&status(20, &[("a", 20)]), Some(1), seconds(second));
            assert!(!replicas.are_enough(1) && !replicas.has_overdue(seconds(second)));
        }
        assert!(replicas.has_overdue(seconds(105)) && !replicas.are_enough(1));
        replicas.give_up_overdue(seconds(105));
        assert_eq!((replicas.are_enough(1), replicas.are_enough(0), replicas.missing()), (true, false, 1));
    }

    #[test]
    fn a_new_replica_does_not_confirm_for_one_that_has_just_left() {
        let mut replicas = with_two();
        replicas.observe(&status(20, &[("a", 20), ("c", 20)]), Some(2), seconds(1));
        assert!(!replicas.are_enough(2));
        replicas.observe(&status(20, &[("a", 20), ("c", 20)]), Some(2), seconds(6));
        replicas.give_up_overdue(seconds(6));
        assert_eq!((replicas.are_enough(2), replicas.missing()), (true, 0));
    }

    #[test]
    fn a_replica_that_is_behind_is_awaited_again_when_it_has_caught_up() {
        let mut replicas = with_two();
        for (second, offset) in [(1, 20), (6, 30)] {
            replicas.observe(&status(offset, &[("a", offset), ("b", 10)]), Some(1), seconds(second));
        }
        replicas.give_up_overdue(seconds(6));
        assert_eq!(replicas.awaited(), 1);
        replicas.observe(&status(40, &[("a", 40), ("b", 20)]), Some(1), seconds(7));
        assert_eq!((replicas.awaited(), replicas.missing()), (1, 1), "it is six seconds behind");
        replicas.observe(&status(50, &[("a", 50), ("b", 40)]), Some(1), seconds(8));
        assert_eq!((replicas.awaited(), replicas.missing()), (2, 0));
    }

    #[test]
    fn a_watched_primary_waits_thirty_seconds_even_if_its_successor_answers_at_the_same_address() {
        let mut replicas = with_two();
        replicas.observe(&status(20, &[]), Some(0), seconds(1));
        assert!(replicas.looks_for_sentinels(&status(20, &[("a", 20)]), seconds(3)));
        replicas.set_watched();
        replicas.observe(&Status { history: "promoted".to_owned(), ..status(10, &[]) }, Some(0), seconds(4));
        assert!(!replicas.are_enough(0) && !replicas.is_empty());
        replicas.observe(&status(30, &[]), Some(0), seconds(5));
        assert!(!replicas.are_enough(0) && !replicas.has_overdue(seconds(30)) && replicas.has_overdue(seconds(31)));
        let joined = Status { history: "promoted".to_owned(), ..status(10, &[("old", 10), ("b", 10)]) };
        replicas.observe(&joined, Some(2), seconds(12));
        assert!(replicas.are_enough(2));
    }

    #[test]
    fn after_a_failback_that_was_not_seen_only_the_primary_with_replicas_confirms() {
        let named = |history: &str, replicas| Status { history: history.to_owned(), ..status(10, replicas) };
        let mut replicas = with_two();
        replicas.observe(&status(20, &[]), Some(0), seconds(1));
        replicas.set_watched();
        for (history, second) in [("second", 12), ("third", 13), ("second", 14)] {
            replicas.observe(&named(history, &[]), Some(0), seconds(second));
            assert!(!replicas.are_enough(0), "{history} after {second} s");
        }
        replicas.observe(&named("third", &[("a", 10), ("b", 10)]), Some(2), seconds(23));
        assert!(replicas.are_enough(2));
    }

    #[test]
    fn a_new_process_waits_only_as_long_as_an_earlier_promotion_can_be_hidden() {
        for (status, plain, watched) in
            [(Status::default(), 0, 0), (status(10, &[("a", 10)]), 0, 3), (status(10, &[]), 5, 30)]
        {
            let wait = |replicas: &Replicas| (0..60).filter(|it| replicas.is_too_early(&status, seconds(*it))).count();
            let mut replicas = Replicas::default();
            assert_eq!(wait(&replicas), plain);
            assert_eq!(replicas.looks_for_sentinels(&status, seconds(0)), watched > 0);
            replicas.set_watched();
            assert_eq!(wait(&replicas), watched);
        }
    }

    #[test]
    fn a_replica_is_missed_for_an_hour() {
        let mut replicas = with_two();
        for (second, missing) in [(1, 0), (6, 1), (3_599, 1), (3_600, 0)] {
            replicas.observe(&status(10, &[("a", 10)]), None, seconds(second));
            replicas.give_up_overdue(seconds(second));
            assert_eq!(replicas.missing(), missing, "after {second} s");
        }
    }

    #[test]
    fn a_replica_that_only_the_witnesses_know_is_awaited() {
        let (mut replicas, mut status) = (Replicas::default(), status(10, &[]));
        replicas.observe(&status, None, seconds(0));
        assert!(replicas.needs_witnesses(&status));
        replicas.witnessed(&status, 1, seconds(0));
        assert!(!replicas.needs_witnesses(&status) && !replicas.are_enough(0));
        status.connects += 1;
        status.replicas.insert("a".to_owned(), 10);
        replicas.observe(&status, None, seconds(1));
        assert!(replicas.needs_witnesses(&status));
        replicas.witnessed(&status, 1, seconds(1));
        assert!(replicas.are_enough(1));
    }

    #[test]
    fn without_offsets_the_replies_to_wait_show_a_delay() {
        let mut replicas = Replicas::default();
        for (second, confirmed, is_overdue) in
            [(0, None, false), (9, None, false), (10, Some(0), false), (14, None, true)]
        {
            replicas.observe(&status(0, &[("a", 0)]), confirmed, seconds(second));
            assert_eq!(replicas.has_overdue(seconds(second)), is_overdue, "after {second} s");
        }
    }

    #[test]
    fn without_offsets_one_wait_in_ten_seconds_asks_for_a_replica_that_was_given_up() {
        let mut replicas = Replicas::default();
        let status = status(0, &[("a", 0)]);
        replicas.observe(&status, Some(0), seconds(0));
        replicas.give_up_overdue(seconds(5));
        assert_eq!([10, 10, 19, 20].map(|second| replicas.next_wait(seconds(second))), [1, 0, 0, 1]);
        replicas.observe(&status, Some(0), seconds(20));
        assert!(replicas.are_enough(0));
        replicas.observe(&status, Some(1), seconds(30));
        assert!(!replicas.are_enough(0));
    }
}
