//! Reads YAML, of which JSON is a part, so that text stays text.
//!
//! A value without quotes is what its field needs: `id: 007` is text. Where any value may stand, it is a number only if JSON
//! would write it so, and `NO` is Norway. An error has the line and the field, and never a value.
//!
//! Forms like `.5` and `1_000` are numbers too, and only `true` and `false` are Booleans. Anchors and merge keys work.
//! A name, description or use in a folded block loses its final line break.
//!
//! Rejected: the deserializer of serde-saphyr, of which only the parser is used. It guesses types by the rules of YAML 1.1,
//! rounds long numbers, and shows the lines around an error, with their passwords.

mod scalar;
mod syntax;
mod tree;
mod value;

use recadero_core::parsing::input::mistake::Mistake;
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::tree::Node;
pub use self::value::PATTERN;
use self::value::{IsIgnored, Value};

/// Writes a value so that it is read as it was. A block of text would lose empty lines at its end.
pub fn write(value: &impl Serialize) -> anyhow::Result<String> {
    let yaml = serde_saphyr::to_string_with_options(value, serde_saphyr::ser_options! { prefer_block_scalars: false })?;
    if syntax::with_plain_indentation(&yaml) == yaml && !yaml.contains(needs_escape) {
        return Ok(yaml);
    }
    // A customer's text begins with what looks like indentation, or needs an escape. JSON has every text in quotes.
    let mut json = String::new();
    for character in serde_json::to_string_pretty(value)?.chars() {
        match needs_escape(character) {
            true => json += &format!("\\u{:04x}", u32::from(character)),
            false => json.push(character),
        }
    }
    Ok(json + "\n")
}

/// Whether JSON allows a character as it is, but YAML does not.
fn needs_escape(character: char) -> bool {
    matches!(character, '\u{7f}'..='\u{9f}' | '\u{fffe}' | '\u{ffff}')
}

/// A parsed file.
pub struct Document {
    root: std::rc::Rc<Node>,
    /// How much its aliases stand for.
    pub alias_bytes: usize,
}

impl Document {
    pub fn parse(text: &str) -> Result<Self, Mistake> {
        tree::parse(text).map(|(root, alias_bytes)| Self { root, alias_bytes })
    }

    /// The number of entries in the list that a field at the top has.
    pub fn count(&self, field: &str) -> usize {
        match self.root.child(field).map(|node| &node.kind) {
            Some(tree::Kind::List(entries)) => entries.len(),
            _ => 0,
        }
    }

    /// Reads the file into a type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Mistake> {
        self.read_ignoring(|_, _| false)
    }

    /// Like [`Document::read`], but some unknown fields are no mistakes. Their struct must not have `deny_unknown_fields`.
    pub fn read_ignoring<T: DeserializeOwned>(&self, is_ignored: IsIgnored) -> Result<T, Mistake> {
        serde_path_to_error::deserialize(Value { node: &self.root, key: "", is_ignored }).map_err(|error| Mistake {
            place: error.inner().place,
            ..Mistake::of_serde(error.path(), &error.inner().message)
        })
    }

    /// A mistake in the field with this path, such as `workspaces[0].plan`. If the file lacks the field, the place is that of
    /// the nearest one around it.
    pub fn mistake(&self, field: String, sentence: String) -> Mistake {
        let mut node = &*self.root;
        for step in field.split(['.', '[']) {
            let Some(child) = node.child(step.trim_end_matches(']')) else { break };
            node = child;
        }
        Mistake { place: Some(node.place), field, sentence }
    }

    /// The lines on which a comment follows a value without quotes, in or below a field with one of these names. `#` may
    /// have been meant as part of that value. `text` is what was parsed.
    pub fn commented_values(&self, text: &str, names: &[&str]) -> Vec<usize> {
        let lines: Vec<_> = if text.contains('#') { text.lines().collect() } else { return Vec::new() };
        let (mut found, mut unvisited) = (std::collections::BTreeSet::new(), vec![(&*self.root, false)]);
        while let Some((node, is_named)) = unvisited.pop() {
            match &node.kind {
                tree::Kind::Fields(fields) => {
                    unvisited.extend(fields.iter().map(|it| (&*it.value, is_named || names.contains(&&*it.name))));
                }
                tree::Kind::List(entries) => unvisited.extend(entries.iter().map(|entry| (&**entry, is_named))),
                tree::Kind::Plain(value) if is_named => {
                    let line = lines.get(node.place.0 - 1).copied().unwrap_or_default();
                    let mut before_comments = line.match_indices('#').map(|(at, _)| line[..at].trim_end());
                    found.extend(before_comments.any(|before| before.ends_with(&**value)).then_some(node.place.0));
                }
                _ => {}
            }
        }
        found.into_iter().collect()
    }
}

#[cfg(test)]
mod tests;
