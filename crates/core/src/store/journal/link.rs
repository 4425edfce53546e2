//! What a store remembers of its archive. The archive's module `identity` has the rules.

/// Which archive belongs to a store.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ArchiveLink {
    /// Whether it has to be there.
    pub state: LinkState,
    /// Its identity, or 0.
    pub identity: u64,
}

/// Whether a store expects an archive.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum LinkState {
    /// Only its journals can tell, as after the release of format 5.
    #[default]
    Unknown,
    /// The archive was off, so an empty one may begin.
    Off,
    /// The identity is chosen, and may not have reached the storage.
    Beginning,
    /// It has.
    Linked,
    /// The store was adopted without its archive, and may be a copy. Only an empty one may begin.
    Left,
}

impl LinkState {
    /// The name that is stored.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Off => "off",
            Self::Beginning => "beginning",
            Self::Linked => "linked",
            Self::Left => "left",
        }
    }

    /// The state with a name.
    pub fn parse(name: &str) -> Self {
        let known = [Self::Off, Self::Beginning, Self::Linked, Self::Left];
        known.into_iter().find(|state| state.as_str() == name).unwrap_or_default()
    }
}
