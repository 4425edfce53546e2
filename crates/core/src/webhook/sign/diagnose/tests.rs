use base64::engine::general_purpose::STANDARD;
use http::{HeaderMap, HeaderValue};
use proptest::prelude::*;

use super::*;
use crate::json::compact;
use crate::webhook::sign::Signature;

const NOW: Duration = Duration::from_secs(1_769_850_000);
const BODY: &str =
    r#"{"contact":{"id":7,"firstName":"Ana é"},"total":2.5,"url":"https://a.example/?a=1&b=2","event_id":"e1"}"#;
const ID: &str = "e1";

fn secret(fill: u8) -> Secret {
    Secret::from_random([fill; 24])
}

/// What a receiver of an endpoint whose secrets are 1 (current), 2 (previous) and 3 (expired) may know.
struct Known {
    signing: Vec<Secret>,
    expired: Vec<Secret>,
    others: Vec<(EndpointId, Secret)>,
}

impl Known {
    fn new() -> Self {
        let others = vec![(EndpointId::trusted("ep_a"), secret(8)), (EndpointId::trusted("ep_b"), secret(9))];
        Self { signing: vec![secret(1), secret(2)], expired: vec![secret(3)], others }
    }

    fn context<'a>(&'a self, sent_body: Option<&'a [u8]>) -> Context<'a> {
        let Self { signing, expired, others } = self;
        Context { signing, expired, others, sent_body, now: NOW, tolerance: TOLERANCE }
    }

    fn diagnose(&self, headers: &HeaderMap, body: &str) -> Diagnosis {
        diagnose(None, headers, body.as_bytes(), &self.context(None))
    }
}

/// A request as Recadero sends it.
fn headers(signer: &Secret, body: &str) -> HeaderMap {
    let seconds = NOW.as_secs().to_string();
    let standard = signer.sign_standard(ID, &seconds, body.as_bytes()).unwrap();
    with_signatures(&format!("v1,{}", standard.as_str()), signer.sign_body(body.as_bytes()).as_str())
}

fn with_signatures(standard: &str, body: &str) -> HeaderMap {
    let seconds = NOW.as_secs().to_string();
    let values = [
        (WEBHOOK_ID, ID),
        (WEBHOOK_TIMESTAMP, seconds.as_str()),
        (WEBHOOK_SIGNATURE, standard),
        (X_WEBHOOK_SIGNATURE, body),
    ];
    values.into_iter().map(|(name, value)| (name, HeaderValue::from_str(value).unwrap())).collect()
}

/// Signs both contents with any key.
fn signed_with(key: &[u8], body: &str) -> HeaderMap {
    let standard = Signature::of(HmacKey::new(key).sign(&[format!("{ID}.{}.{body}", NOW.as_secs()).as_bytes()]));
    with_signatures(
        &format!("v1,{}", standard.as_str()),
        Signature::of(HmacKey::new(key).sign(&[body.as_bytes()])).as_str(),
    )
}

fn to_hexadecimal(base64: &str) -> String {
    STANDARD.decode(base64).unwrap().iter().map(|byte| format!("{byte:02x}")).collect()
}

#[track_caller]
fn assert_both(diagnosis: &Diagnosis, expected: &Verdict) {
    assert_eq!((&diagnosis.standard, &diagnosis.body), (expected, expected));
}

#[test]
fn a_valid_signature_names_the_secrets_that_made_it() {
    let known = Known::new();
    assert_both(&known.diagnose(&headers(&secret(1), BODY), BODY), &Ok(vec![0]));
    assert_both(&known.diagnose(&headers(&secret(2), BODY), BODY), &Ok(vec![1]));
    let seconds = NOW.as_secs().to_string();
    let of = |secret: &Secret| secret.sign_standard(ID, &seconds, BODY.as_bytes()).unwrap().as_str().to_owned();
    let during_a_rotation = format!("v1,{} v1,{}", of(&secret(1)), of(&secret(2)));
    let headers = with_signatures(&during_a_rotation, secret(2).sign_body(BODY.as_bytes()).as_str());
    let diagnosis = known.diagnose(&headers, BODY);
    assert_eq!(diagnosis, Diagnosis { standard: Ok(vec![0, 1]), body: Ok(vec![1]), custom: None });
    assert!(diagnosis.is_genuine() && !diagnosis.is_unexplained());
}

#[test]
fn a_secret_that_does_not_sign_for_this_endpoint_is_recognised() {
    let known = Known::new();
    assert_both(&known.diagnose(&headers(&secret(3), BODY), BODY), &Err(Mistake::PreviousSecret));
    let other = Err(Mistake::OtherEndpoint(EndpointId::trusted("ep_b")));
    assert_both(&known.diagnose(&headers(&secret(9), BODY), BODY), &other);
    let unknown = known.diagnose(&headers(&secret(100), BODY), BODY);
    assert_both(&unknown, &Err(Mistake::Unknown));
    assert!(unknown.is_unexplained() && !unknown.is_genuine());
}

#[test]
fn a_wrong_part_of_the_key_is_recognised() {
    let known = Known::new();
    let text = secret(1).expose().to_owned();
    let encoded = &text["whsec_".len()..];
    // What Node makes of `Buffer.from(secret, "base64")`.
    let node = [&[0xc2, 0x1b, 0x1e, 0x73][..], &[0xf0, 0x10, 0x10, 0x10]].concat();
    assert_eq!(KeyPart::WholeDecoded.of(&secret(1)).unwrap()[..node.len()], node);
    let decoded_whole = KeyPart::WholeDecoded.of(&secret(1)).unwrap().into_owned();
    for (key, used) in [
        (text.as_bytes(), KeyPart::Whole),
        (encoded.as_bytes(), KeyPart::Encoded),
        (&[1; 24][..], KeyPart::Decoded),
        (&decoded_whole[..], KeyPart::WholeDecoded),
    ] {
        let diagnosis = known.diagnose(&signed_with(key, BODY), BODY);
        for (verdict, expected) in [(&diagnosis.standard, KeyPart::Decoded), (&diagnosis.body, KeyPart::Whole)] {
            let result = if used == expected { Ok(vec![0]) } else { Err(Mistake::WrongKey { used, expected }) };
            assert_eq!(*verdict, result, "{used:?}");
        }
    }
}

#[test]
fn a_wrong_notation_of_the_signature_is_recognised() {
    let known = Known::new();
    let right = headers(&secret(1), BODY);
    let text = |name: HeaderName| right[name].to_str().unwrap();
    let (standard, body) = (text(WEBHOOK_SIGNATURE).trim_start_matches("v1,"), text(X_WEBHOOK_SIGNATURE));
    let hexadecimal = with_signatures(&format!("v1,{}", to_hexadecimal(standard)), &to_hexadecimal(body));
    assert_both(&known.diagnose(&hexadecimal, BODY), &Err(Mistake::Hexadecimal));
    for (standard, body) in [
        (standard.to_owned(), format!("sha256={body}")),
        (format!("v1,{}", standard.trim_end_matches('=')), body.trim_end_matches('=').to_owned()),
        ("v1,short".to_owned(), "short".to_owned()),
    ] {
        assert_both(&known.diagnose(&with_signatures(&standard, &body), BODY), &Err(Mistake::WrongFormat));
    }
    let only_body = with_signatures(&format!("v1,{body}"), body);
    let diagnosis = known.diagnose(&only_body, BODY);
    assert_eq!(diagnosis, Diagnosis { standard: Err(Mistake::OnlyBodySigned), body: Ok(vec![0]), custom: None });
}

#[test]
fn a_missing_header_and_a_wrong_time_are_recognised() {
    let known = Known::new();
    let right = headers(&secret(1), BODY);
    for name in [WEBHOOK_ID, WEBHOOK_TIMESTAMP, WEBHOOK_SIGNATURE] {
        let mut headers = right.clone();
        headers.remove(&name);
        let diagnosis = known.diagnose(&headers, BODY);
        assert_eq!(diagnosis.standard, Err(Mistake::MissingHeader(name.clone())));
        assert_eq!(diagnosis.is_genuine(), name == WEBHOOK_SIGNATURE, "the other signature counts instead");
    }
    let diagnosis = known.diagnose(&HeaderMap::new(), BODY);
    let missing = [WEBHOOK_SIGNATURE, X_WEBHOOK_SIGNATURE].map(|name| Err(Mistake::MissingHeader(name)));
    assert_eq!([diagnosis.standard, diagnosis.body], missing);
    let at = |now| diagnose(None, &right, BODY.as_bytes(), &Context { now, ..known.context(None) }).standard;
    let second = Duration::from_secs(1);
    assert_eq!((at(NOW + TOLERANCE), at(NOW - TOLERANCE)), (Ok(vec![0]), Ok(vec![0])));
    assert_eq!(at(NOW + TOLERANCE + second), Err(Mistake::OutsideTolerance { age_seconds: 301 }));
    assert_eq!(at(NOW - TOLERANCE - second), Err(Mistake::OutsideTolerance { age_seconds: -301 }));
    let mut headers = right.clone();
    headers.insert(WEBHOOK_TIMESTAMP, HeaderValue::from_static("2026-01-31T09:00:00Z"));
    assert_eq!(known.diagnose(&headers, BODY).standard, Err(Mistake::InvalidTimestamp));
}

#[test]
fn whitespace_around_the_body_is_recognised_on_either_side() {
    let known = Known::new();
    for changed in [format!("{BODY}\n"), format!(" {BODY}"), format!("\u{feff}{BODY}"), format!("{BODY}\r\n")] {
        assert_both(&known.diagnose(&headers(&secret(1), BODY), &changed), &Err(Mistake::OuterWhitespace));
    }
    // `echo "$body" | openssl dgst` adds a newline.
    let with_newline = headers(&secret(1), &format!("{BODY}\n"));
    assert_both(&known.diagnose(&with_newline, BODY), &Err(Mistake::OuterWhitespace));
}

#[test]
fn a_body_that_was_parsed_and_written_again_is_recognised_on_either_side() {
    let known = Known::new();
    let document = compact(BODY.as_bytes()).unwrap();
    for writer in JsonWriter::ALL {
        let copy = writer.rewrite(&document);
        if copy == BODY {
            continue;
        }
        let (sent, received) = (headers(&secret(1), BODY), headers(&secret(1), &copy));
        let expected = Err(Mistake::Reserialized { by: Some(writer) });
        assert_both(&known.diagnose(&received, BODY), &expected);
        // The order of sorted keys cannot be restored, but the sent body shows it.
        let diagnosis = diagnose(None, &sent, copy.as_bytes(), &known.context(Some(BODY.as_bytes())));
        assert_both(&diagnosis, &expected);
    }
    let indented = "{\n  \"a\": [\n    1\n  ]\n}";
    let sent = headers(&secret(1), r#"{"a":[1]}"#);
    assert_both(&known.diagnose(&sent, indented), &Err(Mistake::Reserialized { by: None }));
}

#[test]
fn the_sent_body_shows_what_was_changed() {
    let known = Known::new();
    let sent = r#"{"id":9007199254740993,"price":1.0}"#;
    for (received, expected) in [
        (r#"{"id":9007199254740992,"price":1}"#, Mistake::Reserialized { by: Some(JsonWriter::JavaScript) }),
        (r#"{"price": 1.0, "id": 9007199254740993}"#, Mistake::Reserialized { by: None }),
        (r#"{"id":9007199254740993,"price":2.0}"#, Mistake::BodyChanged { at: 31 }),
        (r#"{"id":9007199254740993,"#, Mistake::BodyChanged { at: 23 }),
        ("", Mistake::BodyChanged { at: 0 }),
    ] {
        let context = known.context(Some(sent.as_bytes()));
        let diagnosis = diagnose(None, &headers(&secret(1), sent), received.as_bytes(), &context);
        assert_both(&diagnosis, &Err(expected));
    }
}

#[test]
fn the_search_in_a_large_body_ends() {
    let known = Known::new();
    let others: Vec<_> = (0..2_000).map(|number| (EndpointId::trusted(format!("ep_{number}")), secret(50))).collect();
    let body = format!("{{\"a\":\"{}\"}}", "é".repeat(500_000));
    let context = Context { others: &others, ..known.context(None) };
    let mut search = Search::new(&context, KeyPart::Whole, String::new(), Claimed::in_body_header(&"A".repeat(43)));
    search.hashed_bytes = HASHED_BYTES_MAX - 4 * body.len();
    assert!(search.reserialized(body.as_bytes()).is_none() && search.other_endpoint(body.as_bytes()).is_none());
    // Everything beyond the limit is only counted.
    assert!(search.hashed_bytes > HASHED_BYTES_MAX);
}

#[test]
fn every_mistake_has_a_code_and_a_sentence_without_the_secret() {
    let mistakes = [
        Mistake::MissingHeader(WEBHOOK_ID),
        Mistake::InvalidTimestamp,
        Mistake::OutsideTolerance { age_seconds: 1 },
        Mistake::PreviousSecret,
        Mistake::OtherEndpoint(EndpointId::trusted("ep_a")),
        Mistake::WrongKey { used: KeyPart::Encoded, expected: KeyPart::Decoded },
        Mistake::OnlyBodySigned,
        Mistake::Hexadecimal,
        Mistake::WrongFormat,
        Mistake::OuterWhitespace,
        Mistake::Reserialized { by: None },
        Mistake::BodyChanged { at: 1 },
        Mistake::Unknown,
    ];
    assert_eq!(mistakes.each_ref().map(Mistake::code), Mistake::CODES);
    assert!(mistakes.iter().all(|mistake| mistake.to_string().len() > 20 && !mistake.to_string().contains('\n')));
}

proptest! {
    #[test]
    fn the_verdict_agrees_with_the_regular_verification(
        signer in 0_u8..12, sent in "\\PC{0,20}", received in "\\PC{0,20}", is_changed: bool, age in 0_u64..900,
    ) {
        let known = Known::new();
        let received = if is_changed { received } else { sent.clone() };
        let headers = headers(&secret(signer), &sent);
        let now = NOW + Duration::from_secs(age);
        let diagnosis = diagnose(None, &headers, received.as_bytes(), &Context { now, ..known.context(None) });
        let is_known = signer == 1 || signer == 2;
        prop_assert_eq!(diagnosis.body.is_ok(), is_known && sent == received);
        prop_assert_eq!(diagnosis.standard.is_ok(), is_known && sent == received && age <= TOLERANCE.as_secs());
    }

    #[test]
    fn no_header_and_no_body_causes_a_panic(
        standard in "[ -~]{0,100}", body_signature in "[ -~]{0,70}", timestamp in "[0-9]{0,22}", body: Vec<u8>,
    ) {
        let mut headers = with_signatures(&standard, &body_signature);
        headers.insert(WEBHOOK_TIMESTAMP, HeaderValue::from_str(&timestamp).unwrap());
        let diagnosis = diagnose(None, &headers, &body, &Known::new().context(Some(b"{}")));
        prop_assert!(diagnosis.standard.is_err() && diagnosis.body.is_err());
    }
}
