//! Malicious receivers. Each attempt ends within its timeout and with the right reason, and reads a bounded number of
//! bytes. Deliveries to another receiver at the same time are not affected.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt};
use recadero_core::failures::FailureCause;
use recadero_core::settings::policy::Policy;
use recadero_sender::HttpSender;
use recadero_texts::{Explanation, Locale};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use super::receiver_fixture::{AnyStream, Log, Receiver, Tls, answering, write};
use super::{Setup, assert_failed, keep_open, post, resolving_to, status};

const HOST: &str = "receiver.example";

const TIMEOUT: Duration = Duration::from_secs(6);

/// All attempts together end within this time, even on a slow machine.
const ALL_ENDED_WITHIN: Duration = Duration::from_secs(60);

const CONCURRENT_ATTEMPTS: usize = 16;

/// What a receiver can write per connection. Socket buffers hold several megabytes on top of what is read.
const BYTES_MAX: usize = 32 << 20;

/// How much the memory of the process, which includes the receivers, may grow. It grows by less than a tenth of this.
const GROWTH_MAX_MB: usize = 100;

/// How a receiver handles a connection.
type Script = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Makes concurrent attempts at a receiver that runs the script. Until the last one ends, a well-behaved receiver must
/// get its events.
async fn attack<F>(tls: Option<&Tls>, script: F) -> Vec<FinishedAttempt>
where
    F: Fn(Log, AnyStream) -> Script + Clone + Send + 'static,
{
    let hostile = match tls {
        Some(tls) => Receiver::start_tls(tls, script).await,
        None => Receiver::start(script).await,
    };
    let url = if tls.is_some() { hostile.https(HOST) } else { hostile.url() };
    let attempts = attempt_all(tls, url).await;
    let bytes_max = BYTES_MAX * hostile.connections();
    assert!(hostile.counted() < bytes_max, "{} bytes over {} connections", hostile.counted(), hostile.connections());
    attempts
}

/// Like [`attack`], for a receiver that is already running.
async fn attempt_all(tls: Option<&Tls>, url: String) -> Vec<FinishedAttempt> {
    let good = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let mut setup = Setup { lookup: Arc::new(resolving_to("127.0.0.1")), ..Setup::with_timeout(TIMEOUT) };
    setup.options.extra_roots = tls.map(|tls| tls.pem.clone().into_bytes());
    let sender = Arc::new(setup.sender());
    assert_eq!(status(&post(&sender, &good.url()).await), Some(200));

    let before = resident_mb();
    let mut pending = JoinSet::new();
    for _ in 0..CONCURRENT_ATTEMPTS {
        let (sender, url) = (sender.clone(), url.clone());
        pending.spawn(async move { post(&sender, &url).await });
    }
    let mut attempts = Vec::new();
    let all_ended = async {
        while attempts.len() < CONCURRENT_ATTEMPTS {
            assert_eq!(status(&post(&sender, &good.url()).await), Some(200));
            while let Some(ended) = pending.try_join_next() {
                attempts.push(ended.unwrap());
            }
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(ALL_ENDED_WITHIN, all_ended).await.expect("every attempt ends within its timeout");
    let growth = resident_mb().saturating_sub(before);
    println!("{CONCURRENT_ATTEMPTS} attempts, memory grew by {growth} MB");
    assert!(growth < GROWTH_MAX_MB, "memory grew by {growth} MB");
    attempts
}

/// The resident memory of this process. Works only on Linux, like the clock that includes suspend.
fn resident_mb() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<usize>().unwrap() / 1024
}

fn assert_all_failed(attempts: &[FinishedAttempt], reason: FailureReason, words: &str) {
    attempts.iter().for_each(|attempted| assert_failed(attempted, reason, words));
}

fn assert_all_delivered(attempts: &[FinishedAttempt]) {
    assert!(attempts.iter().all(|attempted| status(attempted) == Some(200)), "{attempts:?}");
}

/// Writes the same bytes until the connection closes.
async fn flood(log: &Log, stream: &mut AnyStream, bytes: &[u8]) {
    while stream.write_all(bytes).await.is_ok() {
        log.add(bytes.len());
    }
}

/// Writes one byte at a time, with pauses.
async fn drip(stream: &mut AnyStream, text: &str) {
    for byte in text.bytes().cycle() {
        if stream.write_all(&[byte]).await.is_err() || stream.flush().await.is_err() {
            return;
        }
        sleep(Duration::from_millis(20)).await;
    }
}

/// A script that reads the request, writes `first` and then writes `rest` repeatedly.
fn flood_after(first: &'static str, rest: Vec<u8>) -> impl Fn(Log, AnyStream) -> Script + Clone + Send {
    let rest: Arc<[u8]> = rest.into();
    move |log, mut stream| {
        let rest = rest.clone();
        Box::pin(async move {
            log.request(&mut stream).await;
            write(&mut stream, first).await;
            flood(&log, &mut stream, &rest).await;
        })
    }
}

/// The same, but `rest` is written slowly.
fn drip_after(first: &'static str, rest: &'static str) -> impl Fn(Log, AnyStream) -> Script + Clone + Send {
    move |log, mut stream| {
        Box::pin(async move {
            log.request(&mut stream).await;
            write(&mut stream, first).await;
            drip(&mut stream, rest).await;
        })
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_status_line_fails_with_timeout() {
    for first in ["HTTP/1.1 200 ", "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 "] {
        assert_all_failed(
            &attack(None, drip_after(first, "OK")).await,
            FailureReason::Timeout,
            "waiting for the status line",
        );
    }
}

/// "Delivered: the status line says 200 within the timeout."
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_headers_do_not_change_the_outcome() {
    let tls = Tls::new(HOST, &[]);
    for tls in [None, Some(&tls)] {
        assert_all_delivered(&attack(tls, drip_after("HTTP/1.1 200 OK\r\n", "x-a: b\r\n")).await);
    }
    let attempts = attack(None, drip_after("HTTP/1.1 500 Sorry\r\n", "x-a: b\r\n")).await;
    assert!(attempts.iter().all(|attempted| status(attempted) == Some(500)), "{attempts:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_body_does_not_change_the_outcome() {
    let attempts = attack(None, |log, mut stream| {
        Box::pin(async move {
            log.request(&mut stream).await;
            write(&mut stream, "HTTP/1.1 200 OK\r\ncontent-length: 1000000\r\n\r\n").await;
            drip(&mut stream, "x").await;
        })
    });
    assert_all_delivered(&attempts.await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn endless_headers_do_not_change_the_outcome() {
    let many = flood_after("HTTP/1.1 200 OK\r\n", b"x-a: b\r\n".repeat(1000));
    assert_all_delivered(&attack(None, many).await);
    let long = flood_after("HTTP/1.1 200 OK\r\nx-a: ", vec![b'b'; 64 << 10]);
    assert_all_delivered(&attack(None, long).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_endless_status_line_fails_with_protocol() {
    let reason = flood_after("HTTP/1.1 200 ", vec![b'b'; 64 << 10]);
    assert_all_failed(&attack(None, reason).await, FailureReason::Protocol, "too large");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn endless_early_hints_fail_with_protocol() {
    let hints = flood_after("", b"HTTP/1.1 103 Early Hints\r\n\r\n".repeat(1000));
    assert_all_failed(&attack(None, hints).await, FailureReason::Protocol, "more data than a response needs");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_endless_body_does_not_change_the_outcome() {
    let long = flood_after("HTTP/1.1 200 OK\r\ncontent-length: 1000000000\r\n\r\n", vec![b'x'; 64 << 10]);
    assert_all_delivered(&attack(None, long).await);
    let chunked = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n";
    assert_all_delivered(&attack(None, flood_after(chunked, b"1\r\nx\r\n".repeat(1000))).await);
    // Chunks of one byte with kilobytes of extensions, and endless trailers.
    let extension = format!("1;{}\r\nx\r\n", "e".repeat(4096));
    assert_all_delivered(&attack(None, flood_after(chunked, extension.into_bytes())).await);
    let trailers = "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n0\r\n";
    assert_all_delivered(&attack(None, flood_after(trailers, b"x-a: b\r\n".repeat(1000))).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_compression_bomb_is_not_decompressed() {
    let bomb = [b"\x1f\x8b\x08\0\0\0\0\0\0\x03".as_slice(), &[0xaa; 64 << 10]].concat();
    let head = "HTTP/1.1 200 OK\r\ncontent-encoding: gzip\r\ncontent-length: 1000000000\r\n\r\n";
    let requests = Arc::new(std::sync::Mutex::new(String::new()));
    let seen = requests.clone();
    let attempts = attack(None, move |log, mut stream| {
        let (bomb, seen) = (bomb.clone(), seen.clone());
        Box::pin(async move {
            let request = log.request(&mut stream).await;
            seen.lock().unwrap().push_str(&request.to_lowercase());
            write(&mut stream, head).await;
            flood(&log, &mut stream, &bomb).await;
        })
    });
    assert_all_delivered(&attempts.await);
    assert!(!requests.lock().unwrap().contains("accept-encoding"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connection_closed_early_fails_with_protocol() {
    let in_the_request =
        |_: Log, mut stream: AnyStream| -> Script { Box::pin(async move { drop(stream.read(&mut [0; 10]).await) }) };
    assert_all_failed(&attack(None, in_the_request).await, FailureReason::Protocol, "before the status line");
    let in_the_status_line = |log: Log, mut stream: AnyStream| -> Script {
        Box::pin(async move {
            log.request(&mut stream).await;
            write(&mut stream, "HTTP/1.1 200 O").await;
        })
    };
    assert_all_failed(&attack(None, in_the_status_line).await, FailureReason::Protocol, "before the status line");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tls_handshake_that_hangs_fails_with_timeout_and_an_endless_one_with_tls() {
    let tls = Tls::new(HOST, &[]);
    let hanging = Receiver::start(|_, stream| keep_open(stream)).await;
    assert_all_failed(&attempt_all(Some(&tls), hanging.https(HOST)).await, FailureReason::Timeout, "while connecting");
    // A handshake message of 16 MB in records of 16 KB, and endless change-cipher-spec records.
    let message = [b"\x16\x03\x03\x40\0\x02\xff\xff\xff".as_slice(), &[0; 0x4000 - 4]].concat();
    for record in [message, b"\x14\x03\x03\0\x01\x01".repeat(1000)] {
        let rambles = Receiver::start(move |log, mut stream| {
            let record = record.clone();
            async move { flood(&log, &mut stream, &record).await }
        });
        let rambles = rambles.await;
        assert_all_failed(&attempt_all(Some(&tls), rambles.https(HOST)).await, FailureReason::Tls, "TLS");
        assert!(rambles.counted() < BYTES_MAX * rambles.connections());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_certificate_for_another_name_or_from_an_unknown_issuer_fails_with_tls() {
    let (receivers, unrelated) = (Tls::new("other.example", &[]), Tls::new(HOST, &[]));
    let receiver = Receiver::start_tls(&receivers, answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    // If only the unrelated certificate is trusted, the issuer is unknown. Otherwise the name is wrong.
    for (tls, explained) in [(&unrelated, "not from a trusted authority"), (&receivers, "for another host name")] {
        let attempts = attempt_all(Some(tls), receiver.https(HOST)).await;
        assert_all_failed(&attempts, FailureReason::Tls, "invalid server certificate");
        let cause = FailureCause { reason: FailureReason::Tls, status: None };
        let remark = attempts[0].transport.remarks.first();
        let explanation = Explanation::with_remark(Locale::En, cause, remark, &Policy::default());
        assert!(explanation.what.contains(explained), "{explanation:?} for {}", attempts[0].detail());
    }
    assert_eq!(receiver.requests().len(), 0);
}

/// Malicious use of HTTP/2 frames.
mod http2 {
    use super::*;
    use crate::frames::{
        CONTINUATION, DATA, END_HEADERS, END_STREAM, GOAWAY, HEADERS, PING, RST_STREAM, SETTINGS, frame, request,
    };

    /// Makes concurrent attempts at a receiver that only supports HTTP/2. It responds to each request with the frames
    /// that `answer` returns for its stream, and repeats them if `endless`. Returns the attempts and the number of
    /// requests.
    async fn attack_http2(
        endless: bool,
        answer: impl Fn(u32) -> Vec<u8> + Clone + Send + Sync + 'static,
    ) -> (Vec<FinishedAttempt>, usize) {
        let tls = Tls::new(HOST, &[b"h2"]);
        let receiver = Receiver::start_tls(&tls, move |log, mut stream| {
            let answer = answer.clone();
            async move {
                let _ = stream.read_exact(&mut [0; 24]).await; // The client's preface.
                let _ = stream.write_all(&frame(SETTINGS, 0, 0, &[])).await;
                while let Some(id) = request(&log, &mut stream).await {
                    let answer = answer(id);
                    let _ = stream.write_all(&answer).await;
                    let _ = stream.flush().await;
                    while endless && stream.write_all(&answer).await.is_ok() {
                        log.add(answer.len());
                    }
                }
            }
        })
        .await;
        let attempts = attempt_all(Some(&tls), receiver.https(HOST)).await;
        assert!(receiver.counted() < BYTES_MAX * receiver.connections(), "{} bytes", receiver.counted());
        (attempts, receiver.requests().len())
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_reset_stream_fails_with_protocol_and_is_not_sent_again() {
        for code in [0x2_u32, 0x8, 0xb] {
            let (attempts, requests) =
                attack_http2(false, move |id| frame(RST_STREAM, 0, id, &code.to_be_bytes())).await;
            assert_all_failed(&attempts, FailureReason::Protocol, "before the status line");
            assert!(requests <= CONCURRENT_ATTEMPTS, "{requests} requests");
        }
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_connection_that_always_goes_away_fails_each_attempt() {
        let (attempts, requests) = attack_http2(false, |_| frame(GOAWAY, 0, 0, &[0; 8])).await;
        assert!(attempts.iter().all(|attempted| status(attempted).is_none()), "{attempts:?}");
        assert!(requests <= 2 * CONCURRENT_ATTEMPTS, "{requests} requests: each is sent again at most once");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_response_fails_with_timeout() {
        let (attempts, _) = attack_http2(false, |_| Vec::new()).await;
        assert_all_failed(&attempts, FailureReason::Timeout, "waiting for the status line");
    }

    /// A frame type that HTTP/2 does not define. Clients ignore such frames.
    const UNKNOWN: u8 = 0x42;

    /// Recadero acknowledges each PING and SETTINGS frame. This does not raise the limit, which is per request.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn floods_of_frames_fail_with_protocol() {
        for (kind, payload) in [(PING, &[7; 8][..]), (SETTINGS, &[]), (UNKNOWN, &[]), (UNKNOWN, &[0; 16_000])] {
            let repeats = 1000 / (1 + payload.len() / 1000);
            let (attempts, _) = attack_http2(true, move |_| frame(kind, 0, 0, payload).repeat(repeats)).await;
            assert_all_failed(&attempts, FailureReason::Protocol, "more data than a response needs");
        }
        // A reset of a stream that was never opened is a connection error.
        let (attempts, _) = attack_http2(true, |_| frame(RST_STREAM, 0, 2, &[0; 4]).repeat(1000)).await;
        assert!(attempts.iter().all(|attempted| status(attempted).is_none()), "{attempts:?}");
    }

    /// A sender that trusts this receiver's certificate.
    fn sender_for(tls: &Tls) -> Arc<HttpSender> {
        let mut setup = Setup { lookup: Arc::new(resolving_to("127.0.0.1")), ..Setup::with_timeout(TIMEOUT) };
        setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
        Arc::new(setup.sender())
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_receiver_cannot_save_up_for_a_flood_with_short_responses() {
        const SHORT_RESPONSES: usize = 100;
        let tls = Tls::new(HOST, &[b"h2"]);
        let receiver = Receiver::start_tls(&tls, |log, mut stream| async move {
            let _ = stream.read_exact(&mut [0; 24]).await; // The client's preface.
            let _ = stream.write_all(&frame(SETTINGS, 0, 0, &[])).await;
            let mut answered = 0;
            while let Some(id) = request(&log, &mut stream).await {
                // Fewer frames than all requests together were allowed.
                let flood = frame(UNKNOWN, 0, 0, &[]).repeat(if answered < SHORT_RESPONSES { 0 } else { 30_000 });
                let _ =
                    stream.write_all(&[flood, frame(HEADERS, END_HEADERS | END_STREAM, id, &[0x88])].concat()).await;
                let _ = stream.flush().await;
                answered += 1;
            }
        })
        .await;
        let (sender, url) = (sender_for(&tls), receiver.https(HOST));
        for _ in 0..SHORT_RESPONSES {
            assert_eq!(status(&post(&sender, &url).await), Some(200));
        }
        assert_failed(&post(&sender, &url).await, FailureReason::Protocol, "more data than a response needs");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn each_concurrent_request_keeps_its_limit_until_its_body_is_read() {
        const STREAMS: usize = 64;
        let tls = Tls::new(HOST, &[b"h2"]);
        let receiver = Receiver::start_tls(&tls, |log, mut stream| async move {
            let _ = stream.read_exact(&mut [0; 24]).await; // The client's preface.
            let _ = stream.write_all(&frame(SETTINGS, 0, 0, &[])).await;
            for streams in [1, STREAMS] {
                let mut bodies = Vec::new();
                for _ in 0..streams {
                    let Some(id) = request(&log, &mut stream).await else { return };
                    let _ = stream.write_all(&frame(HEADERS, END_HEADERS, id, &[0x88])).await;
                    let _ = stream.flush().await;
                    bodies.extend([frame(UNKNOWN, 0, 0, &[]).repeat(400), frame(DATA, END_STREAM, id, b"done")]);
                }
                let _ = stream.write_all(&bodies.concat()).await;
                let _ = stream.flush().await;
            }
            request(&log, &mut stream).await;
        })
        .await;
        let (sender, url) = (sender_for(&tls), receiver.https(HOST));
        // The first request opens the connection that the others share.
        for streams in [1, STREAMS] {
            for attempted in futures_util::future::join_all((0..streams).map(|_| post(&sender, &url))).await {
                assert_eq!(attempted.result, AttemptResult::Response { status: 200, excerpt: "done".to_owned() });
            }
        }
    }

    /// Many concurrent requests over one connection, with several PINGs for each of them.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn the_limits_do_not_affect_a_busy_connection_of_a_healthy_receiver() {
        const ROUNDS: usize = 20;
        const STREAMS: usize = 64;
        let tls = Tls::new(HOST, &[b"h2"]);
        let receiver = Receiver::start_tls(&tls, |log, mut stream| async move {
            let _ = stream.read_exact(&mut [0; 24]).await; // The client's preface.
            let _ = stream.write_all(&frame(SETTINGS, 0, 0, &[])).await;
            while let Some(id) = request(&log, &mut stream).await {
                let (head, body) =
                    (frame(HEADERS, END_HEADERS, id, &[0x88]), frame(DATA, END_STREAM, id, &[b'x'; 200]));
                let _ = stream.write_all(&[head, frame(PING, 0, 0, &[7; 8]).repeat(10), body].concat()).await;
                let _ = stream.flush().await;
            }
        })
        .await;
        let (sender, url) = (sender_for(&tls), receiver.https(HOST));
        for _ in 0..ROUNDS {
            let mut crowd = JoinSet::new();
            for _ in 0..STREAMS {
                let (sender, url) = (sender.clone(), url.clone());
                crowd.spawn(async move { post(&sender, &url).await });
            }
            assert_all_delivered(&crowd.join_all().await);
        }
        assert_eq!(receiver.requests().len(), ROUNDS * STREAMS);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn endless_headers_fail_the_attempt() {
        // A literal header of 16 KB, in CONTINUATION frames that never end the headers.
        let literal = [b"\0\x01x\x7f\x81\x7f".as_slice(), &[b'y'; 16_000]].concat();
        let (attempts, _) = attack_http2(true, move |id| {
            [frame(HEADERS, 0, id, &[0x88]), frame(CONTINUATION, 0, id, &literal).repeat(20)].concat()
        })
        .await;
        assert!(attempts.iter().all(|attempted| status(attempted).is_none()), "{attempts:?}");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn an_endless_body_does_not_change_the_outcome() {
        let (attempts, _) = attack_http2(true, |id| {
            [frame(HEADERS, END_HEADERS, id, &[0x88]), frame(DATA, 0, id, &[b'x'; 16_000])].concat()
        })
        .await;
        // The flood closes the connection, which fails some of the other attempts on it.
        assert!(attempts.iter().any(|attempted| status(attempted) == Some(200)), "{attempts:?}");
    }
}
