//! Counts the processes in `meta` by their roles.

use recadero_core::process::roles::{Census, Roles};
use recadero_core::security::tls::roles_in_client_name;

use crate::schema::texts::ProcessText;

/// What a process writes if none of its roles works.
const NO_ROLE: &str = "none";

/// The field `working` of the record `process`.
pub(crate) fn working_text(working: Roles) -> String {
    if working == Roles::default() { NO_ROLE.to_owned() } else { working.name() }
}

/// Counts the live processes.
pub(crate) fn count<'a>(processes: impl IntoIterator<Item = ProcessText<'a>>) -> Census {
    let all = Roles::select(|_| true);
    let mut census = Census::default();
    for process in processes {
        let roles = roles_in_client_name(process.name).map_or(all, Roles::from_name);
        census.add(roles, process.working.map(Roles::from_name));
    }
    census
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For each role, the processes that work, fail and do not say.
    fn counts(records: &[&str]) -> Vec<(u32, u32, u32)> {
        let census = count(records.iter().map(|record| ProcessText::parse(record).unwrap()));
        census.roles().map(|(_, it)| (it.working, it.failing, it.unknown)).collect()
    }

    #[test]
    fn the_roles_of_a_process_that_does_not_name_them_are_unknown() {
        let new = ["1 5 0.3.0 - recadero-router+api@a api", "1 5 0.3.0 - recadero-router@b none"];
        assert_eq!(counts(&new), [(0, 2, 0), (0, 0, 0), (1, 0, 0), (0, 0, 0)]);
        assert_eq!(counts(&["1 4 0.2.0 m recadero-deliverer@c"]), [(0, 0, 0), (0, 0, 1), (0, 0, 0), (0, 0, 0)]);
        assert_eq!(counts(&["1 4 0.2.0 - -"]), [(0, 0, 1); 4], "a process without a name can have any role");
    }
}
