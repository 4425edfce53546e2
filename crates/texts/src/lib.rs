//! The catalogue: what people read in the console and in e-mails, in English and Spanish.
//!
//! [`Texts`] has a field for each text, in groups by page or subject. A text is declared once, with its languages side by
//! side, and does not compile if it lacks one:
//!
//! ```text
//! texts! {
//!     SignIn {
//!         title { en: "Sign in", es: "Iniciar sesión" }
//!         switch_to(name: &str) { en: format!("Switch to {name}"), es: format!("Cambiar a {name}") }
//!         role(is_admin: bool) -> Text {
//!             match is_admin {
//!                 true => { en: "Administrator", es: "Administrador" }
//!                 false => { en: "Customer", es: "Cliente" }
//!             }
//!         }
//!     }
//! }
//! ```
//!
//! A page reads `texts.sign_in.title`, and calls `(texts.sign_in.switch_to)(name)`. A text with values returns a `String`,
//! unless it names another type.
//!
//! Spanish uses *tú*, as in Spain. Only words that differ have other texts for Latin America, so sentences avoid such
//! words.
//!
//! The names of event types are in [`EventTypes`](recadero_core::events::event_types::EventTypes), because operators add
//! their own.
//!
//! Rejected: message files, such as those of Fluent or gettext. The compiler would check neither the types of values nor
//! that each case of an enum has a text. Also a template per language (`docs/design.md#console`).

#![warn(clippy::print_stdout, clippy::print_stderr)]

#[macro_use]
mod declare;

mod catalogue;
mod console;
mod explanation;
mod general;
mod locale;
mod mail;
mod problem_reason;
mod words;

pub use self::catalogue::{Spanish, Texts};
pub use self::explanation::Explanation;
pub use self::general::Vocabulary;
pub use self::locale::Locale;
pub use self::mail::{Mail, Occasion};
pub use self::problem_reason::ProblemReason;
use self::words::{NO_PLAN, count, plan_names};
pub use self::words::{fill, sentence_case, short_duration};

/// A text without values.
pub type Text = &'static str;
