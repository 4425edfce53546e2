use std::time::Duration;

use serde_json::{Value, json};

use super::*;
use crate::ids::{EventId, EventType};
use crate::webhook::custom_headers::CustomHeaders;
use crate::webhook::headers::build;
use crate::webhook::sign::{Context, Diagnosis, KeyPart, Mistake, TOLERANCE, Verdict};

const AT: Duration = Duration::from_secs(1_700_000_000);
/// The text of the second test case of RFC 2202 and RFC 4231, whose key is `Jefe`.
const BODY: &str = "what do ya want for nothing?";

fn described(description: Value) -> CustomSignature {
    CustomSignature::new(serde_json::from_value(description).unwrap()).unwrap()
}

fn preset(name: &str) -> CustomSignature {
    CustomSignature::preset(name).unwrap()
}

fn secrets(texts: &[&str]) -> Vec<Secret> {
    texts.iter().map(|text| Secret::parse(text).unwrap()).collect()
}

/// The headers of a request that these secrets sign, newest first.
fn request(signature: &CustomSignature, texts: &[&str], own: &[(&str, &str)]) -> HeaderMap {
    let (secrets, own) = (secrets(texts), own.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    let input = HeaderInput {
        event: &EventId::trusted("e.1"),
        event_type: &EventType::trusted("order.paid"),
        seq: 1,
        attempt: 1,
        at: AT,
        body: BODY.as_bytes(),
        secrets: &secrets,
        body_secret: secrets.last(),
        key_pair: None,
        traceparent: None,
        custom_headers: &CustomHeaders::check(own).unwrap(),
        resend: false,
    };
    let mut headers = build(&input);
    signature.add_headers(&mut headers, &WorkspaceId::trusted("acme"), &input);
    headers
}

fn diagnose(signature: &CustomSignature, headers: &HeaderMap, body: &str, now: Duration) -> Diagnosis {
    let (signing, expired) = (secrets(&["whsec_AAAA", "whsec_BBBB"]), secrets(&["whsec_CCCC"]));
    let context =
        Context { signing: &signing, expired: &expired, others: &[], sent_body: None, now, tolerance: TOLERANCE };
    crate::webhook::sign::diagnose(Some(signature), headers, body.as_bytes(), &context)
}

fn verdict(signature: &CustomSignature, headers: &HeaderMap, body: &str) -> Verdict {
    diagnose(signature, headers, body, AT).custom.unwrap().1
}

#[test]
fn each_hash_gives_the_test_vector_of_its_rfc() {
    for (hash, beginning, digits) in [
        ("sha1", "effcdf6ae5eb2fa2d27416d5f184df9c259a7c79", 40),
        ("sha256", "5bdcc146bf60754e6a042426089575c7", 64),
        ("sha384", "af45d2e376484031617f78d2b58a6b1b", 96),
        ("sha512", "164b7a7bfcf819e2e395fbe73b56e0a3", 128),
    ] {
        let headers = request(&described(json!({"header": "S", "hash": hash})), &["Jefe"], &[]);
        let value = headers["s"].to_str().unwrap();
        assert!(value.starts_with(beginning) && value.len() == digits, "{hash}: {value}");
    }
}

#[test]
fn a_decoded_key_is_the_base64_after_an_optional_prefix_or_else_the_text() {
    let value = |key, secret| request(&described(json!({"header": "S", "key": key})), &[secret], &[])["s"].clone();
    for secret in ["whsec_SmVmZQ==", "SmVmZQ==", "SmVmZQ"] {
        assert_eq!(value("decoded", secret), value("text", "Jefe"), "{secret}");
        assert_ne!(value("text", secret), value("text", "Jefe"), "{secret}");
    }
    assert_eq!(value("decoded", "not base64!"), value("text", "not base64!"));
}

#[test]
fn during_a_rotation_a_list_has_each_secret_and_a_single_signature_the_oldest() {
    let in_one_part =
        described(json!({"header": "S", "signed": "v0:{time}:{body}", "format": "ts={time};h1={signature}"}));
    for (signature, expected) in [
        (preset("stripe"), &[0, 1][..]),
        (preset("svix"), &[0, 1]),
        (preset("github"), &[1]),
        (preset("shopify"), &[1]),
        (in_one_part, &[1]),
    ] {
        let headers = request(&signature, &["whsec_AAAA", "whsec_BBBB"], &[]);
        assert_eq!(verdict(&signature, &headers, BODY), Ok(expected.to_vec()), "{headers:?}");
    }
}

#[test]
fn it_replaces_a_header_of_recadero_but_not_one_of_the_endpoint() {
    let signature = described(json!({"header": "X-Webhook-Signature", "id_header": "X-Id", "type_header": "X-Topic"}));
    let headers = request(&signature, &["whsec_AAAA"], &[("X-Topic", "mine")]);
    assert_eq!(headers.get_all("x-webhook-signature").iter().map(|value| value.len()).collect::<Vec<_>>(), [64]);
    assert_eq!([&headers["x-id"], &headers["x-topic"]], ["e.1", "mine"]);
    let diagnosis = diagnose(&signature, &headers, BODY, AT);
    let valid = Ok(vec![0]);
    assert_eq!(
        diagnosis.verdicts().collect::<Vec<_>>(),
        [("webhook-signature", &valid), ("X-Webhook-Signature", &valid)]
    );
    assert_eq!(diagnosis.body, valid);
    assert!(!diagnose(&signature, &headers, BODY, AT + 2 * TOLERANCE).is_genuine(), "webhook-signature shows a replay");
}

#[test]
fn a_signed_id_has_no_dot() {
    let headers = request(&preset("svix"), &["whsec_AAAA"], &[]);
    assert_eq!(
        [&headers["svix-id"], &headers["svix-signature"]],
        [&headers["webhook-id"], &headers["webhook-signature"]]
    );
    assert!(headers["svix-id"].as_bytes().starts_with(b"msg_") && headers["x-webhook-event-id"] == "e.1");
}

#[test]
fn mistakes_are_explained() {
    let stripe = preset("stripe");
    let like_stripe = |field: &str, value: &str| {
        let mut description =
            json!({"header": "Stripe-Signature", "signed": "{time}.{body}", "format": "t={time},v1={signature}"});
        description[field] = value.into();
        request(&described(description), &["whsec_AAAA"], &[])
    };
    let not_in_format = Mistake::NotInFormat { format: "t={time},v1={signature}".to_owned(), encoding: Encoding::Hex };
    for (headers, expected) in [
        (request(&stripe, &["whsec_CCCC"], &[]), Mistake::PreviousSecret),
        (request(&stripe, &["whsec_DDDD"], &[]), Mistake::Unknown),
        (like_stripe("key", "decoded"), Mistake::WrongKey { used: KeyPart::Decoded, expected: KeyPart::Whole }),
        (like_stripe("encoding", "base64"), not_in_format.clone()),
        (like_stripe("format", "v1={signature}"), not_in_format),
        (like_stripe("format", "t=now,v1={signature}"), Mistake::InvalidTimestamp),
        (like_stripe("header", "Other"), Mistake::MissingHeader(stripe.header().name.clone())),
    ] {
        assert_eq!(verdict(&stripe, &headers, BODY), Err(expected));
        assert!(!diagnose(&stripe, &headers, BODY, AT).is_genuine());
    }
    let headers = request(&stripe, &["whsec_AAAA"], &[]);
    assert_eq!(verdict(&stripe, &headers, &format!("{BODY}\n")), Err(Mistake::OuterWhitespace));
    let late = diagnose(&stripe, &headers, BODY, AT + 2 * TOLERANCE).custom.unwrap().1;
    assert_eq!(late, Err(Mistake::OutsideTolerance { age_seconds: 600 }));
}
