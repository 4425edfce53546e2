//! Reads YAML, of which JSON is a part, so that text stays text.
//!
//! A value without quotes is what its field needs: `id: 007` is text. Where any value may stand, it is a number only if JSON
//! would write it so, and `NO` is Norway. An error has the line and the field, and never a value.
//!
//! Rejected: the deserializer of serde-saphyr, of which only the parser is used. It guesses types by the rules of YAML 1.1,
//! rounds long numbers, and shows the lines around an error, with their passwords.

mod scalar;
mod syntax;
mod tree;
mod value;

use recadero_core::decide::input::mistake::Mistake;
use serde::Serialize;
use serde::de::DeserializeOwned;

use self::tree::Node;
pub use self::value::PATTERN;
use self::value::Value;

/// Writes a value so that it is read as it was. A block of text would lose empty lines at its end.
pub fn write(value: &impl Serialize) -> anyhow::Result<String> {
    let yaml = serde_saphyr::to_string_with_options(value, serde_saphyr::ser_options! { prefer_block_scalars: false })?;
    // A name in a pattern can begin with what looks like indentation. JSON has it in quotes.
    Ok(if syntax::with_plain_indentation(&yaml) == yaml { yaml } else { serde_json::to_string_pretty(value)? + "\n" })
}

/// A parsed file.
pub struct Document(std::rc::Rc<Node>);

impl Document {
    pub fn parse(text: &str) -> Result<Self, Mistake> {
        tree::parse(text).map(Self)
    }

    /// Reads the file into a type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Mistake> {
        serde_path_to_error::deserialize(Value { node: &self.0, key: "" }).map_err(|error| Mistake {
            place: error.inner().place,
            ..Mistake::of_serde(error.path(), &error.inner().message)
        })
    }

    /// A mistake in the field with this path, such as `workspaces[0].plan`. If the file lacks the field, the place is that of
    /// the nearest one around it.
    pub fn mistake(&self, field: String, sentence: String) -> Mistake {
        let mut node = &*self.0;
        for step in field.split(['.', '[']) {
            let Some(child) = node.child(step.trim_end_matches(']')) else { break };
            node = child;
        }
        Mistake { place: Some(node.place), field, sentence }
    }
}

#[cfg(test)]
mod tests;
