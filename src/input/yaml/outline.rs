//! Goes through the names and values of a file as they are written, to find their lines. Aliases are not followed.

use std::collections::HashSet;
use std::ops::Range;

use recadero_core::parsing::input::mistake::Mistake;
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, options};

use super::errors::{self, QUOTE};

/// The longest name of a field, with its escapes. YAML allows 1,024, but names in metadata and patterns can be longer.
pub const NAME_CHARS_MAX: usize = 32 << 10;

const MERGE_KEY: &str = "<<";

/// The name of a field, or the beginning of a value.
pub struct Node<'a> {
    pub event: &'a Event<'a>,
    pub is_name: bool,
    /// The line and the column, from 1.
    pub place: (usize, usize),
    /// The offset in the text.
    pub start: usize,
    around: &'a [Level],
}

/// A list or an object that has not ended.
enum Level {
    /// With the index of the current entry.
    List(usize),
    /// With the name of the current field, once it was read.
    Fields { name: Option<String>, seen: HashSet<String> },
}

impl Node<'_> {
    /// Its text, if it has neither quotes nor a tag.
    pub fn plain(&self) -> Option<&str> {
        match self.event {
            Event::Scalar { value, style: ScalarStyle::Plain { .. }, tag: None, .. } => Some(value),
            _ => None,
        }
    }

    /// The parser gives `~` where nothing was written.
    pub fn is_empty(&self) -> bool {
        matches!(self.plain(), Some("" | "~"))
    }

    /// Whether it is in or below a field with this name.
    pub fn is_below(&self, field: &str) -> bool {
        self.around.iter().any(|level| matches!(level, Level::Fields { name: Some(name), .. } if name == field))
    }

    /// Its path, such as `workspaces[0].plan`. Merged fields count as those of the object that gets them.
    pub fn path(&self) -> String {
        let mut path = String::new();
        let mut is_merged = false;
        for level in self.around {
            match level {
                Level::List(index) if !is_merged => path += &format!("[{index}]"),
                Level::Fields { name: Some(name), .. } if name != MERGE_KEY => path += &format!(".{name}"),
                Level::List(_) | Level::Fields { .. } => {}
            }
            is_merged = matches!(level, Level::Fields { name: Some(name), .. } if name == MERGE_KEY);
        }
        path.strip_prefix('.').unwrap_or(&path).to_owned()
    }
}

/// A path of `serde_ignored`, written as by [`Node::path`].
pub fn path_text(path: &serde_ignored::Path<'_>) -> String {
    use serde_ignored::Path;
    match path {
        Path::Root => String::new(),
        Path::Seq { parent, index } => format!("{}[{index}]", path_text(parent)),
        Path::Map { parent: Path::Root, key } => key.clone(),
        Path::Map { parent, key } => format!("{}.{key}", path_text(parent)),
        Path::Some { parent } | Path::NewtypeStruct { parent } | Path::NewtypeVariant { parent } => path_text(parent),
    }
}

/// Calls `visit` for each name and value of a file, which must have exactly one document that is not empty. Returns where
/// that one is in the text.
pub fn walk(text: &str, mut visit: impl FnMut(&Node<'_>) -> Result<(), Mistake>) -> Result<Range<usize>, Mistake> {
    let mut around = Vec::new();
    let mut has_document = false;
    let mut document = 0..text.len();
    for parsed in Parser::new_from_str_with_options(text, options! { simple_key_max_lookahead: NAME_CHARS_MAX }) {
        let (event, span) = parsed.map_err(|error| errors::of_syntax(&error))?;
        let place = (span.start.line(), span.start.col() + 1);
        let start = span.start.byte_offset().expect("the parser has read a string");
        match event {
            Event::Scalar { .. } | Event::Alias { .. } | Event::SequenceStart { .. } | Event::MappingStart { .. } => {}
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                around.pop();
                end_value(&mut around);
                continue;
            }
            Event::DocumentStart { explicit: true, .. } => {
                if has_document {
                    document.end = document.end.min(start);
                } else {
                    document.start = start;
                }
                continue;
            }
            _ => continue,
        }
        let is_name = matches!(around.last(), Some(Level::Fields { name: None, .. }));
        if let Some(Level::Fields { name: name @ None, seen }) = around.last_mut() {
            let Event::Scalar { value: text, .. } = &event else {
                return Err(errors::at(place, &format!("has a field whose name is not text; {QUOTE}")));
            };
            if text != MERGE_KEY && !seen.insert(text.to_string()) {
                return Err(errors::at(place, "sets this field twice; remove one"));
            }
            *name = Some(text.to_string());
        }
        let node = Node { event: &event, is_name, place, start, around: &around };
        if around.is_empty() && !node.is_empty() && std::mem::replace(&mut has_document, true) {
            return Err(errors::at(place, "has a second document; join them, and remove the line ---"));
        }
        visit(&node)?;
        match event {
            Event::SequenceStart { .. } => around.push(Level::List(0)),
            Event::MappingStart { .. } => around.push(Level::Fields { name: None, seen: HashSet::new() }),
            _ if is_name => {}
            _ => end_value(&mut around),
        }
    }
    if has_document {
        Ok(document)
    } else {
        Err(Mistake { field: String::new(), place: None, sentence: "is empty".to_owned() })
    }
}

fn end_value(around: &mut [Level]) {
    match around.last_mut() {
        Some(Level::List(index)) => *index += 1,
        Some(Level::Fields { name, .. }) => *name = None,
        None => {}
    }
}
