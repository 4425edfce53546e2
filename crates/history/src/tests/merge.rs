//! What the merge does with each field of an answer, and how the rows of both sources become one page.

use super::fixtures::{attempt, attempts, failure, missing, numbers};
use crate::Cause::{Expired, NotKept};
use crate::attempts::{cut_to_page, unite};
use crate::merge::{BySource, merge};
use crate::{Answer, Missing};

fn merged(stored: Answer<&'static str>, archived: Answer<&'static str>) -> Answer<&'static str> {
    merge(BySource { stored, archived }, |rows| [rows.stored, rows.archived].concat())
}

#[test]
fn the_merge_has_the_rows_of_both_and_lacks_what_both_lack() {
    let stored = Answer::new(vec!["stored"], missing(&[(0..80, NotKept)]));
    let archived = Answer::new(vec!["archived"], missing(&[(0..50, Expired)]));
    let answer = merged(stored, archived);
    assert_eq!(answer.rows, ["stored", "archived"]);
    assert_eq!(answer.missing.periods(), [(0..50, Expired), (0..50, NotKept)]);
}

#[test]
fn the_next_page_begins_where_the_archive_has_stopped_or_else_the_store() {
    let at = |next| Answer { next: Some(next), ..Answer::default() };
    let caught_up_at = |next| Answer { has_caught_up: true, ..at(next) };
    for (stored, archived, next, has_more) in [
        (Answer::default(), Answer::default(), None, false),
        (at(1), Answer::default(), Some(1), true),
        (at(1), at(2), Some(2), true),
        (at(1), caught_up_at(2), Some(2), false),
        (caught_up_at(1), at(2), Some(2), true),
        (caught_up_at(1), Answer::default(), Some(1), false),
    ] {
        let answer = merged(stored, archived);
        assert_eq!((answer.next, answer.has_more()), (next, has_more));
    }
}

#[test]
fn the_merge_has_stopped_early_if_either_source_has() {
    let answer = |has_stopped_early| Answer { has_stopped_early, ..Answer::default() };
    for (stored, archived, expected) in [(false, false, false), (true, false, true), (false, true, true)] {
        assert_eq!(merged(answer(stored), answer(archived)).has_stopped_early, expected);
    }
}

#[test]
fn an_attempt_is_listed_once_and_whole_even_if_its_number_repeats() {
    let mut summary = attempt(2);
    summary.row = summary.row.summary();
    let mut after_lost_writes = attempt(3);
    after_lost_writes.at_ms += 1;
    let rows = unite(BySource { stored: vec![attempt(4), after_lost_writes, summary], archived: attempts(&[3, 2, 1]) });
    assert_eq!(Vec::from_iter(rows.iter().map(|row| row.at_ms)), [400, 301, 300, 200, 100]);
    assert!(rows.iter().all(|attempt| !attempt.row.is_summary()));
}

#[test]
fn a_page_of_attempts_ends_at_its_limit_or_where_the_archive_has_stopped() {
    let failed = || Missing::after_failure(failure());
    // The rows, where the archive has stopped and what it lacks; then the page of at most 2, its cursor, and whether it is short.
    for (rows, stopped_at, missing, page, next, has_stopped_early) in [
        (vec![5, 4], None, Missing::default(), vec![5, 4], None, false),
        (vec![5, 4, 3], None, Missing::default(), vec![5, 4], Some(4), false),
        (vec![5, 4, 4, 3], None, Missing::default(), vec![5], Some(5), false),
        (vec![4, 4, 4, 3], None, Missing::default(), vec![4, 4, 4], Some(4), false),
        (vec![9, 2], Some(7), Missing::default(), vec![9], Some(7), true),
        (vec![9, 7, 2], Some(7), Missing::default(), vec![9, 7], Some(7), false),
        (vec![5], None, failed(), vec![5], Some(5), false),
        (vec![1], None, failed(), vec![1], None, false),
    ] {
        let cut = cut_to_page(Answer { next: stopped_at, ..Answer::new(attempts(&rows), missing) }, 2);
        assert_eq!((numbers(&cut.rows), cut.next, cut.has_stopped_early), (page, next, has_stopped_early), "{rows:?}");
    }
}
