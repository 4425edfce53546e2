//! The parser. It validates each byte and writes the compact form.
//!
//! It is a recursive-descent parser, so the code follows JSON's grammar. [`NESTING_MAX`] limits the recursion.

use std::ops::Range;

use super::error::recognise_mistake;
use super::pointers::{Found, Node, ROOT};
use super::{
    Document, ErrorKind, EventMembers, JsonError, Member, NESTING_MAX, ValueKind, normalise_escapes, push_escaped,
};

/// Spare capacity for the members that [`Document::complete`] can append, to avoid a reallocation.
const APPENDED_BYTES: usize = 128;

const TRAILING_COMMA: &str = "a comma before a closing bracket";

/// The state of the parser: the input, and the compact form written so far.
pub(super) struct Parser<'a> {
    text: &'a str,
    at: usize,
    out: String,
    /// The keys of all open objects. Those of the innermost object are last.
    keys: Vec<Key>,
    members: EventMembers,
    /// The tree of the pointers to look up, and the value at each of its nodes.
    nodes: &'a [Node],
    found: Vec<Option<Found>>,
}

/// The position of a value in the document. [`Scope::Other`] contains nothing that routing needs.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Root,
    Contact,
    /// At this node of the pointers.
    Pointer(u16),
    Other,
}

/// A key of an open object.
struct Key {
    /// The offset in the input.
    at: usize,
    /// The range in the compact form.
    range: Range<usize>,
    /// The normalised key, if equal keys can have different compact forms.
    normalised: Option<Box<str>>,
}

impl Key {
    fn text<'a>(&'a self, out: &'a str) -> &'a str {
        self.normalised.as_deref().unwrap_or(&out[self.range.clone()])
    }
}

/// The meaning of an escape.
enum Escape {
    Character(char),
    /// The escape is copied unchanged.
    LoneSurrogate,
}

impl<'a> Parser<'a> {
    /// Parses a whole document.
    pub(super) fn parse(text: &'a str) -> Result<Document, JsonError> {
        Self::parse_with_pointers(text, &[]).map(|(document, _)| document)
    }

    /// Parses a whole document. With pointers, it finds their values instead of the members of an event.
    pub(super) fn parse_with_pointers(
        text: &'a str,
        nodes: &'a [Node],
    ) -> Result<(Document, Vec<Option<Found>>), JsonError> {
        let mut parser = Self {
            text,
            at: 0,
            out: String::with_capacity(text.len() + APPENDED_BYTES),
            keys: Vec::new(),
            members: EventMembers::default(),
            nodes,
            found: vec![None; nodes.len()],
        };
        parser.skip_whitespace();
        if parser.peek().is_none() {
            return Err(ErrorKind::Blank.at(0));
        }
        parser.value(0, if nodes.is_empty() { Scope::Root } else { Scope::Pointer(ROOT) })?;
        parser.skip_whitespace();
        match parser.peek() {
            None => Ok((Document { compact: parser.out, members: parser.members }, parser.found)),
            Some(_) => Err(parser.error(ErrorKind::TrailingData)),
        }
    }

    fn value(&mut self, depth: usize, scope: Scope) -> Result<ValueKind, JsonError> {
        let (at, start) = (self.at, self.out.len());
        let kind = match self.peek() {
            Some(b'"') => self.string(),
            Some(b'{' | b'[') if depth == NESTING_MAX => Err(ErrorKind::TooDeep.at(self.at)),
            Some(b'{') => self.object(depth + 1, scope).map(|()| ValueKind::Other),
            Some(b'[') => self.array(depth + 1, scope).map(|()| ValueKind::Other),
            Some(b'-' | b'0'..=b'9') => self.number().map(|()| ValueKind::Number),
            Some(b't') => self.literal("true").map(|()| ValueKind::Other),
            Some(b'f') => self.literal("false").map(|()| ValueKind::Other),
            Some(b'n') => self.literal("null").map(|()| ValueKind::Null),
            _ => Err(self.error(ErrorKind::ExpectedValue)),
        }?;
        if let Scope::Pointer(node) = scope {
            let member = Member { kind, range: start..self.out.len() };
            self.found[usize::from(node)] = Some(Found { member, published: at..self.at });
        }
        Ok(kind)
    }

    fn object(&mut self, depth: usize, scope: Scope) -> Result<(), JsonError> {
        let outer_keys = self.keys.len();
        self.copy(1);
        self.skip_whitespace();
        if self.peek() == Some(b'}') {
            self.copy(1);
            return Ok(());
        }
        loop {
            self.member(depth, scope)?;
            self.skip_whitespace();
            match self.peek() {
                Some(b',') => self.copy(1),
                Some(b'}') => break,
                _ => return Err(self.error(ErrorKind::ExpectedCommaOrBrace)),
            }
            self.skip_whitespace();
            if self.peek() == Some(b'}') {
                return Err(ErrorKind::NotAllowed(TRAILING_COMMA).at(self.at));
            }
        }
        self.copy(1);
        self.close_keys(outer_keys)
    }

    fn member(&mut self, depth: usize, scope: Scope) -> Result<(), JsonError> {
        if self.peek() != Some(b'"') {
            return Err(self.error(ErrorKind::ExpectedKey));
        }
        let (at, start) = (self.at, self.out.len());
        let kind = self.string()?;
        let key = start..self.out.len();
        let normalised = (kind == ValueKind::LoneSurrogate).then(|| normalise_escapes(&self.out[key.clone()]).into());
        self.keys.push(Key { at, range: key.clone(), normalised });
        self.skip_whitespace();
        if self.peek() != Some(b':') {
            return Err(self.error(ErrorKind::ExpectedColon));
        }
        self.copy(1);
        self.skip_whitespace();

        let value_scope = match (scope, &self.out[key.clone()]) {
            (Scope::Root, r#""contact""#) => Scope::Contact,
            (Scope::Pointer(node), key) => {
                self.nodes[usize::from(node)].member(key).map_or(Scope::Other, Scope::Pointer)
            }
            _ => Scope::Other,
        };
        let start = self.out.len();
        let kind = self.value(depth, value_scope)?;
        let member = match (scope, &self.out[key]) {
            (Scope::Root, r#""event_id""#) => &mut self.members.event_id,
            (Scope::Root, r#""event_type""#) => &mut self.members.event_type,
            (Scope::Contact, r#""id""#) => &mut self.members.contact_id,
            _ => return Ok(()),
        };
        *member = Some(Member { kind, range: start..self.out.len() });
        Ok(())
    }

    /// Removes the keys of the innermost object, after checking that they are distinct.
    ///
    /// Equal keys have the same compact form, with the exception of [`Key::normalised`], so sorting makes them
    /// neighbours. This needs no allocation, and takes n log n steps even for an object with very many keys.
    /// Rejected: a hash set, which needs an allocation per object.
    fn close_keys(&mut self, outer_keys: usize) -> Result<(), JsonError> {
        let out = &self.out;
        let keys = &mut self.keys[outer_keys..];
        keys.sort_unstable_by(|a, b| {
            // Most keys differ in length, which is cheaper to compare.
            let by_length = a.range.len().cmp(&b.range.len());
            by_length.then_with(|| a.text(out).cmp(b.text(out))).then(a.at.cmp(&b.at))
        });
        let duplicates = keys.windows(2).filter(|pair| pair[0].text(out) == pair[1].text(out));
        match duplicates.map(|pair| pair[1].at).min() {
            Some(at) => Err(ErrorKind::DuplicateKey.at(at)),
            None => {
                self.keys.truncate(outer_keys);
                Ok(())
            }
        }
    }

    fn array(&mut self, depth: usize, scope: Scope) -> Result<(), JsonError> {
        self.copy(1);
        self.skip_whitespace();
        if self.peek() == Some(b']') {
            self.copy(1);
            return Ok(());
        }
        for index in 0.. {
            let node =
                if let Scope::Pointer(node) = scope { self.nodes[usize::from(node)].element(index) } else { None };
            self.value(depth, node.map_or(Scope::Other, Scope::Pointer))?;
            self.skip_whitespace();
            match self.peek() {
                Some(b',') => self.copy(1),
                Some(b']') => break,
                _ => return Err(self.error(ErrorKind::ExpectedCommaOrBracket)),
            }
            self.skip_whitespace();
            if self.peek() == Some(b']') {
                return Err(ErrorKind::NotAllowed(TRAILING_COMMA).at(self.at));
            }
        }
        self.copy(1);
        Ok(())
    }

    fn string(&mut self) -> Result<ValueKind, JsonError> {
        // Text without escapes is copied in one piece, together with the quotes around it.
        let mut copied = self.at;
        let mut kind = ValueKind::Text;
        self.at += 1;
        loop {
            self.at += plain_length(self.remaining()).ok_or(ErrorKind::Truncated.at(self.text.len()))?;
            match self.peek() {
                Some(b'"') => {
                    self.at += 1;
                    self.out.push_str(&self.text[copied..self.at]);
                    return Ok(kind);
                }
                Some(b'\\') => {
                    self.out.push_str(&self.text[copied..self.at]);
                    copied = self.at;
                    match self.escape()? {
                        // The escape is copied together with the text after it.
                        Escape::LoneSurrogate => kind = ValueKind::LoneSurrogate,
                        Escape::Character(character) => {
                            push_escaped(&mut self.out, character);
                            copied = self.at;
                        }
                    }
                }
                _ => return Err(ErrorKind::ControlCharacter.at(self.at)),
            }
        }
    }

    fn escape(&mut self) -> Result<Escape, JsonError> {
        self.at += 1;
        let character = match self.peek() {
            Some(byte @ (b'"' | b'\\' | b'/')) => char::from(byte),
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            Some(b'u') => return self.code_point(),
            None => return Err(ErrorKind::Truncated.at(self.at)),
            Some(_) => return Err(ErrorKind::UnknownEscape.at(self.at)),
        };
        self.at += 1;
        Ok(Escape::Character(character))
    }

    /// Parses a `\u` escape from its `u`, together with the second escape of a surrogate pair.
    fn code_point(&mut self) -> Result<Escape, JsonError> {
        let first = self.code_unit()?;
        let mut code = first;
        if (0xd800..0xdc00).contains(&first) && self.remaining().starts_with(b"\\u") {
            let after_first = self.at;
            self.at += 1;
            match self.code_unit()? {
                second @ 0xdc00..0xe000 => code = 0x1_0000 + ((first - 0xd800) << 10) + (second - 0xdc00),
                // This escape belongs to another character. It can be the start of another surrogate pair.
                _ => self.at = after_first,
            }
        }
        Ok(char::from_u32(code).map_or(Escape::LoneSurrogate, Escape::Character))
    }

    /// Parses `uXXXX`.
    fn code_unit(&mut self) -> Result<u32, JsonError> {
        self.at += 1;
        let mut unit = 0;
        for _ in 0..4 {
            let digit = self.peek().and_then(|byte| char::from(byte).to_digit(16));
            let Some(digit) = digit else {
                let kind = if self.peek().is_none() { ErrorKind::Truncated } else { ErrorKind::UnknownEscape };
                return Err(kind.at(self.at));
            };
            unit = unit * 16 + digit;
            self.at += 1;
        }
        Ok(unit)
    }

    fn number(&mut self) -> Result<(), JsonError> {
        let start = self.at;
        self.skip_if(|byte| byte == b'-');
        // Only a number below 1 begins with a zero.
        let zero = self.at;
        if !self.skip_if(|byte| byte == b'0') {
            self.digits()?;
        } else if self.peek().is_some_and(|byte| byte.is_ascii_digit()) {
            return Err(ErrorKind::NotAllowed("a leading zero").at(zero));
        }
        if self.skip_if(|byte| byte == b'.') {
            self.digits()?;
        }
        if self.skip_if(|byte| matches!(byte, b'e' | b'E')) {
            self.skip_if(|byte| matches!(byte, b'+' | b'-'));
            self.digits()?;
        }
        self.out.push_str(&self.text[start..self.at]);
        Ok(())
    }

    fn digits(&mut self) -> Result<(), JsonError> {
        if !self.skip_if(|byte| byte.is_ascii_digit()) {
            return Err(self.error(ErrorKind::ExpectedDigit));
        }
        while self.skip_if(|byte| byte.is_ascii_digit()) {}
        Ok(())
    }

    fn literal(&mut self, literal: &str) -> Result<(), JsonError> {
        if !self.remaining().starts_with(literal.as_bytes()) {
            let is_truncated = literal.as_bytes().starts_with(self.remaining());
            return Err(match is_truncated {
                true => ErrorKind::Truncated.at(self.text.len()),
                false => ErrorKind::ExpectedValue.at(self.at),
            });
        }
        self.copy(literal.len());
        Ok(())
    }

    /// The error for a missing or unexpected byte, or a more specific one if the cause is known.
    fn error(&self, kind: ErrorKind) -> JsonError {
        let kind = match self.peek() {
            None => ErrorKind::Truncated,
            Some(_) => recognise_mistake(self.remaining(), kind).unwrap_or(kind),
        };
        kind.at(self.at)
    }

    fn remaining(&self) -> &[u8] {
        &self.text.as_bytes()[self.at..]
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    /// Skips the next byte if it matches, and returns whether it did.
    fn skip_if(&mut self, matches: impl Fn(u8) -> bool) -> bool {
        let is_match = self.peek().is_some_and(matches);
        self.at += usize::from(is_match);
        is_match
    }

    fn skip_whitespace(&mut self) {
        while self.skip_if(|byte| matches!(byte, b' ' | b'\t' | b'\n' | b'\r')) {}
    }

    fn copy(&mut self, length: usize) {
        self.out.push_str(&self.text[self.at..self.at + length]);
        self.at += length;
    }
}

/// The length of the text in front of the first quote, backslash or control character. `None` if there is none.
fn plain_length(text: &[u8]) -> Option<usize> {
    // Without branches, the compiler checks a whole chunk with a few vector instructions.
    let is_special = |byte: &u8| (*byte < b' ') | (*byte == b'"') | (*byte == b'\\');
    let is_plain = |chunk: &&[u8; 16]| !chunk.iter().fold(false, |found, byte| found | is_special(byte));
    let (chunks, _) = text.as_chunks();
    let plain = 16 * chunks.iter().take_while(is_plain).count();
    Some(plain + text[plain..].iter().position(is_special)?)
}
