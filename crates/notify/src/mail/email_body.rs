//! Writes the text of an e-mail in English or Spanish, as plain text and as HTML.
//!
//! - The sentences are in `templates/mail`, where a translator can read them. The first line of a plain text template is
//!   the subject.
//! - This module prepares the values. Each is one line of limited length without control characters. The HTML templates
//!   escape them.
//! - Secrets and headers of an endpoint, and the query of its URL, never reach a template.

use askama::Template;
use recadero_core::decide::attempt::SuccessRule;
use recadero_core::decide::notice::{DisableReason, Notice, NoticeKind};
use recadero_core::decide::policy::{Policy, QuotaScope};
use recadero_core::decide::text::{escape_invisible, one_line};
use recadero_core::failures::FailureCause;
use recadero_core::store::records::Endpoint;
use recadero_core::wording::Locale;
use url::Url;

use super::facts::Facts;

/// The maximum length of a response excerpt, in characters.
const EXCERPT_CHARS_MAX: usize = 300;

/// The maximum length of a name, description or URL, in characters.
const NAME_CHARS_MAX: usize = 120;

/// The text of an e-mail.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub struct EmailBody {
    pub subject: String,
    /// The body as plain text.
    pub text: String,
    /// The body as HTML.
    pub html: String,
    /// The page of the endpoint in the console.
    pub link: Option<String>,
}

impl EmailBody {
    /// Writes the e-mail for a notice in the language of its workspace. Without a `public_url` it contains no links.
    pub fn of(notice: &Notice, facts: &Facts, policy: &Policy, public_url: Option<&Url>) -> Self {
        let locale = Locale::of(facts.workspace.as_ref().map_or("", |workspace| &workspace.locale));
        let view = &View::of(locale, notice, facts, policy, public_url);
        let (text, html) = match locale {
            Locale::En => (TextEn { view }.render(), HtmlEn { view }.render()),
            Locale::Es => (TextEs { view }.render(), HtmlEs { view }.render()),
        };
        const INFALLIBLE: &str = "templates of strings and numbers do not fail";
        let (text, html) = (text.expect(INFALLIBLE), html.expect(INFALLIBLE));
        let (text, html) = (escape_invisible(&text), escape_invisible(&html).into_owned());
        let (subject, text) = text.split_once("\n\n").expect("the first line is the subject");
        let link = view.link.clone();
        Self { subject: one_line(subject, usize::MAX), text: text.to_owned(), html, link }
    }
}

#[derive(Template)]
#[template(path = "mail/en.txt")]
struct TextEn<'a> {
    view: &'a View,
}

#[derive(Template)]
#[template(path = "mail/es.txt")]
struct TextEs<'a> {
    view: &'a View,
}

#[derive(Template)]
#[template(path = "mail/en.html")]
struct HtmlEn<'a> {
    view: &'a View,
}

#[derive(Template)]
#[template(path = "mail/es.html")]
struct HtmlEs<'a> {
    view: &'a View,
}

/// The values that the templates show.
struct View {
    /// Whether the notice is about the expiry of the endpoint's client certificate.
    certificate: bool,
    /// When it expires, unless it has been removed since.
    expires: Option<String>,
    /// Whether the notice is a warning. Otherwise the endpoint was disabled or has recovered.
    warning: bool,
    /// Whether the endpoint has recovered and was enabled automatically.
    recovered: bool,
    /// Whether a person disabled the endpoint, not the error quota.
    manual: bool,
    /// Whether the receiver said that the endpoint no longer exists.
    gone: bool,
    /// Whether all webhooks of the workspace share the error quota.
    shared: bool,
    workspace: String,
    workspace_id: String,
    endpoint_id: String,
    /// The endpoint's description, so that subjects tell endpoints of one host apart. Without one, its host, or its id if
    /// it has been deleted since.
    name: String,
    /// The URL without its query; `None` if the endpoint has been deleted since.
    url: Option<String>,
    description: String,
    at: String,
    /// The failed attempts in the window of the quota, for a warning.
    failures: u64,
    limit: u32,
    window: String,
    timeout: String,
    success: &'static str,
    causes: Vec<Counted>,
    last: Option<Last>,
    backlog: String,
    kept_for: String,
    others: Vec<Counted>,
    /// Whether the endpoint is enabled now, although it was disabled.
    enabled_again: bool,
    /// When a disabled endpoint is tried again automatically.
    retried_at: Option<String>,
    link: Option<String>,
    /// The last status, if it says that the receiver did not accept the request's credentials.
    refused_with: Option<u16>,
    /// The page that explains how to verify signatures.
    signature_link: Option<String>,
    notice_id: String,
}

struct Counted {
    count: u32,
    what: String,
}

/// The last failed attempt.
struct Last {
    at: String,
    cause: String,
    excerpt: String,
}

impl View {
    fn of(locale: Locale, notice: &Notice, facts: &Facts, policy: &Policy, public_url: Option<&Url>) -> Self {
        let short = |text: &str| one_line(text, NAME_CHARS_MAX);
        let endpoint = facts.endpoint.as_ref();
        let url = endpoint.and_then(|endpoint| Url::parse(&endpoint.config.url).ok());
        let description = endpoint.map(|endpoint| short(&endpoint.config.description)).unwrap_or_default();
        let warning = notice.kind == NoticeKind::Warning;
        let last_status = facts.last.as_ref().and_then(|attempt| attempt.row.status);
        let link = public_url.filter(|_| endpoint.is_some()).map(|base| link(base, notice));
        let name = facts.workspace.as_ref().map(|workspace| short(&workspace.name)).filter(|name| !name.is_empty());
        let cause = |cause| locale.failure_cause(cause, policy.timeout);
        let certificate = endpoint.and_then(|endpoint| endpoint.config.client_certificate.as_ref());
        Self {
            certificate: notice.is_about_certificate(),
            expires: certificate.map(|certificate| locale.date_and_time(certificate.expires_ms)),
            warning,
            recovered: notice.kind == NoticeKind::Enabled,
            gone: notice.reason == DisableReason::Gone.as_str(),
            manual: notice.reason == DisableReason::Manual.as_str(),
            shared: policy.quota.scope == QuotaScope::Workspace,
            workspace: name.unwrap_or_else(|| notice.workspace.to_string()),
            workspace_id: notice.workspace.to_string(),
            endpoint_id: notice.endpoint.to_string(),
            name: match &*description {
                "" => url.as_ref().and_then(Url::host_str).map_or_else(|| notice.endpoint.to_string(), short),
                description => description.to_owned(),
            },
            url: url.map(|url| short(&without_query(url))),
            description,
            at: locale.date_and_time(notice.at_ms),
            failures: notice.count.unwrap_or_default(),
            limit: policy.quota.limit,
            window: locale.duration(policy.quota.window),
            timeout: locale.duration(policy.timeout),
            success: match policy.success {
                SuccessRule::Exactly200 => "200",
                SuccessRule::Any2xx => "2xx",
            },
            causes: facts.causes.iter().map(|(it, count)| Counted { count: *count, what: cause(*it) }).collect(),
            last: facts.last.as_ref().and_then(|attempt| {
                let excerpt = one_line(attempt.row.response(), EXCERPT_CHARS_MAX);
                let at = locale.date_and_time(attempt.at_ms);
                FailureCause::of(attempt).map(|it| Last { at, cause: cause(it), excerpt })
            }),
            backlog: locale.events(endpoint.map_or(0, |endpoint| endpoint.backlog_events)),
            kept_for: locale.duration(policy.limits.backlog_age),
            others: facts.others.iter().map(|(id, count)| Counted { count: *count, what: id.to_string() }).collect(),
            enabled_again: !warning && endpoint.is_some_and(is_enabled),
            retried_at: endpoint.and_then(|endpoint| endpoint.next_probe_ms).map(|at_ms| locale.date_and_time(at_ms)),
            refused_with: last_status.filter(|status| matches!(status, 401 | 403)),
            signature_link: link.as_ref().map(|link| format!("{link}/signatures")),
            link,
            notice_id: notice.id.clone(),
        }
    }
}

fn is_enabled(endpoint: &Endpoint) -> bool {
    endpoint.disabled.is_none()
}

/// Removes the query, which may contain a token of the receiver. E-mails are often forwarded.
fn without_query(mut url: Url) -> String {
    url.set_query(None);
    url.to_string()
}

/// The URL of the endpoint's page in the console. Ids need no escaping in a path.
fn link(base: &Url, notice: &Notice) -> String {
    let base = base.as_str().trim_end_matches('/');
    format!("{base}/console/workspaces/{}/endpoints/{}", notice.workspace, notice.endpoint)
}

#[cfg(test)]
mod tests;
