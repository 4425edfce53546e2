//! Merges a form with what somebody else has saved since it was opened.
//!
//! The store has only the latest version of an endpoint, so the form carries a digest of each setting as it was when the form was
//! opened. That tells who has changed which. The digests are made of what the form shows, so they reveal no secret. A change
//! of a secret is not noticed, but neither is it undone: an empty field keeps the secret.
//!
//! Rejected: returning the form with the new version and nothing else. The next *Save* would undo the other change.

use std::collections::BTreeMap;

use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::parsing::text::one_line;
use recadero_core::security::sha256;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::policy::OnExhausted;
use recadero_texts::Locale;

use super::fields::Fields;
use crate::texts::Texts;
use crate::widgets::event_names;

/// The length of a digest, in hexadecimal digits. It only has to tell a value from its successor.
const DIGEST_CHARS: usize = 10;

/// The longest value in the list of changes, in characters.
const VALUE_CHARS_MAX: usize = 500;

/// What somebody else has changed, as labels and values.
#[derive(Default)]
pub struct Conflict {
    /// The form has taken these values.
    pub adopted: Vec<(String, String)>,
    /// The user has changed these settings too, and the form keeps the user's values.
    pub contested: Vec<(String, String)>,
}

/// A part of the form that is merged as a whole.
#[derive(Clone, Copy, Debug)]
enum Setting<'a> {
    Url,
    Description,
    Format,
    Language,
    Events,
    Condition(&'a EventType),
    AfterLastAttempt,
    Success,
    Timeout,
    Lanes,
    Batch,
    Rate,
    Recover,
    Ed25519,
    Auth,
    Certificate,
    Headers,
}

/// The value of the hidden field `opened`: the digests of the name and the value of each setting that is not empty.
pub fn digests(types: &EventTypes, fields: &Fields) -> String {
    let pairs = Setting::all(types).filter_map(|it| Some(format!("{}-{}", it.key(), it.digest(fields)?)));
    pairs.collect::<Vec<_>>().join(".")
}

/// Gives `own` the values of `saved` that only the other person has changed. `opened` is what [`digests`] has returned.
/// Without it, every difference is contested.
pub fn merge(texts: &Texts, types: &EventTypes, opened: &str, own: &mut Fields, saved: &Fields) -> Conflict {
    let opened: BTreeMap<_, _> = opened.split('.').filter_map(|pair| pair.split_once('-')).collect();
    let mut conflict = Conflict::default();
    for setting in Setting::all(types) {
        let before = opened.get(setting.key().as_str()).copied();
        let is_changed = |fields: &Fields| opened.is_empty() || setting.digest(fields).as_deref() != before;
        if !is_changed(saved) {
            continue;
        }
        let is_same = setting.digest(own) == setting.digest(saved);
        if is_changed(own) && !is_same {
            conflict.contested.push(setting.in_words(texts, types, saved));
        } else if !opened.is_empty() {
            setting.copy(saved, own);
            conflict.adopted.push(setting.in_words(texts, types, saved));
        }
    }
    conflict
}

impl<'a> Setting<'a> {
    /// In the order of the form.
    fn all(types: &'a EventTypes) -> impl Iterator<Item = Self> {
        let first = [Self::Url, Self::Description, Self::Format, Self::Language, Self::Events];
        let delivery = [Self::AfterLastAttempt, Self::Success, Self::Timeout, Self::Lanes, Self::Batch, Self::Rate];
        let last = [Self::Recover, Self::Ed25519, Self::Auth, Self::Certificate, Self::Headers];
        first.into_iter().chain(types.iter().map(Self::Condition)).chain(delivery).chain(last)
    }

    fn key(self) -> String {
        digest(&format!("{self:?}"))
    }

    /// `None` if the setting is empty. It does not depend on the page's language, which can change while a form is open.
    fn digest(self, fields: &Fields) -> Option<String> {
        let value = self.value(Texts::of(Locale::En), fields);
        (!value.is_empty()).then(|| digest(&value))
    }

    /// The value as a text. A form that a browser has sent unchanged has the same one as the configuration that it shows.
    fn value(self, texts: &Texts, fields: &Fields) -> String {
        let yes_or_no = |is_on| if is_on { texts.setup.yes } else { texts.setup.no }.to_owned();
        match self {
            Self::Url => fields.url.clone(),
            Self::Description => fields.description.clone(),
            Self::Format => fields.chat.format.unwrap_or_default().label().to_owned(),
            Self::Language => match &fields.chat.locale {
                Some(locale) if fields.chat.format.is_some_and(BodyFormat::is_chat) => {
                    Texts::of(Locale::of(locale)).language_name.to_owned()
                }
                _ => String::new(),
            },
            Self::Events => sorted(&fields.events),
            Self::Condition(event_type) => {
                let Some(condition) = fields.conditions.get(event_type.as_str()) else { return String::new() };
                let usual = condition.in_words(texts).into_iter().map(|(label, value)| format!("{label}: {value}"));
                usual.chain(condition.pattern.lines().map(str::to_owned)).collect::<Vec<_>>().join("; ")
            }
            Self::AfterLastAttempt => match fields.on_exhausted {
                Some(OnExhausted::Drop) => texts.after_last_attempt.drop.to_owned(),
                Some(OnExhausted::Hold) => texts.after_last_attempt.hold.to_owned(),
                None => String::new(),
            },
            Self::Success => fields.success_text().to_owned(),
            Self::Timeout => fields.timeout_seconds.clone(),
            Self::Lanes => fields.lanes.clone(),
            Self::Batch if fields.batch.is_on => {
                fields.batch.inputs(texts).map(|input| format!("{}: {}", input.label, input.value)).join("; ")
            }
            Self::Batch => texts.batches.off.to_owned(),
            Self::Rate => match fields.rate.parse() {
                Ok(rate) => rate.map(texts.rate.value).unwrap_or_default(),
                // No saved rate has this text, so it counts as the user's change.
                Err(problem) => problem.sentence().to_owned(),
            },
            Self::Recover => yes_or_no(fields.recover),
            Self::Ed25519 => yes_or_no(fields.ed25519),
            Self::Auth => fields.auth.summary(),
            Self::Certificate => fields.certificate.summary().to_owned(),
            Self::Headers => sorted(&fields.current_headers),
        }
    }

    fn copy(self, from: &Fields, to: &mut Fields) {
        match self {
            Self::Url => to.url.clone_from(&from.url),
            Self::Description => to.description.clone_from(&from.description),
            Self::Format => to.chat.format = from.chat.format,
            Self::Language => to.chat.locale.clone_from(&from.chat.locale),
            Self::Events => to.events.clone_from(&from.events),
            Self::Condition(event_type) => to.conditions.copy_from(&from.conditions, event_type),
            Self::AfterLastAttempt => to.on_exhausted = from.on_exhausted,
            Self::Success => to.success.clone_from(&from.success),
            Self::Timeout => to.timeout_seconds.clone_from(&from.timeout_seconds),
            Self::Lanes => to.lanes.clone_from(&from.lanes),
            Self::Batch => to.batch.clone_from(&from.batch),
            Self::Rate => to.rate.clone_from(&from.rate),
            Self::Recover => to.recover = from.recover,
            Self::Ed25519 => to.ed25519 = from.ed25519,
            Self::Auth => to.auth.clone_from(&from.auth),
            // Their fields are changes to whatever is saved.
            Self::Certificate | Self::Headers => {}
        }
    }

    /// The label and the value, for a person.
    fn in_words(self, texts: &Texts, types: &EventTypes, fields: &Fields) -> (String, String) {
        let mut value = self.value(texts, fields);
        if let Self::Events = self {
            let name = |event: &String| event_names::name(texts, types, &EventType::trusted(event.as_str()));
            value = fields.events.iter().map(name).collect::<Vec<_>>().join(", ");
        }
        if value.is_empty() {
            texts.returned_form.not_set.clone_into(&mut value);
        }
        (self.label(texts, types), one_line(&value, VALUE_CHARS_MAX))
    }

    fn label(self, texts: &Texts, types: &EventTypes) -> String {
        let label = match self {
            Self::Url => texts.endpoint_form.url,
            Self::Description => texts.endpoint_form.description,
            Self::Format => texts.chat.format,
            Self::Language => texts.chat.language,
            Self::Events => texts.terms.events,
            Self::Condition(event_type) => {
                return format!("{} ({})", event_names::name(texts, types, event_type), texts.conditions.title);
            }
            Self::AfterLastAttempt => texts.after_last_attempt.title,
            Self::Success => texts.settings.success,
            Self::Timeout => texts.endpoint_form.timeout,
            Self::Lanes => texts.terms.lanes,
            Self::Batch => texts.batches.title,
            Self::Rate => texts.rate.title,
            Self::Recover => texts.endpoint_form.recover,
            Self::Ed25519 => texts.signing.ed25519,
            Self::Auth => texts.auth.title,
            Self::Certificate => texts.certificate.title,
            Self::Headers => texts.terms.custom_headers,
        };
        label.to_owned()
    }
}

fn digest(text: &str) -> String {
    let mut digits = sha256::hex(sha256::digest(&[text.as_bytes()]));
    digits.truncate(DIGEST_CHARS);
    digits
}

fn sorted(names: &[String]) -> String {
    let mut names = names.to_vec();
    names.sort();
    names.join(", ")
}
