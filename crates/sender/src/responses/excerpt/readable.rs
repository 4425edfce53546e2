//! Converts the first part of a response's body to readable text.
//!
//! Text is decompressed and decoded as the headers declare. Other data is described by its type and size.
//!
//! Recadero does not request compression, but the proxies and caches that send error pages often compress them anyway.
//! At most [`KEPT_BYTES_MAX`] bytes are processed and at most [`EXCERPT_BYTES_MAX`] are returned, whatever a receiver
//! compressed.
//!
//! Rejected: decompressing Brotli and zstd. Each needs another dependency, for an encoding that was not requested.

use std::io::Read;

use encoding_rs::{Encoding, UTF_8};
use flate2::read::{GzDecoder, ZlibDecoder};
use http::header::{CONTENT_ENCODING, CONTENT_TYPE};
use http::{HeaderMap, HeaderName};

use super::{EXCERPT_BYTES_MAX, clean_lines};

const COMPRESSIONS: [&str; 5] = ["gzip", "deflate", "br", "zstd", "compress"];

/// How many bytes of a body are kept for the excerpt. Enough for [`EXCERPT_BYTES_MAX`] of text when compressed, with
/// its tables.
pub const KEPT_BYTES_MAX: usize = 4 * 1024;

/// The longest media type or content coding that is shown.
const NAME_BYTES_MAX: usize = 64;

/// How many bytes are decompressed at a time. If the data is damaged, the text before the damage is still shown.
const STEP_BYTES: usize = 64;

/// The format of a body, as described by the response's headers.
pub struct Format {
    /// `Content-Encoding`, in lower case; `None` for `identity`.
    coding: Option<String>,
    /// The media type without its parameters, in lower case.
    media_type: Option<String>,
    charset: Option<&'static Encoding>,
}

/// The size of a body, in bytes.
#[derive(Clone, Copy)]
pub enum Size {
    /// The body was read to its end.
    Exactly(usize),
    /// Reading stopped before the end.
    AtLeast(usize),
}

impl Format {
    /// Reads the format from the headers.
    pub fn of(headers: &HeaderMap) -> Self {
        let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
        let content_type = text(CONTENT_TYPE).unwrap_or_default();
        let mut parts = content_type.split(';');
        let media_type = parts.next().and_then(normalise_name);
        let charset = parts.find_map(|parameter| {
            let (key, value) = parameter.split_once('=')?;
            let is_charset = key.trim().eq_ignore_ascii_case("charset");
            is_charset.then(|| Encoding::for_label_no_replacement(value.trim().trim_matches('"').as_bytes()))?
        });
        // Some servers write a charset or `none` there.
        let is_compression = |coding: &String| COMPRESSIONS.iter().any(|name| coding.contains(name));
        let coding = text(CONTENT_ENCODING).and_then(normalise_name).filter(is_compression);
        Self { coding, media_type, charset }
    }

    /// The first part of a body as text with its line breaks, or the body's type and size.
    pub fn excerpt(&self, kept: &[u8], size: Size) -> String {
        if kept.is_empty() {
            return String::new();
        }
        let plain = match self.coding.as_deref() {
            Some("gzip" | "x-gzip") => decompress(GzDecoder::new(kept)),
            Some("deflate") => decompress(ZlibDecoder::new(kept)),
            Some(_) => None,
            None => Some(kept.to_vec()),
        };
        let text = plain.as_deref().filter(|_| !self.is_binary()).and_then(|plain| self.decode(plain));
        text.unwrap_or_else(|| self.describe(plain.is_some(), size))
    }

    /// Whether the media type rules out text.
    fn is_binary(&self) -> bool {
        let Some((kind, subtype)) = self.media_type.as_deref().and_then(|text| text.split_once('/')) else {
            return false;
        };
        matches!(kind, "image" | "audio" | "video" | "font") && !subtype.ends_with("+xml")
    }

    /// Decodes and sanitises text. Returns `None` for binary data.
    fn decode(&self, bytes: &[u8]) -> Option<String> {
        let bytes = &bytes[..bytes.len().min(EXCERPT_BYTES_MAX)];
        // A byte order mark overrides the charset. `last` is false, which removes a character that is cut off at the
        // end.
        let mut decoder = self.charset.unwrap_or(UTF_8).new_decoder();
        let mut text = String::with_capacity(decoder.max_utf8_buffer_length(bytes.len())?);
        let _ = decoder.decode_to_string(bytes, &mut text, false);
        let text = text.trim_end_matches('\0');
        let is_unreadable = |c: &char| {
            *c == char::REPLACEMENT_CHARACTER || (c.is_control() && !c.is_ascii_whitespace() && *c != '\x1b')
        };
        let unreadable = text.chars().filter(is_unreadable).count();
        let is_binary = text.contains('\0')
            || (unreadable > UNREADABLE_CHARS_MAX && unreadable * UNREADABLE_SHARE > text.chars().count());
        (!is_binary).then(|| truncate(clean_lines(text)))
    }

    /// The type and size of a body, such as `image/png, 512 bytes`.
    fn describe(&self, is_decompressed: bool, size: Size) -> String {
        let coding = self.coding.as_deref();
        let kind = match (self.media_type.as_deref(), coding) {
            (_, Some(coding)) if !is_decompressed => coding,
            (Some(media_type), _) => media_type,
            (None, Some(coding)) => coding,
            (None, None) => "binary data",
        };
        match size {
            Size::Exactly(1) => format!("{kind}, 1 byte"),
            Size::Exactly(bytes) => format!("{kind}, {bytes} bytes"),
            Size::AtLeast(bytes) => format!("{kind}, at least {bytes} bytes"),
        }
    }
}

/// How many unreadable characters a text may always have.
const UNREADABLE_CHARS_MAX: usize = 2;

/// Beyond [`UNREADABLE_CHARS_MAX`], data is binary if more than one in this many characters is unreadable.
const UNREADABLE_SHARE: usize = 8;

/// A media type or content coding in lower case, or `None` if it is too long or has invalid characters.
fn normalise_name(text: &str) -> Option<String> {
    let text = text.trim().to_ascii_lowercase();
    let is_valid = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"/+-._, ".contains(&byte));
    (is_valid && !text.is_empty() && text.len() <= NAME_BYTES_MAX).then_some(text)
}

/// Decompresses data up to the size of an excerpt or the first error. Returns `None` if there is an error before the
/// first byte.
fn decompress(mut stream: impl Read) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    let mut step = [0; STEP_BYTES];
    while out.len() < EXCERPT_BYTES_MAX {
        match stream.read(&mut step) {
            Ok(0) => return Some(out),
            Ok(count) => out.extend_from_slice(&step[..count]),
            Err(_) => return Some(out).filter(|out| !out.is_empty()),
        }
    }
    Some(out)
}

fn truncate(mut text: String) -> String {
    let end = (0..=EXCERPT_BYTES_MAX.min(text.len())).rev().find(|at| text.is_char_boundary(*at));
    text.truncate(end.unwrap_or_default());
    text
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::{GzEncoder, ZlibEncoder};

    use super::*;

    fn format(headers: &[(HeaderName, &'static str)]) -> Format {
        let headers = headers.iter().map(|(name, value)| (name.clone(), http::HeaderValue::from_static(value)));
        Format::of(&headers.collect())
    }

    fn excerpt(headers: &[(HeaderName, &'static str)], body: &[u8]) -> String {
        format(headers).excerpt(&body[..body.len().min(KEPT_BYTES_MAX)], Size::Exactly(body.len()))
    }

    fn with_type(media_type: &'static str, body: &[u8]) -> String {
        excerpt(&[(CONTENT_TYPE, media_type)], body)
    }

    fn with_coding(coding: &'static str, body: &[u8]) -> String {
        excerpt(&[(CONTENT_ENCODING, coding)], body)
    }

    fn gzip(body: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(body).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn a_compressed_body_is_shown_as_text() {
        let text = "<h1>Internal Server Error</h1>\né";
        let expected = text;
        let mut zlib = ZlibEncoder::new(Vec::new(), Compression::default());
        zlib.write_all(text.as_bytes()).unwrap();
        assert_eq!(with_coding("gzip", &gzip(text.as_bytes())), expected);
        assert_eq!(with_coding(" X-GZIP", &gzip(text.as_bytes())), expected);
        assert_eq!(with_coding("deflate", &zlib.finish().unwrap()), expected);
        assert_eq!(with_coding("gzip", text.as_bytes()), format!("gzip, {} bytes", text.len()));
        for no_compression in ["identity", "none", "UTF-8"] {
            assert_eq!(with_coding(no_compression, text.as_bytes()), expected);
        }
        assert_eq!(with_coding("gzip", &gzip(b"")), "");
        let latin = [(CONTENT_ENCODING, "gzip"), (CONTENT_TYPE, "text/html; charset=iso-8859-1")];
        assert_eq!(excerpt(&latin, &gzip(b"caf\xe9")), "café");
    }

    #[test]
    fn data_that_cannot_be_decompressed_is_described_with_its_size() {
        let noise: Vec<u8> = (0..512_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8 | 0x80).collect();
        assert_eq!(with_coding("gzip", &noise), "gzip, 512 bytes");
        assert_eq!(with_coding("br", &noise), "br, 512 bytes");
        assert_eq!(with_coding("zstd", &noise[..1]), "zstd, 1 byte");
        assert_eq!(with_coding("gzip, br", &noise), "gzip, br, 512 bytes");
        assert_eq!(
            format(&[(CONTENT_ENCODING, "br")]).excerpt(&noise, Size::AtLeast(16_384)),
            "br, at least 16384 bytes"
        );
        assert_eq!(with_coding("\"odd\"", &noise), "binary data, 512 bytes");
    }

    #[test]
    fn a_truncated_or_damaged_stream_is_shown_up_to_the_error() {
        let text: String = (0..300).map(|n| format!("line {n} of {}\n", n * 7_919)).collect();
        let complete = gzip(text.as_bytes());
        for (case, body) in [
            ("truncated", complete[..complete.len() / 2].to_vec()),
            ("damaged", [&complete[..complete.len() / 2], &[0xff; 64]].concat()),
        ] {
            let shown = with_coding("gzip", &body);
            assert!(shown.len() > 200 && text.starts_with(&shown), "{case}: {shown}");
        }
    }

    #[test]
    fn a_decompression_bomb_yields_a_normal_excerpt() {
        let bomb = gzip(&vec![b'a'; 64 << 20]);
        assert_eq!(with_coding("gzip", &bomb), "a".repeat(EXCERPT_BYTES_MAX));
    }

    #[test]
    fn a_charset_is_decoded() {
        assert_eq!(with_type("text/html; charset=ISO-8859-1", b"caf\xe9"), "café");
        assert_eq!(with_type("text/html;Charset=\"windows-1252\"", b"5 \x80"), "5 €");
        assert_eq!(with_type("text/plain; charset=Shift_JIS", b"\x83G\x83\x89\x81["), "エラー");
        assert_eq!(with_type("text/plain; charset=utf-16le", b"o\0k\0"), "ok");
        assert_eq!(with_type("text/plain", b"\xff\xfeo\0k\0"), "ok", "from its byte order mark");
        assert_eq!(with_type("text/plain; charset=made-up", "é".as_bytes()), "é");
        assert_eq!(
            with_type("text/plain", b"caf\xe9 cr\xe8me"),
            "caf\u{fffd} cr\u{fffd}me",
            "without a charset, invalid UTF-8 is replaced"
        );
        assert_eq!(
            with_type("text/plain; charset=iso-8859-1", &[0xe9; 1024]),
            "é".repeat(512),
            "limited to the size of an excerpt"
        );
        assert_eq!(with_type("text/plain; charset=utf-16le", b"a\0\x3d\xd8"), "a", "a character that is cut off");
    }

    #[test]
    fn binary_data_is_described_with_its_type_and_size() {
        assert_eq!(with_type("image/png", &[b'a'; 512]), "image/png, 512 bytes");
        assert_eq!(with_type("IMAGE/PNG; q=1", b"\x89PNG\r\n"), "image/png, 6 bytes");
        assert_eq!(with_type("application/octet-stream", b"a\0b"), "application/octet-stream, 3 bytes");
        assert_eq!(with_type("application/octet-stream", b"plain"), "plain");
        assert_eq!(with_type("text/html", &[0xfe; 300]), "text/html, 300 bytes");
        assert_eq!(with_type("image/svg+xml", b"<svg/>"), "<svg/>");
        assert_eq!(excerpt(&[], b"\0\x01\x02"), "binary data, 3 bytes");
        assert_eq!(excerpt(&[], b"of C\0"), "of C", "a trailing NUL");
        let both = [(CONTENT_ENCODING, "gzip"), (CONTENT_TYPE, "image/png")];
        assert_eq!(excerpt(&both, &gzip(&[0; 9])), format!("image/png, {} bytes", gzip(&[0; 9]).len()));
        assert_eq!(excerpt(&[], b""), "");
    }

    #[test]
    fn control_characters_are_removed() {
        assert_eq!(with_coding("gzip", &gzip("a\x1b[31m\u{202e}b\r\n\tc".as_bytes())), "a[31mb\n c");
        assert_eq!(with_type("text/plain; charset=iso-8859-1", b"a\x9bb"), "a\u{203a}b");
    }
}
