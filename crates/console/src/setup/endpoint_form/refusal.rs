//! Why a form returns with its input, and which secrets the user has to enter again.

use axum::http::StatusCode;
use recadero_api::Problem;

use super::fields::Fields;
use super::merge::Conflict;
use crate::texts::{Text, Texts};

/// The default is that of a form that was just opened.
#[derive(Default)]
pub struct Refusal {
    pub is_of_other_session: bool,
    pub conflict: Option<Conflict>,
    /// What is wrong with the input, or why it could not be saved.
    pub problem: Option<Problem>,
    /// The ids and labels of the fields that were filled in, and return empty.
    pub secrets: Vec<(&'static str, Text)>,
}

impl Refusal {
    /// Takes the secrets out of a form that is not the current one: the page may have been open for long, and another person
    /// may have signed in since.
    pub fn of_outdated(texts: &Texts, fields: &mut Fields, is_of_other_session: bool) -> Self {
        let mut secrets = Vec::from_iter(fields.auth.withhold_secret(texts));
        secrets.extend(private_key(texts, fields));
        if !std::mem::take(&mut fields.headers).is_empty() {
            secrets.push(("headers", texts.terms.custom_headers));
        }
        Self { is_of_other_session, secrets, ..Self::default() }
    }

    /// A form that the user has to correct keeps its passwords and headers, which may have the mistake.
    pub fn of_problem(texts: &Texts, fields: &Fields, problem: Problem) -> Self {
        Self { problem: Some(problem), ..Self::of_other_language(texts, fields) }
    }

    /// So does one that was only sent to be translated.
    pub fn of_other_language(texts: &Texts, fields: &Fields) -> Self {
        Self { secrets: Vec::from_iter(private_key(texts, fields)), ..Self::default() }
    }

    pub fn status(&self) -> StatusCode {
        match &self.problem {
            Some(problem) => problem.status(),
            None if self.is_of_other_session => StatusCode::FORBIDDEN,
            None if self.conflict.is_some() => StatusCode::PRECONDITION_FAILED,
            None => StatusCode::OK,
        }
    }
}

/// No page has a private key.
fn private_key(texts: &Texts, fields: &Fields) -> Option<(&'static str, Text)> {
    fields.certificate.has_private_key().then_some(("client_certificate_private_key", texts.certificate.private_key))
}
