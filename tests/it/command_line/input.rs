//! What people type and save: a variant gives the result of the clean input.

use std::fs;

use serde_json::{Value, json};

use crate::rig::ca::Ca;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::Options;
use crate::service::{Service, TIMEOUT};

/// A text as Windows saves it: with a byte order mark and CR LF, in UTF-8 and in UTF-16.
pub fn saved_on_windows(text: &str) -> [Vec<u8>; 2] {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [text.clone().into_bytes(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()]
}

async fn send(service: &Service, method: &str, path: &str, token: &str, body: Vec<u8>) -> (u16, String) {
    let request = reqwest::Client::new().request(method.parse().unwrap(), format!("{}{path}", service.process.http()));
    let response = request.bearer_auth(token).body(body).send().await.unwrap();
    (response.status().as_u16(), response.text().await.unwrap())
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn files_of_options_and_bodies_may_come_from_windows() {
    let (ca, other) = (Ca::new(), Ca::new());
    let acceptor = ca.issue("127.0.0.1").acceptor(&[]);
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("https://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            drop(acceptor.accept(listener.accept().await.unwrap().0).await);
        }
    });
    let bundle = [ca.file(), other.file()].map(|file| fs::read_to_string(file).unwrap()).concat();
    let types = r#"{"event_types": [{"event_type": "a.b", "names": {"en": "Añadido"}, "sample": {}}]}"#;
    for variant in 0..2 {
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            fs::write(directory.path().join(name), &saved_on_windows(text)[variant]).unwrap();
            directory.path().join(name).to_str().unwrap().to_owned()
        };
        let files = [
            ("RECADERO_CA_FILE", file("ca.pem", &bundle)),
            ("RECADERO_REDIS_PASSWORD_FILE", file("password", "sw0rdfish\n")),
            ("RECADERO_REDIS_USERNAME_FILE", file("user", "hooks\n")),
            ("RECADERO_EVENT_TYPES_FILE", file("types.json", types)),
        ];
        let (redis, rabbit) =
            tokio::join!(crate::rig::redis::Redis::start(Options::default()), crate::rig::rabbit::Rabbit::shared());
        redis.cli(&["ACL", "SETUSER", "hooks", "on", ">sw0rdfish", "~*", "&*", "+@all"]).await;
        let redis_url = format!("redis://127.0.0.1:{}", redis.port());
        let servers = [("RECADERO_REDIS_URL", redis_url.as_str()), ("RECADERO_AMQP_URL", rabbit.url())];
        let variables: Vec<_> = files.iter().map(|(name, path)| (*name, path.as_str())).chain(servers).collect();
        let process = crate::rig::recadero::Process::serve(&variables).await;
        let publisher = crate::rig::publish::Publisher::connect(rabbit.url()).await;
        let service = Service { process, publisher, redis, rabbit };

        let endpoint = service.connect("acme", &url).await;
        let row = service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "a.b"})).await;
        assert!(!row["detail"].to_string().contains("certificate"), "the first certificate is trusted: {row}");
        for (method, path, body, expected) in [
            ("PUT", "/v1/workspaces/acme", "{\n\"plan\": \"advanced\", \"name\": \"Ñandú\"}\n", "Ñandú"),
            ("POST", "/v1/workspaces/acme/events", "{\n\"event_type\": \"a.b\", \"event_id\": \"e1\"}\n", "e1"),
        ] {
            let (status, response) =
                send(&service, method, path, ADMIN_TOKEN, saved_on_windows(body)[variant].clone()).await;
            assert!(status < 300 && response.contains(expected), "{response}");
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn variables_may_have_white_space_around_them_and_words_any_letter_case() {
    let service = Service::start(&[
        ("RECADERO_ADMIN_TOKENS", &format!(" {ADMIN_TOKEN}\r")),
        ("RECADERO_RETRY_DELAYS", "20ms, 20ms, 20ms\n"),
        ("RECADERO_ROLES", "API, Router, Deliverer"),
    ])
    .await;
    let endpoint = service.connect("acme", "http://127.0.0.1:1/").await;
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    service.until_endpoint(&endpoint, "the last attempt has failed", |it| it["last_attempt"]["attempt"] == 4).await;

    let url = format!("{} ", service.process.http());
    let export = async |token: &str| {
        run(&["endpoints", "export"], &[("RECADERO_API_URL", &url), ("RECADERO_API_TOKEN", token)]).await
    };
    assert_eq!(export(&format!("{ADMIN_TOKEN}\r\n")).await.0, 0);
    let (status, printed) = export(&format!("'{ADMIN_TOKEN}'")).await;
    assert!(status == 2 && printed.contains("in quotation marks") && !printed.contains(ADMIN_TOKEN), "{printed}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_plan_an_event_type_and_a_url_are_understood_as_they_are_pasted() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let settings = json!({"plan": "Advanced ", "locale": "es-MX", "notify": [" ana@acme.example\u{200b}"]});
    let workspace = service.call("PUT", "/v1/workspaces/acme", settings).await;
    let shown = ["plan", "entitled", "locale", "notify"].map(|name| workspace[name].clone());
    assert_eq!(json!(shown), json!(["advanced", true, "es", ["ana@acme.example"]]));
    let list = "/v1/workspaces/acme/endpoints";
    let url = format!("{}/in", receiver.url());
    let created =
        service.call("POST", list, json!({"url": format!("{url}\u{200b}"), "events": ["Message.Sent"]})).await;
    assert_eq!((&created["url"], &created["events"]), (&json!(url), &json!(["message.sent"])));
    let (status, problem) =
        service.process.api("POST", list, Some(&json!({"url": "http://http://r.example/", "events": ["*"]}))).await;
    assert!(status == 422 && problem["detail"].to_string().contains("twice"), "{problem}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_stored_plan_in_another_letter_case_includes_webhooks() {
    let (service, receiver) = tokio::join!(Service::start(&[("RECADERO_ENTITLED_PLANS", "Advanced")]), Receiver::ok());
    service.connect("acme", &receiver.url()).await;
    let Service { mut process, publisher, redis, rabbit } = service;
    process.kill9();
    let variables = [("RECADERO_REDIS_URL", &*redis.url()), ("RECADERO_AMQP_URL", rabbit.url())];
    let _with_default_plans = crate::rig::recadero::Process::serve(&variables).await;
    publisher.event("message.sent", "acme", "1", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn queries_are_understood_as_they_are_typed() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.publisher.event("message.sent", "acme", "Evt-1", b"{}").await;
    service.until_endpoint(&endpoint, "the event is delivered", |shown| shown["last_attempt"].is_object()).await;
    for (query, rows) in [
        ("event_type=Message.Sent", 1),
        ("event_id=Evt-1%20", 1),
        ("event_id=evt-1", 0),
        ("outcome=Delivered&status=2XX", 1),
        ("since=2020-01-01T00:00:00+02:00", 1),
    ] {
        let page = service.call_endpoint(&endpoint, "GET", &format!("/attempts?{query}"), Value::Null).await;
        assert_eq!(page["data"].as_array().unwrap().len(), rows, "{query}");
    }
    let (_, page) = send(&service, "GET", "/console/sign-in?lang=es-MX", "", Vec::new()).await;
    assert!(page.contains("lang=\"es\""), "{page}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_contact_is_erased_however_its_number_was_written() {
    let service = Service::start(&[]).await;
    let endpoint = service.connect("acme", "https://r.example/").await;
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    let ids = ["42", "42.0", "4.2e1", "\"42\"", "42.5", "\"42.0\"", "420", "7.0", "1.0E7"];
    for (number, id) in ids.iter().enumerate() {
        let body = format!(r#"{{"contact":{{"id":{id}}}}}"#);
        service.publisher.event("message.sent", "acme", &number.to_string(), body.as_bytes()).await;
    }
    service.until_endpoint(&endpoint, "all events wait", |shown| shown["backlog"]["events"] == ids.len()).await;
    for (contact, events) in [("42", 4), ("7.0", 1), ("420%20", 1), ("42.0", 1), ("1.0E7", 1)] {
        let receipt =
            service.call("DELETE", &format!("/v1/workspaces/acme/contacts/{contact}/data"), Value::Null).await;
        assert_eq!(receipt["waiting_events"], events, "{contact}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_reads_lines_pretty_objects_and_arrays_in_any_encoding() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    service.connect("demo", &receiver.url()).await;
    let event = json!({"event_type": "message.sent", "text": "¡Hola!"});
    let texts =
        [format!("{event}\n{event}\n"), format!("{event:#}\n{event:#}"), format!("{:#}", json!([event, event]))];
    let file = tempfile::NamedTempFile::new().unwrap();
    for bytes in texts.iter().flat_map(|text| saved_on_windows(text)) {
        fs::write(&file, bytes).unwrap();
        let arguments = ["publish", "--file", file.path().to_str().unwrap()];
        let (status, printed) = run(&arguments, &[("RECADERO_AMQP_URL", service.rabbit.url())]).await;
        assert!(status == 0 && printed.contains("2 events published"), "{printed}");
    }
    assert!(receiver.wait_for(12, TIMEOUT).await.iter().all(|request| request.json()["text"] == "¡Hola!"));
}
