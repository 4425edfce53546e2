use std::time::Duration;

use recadero_core::attempts::attempt::{ConnectTimes, FailureReason, Outcome};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::credentials::signing::{Secrets, SignedBy};
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::parsing::text::is_invisible;
use recadero_core::report;
use recadero_core::reporting::notice::{DisableReason, NoticeKind, WarningCause};
use recadero_core::store::records::{Attempt, AttemptRow, Config, Disabled, DroppedSummary, Workspace};

use super::*;

const SECRET: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";

fn notice(kind: NoticeKind, reason: &str) -> Notice {
    Notice {
        id: "disabled-ep_a-1".to_owned(),
        kind,
        at_ms: 1_800_000_000_000,
        workspace: WorkspaceId::trusted("acme"),
        endpoint: EndpointId::trusted("ep_a"),
        event: None,
        reason: reason.to_owned(),
        cause: (kind == NoticeKind::Warning).then(|| WarningCause::parse(reason).unwrap_or(WarningCause::Drops)),
        count: (kind == NoticeKind::Warning).then_some(16),
        audit: None,
    }
}

fn warning(cause: WarningCause) -> Notice {
    Notice { cause: Some(cause), ..notice(NoticeKind::Warning, cause.reason().as_str()) }
}

fn facts(locale: &str, name: &str, excerpt: &str) -> Facts {
    let row = AttemptRow {
        event_id: EventId::trusted("1"),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        attempt: 1,
        duration_ms: 10,
        outcome: Outcome::Failed(FailureReason::Status),
        status: Some(503),
        excerpt: excerpt.to_owned(),
        detail: String::new(),
        remarks: Vec::new(),
        response_headers: String::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: 1_800_000_000_000,
        signed_by: SignedBy::default(),
        batch: None,
        resend: false,
        config_version: 1,
        kept_whole: false,
        applied: None,
    };
    let last = Attempt { number: 31, seq: 31, at_ms: 1_799_999_999_000, next_attempt_ms: None, row };
    let config = Config {
        url: "https://hooks.example.com/in?token=sw0rdfish".to_owned(),
        description: "to the CRM".to_owned(),
        headers: vec![("x-key".to_owned(), "sw0rdfish".to_owned())],
        secrets: Secrets::new(SECRET.to_owned()),
        ..Config::for_tests()
    };
    let timed_out = FailureCause { reason: FailureReason::Timeout, status: None };
    Facts {
        platform: "Chatly".to_owned(),
        quota_used: None,
        is_our_outage: false,
        report: None,
        workspace: Some(Workspace {
            plan: "advanced".to_owned(),
            name: name.to_owned(),
            notify: vec!["ana@acme.example".to_owned()],
            locale: locale.to_owned(),
            ..Workspace::default()
        }),
        endpoint: Some(Endpoint {
            config,
            disabled: Some(Disabled { reason: DisableReason::Quota, at_ms: 1_800_000_000_000 }),
            enable_epoch: 1,
            backlog_events: 12,
            oldest_ms: Some(1_800_000_000_000),
            dropped: DroppedSummary::new(7, Some(1_799_999_900_000), Duration::from_secs(72 * 3600)),
            last_attempt: Some(last.clone()),
            ..Endpoint::for_tests()
        }),
        causes: vec![(FailureCause::of(&last).expect("a failure"), 25), (timed_out, 6)],
        last: Some(last),
        others: Vec::new(),
    }
}

/// Changes the status of the last attempt.
fn answer(facts: &mut Facts, status: u16) {
    let last = facts.last.as_mut().expect("a failure");
    last.row.status = Some(status);
    facts.endpoint.as_mut().expect("an endpoint").last_attempt = Some(last.clone());
}

/// Enables the endpoint, and lets its last attempt succeed.
fn repair(facts: &mut Facts) {
    answer(facts, 200);
    facts.last = None;
    let endpoint = facts.endpoint.as_mut().expect("an endpoint");
    endpoint.disabled = None;
    endpoint.last_attempt.as_mut().expect("an attempt").row.outcome = Outcome::Delivered;
}

/// Writes the e-mail with the report of the endpoint as it is in `facts`.
fn written(notice: &Notice, facts: &Facts, policy: &Policy, public_url: Option<&Url>) -> EmailBody {
    let report = facts.endpoint.as_ref().map(|endpoint| {
        let of_record = report::Facts::of_record(endpoint, notice.at_ms);
        Report::of(&report::Facts { is_our_outage: facts.is_our_outage, ..of_record }, policy)
    });
    EmailBody::of(notice, &Facts { report, ..facts.clone() }, policy, public_url)
}

fn email(notice: &Notice, facts: &Facts) -> EmailBody {
    let base = "https://hooks.acme.example/base/".parse().expect("a URL");
    written(notice, facts, &Policy::default(), Some(&base))
}

#[test]
fn a_webhook_disabled_by_the_quota_in_english() {
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts("en", "Acme", "try later"));
    assert_eq!(email.subject, "Webhook disabled: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    We disabled this webhook in Acme on 2027-01-15 at 08:00 UTC, because more than 30 delivery attempts in the workspace failed within 30 minutes.

      https://hooks.example.com/…
      to the CRM

    What happened: Your server answered 503: the application is not available.

    Not delivered: 19 events, kept until 2027-01-18 at 07:58 UTC if there is room.

    Test and enable the webhook:

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Likely cause: It is probably stopped, restarting or overloaded, and a proxy or tunnel answers in its place.
    What to do: Check that the application runs, and that the proxy or tunnel reaches it. Then open the webhook, select Test, and then Enable. The waiting events arrive in order. You can include dropped events that fit into the queue. The webhook gets no events until you enable it.

    In Chatly, go to Settings → Integrations → Webhooks, and select Enable in the Action column.

    Waiting now: 12 events. Kept in order for up to 72 hours, as long as there is room.
    Dropped: 7 events. All are kept until 2027-01-18 at 07:58 UTC, when the oldest expires.

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 503

    Latest failed attempts to this webhook:

      25 × HTTP 503
      6 × Timed out after 5 seconds

    --
    Chatly · workspace acme, webhook ep_a, notice disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_disabled_by_the_quota_in_spanish() {
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts("es", "Acme", "try later"));
    assert_eq!(email.subject, "Webhook deshabilitado: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    Deshabilitamos este webhook de Acme el 2027-01-15 a las 08:00 UTC, porque en 30 minutos fallaron más de 30 intentos de entrega del espacio de trabajo.

      https://hooks.example.com/…
      to the CRM

    Qué pasó: Tu servidor respondió 503: la aplicación no está disponible.

    Sin entregar: 19 eventos. Los conservamos hasta el 2027-01-18 a las 07:58 UTC, si hay espacio.

    Probar y habilitar el webhook:

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Causa probable: Es probable que esté detenida, reiniciándose o sobrecargada, y que un proxy o un túnel responda en su lugar.
    Qué hacer: Comprueba que la aplicación esté en marcha y que el proxy o el túnel llegue a ella. Después, abre el webhook, selecciona Probar y luego Habilitar. Los eventos en espera llegarán en orden. Puedes incluir los eventos descartados que quepan en la cola. El webhook no recibirá eventos hasta que lo habilites.

    En Chatly, ve a Ajustes → Integraciones → Webhooks y selecciona Habilitar en la columna Acción.

    En espera ahora: 12 eventos. Se conservan en orden hasta 72 horas, mientras haya espacio.
    Descartados: 7 eventos. Se conservan todos hasta el 2027-01-18 a las 07:58 UTC, cuando caduca el más antiguo.

    Último fallo, el 2027-01-15 a las 07:59 UTC: HTTP 503

    Últimos intentos fallidos de este webhook:

      25 × HTTP 503
      6 × Sin respuesta en 5 segundos

    --
    Chatly · espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_warning_lists_other_failing_webhooks() {
    let mut facts = facts("en", "Acme", "");
    facts.endpoint.as_mut().expect("an endpoint").disabled = None;
    let other = Endpoint { config: Config::for_tests(), ..facts.endpoint.clone().expect("an endpoint") };
    (facts.quota_used, facts.others) = (Some(16), vec![(other, 3)]);
    (facts.causes[0].1, facts.causes[1].1) = (10, 3);
    insta::assert_snapshot!(email(&notice(NoticeKind::Warning, "quota"), &facts).text, @r#"
    16 delivery attempts to the webhooks of Acme failed within 30 minutes. If there are more than 30, we disable the webhook that failed last.

    This webhook failed most often:

      https://hooks.example.com/…
      to the CRM

    What happened: Your server answered 503: the application is not available.

    Not delivered: 19 events, kept until 2027-01-18 at 07:58 UTC if there is room.

    Repair the webhook:

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Likely cause: It is probably stopped, restarting or overloaded, and a proxy or tunnel answers in its place.
    What to do: Check that the application runs, and that the proxy or tunnel reaches it. Then open the webhook, and select Test. Once a test passes, that page offers the dropped events.

    In Chatly, you find it under Settings → Integrations → Webhooks.

    The events of a disabled webhook wait until you enable it again.

    Waiting now: 12 events. Kept in order for up to 72 hours, as long as there is room.
    Dropped: 7 events. All are kept until 2027-01-18 at 07:58 UTC, when the oldest expires.

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 503

    Latest failed attempts to this webhook:

      10 × HTTP 503
      3 × Timed out after 5 seconds

    Other webhooks with failed attempts:

      3 × receiver.test

    --
    Chatly · workspace acme, webhook ep_a, notice disabled-ep_a-1
    "#);
}

#[test]
fn a_client_certificate_that_expires_soon_is_to_be_replaced() {
    for (locale, subject, expires, replace) in [
        ("en", "Client certificate expires soon", "expires on 2027-02-14 at 08:00 UTC", "enter a new certificate"),
        (
            "es",
            "El certificado de cliente caduca pronto",
            "caduca el 2027-02-14 a las 08:00 UTC",
            "introduce un certificado",
        ),
    ] {
        let mut facts = facts(locale, "Acme", "");
        (facts.causes, facts.last) = (Vec::new(), None);
        let config = &mut facts.endpoint.as_mut().expect("an endpoint").config;
        config.client_certificate = Some(ClientCertificate {
            chain: "certificate".to_owned(),
            private_key: "s3cret".to_owned(),
            subject: "CN=client".to_owned(),
            issuer: "CN=authority".to_owned(),
            fingerprint: "ab".to_owned(),
            valid_from_ms: 0,
            expires_ms: 1_802_592_000_000,
        });
        let email = email(&notice(NoticeKind::Warning, "certificate"), &facts);
        assert!(email.subject.starts_with(subject), "{email:?}");
        for part in [&email.text, &email.html] {
            assert!(part.contains(expires) && part.contains(replace) && !part.contains("s3cret"), "{part}");
            assert!(!part.contains("30 min"), "it says nothing about the quota: {part}");
        }
    }
}

#[test]
fn a_webhook_that_was_disabled_manually_and_then_deleted() {
    let mut facts = facts("es", "", "");
    (facts.endpoint, facts.causes, facts.last) = (None, Vec::new(), None);
    let email = email(&notice(NoticeKind::Disabled, "manual"), &facts);
    assert_eq!(email.subject, "Webhook deshabilitado manualmente: ep_a (acme)");
    insta::assert_snapshot!(email.text, @r#"
    Este webhook de acme se deshabilitó manualmente el 2027-01-15 a las 08:00 UTC.

      ep_a (eliminado después)

    --
    Chatly · espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_that_the_receiver_calls_gone() {
    let mut facts = facts("en", "Acme", "This Zap was deleted");
    answer(&mut facts, 410);
    facts.causes = vec![(FailureCause { reason: FailureReason::Status, status: Some(410) }, 1)];
    let email = email(&notice(NoticeKind::Disabled, "gone"), &facts);
    assert_eq!(email.subject, "Webhook disabled: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    We disabled this webhook in Acme on 2027-01-15 at 08:00 UTC, because your server answered with status 410 (Gone).

      https://hooks.example.com/…
      to the CRM

    What happened: Your server answered 410: this URL is gone for good.

    Not delivered: 19 events, kept until 2027-01-18 at 07:58 UTC if there is room.

    Repair the webhook:

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Likely cause: The automation behind it was probably deleted or turned off.
    What to do: Turn it on again and test, or give the webhook a new URL. Delete the webhook if you do not need it. Then open the webhook, and select Change URL. That page then leads you to Enable, and the waiting events arrive in order. You can include dropped events that fit into the queue. The webhook gets no events until you enable it.

    In Chatly, you find it under Settings → Integrations → Webhooks.

    Waiting now: 12 events. Kept in order for up to 72 hours, as long as there is room.
    Dropped: 7 events. All are kept until 2027-01-18 at 07:58 UTC, when the oldest expires.

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 410

    Latest failed attempts to this webhook:

      1 × HTTP 410

    --
    Chatly · workspace acme, webhook ep_a, notice disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_that_has_recovered() {
    let mut facts = facts("es", "Acme", "");
    repair(&mut facts);
    facts.causes.clear();
    let email = email(&notice(NoticeKind::Enabled, "recovered"), &facts);
    assert_eq!(email.subject, "Webhook habilitado de nuevo: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    Este webhook de Acme vuelve a funcionar. Estaba deshabilitado por fallos de entrega. Lo probamos de nuevo, aceptó un evento el 2027-01-15 a las 08:00 UTC y lo hemos habilitado.

      https://hooks.example.com/…
      to the CRM

    Sin entregar: 7 eventos. Los conservamos hasta el 2027-01-18 a las 07:58 UTC, si hay espacio.

    Reenviar los eventos que faltan:

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Qué hacer: Reenvía los eventos descartados que necesites antes de que caduquen.

    En Chatly, lo encuentras en Ajustes → Integraciones → Webhooks.

    En espera ahora: 12 eventos. Se conservan en orden hasta 72 horas, mientras haya espacio.
    Descartados: 7 eventos. Puedes reenviarlos todos hasta el 2027-01-18 a las 07:58 UTC, cuando caduca el más antiguo.

    --
    Chatly · espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_refused_signature_is_explained_and_so_is_an_automatic_retry() {
    for (locale, explained, retried) in [
        ("en", "How to verify signatures", "next on 2027-01-15 at 08:05 UTC"),
        ("es", "Cómo verificar las firmas", "la próxima vez el 2027-01-15 a las 08:05 UTC"),
    ] {
        let mut facts = facts(locale, "Acme", "");
        answer(&mut facts, 401);
        facts.endpoint.as_mut().expect("an endpoint").next_probe_ms = Some(1_800_000_300_000);
        let disabled = email(&notice(NoticeKind::Disabled, "quota"), &facts);
        let page = "https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a/signatures";
        assert!(disabled.text.contains(&format!("{explained}:\n\n  {page}\n")), "{}", disabled.text);
        assert!(
            disabled.html.contains(&format!("<a href=\"{page}\" style=\"color:#3b3bd6\">{explained}</a>")),
            "{}",
            disabled.html
        );
        assert!(disabled.text.contains(retried) && disabled.html.contains(retried), "{}", disabled.text);
        let warning = email(&notice(NoticeKind::Warning, "quota"), &facts);
        assert!(warning.text.contains(page) && warning.text.contains(retried), "{}", warning.text);
    }
}

#[test]
fn a_webhook_that_is_enabled_again_needs_no_action() {
    let mut facts = facts("en", "Acme", "");
    repair(&mut facts);
    facts.endpoint.as_mut().expect("an endpoint").dropped = DroppedSummary::default();
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts);
    assert!(email.text.contains("has been enabled again") && email.html.contains("Open the webhook"), "{email:?}");
}

#[test]
fn foreign_text_cannot_add_markup_or_lines() {
    const NASTY: &str = "<script>alert(1)</script>\r\nBcc: evil@x.example\r\n\u{1b}[2J\" onload=\"\u{202e}";
    for (locale, kind) in [("en", NoticeKind::Disabled), ("es", NoticeKind::Disabled), ("en", NoticeKind::Warning)] {
        let mut facts = facts(locale, NASTY, NASTY);
        facts.endpoint.as_mut().expect("an endpoint").config.description = NASTY.to_owned();
        let email = email(&notice(kind, "quota"), &facts);
        assert!(!email.subject.contains(char::is_control), "{:?}", email.subject);
        assert!(!email.html.contains("<script") && !email.html.contains("\" onload=\""), "{}", email.html);
        assert!(email.text.lines().all(|line| !line.starts_with("Bcc:")), "{}", email.text);
        assert!(!email.text.contains(|c: char| c.is_control() && c != '\n'), "{:?}", email.text);
        for part in [&email.subject, &email.text, &email.html] {
            assert!(!part.contains(is_invisible), "{part:?}");
        }
    }
}

#[test]
fn an_e_mail_contains_no_secret() {
    let email = format!("{:?}", email(&notice(NoticeKind::Disabled, "quota"), &facts("en", "Acme", "")));
    assert!(!email.contains("sw0rdfish") && !email.contains("whsec_"), "{email}");
    assert!(email.contains("https://hooks.example.com/…"), "{email}");
}

#[test]
fn without_a_public_url_an_e_mail_has_no_link() {
    let facts = facts("en", "Acme", "");
    let email = written(&notice(NoticeKind::Disabled, "quota"), &facts, &Policy::default(), None);
    assert!(!email.html.contains("href") && !email.text.contains("/console/"), "{email:?}");
}

#[test]
fn the_configured_quota_and_timeout_are_shown() {
    let mut facts = facts("en", "Acme", "");
    facts.last = None;
    facts.endpoint.as_mut().expect("an endpoint").last_attempt = None;
    let mut policy = Policy { timeout: Duration::from_millis(2500), ..Policy::default() };
    (policy.quota.limit, policy.quota.window, policy.quota.scope) =
        (4, Duration::from_secs(3600), QuotaScope::Endpoint);
    let email = written(&notice(NoticeKind::Disabled, "quota"), &facts, &policy, None);
    for expected in ["more than 4 delivery attempts failed within 1 hour", "answers with status 200 within 2500 ms"] {
        assert!(email.text.contains(expected), "{expected}: {}", email.text);
    }
}

#[test]
fn every_e_mail_has_the_dropped_events_the_platform_and_its_path() {
    let disabled = ["quota", "exhausted", "gone", "manual"].map(|reason| notice(NoticeKind::Disabled, reason));
    let warnings =
        ["quota", "certificate", "dropped", "expiring", "behind"].map(|reason| notice(NoticeKind::Warning, reason));
    let notices: Vec<_> =
        disabled.into_iter().chain(warnings).chain([notice(NoticeKind::Enabled, "recovered")]).collect();
    for (locale, expected) in [
        ("en", ["7 events", "until 2027-01-18 at 07:58 UTC", "In Chatly, ", "Integrations → Webhooks"]),
        ("es", ["7 eventos", "hasta el 2027-01-18 a las 07:58 UTC", "En Chatly, ", "Integraciones → Webhooks"]),
    ] {
        let emails: Vec<_> = notices.iter().map(|notice| email(notice, &facts(locale, "Acme", ""))).collect();
        for part in emails.iter().flat_map(|email| [&email.text, &email.html]) {
            assert!(expected.iter().all(|words| part.contains(words)) && !part.contains("usted"), "{part}");
        }
        let openings: std::collections::HashSet<_> = emails.iter().map(|email| email.text.lines().next()).collect();
        assert_eq!(openings.len(), notices.len(), "each says what it is about");
    }
}

#[test]
fn braces_in_a_name_stay_text() {
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts("en", "{limit}", ""));
    assert!(email.text.starts_with("We disabled this webhook in {limit} on"), "{}", email.text);
}

#[test]
fn the_owner_of_a_disabled_webhook_is_asked_to_enable_it_and_not_to_resend() {
    let email = email(&notice(NoticeKind::Warning, "expiring"), &facts("en", "Acme", ""));
    assert!(
        email.html.contains("Test and enable the webhook") && email.text.contains("select Enable"),
        "{}",
        email.html
    );
    assert!(!email.html.contains("/dropped") && !email.text.contains("/dropped"), "{}", email.text);
}

#[test]
fn events_that_are_no_longer_stored_are_told() {
    let mut facts = facts("en", "Acme", "");
    facts.last = None;
    let endpoint = facts.endpoint.as_mut().expect("an endpoint");
    (endpoint.disabled, endpoint.dropped) = (None, DroppedSummary { gone: 3, ..DroppedSummary::default() });
    let text = email(&notice(NoticeKind::Warning, "dropped"), &facts).text;
    assert!(text.contains("No longer stored: 3 events") && !text.contains("need to do anything"), "{text}");
}

#[test]
fn an_owner_learns_how_to_catch_up_before_and_after_an_eviction() {
    let behind = notice(NoticeKind::Warning, "behind");
    let evicted = warning(WarningCause::Evicted);
    for (locale, notice, expected) in [
        ("en", &behind, ["If that continues, we delete the oldest", "Turn on batches"]),
        ("en", &evicted, ["we began to delete the oldest", "already wait. Check whether your system lacks data"]),
        ("es", &behind, ["Si sigue así, eliminaremos los más antiguos", "Activa los lotes"]),
        ("es", &evicted, ["empezamos a eliminar los más antiguos", "en espera. Comprueba si a tu sistema"]),
    ] {
        let mut facts = facts(locale, "Acme", "");
        repair(&mut facts);
        let endpoint = facts.endpoint.as_mut().expect("an endpoint");
        endpoint.health.pace.interval_us = 1_000_000;
        endpoint.dropped = DroppedSummary::default();
        let text = email(notice, &facts).text;
        assert!(expected.iter().all(|words| text.contains(words)), "{text}");
    }
    let text = email(&evicted, &facts("en", "Acme", "")).text;
    assert!(text.contains("until you enable it") && !text.contains("catch up"), "{text}");
}

#[test]
fn an_endpoint_that_recovers_automatically_is_not_said_to_wait_for_its_owner() {
    let mut facts = facts("en", "Acme", "");
    let endpoint = facts.endpoint.as_mut().expect("an endpoint");
    (endpoint.config.recover, endpoint.next_probe_ms) = (true, Some(1_800_000_300_000));
    let policy = Policy { recovery: vec![Duration::from_secs(300)], ..Policy::default() };
    for (kind, reason, expected) in [
        (NoticeKind::Disabled, "quota", "We try the webhook again automatically, next on 2027-01-15 at 08:05 UTC"),
        (NoticeKind::Warning, "dropped", "We try the webhook again automatically"),
        (NoticeKind::Warning, "quota", "wait until it works again or you enable it."),
    ] {
        let text = written(&notice(kind, reason), &facts, &policy, None).text;
        assert!(text.contains(expected) && !text.contains("until you enable it"), "{text}");
    }
}

#[test]
fn no_notice_shows_the_path_of_the_url_or_a_response() {
    const URL: &str = "https://hooks.example.com/hooks/T0KEN?key=sw0rdfish";
    let mut facts = facts("en", "Acme", "no contact has the number 555-0100");
    let config = &mut facts.endpoint.as_mut().expect("an endpoint").config;
    config.url = URL.to_owned();
    config.description = format!("Copy of {URL}");
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts);
    assert!(email.text.contains("https://hooks.example.com/…") && email.text.contains("UTC: HTTP 503"), "{email:?}");
    let all = format!("{email:?}");
    assert!(!["T0KEN", "sw0rdfish", "555-0100"].iter().any(|secret| all.contains(secret)), "{all}");
}

#[test]
fn a_warning_about_a_disabled_webhook_tells_the_steps_and_recommends_no_resend() {
    for reason in ["quota", "dropped", "expiring", "behind"] {
        let email = email(&notice(NoticeKind::Warning, reason), &facts("en", "Acme", ""));
        assert!(email.link.expect("a link").ends_with("/ep_a"));
        assert!(email.text.contains("select Test, and then Enable"), "{}", email.text);
        assert!(!email.text.contains("Resend") && !email.text.contains("can resend"), "{}", email.text);
    }
}

#[test]
fn the_owner_is_not_asked_for_a_faster_server_while_we_send_slowly() {
    let filling = warning(WarningCause::Filling);
    let mut facts = facts("en", "Acme", "");
    repair(&mut facts);
    facts.endpoint.as_mut().expect("an endpoint").health.pace.start_gently();
    let text = email(&filling, &facts).text;
    assert!(text.contains("We send slowly at first") && !text.contains("faster"), "{text}");
}

#[test]
fn the_first_e_mail_of_an_outage_leads_to_the_repair_and_recommends_no_resend() {
    let mut facts = facts("en", "Acme", "");
    facts.endpoint.as_mut().expect("an endpoint").disabled = None;
    let email = email(&notice(NoticeKind::Warning, "dropped"), &facts);
    assert!(email.link.expect("a link").ends_with("/ep_a") && email.html.contains(">Repair the webhook</a>"));
    assert!(!email.text.contains("Resend") && !email.text.contains("can resend"), "{}", email.text);
}

#[test]
fn a_summary_of_80_words_comes_before_the_details() {
    let mut notices = Vec::from(["quota", "exhausted", "gone", "manual"].map(|it| notice(NoticeKind::Disabled, it)));
    notices.extend(["quota", "certificate", "dropped", "expiring", "behind"].map(|it| notice(NoticeKind::Warning, it)));
    notices.push(notice(NoticeKind::Enabled, "recovered"));
    notices.extend(
        [WarningCause::Filling, WarningCause::Evicted, WarningCause::Delayed, WarningCause::Swallowed].map(warning),
    );
    let mut too_long = Vec::new();
    for locale in ["en", "es"] {
        for notice in &notices {
            let mut facts = facts(locale, "Acme", "");
            if notice.kind == NoticeKind::Enabled {
                repair(&mut facts);
            } else if notice.kind == NoticeKind::Warning {
                facts.endpoint.as_mut().expect("an endpoint").disabled = None;
                facts.quota_used = Some(16);
            }
            let email = email(notice, &facts);
            let (summary, _) = email.text.split_once(&email.link.expect("a link")).expect("the link is in the text");
            let has_stake = notice.reason == "certificate" || summary.contains("2027-01-18");
            assert!(summary.contains("to the CRM") && has_stake, "{summary}");
            if summary.split_whitespace().count() > 80 {
                too_long.push(summary.to_owned());
            }
        }
    }
    assert!(too_long.is_empty(), "{too_long:#?}");
}

#[test]
fn an_e_mail_names_the_button_of_the_next_step_and_the_addresses_for_a_firewall() {
    let policy = Policy { egress_addresses: vec!["198.51.100.7".to_owned()], ..Policy::default() };
    for (locale, status, expected) in [
        ("en", 204, "select Count 204 as delivered."),
        ("es", 204, "selecciona Contar 204 como entregado."),
        ("en", 404, "select Change URL."),
        ("es", 404, "selecciona Cambiar URL."),
        ("en", 403, "our addresses through: 198.51.100.7."),
        ("es", 403, "nuestras direcciones: 198.51.100.7."),
    ] {
        for kind in [NoticeKind::Disabled, NoticeKind::Warning] {
            let mut facts = facts(locale, "Acme", "");
            answer(&mut facts, status);
            if kind == NoticeKind::Warning {
                facts.endpoint.as_mut().expect("an endpoint").disabled = None;
            }
            let text = written(&notice(kind, "quota"), &facts, &policy, None).text;
            assert!(text.contains(expected) && text.contains("198.51.100.7") == (status == 403), "{text}");
        }
    }
}

#[test]
fn no_status_is_offered_for_a_row_whose_response_was_erased() {
    let mut facts = facts("en", "Acme", "");
    answer(&mut facts, 202);
    let last = facts.endpoint.as_mut().and_then(|endpoint| endpoint.last_attempt.as_mut()).expect("an attempt");
    last.row = last.row.summary();
    let text = email(&notice(NoticeKind::Disabled, "quota"), &facts).text;
    assert!(text.contains("select Test, and then Enable") && !text.contains("Count 202"), "{text}");
}
