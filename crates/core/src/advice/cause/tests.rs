use super::*;

const SERVER: &str = "https://shop.example/hook";
const SCRIPT: &str = "https://script.google.com/macros/s/x/exec";
const FLOW: &str = "https://prod-1.westus.logic.azure.com/workflows/x";
const SLACK: &str = "https://hooks.slack.com/services/T/B/x";
const DISCORD: &str = "https://discord.com/api/webhooks/1/x";
const PAGE: &str = "\n<!DOCTYPE html><title>Shop</title>";
const TO_OUTPUT: &str = "location: https://script.googleusercontent.com/macros/echo?user_content_key=k";
const TO_SIGN_IN: &str = "location: https://accounts.google.com/ServiceLogin?passive=1";

fn refused<'a>(url: &'a str, status: u16, headers: &'a str, body: &'a str) -> Exchange<'a> {
    Exchange { url, headers, body, ..Exchange::new(Outcome::Failed(FailureReason::Status), Some(status)) }
}

fn cause(exchange: &Exchange<'_>) -> Cause {
    Cause::of(exchange, SuccessRule::Exactly200).unwrap()
}

#[test]
fn answers_to_events_that_look_alike_have_their_own_causes() {
    let of_organisation = "location: https://www.google.com/a/shop.example/ServiceLogin?service=wise";
    let through_proxy = "location: https://accounts.google.com/ServiceLogin?continue=https://script.google.com/x";
    let for_get = "This webhook is not registered for POST requests. Did you mean to make a GET request?";
    let inactive = r#"The requested webhook "POST x" is not registered."#;
    for (url, status, headers, body, expected) in [
        (SERVER, 202, "", "", Cause::Queued),
        (SERVER, 202, "content-type: text/html", "Accepted", Cause::Queued),
        (SERVER, 202, "", r#"{"echo": "<html>"}"#, Cause::Queued),
        (SERVER, 202, "", "<?xml version=\"1.0\"?><Response/>", Cause::Queued),
        (SERVER, 202, "", PAGE, Cause::BotFilter),
        (SERVER, 202, "server: awselb\nx-amzn-waf-action: challenge", "", Cause::BotFilter),
        (SERVER, 202, "sg-captcha: challenge", "", Cause::BotFilter),
        (SERVER, 403, "cf-mitigated: challenge", PAGE, Cause::BotFilter),
        (SERVER, 429, "x-vercel-mitigated: challenge", PAGE, Cause::BotFilter),
        (SERVER, 202, "", "<div class=\"g-recaptcha\">", Cause::BotFilter),
        (SERVER, 202, "", r#"{"text": "a captcha"}"#, Cause::Queued),
        (SERVER, 503, "", "<h1>Checking your browser</h1>", Cause::BotFilter),
        (SERVER, 404, "", "<html><script src=\"/recaptcha/api.js\">", Cause::NotFound),
        (SERVER, 400, "", "Queue is full.", Cause::ScenarioQueueFull),
        (FLOW, 401, "", "DirectApiAuthorizationRequired", Cause::FlowPrivate),
        (SERVER, 403, "", PAGE, Cause::Forbidden),
        (SERVER, 404, "", PAGE, Cause::NotFound),
        (SERVER, 503, "", PAGE, Cause::Gateway),
        (SERVER, 204, "", "", Cause::NoContent),
        (SERVER, 201, "", "", Cause::OtherSuccess),
        (SCRIPT, 302, TO_OUTPUT, PAGE, Cause::ScriptOutput),
        (SCRIPT, 302, TO_SIGN_IN, PAGE, Cause::PrivateScript),
        (SCRIPT, 302, of_organisation, "", Cause::PrivateScript),
        (SCRIPT, 401, "", PAGE, Cause::PrivateScript),
        (SERVER, 302, through_proxy, "", Cause::PrivateScript),
        (SERVER, 302, TO_SIGN_IN, "", Cause::Redirect),
        (SERVER, 302, "location: https://script.googleusercontent.com.shop.example/", "", Cause::Redirect),
        (SERVER, 301, "location: /hook/", "", Cause::Redirect),
        (SERVER, 304, "", "", Cause::OtherStatus),
        ("https://n8n.example/webhook-test/x", 404, "", inactive, Cause::TrialUrl),
        ("https://n8n.example/webhook/x", 404, "", inactive, Cause::WorkflowInactive),
        ("https://n8n.example/webhook/x", 404, "", for_get, Cause::WorkflowMethod),
        (SERVER, 519, "", "", Cause::ServerError),
        (SERVER, 520, "", "", Cause::Gateway),
        (SERVER, 530, "", PAGE, Cause::Gateway),
        (FLOW, 202, "", "", Cause::Queued),
        (FLOW, 400, "", "TriggerInputSchemaMismatch", Cause::BadRequest),
        (FLOW, 400, "", "WorkflowTriggerIsNotEnabled", Cause::FlowOff),
        (SLACK, 400, "", "no_text", Cause::OtherFormat),
        (SERVER, 403, "", "invalid_token", Cause::Forbidden),
        ("https://chat.googleapis.com/v1/spaces/x/messages", 400, "", "", Cause::UnsupportedChat),
    ] {
        assert_eq!(cause(&refused(url, status, headers, body)), expected, "{url} {status} {headers} {body}");
    }
}

#[test]
fn answers_to_messages_have_causes_that_fit_a_channel() {
    use BodyFormat::{Discord, Slack, Teams};
    for (format, url, status, body, expected) in [
        (Slack, FLOW, 202, "", Cause::OtherFormat),
        (Teams, SLACK, 400, "no_text", Cause::OtherFormat),
        (Slack, "https://chat.googleapis.com/v1/spaces/x/messages", 400, "", Cause::UnsupportedChat),
        (Teams, FLOW, 400, "WorkflowTriggerIsNotEnabled with state 'Disabled'", Cause::FlowOff),
        (Teams, FLOW, 400, "WorkflowTriggerIsNotEnabled with state 'Suspended'", Cause::FlowSuspended),
        (Teams, FLOW, 400, "WorkflowTriggerIsNotEnabled with state 'Deleted'", Cause::FlowDeleted),
        (Slack, SLACK, 400, "invalid_token", Cause::ChannelRevoked),
        (Slack, SLACK, 403, "invalid_token", Cause::ChannelRevoked),
        (Slack, SERVER, 403, r#"{"error": "invalid_token"}"#, Cause::ChannelDenied),
        (Slack, SLACK, 403, "action_prohibited", Cause::ChannelDenied),
        (Slack, SLACK, 400, "invalid_blocks", Cause::ChannelRefused),
        (Slack, SLACK, 404, "no_service", Cause::ChannelGone),
        (Slack, SLACK, 410, "channel_is_archived", Cause::ChannelGone),
        (Slack, SLACK, 429, "", Cause::ChannelBusy),
        (Slack, DISCORD, 429, "", Cause::ChannelBusy),
        (Slack, SLACK, 500, "", Cause::ChannelDown),
        (Discord, DISCORD, 400, "must have a thread_name or thread_id", Cause::ChannelIsForum),
    ] {
        let exchange = Exchange { format, ..refused(url, status, "", body) };
        assert_eq!(cause(&exchange), expected, "{format:?} {url} {status} {body}");
    }
}

#[test]
fn a_batch_has_its_own_causes() {
    for (sent, status, expected) in [
        (Sent::Batch, 500, Cause::BatchContent),
        (Sent::Batch, 413, Cause::TooLarge),
        (Sent::SplitBatch, 413, Cause::BatchTooLarge),
        (Sent::SplitBatch, 403, Cause::BatchForbidden),
    ] {
        assert_eq!(cause(&Exchange { sent, ..refused(SERVER, status, "", "") }), expected);
    }
}

#[test]
fn a_web_page_is_no_failure() {
    for (status, body, expected) in
        [(200, PAGE, Cause::WebPage), (200, "ok", Cause::Delivered), (302, PAGE, Cause::Delivered)]
    {
        assert_eq!(cause(&Exchange { body, ..Exchange::new(Outcome::Delivered, Some(status)) }), expected);
        assert!(!expected.needs_repair());
    }
}

#[test]
fn a_delivery_to_something_that_swallows_events_needs_a_repair() {
    let trial = "https://n8n.example/webhook-test/x";
    for (url, status, headers, body, expected) in [
        (SERVER, 202, "x-amzn-waf-action: challenge", "", Cause::BotFilter),
        (SERVER, 202, "sg-captcha: challenge", "", Cause::BotFilter),
        (SERVER, 202, "", PAGE, Cause::WebPage),
        (SERVER, 202, "server: nginx", "", Cause::Delivered),
        (SERVER, 302, "location: /login", "", Cause::AcceptedRedirect),
        (SCRIPT, 302, TO_OUTPUT, PAGE, Cause::Delivered),
        (trial, 200, "", r#"{"message":"Workflow was started"}"#, Cause::TrialUrl),
        (trial, 200, "", "ok", Cause::Delivered),
        (SERVER, 200, "", r#"Received: {"text":"Verify you are human"}"#, Cause::Delivered),
        (SERVER, 200, "", "<html>Please wait while your request is being verified", Cause::BotFilter),
        ("https://oapi.dingtalk.com/robot/send", 200, "", r#"{"errcode":40035}"#, Cause::UnsupportedChat),
        ("https://oapi.dingtalk.com/robot/send", 200, "", r#"{"errcode":0}"#, Cause::Delivered),
        (SERVER, 200, "", r#"{"code": 19002, "msg": "params error, msg_type need"}"#, Cause::UnsupportedChat),
        (SERVER, 200, "", r#"{"code": 200, "msg": "ok"}"#, Cause::Delivered),
    ] {
        let exchange = Exchange { outcome: Outcome::Delivered, ..refused(url, status, headers, body) };
        assert_eq!(cause(&exchange), expected, "{url} {status} {headers} {body}");
        assert_eq!(expected.needs_repair(), !matches!(expected, Cause::Delivered | Cause::WebPage));
    }
}

#[test]
fn accepting_a_status_does_not_hide_a_receiver_that_swallows_events() {
    for (exchange, expected) in [
        (refused(SERVER, 202, "", ""), Cause::AcceptedSince),
        (refused(SCRIPT, 302, TO_OUTPUT, ""), Cause::AcceptedSince),
        (refused(SERVER, 202, "", PAGE), Cause::BotFilter),
        (refused(SERVER, 302, "location: /login", ""), Cause::AcceptedRedirect),
        (refused(SCRIPT, 302, TO_SIGN_IN, ""), Cause::PrivateScript),
    ] {
        assert_eq!(Cause::of(&exchange, "202,302".parse().unwrap()), Some(expected));
    }
}

#[test]
fn the_type_of_a_remark_decides_and_not_its_words() {
    let name = Remark::Certificate(CertificateFault::Name, "not valid for name \"expired.example\"".to_owned());
    for (reason, remark, expected) in [
        (FailureReason::Tls, name, Cause::CertificateName),
        (FailureReason::Tls, Remark::UnknownIssuer, Cause::CertificateIssuer),
        (FailureReason::Connect, Remark::TunnelRefused { status: 403 }, Cause::DeniedByProxy),
        (FailureReason::Connect, Remark::TunnelRefused { status: 502 }, Cause::Connect),
    ] {
        assert_eq!(
            cause(&Exchange { remark: Some(&remark), ..Exchange::new(Outcome::Failed(reason), None) }),
            expected
        );
    }
}
