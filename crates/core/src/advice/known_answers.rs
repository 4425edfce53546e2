//! What is known about receivers: how each kind of answer is recognised, and its cause.
//!
//! The first row of `TABLE` that matches decides, so a new row goes above the general ones for its status. It needs a
//! [`Cause`], that cause's sentences in both languages in `crates/texts`, and a line in the tests of `cause`. Its next step
//! is a test, unless `report::next_step` names another.
//!
//! **Some causes change delivery,** and so does a new row that has one of them or hides one:
//!
//! - [`Cause::PrivateScript`] makes an accepted redirect fail, and a [challenge](is_challenge) any accepted status but 200.
//! - Those that [close a channel](Cause::closes_channel) disable an endpoint with a chat format. Delivery finds them by the
//!   status, the format and the body alone.
//!
//! Prefer a kind of answer to a brand. A web page is recognised by its body, because many frameworks call any text
//! `text/html`. It never changes the cause of an error status: most servers have error pages.

use std::ops::RangeInclusive;

use url::Url;

use self::Sign::{
    Batch, Body, Challenge, Channel, ErrorCode, Host, OtherFormat, Path, RedirectTo, Rotation, ScriptSignIn, Split,
    UnsupportedChat, WebPage, WholeBody,
};
use super::cause::{Cause, Exchange, Sent};
use crate::settings::body_format::{BodyFormat, is_in_domains};

const GOOGLE_SCRIPTS: &str = "script.google.com";
const LOCATION: &str = "location";

/// The headers with which AWS WAF, SiteGround, Cloudflare and Vercel mark their answers.
const CHALLENGE_HEADERS: [&str; 4] = ["x-amzn-waf-action", "sg-captcha", "cf-mitigated", "x-vercel-mitigated"];

/// What only the page of a challenge has, in lower case.
const CHALLENGE_TEXTS: [&str; 6] = [
    "/.well-known/sgcaptcha",
    "awswafcookiedomainlist",
    "cf_chl_opt",
    "checking your browser",
    "verify you are human",
    "your request is being verified",
];

/// The hosts and paths of the bots of Google Chat, Lark, Feishu, DingTalk and WeCom. Other URLs of these hosts can take any
/// JSON.
const UNSUPPORTED_CHATS: [(&str, &str); 5] = [
    ("chat.googleapis.com", "/"),
    ("open.larksuite.com", "/open-apis/bot/"),
    ("open.feishu.cn", "/open-apis/bot/"),
    ("oapi.dingtalk.com", "/robot/"),
    ("qyapi.weixin.qq.com", "/cgi-bin/webhook/"),
];

/// Power Automate's code for a flow that does not run. The message names the flow's state.
const FLOW_NOT_ENABLED: Sign = Body("WorkflowTriggerIsNotEnabled");

/// The URL with which n8n's editor waits for a single call.
const TRIAL_PATH: Sign = Path("/webhook-test/");

const ANY: RangeInclusive<u16> = 0..=999;
const SUCCESS: RangeInclusive<u16> = 200..=299;
const REDIRECT: RangeInclusive<u16> = 301..=308;

/// An answer matches a row if it has one of its statuses and all of its signs.
#[rustfmt::skip]
const TABLE: &[(RangeInclusive<u16>, &[Sign], Cause)] = &[
    // Bot filters, and any that may hide its challenge behind a 202
    (ANY,       &[Challenge],                                  Cause::BotFilter),
    (202..=202, &[WebPage],                                    Cause::BotFilter),
    // Google Apps Script
    (REDIRECT,  &[ScriptSignIn],                               Cause::PrivateScript),
    (401..=403, &[Host(GOOGLE_SCRIPTS)],                       Cause::PrivateScript),
    (302..=302, &[RedirectTo("script.googleusercontent.com")], Cause::ScriptOutput),
    // n8n
    (404..=404, &[Body("not registered for POST")],            Cause::WorkflowMethod),
    (404..=404, &[TRIAL_PATH],                                 Cause::TrialUrl),
    (200..=200, &[TRIAL_PATH, Body("Workflow was started")],   Cause::TrialUrl),
    (404..=404, &[Body("webhook"), Body("is not registered")], Cause::WorkflowInactive),
    // Power Automate and Logic Apps, which also run the workflows of Teams
    (400..=400, &[FLOW_NOT_ENABLED, Body("Deleted")],          Cause::FlowDeleted),
    (400..=400, &[FLOW_NOT_ENABLED, Body("Suspended")],        Cause::FlowSuspended),
    (400..=400, &[FLOW_NOT_ENABLED],                           Cause::FlowOff),
    (401..=401, &[Body("DirectApiAuthorizationRequired")],     Cause::FlowPrivate),
    // Make
    (400..=400, &[Body("Queue is full")],                      Cause::ScenarioQueueFull),
    // Chat services
    (400..=499, &[UnsupportedChat],                            Cause::UnsupportedChat),
    (200..=200, &[UnsupportedChat, ErrorCode],                 Cause::UnsupportedChat),
    (200..=200, &[Body("msg_type need"), ErrorCode],           Cause::UnsupportedChat),
    (400..=400, &[Channel, WholeBody("invalid_token")],        Cause::ChannelRevoked),
    (403..=403, &[Channel, WholeBody("invalid_token")],        Cause::ChannelRevoked),
    (401..=403, &[Channel],                                    Cause::ChannelDenied),
    (404..=404, &[Channel],                                    Cause::ChannelGone),
    (410..=410, &[Channel],                                    Cause::ChannelGone),
    (429..=429, &[Channel],                                    Cause::ChannelBusy),
    (200..=500, &[OtherFormat],                                Cause::OtherFormat),
    (400..=400, &[Channel, Body("thread_id")],                 Cause::ChannelIsForum),
    (400..=499, &[Channel],                                    Cause::ChannelRefused),
    (500..=599, &[Channel],                                    Cause::ChannelDown),
    // Batches
    (400..=400, &[Batch],                                      Cause::BatchContent),
    (422..=422, &[Batch],                                      Cause::BatchContent),
    (500..=500, &[Batch],                                      Cause::BatchContent),
    (403..=403, &[Split],                                      Cause::BatchForbidden),
    (413..=413, &[Split],                                      Cause::BatchTooLarge),
    // Many servers answer 400 to a wrong signature.
    (400..=401, &[Rotation],                                   Cause::PreviousSecret),
    (403..=403, &[Rotation],                                   Cause::PreviousSecret),
    // Any server
    (202..=202, &[],                                           Cause::Queued),
    (204..=204, &[],                                           Cause::NoContent),
    (SUCCESS,   &[],                                           Cause::OtherSuccess),
    (301..=303, &[],                                           Cause::Redirect),
    (307..=308, &[],                                           Cause::Redirect),
    (400..=400, &[],                                           Cause::BadRequest),
    (401..=401, &[],                                           Cause::Unauthorized),
    (403..=403, &[],                                           Cause::Forbidden),
    (404..=404, &[],                                           Cause::NotFound),
    (405..=405, &[],                                           Cause::Method),
    (410..=410, &[],                                           Cause::Gone),
    (413..=413, &[],                                           Cause::TooLarge),
    (415..=415, &[],                                           Cause::BadRequest),
    (422..=422, &[],                                           Cause::BadRequest),
    (429..=429, &[],                                           Cause::TooMany),
    (502..=504, &[],                                           Cause::Gateway),
    (520..=530, &[],                                           Cause::Gateway),
    (500..=599, &[],                                           Cause::ServerError),
];

/// Something that a request or its answer has.
#[derive(Clone, Copy)]
enum Sign {
    /// The response is a [challenge](is_challenge).
    Challenge,
    /// It redirects to this domain.
    RedirectTo(&'static str),
    /// It redirects from a Google script to Google's sign-in.
    ScriptSignIn,
    /// Its body contains this text.
    Body(&'static str),
    /// Its body is this text.
    WholeBody(&'static str),
    /// Its body is a web page.
    WebPage,
    /// Its body is JSON with a `code` or an `errcode` other than 0.
    ErrorCode,
    /// The URL belongs to a chat service for which there is no format.
    UnsupportedChat,
    /// The URL is in this domain.
    Host(&'static str),
    /// The URL contains this part of a path.
    Path(&'static str),
    /// The request was a message for a chat channel.
    Channel,
    /// The URL's host expects another format.
    OtherFormat,
    /// The request was a batch.
    Batch,
    /// It was a batch that was split.
    Split,
    /// It was signed during a rotation of the secret.
    Rotation,
}

/// The cause of an answer, as if its status did not count as delivered.
pub fn look_up(exchange: &Exchange<'_>) -> Cause {
    let status = exchange.status.unwrap_or_default();
    for (statuses, signs, cause) in TABLE {
        if statuses.contains(&status) && signs.iter().all(|sign| sign.is_in(exchange)) {
            return *cause;
        }
    }
    Cause::OtherStatus
}

/// Whether the table reads a header of responses. The log has room for only some, and records these first.
pub fn reads_header(name: &str) -> bool {
    name == LOCATION || is_challenge_header(name)
}

/// Whether only bot filters send this header, in lower case.
pub fn is_challenge_header(name: &str) -> bool {
    CHALLENGE_HEADERS.contains(&name)
}

/// Whether a URL belongs to a chat service for which there is no format.
pub fn is_unsupported_chat(url: &str) -> bool {
    let Ok(url) = Url::parse(url) else { return false };
    UNSUPPORTED_CHATS.iter().any(|(host, path)| url.host_str() == Some(host) && url.path().starts_with(path))
}

/// Whether an answer shows that its event has not arrived, whatever its status. Each delivery asks this, so only a body with
/// a field such as `errcode` is looked up.
pub fn is_swallowing(exchange: &Exchange<'_>) -> bool {
    is_challenge(exchange) || exchange.body.contains("code\"") && look_up(exchange) == Cause::UnsupportedChat
}

/// Whether a bot filter has answered with a challenge for browsers. Ordinary pages have captchas in their forms, so that word
/// counts only in a 202, with which filters hide from bots. JSON, and plain text with a 200, can quote an event with any words.
pub fn is_challenge(exchange: &Exchange<'_>) -> bool {
    if CHALLENGE_HEADERS.iter().any(|name| header(exchange.headers, name).is_some()) {
        return true;
    }
    let body = exchange.body.trim_start();
    if body.starts_with(['{', '[', '"']) || exchange.status == Some(200) && !body.starts_with('<') {
        return false;
    }
    let body = body.to_ascii_lowercase();
    CHALLENGE_TEXTS.iter().any(|text| body.contains(text)) || exchange.status == Some(202) && body.contains("captcha")
}

/// Where a response redirects to. `headers` are as in [`Exchange::headers`].
pub fn location(headers: &str) -> Option<&str> {
    header(headers, LOCATION)
}

/// Whether a status from 200 to 299 came with a web page.
pub(super) fn is_successful_page(exchange: &Exchange<'_>) -> bool {
    exchange.status.is_some_and(|status| SUCCESS.contains(&status)) && is_web_page(exchange.body)
}

impl Sign {
    fn is_in(self, exchange: &Exchange<'_>) -> bool {
        match self {
            Challenge => is_challenge(exchange),
            RedirectTo(domain) => location(exchange.headers).is_some_and(|target| is_in_domains(target, &[domain])),
            ScriptSignIn => location(exchange.headers).is_some_and(|target| is_script_sign_in(exchange.url, target)),
            Body(text) => exchange.body.contains(text),
            WholeBody(text) => exchange.body.trim() == text,
            WebPage => is_web_page(exchange.body),
            ErrorCode => has_error_code(exchange.body),
            UnsupportedChat => is_unsupported_chat(exchange.url),
            Rotation => exchange.is_rotating,
            Host(domain) => is_in_domains(exchange.url, &[domain]),
            Path(part) => Url::parse(exchange.url).is_ok_and(|url| url.path().contains(part)),
            Channel => exchange.format.is_chat(),
            OtherFormat => BodyFormat::instead_of(exchange.format, exchange.url).is_some(),
            Batch => exchange.sent != Sent::Event,
            Split => exchange.sent == Sent::SplitBatch,
        }
    }
}

fn header<'a>(headers: &'a str, name: &str) -> Option<&'a str> {
    headers.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

/// An organisation's sign-in is at `www.google.com/a/<domain>/ServiceLogin`. Behind a proxy, only the address to which the
/// sign-in returns shows that the receiver is a script.
fn is_script_sign_in(url: &str, target: &str) -> bool {
    let is_script = is_in_domains(url, &[GOOGLE_SCRIPTS]) || target.contains(GOOGLE_SCRIPTS);
    let is_of_organisation = is_in_domains(target, &["google.com"]) && target.contains("/ServiceLogin");
    is_script && (is_in_domains(target, &["accounts.google.com"]) || is_of_organisation)
}

/// XML is no page, and neither is JSON that quotes one.
fn is_web_page(body: &str) -> bool {
    const TAGS: [&str; 5] = ["<!doctype html", "<html", "<head>", "<meta ", "<script"];
    let body = body.trim_start().to_ascii_lowercase();
    body.starts_with('<') && TAGS.iter().any(|tag| body.contains(tag))
}

fn has_error_code(body: &str) -> bool {
    let Ok(json) = serde_json::from_str::<serde_json::Value>(body) else { return false };
    ["code", "errcode"].iter().any(|name| json[name].as_i64().is_some_and(|code| code != 0))
}
