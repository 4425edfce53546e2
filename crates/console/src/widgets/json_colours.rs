//! Colours for JSON, added on the server so that they need no script. The text itself stays as it is.

use askama::Template;
use askama::filters::HtmlSafe;

/// The number of parts with a colour. Each adds markup to the page, so the rest of a long text is plain.
const COLOURED_MAX: usize = 1_500;

/// A text in parts, each with its class or without one.
#[derive(Template)]
#[template(
    source = r#"{% for (class, text) in parts %}{% if let Some(class) = class %}<span class="{{ class }}">{{ text }}</span>{% else %}{{ text }}{% endif %}{% endfor %}"#,
    ext = "html"
)]
pub struct Coloured {
    parts: Vec<(Option<&'static str>, String)>,
}

/// The template escapes its values.
impl HtmlSafe for Coloured {}

impl Coloured {
    /// A text without colours.
    pub fn plain(text: &str) -> Self {
        Self { parts: vec![(None, text.to_owned())] }
    }

    /// Colours keys, strings and other values. The text may be cut off anywhere.
    pub fn json(text: &str) -> Self {
        let (mut parts, mut rest) = (Vec::new(), text);
        for _ in 0..COLOURED_MAX {
            let Some(start) = rest.find(|c| !is_punctuation(c)) else { break };
            let (punctuation, value) = rest.split_at(start);
            let is_string = value.starts_with('"');
            let end = if is_string { string_end(value) } else { value.find(is_punctuation) };
            let (value, behind) = value.split_at(end.unwrap_or(value.len()));
            let class = match is_string {
                true if behind.trim_start().starts_with(':') => "key",
                true => "string",
                false => "literal",
            };
            parts.extend([(None, punctuation.to_owned()), (Some(class), value.to_owned())]);
            rest = behind;
        }
        parts.push((None, rest.to_owned()));
        Self { parts }
    }
}

fn is_punctuation(c: char) -> bool {
    c.is_whitespace() || "{}[],:".contains(c)
}

/// The position behind the closing quote of the string that the text begins with.
fn string_end(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    let is_end = |byte: u8| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    };
    text.bytes().skip(1).position(is_end).map(|position| position + 2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_strings_and_literals_have_their_classes() {
        let parts = Coloured::json(r#"{"a\":": ["é\\", -1.5, null]}"#).parts;
        let coloured: Vec<_> = parts.iter().filter_map(|(class, text)| Some(((*class)?, text.as_str()))).collect();
        assert_eq!(coloured, [("key", r#""a\":""#), ("string", r#""é\\""#), ("literal", "-1.5"), ("literal", "null")]);
    }

    #[test]
    fn any_text_stays_as_it_is_and_the_markup_is_bounded() {
        for text in ["", "\"", "{\"cut\": \"é", "<b>x</b>", &"1,".repeat(2 * COLOURED_MAX)] {
            let coloured = Coloured::json(text);
            assert_eq!(coloured.parts.iter().map(|(_, part)| part.as_str()).collect::<String>(), text);
            let html = coloured.render().unwrap();
            assert!(html.matches("<span").count() <= COLOURED_MAX && !html.contains("<b>"), "{html}");
        }
    }
}
