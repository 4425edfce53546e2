//! The preset changes only defaults.

use super::super::preset::GENERAL_DEFAULTS;
use super::*;

/// All that the parts of the preset decide.
fn decided(pairs: &[(&str, &str)]) -> String {
    let settings = with(&[pairs, &[("extra-event-types", "order.paid")]].concat()).expect("valid");
    format!("{:?}", (settings.policy, settings.event_types, settings.console))
}

#[test]
fn the_contract_has_its_table_and_each_part_can_be_set_back() {
    let contract = include_str!("../../../docs/reference/configuration.md");
    let section = contract.split("\n## Preset\n").nth(1).and_then(|rest| rest.split("\n#").next()).expect("a section");
    let rows = section.lines().filter(|row| row.contains(" | `RECADERO_")).map(|row| {
        let cells: Vec<_> = row.split('`').skip(1).step_by(2).collect();
        let [.., variable, value, default] = cells[..] else { panic!("{row}") };
        let (flag, ..) = definitions().find(|(_, known, _)| known == variable).expect("an option");
        (flag, value, default)
    });
    let rows: Vec<_> = rows.collect();
    assert_eq!(rows.iter().map(|(flag, value, _)| (flag.as_str(), *value)).collect::<Vec<_>>(), GENERAL_DEFAULTS);

    let mut pairs = vec![("preset", "general")];
    assert_eq!(decided(&pairs), decided(&GENERAL_DEFAULTS));
    for (flag, _, default) in &rows {
        let before = decided(&pairs);
        pairs.push((flag, default));
        assert_ne!(decided(&pairs), before, "{flag}");
    }
    assert_eq!(decided(&pairs), decided(&[]));
}

#[test]
fn a_catalogue_that_accepts_nothing_is_refused() {
    let error = with(&[("preset", "general"), ("unknown-event-types", "reject")]).expect_err("no types");
    assert!(error.problem.starts_with("no event would be accepted"), "{error}");
}

#[test]
fn backlogs_borrow_unless_a_limit_is_below_its_default() {
    for preset in ["", "general"] {
        let borrows = |pairs: &[(&str, &str)]| {
            with(&[pairs, &[("preset", preset)]].concat()).expect("valid").policy.backlog_borrow
        };
        assert!(borrows(&[]));
        assert!(!borrows(&[("backlog-borrow", "false")]));
        assert!(borrows(&[("backlog-max-events", "100000"), ("backlog-max-bytes", "65536KiB")]));
        assert!(borrows(&[("backlog-max-events", "200000")]));
        assert!(borrows(&[("backlog-max-bytes", "1GiB")]));
        assert!(!borrows(&[("backlog-max-events", "99999"), ("backlog-max-bytes", "1GiB")]));
        assert!(!borrows(&[("backlog-max-bytes", "1MiB")]));
        assert!(borrows(&[("backlog-max-bytes", "1MiB"), ("backlog-borrow", "true")]));
    }
}
