//! The roles of a process (`RECADERO_ROLES`).

/// The roles of this process.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Roles {
    /// Moves events from RabbitMQ to the store.
    pub router: bool,
    /// Delivers events to endpoints.
    pub deliverer: bool,
    /// Serves the API and the console.
    pub api: bool,
    /// Sends notices.
    pub notifier: bool,
}

impl Roles {
    /// The names of the active roles, joined with `+`.
    pub fn name(self) -> String {
        let Self { router, deliverer, api, notifier } = self;
        let roles = [(router, "router"), (deliverer, "deliverer"), (api, "api"), (notifier, "notifier")];
        roles.iter().filter(|(is_active, _)| *is_active).map(|(_, name)| *name).collect::<Vec<_>>().join("+")
    }
}
