//! OpenTelemetry's own environment variables.
//!
//! They are often set for a whole cluster, for programs that support other values. So a value that is invalid here is ignored
//! with a warning, as the specification requires. The SDK reads most of them itself, and would ignore it in silence.
//!
//! A timeout of 0 means an hour. An invalid endpoint is an error, unless the protocol is unsupported too: then the
//! process starts and traces nothing.

use std::ops::RangeInclusive;
use std::time::Duration;

use recadero_core::parsing::input::typed::choice;
use recadero_core::security::sensitive::Sensitive;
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

/// The timeout that stands for none.
const TIMEOUT_MAX: Duration = Duration::from_secs(60 * 60);

/// The SDK allocates its queue at the start, so the number of spans needs a bound.
const SPANS_MAX: u32 = 1 << 20;

const ONLY_HTTP: &str = "http/protobuf, the only supported protocol; collectors usually take it on port 4318";

/// What the variables say.
#[derive(Debug)]
pub(super) struct Tracing {
    /// `None` if tracing is off.
    pub settings: Option<TracingSettings>,
    /// The variables that are ignored.
    pub warnings: Vec<ConfigError>,
}

/// Reads the settings for traces from the environment. `base` is the endpoint for all signals.
pub(super) fn tracing(base: Option<Sensitive>) -> Result<Tracing, ConfigError> {
    read(base, &|name| std::env::var(name).ok().map(|text| text.trim().to_owned()).filter(|text| !text.is_empty()))
}

fn read(base: Option<Sensitive>, lookup: &dyn Fn(&str) -> Option<String>) -> Result<Tracing, ConfigError> {
    let mut variables = Variables { lookup, warnings: Vec::new() };
    let settings = variables.settings(base)?;
    Ok(Tracing { settings, warnings: variables.warnings })
}

struct Variables<'a> {
    lookup: &'a dyn Fn(&str) -> Option<String>,
    warnings: Vec<ConfigError>,
}

impl Variables<'_> {
    fn settings(&mut self, base: Option<Sensitive>) -> Result<Option<TracingSettings>, ConfigError> {
        const FOR_TRACES: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
        let (endpoint, name) = match ((self.lookup)(FOR_TRACES), base) {
            (Some(endpoint), _) => (collector_url(&endpoint), FOR_TRACES.to_owned()),
            (None, Some(base)) => {
                let with_path =
                    |base: Sensitive| Sensitive::new(format!("{}/v1/traces", base.reveal().trim_end_matches('/')));
                (
                    collector_url(base.reveal()).map(with_path),
                    ConfigError::new("otel-exporter-otlp-endpoint", "").option,
                )
            }
            (None, None) => return Ok(None),
        };
        let is_disabled = self.get("OTEL_SDK_DISABLED", |text| one_of(text, &["true", "false"])) == Some("true");
        let exporter = self.get("OTEL_TRACES_EXPORTER", |text| {
            let known = text.split(',').filter_map(|name| one_of(name, &["otlp", "none"]).ok());
            known.max().ok_or_else(|| invalid(text, "otlp or none"))
        });
        if is_disabled || exporter == Some("none") {
            return Ok(None);
        }
        let warnings = self.warnings.len();
        let protocol =
            self.for_traces("PROTOCOL", |text| one_of(text, &["http/protobuf"]).map_err(|_| invalid(text, ONLY_HTTP)));
        let endpoint = match endpoint {
            Ok(endpoint) => endpoint,
            // An endpoint for gRPC needs no scheme.
            Err(problem) if protocol.is_none() && self.warnings.len() > warnings => {
                self.warnings.push(ConfigError { option: name, problem: format!("{problem}; nothing is traced") });
                return Ok(None);
            }
            Err(problem) => return Err(ConfigError { option: name, problem }),
        };
        self.for_traces("COMPRESSION", |text| one_of(text, &["gzip", "none"]));
        self.for_traces("HEADERS", headers);
        self.number("OTEL_BSP_EXPORT_TIMEOUT", 0..=u32::MAX);
        let timeout = self.for_traces("TIMEOUT", |text| match text.parse() {
            Ok(0) => Ok(TIMEOUT_MAX),
            Ok(milliseconds) => Ok(Duration::from_millis(milliseconds).min(TIMEOUT_MAX)),
            Err(_) => Err(invalid(text, "a number of milliseconds")),
        });
        let attributes = (self.lookup)("OTEL_RESOURCE_ATTRIBUTES").unwrap_or_default();
        let is_service_name = |pair: &str| pair.split('=').next().is_some_and(|key| key.trim() == "service.name");
        Ok(Some(TracingSettings {
            endpoint,
            timeout: timeout.unwrap_or(DEFAULT_TIMEOUT),
            roots: self.for_traces("CERTIFICATE", certificates),
            sampler: self.sampler(),
            is_named: (self.lookup)("OTEL_SERVICE_NAME").is_some() || attributes.split(',').any(is_service_name),
            // The defaults are those of the specification.
            batch_delay: Duration::from_millis(
                self.number("OTEL_BSP_SCHEDULE_DELAY", 1..=u32::MAX).unwrap_or(5_000).into(),
            ),
            batch_spans_max: self.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", 1..=SPANS_MAX).unwrap_or(512) as usize,
            queued_spans_max: self.number("OTEL_BSP_MAX_QUEUE_SIZE", 1..=SPANS_MAX).unwrap_or(2_048) as usize,
        }))
    }

    fn number(&mut self, name: &str, range: RangeInclusive<u32>) -> Option<u32> {
        let expected = format!("a whole number from {} to {}", range.start(), range.end());
        self.get(name, |text| text.parse().ok().filter(|it| range.contains(it)).ok_or_else(|| invalid(text, &expected)))
    }

    fn sampler(&mut self) -> Sampler {
        let chosen = self.get("OTEL_TRACES_SAMPLER", |text| one_of(text, &SAMPLERS.map(|(name, ..)| name)));
        let (_, parent_based, ratio) =
            SAMPLERS.into_iter().find(|(name, ..)| Some(*name) == chosen).unwrap_or(SAMPLERS[3]);
        let argument = |text: &str| {
            let ratio = text.parse().ok().filter(|ratio| (0.0..=1.0).contains(ratio));
            ratio.ok_or_else(|| invalid(text, "a number from 0 to 1"))
        };
        Sampler { parent_based, ratio: ratio.or_else(|| self.get("OTEL_TRACES_SAMPLER_ARG", argument)).unwrap_or(1.0) }
    }

    /// Parses the variable for traces or, if that is unset, the one for all signals.
    fn for_traces<T>(&mut self, suffix: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let for_traces = self.get(&format!("OTEL_EXPORTER_OTLP_TRACES_{suffix}"), &parse);
        for_traces.or_else(|| self.get(&format!("OTEL_EXPORTER_OTLP_{suffix}"), parse))
    }

    /// An invalid value counts as unset.
    fn get<T>(&mut self, name: &str, parse: impl Fn(&str) -> Result<T, String>) -> Option<T> {
        let warn = |problem| {
            self.warnings.push(ConfigError { option: name.to_owned(), problem: format!("{problem}; it is ignored") })
        };
        parse(&(self.lookup)(name)?).map_err(warn).ok()
    }
}

fn one_of(text: &str, names: &[&'static str]) -> Result<&'static str, String> {
    choice(text, names.iter().copied(), |name| name)
        .ok_or_else(|| invalid(text, format!("one of {}", names.join(", "))))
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
    use recadero_core::events::trace::Traceparent;

    use super::*;

    const ENDPOINT: &str = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";

    fn read_from(pairs: &[(&str, &str)]) -> Result<Option<TracingSettings>, ConfigError> {
        with_warnings(pairs).map(|tracing| tracing.settings)
    }

    fn with_warnings(pairs: &[(&str, &str)]) -> Result<Tracing, ConfigError> {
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
        assert!(read(None, &|_| None).unwrap().settings.is_none());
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
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "ALWAYS_ON")]), [true; 4]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "always_off")]), [false; 4]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "traceidratio"), half]), [true, false, false, true]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "parentbased_traceidratio"), half]), [true, false, true, false]);
        assert_eq!(samples(&[("OTEL_TRACES_SAMPLER", "parentbased_always_off")]), [false, false, true, false]);
    }

    #[test]
    fn only_an_endpoint_that_no_protocol_could_use_is_an_error() {
        let error = read_from(&[(ENDPOINT, "grpc://u:sw0rdfish@h")]).unwrap_err().to_string();
        assert!(error.starts_with(ENDPOINT) && !error.contains("sw0rdfish"), "{error}");
        let for_grpc = with_warnings(&[(ENDPOINT, "collector:4317"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")]).unwrap();
        assert!(for_grpc.settings.is_none() && for_grpc.warnings[1].problem.ends_with("nothing is traced"));
        assert_eq!(read_from(&[("OTEL_EXPORTER_OTLP_TIMEOUT", "0")]).unwrap().unwrap().timeout, TIMEOUT_MAX);
    }

    #[test]
    fn a_warning_names_the_variable_and_repeats_no_secret() {
        let invalid = [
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
            let Tracing { settings, warnings } =
                with_warnings(&[(name, value), ("OTEL_TRACES_SAMPLER", "traceidratio")]).unwrap();
            assert!(settings.is_some() && warnings.len() == 1, "{name}: {warnings:?}");
            let error = warnings[0].to_string();
            assert!(error.starts_with(&format!("{name}: ")) && !error.contains("sw0rdfish"), "{error}");
        }
        let valid =
            [("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20x,x-scope=1"), ("OTEL_BSP_SCHEDULE_DELAY", "100")];
        assert_eq!(with_warnings(&valid).unwrap().warnings, []);
    }
}
