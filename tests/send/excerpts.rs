//! The excerpt of a response's body that the log shows.

use recadero_core::attempts::attempt::AttemptResult;
use tokio::io::AsyncWriteExt as _;

use super::Setup;
use super::receiver_fixture::Receiver;

#[tokio::test]
async fn text_is_decompressed_and_decoded_and_other_data_is_shown_by_type_and_size() {
    // printf 'Internal Server Error' | gzip -n
    const GZIP: &[u8] =
        b"\x1f\x8b\x08\0\0\0\0\0\0\x03\xf3\xcc+I-\xcaK\xccQ\x08N-*K-Rp-*\xca/\x02\0\x16\x01sI\x15\0\0\0";
    for (header, body, excerpt) in [
        ("content-encoding: gzip", GZIP, "Internal Server Error"),
        ("content-encoding: br", &[0x8b; 512], "br, 512 bytes"),
        ("content-type: text/html; charset=iso-8859-1", b"Ung\xfcltig", "Ung\u{fc}ltig"),
        ("content-type: text/plain", b"Error\r\n  at crm.js:7\n", "Error\n  at crm.js:7"),
        ("content-type: image/png", &[0x89; 512], "image/png, 512 bytes"),
    ] {
        let receiver = Receiver::start(move |log, mut stream| async move {
            log.request(&mut stream).await;
            let head = format!("HTTP/1.1 500 No\r\n{header}\r\ncontent-length: {}\r\n\r\n", body.len());
            let _ = stream.write_all(&[head.as_bytes(), body].concat()).await;
        })
        .await;
        let attempted = Setup::default().post(&receiver.url()).await;
        assert_eq!(attempted.result, AttemptResult::Response { status: 500, excerpt: excerpt.to_owned() }, "{header}");
    }
}
