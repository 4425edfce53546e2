//! The structure of a document, for code that compares or rewrites its values.
//!
//! It borrows from the compact form and keeps everything that `serde_json::Value` would lose: the order of keys, the
//! digits of numbers and lone surrogates.

use super::Document;

/// A value. Texts are in JSON syntax, so strings and keys have their quotes.
#[derive(Debug)]
pub(super) enum Node<'a> {
    /// `null`, `true` or `false`.
    Literal(&'a str),
    Number(&'a str),
    Text(&'a str),
    Array(Vec<Node<'a>>),
    Object(Vec<Member<'a>>),
}

/// A member of an object.
#[derive(Debug)]
pub(super) struct Member<'a> {
    pub key: &'a str,
    pub value: Node<'a>,
}

impl<'a> Node<'a> {
    pub(super) fn of(document: &'a Document) -> Self {
        Reader { rest: document.as_str() }.value()
    }
}

impl<'a> Member<'a> {
    /// The key without its quotes.
    pub(super) fn name(&self) -> &'a str {
        &self.key[1..self.key.len() - 1]
    }
}

/// Reads a compact document, which is always valid.
struct Reader<'a> {
    rest: &'a str,
}

impl<'a> Reader<'a> {
    fn value(&mut self) -> Node<'a> {
        match self.rest.as_bytes().first() {
            Some(b'"') => Node::Text(self.string()),
            Some(b'[') => Node::Array(self.elements(']', Self::value)),
            Some(b'{') => Node::Object(self.elements('}', Self::member)),
            Some(b'-' | b'0'..=b'9') => Node::Number(self.scalar()),
            _ => Node::Literal(self.scalar()),
        }
    }

    fn member(&mut self) -> Member<'a> {
        let key = self.string();
        self.take(":".len());
        Member { key, value: self.value() }
    }

    fn elements<T>(&mut self, end: char, element: fn(&mut Self) -> T) -> Vec<T> {
        let mut elements = Vec::new();
        self.take("[".len());
        while !self.rest.starts_with(end) {
            elements.push(element(self));
            if self.rest.starts_with(',') {
                self.take(",".len());
            }
        }
        self.take("]".len());
        elements
    }

    fn string(&mut self) -> &'a str {
        let bytes = self.rest.as_bytes();
        let mut end = 1;
        while bytes[end] != b'"' {
            end += if bytes[end] == b'\\' { 2 } else { 1 };
        }
        self.take(end + 1)
    }

    fn scalar(&mut self) -> &'a str {
        self.take(self.rest.find([',', ']', '}']).unwrap_or(self.rest.len()))
    }

    fn take(&mut self, length: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(length);
        self.rest = rest;
        taken
    }
}
