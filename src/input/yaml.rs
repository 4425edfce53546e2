//! Reads YAML, of which JSON is a part, with serde-saphyr. An error has the line and the field, and never a value.
//!
//! A value without quotes is what its field needs: `id: 007` is text. Where any value may stand, serde-saphyr would take `007`
//! and `+47` for numbers, and `NO` for false. They are ids, telephone numbers and countries, so they get quotes first.

mod errors;
mod outline;

use std::borrow::Cow;
use std::collections::HashMap;
use std::sync::OnceLock;

use recadero_core::parsing::input::mistake::Mistake;
use recadero_core::routing::conditions::PatternJson;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use serde_saphyr::granit_parser::{Event, ScalarStyle, Tag};

use self::errors::QUOTE;
use self::outline::{NAME_CHARS_MAX, Node, walk};

/// How much aliases may add to a file, in bytes of text and in values. A few lines of them could otherwise fill the memory.
const ALIAS_BYTES_MAX: usize = 256 << 20;
const ALIAS_VALUES_MAX: usize = 4_000_000;

/// Web pages and word processors indent with it.
const NO_BREAK_SPACE: char = '\u{a0}';

/// Writes a value so that it is read as it was. A block of text would lose empty lines at its end.
pub fn write(value: &impl Serialize) -> anyhow::Result<String> {
    let yaml = serde_saphyr::to_string_with_options(value, serde_saphyr::ser_options! { prefer_block_scalars: false })?;
    if with_plain_indentation(&yaml) == yaml && !yaml.contains(needs_escape) {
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

/// A file with valid syntax.
pub struct Document<'a> {
    text: Cow<'a, str>,
    /// Its document, with quotes around the values that would be misread.
    quoted: String,
    /// The line and the column of each value. Only a file with mistakes needs them.
    places_by_path: OnceLock<HashMap<String, (usize, usize)>>,
}

impl<'a> Document<'a> {
    pub fn parse(text: &'a str) -> Result<Self, Mistake> {
        let text = with_plain_indentation(text);
        let mut misread = Vec::new();
        let document = walk(&text, |node| {
            if loses_its_beginning(node.event) {
                return Err(errors::at(node.place, &format!("has a value that begins with ! or &; {QUOTE}")));
            }
            if let Some(value) = node.plain()
                && would_be_misread(value)
                && text[node.start..].starts_with(value)
            {
                misread.push(node.start..node.start + value.len());
            }
            Ok(())
        })?;
        let mut quoted = String::with_capacity(text.len());
        let mut copied = document.start;
        for value in misread {
            quoted += &format!("{}'{}'", &text[copied..value.start], &text[value.clone()]);
            copied = value.end;
        }
        quoted += &text[copied..document.end];
        Ok(Self { text, quoted, places_by_path: OnceLock::new() })
    }

    /// Reads the file into a type.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Mistake> {
        self.read_with_others().map(|(value, _)| value)
    }

    /// Also returns the paths of the fields that a struct without `deny_unknown_fields` has ignored.
    pub fn read_with_others<T: DeserializeOwned>(&self) -> Result<(T, Vec<String>), Mistake> {
        let mut others = Vec::new();
        let mut track = serde_path_to_error::Track::new();
        let value = serde_saphyr::with_deserializer_from_str_with_options(&self.quoted, self.options(), |yaml| {
            let tracked = serde_path_to_error::Deserializer::new(yaml, &mut track);
            serde_ignored::deserialize(tracked, |path| others.push(outline::path_text(&path)))
        });
        let error = match value {
            Ok(value) => return Ok((value, others)),
            Err(error) => error,
        };
        let path = track.path();
        if let serde_saphyr::Error::SerdeUnknownField { expected, .. } = &error {
            return Err(self.unknown_field(&path.to_string(), expected));
        }
        let mistake = errors::of_value(&path, &error);
        Err(Mistake { place: self.place_of(&path.to_string()), ..mistake })
    }

    /// A mistake in the field with this path, such as `workspaces[0].plan`. If the file lacks the field, the place is that of
    /// the nearest one around it.
    pub fn mistake(&self, field: String, sentence: String) -> Mistake {
        Mistake { place: self.place_of(&field), field, sentence }
    }

    /// The mistake of a field that is none of the `known` ones. In `{password:a,b}`, the names are parts of a password, so a
    /// name is only repeated if it is a word and has a value.
    pub fn unknown_field(&self, field: &str, known: &[&str]) -> Mistake {
        let names = self.places(|node| node.is_name && node.path() == field);
        let values = self.places(|node| !node.is_name && !node.is_empty() && node.path() == field);
        let place = names.first().copied().or_else(|| self.place_of(field));
        let name = field.rsplit('.').next().unwrap_or_default();
        let is_word = |text: &str| text.chars().all(|c| c.is_alphanumeric() || "._-[]".contains(c));
        if is_word(field) && !values.is_empty() {
            return Mistake { place, ..Mistake::of_unknown_field(field, name, known) };
        }
        let sentence = "has an unknown field at this place; write a space after each colon, and put text with a comma in \
                        single quotes";
        Mistake { field: String::new(), place, sentence: sentence.to_owned() }
    }

    /// The lines on which a comment follows a value without quotes, in or below a field with one of these names. `#` may
    /// have been meant as part of that value.
    pub fn commented_values(&self, names: &[&str]) -> Vec<usize> {
        let places = self.places(|node| {
            let Some(value) = node.plain().filter(|_| !node.is_name && !node.is_empty()) else { return false };
            let rest = self.text.get(node.start + value.len()..).unwrap_or_default();
            rest.trim_start_matches([' ', '\t']).starts_with('#') && names.iter().any(|name| node.is_below(name))
        });
        places.into_iter().map(|(line, _)| line).collect()
    }

    /// The place of the first number below a field with this name that would lose digits.
    pub fn rounded_number(&self, name: &str) -> Option<(usize, usize)> {
        let is_rounded = |value: &str| PatternJson::parse(value).is_ok_and(|json| json.to_value().is_string());
        let places = self.places(|node| {
            let number = node.plain().filter(|value| !node.is_name && node.is_below(name) && is_json_number(value));
            number.is_some_and(is_rounded)
        });
        places.first().copied()
    }

    fn place_of(&self, field: &str) -> Option<(usize, usize)> {
        let by_path = self.places_by_path.get_or_init(|| {
            let mut by_path = HashMap::new();
            self.visit(|node| {
                if !node.is_name {
                    by_path.insert(node.path(), node.place);
                }
            });
            by_path
        });
        let mut path = field;
        while !by_path.contains_key(path) && !path.is_empty() {
            path = &path[..path.rfind(['.', '[']).unwrap_or(0)];
        }
        by_path.get(path).copied()
    }

    fn places(&self, is_wanted: impl Fn(&Node<'_>) -> bool) -> Vec<(usize, usize)> {
        let mut places = Vec::new();
        self.visit(|node| places.extend(is_wanted(node).then_some(node.place)));
        places
    }

    fn visit(&self, mut visit: impl FnMut(&Node<'_>)) {
        let walked = walk(&self.text, |node| {
            visit(node);
            Ok(())
        });
        walked.expect("the text was parsed before");
    }

    /// The size of a file has a limit of its own, so only aliases need one here.
    fn options(&self) -> serde_saphyr::Options {
        serde_saphyr::options! {
            with_snippet: false,
            emit_comments: false,
            // Templates put quotes around numbers.
            coerce_quoted_scalars: true,
            alias_limits: serde_saphyr::alias_limits! { max_total_replayed_events: ALIAS_VALUES_MAX },
            budget: serde_saphyr::budget! {
                max_total_scalar_bytes: self.quoted.len() + ALIAS_BYTES_MAX,
                simple_key_max_lookahead: NAME_CHARS_MAX,
                max_events: usize::MAX,
                max_nodes: usize::MAX,
                max_aliases: usize::MAX,
                max_anchors: usize::MAX,
                max_merge_keys: usize::MAX,
                enforce_alias_anchor_ratio: false,
            },
        }
    }
}

/// Whether the beginning of a value, such as a password, was taken for a tag or an anchor.
fn loses_its_beginning(event: &Event<'_>) -> bool {
    let Event::Scalar { value, style, anchor_id, tag, .. } = event else { return false };
    let is_empty = matches!(style, ScalarStyle::Plain { .. }) && ["", "~"].contains(&&**value);
    tag.as_deref().map(Tag::core_suffix) == Some(None) || *anchor_id != 0 && is_empty
}

/// Whether a value without quotes looks like a Boolean or a number, but is text in JSON. Nobody means text by `.5` or `1_000`.
fn would_be_misread(value: &str) -> bool {
    // serde-saphyr ignores no-break spaces and the like around a number.
    if value.trim() != value {
        return !value.contains('\'');
    }
    if ["y", "yes", "n", "no", "on", "off"].iter().any(|word| word.eq_ignore_ascii_case(value)) {
        return true;
    }
    let is_like_number = value.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c))
        && value.chars().all(|c| c.is_ascii_alphanumeric() || "+-._".contains(c));
    if !is_like_number {
        return false;
    }
    let (whole, fraction) = value.trim_start_matches('-').split_once('.').unwrap_or((value, "0"));
    let is_grouped = whole.split('_').skip(1).all(|group| group.len() == 3);
    let whole = if whole.is_empty() { "0".to_owned() } else { whole.replace('_', "") };
    let is_number = is_json_number(value) || is_grouped && is_json_number(&format!("{whole}.{fraction}"));
    !is_number
}

fn is_json_number(text: &str) -> bool {
    text.starts_with(|c: char| c == '-' || c.is_ascii_digit()) && serde_json::from_str::<&RawValue>(text).is_ok()
}

/// Replaces no-break spaces at the beginning of lines, and after the name of the field with which a line begins.
fn with_plain_indentation(text: &str) -> Cow<'_, str> {
    if !text.contains(NO_BREAK_SPACE) {
        return Cow::Borrowed(text);
    }
    let line = |line: &str| {
        let rest = line.trim_start_matches([' ', '-', NO_BREAK_SPACE]);
        let after_name = rest.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "._-".contains(c));
        let rest = after_name.strip_prefix(':').map_or(rest, |value| value.trim_start_matches([' ', NO_BREAK_SPACE]));
        line[..line.len() - rest.len()].replace(NO_BREAK_SPACE, " ") + rest
    };
    text.split_inclusive('\n').map(line).collect()
}

#[cfg(test)]
mod tests;
