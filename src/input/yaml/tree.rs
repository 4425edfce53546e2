//! Builds the tree of a file, with anchors and merge keys resolved.

use std::collections::{BTreeMap, HashSet};
use std::rc::Rc;

use recadero_core::json::NESTING_MAX;
use recadero_core::parsing::input::mistake::Mistake;
use serde_saphyr::granit_parser::{Event, Parser, ScalarStyle, StrInput, Tag, options};

use super::syntax::{self, QUOTE, TOO_DEEP};

/// How much aliases may add to a file, in bytes. A few lines of nested aliases could otherwise fill the memory.
const ALIAS_BYTES_MAX: usize = 256 << 20;

/// The longest name of a field, with its escapes. YAML allows 1,024, but names in metadata and patterns can be longer.
const NAME_CHARS_MAX: usize = 32 << 10;

/// What a value counts for beside its text.
const NODE_BYTES: usize = 16;

/// The line and the column, from 1.
pub type Place = (usize, usize);

pub struct Node {
    pub kind: Kind,
    pub place: Place,
    /// The size and the depth, with all aliases written out.
    bytes: usize,
    depth: usize,
}

pub enum Kind {
    /// Without quotes, so it can be a number, a Boolean or null.
    Plain(Box<str>),
    Text(Box<str>),
    /// Nothing, or `~`.
    Empty,
    List(Vec<Rc<Node>>),
    Fields(Vec<Field>),
}

#[derive(Clone)]
pub struct Field {
    pub name: Rc<str>,
    pub place: Place,
    pub value: Rc<Node>,
}

impl Field {
    /// Whether an error may repeat the name. In `{password:a,b}`, the names are parts of a password.
    pub fn is_showable(&self) -> bool {
        let is_word = self.name.chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
        is_word && !matches!(self.value.kind, Kind::Empty)
    }
}

impl Node {
    /// A field by its name, or an entry of a list by its number.
    pub fn child(&self, name: &str) -> Option<&Self> {
        match &self.kind {
            Kind::List(entries) => entries.get(name.parse::<usize>().ok()?).map(|entry| &**entry),
            Kind::Fields(fields) => fields.iter().find(|field| *field.name == *name).map(|field| &*field.value),
            Kind::Plain(_) | Kind::Text(_) | Kind::Empty => None,
        }
    }

    fn new(kind: Kind, place: Place) -> Self {
        let around = |(bytes, depth): (usize, usize), node: &Self| (bytes + node.bytes, depth.max(node.depth + 1));
        let (bytes, depth) = match &kind {
            Kind::Plain(text) | Kind::Text(text) => (text.len(), 0),
            Kind::Empty => (0, 0),
            Kind::List(entries) => entries.iter().fold((0, 1), |sum, entry| around(sum, entry)),
            Kind::Fields(fields) => fields
                .iter()
                .fold((0, 1), |(bytes, depth), field| around((bytes + field.name.len(), depth), &field.value)),
        };
        Self { kind, place, bytes: bytes + NODE_BYTES, depth }
    }
}

/// Parses a file with one document. Empty ones around it do not count. Also returns the bytes that its aliases stand for.
pub fn parse(text: &str) -> Result<(Rc<Node>, usize), Mistake> {
    let text = syntax::with_plain_indentation(text);
    let parser = Parser::new_from_str_with_options(&text, options! { simple_key_max_lookahead: NAME_CHARS_MAX });
    let mut builder = Builder { parser, anchors: BTreeMap::new(), alias_bytes: 0 };
    let mut document = None;
    loop {
        match builder.next()? {
            (Event::StreamEnd, _) => break,
            (Event::StreamStart | Event::DocumentStart(..) | Event::DocumentEnd, _) => {}
            (event, place) => {
                let node = builder.node(event, place, 0)?;
                if !matches!(node.kind, Kind::Empty) && document.replace(node).is_some() {
                    return Err(mistake(place, "has a second document; join them, and remove the line ---"));
                }
            }
        }
    }
    let empty = || Mistake { field: String::new(), place: None, sentence: "is empty".to_owned() };
    Ok((document.ok_or_else(empty)?, builder.alias_bytes))
}

struct Builder<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: BTreeMap<usize, Rc<Node>>,
    alias_bytes: usize,
}

impl<'a> Builder<'a> {
    fn next(&mut self) -> Result<(Event<'a>, Place), Mistake> {
        loop {
            match self.parser.next() {
                None => return Ok((Event::StreamEnd, (1, 1))),
                Some(Ok((Event::Comment(..), _))) => {}
                Some(Ok((event, span))) => return Ok((event, (span.start.line(), span.start.col() + 1))),
                Some(Err(error)) => {
                    let place = (error.marker().line(), error.marker().col() + 1);
                    return Err(mistake(place, &format!("is not valid YAML: {}", syntax::explain(error.kind()))));
                }
            }
        }
    }

    fn node(&mut self, event: Event<'a>, place: Place, depth: usize) -> Result<Rc<Node>, Mistake> {
        let (kind, anchor) = match event {
            _ if depth > NESTING_MAX => return Err(mistake(place, &format!("has {TOO_DEEP}"))),
            Event::Alias(anchor) => return self.alias(anchor, place, depth),
            Event::Scalar(text, style, anchor, tag) => {
                let kind = scalar(&text, style, tag.as_deref(), anchor != 0);
                (kind.ok_or_else(|| mistake(place, &format!("has a value that begins with ! or &; {QUOTE}")))?, anchor)
            }
            Event::SequenceStart(_, anchor, _) => (Kind::List(self.list(depth + 1)?), anchor),
            Event::MappingStart(_, anchor, _) => (Kind::Fields(self.fields(depth + 1)?), anchor),
            _ => return Err(mistake(place, "is cut off")),
        };
        let node = Rc::new(Node::new(kind, place));
        if anchor != 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn alias(&mut self, anchor: usize, place: Place, depth: usize) -> Result<Rc<Node>, Mistake> {
        let node = self.anchors.get(&anchor).ok_or_else(|| mistake(place, "has an alias inside its own anchor"))?;
        self.alias_bytes += node.bytes;
        if self.alias_bytes > ALIAS_BYTES_MAX {
            return Err(mistake(
                place,
                &format!("has aliases that stand for more than {ALIAS_BYTES_MAX} bytes; split it"),
            ));
        }
        if depth + node.depth > NESTING_MAX {
            Err(mistake(place, &format!("has {TOO_DEEP}")))
        } else {
            Ok(node.clone())
        }
    }

    fn list(&mut self, depth: usize) -> Result<Vec<Rc<Node>>, Mistake> {
        let mut entries = Vec::new();
        loop {
            match self.next()? {
                (Event::SequenceEnd, _) => return Ok(entries),
                (event, place) => entries.push(self.node(event, place, depth)?),
            }
        }
    }

    fn fields(&mut self, depth: usize) -> Result<Vec<Field>, Mistake> {
        let (mut fields, mut merged, mut names) = (Vec::new(), Vec::new(), HashSet::new());
        loop {
            let (event, place) = self.next()?;
            if matches!(event, Event::MappingEnd) {
                break;
            }
            let key = self.node(event, place, depth)?;
            let value = self.next().and_then(|(event, place)| self.node(event, place, depth))?;
            let field = match &key.kind {
                Kind::Plain(name) if &**name == "<<" => {
                    merge(&value, &mut merged)?;
                    continue;
                }
                Kind::Plain(name) | Kind::Text(name) => Field { name: Rc::from(&**name), place, value },
                _ => return Err(mistake(place, &format!("has a field whose name is not text; {QUOTE}"))),
            };
            if !names.insert(field.name.clone()) {
                let name = if field.is_showable() { &field.name } else { "at this place" };
                return Err(mistake(place, &format!("sets the field {name} twice; remove one")));
            }
            fields.push(field);
        }
        fields.extend(merged.into_iter().filter(|field: &Field| names.insert(field.name.clone())));
        fields.shrink_to_fit();
        Ok(fields)
    }
}

/// `None` if a part of the value would be lost, because it was taken for a tag or an anchor.
fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>, has_anchor: bool) -> Option<Kind> {
    match tag.map(Tag::core_suffix) {
        Some(None) => None,
        Some(Some("str")) => Some(Kind::Text(text.into())),
        None if style != ScalarStyle::Plain => Some(Kind::Text(text.into())),
        // The parser gives `~` where nothing was written.
        _ if text.is_empty() || text == "~" => (!has_anchor).then_some(Kind::Empty),
        _ => Some(Kind::Plain(text.into())),
    }
}

/// Collects the fields of a merge key, `<<`.
fn merge(value: &Node, merged: &mut Vec<Field>) -> Result<(), Mistake> {
    match &value.kind {
        Kind::Fields(fields) => merged.extend_from_slice(fields),
        Kind::List(entries) => return entries.iter().try_for_each(|entry| merge(entry, merged)),
        Kind::Empty => {}
        Kind::Plain(_) | Kind::Text(_) => {
            return Err(mistake(value.place, "has << before something that has no fields"));
        }
    }
    Ok(())
}

fn mistake(place: Place, sentence: &str) -> Mistake {
    Mistake { field: String::new(), place: Some(place), sentence: sentence.to_owned() }
}
