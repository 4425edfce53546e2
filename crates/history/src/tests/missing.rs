//! Missing periods, and what follows from them.

use recadero_core::store::archive::Lack;
use recadero_core::store::scans::Progress;

use super::fixtures::{failure, gap, missing};
use crate::Cause::{Expired, ExpiredUnread, Gap, NotKept, NotSearched, Unreadable};
use crate::answer::ALL_TIME;
use crate::{Answer, Limit, Missing};

#[test]
fn each_lack_of_the_archive_is_a_period_with_its_cause() {
    for (lack, expected) in [
        (Lack::Expired(10..20), vec![(10..20, Expired)]),
        (Lack::Expired(20..20), vec![]),
        (Lack::ExpiredUnread(gap(10, 20)), vec![(10..21, ExpiredUnread)]),
        (Lack::Gap(gap(10, 10)), vec![(10..11, Gap)]),
        (Lack::Unreadable, vec![(ALL_TIME, Unreadable)]),
        (Lack::NotCounted, vec![(ALL_TIME, NotSearched(Limit::Count))]),
    ] {
        assert_eq!(Missing::of_archive(&[lack.clone(), lack.clone()]).periods(), expected, "{lack:?}");
    }
}

#[test]
fn a_period_is_missing_only_if_both_sources_lack_it_or_one_is_unreadable() {
    for (one, other, expected) in [
        (vec![(0..50, Expired)], vec![], vec![]),
        (vec![(0..50, Expired)], vec![(50..60, NotKept)], vec![]),
        (vec![(0..50, Expired)], vec![(0..20, NotKept)], vec![(0..20, Expired), (0..20, NotKept)]),
        (vec![(10..30, Gap), (70..80, Gap)], vec![(20..60, NotKept)], vec![(20..30, Gap), (20..30, NotKept)]),
        (vec![(ALL_TIME, Unreadable)], vec![], vec![(ALL_TIME, Unreadable)]),
        (vec![], vec![(ALL_TIME, Unreadable)], vec![(ALL_TIME, Unreadable)]),
    ] {
        assert_eq!(missing(&one).in_both(missing(&other)).periods(), expected, "{one:?} and {other:?}");
    }
    assert!(Missing::default().in_both(Missing::after_failure(failure())).require_finished().is_err());
    assert!(Missing::after_failure(failure()).in_both(Missing::default()).require_finished().is_err());
}

#[test]
fn each_cause_says_whether_an_answer_is_incomplete_interrupted_or_worth_another_try() {
    let endpoints = |has_timed_out| NotSearched(Limit::Endpoints { searched: 1, total: 2, has_timed_out });
    for (cause, is_incomplete, is_interrupted, is_unfinished) in [
        (Expired, false, false, false),
        (NotKept, false, false, false),
        (NotSearched(Limit::Count), false, false, false),
        (endpoints(false), false, false, false),
        (ExpiredUnread, true, false, false),
        (Gap, true, false, false),
        (Unreadable, true, true, false),
        (endpoints(true), true, true, true),
        (NotSearched(Limit::Backlog(Progress { searched: 1, left: 1 })), true, true, true),
    ] {
        let missing = Missing::of(10..20, cause);
        assert_eq!(missing.is_incomplete(), is_incomplete, "{cause:?}");
        assert_eq!(missing.is_interrupted(), is_interrupted, "{cause:?}");
        assert_eq!(missing.require_finished().is_err(), is_unfinished, "{cause:?}");
    }
}

#[test]
fn the_times_and_limits_of_an_answer_follow_from_its_periods() {
    let count = NotSearched(Limit::Count);
    let all = missing(&[(5..9, ExpiredUnread), (0..10, Expired), (40..50, Gap), (1..2, count), (3..4, count)]);
    assert_eq!(all.gaps(), [gap(5, 8), gap(40, 49)]);
    assert_eq!(all.limits(), [Limit::Count]);
    assert_eq!(all.kept_since_ms(), Some(10));
    assert_eq!(all.until_ms(), Some(49));
    assert_eq!(Missing::default().kept_since_ms(), None);
    assert_eq!(Missing::default().until_ms(), None);
}

#[test]
fn a_later_step_of_a_search_keeps_what_an_earlier_one_could_not_read() {
    let mut later = Missing::default();
    later.carry_over(missing(&[(0..10, Expired), (20..30, Gap), (ALL_TIME, Unreadable), (0..5, NotKept)]));
    assert_eq!(later.periods(), [(ALL_TIME, Unreadable), (0..5, NotKept)]);
}

#[test]
fn an_empty_answer_is_an_error_if_the_archive_has_failed() {
    for (rows, missing, is_error) in [
        (vec![], Missing::after_failure(failure()), true),
        (vec![1], Missing::after_failure(failure()), false),
        (vec![], Missing::of(10..20, Gap), false),
    ] {
        assert_eq!(Answer::<u8>::new(rows, missing).unless_empty_by_failure().is_err(), is_error);
    }
}
