//! Counts the processes in `meta` by their roles.

use recadero_core::roles::{Census, Roles};
use recadero_core::tls::roles_in_client_name;

use crate::schema::texts::ProcessText;

/// The first format whose processes all register.
const FORMAT_REGISTERED: u64 = 4;

/// What a process writes if none of its roles works.
const NO_ROLE: &str = "none";

/// The field `working` of the record `process`.
pub(crate) fn working_text(working: Roles) -> String {
    if working == Roles::default() { NO_ROLE.to_owned() } else { working.name() }
}

/// Counts the live processes of a store with this format.
pub(crate) fn count<'a>(processes: impl IntoIterator<Item = ProcessText<'a>>, format: u64) -> Census {
    let all = Roles::select(|_| true);
    let mut census = Census::default();
    for process in processes {
        let roles = roles_in_client_name(process.name).map_or(all, Roles::from_name);
        census.add(roles, process.working.map(Roles::from_name));
    }
    if format < FORMAT_REGISTERED {
        census.add(all, None);
    }
    census
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For each role, the processes that work, fail and do not say.
    fn counts(records: &[&str], format: u64) -> Vec<(u32, u32, u32)> {
        let census = count(records.iter().map(|record| ProcessText::parse(record).unwrap()), format);
        census.roles().map(|(_, it)| (it.working, it.failing, it.unknown)).collect()
    }

    #[test]
    fn the_roles_of_an_earlier_release_are_unknown() {
        let new = ["1 5 0.3.0 - recadero-router+api@a api", "1 5 0.3.0 - recadero-router@b none"];
        assert_eq!(counts(&new, 4), [(0, 2, 0), (0, 0, 0), (1, 0, 0), (0, 0, 0)]);
        assert_eq!(counts(&["1 4 0.2.0 m recadero-deliverer@c"], 4), [(0, 0, 0), (0, 0, 1), (0, 0, 0), (0, 0, 0)]);
        assert_eq!(counts(&["1 4 0.2.0 - -"], 4), [(0, 0, 1); 4], "a process without a name can have any role");
        assert_eq!(counts(&[], 3), [(0, 0, 1); 4], "processes of format 3 do not register");
    }
}
