//! Finds secrets in a response, however its receiver has escaped them and wherever it is cut off.
//!
//! A secret is found by its beginning, so the cost grows with the length of the text, and not with that of the secret.
//!
//! Rejected: masking what looks like a key. That would miss a plain password, and hide the ids that a receiver's owner needs.

use std::ops::Range;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::HeaderValue;

use super::MASK;
use super::unescaped::{ESCAPE_BYTES_MAX, ESCAPE_STARTS, Unescaped};

/// Shorter texts keep no secret, and occur in many words. The mask is shorter still, so a text never grows.
const SECRET_BYTES_MIN: usize = 4;

/// This much of a secret's beginning is masked anywhere, with as much of the rest as follows.
const HEAD_BYTES: usize = 16;

/// Shorter parts of a header's value are names, such as those of cookies.
const HEADER_PART_BYTES_MIN: usize = 8;

/// The words that come before a credential in a header, and are no secret.
const SCHEMES: [&str; 3] = ["basic", "bearer", "token"];

/// How many cut lines are examined. No more headers of the maximum length fit into a row of the log.
const CUT_LINES_MAX: usize = 5;

/// Secrets that a text must not have.
#[derive(Clone, Default)]
pub struct Mask {
    secrets: Vec<String>,
}

impl Mask {
    /// The secrets in these values of headers.
    pub fn of_headers<'a>(values: impl IntoIterator<Item = &'a HeaderValue>) -> Self {
        let mut mask = Self::default();
        for value in values {
            mask.add_header(value.as_bytes());
        }
        mask
    }

    /// Adds a secret.
    pub fn add(&mut self, secret: &str) {
        if secret.len() < SECRET_BYTES_MIN || self.secrets.iter().any(|known| known == secret) {
            return;
        }
        self.secrets.push(secret.to_owned());
        // This is how a form escapes it.
        if secret.contains(' ') {
            self.secrets.push(secret.replace(' ', "+"));
        }
    }

    /// Adds the value of a header, and the parts of it that a receiver may repeat on their own.
    pub fn add_header(&mut self, value: &[u8]) {
        let value = String::from_utf8_lossy(value);
        match value.split_once(' ') {
            Some((scheme, credential)) if SCHEMES.contains(&scheme.to_ascii_lowercase().as_str()) => {
                self.add(credential);
                let decoded = STANDARD.decode(credential).unwrap_or_default();
                if let Some((user, password)) = str::from_utf8(&decoded).ok().and_then(|text| text.split_once(':')) {
                    // Some services take their key as a user name without a password.
                    self.add(if password.is_empty() { user } else { password });
                }
            }
            _ => self.add(&value),
        }
        for part in value.split([' ', ',', ';', '=', '"']).filter(|part| part.len() >= HEADER_PART_BYTES_MIN) {
            self.add(part);
        }
    }

    /// The text with a mask in place of each secret.
    pub fn apply(&self, text: &str) -> String {
        if self.secrets.is_empty() || text.len() < SECRET_BYTES_MIN {
            return text.to_owned();
        }
        let mut found = self.find(text);
        if text.contains(ESCAPE_STARTS) {
            let Unescaped { text, positions } = Unescaped::of(text);
            found.extend(self.find(&text).into_iter().map(|range| positions[range.start]..positions[range.end]));
        }
        found.sort_by_key(|range| range.start);
        let mut masked = String::new();
        let mut done = 0;
        for range in found {
            if range.start >= done {
                masked.extend([&text[done..range.start], MASK]);
            }
            done = done.max(range.end);
        }
        masked + &text[done..]
    }

    fn find(&self, text: &str) -> Vec<Range<usize>> {
        let cuts = cuts(text);
        let mut found = Vec::new();
        for secret in &self.secrets {
            let ends = secret.char_indices().map(|(start, character)| start + character.len_utf8());
            let beginnings = ends.take_while(|end| *end <= HEAD_BYTES).map(|end| &secret[..end]);
            let head = beginnings.clone().last().unwrap_or(secret);
            let mut from = 0;
            while let Some(start) = text[from..].find(head).map(|offset| from + offset) {
                let same = text[start..].chars().zip(secret.chars()).take_while(|(one, other)| one == other);
                from = start + same.map(|(character, _)| character.len_utf8()).sum::<usize>();
                found.push(start..from);
            }
            for beginning in beginnings.filter(|beginning| beginning.len() >= SECRET_BYTES_MIN) {
                let cuts = cuts.iter().filter(|cut| text[..**cut].ends_with(beginning));
                found.extend(cuts.map(|cut| cut - beginning.len()..*cut));
            }
        }
        found
    }
}

/// Where a text may be cut off: at its end, before half an escape there, and where a header's line ends with an ellipsis.
fn cuts(text: &str) -> Vec<usize> {
    let mut cuts = vec![text.len()];
    let escapes = text.rmatch_indices(ESCAPE_STARTS).map(|(start, _)| start);
    cuts.extend(escapes.take_while(|start| text.len() - start < ESCAPE_BYTES_MAX));
    cuts.extend(text.strip_suffix('…').map(str::len));
    cuts.extend(text.match_indices("…\n").map(|(start, _)| start).take(CUT_LINES_MAX));
    cuts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn masked(header: &str, text: &str) -> String {
        let mut mask = Mask::default();
        mask.add_header(header.as_bytes());
        mask.apply(text)
    }

    #[test]
    fn a_secret_is_masked_in_any_escaping() {
        for repeated in [
            r#"k3y/añ😀 "b"&c"#,
            r#"k3y\/a\u00f1\ud83d\ude00 \"b\"\u0026c"#,
            "k3y%2Fa%c3%b1%F0%9F%98%80%20%22b%22%26c",
            "k3y%2Fa%C3%B1%F0%9F%98%80+%22b%22%26c",
            "k3y&#x2F;a&#241;😀 &quot;b&quot;&amp;c",
        ] {
            assert_eq!(masked(r#"k3y/añ😀 "b"&c"#, &format!("100% of [{repeated}] & \\")), "100% of […] & \\");
        }
        assert_eq!(masked("a%41&amp;\\n", "[a%41&amp;\\n]"), "[…]", "one that looks escaped");
    }

    #[test]
    fn a_secret_is_masked_wherever_it_is_cut_off() {
        let secret = "Zm9v/YmFy+c2VjcmV0/0123456789+abcdef";
        for repeated in [secret.to_owned(), secret.replace('/', "\\/"), secret.replace('+', "%2B")] {
            for end in SECRET_BYTES_MIN..=repeated.len() {
                let shown = masked(secret, &format!("key: {}", &repeated[..end]));
                assert!(["key: …", "key: …\\", "key: …%", "key: …%2"].contains(&&*shown), "{end}: {shown}");
            }
        }
        assert_eq!(masked(secret, "a: Zm9v/Y…\nb: Zm9v…"), "a: ……\nb: ……");
        assert_eq!(masked(secret, "bad key Zm9v/YmFy+c2VjcmV0/01... given"), "bad key …... given");
    }

    #[test]
    fn the_parts_of_a_header_are_masked_on_their_own() {
        for (header, text, expected) in [
            ("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "Basic …"),
            ("Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==", "Aladdin, open sesame!", "Aladdin, …!"),
            ("Basic c2tfbGl2ZV8xOg==", "no such key: sk_live_1.", "no such key: …."),
            ("Bearer t0ken", "t0ken is no Bearer", "… is no Bearer"),
            ("session=0123456789; lang=es", "session 0123456789 in es", "session … in es"),
        ] {
            assert_eq!(masked(header, text), expected);
        }
    }

    #[test]
    fn a_text_without_a_secret_stays_as_it_is() {
        for (header, text) in [("1", "error 1 of 1"), ("application/json", "an application error"), ("key-1234", "ok")]
        {
            assert_eq!(masked(header, text), text);
        }
    }
}
