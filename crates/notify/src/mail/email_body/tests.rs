use std::time::Duration;

use recadero_core::decide::attempt::{ConnectTimes, FailureReason, Outcome};
use recadero_core::decide::client_certificate::ClientCertificate;
use recadero_core::decide::health::Health;
use recadero_core::decide::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::decide::signing::{Secrets, SignedBy};
use recadero_core::decide::text::is_invisible;
use recadero_core::store::records::{Attempt, AttemptRow, Config, Disabled, Workspace};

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
        count: (kind == NoticeKind::Warning).then_some(16),
        audit: None,
    }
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
        response_headers: String::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: 1_800_000_000_000,
        signed_by: SignedBy::default(),
        resend: false,
        config_version: 1,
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
        workspace: Some(Workspace {
            plan: "advanced".to_owned(),
            name: name.to_owned(),
            notify: vec!["ana@acme.example".to_owned()],
            locale: locale.to_owned(),
            ..Workspace::default()
        }),
        endpoint: Some(Endpoint {
            id: EndpointId::trusted("ep_a"),
            config,
            paused: false,
            disabled: Some(Disabled { reason: DisableReason::Quota, at_ms: 1_800_000_000_000 }),
            enable_epoch: 1,
            health: Health::default(),
            next_probe_ms: None,
            backlog_events: 12,
            oldest_ms: Some(1_800_000_000_000),
            last_attempt: Some(last.clone()),
        }),
        causes: vec![(FailureCause::of(&last).expect("a failure"), 25), (timed_out, 6)],
        last: Some(last),
        others: Vec::new(),
    }
}

fn email(notice: &Notice, facts: &Facts) -> EmailBody {
    let base = "https://hooks.acme.example/base/".parse().expect("a URL");
    EmailBody::of(notice, facts, &Policy::default(), Some(&base))
}

#[test]
fn a_webhook_disabled_by_the_quota_in_english() {
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts("en", "Acme", "try later"));
    assert_eq!(email.subject, "Webhook disabled: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    We disabled this webhook in Acme on 2027-01-15 at 08:00 UTC, because more than 30 delivery attempts in the workspace failed within 30 minutes.

      https://hooks.example.com/in
      to the CRM

    Nothing is sent to it until you enable it again. Its events are kept in order for up to 72 hours. Waiting now: 12 events.

    What to do: make sure that your server answers with status 200 within 5 seconds. Then enable the webhook: the waiting events are sent in order.

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Failed attempts to this webhook within 30 minutes:

      25 × HTTP 503
      6 × Timed out after 5 seconds

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 503

      try later

    --
    Workspace acme, webhook ep_a, notice disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_disabled_by_the_quota_in_spanish() {
    let email = email(&notice(NoticeKind::Disabled, "quota"), &facts("es", "Acme", "try later"));
    assert_eq!(email.subject, "Webhook deshabilitado: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    Deshabilitamos este webhook de Acme el 2027-01-15 a las 08:00 UTC, porque en 30 minutos fallaron más de 30 intentos de entrega del espacio de trabajo.

      https://hooks.example.com/in
      to the CRM

    No le enviaremos eventos hasta que usted vuelva a habilitarlo. Los eventos se conservan en orden durante un máximo de 72 horas. En espera ahora: 12 eventos.

    Qué hacer: asegúrese de que su servidor responda con el código 200 en un máximo de 5 segundos. Después, habilite el webhook y enviaremos en orden los eventos en espera.

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Intentos fallidos de este webhook en 30 minutos:

      25 × HTTP 503
      6 × Sin respuesta en 5 segundos

    Último fallo, el 2027-01-15 a las 07:59 UTC: HTTP 503

      try later

    --
    Espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_warning_lists_other_failing_webhooks() {
    let mut facts = facts("en", "Acme", "");
    facts.endpoint.as_mut().expect("an endpoint").disabled = None;
    facts.others = vec![(EndpointId::trusted("ep_b"), 3)];
    insta::assert_snapshot!(email(&notice(NoticeKind::Warning, "quota"), &facts).text, @r#"
    16 delivery attempts to the webhooks of Acme failed within 30 minutes (as of 2027-01-15 at 08:00 UTC). If there are more than 30, we disable the webhook that failed last. Its events then wait until you enable it again.

    The last failure was at this webhook:

      https://hooks.example.com/in
      to the CRM

    Waiting for this webhook: 12 events. Events are kept in order for up to 72 hours.

    What to do: make sure that your server answers with status 200 within 5 seconds.

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Failed attempts to this webhook within 30 minutes:

      25 × HTTP 503
      6 × Timed out after 5 seconds

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 503

    Other webhooks with failed attempts:

      3 × ep_b

    --
    Workspace acme, webhook ep_a, notice disabled-ep_a-1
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
            "introduzca un certificado",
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
    Espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_that_the_receiver_calls_gone() {
    let mut facts = facts("en", "Acme", "This Zap was deleted");
    facts.last.as_mut().expect("a failure").row.status = Some(410);
    facts.causes = vec![(FailureCause { reason: FailureReason::Status, status: Some(410) }, 1)];
    let email = email(&notice(NoticeKind::Disabled, "gone"), &facts);
    assert_eq!(email.subject, "Webhook disabled: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    We disabled this webhook in Acme on 2027-01-15 at 08:00 UTC, because your server answered with status 410 (Gone): the URL no longer exists.

      https://hooks.example.com/in
      to the CRM

    Nothing is sent to it until you enable it again. Its events are kept in order for up to 72 hours. Waiting now: 12 events.

    What to do: if the URL has changed, enter the new one and enable the webhook. The waiting events are then sent in order. If you no longer need the webhook, delete it.

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    Failed attempts to this webhook within 30 minutes:

      1 × HTTP 410

    Last failure, on 2027-01-15 at 07:59 UTC: HTTP 410

      This Zap was deleted

    --
    Workspace acme, webhook ep_a, notice disabled-ep_a-1
    "#);
}

#[test]
fn a_webhook_that_has_recovered() {
    let mut facts = facts("es", "Acme", "");
    facts.endpoint.as_mut().expect("an endpoint").disabled = None;
    (facts.causes, facts.last) = (Vec::new(), None);
    let email = email(&notice(NoticeKind::Enabled, "recovered"), &facts);
    assert_eq!(email.subject, "Webhook habilitado de nuevo: to the CRM (Acme)");
    insta::assert_snapshot!(email.text, @r#"
    Este webhook de Acme vuelve a funcionar. Estaba deshabilitado porque fallaron demasiados intentos de entrega. Lo probamos de nuevo, aceptó un evento el 2027-01-15 a las 08:00 UTC y lo hemos habilitado.

      https://hooks.example.com/in
      to the CRM

    No tiene que hacer nada. Enviamos en orden los eventos en espera. En espera ahora: 12 eventos.

      https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a

    --
    Espacio de trabajo acme, webhook ep_a, aviso disabled-ep_a-1
    "#);
}

#[test]
fn a_refused_signature_is_explained_and_so_is_an_automatic_retry() {
    for (locale, explained, retried) in [
        ("en", "How to verify signatures", "next on 2027-01-15 at 08:05 UTC"),
        ("es", "Cómo verificar las firmas", "la próxima vez el 2027-01-15 a las 08:05 UTC"),
    ] {
        let mut facts = facts(locale, "Acme", "");
        facts.last.as_mut().expect("a failure").row.status = Some(401);
        facts.endpoint.as_mut().expect("an endpoint").next_probe_ms = Some(1_800_000_300_000);
        let disabled = email(&notice(NoticeKind::Disabled, "quota"), &facts);
        let page = "https://hooks.acme.example/base/console/workspaces/acme/endpoints/ep_a/signatures";
        assert!(disabled.text.contains(&format!("{explained}:\n\n  {page}\n")), "{}", disabled.text);
        assert!(disabled.html.contains(&format!("<a href=\"{page}\">{explained}</a>")), "{}", disabled.html);
        assert!(disabled.text.contains(retried) && disabled.html.contains(retried), "{}", disabled.text);
        let warning = email(&notice(NoticeKind::Warning, "quota"), &facts);
        assert!(warning.text.contains(page) && !warning.text.contains(retried), "{}", warning.text);
    }
}

#[test]
fn a_webhook_that_is_enabled_again_needs_no_action() {
    let mut facts = facts("en", "Acme", "");
    facts.endpoint.as_mut().expect("an endpoint").disabled = None;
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
    assert!(email.contains("https://hooks.example.com/in"), "{email}");
}

#[test]
fn without_a_public_url_an_e_mail_has_no_link() {
    let facts = facts("en", "Acme", "");
    let email = EmailBody::of(&notice(NoticeKind::Disabled, "quota"), &facts, &Policy::default(), None);
    assert!(!email.html.contains("href") && !email.text.contains("/console/"), "{email:?}");
}

#[test]
fn the_configured_quota_and_timeout_are_shown() {
    let mut policy = Policy { timeout: Duration::from_millis(2500), ..Policy::default() };
    (policy.quota.limit, policy.quota.window, policy.quota.scope) =
        (4, Duration::from_secs(3600), QuotaScope::Endpoint);
    let email = EmailBody::of(&notice(NoticeKind::Disabled, "quota"), &facts("en", "Acme", ""), &policy, None);
    for expected in ["more than 4 delivery attempts failed within 1 hour", "answers with status 200 within 2500 ms"] {
        assert!(email.text.contains(expected), "{expected}: {}", email.text);
    }
}
