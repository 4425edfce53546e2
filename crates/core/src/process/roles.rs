//! The roles of a process (`RECADERO_ROLES`), and how many processes of an installation perform each.

use crate::names;

names! {
    /// A part of the service.
    ///
    /// `RECADERO_ROLES` lists the names.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Role {
        Router = "router",
        Deliverer = "deliverer",
        Api = "api",
        Notifier = "notifier",
    }
    with all;
}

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
    /// The roles that are selected.
    pub fn select(is_selected: impl Fn(Role) -> bool) -> Self {
        let [router, deliverer, api, notifier] = Role::ALL.map(is_selected);
        Self { router, deliverer, api, notifier }
    }

    /// The inverse of [`Self::name`]. Unknown words are ignored.
    pub fn from_name(name: &str) -> Self {
        Self::select(|role| name.split('+').any(|word| word == role.as_str()))
    }

    /// Whether a role is among these.
    pub fn has(self, role: Role) -> bool {
        match role {
            Role::Router => self.router,
            Role::Deliverer => self.deliverer,
            Role::Api => self.api,
            Role::Notifier => self.notifier,
        }
    }

    /// The names of the active roles, joined with `+`.
    pub fn name(self) -> String {
        Role::ALL.into_iter().filter(|role| self.has(*role)).map(Role::as_str).collect::<Vec<_>>().join("+")
    }
}

/// The processes that have one role.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Performers {
    /// Those that say that it works.
    pub working: u32,
    /// Those that say that it does not.
    pub failing: u32,
    /// Those that do not say.
    pub unknown: u32,
}

impl Performers {
    /// Whether it is certain that nobody performs the role.
    pub fn is_missing(self) -> bool {
        self.working == 0 && self.unknown == 0
    }
}

/// The processes of an installation, counted by role.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Census([Performers; Role::ALL.len()]);

impl Census {
    /// Counts a process. `working` is `None` if it does not say which of its roles work.
    pub fn add(&mut self, roles: Roles, working: Option<Roles>) {
        for role in Role::ALL.into_iter().filter(|role| roles.has(*role)) {
            let performers = &mut self.0[role as usize];
            match working {
                Some(working) if working.has(role) => performers.working += 1,
                Some(_) => performers.failing += 1,
                None => performers.unknown += 1,
            }
        }
    }

    /// The processes that have a role.
    pub fn of(self, role: Role) -> Performers {
        self.0[role as usize]
    }

    /// Each role with its processes.
    pub fn roles(self) -> impl Iterator<Item = (Role, Performers)> {
        Role::ALL.into_iter().zip(self.0)
    }
}
