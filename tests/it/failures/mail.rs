//! Notices by e-mail, sent to a real SMTP server and parsed as a mail client does.

mod addresses;
mod losses;
mod on_virtual_time;
mod replies;

use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::{Value, json};

use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, Process};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::smtp::{Mail, Options, Smtp};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT, metric};

const PUBLIC_URL: &str = "https://hooks.acme.test/base";
const NO_NOTIFIER: (&str, &str) = ("RECADERO_ROLES", "router,deliverer,api");
const NOTIFIER: (&str, &str) = ("RECADERO_ROLES", "notifier");

/// How long a notifier that dies keeps others from sending its notices.
const LEASE: Duration = Duration::from_secs(60);

/// A URL that refuses connections.
fn closed_url() -> String {
    static CLOSED: LazyLock<Port> = LazyLock::new(Port::take);
    format!("http://127.0.0.1:{}/", CLOSED.number())
}

/// An SMTP server, and the options of a process that uses it. Events have two attempts, and the fifth failure disables
/// an endpoint.
struct MailServer {
    smtp: Smtp,
    url: String,
    certificate: String,
}

impl MailServer {
    async fn start() -> Self {
        let smtp = Smtp::start(Options::default()).await;
        let url = smtp.url();
        Self { certificate: smtp.certificate(), smtp, url }
    }

    async fn with(options: Options, url: impl Fn(&str) -> String) -> Self {
        let smtp = Smtp::start(options).await;
        let url = url(&smtp.address());
        Self { certificate: smtp.certificate(), smtp, url }
    }

    fn variables<'a>(&'a self, more: &[(&'a str, &'a str)]) -> Vec<(&'a str, &'a str)> {
        let base = [
            ("RECADERO_SMTP_URL", self.url.as_str()),
            ("RECADERO_MAIL_FROM", "Webhooks <hooks@platform.test>"),
            ("RECADERO_PUBLIC_URL", PUBLIC_URL),
            ("RECADERO_RETRY_DELAYS", "5ms"),
            ("RECADERO_QUOTA_LIMIT", "4"),
            ("SSL_CERT_FILE", &self.certificate),
        ];
        base.into_iter().chain(more.iter().copied()).collect()
    }

    async fn wait_for(&self, count: usize) -> Vec<Mail> {
        until(&format!("{count} e-mails arrive"), TIMEOUT, async || self.smtp.mails().len() >= count).await;
        self.smtp.mails()
    }
}

impl Service {
    /// Creates a workspace with recipients of e-mails, and an endpoint.
    async fn connect_with_recipients(&self, name: &str, url: &str, record: Value) -> Endpoint {
        let endpoint = self.connect(name, url).await;
        self.call("PUT", &format!("/v1/workspaces/{name}"), record).await;
        endpoint
    }

    async fn disable(&self, endpoint: &Endpoint) {
        self.call_endpoint(endpoint, "POST", "/disable", Value::Null).await;
    }

    async fn publish_each(&self, endpoint: &Endpoint, ids: impl IntoIterator<Item = u32>) {
        for id in ids {
            self.publisher.event("message.sent", &endpoint.workspace, &id.to_string(), b"{}").await;
        }
    }
}

fn recipients(notify: &[&str]) -> Value {
    json!({"plan": "advanced", "name": "Acme", "notify": notify, "locale": "en"})
}

async fn outcomes(process: &Process, outcome: &str) -> f64 {
    metric(process, &format!("recadero_notices_total{{channel=\"mail\",outcome=\"{outcome}\"}}")).await
}

fn subjects(mails: &[Mail]) -> Vec<String> {
    mails.iter().map(|mail| mail.parsed().subject().unwrap().to_owned()).collect()
}

fn text(mail: &Mail) -> String {
    mail.parsed().body_text(0).unwrap().replace("\r\n", "\n")
}

/// The name of the workspace `acme` in [`QuotaMails`].
const ACME_NAME: &str = "Añadir «Café» <i>& Söhne</i>";

/// The e-mails after the quota has disabled an endpoint in each of two workspaces: `acme` in English, and `globex` in
/// Spanish. Each workspace first gets warnings about its dropped events and about the quota.
struct QuotaMails {
    service: Service,
    receiver: Receiver,
    acme: Endpoint,
    globex: Endpoint,
    mails: Vec<Mail>,
}

impl QuotaMails {
    async fn receive() -> Self {
        let server = MailServer::start().await;
        let service = Service::start(&server.variables(&[NO_NOTIFIER])).await;
        let receiver = Receiver::start(|_| Response::status(503).body("<b>try later</b>")).await;
        let english = json!({"plan": "advanced", "name": ACME_NAME, "notify": ["ana@acme.test", "bo@acme.test"]});
        let url = format!("{}/in?token=sw0rdfish", receiver.url());
        let acme = service.connect_with_recipients("acme", &url, english).await;
        let spanish = json!({"plan": "advanced", "name": "Globex", "notify": ["eva@globex.test"], "locale": "es"});
        let globex = service.connect_with_recipients("globex", &receiver.url(), spanish).await;
        for endpoint in [&acme, &globex] {
            service.publish_each(endpoint, 1..=7).await;
            service.until_endpoint(endpoint, "five events are waiting", |shown| shown["backlog"]["events"] == 5).await;
        }

        let notifier = service.start_another(&server.variables(&[NOTIFIER])).await;
        until("all notices are sent", TIMEOUT, async || outcomes(&notifier, "sent").await == 6.0).await;
        let mails = server.wait_for(6).await;
        assert_eq!(mails.len(), 6, "each is sent once");
        Self { service, receiver, acme, globex, mails }
    }

    /// The e-mail to this first recipient whose subject starts with `subject`.
    fn find(&self, to: &str, subject: &str) -> &Mail {
        let is_wanted = |mail: &&Mail| mail.to[0] == to && mail.parsed().subject().unwrap().starts_with(subject);
        self.mails.iter().find(is_wanted).unwrap_or_else(|| panic!("{subject} to {to}: {:?}", subjects(&self.mails)))
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_headers_of_an_e_mail_identify_its_notice_sender_and_recipients() {
    let sent = QuotaMails::receive().await;
    let mail = sent.find("ana@acme.test", "Webhook disabled:");
    let parsed = mail.parsed();
    assert_eq!(
        (mail.from.as_str(), &mail.to),
        ("hooks@platform.test", &vec!["ana@acme.test".into(), "bo@acme.test".into()])
    );
    let from = parsed.from().unwrap().first().map(|mailbox| (mailbox.name(), mailbox.address()));
    assert_eq!(from, Some((Some("Webhooks"), Some("hooks@platform.test"))));
    assert_eq!(parsed.to().unwrap().iter().count(), 2);
    assert_eq!(parsed.subject().unwrap(), format!("Webhook disabled: 127.0.0.1 ({ACME_NAME})"));
    assert_eq!(parsed.message_id().unwrap(), format!("disabled-{}-1@platform.test", sent.acme.id));
    let disabled_at = sent.service.get_endpoint(&sent.acme).await["disabled"]["at"].as_str().unwrap().to_owned();
    let date = parsed.date().unwrap().to_rfc3339();
    assert_eq!(date[..19], disabled_at[..19], "the date is the notice's");
    assert_eq!(parsed.headers().value("Auto-Submitted").unwrap().as_text(), Some("auto-generated"));
    let warning = sent.find("ana@acme.test", "Webhook failing: 127.0.0.1");
    assert!(warning.parsed().message_id().unwrap().starts_with("warning-acme-"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_e_mail_explains_the_failures_and_contains_no_secret() {
    let sent = QuotaMails::receive().await;
    let mail = sent.find("ana@acme.test", "Webhook disabled:");
    let parsed = mail.parsed();
    let (body, html) = (text(mail), parsed.body_html(0).unwrap().into_owned());
    let link = format!("{PUBLIC_URL}/console/workspaces/acme/endpoints/{}", sent.acme.id);
    for expected in [
        "more than 4 delivery attempts in the workspace failed within 30 minutes",
        "5 × HTTP 503",
        "Waiting now: 5 events",
        "Dropped: 2 events. All are kept until",
        "What happened: Your server answered 503",
        &link,
        &format!("{}/…\n", sent.receiver.url()),
    ] {
        assert!(body.contains(expected), "{expected:?} in {body}");
    }
    assert!(!body.contains("try later") && !html.contains("try later"), "an e-mail quotes no response: {body}");
    for expected in ["<b>5</b> &times; HTTP 503", "Añadir «Café» &#60;i&#62;&#38; Söhne", &format!("href=\"{link}\"")]
    {
        assert!(html.contains(expected), "{expected:?} in {html}");
    }
    assert!(!mail.message.contains("sw0rdfish") && !mail.message.contains(&sent.acme.secret), "{}", mail.message);

    let warning = sent.find("ana@acme.test", "Webhook failing: 127.0.0.1");
    assert!(text(warning).contains("3 delivery attempts to the webhooks of"), "{}", text(warning));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn e_mails_are_in_the_language_of_the_workspace() {
    let sent = QuotaMails::receive().await;
    sent.find("ana@acme.test", "Webhook disabled:");
    let mail = sent.find("eva@globex.test", "Webhook deshabilitado: 127.0.0.1 (Globex)");
    let html = mail.parsed().body_html(0).unwrap().into_owned();
    let link = format!("{PUBLIC_URL}/console/workspaces/globex/endpoints/{}", sent.globex.id);
    for expected in ["más de 4 intentos de entrega", "5 × HTTP 503", "En espera ahora: 5 eventos", &link] {
        assert!(text(mail).contains(expected), "{expected:?} in {}", text(mail));
    }
    assert!(html.contains("lang=\"es\"") && html.contains("Probar y habilitar el webhook"), "{html}");
    sent.find("eva@globex.test", "Webhook con fallos: 127.0.0.1");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_warning_is_sent_once_per_window_by_all_processes_together() {
    let server = MailServer::start().await;
    let limit = ("RECADERO_QUOTA_LIMIT", "6");
    let mut service = Service::start(&server.variables(&[limit])).await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let endpoint = service.connect_with_recipients("acme", &receiver.url(), recipients(&["ana@acme.test"])).await;
    service.publish_each(&endpoint, 1..=2).await;
    server.wait_for(2).await;
    service.until_idle(&endpoint).await;
    // The count starts again, in another process. The store remembers that it has warned.
    service.disable(&endpoint).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    service.process.restart().await;
    service.publish_each(&endpoint, 3..=6).await;
    let mails = server.wait_for(4).await;
    let expected = ["missing events", "failing", "disabled manually", "disabled"];
    let expected = expected.map(|what| format!("Webhook {what}: 127.0.0.1 (Acme)"));
    assert_eq!(subjects(&mails), expected);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_notice_of_a_process_that_died_before_sending_is_sent_once_by_the_next() {
    let server = MailServer::start().await;
    let mut service = Service::start(&server.variables(&[NO_NOTIFIER])).await;
    let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
    service.publish_each(&endpoint, 1..=3).await;
    service.until_endpoint(&endpoint, "the endpoint is disabled", |shown| shown["status"] == "disabled").await;
    service.process.kill9();
    assert_eq!(server.smtp.mails().len(), 0);

    let process = service.start_another(&server.variables(&[])).await;
    until("all notices are sent", TIMEOUT, async || outcomes(&process, "sent").await == 3.0).await;
    let mails = server.smtp.mails();
    assert_eq!(mails.len(), 3, "two warnings and a disabled webhook: {:?}", subjects(&mails));
    assert!(text(&mails[2]).contains("Connection failed"), "{}", text(&mails[2]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_notice_whose_sender_died_is_repeated_with_the_same_message_id() {
    let server = MailServer::start().await;
    let mut service = Service::start(&server.variables(&[])).await;
    let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
    server.smtp.set_faults(&["TAKEN hang"]);
    service.disable(&endpoint).await;
    server.wait_for(1).await;
    service.process.kill9();
    server.smtp.set_faults(&[]);
    service.process.restart().await;
    until("the e-mail is sent again", LEASE + TIMEOUT, async || server.smtp.mails().len() == 2).await;
    until("the notice is recorded as sent", TIMEOUT, async || outcomes(&service.process, "sent").await == 1.0).await;
    let mails = server.smtp.mails();
    let (first, second) = (mails[0].parsed(), mails[1].parsed());
    assert_eq!(first.message_id(), second.message_id());
    assert_eq!(first.date(), second.date());
    assert_eq!(mails.len(), 2);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refused_or_interrupted_message_is_sent_again_until_the_server_accepts_it() {
    let server = MailServer::start().await;
    let service = Service::start(&server.variables(&[])).await;
    let cases =
        ["MAIL 451 4.7.1 later", "RCPT 550 5.7.1 relaying denied", "DATA 554 5.7.1 no", "MAIL drop", "DATA drop"];
    for (number, case) in cases.into_iter().enumerate() {
        let url = format!("{}{number}", closed_url());
        let endpoint = service.connect_with_recipients("acme", &url, recipients(&["ana@acme.test"])).await;
        let failed = outcomes(&service.process, "failed").await;
        server.smtp.set_faults(&[case]);
        service.disable(&endpoint).await;
        until(case, TIMEOUT, async || outcomes(&service.process, "failed").await >= failed + 2.0).await;
        assert_eq!(server.smtp.mails().len(), number, "{case}");
        server.smtp.set_faults(&[]);
        until(case, TIMEOUT, async || outcomes(&service.process, "sent").await == (number + 1) as f64).await;
    }
    let mails = server.smtp.mails();
    let ids: BTreeSet<_> = mails.iter().map(|mail| mail.parsed().message_id().unwrap().to_owned()).collect();
    assert_eq!((mails.len(), ids.len()), (cases.len(), cases.len()), "each is accepted once");
    let log = service.process.log();
    assert!(log.contains("451") && log.contains("later") && log.contains("550"), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_mail_server_that_hangs_times_out_and_is_tried_again() {
    let mut server = MailServer::start().await;
    let service = Service::start(&server.variables(&[])).await;
    let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
    server.smtp.pause();
    service.disable(&endpoint).await;
    until("the first attempt fails", TIMEOUT, async || outcomes(&service.process, "failed").await == 1.0).await;
    server.smtp.set_faults(&["DATA hang"]);
    server.smtp.resume();
    until("the second attempt fails", TIMEOUT, async || outcomes(&service.process, "failed").await == 2.0).await;
    server.smtp.set_faults(&[]);
    until("the e-mail is sent", TIMEOUT, async || outcomes(&service.process, "sent").await == 1.0).await;
    assert_eq!(server.smtp.mails().len(), 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_message_that_is_never_confirmed_is_sent_twice_and_then_given_up() {
    let server = MailServer::start().await;
    let service = Service::start(&server.variables(&[])).await;
    let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
    server.smtp.set_faults(&["TAKEN hang"]);
    service.disable(&endpoint).await;
    until("the first try fails", TIMEOUT, async || outcomes(&service.process, "failed").await == 1.0).await;
    server.wait_for(2).await;
    until("the e-mail is given up", TIMEOUT, async || outcomes(&service.process, "given_up").await == 1.0).await;
    assert_eq!(server.smtp.mails().len(), 2);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refused_recipient_does_not_affect_the_others() {
    let server = MailServer::start().await;
    let service = Service::start(&server.variables(&[])).await;
    let all = recipients(&["gone@acme.test", "josé@acme.test", "ana@müller.test"]);
    let endpoint = service.connect_with_recipients("acme", &closed_url(), all).await;
    server.smtp.set_faults(&["RCPT:gone@acme.test 550 5.1.1 gone"]);
    service.disable(&endpoint).await;
    until("the e-mail is sent", TIMEOUT, async || outcomes(&service.process, "sent").await == 1.0).await;
    let mails = server.smtp.mails();
    assert_eq!(mails[0].to, ["ana@xn--mller-kva.test", "josé@acme.test"]);
    assert!(mails[0].options.contains(&"SMTPUTF8".to_owned()), "{:?}", mails[0].options);
    assert!(!mails[0].message.contains("gone@"), "{}", mails[0].message);
    let log = service.process.log();
    assert!(log.contains("recipient refused") && log.contains("5.1.1 gone"), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_url_selects_tls_and_authentication() {
    let auth = Some(["hooks@corp", "sw0rd/fish"]);
    let starttls = Options { tls: Some("starttls"), auth };
    let wrapped = Options { tls: Some("wrapped"), auth };
    for (options, url) in [
        (starttls, "smtp://hooks%40corp:sw0rd%2Ffish@{}/hooks.platform.test?tls=required"),
        (starttls, "smtp://hooks%40corp:sw0rd%2Ffish@{}?tls=opportunistic"),
        (wrapped, "smtps://hooks%40corp:sw0rd%2Ffish@{}"),
    ] {
        let server = MailServer::with(options, |address| url.replace("{}", address)).await;
        let service = Service::start(&server.variables(&[])).await;
        let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
        service.disable(&endpoint).await;
        let mails = server.wait_for(1).await;
        assert_eq!((mails[0].tls, mails[0].user.as_deref()), (true, Some("hooks@corp")), "{url}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn nothing_is_sent_without_the_tls_or_credentials_of_the_url() {
    let auth = Some(["hooks", "sw0rdfish"]);
    let cases = [
        // The server does not support STARTTLS.
        (Options::default(), "smtp://{}?tls=required", true, "STARTTLS"),
        // The certificate is not trusted.
        (Options { tls: Some("wrapped"), auth: None }, "smtps://{}", false, "ertificate"),
        // The password is wrong.
        (Options { tls: Some("starttls"), auth }, "smtp://hooks:l0bster@{}?tls=required", true, "535"),
    ];
    for (options, url, trusted, error) in cases {
        let server = MailServer::with(options, |address| url.replace("{}", address)).await;
        let certificates = if trusted { server.certificate.clone() } else { other_certificate() };
        let service = Service::start(&server.variables(&[("SSL_CERT_FILE", &certificates)])).await;
        let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&["ana@acme.test"])).await;
        service.disable(&endpoint).await;
        until(url, TIMEOUT, async || outcomes(&service.process, "failed").await >= 1.0).await;
        let log = service.process.log();
        assert!(log.contains(error), "{error} in {log}");
        assert!(!log.contains("l0bster") && !log.contains("sw0rdfish"), "{log}");
        assert_eq!(server.smtp.mails().len(), 0, "{url}");
    }
}

/// A file with an unrelated certificate, to be trusted instead of the server's.
fn other_certificate() -> String {
    let other = rcgen::generate_simple_self_signed(["elsewhere.test".to_owned()]).unwrap();
    let file = tempfile::Builder::new().suffix(".pem").tempfile().unwrap();
    std::fs::write(file.path(), other.cert.pem()).unwrap();
    file.keep().unwrap().1.to_str().unwrap().to_owned()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_recipients_or_a_mail_server_the_notice_is_logged() {
    let server = MailServer::start().await;
    let (with, without) = (server.variables(&[]), [("RECADERO_RETRY_DELAYS", "5ms")]);
    for variables in [with.as_slice(), &without] {
        let service = Service::start(variables).await;
        let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(&[])).await;
        service.disable(&endpoint).await;
        let id = format!("disabled-{}-1", endpoint.id);
        let is_logged = async || {
            let log = service.process.log();
            log.lines().any(|line| line.contains("notice has no recipients") && line.contains(&id))
        };
        until("the notice is logged", TIMEOUT, is_logged).await;
        assert_eq!(outcomes(&service.process, "sent").await, 0.0);
    }
    assert_eq!(server.smtp.mails().len(), 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_a_mail_server_the_console_says_that_no_e_mail_is_sent() {
    let service = Service::start(&[]).await;
    service.call("PUT", "/v1/workspaces/acme", json!({"plan": "advanced", "notify": ["owner@acme.test"]})).await;
    let smtp_url = closed_url().replace("http", "smtp");
    let with_mail = [("RECADERO_SMTP_URL", smtp_url.trim_end_matches('/')), ("RECADERO_MAIL_FROM", "hooks@acme.test")];
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    for (variables, note, lists_addresses) in [
        (&[][..], Some("No e-mail is sent, because"), false),
        (&[NO_NOTIFIER][..], Some("No e-mail is sent unless"), true),
        (&with_mail[..], None, true),
    ] {
        let process = service.start_another(variables).await;
        let sign_in = client.post(process.http() + "/console/sign-in").body(format!("token={ADMIN_TOKEN}"));
        let response = sign_in.send().await.unwrap();
        let cookie = response.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
        for (path, has_address) in
            [("/console/workspaces/acme/notices", lists_addresses), ("/console/workspaces", true)]
        {
            let response = client.get(process.http() + path).header("cookie", cookie).send().await.unwrap();
            let page = response.text().await.unwrap();
            assert_eq!(page.contains(note.unwrap_or("No e-mail")), note.is_some(), "{page}");
            assert_eq!(page.contains("owner@acme.test"), has_address, "{page}");
        }
    }
}
