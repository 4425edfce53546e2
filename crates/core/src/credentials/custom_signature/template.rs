//! A text with placeholders, such as `t={time},v1={signature}`. It can be filled in, and read back.

use crate::names;

names! {
    /// What can stand in braces.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Placeholder {
        Id = "{id}",
        Time = "{time}",
        Body = "{body}",
        Signature = "{signature}",
        Url = "{url}",
        Type = "{type}",
    }
}

impl Placeholder {
    const ALL: [Self; 6] = [Self::Id, Self::Time, Self::Body, Self::Signature, Self::Url, Self::Type];
}

/// A parsed template.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Template {
    /// The text before the first placeholder.
    start: String,
    /// Each placeholder with the text that follows it.
    rest: Vec<(Placeholder, String)>,
}

impl Template {
    /// Splits a text at its placeholders. Other braces stay text.
    pub(super) fn parse(mut text: &str) -> Self {
        let mut rest = Vec::new();
        while let Some((at, last)) =
            Placeholder::ALL.into_iter().filter_map(|it| Some((text.rfind(it.as_str())?, it))).max_by_key(|(at, _)| *at)
        {
            rest.push((last, text[at + last.as_str().len()..].to_owned()));
            text = &text[..at];
        }
        rest.reverse();
        Self { start: text.to_owned(), rest }
    }

    pub(super) fn placeholders(&self) -> impl Iterator<Item = Placeholder> {
        self.rest.iter().map(|(placeholder, _)| *placeholder)
    }

    pub(super) fn has_stray_brace(&self) -> bool {
        self.rest.iter().map(|(_, text)| text).chain([&self.start]).any(|text| text.contains(['{', '}']))
    }

    pub(super) fn has_adjacent_placeholders(&self) -> bool {
        self.rest.iter().rev().skip(1).any(|(_, text)| text.is_empty())
    }

    /// Whether the template has a placeholder.
    pub fn has(&self, placeholder: Placeholder) -> bool {
        self.placeholders().any(|it| it == placeholder)
    }

    /// Makes a value part of the text, in place of a placeholder.
    pub(super) fn bind(&mut self, placeholder: Placeholder, value: &str) {
        let Some(position) = self.placeholders().position(|it| it == placeholder) else { return };
        let (_, following) = self.rest.remove(position);
        self.rest[..position].last_mut().map_or(&mut self.start, |(_, text)| text).extend([value, &following]);
    }

    /// The pieces of the text, with values in place of the placeholders.
    pub fn fill<'a>(&'a self, value: impl Fn(Placeholder) -> &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        let rest = self.rest.iter().flat_map(move |(placeholder, text)| [value(*placeholder), text.as_bytes()]);
        std::iter::once(self.start.as_bytes()).chain(rest)
    }

    /// What stands for a placeholder in a text. `None` if the text has another form, or the template lacks the placeholder.
    pub fn read<'a>(&self, text: &'a str, wanted: Placeholder) -> Option<&'a str> {
        let mut unread = text.trim_start().strip_prefix(self.start.trim_start())?;
        let mut found = None;
        for (position, (placeholder, following)) in (1..).zip(&self.rest) {
            let value;
            (value, unread) = match position == self.rest.len() {
                true => (unread.strip_suffix(following.as_str())?, ""),
                false => unread.split_once(following.as_str())?,
            };
            found = found.or((*placeholder == wanted).then_some(value));
        }
        found
    }
}
