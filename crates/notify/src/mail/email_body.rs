//! Writes the text of an e-mail in English or Spanish, as plain text and as HTML.
//!
//! - A summary comes first, and fits a phone's screen: which webhook, what happened, what is at stake until when, and one
//!   button. The details follow it.
//! - The sentences are in [`Mail`], and the two layouts in `templates/mail`.
//! - This module chooses the sentences and prepares the values. Each is one line of limited length without control
//!   characters. The HTML template escapes them.
//! - Secrets and headers of an endpoint, the path and query of its URL, and its receiver's responses never reach a template.
//!   A link grants no access.

use askama::Template;
use recadero_core::advice::cause::Cause;
use recadero_core::failures::FailureCause;
use recadero_core::parsing::masking::{mask_urls, masked_url};
use recadero_core::parsing::text::{escape_invisible, one_line};
use recadero_core::process::clock::millis;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::state::State;
use recadero_core::reporting::notice::Notice;
use recadero_core::settings::policy::{Policy, QuotaScope};
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_texts::{Locale, Mail, Occasion, Texts, fill, short_duration};
use url::Url;

use super::facts::{Facts, Lost};
use super::what_to_do::WhatToDo;

/// The maximum length of the reason why an attempt had no response, in characters.
const DETAIL_CHARS_MAX: usize = 300;

/// The maximum length of a name, description or URL, in characters.
const NAME_CHARS_MAX: usize = 120;

/// The colour of links and buttons, unless the operator has one.
pub(super) const ACCENT: &str = "#3b3bd6";

/// The text of an e-mail.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EmailBody {
    pub subject: String,
    /// The body as plain text.
    pub text: String,
    /// The body as HTML.
    pub html: String,
    /// The page of the console that the e-mail leads to.
    pub link: Option<String>,
}

impl EmailBody {
    /// Writes the e-mail for a notice in the language of its workspace. Without a `public_url` it contains no links.
    pub fn of(notice: &Notice, facts: &Facts, policy: &Policy, public_url: Option<&Url>) -> Self {
        const INFALLIBLE: &str = "templates of strings and numbers do not fail";
        let view = &View::of(notice, facts, Lost::of(notice, facts, policy), policy, public_url);
        let (text, html) = (Text { view }.render().expect(INFALLIBLE), Html { view }.render().expect(INFALLIBLE));
        Self {
            subject: one_line(&format!("{}: {} ({})", view.title, view.name, view.workspace), usize::MAX),
            text: escape_invisible(&text).into_owned(),
            html: escape_invisible(&html).into_owned(),
            link: view.link.clone(),
        }
    }
}

#[derive(Template)]
#[template(path = "mail/notice.txt")]
struct Text<'a> {
    view: &'a View,
}

#[derive(Template)]
#[template(path = "mail/notice.html")]
struct Html<'a> {
    view: &'a View,
}

/// What the templates show, in this order.
struct View {
    language: &'static str,
    texts: &'static Mail,
    accent: String,
    platform: String,
    workspace: String,
    /// The name of the endpoint, or its id if it has been deleted since.
    name: String,
    title: &'static str,
    opening: Vec<String>,
    /// The masked URL, or a note that the endpoint has been deleted.
    url: String,
    description: String,
    what_happened: Option<String>,
    /// How many events are not delivered, and until when they are kept.
    stake: Option<String>,
    link: Option<String>,
    button: &'static str,
    /// The rules behind the opening. The details begin here.
    background: Option<String>,
    /// The waiting and the dropped events.
    figures: Vec<Figure>,
    likely_cause: Option<String>,
    /// What to do. Empty if the endpoint has been deleted.
    advice: String,
    /// The way through the platform's own pages.
    path: Option<String>,
    /// The page that explains how to verify signatures, if the receiver has refused the request.
    signature_link: Option<String>,
    causes: Vec<Counted>,
    last: Option<Last>,
    others: Vec<Counted>,
    footer: String,
}

struct Figure {
    label: &'static str,
    events: String,
    note: Option<String>,
}

struct Counted {
    count: u32,
    what: String,
}

/// The last failed attempt.
struct Last {
    label: String,
    cause: String,
    /// Why there was no response. Empty if there was one.
    detail: String,
}

impl View {
    fn of(notice: &Notice, facts: &Facts, lost: Lost, policy: &Policy, public_url: Option<&Url>) -> Self {
        let locale = Locale::of(facts.workspace.as_ref().map_or("", |workspace| &workspace.locale));
        let (texts, occasion, endpoint) = (&Texts::of(locale).mail, Occasion::of(notice), facts.endpoint.as_ref());
        let own_policy = endpoint.map(|endpoint| endpoint.config.policy_under(policy));
        let policy = own_policy.as_deref().unwrap_or(policy);
        let values = values(locale, notice, facts, policy);
        let fill = |sentence: &str| fill(sentence, &values);
        // Until the first delivery, the report still tells of the outage.
        let is_all_clear = occasion == Occasion::HostRecovered;
        let what_to_do = WhatToDo::of(locale, occasion, facts, lost, policy).filter(|_| !is_all_clear);
        let report = what_to_do.as_ref().map(|what_to_do| what_to_do.report);
        let step = report.and_then(|report| report.next_step);
        let (failure_cause, mut explanation) = what_to_do.as_ref().and_then(|it| it.problem.clone()).unzip();
        let blame =
            report.and_then(|report| report.blame.as_ref()).filter(|_| failure_cause == Some(Cause::SharedQuota));
        let sibling = blame.map(|blame| {
            let texts = &Texts::of(locale).repair;
            let name = blame.endpoint.as_ref().map_or_else(|| texts.deleted_sibling.to_owned(), name);
            (texts.sibling)(&name, blame.failures, blame.own_failures)
        });
        if sibling.is_some() {
            explanation = None;
        }
        let mut sentences = Vec::from_iter(what_to_do.as_ref().and_then(|it| it.first_sentence(Texts::of(locale))));
        if failure_cause.is_some_and(Cause::is_filter) && !policy.egress_addresses.is_empty() {
            let addresses = policy.egress_addresses.join(", ");
            sentences.push(format!("{} {addresses}.", Texts::of(locale).repair.allow_addresses));
        }
        sentences.extend(what_to_do.iter().flat_map(|what_to_do| what_to_do.sentences(Texts::of(locale))));
        let (button, below) =
            what_to_do.as_ref().map_or((texts.open_button, ""), |what_to_do| what_to_do.button(Texts::of(locale)));
        let page = public_url.zip(endpoint).map(|(base, endpoint)| page(base, notice, endpoint));
        let asks_to_enable = button == texts.enable_button;
        let is_refused = matches!(failure_cause, Some(Cause::Unauthorized | Cause::Forbidden));
        let last = facts.last.as_ref();
        let cause = |cause| locale.failure_cause(cause, policy.timeout);
        let figure = |label, count: u64, note| Figure {
            label,
            events: locale.events(count),
            note: (count > 0).then(|| fill(note)),
        };
        Self {
            language: Texts::of(locale).language,
            texts,
            accent: policy.mail_accent.as_deref().unwrap_or(ACCENT).to_owned(),
            platform: short(&facts.platform),
            workspace: workspace_name(notice, facts),
            name: endpoint.map_or_else(|| notice.endpoint.to_string(), name),
            title: (texts.title)(occasion),
            opening: opening(texts, occasion, facts, policy).into_iter().map(fill).collect(),
            url: endpoint.map_or_else(|| format!("{} ({})", notice.endpoint, texts.deleted), url),
            description: endpoint.map(description).unwrap_or_default(),
            figures: endpoint.filter(|_| !is_all_clear).map_or_else(Vec::new, |endpoint| {
                let note = if endpoint.spills() { texts.waiting_age_note } else { texts.waiting_note };
                let mut figures = vec![figure(texts.waiting, endpoint.backlog_events, note)];
                if occasion.looks_ahead() {
                    return figures;
                }
                // Lost events were dropped too, so a zero beside them would be false.
                if endpoint.dropped.events > 0 || lost.events == 0 {
                    let note =
                        if step == Some(NextStep::Resend) { texts.dropped_note } else { texts.dropped_kept_note };
                    figures.push(figure(texts.dropped, endpoint.dropped.events, note));
                }
                if lost.events > 0 {
                    let (label, note) =
                        if lost.is_archived { (texts.lost, texts.lost_note) } else { (texts.gone, texts.gone_note) };
                    let note = if lost.copies > 0 {
                        format!("{} {note}", (texts.lost_copies)(lost.copies))
                    } else {
                        note.to_owned()
                    };
                    figures.push(Figure { label, events: locale.events(lost.events), note: Some(fill(&note)) });
                }
                figures
            }),
            advice: fill(&sentences.join(" ")),
            what_happened: sibling.or(explanation.as_ref().map(|explanation| explanation.what.clone())),
            likely_cause: explanation.map(|explanation| explanation.cause),
            stake: endpoint.zip(report).and_then(|(endpoint, report)| stake(locale, occasion, endpoint, report, lost)),
            background: background(texts, occasion, facts, policy).map(fill),
            link: page.as_ref().map(|page| format!("{page}{below}")),
            button,
            path: endpoint
                .and(Texts::of(locale).menu_path(&policy.menu_path))
                .map(|_| fill(if asks_to_enable { texts.path_to_enable } else { texts.path })),
            signature_link: page.filter(|_| is_refused).map(|page| format!("{page}/signatures")),
            causes: facts.causes.iter().map(|(it, count)| Counted { count: *count, what: cause(*it) }).collect(),
            last: last.and_then(|last| {
                let label = fill(texts.last_failure);
                FailureCause::of(last).map(|it| Last { label, cause: cause(it), detail: detail(last) })
            }),
            others: facts.others.iter().map(|(other, count)| Counted { count: *count, what: name(other) }).collect(),
            footer: fill(texts.footer),
        }
    }
}

/// The values that sentences can name.
fn values(locale: Locale, notice: &Notice, facts: &Facts, policy: &Policy) -> Vec<(&'static str, String)> {
    let endpoint = facts.endpoint.as_ref();
    let time = |at_ms: Option<u64>| at_ms.map(|at_ms| locale.date_and_time(at_ms)).unwrap_or_default();
    let certificate = endpoint.and_then(|endpoint| endpoint.config.client_certificate.as_ref());
    let recovers = !policy.recovery.is_empty() && endpoint.is_some_and(|endpoint| endpoint.config.recover);
    vec![
        ("enabled", (Texts::of(locale).mail.enabled)(recovers).to_owned()),
        ("platform", short(&facts.platform)),
        ("menu_path", Texts::of(locale).menu_path(&policy.menu_path).unwrap_or_default().to_owned()),
        ("workspace", workspace_name(notice, facts)),
        ("workspace_id", notice.workspace.to_string()),
        ("endpoint_id", endpoint.map_or(&notice.endpoint, |endpoint| &endpoint.id).to_string()),
        ("notice_id", notice.id.clone()),
        ("at", locale.date_and_time(notice.at_ms)),
        ("failures", facts.quota_used.map(u64::from).or(notice.count).unwrap_or_default().to_string()),
        ("limit", policy.quota.limit.to_string()),
        ("window", locale.duration(policy.quota.window)),
        ("success", policy.success.in_words("2xx", Texts::of(locale).mail.or)),
        ("timeout", locale.duration(policy.timeout)),
        ("kept_for", locale.duration(endpoint.map_or(policy.limits.backlog_age, |endpoint| endpoint.rules.age))),
        ("archived_for", facts.archived_for(policy).map(short_duration).unwrap_or_default()),
        ("delay", WhatToDo::delay(facts).map(|delay| locale.duration(delay)).unwrap_or_default()),
        ("failed_at", time(facts.last.as_ref().map(|last| last.at_ms))),
        ("retried_at", time(endpoint.and_then(|endpoint| endpoint.next_probe_ms))),
        ("dropped_expire", time(endpoint.and_then(|endpoint| endpoint.dropped.expires_ms))),
        ("certificate_expires", time(certificate.map(|certificate| certificate.expires_ms))),
    ]
}

/// The paragraphs in front of the endpoint's URL.
fn opening(texts: &Mail, occasion: Occasion, facts: &Facts, policy: &Policy) -> Vec<&'static str> {
    let is_shared = policy.quota.scope == QuotaScope::Workspace;
    let is_chat = facts.endpoint.as_ref().is_some_and(|endpoint| endpoint.config.format.is_chat());
    let has_certificate = facts.endpoint.as_ref().is_some_and(|endpoint| endpoint.config.client_certificate.is_some());
    let mut paragraphs = match occasion {
        Occasion::Quota if is_shared => vec![texts.shared_quota],
        Occasion::QuotaWarning if facts.quota_used.is_some() => vec![texts.shared_quota_warning, texts.most_failures],
        Occasion::QuotaWarning if is_shared => vec![texts.shared_quota_warning, texts.last_failure_at],
        Occasion::Gone if is_chat => vec![texts.channel_gone],
        Occasion::Certificate if !has_certificate => vec![texts.certificate_removed],
        Occasion::Delayed if WhatToDo::delay(facts).is_some() => vec![(texts.opening)(occasion), texts.late],
        _ => vec![(texts.opening)(occasion)],
    };
    if facts.is_our_outage {
        paragraphs.push(texts.our_outage);
    }
    match facts.endpoint.as_ref().map(|endpoint| endpoint.disabled.is_some()) {
        Some(false) if occasion.is_disabling() => paragraphs.push(texts.enabled_again),
        Some(true) if occasion == Occasion::Recovered => paragraphs.push(texts.disabled_again),
        Some(true) if occasion == Occasion::HostRecovered => paragraphs = vec![texts.fails_after_outage],
        _ => {}
    }
    paragraphs
}

/// What follows the opening, but is not needed to decide.
fn background(texts: &Mail, occasion: Occasion, facts: &Facts, policy: &Policy) -> Option<&'static str> {
    match occasion {
        Occasion::Exhausted => Some(texts.event_is_held),
        Occasion::QuotaWarning => Some(texts.while_disabled),
        Occasion::Dropping => Some(texts.why_dropped),
        Occasion::Expiring | Occasion::Behind | Occasion::Filling => {
            Some((texts.after_deletion)(facts.archived_for(policy).is_some()))
        }
        _ => None,
    }
}

/// The events that the receiver lacks, and the time at which the first of them reaches a limit of age.
fn stake(locale: Locale, occasion: Occasion, endpoint: &Endpoint, report: &Report, lost: Lost) -> Option<String> {
    if occasion == Occasion::Certificate {
        return None;
    }
    let texts = &Texts::of(locale).mail;
    let mut events = 0;
    let mut deadlines = Vec::new();
    // The events that wait at an endpoint that works are on their way.
    let is_delivering = matches!(report.state, State::Healthy | State::Behind | State::Dropped | State::Limited { .. });
    let is_about_waiting = occasion.looks_ahead() || occasion == Occasion::Behind;
    if is_about_waiting || !is_delivering && occasion != Occasion::Swallowed {
        events += endpoint.backlog_events;
        deadlines.extend(endpoint.oldest_ms.map(|at_ms| at_ms + millis(endpoint.rules.age)));
    }
    if !occasion.looks_ahead() && endpoint.dropped.missed() > 0 {
        events += endpoint.dropped.missed();
        deadlines.extend(endpoint.dropped.expires_ms);
    }
    let mut sentences = Vec::new();
    if let Some(deadline_ms) = deadlines.into_iter().min() {
        let at_stake = if endpoint.spills() { texts.at_stake_until } else { texts.at_stake };
        sentences.push(at_stake(&locale.events(events), &locale.date_and_time(deadline_ms)));
    }
    if !occasion.looks_ahead() && lost.events > 0 {
        let label = if lost.is_archived { texts.lost } else { texts.gone };
        sentences.push(format!("{label}: {}.", locale.events(lost.events)));
    }
    (!sentences.is_empty()).then(|| sentences.join(" "))
}

fn short(text: &str) -> String {
    one_line(text, NAME_CHARS_MAX)
}

fn workspace_name(notice: &Notice, facts: &Facts) -> String {
    let name = facts.workspace.as_ref().map(|workspace| short(&workspace.name));
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| notice.workspace.to_string())
}

/// The endpoint's description, which tells endpoints of one host apart. Without one, its host.
fn name(endpoint: &Endpoint) -> String {
    let host = || Url::parse(&endpoint.config.url).ok()?.host_str().map(short);
    let description = Some(description(endpoint)).filter(|description| !description.is_empty());
    description.or_else(host).unwrap_or_else(|| endpoint.id.to_string())
}

fn description(endpoint: &Endpoint) -> String {
    short(&mask_urls(&endpoint.config.description))
}

fn url(endpoint: &Endpoint) -> String {
    Url::parse(&endpoint.config.url).map_or_else(|_| endpoint.id.to_string(), |url| short(&masked_url(&url)))
}

fn detail(attempt: &Attempt) -> String {
    match attempt.row.status {
        Some(_) => String::new(),
        None => one_line(&mask_urls(&attempt.row.detail), DETAIL_CHARS_MAX),
    }
}

/// The URL of the endpoint's page in the console. Ids need no escaping in a path.
fn page(base: &Url, notice: &Notice, endpoint: &Endpoint) -> String {
    let base = base.as_str().trim_end_matches('/');
    format!("{base}/console/workspaces/{}/endpoints/{}", notice.workspace.path_segment(), endpoint.id)
}

#[cfg(test)]
mod tests;
