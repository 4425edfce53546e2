//! A search that has stopped at a bound. The script continues it, and without scripts a link does.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::request::page::Params;

use crate::texts::Texts;

/// The number of steps after which the user has to ask for more, so that a forgotten tab does not read a whole archive.
const AUTOMATIC_STEPS_MAX: u64 = 50;

/// It must be within an element with the id `searching`, which the same element of the next step replaces.
#[derive(Template)]
#[template(path = "console/widgets/continuation.html")]
pub struct Continuation {
    texts: &'static Texts,
    /// The page of the next step.
    href: String,
    /// The number of that step, if the script takes it.
    step: Option<u64>,
}

/// The template escapes its values.
impl HtmlSafe for Continuation {}

impl Continuation {
    /// `params` are those of this step.
    pub fn new(texts: &'static Texts, href: String, params: &Params) -> Self {
        let taken: u64 = params.get("step").and_then(|step| step.parse().ok()).unwrap_or(0);
        Self { texts, href, step: (taken < AUTOMATIC_STEPS_MAX).then(|| taken + 1) }
    }
}
