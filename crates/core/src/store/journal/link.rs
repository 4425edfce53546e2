//! What a store remembers of its archive. The archive's module `identity` has the rules.

use crate::names;

/// Which archive belongs to a store.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct ArchiveLink {
    /// Whether it has to be there.
    pub state: LinkState,
    /// Its identity, or 0.
    pub identity: u64,
}

names! {
    /// Whether a store expects an archive.
    ///
    /// The names are stored.
    #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
    pub enum LinkState {
        /// Only its journals can tell, as after the release of format 5.
        #[default]
        Unknown = "unknown",
        /// The archive was off, so an empty one may begin.
        Off = "off",
        /// The identity is chosen, and may not have reached the storage.
        Beginning = "beginning",
        /// It has.
        Linked = "linked",
        /// The store was adopted without its archive, and may be a copy. Only an empty one may begin.
        Left = "left",
    }
    with parse;
}
