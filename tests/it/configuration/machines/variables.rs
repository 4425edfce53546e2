//! No variable can crash the program: it works, or is refused with status 2 and its name.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use clap::Args;
use recadero::config::ServeOptions;

use super::{NO_ROOTS, PRESET, borrowed};
use crate::command_line::dev::start_empty;
use crate::rig::ca::Ca;
use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, HTTP, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};
use crate::service::Service;

const SECRET: &str = "sw0rdfish";
const PROJECT: &str = env!("CARGO_MANIFEST_DIR");

#[derive(Clone, Copy, PartialEq, Debug)]
enum Slip {
    Newline,
    CarriageReturn,
    Spaces,
    Quotes,
    NoScheme,
    NoValue,
}

impl Slip {
    const ALL: [Self; 6] =
        [Self::Newline, Self::CarriageReturn, Self::Spaces, Self::Quotes, Self::NoScheme, Self::NoValue];

    fn of(self, value: &str) -> String {
        match self {
            Self::Newline => format!("{value}\n"),
            Self::CarriageReturn => format!("{value}\r"),
            Self::Spaces => format!(" {value} "),
            Self::Quotes => format!("\"{value}\""),
            Self::NoScheme => value.split_once("://").map_or(value, |(_, rest)| rest).to_owned(),
            Self::NoValue => String::new(),
        }
    }
}

fn manual(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| manual(&entry.unwrap().path())).collect(),
        Err(_) if path.extension().is_some_and(|it| it == "md") => fs::read_to_string(path).unwrap(),
        Err(_) => String::new(),
    }
}

/// A valid value for each option of `serve`, and for each variable of a library that the manual names.
fn valid_values(words: &[(&str, &str)]) -> BTreeMap<String, String> {
    let text =
        words.iter().fold(include_str!("variables.txt").to_owned(), |text, (word, with)| text.replace(word, with));
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    let mut values: BTreeMap<_, _> = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    for option in ServeOptions::augment_args(clap::Command::new("serve")).get_arguments().filter(|it| !it.is_hide_set())
    {
        let name = option.get_env().unwrap().to_str().unwrap();
        let default: Vec<_> = option.get_default_values().iter().map(|value| value.to_str().unwrap()).collect();
        assert!(!values.entry(name.to_owned()).or_insert(default.join(",")).is_empty(), "add {name} to variables.txt");
    }
    for word in manual(&Path::new(PROJECT).join("docs")).split(|c: char| !c.is_ascii_alphanumeric() && c != '_') {
        let is_of_library = ["AWS_", "OTEL_", "SSL_CERT_", "TOKIO_"].iter().any(|prefix| word.starts_with(prefix));
        let is_known = values.contains_key(word) || values.contains_key(word.trim_end_matches("_FILE"));
        assert!(!is_of_library || word.ends_with('_') || is_known, "add {word} to variables.txt");
    }
    values
}

/// The variable that both `doctor --offline` and `serve` refuse first.
async fn refused(variables: &[(&str, &str)]) -> Option<String> {
    let (status, findings) = run(&["doctor", "--offline"], variables).await;
    assert!(matches!(status, 0 | 2) && !findings.contains(SECRET), "{status}: {findings}");
    if status == 0 {
        return None;
    }
    let (status, printed) = run(&["serve"], variables).await;
    let error = printed.trim().trim_start_matches("recadero: ");
    assert!(status == 2 && findings.contains(error), "{status}: {printed}\n{findings}");
    Some(error.split(':').next()?.rsplit('(').next()?.trim_end_matches(')').to_owned())
}

/// All variables have the same slip at once. Those that are refused are corrected one by one, until the service starts.
#[tokio::test]
async fn every_variable_works_or_is_refused_by_name_whatever_slip_it_has() {
    let (ca, closed, ops) = (Ca::new(), Port::take(), Port::take());
    let (client, types) = (ca.issue("client"), tempfile::NamedTempFile::new().unwrap());
    fs::write(&types, "event_types: [{event_type: order.paid, names: Paid, sample: {id: 1}}]").unwrap();
    let valid = valid_values(&[
        ("{secret}", SECRET),
        ("{project}", PROJECT),
        ("{closed}", &format!("127.0.0.1:{}", closed.number())),
        ("{ops}", &ops.number().to_string()),
        ("{ca}", &ca.path()),
        ("{certificate}", client.certificate()),
        ("{key}", client.key()),
        ("{types}", types.path().to_str().unwrap()),
    ]);
    for slip in Slip::ALL {
        let mut variables: Vec<_> = valid.iter().map(|(name, value)| (name, slip.of(value))).collect();
        // The defaults of these are ports that the test does not own, so only the offline check gets them without a value.
        if slip == Slip::NoValue {
            variables.retain(|(name, _)| !["SSL_CERT_FILE", "TOKIO_WORKER_THREADS"].contains(&name.as_str()));
            let waivers = variables.iter_mut().find(|(name, _)| *name == "RECADERO_RUN_WITHOUT").unwrap();
            waivers.1 = "archive,encryption,mail".to_owned();
            assert_eq!(run(&["doctor", "--offline", "--roles", "router"], &borrowed(&variables)).await.0, 0);
            for (name, value) in &mut variables {
                if ["_ADDR", "AMQP_URL", "REDIS_URL", "NAME_SERVERS"].iter().any(|end| name.ends_with(end)) {
                    value.clone_from(&valid[*name]);
                }
            }
        }
        while let Some(name) = refused(&borrowed(&variables)).await {
            let is_white_space = matches!(slip, Slip::Newline | Slip::CarriageReturn | Slip::Spaces);
            let is_trimmed = ["RECADERO_", "AWS_", "OTEL_"].iter().any(|prefix| name.starts_with(prefix));
            assert!(!is_white_space || !is_trimmed, "{name} is not trimmed of {slip:?}");
            let (_, value) = variables.iter_mut().find(|(own, _)| **own == name).expect(&name);
            assert_ne!(*value, valid[&name], "{name} is refused without the slip {slip:?}");
            value.clone_from(&valid[&name]);
        }
        let mut process = Process::start(&["serve"], &borrowed(&variables));
        let health = format!("http://127.0.0.1:{}/healthz", ops.number());
        until(&format!("it starts with {slip:?}"), TIMEOUT, async || HTTP.get(&health).send().await.is_ok()).await;
        assert_eq!(process.term(TIMEOUT).await, 0);
        assert!(!process.log().contains(SECRET) && !process.log().contains("it is ignored"), "{slip:?}");
    }
}

#[tokio::test]
async fn a_value_that_a_library_cannot_use_is_refused_by_name() {
    let port = Port::take();
    let [http, amqp, redis] = ["http", "amqp", "redis"].map(|scheme| format!("{scheme}://127.0.0.1:{}", port.number()));
    let valid = [
        ("RECADERO_ROLES", "router"),
        ("RECADERO_OPS_ADDR", "127.0.0.1:0"),
        ("RECADERO_AMQP_URL", &amqp),
        ("RECADERO_REDIS_URL", &redis),
        ("RECADERO_ARCHIVE_URL", "s3://history"),
        ("AWS_ENDPOINT_URL", &http),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
    ];
    let with_password = http.replace("//", &format!("//user:{SECRET}@"));
    for (name, value) in [
        ("AWS_ACCESS_KEY_ID", "two\nlines"),
        ("AWS_ACCESS_KEY_ID", ""),
        ("AWS_SECRET_ACCESS_KEY", "\n"),
        ("AWS_SESSION_TOKEN", "sw0rdfish\nmore"),
        ("AWS_REGION", "EU (Ireland)"),
        ("AWS_ENDPOINT_URL", &with_password),
        ("AWS_ENDPOINT_URL_S3", &format!("{http}/a b")),
        ("AWS_CA_BUNDLE", "/dev/null"),
        ("AWS_TIMEOUT", "soon"),
        ("AWS_TIMEOUT", "0s"),
        ("AWS_HTTP2_MAX_FRAME_SIZE", "1"),
        ("AWS_VIRTUAL_HOSTED_STYLE_REQUEST", "perhaps"),
        ("RECADERO_ARCHIVE_URL", "s3://`bucket`"),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &format!("{with_password}/a b")),
        ("SSL_CERT_FILE", ""),
        ("TOKIO_WORKER_THREADS", ""),
        ("TOKIO_WORKER_THREADS", "0"),
        ("TOKIO_WORKER_THREADS", "500m"),
    ] {
        let variables = [&valid[..], &NO_ROOTS, &[(name, value)]].concat();
        assert_eq!(refused(&variables).await.as_deref(), Some(name), "{value:?}");
    }
    let quoted_key = [("RECADERO_ENCRYPTION_KEYS", "'k:AAAA'"), ("RECADERO_RUN_WITHOUT", "mail")];
    let (_, findings) = run(&["doctor", "--offline"], &[&valid[..], &quoted_key].concat()).await;
    assert!(findings.contains("in quotation marks") && !findings.contains("no encryption key"), "{findings}");
    let odd = [
        ("NO_PROXY", "localhost, .svc, "),
        ("AWS_REGION", "default:eu"),
        ("AWS_DEFAULT_REGION", "not used"),
        ("HTTP_PROXY", "http://[bad"),
    ];
    let (status, findings) = run(&["doctor", "--offline"], &[&valid[..], &odd].concat()).await;
    assert!(status == 0 && findings.contains("HTTP_PROXY: invalid URL"), "{findings}");
}

#[tokio::test]
async fn the_variables_of_commands_work_or_are_refused_by_name() {
    let dev = start_empty(&PRESET, &[("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN)]).await;
    let valid = [
        ("RECADERO_API_URL", &*dev.http()),
        ("RECADERO_API_TOKEN", ADMIN_TOKEN),
        ("RECADERO_SECRET", "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD"),
        ("RECADERO_SIGNATURE", "github"),
    ];
    for slip in Slip::ALL {
        let variables = valid.map(|(name, value)| (name, slip.of(value)));
        let mut process = Process::start(&["listen", "--workspace", "acme"], &borrowed(&variables));
        let name = match slip {
            Slip::Quotes => "RECADERO_",
            Slip::NoScheme => "RECADERO_API_URL",
            Slip::NoValue => "RECADERO_API_TOKEN",
            _ => {
                until(&format!("it listens with {slip:?}"), TIMEOUT, async || process.log().contains("listening"))
                    .await;
                continue;
            }
        };
        assert!(process.wait(TIMEOUT).await == 2 && process.log().contains(name), "{slip:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_storage_and_the_collector_get_trimmed_values_without_ca_certificates() {
    let (storage, collector) = (Receiver::start(|_| Response::status(403)).await, Receiver::ok().await);
    let variables = [
        ("RECADERO_ARCHIVE_URL", "s3://history"),
        ("AWS_ENDPOINT_URL", &storage.url()),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
        ("AWS_REGION", "eu-west-1"),
        ("OTEL_EXPORTER_OTLP_ENDPOINT", &collector.url()),
        ("OTEL_EXPORTER_OTLP_HEADERS", "x-first=1,x-last=2"),
        ("OTEL_BSP_SCHEDULE_DELAY", "100"),
        ("OTEL_BSP_MAX_QUEUE_SIZE", "18446744073709551615"),
    ]
    .map(|(name, value)| (name, format!(" {value}\r\n")));
    let service = Service::start(&[&borrowed(&variables)[..], &NO_ROOTS].concat()).await;
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    let request = &storage.wait_for(1, TIMEOUT).await[0];
    let signature = request.header("authorization").unwrap();
    assert!(signature.contains("Credential=id/") && signature.contains("/eu-west-1/s3/"), "{signature}");
    let export = &collector.wait_for(1, TIMEOUT).await[0];
    assert_eq!([export.header("x-first"), export.header("x-last")], [Some("1"), Some("2")]);
}
