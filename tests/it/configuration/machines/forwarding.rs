//! `recadero listen --forward` on a laptop: dead connections, restarts and self-signed certificates.

use std::time::Duration;

use axum::http::{StatusCode, Uri};
use serde_json::json;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use super::{NO_ROOTS, PRESET};
use crate::command_line::dev::{post_event, publish, start_empty};
use crate::rig::ca::{Ca, Files};
use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, HTTP, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};

/// Puts TLS in front of a server, and returns its URL. After a message to the channel, the connections so far stay open and
/// silent.
async fn relay(acceptor: TlsAcceptor, server: &str) -> (String, watch::Sender<()>) {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (address, forget) = (server.replace("http://", ""), watch::Sender::new(()));
    let result = (format!("https://{}", socket.local_addr().unwrap()), forget.clone());
    tokio::spawn(async move {
        while let Ok((client, _)) = socket.accept().await {
            let Ok(mut client) = acceptor.accept(client).await else { continue };
            let Ok(mut server) = TcpStream::connect(&address).await else { continue };
            let mut forgotten = forget.subscribe();
            tokio::spawn(async move {
                tokio::select! {
                    biased;
                    _ = forgotten.changed() => std::future::pending().await,
                    _ = copy_bidirectional(&mut client, &mut server) => {}
                }
            });
        }
    });
    result
}

/// Answers HTTP/2 for the API, as an ingress does, and returns its URL.
async fn gateway(api: String) -> String {
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", socket.local_addr().unwrap());
    let routes = axum::Router::new().fallback(move |uri: Uri| {
        let request = HTTP.get(format!("{api}{}", uri.path_and_query().unwrap())).bearer_auth(ADMIN_TOKEN);
        async move {
            match request.send().await {
                Ok(response) => (response.status(), response.text().await.unwrap_or_default()),
                Err(_) => (StatusCode::BAD_GATEWAY, String::new()),
            }
        }
    });
    tokio::spawn(axum::serve(socket, routes).into_future());
    url
}

async fn follow(api: &str, more: &[&str], variables: &[(&str, &str)]) -> Process {
    let arguments = [&["listen", "--workspace", "acme", "--api", api, "--token", ADMIN_TOKEN], more].concat();
    let process = Process::start(&arguments, variables);
    until_printed(&process, "listening").await;
    process
}

async fn until_printed(process: &Process, text: &str) {
    until(text, TIMEOUT, async || process.log().contains(text)).await;
}

fn ids(receiver: &Receiver) -> Vec<String> {
    receiver.requests().iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
}

#[tokio::test]
async fn forwarding_loses_nothing_across_a_dead_http2_connection_and_a_restarted_service() {
    let (mut dev, receiver, ca) = (start_empty(&PRESET, &[]).await, Receiver::ok().await, Ca::new());
    let (api, forget) = relay(ca.issue("127.0.0.1").acceptor(&[b"h2"]), &gateway(dev.http()).await).await;
    let _listener = follow(&api, &["--forward", &receiver.url()], &[("SSL_CERT_FILE", &ca.path())]).await;
    publish(&dev, "acme", "before").await;
    receiver.wait_for(1, TIMEOUT).await;
    forget.send_replace(());
    publish(&dev, "acme", "asleep").await;
    receiver.wait_for(2, TIMEOUT).await;
    dev.restart().await;
    publish(&dev, "acme", "restarted").await;
    receiver.wait_for(3, TIMEOUT).await;
    assert_eq!(ids(&receiver), ["before", "asleep", "restarted"]);
}

#[tokio::test]
async fn events_wait_while_a_port_accepts_and_closes_but_not_after_an_invalid_answer() {
    let (dev, mut receiver) = (start_empty(&PRESET, &[]).await, Receiver::ok().await);
    let listener = follow(&dev.http(), &["--forward", &receiver.url()], &[]).await;
    receiver.stop();
    let bind = async || TcpListener::bind(("127.0.0.1", receiver.port())).await;
    until("the port is free", TIMEOUT, async || bind().await.is_ok()).await;
    let published_port = bind().await.unwrap();
    let expected = ["e1", "e2", "e3", "e4", "e5"];
    for id in expected {
        publish(&dev, "acme", id).await;
    }
    // These are more tries than a running receiver would get.
    for _ in 0..14 {
        drop(published_port.accept().await.unwrap());
    }
    drop(published_port);
    receiver.restart().await;
    until_printed(&listener, "e5  order.paid").await;
    assert_eq!(ids(&receiver), expected);

    receiver.respond_with(|_| Response::raw("not HTTP\r\n\r\n"));
    publish(&dev, "acme", "e6").await;
    until_printed(&listener, "e6  order.paid: ").await;
}

#[tokio::test]
async fn an_event_that_a_running_receiver_never_answers_does_not_block_the_next() {
    let dev = start_empty(&PRESET, &[]).await;
    let receiver =
        Receiver::start(|it| if it.header("webhook-id") == Some("bad") { Response::close() } else { Response::ok() })
            .await;
    let listener = follow(&dev.http(), &["--forward", &receiver.url()], &[]).await;
    publish(&dev, "acme", "bad").await;
    publish(&dev, "acme", "good").await;
    until_printed(&listener, "good  order.paid  answered 200").await;
    assert!(receiver.count() == 7 && listener.log().contains("bad  order.paid: "), "{:?}", ids(&receiver));
}

#[tokio::test]
async fn the_sender_gets_the_status_of_an_answer_whose_body_breaks_off() {
    let receiver =
        Receiver::start(|_| Response::raw("HTTP/1.1 202 Accepted\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n?"))
            .await;
    let port = Port::take();
    let address = format!("127.0.0.1:{}", port.number());
    // Plain HTTP needs no certificates.
    let listener = Process::start(
        &["listen", "--addr", &address, "--forward", &receiver.url()],
        &[("RECADERO_CA_FILE", "/nonexistent")],
    );
    until_printed(&listener, "listening").await;
    let response = HTTP.post(format!("http://{address}")).send().await.unwrap();
    assert_eq!(response.status(), 202);
    assert_eq!(response.text().await.unwrap(), "ok");
}

#[tokio::test]
async fn skip_verify_accepts_a_self_signed_receiver_but_no_such_api() {
    let (directory, key) = (tempfile::tempdir().unwrap(), rcgen::KeyPair::generate().unwrap());
    let files = Files { certificate: directory.path().join("certificate"), key: directory.path().join("key") };
    // As `openssl req -x509` makes it.
    let mut parameters = rcgen::CertificateParams::new(["127.0.0.1".to_owned()]).unwrap();
    parameters.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    std::fs::write(&files.certificate, parameters.self_signed(&key).unwrap().pem()).unwrap();
    std::fs::write(&files.key, key.serialize_pem()).unwrap();

    let (dev, receiver, ca) = (start_empty(&PRESET, &[]).await, Receiver::ok().await, Ca::new());
    let (url, _) = relay(files.acceptor(&[]), &receiver.url()).await;
    let (api, _) = relay(ca.issue("127.0.0.1").acceptor(&[]), &dev.http()).await;
    let verifying = follow(&dev.http(), &["--forward", &url], &[]).await;
    let roots = [NO_ROOTS[0], NO_ROOTS[1], ("RECADERO_CA_FILE", &ca.path())];
    let skipping = follow(&api, &["--forward", &url, "--skip-verify"], &roots).await;
    publish(&dev, "acme", "e1").await;
    until_printed(&verifying, "--skip-verify").await;
    until_printed(&skipping, "answered 200").await;
    assert_eq!(ids(&receiver), ["e1"]);

    let arguments = ["listen", "--workspace", "acme", "--api", &api, "--forward", &url, "--skip-verify"];
    let (status, printed) = run(&arguments, &[("RECADERO_API_TOKEN", ADMIN_TOKEN)]).await;
    assert!(status == 1 && printed.contains("RECADERO_CA_FILE"), "{printed}");
}

#[tokio::test]
async fn only_the_chosen_types_are_forwarded_and_localhost_needs_no_scheme() {
    let (dev, port) = (start_empty(&PRESET, &[]).await, Port::take());
    let (followed, posted) = (Receiver::ok().await, Receiver::ok().await);
    let address = format!("127.0.0.1:{}", port.number());
    let url = format!("localhost:{}/x", followed.port());
    let _following = follow(&dev.http(), &["--forward", &url, "--type", "order.*", "--type", "user.new"], &[]).await;
    let arguments = ["listen", "--addr", &address, "--forward", &posted.url(), "--type", "order.*,user.new"];
    let listening = Process::start(&arguments, &[]);
    until_printed(&listening, "listening").await;
    for (id, event_type) in [("e1", "order.paid"), ("e2", "user.left"), ("e3", "user.new")] {
        post_event(&dev, &json!({"event_id": id, "event_type": event_type}).to_string()).await;
        let request = HTTP.post(format!("http://{address}")).header("webhook-id", id);
        assert_eq!(request.header("x-webhook-event", event_type).send().await.unwrap().status(), 200);
    }
    assert_eq!(followed.wait_for(2, TIMEOUT).await[0].path, "/x");
    assert_eq!([ids(&followed), ids(&posted)], [["e1", "e3"]; 2]);
}

#[tokio::test]
async fn a_receiver_at_a_breakpoint_is_not_cut_off_for_missing_a_ping() {
    let (dev, ca) = (start_empty(&PRESET, &[]).await, Ca::new());
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, _forget) =
        relay(ca.issue("127.0.0.1").acceptor(&[b"h2"]), &socket.local_addr().unwrap().to_string()).await;
    let listener = follow(&dev.http(), &["--forward", &url], &[("SSL_CERT_FILE", &ca.path())]).await;
    publish(&dev, "acme", "e1").await;
    until_printed(&listener, "has not answered").await;
    // With the 5 s before that warning, this outlasts a ping and its timeout.
    tokio::time::sleep(Duration::from_secs(13)).await;
    tokio::spawn(axum::serve(socket, axum::Router::new().fallback(async || StatusCode::OK)).into_future());
    until_printed(&listener, "e1  order.paid").await;
    assert!(listener.log().contains("answered 200"), "{}", listener.log());
}
