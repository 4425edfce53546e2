//! The question whether a webhook's credentials go with it to another address.
//!
//! It appears below the URL as the user types. Without scripts, the form returns with it.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Errors;
use recadero_api::endpoints::destination::MovingCredentials;
use recadero_core::events::event_types::EventTypes;
use recadero_core::store::records::Config;

use super::fields::Fields;
use crate::access::form::FormData;
use crate::texts::Texts;

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    Move,
    Remove,
}

impl Answer {
    pub fn from_form(form: &FormData) -> Option<Self> {
        match form.get("move_credentials") {
            "move" => Some(Self::Move),
            "remove" => Some(Self::Remove),
            _ => None,
        }
    }
}

/// A part of a form.
#[derive(Template)]
#[template(path = "console/setup/moving_credentials.html")]
pub struct Question {
    texts: &'static Texts,
    origin: String,
    /// The credentials that it is about.
    names: String,
    answer: Option<Answer>,
}

/// The template escapes its values.
impl HtmlSafe for Question {}

impl Question {
    /// `None` if the form would move no credentials.
    pub fn of(texts: &'static Texts, types: &EventTypes, fields: &Fields, current: &Config) -> Option<Self> {
        let patch = fields.to_patch(&Fields::from_config(types, current), false, &mut Errors::default());
        let MovingCredentials { origin, headers: mut names, has_auth } = patch.moving_credentials(current)?;
        if has_auth {
            names.insert(0, texts.auth.title.to_owned());
        }
        Some(Self { texts, origin, names: names.join(", "), answer: fields.move_answer })
    }
}
