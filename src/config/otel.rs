//! OpenTelemetry's own environment variables (contract, section 1).
//!
//! The SDK reads most of them itself, and silently uses the default for an invalid value. This module validates them
//! first, so an invalid value is an error at startup instead of missing traces.

use std::time::Duration;

use recadero_core::sensitive::Sensitive;
use recadero_telemetry::otlp::{Sampler, TracingSettings};

use super::check::{certificates, collector_url};
use super::parse::invalid;
use super::raw_options::ConfigError;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// Name, whether the publisher's decision applies, and the ratio; `None` is the ratio of `OTEL_TRACES_SAMPLER_ARG`.
const SAMPLERS: [(&str, bool, Option<f64>); 6] = [
    ("always_on", false, Some(1.0)),
    ("always_off", false, Some(0.0)),
    ("traceidratio", false, None),
    ("parentbased_always_on", true, Some(1.0)),
    ("parentbased_always_off", true, Some(0.0)),
    ("parentbased_traceidratio", true, None),
];

/// Positive whole numbers that the SDK reads itself.
const NUMBERS: [&str; 4] =
    ["OTEL_BSP_SCHEDULE_DELAY", "OTEL_BSP_MAX_QUEUE_SIZE", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE", "OTEL_BSP_EXPORT_TIMEOUT"];

/// Reads the settings for traces from the environment. `None` if tracing is off.
pub(super) fn tracing(base: Option<Sensitive>) -> Result<Option<TracingSettings>, ConfigError> {
    read(base, &|name| std::env::var(name).ok().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()))
}

type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

fn read(base: Option<Sensitive>, variables: Variables<'_>) -> Result<Option<TracingSettings>, ConfigError> {
    let endpoint_for_traces = variable(variables, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", collector_url)?;
    let for_all_signals =
        || base.map(|base| Sensitive::new(format!("{}/v1/traces", base.reveal().trim_end_matches('/'))));
    let Some(endpoint) = endpoint_for_traces.or_else(for_all_signals) else { return Ok(None) };
    let disabled = variable(variables, "OTEL_SDK_DISABLED", |text| Ok(text.eq_ignore_ascii_case("true")))?;
    let exporter = variable(variables, "OTEL_TRACES_EXPORTER", |text| match text {
        "otlp" | "none" => Ok(text == "otlp"),
        _ => Err(invalid(text, "otlp or none")),
    })?;
    if disabled == Some(true) || exporter == Some(false) {
        return Ok(None);
    }
    for_traces(variables, "PROTOCOL", |text| match text {
        "http/protobuf" => Ok(()),
        _ => Err(invalid(text, "http/protobuf, the only supported protocol")),
    })?;
    for_traces(variables, "COMPRESSION", |text| match text {
        "gzip" | "none" => Ok(()),
        _ => Err(invalid(text, "gzip or none")),
    })?;
    for_traces(variables, "HEADERS", headers)?;
    for name in NUMBERS {
        variable(variables, name, |text| match text.parse::<u64>() {
            Ok(1..) => Ok(()),
            _ => Err(invalid(text, "a positive whole number")),
        })?;
    }
    let timeout = for_traces(variables, "TIMEOUT", |text| match text.parse() {
        Ok(milliseconds @ 1..) => Ok(Duration::from_millis(milliseconds)),
        _ => Err(invalid(text, "a positive number of milliseconds")),
    })?;
    let attributes = variable(variables, "OTEL_RESOURCE_ATTRIBUTES", |text| Ok(text.to_owned()))?.unwrap_or_default();
    let is_service_name = |pair: &str| pair.split('=').next().is_some_and(|key| key.trim() == "service.name");
    Ok(Some(TracingSettings {
        endpoint,
        timeout: timeout.unwrap_or(DEFAULT_TIMEOUT),
        roots: for_traces(variables, "CERTIFICATE", certificates)?,
        sampler: sampler(variables)?,
        is_named: variables("OTEL_SERVICE_NAME").is_some() || attributes.split(',').any(is_service_name),
    }))
}

fn sampler(variables: Variables<'_>) -> Result<Sampler, ConfigError> {
    let names = SAMPLERS.map(|(name, ..)| name).join(", ");
    let chosen = variable(variables, "OTEL_TRACES_SAMPLER", |text| {
        let sampler = SAMPLERS.iter().find(|(name, ..)| *name == text);
        sampler.copied().ok_or_else(|| invalid(text, format!("one of {names}")))
    })?;
    let argument = variable(variables, "OTEL_TRACES_SAMPLER_ARG", |text| match text.parse::<f64>() {
        Ok(ratio) if (0.0..=1.0).contains(&ratio) => Ok(ratio),
        _ => Err(invalid(text, "a number from 0 to 1")),
    })?;
    let (_, parent_based, ratio) = chosen.unwrap_or(SAMPLERS[3]);
    Ok(Sampler { parent_based, ratio: ratio.or(argument).unwrap_or(1.0) })
}

/// Parses the variable for traces or, if that is unset, the one for all signals.
fn for_traces<T>(
    variables: Variables<'_>,
    suffix: &str,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Option<T>, ConfigError> {
    match variable(variables, &format!("OTEL_EXPORTER_OTLP_TRACES_{suffix}"), &parse)? {
        Some(value) => Ok(Some(value)),
        None => variable(variables, &format!("OTEL_EXPORTER_OTLP_{suffix}"), parse),
    }
}

fn variable<T>(
    variables: Variables<'_>,
    name: &str,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Option<T>, ConfigError> {
    let value = variables(name).map(|text| parse(&text)).transpose();
    value.map_err(|problem| ConfigError { option: name.to_owned(), problem })
}

/// Validates `key=value,key=value`. The values can be tokens, so the error does not repeat them.
fn headers(text: &str) -> Result<(), String> {
    let is_header = |pair: &str| {
        let (name, value) = pair.split_once('=').unwrap_or(("", ""));
        http::HeaderName::try_from(name.trim()).is_ok() && http::HeaderValue::try_from(value.trim()).is_ok()
    };
    if text.split(',').filter(|pair| !pair.trim().is_empty()).all(is_header) {
        return Ok(());
    }
    Err("invalid headers: expected a list such as key=value,key=value".to_owned())
}

#[cfg(test)]
mod tests {
    use recadero_core::decide::trace::Traceparent;

    use super::*;

    const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

    fn read_from(pairs: &[(&str, &str)]) -> Result<Option<TracingSettings>, ConfigError> {
        let variable = |name: &str| pairs.iter().find(|(of, _)| *of == name).map(|(_, value)| (*value).to_owned());
        read(Some(Sensitive::new("http://collector:4318/")), &variable)
    }

    fn samples(pairs: &[(&str, &str)]) -> [bool; 4] {
        let sampler = read_from(pairs).unwrap().unwrap().sampler;
        let of = |trace: &str, flag: &str| {
            Traceparent::parse(&format!("00-0000000000000000{trace}-00f067aa0ba902b7-{flag}")).unwrap()
        };
        let (low, high) = ("1000000000000000", "f000000000000000");
        [
            sampler.samples(None, of(low, "00")),
            sampler.samples(None, of(high, "00")),
            sampler.samples(Some(of(high, "01")), of(high, "01")),
            sampler.samples(Some(of(low, "00")), of(low, "00")),
        ]
    }

    #[test]
    fn nothing_is_traced_without_an_endpoint_or_if_tracing_is_disabled() {
        assert!(read(None, &|_| None).unwrap().is_none());
        assert!(read_from(&[("OTEL_SDK_DISABLED", "true")]).unwrap().is_none());
        assert!(read_from(&[("OTEL_TRACES_EXPORTER", "none")]).unwrap().is_none());
    }

    #[test]
    fn only_the_endpoint_for_all_signals_gets_the_path_of_traces() {
        let endpoint = |pairs: &[_]| read_from(pairs).unwrap().unwrap().endpoint.reveal().to_owned();
        assert_eq!(endpoint(&[]), "http://collector:4318/v1/traces");
        assert_eq!(endpoint(&[(ENDPOINT, "https://other/in")]), "https://other/in");
    }

    #[test]
    fn a_parent_based_sampler_follows_the_publisher_and_others_use_the_trace_id() {
        let half = ("OTEL_TRACES_SAMPLER_ARG", "0.5");
        assert_eq!(samples(&[]), [true, true, true, false]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "always_on")]), [true; 4]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "always_off")]), [false; 4]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "traceidratio"), half]), [true, false, false, true]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "parentbased_traceidratio"), half]), [true, false, true, false]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "parentbased_always_off")]), [false, false, true, false]);
    }

    #[test]
    fn an_error_names_the_variable_and_repeats_no_secret() {
        let invalid = [
            (ENDPOINT, "grpc://u:sw0rdfish@h"),
            ("OTEL_TRACES_EXPORTER", "zipkin"),
            ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
            ("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "http/json"),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "brotli"),
            ("OTEL_EXPORTER_OTLP_HEADERS", "a b=sw0rdfish"),
            ("OTEL_EXPORTER_OTLP_TIMEOUT", "10s"),
            ("OTEL_EXPORTER_OTLP_CERTIFICATE", "/nonexistent/ca.pem"),
            ("OTEL_TRACES_SAMPLER", "sometimes"),
            ("OTEL_TRACES_SAMPLER_ARG", "2"),
            ("OTEL_BSP_MAX_QUEUE_SIZE", "0"),
        ];
        for (name, value) in invalid {
            let error = read_from(&[(name, value)]).expect_err(name).to_string();
            assert!(error.starts_with(&format!("{name}: ")) && !error.contains("sw0rdfish"), "{error}");
        }
        let valid =
            [("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20x,x-scope=1"), ("OTEL_BSP_SCHEDULE_DELAY", "100")];
        assert!(read_from(&valid).unwrap().is_some());
    }
}
