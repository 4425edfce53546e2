//! The access that a workspace token or a console session gives.

use recadero_core::ids::WorkspaceId;

use crate::access::scopes::Scopes;

/// Flags in the first byte of an encoded grant.
const READ_ONLY: u8 = 1;
const HAS_GENERATION: u8 = 2;
/// Set if the scopes are neither all nor those of a read-only token.
const HAS_SCOPES: u8 = 4;
const HAS_NAME: u8 = 8;

/// The longest lifetime of a workspace token, in seconds: a year.
pub const TOKEN_TTL_MAX_S: u64 = 365 * 24 * 60 * 60;

/// The longest name of a token, in characters. Encoded, its length fits into a byte.
pub const TOKEN_NAME_CHARS_MAX: usize = 60;

/// Access to one workspace.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Grant {
    pub workspace: WorkspaceId,
    /// What the bearer may do.
    pub scopes: Scopes,
    /// The name of the token, or an empty string.
    pub name: String,
    /// When the access ends, in Unix seconds.
    pub until_s: u64,
    /// The generation of the workspace's tokens at the time of the grant. Revoking the tokens increases it.
    pub generation: u64,
}

impl Grant {
    /// Encodes the flags, the end, the generation unless it is 0, the scopes and the name if a flag says so, and the id of
    /// the workspace.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut flags = match self.scopes {
            Scopes::ALL => 0,
            Scopes::READ_ONLY => READ_ONLY,
            _ => HAS_SCOPES,
        };
        flags |= if self.generation > 0 { HAS_GENERATION } else { 0 };
        flags |= if self.name.is_empty() { 0 } else { HAS_NAME };
        let mut bytes = vec![flags];
        bytes.extend(self.until_s.to_be_bytes());
        if self.generation > 0 {
            bytes.extend(self.generation.to_be_bytes());
        }
        if flags & HAS_SCOPES > 0 {
            bytes.push(self.scopes.to_byte());
        }
        if let Some(length) = u8::try_from(self.name.len()).ok().filter(|length| *length > 0) {
            bytes.push(length);
            bytes.extend(self.name.as_bytes());
        }
        bytes.extend(self.workspace.as_str().as_bytes());
        bytes
    }

    /// Reads a grant from its bytes. `None` if they are not one.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (flags, rest) = bytes.split_first()?;
        let (until_s, mut rest) = rest.split_first_chunk()?;
        let mut generation = 0;
        if flags & HAS_GENERATION > 0 {
            let (bytes, others) = rest.split_first_chunk()?;
            (generation, rest) = (u64::from_be_bytes(*bytes), others);
        }
        let mut scopes = if flags & READ_ONLY > 0 { Scopes::READ_ONLY } else { Scopes::ALL };
        if flags & HAS_SCOPES > 0 {
            let (byte, others) = rest.split_first()?;
            (scopes, rest) = (Scopes::from_byte(*byte)?, others);
        }
        let mut name = "";
        if flags & HAS_NAME > 0 {
            let (length, others) = rest.split_first()?;
            let (text, others) = others.split_at_checked(usize::from(*length))?;
            (name, rest) = (std::str::from_utf8(text).ok()?, others);
        }
        let workspace = WorkspaceId::parse(std::str::from_utf8(rest).ok()?)?;
        let until_s = u64::from_be_bytes(*until_s);
        let grant = Self { workspace, scopes, name: name.to_owned(), until_s, generation };
        // A grant has one valid encoding: no other flags, and no generation of 0.
        (grant.to_bytes() == bytes).then_some(grant)
    }
}
