//! How far back a log reaches.

use recadero_core::store::history::LogReach;

use super::fixtures::{EXTENT, gap};
use crate::Extent;
use crate::reach::Files::{Checked, Unchecked};
use crate::reach::{Lifetime, extend};

#[test]
fn a_log_is_complete_from_when_either_source_is() {
    let log = |oldest_ms, complete_ms| LogReach {
        oldest_ms: Some(oldest_ms),
        complete_since_ms: Some(complete_ms),
        cut_ms: None,
    };
    let cut = |log: LogReach| LogReach { cut_ms: Some(850), ..log };
    let empty = LogReach::default();
    let old = Lifetime { start_ms: 10, is_young: false };
    let young = Lifetime { start_ms: 300, is_young: true };
    let with_gap = EXTENT.with_gap(Some(gap(400, 449)));
    let with_late_gap = EXTENT.with_gap(Some(gap(700, 899)));
    let lost_writes = Extent { writes_lost_ms: Some(900), ..EXTENT };
    for (case, stored, extent, files, lifetime, expected) in [
        ("the archive is longer", log(500, 600), EXTENT, Checked, old, log(100, 100)),
        ("the store is longer", log(20, 30), EXTENT, Checked, old, log(20, 30)),
        ("the endpoint is newer than the archive", log(500, 600), EXTENT, Checked, young, log(300, 300)),
        ("a gap before the store's rows", log(500, 600), with_gap, Checked, old, log(100, 450)),
        ("the store covers a gap", log(200, 350), with_gap, Checked, old, log(100, 350)),
        ("only the journal is certain", log(850, 900), EXTENT, Unchecked, old, log(100, 800)),
        ("a gap after the files", empty, with_late_gap, Unchecked, old, log(100, 900)),
        ("unchecked files do not count against the store", log(500, 600), EXTENT, Unchecked, old, log(100, 600)),
        ("the store's rows have expired", empty, EXTENT, Checked, old, log(100, 100)),
        ("there never was a row", empty, EXTENT, Checked, young, empty),
        ("the store has lost its rows", empty, lost_writes, Checked, young, log(300, 300)),
        ("the store's rows were cut", cut(empty), EXTENT, Checked, young, cut(log(300, 300))),
    ] {
        assert_eq!(extend(stored, &extent, files, lifetime), expected, "{case}");
    }
}

#[test]
fn an_extent_has_the_latest_gap_since_the_archive_begins() {
    for (known, found, expected) in [
        (None, None, None),
        (None, Some(gap(10, 99)), None),
        (None, Some(gap(10, 100)), Some(gap(100, 100))),
        (Some(gap(200, 300)), None, Some(gap(200, 300))),
        (Some(gap(200, 300)), Some(gap(150, 160)), Some(gap(200, 300))),
        (Some(gap(200, 300)), Some(gap(400, 500)), Some(gap(400, 500))),
    ] {
        assert_eq!(Extent { gap: known, ..EXTENT }.with_gap(found).gap, expected, "{known:?} and {found:?}");
    }
}
