//! The link from a message to its subject, such as `https://app.example/inbox/{contact.id}`.
//!
//! The operator writes the scheme and the host, and strangers write the values. So placeholders come after the host, and their
//! values are percent-encoded. A link that was cut or has a hole could lead to another contact, so it is whole or left out.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use url::{Position, Url};

use super::template::replace;
use super::values::Values;

/// The longest link, in bytes. It leaves half of Discord's message for the text.
const LINK_BYTES_MAX: usize = 1_000;

/// The placeholder for the id of the event's workspace. All others are paths in the event.
const WORKSPACE: &str = "workspace";

/// All characters that can have a meaning in a URL.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The characters that end a link in the markup of some service.
const ENDS_LINK: &str = "<>|\"`\\";

/// A valid URL with placeholders.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LinkTemplate {
    text: String,
    host: String,
    /// The placeholders, apart from [`WORKSPACE`].
    paths: Vec<String>,
}

/// A link with its values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    /// It has no white space, and nothing else that would end it in a message.
    pub url: String,
    /// The words for a service that shows them in place of the URL.
    pub label: String,
}

impl LinkTemplate {
    /// Reads an operator's link.
    ///
    /// # Errors
    ///
    /// The mistake, as a sentence without its subject.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let mut paths = Vec::new();
        let without_values = replace(text, |path| {
            if path.is_empty() {
                return Err("has an empty placeholder; write a path, as in {contact.id}".to_owned());
            }
            if path != WORKSPACE {
                paths.push(path.to_owned());
            }
            Ok(String::new())
        })?;
        let ends_link = |c: &char| c.is_whitespace() || c.is_control() || ENDS_LINK.contains(*c);
        if let Some(character) = without_values.chars().find(ends_link) {
            return Err(format!("has the character {character:?}; write it in percent-encoding"));
        }
        if text.len() > LINK_BYTES_MAX {
            return Err(format!("is longer than {LINK_BYTES_MAX} bytes"));
        }
        let host = host_of(text)?;
        Ok(Self { text: text.to_owned(), host, paths })
    }

    /// Checks that one of these samples has each placeholder, which finds misspelt ones.
    ///
    /// # Errors
    ///
    /// As for [`Self::parse`].
    pub fn check(&self, samples: &[&str]) -> Result<(), String> {
        for path in &self.paths {
            let mut found = samples.iter().filter_map(|sample| Values::of(sample.as_bytes()).json(path)).peekable();
            if found.peek().is_none() {
                return Err(format!(
                    "has {{{path}}}, which no sample has; write a path such as {{contact.id}}, or add the value to a sample"
                ));
            }
            if found.all(|json| json.starts_with(['{', '['])) {
                return Err(format!("has {{{path}}}, which is no text; name one of the values in it"));
            }
        }
        Ok(())
    }

    /// The link for an event. `None` if a value is missing, or the link would be too long.
    pub(super) fn fill(&self, workspace: &str, values: &Values<'_>, language: &str) -> Option<Link> {
        let encoded = |path: &str| {
            let value = if path == WORKSPACE { workspace.to_owned() } else { values.exact(path)? };
            // A browser reads `..` as a step up in the path, even in percent-encoding.
            if matches!(value.as_str(), "" | "." | "..") {
                return None;
            }
            Some(utf8_percent_encode(&value, RESERVED).to_string())
        };
        let url = replace(&self.text, |path| encoded(path).ok_or_else(String::new)).ok()?;
        if url.len() > LINK_BYTES_MAX {
            return None;
        }
        let open_in = if language == "es" { "Abrir en" } else { "Open in" };
        Some(Link { url, label: format!("{open_in} {}", self.host) })
    }
}

/// The host of a link, if no value can change it.
fn host_of(text: &str) -> Result<String, String> {
    let expected = || "must begin with https:// or http:// and a host, as in https://app.example.com/inbox".to_owned();
    let after_scheme = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).ok_or_else(expected)?;
    let authority = after_scheme.split(['/', '?', '#']).next().unwrap_or_default();
    if authority.contains('{') {
        return Err("has a placeholder in its host; placeholders must follow the first / after it".to_owned());
    }
    if authority.contains('@') {
        return Err("has credentials, which every channel would see; remove them".to_owned());
    }
    let origin = Url::parse(&format!("https://{authority}")).map_err(|_| expected())?;
    Ok(origin[Position::BeforeHost..Position::AfterHost].to_owned())
}
