//! The signature of another sender (`RECADERO_SIGNATURE`), which requests have besides Recadero's own. Receivers that verify
//! it need no change when their platform moves to Recadero.
//!
//! This module describes it, and [`webhook::sign`](crate::webhook::sign) computes it. The presets are descriptions like an
//! operator's, so they have no code of their own.
//!
//! Rejected: a script or an expression language. Closed choices can be checked at the start, and can be read backwards to
//! verify a request.

mod template;

use std::borrow::Cow;

use http::HeaderName;
use serde::Deserialize;

pub use self::template::{Placeholder, Template};
use super::custom_headers::{HEADER_NAME_BYTES_MAX, is_connection_header};

/// The names that [`CustomSignature::preset`] knows.
pub const PRESETS: [&str; 4] = ["github", "stripe", "shopify", "svix"];

/// The maximum length of `signed` and of `format`, in bytes.
const TEMPLATE_BYTES_MAX: usize = 256;

/// What can stand between the signatures of several secrets.
const SEPARATORS: [&str; 3] = [" ", ",", ";"];

/// Stands for `{time}`, in milliseconds.
const TIME_MS: &str = "{time_ms}";

/// Stands for `{signature}`, with a list of the signatures of all secrets.
const SIGNATURES: &str = "{signatures}";

/// A signature as an operator describes it.
#[derive(Clone, Default, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SignatureDescription {
    /// The name of the header with the signature.
    pub header: String,
    /// The signed text, with `{body}`, and optionally `{id}`, `{time}` or `{time_ms}`, `{url}` and `{type}`. By default
    /// the body alone.
    pub signed: Option<String>,
    /// The hash of the HMAC.
    #[serde(default)]
    pub hash: Hash,
    /// How the signature is written.
    #[serde(default)]
    pub encoding: Encoding,
    /// How a secret becomes the key.
    #[serde(default)]
    pub key: Key,
    /// The value of the header, with `{signature}` or `{signatures}`, and optionally the time. By default the signature
    /// alone.
    pub format: Option<String>,
    /// What separates the parts of the value. With it, the value has a signature of each secret during a rotation.
    pub separator: Option<String>,
    /// The name of a header with the event's id.
    pub id_header: Option<String>,
    /// The name of a header with the time, in Unix seconds unless a template has `{time_ms}`.
    pub time_header: Option<String>,
    /// The name of a header with the event's type.
    pub type_header: Option<String>,
}

/// The hash of an HMAC.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Hash {
    Sha1,
    #[default]
    Sha256,
    Sha384,
    Sha512,
}

/// How a signature is written.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Encoding {
    /// In lower case.
    #[default]
    Hex,
    /// With padding.
    Base64,
}

/// How a secret becomes the key of an HMAC.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Key {
    /// The whole text, including any `whsec_`.
    #[default]
    Text,
    /// The text after any `whsec_`, decoded from base64. If it is not base64, the whole text.
    Decoded,
}

/// The name of a header.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Name {
    /// For looking it up.
    pub name: HeaderName,
    /// In the letter case in which it is sent and shown.
    pub spelling: String,
}

/// What a header beside the signature has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Content {
    /// The event's id.
    Id,
    /// The time of the attempt.
    Time,
    /// The event's type.
    Type,
    /// The workspace's id.
    Workspace,
    /// Always this text.
    Constant(&'static str),
}

/// A valid description.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CustomSignature {
    pub(crate) header: Name,
    pub(crate) signed: Template,
    pub(crate) hash: Hash,
    pub(crate) encoding: Encoding,
    pub(crate) key: Key,
    /// The value as it was described, for people.
    pub(crate) format: String,
    /// The parts of the value between the separators. The one with the signature is repeated for each secret.
    pub(crate) parts: Vec<Template>,
    pub(crate) separator: Option<&'static str>,
    /// What separates the signatures, if they are a list within one part.
    pub(crate) list_separator: Option<&'static str>,
    /// How many units of the time are a second.
    pub(crate) units_per_second: u64,
    pub(crate) others: Vec<(Name, Content)>,
}

impl CustomSignature {
    /// The signature of a well-known sender, by one of the names in [`PRESETS`].
    pub fn preset(name: &str) -> Option<Self> {
        let text = |text: &str| Some(text.to_owned());
        let with_header = |header: &str| SignatureDescription { header: header.to_owned(), ..Default::default() };
        let description = match name {
            "github" => SignatureDescription {
                format: text("sha256={signature}"),
                id_header: text("X-GitHub-Delivery"),
                type_header: text("X-GitHub-Event"),
                ..with_header("X-Hub-Signature-256")
            },
            "stripe" => SignatureDescription {
                signed: text("{time}.{body}"),
                format: text("t={time},v1={signature}"),
                separator: text(","),
                ..with_header("Stripe-Signature")
            },
            "shopify" => SignatureDescription {
                encoding: Encoding::Base64,
                id_header: text("X-Shopify-Webhook-Id"),
                type_header: text("X-Shopify-Topic"),
                ..with_header("X-Shopify-Hmac-Sha256")
            },
            "svix" => SignatureDescription {
                signed: text("{id}.{time}.{body}"),
                encoding: Encoding::Base64,
                key: Key::Decoded,
                format: text("v1,{signature}"),
                separator: text(" "),
                id_header: text("svix-id"),
                time_header: text("svix-timestamp"),
                ..with_header("svix-signature")
            },
            _ => return None,
        };
        let mut preset = Self::new(description).expect("a preset is valid");
        if name == "shopify" {
            // Shopify's library refuses a request without the last two.
            let required = [
                ("X-Shopify-Event-Id", Content::Id),
                ("X-Shopify-Shop-Domain", Content::Workspace),
                ("X-Shopify-API-Version", Content::Constant("unstable")),
            ];
            let name = |text: &str| Name::parse("header", text.to_owned()).expect("a preset is valid");
            preset.others.extend(required.map(|(text, content)| (name(text), content)));
        }
        Some(preset)
    }

    /// Validates a description.
    ///
    /// # Errors
    ///
    /// The field that is wrong, and what it must be.
    pub fn new(description: SignatureDescription) -> Result<Self, String> {
        let SignatureDescription { header, signed, hash, encoding, key, format, separator, .. } = description;
        let header = Name::parse("header", header)?;
        let named = [
            ("id_header", description.id_header, Content::Id),
            ("time_header", description.time_header, Content::Time),
            ("type_header", description.type_header, Content::Type),
        ];
        let mut others: Vec<(Name, Content)> = Vec::new();
        for (field, text, content) in named {
            let Some(other) = text.map(|text| Name::parse(field, text)).transpose()? else { continue };
            if other.name == header.name || others.iter().any(|(earlier, _)| earlier.name == other.name) {
                return Err(format!("{field}: {} is named twice; each header needs its own name", other.spelling));
            }
            others.push((other, content));
        }
        let (signed, format) =
            (signed.as_deref().unwrap_or("{body}"), format.unwrap_or_else(|| "{signature}".to_owned()));
        let units_per_second = units_per_second(signed, &format, others.iter().any(|(_, it)| *it == Content::Time))?;
        let optional = [Placeholder::Id, Placeholder::Time, Placeholder::Url, Placeholder::Type];
        let signed = template("signed", signed, Placeholder::Body, &optional)?;
        let known = |text: String| SEPARATORS.into_iter().find(|known| *known == text);
        let separator = separator.map(|text| known(text).ok_or("separator: must be a space, a comma or a semicolon"));
        let mut separator = separator.transpose()?;
        let list_separator = format.contains(SIGNATURES).then(|| separator.take().unwrap_or(","));
        let parts = parts_of_format(&format, separator)?;
        Ok(Self {
            header,
            signed,
            hash,
            encoding,
            key,
            format,
            parts,
            separator,
            list_separator,
            units_per_second,
            others,
        })
    }

    /// The signature of requests to this URL. If `{url}` is signed, only that can sign and verify.
    pub fn for_url(&self, url: &str) -> Cow<'_, Self> {
        self.bound(Placeholder::Url, url)
    }

    /// The signature with a value in place of a placeholder of the signed text.
    pub(crate) fn bound(&self, placeholder: Placeholder, value: &str) -> Cow<'_, Self> {
        let mut signature = Cow::Borrowed(self);
        if self.signed.has(placeholder) {
            signature.to_mut().signed.bind(placeholder, value);
        }
        signature
    }

    /// The header with the signature.
    pub fn header(&self) -> &Name {
        &self.header
    }

    /// Whether the header has a signature of each secret during a rotation. Otherwise it has that of the oldest.
    pub fn signs_with_each_secret(&self) -> bool {
        self.separator.or(self.list_separator).is_some()
    }

    /// All headers, the one with the signature first.
    pub fn names(&self) -> impl Iterator<Item = &Name> {
        std::iter::once(&self.header).chain(self.others.iter().map(|(name, _)| name))
    }

    /// Whether one of the headers has this name, and so replaces Recadero's.
    pub fn replaces(&self, name: &HeaderName) -> bool {
        self.names().any(|own| own.name == name)
    }

    /// The header with this content, if there is one.
    pub fn header_with(&self, content: Content) -> Option<&HeaderName> {
        self.others.iter().find(|(_, other)| *other == content).map(|(other, _)| &other.name)
    }
}

impl Name {
    fn parse(field: &str, spelling: String) -> Result<Self, String> {
        let name = HeaderName::try_from(&spelling).ok().filter(|_| spelling.len() <= HEADER_NAME_BYTES_MAX);
        let invalid =
            || format!("{field}: must be a header name of 1 to {HEADER_NAME_BYTES_MAX} letters, digits and hyphens");
        let name = name.ok_or_else(invalid)?;
        if is_connection_header(&name) || [http::header::CONTENT_TYPE, http::header::EXPECT].contains(&name) {
            return Err(format!("{field}: HTTP needs {spelling} for itself; use another name"));
        }
        Ok(Self { name, spelling })
    }
}

fn units_per_second(signed: &str, format: &str, has_time_header: bool) -> Result<u64, String> {
    let has = |placeholder| [signed, format].iter().any(|text| text.contains(placeholder));
    if !has(TIME_MS) {
        Ok(1)
    } else if has(Placeholder::Time.as_str()) {
        Err("signed: a signature has one time; write either {time} or {time_ms} here and in format".to_owned())
    } else if !format.contains(TIME_MS) && !has_time_header {
        Err("signed: receivers need {time_ms} to verify it; add it to format, or name a time_header".to_owned())
    } else {
        Ok(1000)
    }
}

fn template(field: &str, text: &str, required: Placeholder, optional: &[Placeholder]) -> Result<Template, String> {
    if text.len() > TEMPLATE_BYTES_MAX {
        return Err(format!("{field}: has {} bytes; the maximum is {TEMPLATE_BYTES_MAX}", text.len()));
    }
    let text = text.replace(TIME_MS, Placeholder::Time.as_str()).replace(SIGNATURES, Placeholder::Signature.as_str());
    let template = Template::parse(&text);
    let count = |wanted: Placeholder| template.placeholders().filter(|it| *it == wanted).count();
    let is_allowed = |it: Placeholder| (it == required || optional.contains(&it)) && count(it) == 1;
    if template.has_stray_brace() || count(required) != 1 || !template.placeholders().all(is_allowed) {
        let optional = optional.iter().map(|it| it.as_str()).collect::<Vec<_>>().join(", ");
        let required = required.as_str();
        return Err(format!(
            "{field}: must have {required} once, can have {optional} or {TIME_MS} once, and no other braces"
        ));
    }
    Ok(template)
}

fn parts_of_format(format: &str, separator: Option<&str>) -> Result<Vec<Template>, String> {
    let whole = template("format", format, Placeholder::Signature, &[Placeholder::Time])?;
    if format.trim() != format || !format.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic()) {
        return Err("format: must be visible ASCII characters, with spaces only between them".to_owned());
    }
    if whole.has_adjacent_placeholders() {
        return Err("format: needs a text between {time} and {signature}, or nobody can tell them apart".to_owned());
    }
    Ok(match separator {
        None => vec![whole],
        Some(separator) => {
            format.replace(TIME_MS, Placeholder::Time.as_str()).split(separator).map(Template::parse).collect()
        }
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_listed_preset_exists() {
        assert!(PRESETS.iter().all(|name| CustomSignature::preset(name).is_some()));
        assert_eq!(CustomSignature::preset("slack"), None);
    }

    #[test]
    fn an_invalid_description_is_refused_with_its_field() {
        for (field, value, expected) in [
            ("header", "X Signature", "must be a header name"),
            ("header", "Content-Length", "HTTP needs Content-Length"),
            ("type_header", "content-type", "HTTP needs content-type"),
            ("id_header", "x-signature", "x-signature is named twice"),
            ("signed", "{id}.{time}", "must have {body} once"),
            ("signed", "{body}{body}", "must have {body} once"),
            (
                "signed",
                "{timestamp}.{body}",
                "must have {body} once, can have {id}, {time}, {url}, {type} or {time_ms}",
            ),
            ("signed", "{time}{time_ms}{body}", "a signature has one time"),
            ("signed", "{time_ms}{body}", "receivers need {time_ms}"),
            ("format", "{signature} {signatures}", "must have {signature} once"),
            ("format", "{url} {signature}", "must have {signature} once"),
            ("signed", "{signature}{body}", "must have {body} once"),
            ("signed", &format!("{{body}}{}", "x".repeat(251)), "has 257 bytes"),
            ("format", "sha256=", "must have {signature} once"),
            ("format", "{signature}\r\nX: y", "must be visible ASCII"),
            ("format", "{time}{signature}", "needs a text between"),
            ("separator", "=", "must be a space"),
        ] {
            let mut description = json!({"header": "X-Signature"});
            description[field] = value.into();
            let problem = CustomSignature::new(serde_json::from_value(description).unwrap()).unwrap_err();
            assert!(problem.starts_with(&format!("{field}: {expected}")), "{problem}");
        }
    }
}
