//! The console's texts, one catalogue per language.
//!
//! [`Texts`] has a field for each text, grouped by page, and a catalogue is a constant of that type. The compiler
//! therefore reports a text that one language lacks, and a text that no page uses. A text with values is a function.
//!
//! What can go wrong is translated in `problems.rs` of each language. Event types have their names in
//! [`EventTypes`](recadero_core::decide::event_types::EventTypes), because the API returns them as well.
//!
//! Rejected: message catalogues that are read at run time, and a template per language
//! (`docs/design.md#console`).

use recadero_api::{ProblemReason, Spanish};
use recadero_core::decide::event::RejectReason;
use recadero_core::failures::FailureCause;
use recadero_core::store::records::Endpoint;
use recadero_core::webhook::sign::Mistake;
use recadero_core::wording::Locale;

mod audit;
mod batches;
mod enable;
mod english;
mod erasure;
mod event_list;
mod history;
mod lists;
mod notices;
mod overview;
mod pace;
mod platform;
mod receiver;
mod setup;
mod spanish;
mod webhook;

use audit::Audit;
use batches::Batches;
use enable::Enable;
use erasure::Erasure;
use event_list::EventList;
use history::{Charts, Dropped, Event, Log, Queue, Quota, Replay};
use lists::Lists;
use notices::Notices;
use overview::{Figures, Overview};
use pace::{Delay, Rate};
use platform::{Attention, Demo, Rejected, Search, Workspaces};
use receiver::{Auth, Certificate, Signing};
use setup::{AfterLastAttempt, Exclusions, Help, Setup};
use webhook::{Check, Conditions, Confirm, EndpointForm, Secret, Settings, State, Test, Webhooks};

pub type Text = &'static str;

/// All texts in one language.
pub struct Texts {
    /// The language's tag, for the attribute `lang`.
    pub language: Text,
    pub language_name: Text,
    pub problem: fn(&ProblemReason) -> String,
    /// Why an attempt failed, with the time limit that it had.
    pub failure: fn(FailureCause, &str) -> String,
    /// The remarks that the log has on an attempt, in English.
    pub remarks: fn(&str) -> String,
    pub rejection: fn(RejectReason) -> Text,
    /// Why a signature is not valid.
    pub mistake: fn(&Mistake) -> String,
    pub actions: Actions,
    pub terms: Terms,
    pub outcome: Outcome,
    pub lists: Lists,
    pub shell: Shell,
    pub error_page: ErrorPage,
    pub sign_in: SignIn,
    pub workspaces: Workspaces,
    pub attention: Attention,
    pub rejected: Rejected,
    pub demo: Demo,
    pub state: State,
    pub webhooks: Webhooks,
    pub overview: Overview,
    pub figures: Figures,
    pub enable: Enable,
    pub test: Test,
    pub settings: Settings,
    pub confirm: Confirm,
    pub endpoint_form: EndpointForm,
    pub secret: Secret,
    pub queue: Queue,
    pub delay: Delay,
    pub rate: Rate,
    pub batches: Batches,
    pub auth: Auth,
    pub certificate: Certificate,
    pub signing: Signing,
    pub quota: Quota,
    pub log: Log,
    pub event_list: EventList,
    pub charts: Charts,
    pub event: Event,
    pub dropped: Dropped,
    pub replay: Replay,
    pub notices: Notices,
    pub erasure: Erasure,
    pub conditions: Conditions,
    pub setup: Setup,
    pub after_last_attempt: AfterLastAttempt,
    pub exclusions: Exclusions,
    pub help: Help,
    pub check: Check,
    pub search: Search,
    pub audit: Audit,
}

impl Texts {
    pub fn of(locale: Locale) -> &'static Self {
        match locale {
            Locale::En => &english::TEXTS,
            Locale::Es => &spanish::TEXTS,
        }
    }

    /// The texts in the Spanish of a region, or in English.
    pub fn in_region(locale: Locale, spanish: Spanish) -> &'static Self {
        match (locale, spanish) {
            (Locale::Es, Spanish::LatinAmerica) => &spanish::LATIN_AMERICAN_TEXTS,
            _ => Self::of(locale),
        }
    }

    /// The label of the button that enables an endpoint.
    pub fn enable_label(&self, endpoint: &Endpoint) -> Text {
        if endpoint.config.unverified { self.actions.verify } else { self.actions.enable }
    }
}

/// Buttons and links that several pages have.
pub struct Actions {
    pub cancel: Text,
    pub clear_filters: Text,
    pub close: Text,
    pub copy: Text,
    pub copied: Text,
    pub delete: Text,
    pub disable: Text,
    pub edit: Text,
    pub enable: Text,
    pub filter: Text,
    /// The label of the menu with the less frequent actions.
    pub more: Text,
    /// Enables a webhook once its URL is verified.
    pub verify: Text,
    pub resend: Text,
    pub save: Text,
}

/// Labels and column headers that several pages have.
pub struct Terms {
    pub action: Text,
    pub all_events: Text,
    pub any: Text,
    pub attempts: Text,
    pub body: Text,
    pub custom_headers: Text,
    pub dropped_events: Text,
    pub duration: Text,
    pub error_quota: Text,
    pub event: Text,
    pub event_type: Text,
    pub events: Text,
    pub lanes: Text,
    pub next_attempt: Text,
    pub none: Text,
    pub oldest_event: Text,
    pub queued: Text,
    pub reason: Text,
    pub received: Text,
    pub resent: Text,
    pub result: Text,
    pub signing_secret: Text,
    pub since: Text,
    pub status: Text,
    pub webhook: Text,
    pub webhooks: Text,
    pub workspace: Text,
}

/// Outcomes of an attempt.
pub struct Outcome {
    pub delivered: Text,
    pub failed: Text,
    pub skipped: Text,
    pub unsubscribed: Text,
    pub erased: Text,
}

/// What surrounds every page.
pub struct Shell {
    pub skip_to_content: Text,
    pub breadcrumbs: Text,
    pub administration: Text,
    /// The link to the platform.
    pub back: Text,
    /// A workspace and its plan.
    pub workspace: fn(&str, &str) -> String,
    pub read_only: Text,
    /// Shows an administrator the pages of a workspace as its users see them.
    pub view_as_customer: Text,
    pub viewing_as_customer: Text,
    pub end_view: Text,
    pub sign_out: Text,
    /// Followed by the name of the time zone.
    pub time_zone: Text,
    pub api_documentation: Text,
}

pub struct ErrorPage {
    pub not_found: Text,
    pub access_denied: Text,
    pub unavailable: Text,
    pub other: Text,
    pub home: Text,
}

pub struct SignIn {
    pub title: Text,
    pub from_platform: Text,
    pub platform_path: Text,
    pub with_account: Text,
    pub to_platform: Text,
    pub with_token: Text,
    pub token: Text,
    pub token_hint: Text,
    pub invalid_token: Text,
    pub invalid_link: Text,
    pub rate_limited: Text,
    pub switch_title: Text,
    pub signed_in_to: fn(&str) -> String,
    pub signed_in_as_admin: Text,
    pub switch_effect: fn(&str) -> String,
    pub switch_to: fn(&str) -> String,
    pub keep_session: Text,
}

/// `1 event`, `2 events`.
fn count(count: u64, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

/// A sentence with a capital and a full stop, from a text of the API.
pub fn sentence_case(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|letter| letter.to_uppercase().to_string()).unwrap_or_default();
    let end = if text.ends_with('.') { "" } else { "." };
    format!("{first}{}{end}", letters.as_str())
}
