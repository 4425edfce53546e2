//! What e-mails say about dropped events, about the cause of failures, and about who has used the error quota.

use super::*;

const PLATFORM: (&str, &str) = ("RECADERO_CONSOLE_NAME", "Chatly");

/// Waits for the e-mail whose subject begins with these words, and returns its text and its HTML.
async fn e_mail(server: &MailServer, subject: &str) -> (String, String) {
    let find = || server.smtp.mails().into_iter().find(|mail| mail.parsed().subject().unwrap().starts_with(subject));
    until(&format!("the e-mail {subject:?} arrives"), TIMEOUT, async || find().is_some()).await;
    let mail = find().unwrap();
    (text(&mail), mail.parsed().body_html(0).unwrap().into_owned())
}

fn assert_has(text: &str, expected: &[&str]) {
    for words in expected {
        assert!(text.contains(words), "{words:?} in {text}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_owner_of_an_enabled_endpoint_is_told_of_dropped_events_and_before_they_expire() {
    let server = MailServer::start().await;
    // The warning is due for four seconds. On a busy machine, maintenance takes longer to visit many partitions.
    let options = [PLATFORM, ("RECADERO_DROPPED_RETENTION", "12s"), ("RECADERO_PARTITIONS", "1")];
    let service = Service::start(&server.variables(&options)).await;
    let receiver = Receiver::start(|_| Response::status(204)).await;
    let endpoint = service.connect_with_recipients("acme", &receiver.url(), recipients(&["ana@acme.test"])).await;
    service.publish_each(&endpoint, [1]).await;
    let (text, html) = e_mail(&server, "Webhook missing events: 127.0.0.1 (Acme)").await;
    let shown = service.get_endpoint(&endpoint).await;
    let expires = shown["dropped"]["expires_at"].as_str().unwrap();
    let dropped = format!("Dropped: 1 event. All are kept until {} at {} UTC", &expires[..10], &expires[11..16]);
    let link = format!("{PUBLIC_URL}/console/workspaces/acme/endpoints/{}", endpoint.id);
    let explained = shown["last_attempt"]["explanation"]["what"].as_str().unwrap();
    assert_eq!(explained, "Your server answered 204, but only 200 counts as delivered.");
    let path = "In Chatly, you find it under Settings → Integrations → Webhooks.";
    assert_has(&text, &[&dropped, &link, explained, path, "First check that the latest events have arrived"]);
    assert_has(&html, &[">1 event<", &format!("href=\"{link}\""), explained, path]);
    let (text, _) = e_mail(&server, "Dropped events expire soon: 127.0.0.1 (Acme)").await;
    assert_has(&text, &["we will soon delete", &dropped, &link, explained]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_e_mail_says_that_an_endpoint_holds_the_event_that_failed() {
    let server = MailServer::start().await;
    let service = Service::start(&server.variables(&[PLATFORM, ("RECADERO_ON_EXHAUSTED", "hold")])).await;
    let receiver = Receiver::start(|_| Response::status(500).body("Error: sin conexión\r\n    at crm.js:7")).await;
    let record = json!({"plan": "advanced", "name": "Acme", "notify": ["eva@acme.test"], "locale": "es"});
    let endpoint = service.connect_with_recipients("acme", &receiver.url(), record).await;
    service.publish_each(&endpoint, [1]).await;
    let (text, _) = e_mail(&server, "Webhook deshabilitado: ").await;
    let expected = [
        "falló el último intento de entregar un evento",
        "En espera ahora: 1 evento.",
        "Descartados: 0 eventos.\n",
        "Qué pasó: Tu servidor respondió 500",
        "omítelo antes de habilitar",
        "En Chatly, ve a Ajustes → Integraciones → Webhooks y selecciona Habilitar",
    ];
    assert_has(&text, &expected);
    assert!(!text.contains("crm.js"), "{text}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_warning_names_the_endpoint_with_most_failures_and_its_numbers_add_up() {
    let server = MailServer::start().await;
    let options = [("RECADERO_QUOTA_LIMIT", "12"), NO_NOTIFIER];
    let service = Service::start(&server.variables(&options)).await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    service.call("PUT", "/v1/workspaces/acme", recipients(&["ana@acme.test"])).await;
    let mut ids = Vec::new();
    // Each event fails twice. The seventh failure, which causes the warning, is one of the shop.
    for (description, event_type, events, used) in [("CRM", "message.sent", 3, 6), ("Shop", "comment.created", 1, 8)] {
        let body = json!({"url": receiver.url(), "events": [event_type], "description": description});
        let created = service.call("POST", "/v1/workspaces/acme/endpoints", body).await;
        ids.push(created["id"].as_str().unwrap().to_owned());
        for number in 0..events {
            service.publisher.event(event_type, "acme", &format!("{description}-{number}"), b"{}").await;
        }
        let quota = async || service.call("GET", "/v1/workspaces/acme/quota", Value::Null).await;
        until("the attempts have failed", TIMEOUT, async || quota().await["used"] == used).await;
    }
    let _notifier = service.start_another(&server.variables(&[options[0], NOTIFIER])).await;
    let (text, _) = e_mail(&server, "Webhook failing: CRM (Acme)").await;
    assert_has(
        &text,
        &["8 delivery attempts to the webhooks", "failed most often", "6 × HTTP 500", "2 × Shop", &ids[0]],
    );
    assert!(!text.contains(&ids[1]), "{text}");
}
