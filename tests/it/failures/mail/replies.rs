//! What mail servers offer and reply.

use super::*;

/// Starts a service that has one e-mail to send.
async fn sending(server: &MailServer, to: &[&str], variables: &[(&str, &str)]) -> Service {
    let service = Service::start(&server.variables(variables)).await;
    let endpoint = service.connect_with_recipients("acme", &closed_url(), recipients(to)).await;
    service.disable(&endpoint).await;
    service
}

async fn until_outcome(service: &Service, outcome: &str) {
    until(outcome, TIMEOUT, async || outcomes(&service.process, outcome).await >= 1.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_url_that_does_not_mention_tls_uses_starttls_if_it_is_offered() {
    let options = Options { tls: Some("starttls"), auth: Some(["hooks", "sw0rdfish"]) };
    let server = MailServer::with(options, |address| format!("smtp://hooks:sw0rdfish@{address}")).await;
    let _service = sending(&server, &["ana@acme.test"], &[]).await;
    let mails = server.wait_for(1).await;
    assert_eq!((mails[0].tls, mails[0].user.as_deref()), (true, Some("hooks")));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_password_goes_to_another_machine_without_tls_only_if_the_url_says_so() {
    // Linux connects 0.0.0.0 to this machine, but it is not a loopback address.
    for (host, query, outcome) in
        [("0.0.0.0", "", "failed"), ("0.0.0.0", "?tls=none", "sent"), ("127.0.0.1", "", "sent")]
    {
        let url = |address: &str| format!("smtp://hooks:sw0rdfish@{}{query}", address.replace("127.0.0.1", host));
        let server = MailServer::with(Options { tls: None, auth: Some(["hooks", "sw0rdfish"]) }, url).await;
        let service = sending(&server, &["ana@acme.test"], &[]).await;
        until_outcome(&service, outcome).await;
        assert_eq!(server.smtp.mails().len(), usize::from(outcome == "sent"), "{host}{query}");
        assert_eq!(service.process.log().contains("add ?tls=none"), outcome == "failed");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_relay_with_a_certificate_of_its_own_still_gets_e_mails_that_need_no_password() {
    let server = MailServer::with(Options { tls: Some("offered"), auth: None }, |it| format!("smtp://{it}")).await;
    let service = sending(&server, &["ana@acme.test"], &[("SSL_CERT_FILE", &other_certificate())]).await;
    assert!(!server.wait_for(1).await[0].tls);
    assert!(service.process.log().contains("STARTTLS failed"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_deferred_recipient_gets_the_e_mail_later_and_nobody_gets_it_twice() {
    let server = MailServer::start().await;
    server.smtp.set_faults(&["RCPT:bo@acme.test 451 4.7.1 greylisted", "RCPT:gone@acme.test 550 5.1.1 gone"]);
    let mut service = sending(&server, &["ana@acme.test", "bo@acme.test", "gone@acme.test"], &[]).await;
    server.wait_for(1).await;
    until_outcome(&service, "failed").await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    server.smtp.set_faults(&[]);
    service.process.restart().await;
    until_outcome(&service, "sent").await;
    let recipients: Vec<_> = server.smtp.mails().into_iter().map(|mail| mail.to).collect();
    assert_eq!(recipients, [["ana@acme.test"], ["bo@acme.test"]]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_e_mail_to_nobody_who_exists_is_given_up_at_once() {
    let server = MailServer::start().await;
    server.smtp.set_faults(&["RCPT 550 5.1.1 nobody"]);
    let service = sending(&server, &["gone@acme.test"], &[]).await;
    until_outcome(&service, "given_up").await;
    assert_eq!(outcomes(&service.process, "failed").await, 0.0);
    assert!(service.process.log().contains("5.1.1 nobody"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_server_that_confirms_slowly_gets_one_copy() {
    let server = MailServer::start().await;
    server.smtp.set_faults(&["TAKEN slow"]);
    let service = sending(&server, &["ana@acme.test"], &[]).await;
    until_outcome(&service, "sent").await;
    assert_eq!((server.smtp.mails().len(), outcomes(&service.process, "failed").await), (1, 0.0));
}
