//! The id of an event or a contact as a segment of a path, in a form that survives proxies.
//!
//! Percent-encoding does not protect a slash: nginx decodes `%2F` when it removes a prefix, and then merges slashes and
//! resolves dots. So an id can also be written as `~base64~`, followed by its base64url.
//!
//! Rejected: routes with wildcards. They cannot tell the id `a/skip` from an action, or restore the `//` of a URL.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

const PREFIX: &str = "~base64~";

/// The segment for an id. `None` if percent-encoding is enough.
pub fn protect(id: &str) -> Option<String> {
    let is_needed = id.contains(['/', '\\']) || id.starts_with(PREFIX) || [".", ".."].contains(&id);
    is_needed.then(|| format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(id)))
}

/// The id in a segment whose percent-encoding is already decoded.
pub fn id_of(segment: &str) -> String {
    let bytes = segment.strip_prefix(PREFIX).and_then(|rest| URL_SAFE_NO_PAD.decode(rest.trim_end_matches('=')).ok());
    match bytes.map(String::from_utf8) {
        Some(Ok(id)) if !id.is_empty() => id,
        _ => segment.to_owned(),
    }
}
