//! All groups of texts, and the choice of a language.

use recadero_core::attempts::remark::Remark;
use recadero_core::report::next_step::NextStep;
use recadero_core::settings::policy::MenuPath;
use recadero_core::store::records::{Config, Endpoint};

use crate::console::addresses::{Addresses, Confirmation};
use crate::console::audit::Audit;
use crate::console::batches::Batches;
use crate::console::chat::Chat;
use crate::console::enable::Enable;
use crate::console::erasure::Erasure;
use crate::console::event_list::EventList;
use crate::console::event_types::EventTypes;
use crate::console::history::{Charts, Dropped, Event, Log, Queue, Quota, Replay};
use crate::console::layout::{Actions, ErrorPage, Outcome, Shell, SignIn, Terms};
use crate::console::lists::Lists;
use crate::console::mistakes::Mistakes;
use crate::console::notices::Notices;
use crate::console::outdated::Outdated;
use crate::console::overview::{Figures, Overview, Repair};
use crate::console::pace::{Delay, Rate};
use crate::console::platform::{Attention, Demo, Rejected, Search, Workspaces};
use crate::console::problems::Problems;
use crate::console::receiver::{Auth, Certificate, Signing};
use crate::console::remarks;
use crate::console::returned_form::ReturnedForm;
use crate::console::setup::{AfterLastAttempt, Exclusions, Help, Setup};
use crate::console::speed_up::SpeedUp;
use crate::console::webhook::{Check, Conditions, Confirm, EndpointForm, Secret, Settings, State, Test, Webhooks};
use crate::console::workspace_events::WorkspaceEvents;
use crate::explanation::sentences::Explanations;
use crate::locale::Wording;
use crate::{Locale, Mail, Text, Vocabulary, general};

texts! {
    /// All texts in one language.
    Texts {
        /// The language's tag, for the attribute `lang`.
        language { en: "en", es: "es" }
        language_name { en: "English", es: "Español" }
        /// The remarks that the log has on an attempt, and their English text.
        remarks(_remarks: &[Remark], detail: &str) { en: detail, es: remarks::spanish(_remarks, detail) }
        wording: Wording,
        explanations: Explanations,
        problems: Problems,
        mistakes: Mistakes,
        actions: Actions,
        terms: Terms,
        outcome: Outcome,
        lists: Lists,
        shell: Shell,
        error_page: ErrorPage,
        outdated: Outdated,
        sign_in: SignIn,
        workspaces: Workspaces,
        attention: Attention,
        rejected: Rejected,
        demo: Demo,
        state: State,
        webhooks: Webhooks,
        overview: Overview,
        figures: Figures,
        enable: Enable,
        test: Test,
        settings: Settings,
        confirm: Confirm,
        endpoint_form: EndpointForm,
        returned_form: ReturnedForm,
        secret: Secret,
        queue: Queue,
        delay: Delay,
        speed_up: SpeedUp,
        rate: Rate,
        batches: Batches,
        chat: Chat,
        auth: Auth,
        certificate: Certificate,
        signing: Signing,
        quota: Quota,
        log: Log,
        event_list: EventList,
        workspace_events: WorkspaceEvents,
        event_types: EventTypes,
        charts: Charts,
        event: Event,
        dropped: Dropped,
        repair: Repair,
        replay: Replay,
        notices: Notices,
        addresses: Addresses,
        confirmation: Confirmation,
        erasure: Erasure,
        conditions: Conditions,
        setup: Setup,
        after_last_attempt: AfterLastAttempt,
        exclusions: Exclusions,
        help: Help,
        check: Check,
        search: Search,
        audit: Audit,
        mail: Mail,
    }
}

static ENGLISH: Texts = Texts::ENGLISH;
static SPANISH: Texts = Texts::SPANISH;
static LATIN_AMERICAN: Texts = latin_american(Texts::SPANISH);
static GENERAL_ENGLISH: Texts = general::english(Texts::ENGLISH);
static GENERAL_SPANISH: Texts = general::spanish(Texts::SPANISH);
static GENERAL_LATIN_AMERICAN: Texts = latin_american(general::spanish(Texts::SPANISH));

const fn latin_american(mut texts: Texts) -> Texts {
    texts.webhooks.add = "Agregar webhook";
    texts.addresses.add = "Agregar dirección";
    texts
}

/// The Spanish of a region.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Spanish {
    /// `es-ES`
    Spain,
    /// `es-419`
    LatinAmerica,
}

impl Texts {
    /// The texts in a language.
    pub fn of(locale: Locale) -> &'static Self {
        match locale {
            Locale::En => &ENGLISH,
            Locale::Es => &SPANISH,
        }
    }

    /// The label of the console's button for a next step.
    pub fn step_label(&self, step: NextStep, config: &Config) -> String {
        match step {
            NextStep::Test => self.webhooks.test.to_owned(),
            NextStep::ChangeUrl if config.format.is_chat() => self.chat.change_url.to_owned(),
            NextStep::ChangeUrl => self.repair.change_url.to_owned(),
            NextStep::AcceptStatus(status) => (self.repair.accept)(status),
            NextStep::ChangeFormat(format) => (self.chat.offer)(format.label()),
            NextStep::FinishRotation => self.secret.finish_rotation.to_owned(),
            NextStep::SetRate => self.repair.set_rate.to_owned(),
            NextStep::LowerRate => self.repair.lower_rate.to_owned(),
            NextStep::SpeedUp => self.speed_up.title.to_owned(),
            NextStep::Enable => self.actions.enable.to_owned(),
            NextStep::Resend => self.actions.resend.to_owned(),
        }
    }

    /// The texts of a console, in the Spanish of a region or in English.
    pub fn of_console(locale: Locale, spanish: Spanish, vocabulary: Vocabulary) -> &'static Self {
        match (vocabulary, locale, spanish) {
            (Vocabulary::Messaging, Locale::Es, Spanish::LatinAmerica) => &LATIN_AMERICAN,
            (Vocabulary::Messaging, ..) => Self::of(locale),
            (Vocabulary::General, Locale::En, _) => &GENERAL_ENGLISH,
            (Vocabulary::General, Locale::Es, Spanish::Spain) => &GENERAL_SPANISH,
            (Vocabulary::General, Locale::Es, Spanish::LatinAmerica) => &GENERAL_LATIN_AMERICAN,
        }
    }

    /// The way through the menus of the platform, if it is known.
    pub fn menu_path<'a>(&self, path: &'a MenuPath) -> Option<&'a str> {
        match path {
            MenuPath::Integrations => Some(self.sign_in.platform_path),
            MenuPath::Named(path) => Some(path),
            _ => None,
        }
    }

    /// The label of the button that enables an endpoint.
    pub fn enable_label(&self, endpoint: &Endpoint) -> Text {
        if endpoint.config.unverified { self.actions.verify } else { self.actions.enable }
    }
}
