//! Problems in a person's language.

use recadero_api::{Code, Problem, ProblemReason};
use recadero_texts::Locale;

use crate::texts::{Texts, sentence_case};

/// A problem that the console itself finds.
pub fn new(code: Code, reason: ProblemReason) -> Problem {
    Problem::new(code, english(&reason)).with_reason(reason)
}

/// The same, about one field of a form.
pub fn with_field(code: Code, field: &str, reason: ProblemReason) -> Problem {
    Problem::with_field(code, field, english(&reason)).with_reason(reason)
}

fn english(reason: &ProblemReason) -> String {
    (Texts::of(Locale::En).problems.problem)(reason)
}

/// A sentence for a person.
pub struct Explanation {
    pub text: String,
    /// The language of the text, for the attribute `lang`.
    pub language: &'static str,
}

/// Explains a problem in the page's language, or in English if the problem has no reason that is translated.
pub fn explain(texts: &Texts, problem: &Problem) -> Explanation {
    match problem.reason() {
        Some(reason) => Explanation { text: (texts.problems.problem)(reason), language: texts.language },
        None => Explanation { text: sentence_case(problem.sentence()), language: Texts::of(Locale::En).language },
    }
}
