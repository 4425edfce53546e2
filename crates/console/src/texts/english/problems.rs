//! What can go wrong, in English.

use recadero_api::ProblemReason;
use recadero_core::decide::attempt::FailureReason;
use recadero_core::decide::event::RejectReason;
use recadero_core::failures::FailureCause;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::custom_headers::{
    CUSTOM_HEADERS_MAX, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX, HeaderProblem,
};
use recadero_core::webhook::guard::{URL_BYTES_MAX, UrlProblem};
use url::ParseError;

use crate::texts::Text;
use crate::widgets::timestamp::duration;

pub fn problem(reason: &ProblemReason) -> String {
    match reason {
        ProblemReason::SignInRequired => "Sign in to continue.".into(),
        ProblemReason::AdminRequired => "Only administrators have access.".into(),
        ProblemReason::NoWorkspaceAccess => "You do not have access to this workspace.".into(),
        ProblemReason::ReadOnlyAccess => "You have read-only access.".into(),
        ProblemReason::ScopeRequired => "Your access does not include this page.".into(),
        ProblemReason::PlanRequired { plan, entitled } => {
            format!("The {plan} plan does not include webhooks. They are available on: {}.", entitled.join(", "))
        }

        ProblemReason::TimedOut => "The request took too long. Try again.".into(),
        ProblemReason::TooManyRequests => "Too many requests. Try again in a moment.".into(),
        ProblemReason::TooManySignIns => "Too many people are signing in. Try again in a moment.".into(),
        ProblemReason::StoreUnavailable => "The service is temporarily unavailable. Try again in a moment.".into(),
        ProblemReason::BrokerUnavailable => "RabbitMQ is temporarily unavailable. Try again in a moment.".into(),
        ProblemReason::EgressUnavailable => {
            "We cannot send requests at the moment. Your server is not at fault. Try again later.".into()
        }

        ProblemReason::PageNotFound => "This page does not exist.".into(),
        ProblemReason::FormsOnly => "This page cannot be opened directly.".into(),
        ProblemReason::InvalidAddress => "The address of this page is invalid.".into(),
        ProblemReason::InvalidWorkspaceId => {
            "A workspace ID has 1 to 128 letters, digits, periods, underscores and hyphens.".into()
        }
        ProblemReason::FormOfOtherSession => {
            "This form was opened in another session. Reload the page and try again.".into()
        }
        ProblemReason::FormOfOtherSite => "This form was sent by another site.".into(),
        ProblemReason::FormTooLarge { bytes_max } => {
            format!("The form is larger than {} KB, or was not received completely.", bytes_max >> 10)
        }
        ProblemReason::FormAlreadyUsed => {
            "This form has already added a webhook. Submit it again to add another one.".into()
        }

        ProblemReason::EndpointNotFound => "This webhook does not exist or has been deleted.".into(),
        ProblemReason::EndpointUnverified => "This webhook is waiting for verification. Verify it first.".into(),
        ProblemReason::EndpointChanged => "Someone else changed this webhook. Reload the page and try again.".into(),
        ProblemReason::EndpointLimit { limit } => {
            format!("This workspace has reached its limit of {limit} webhooks. Delete one first.")
        }
        ProblemReason::LaneChangeLimit { limit } => {
            format!(
                "Simultaneous deliveries were changed {limit} times while events were queued. Try again when those are \
                 delivered."
            )
        }
        ProblemReason::SecretLimit { limit } => {
            format!("{limit} secrets are active, which is the maximum. Finish the rotation first.")
        }
        ProblemReason::SwitchLimit => {
            "Webhooks are being enabled and disabled too often. Try again in a few seconds.".into()
        }

        ProblemReason::EventNotFound => "This event does not exist or is no longer stored.".into(),
        ProblemReason::EventNotInLog { kept_for } => {
            format!("This event does not exist or is no longer stored. The log keeps events for up to {kept_for}.")
        }
        ProblemReason::EventWaiting => "This event is already in the queue.".into(),
        ProblemReason::EventNotRetrying => "This event is no longer waiting for a retry.".into(),
        ProblemReason::EventWaitsForEnabling => "The webhook is disabled. Enable it to send this event.".into(),
        ProblemReason::EventWaitsForAnother { event } => {
            format!("This event is waiting for the event {event}. Retry or skip that one.")
        }
        ProblemReason::EventBodyExpired => "The event cannot be resent because its body is no longer stored.".into(),
        ProblemReason::NoSampleEvent { event_type } => format!("There is no sample event of the type {event_type}."),
        ProblemReason::TooManyTestEvents => "Too many test events are in progress. Try again in a few seconds.".into(),
        ProblemReason::RejectedEventNotFound => "This event is no longer in the list.".into(),
        ProblemReason::ReceiverNotFound => "This receiver or behaviour does not exist.".into(),

        ProblemReason::ControlCharacters => "Remove the control characters.".into(),
        ProblemReason::TooLong { chars, chars_max } => {
            format!("Use at most {chars_max} characters. You entered {chars}.")
        }
        ProblemReason::InvalidUrl(problem) => url(problem),
        ProblemReason::UnverifiedUrl { cause: Some(cause), timeout } => {
            format!("Your endpoint did not return the challenge: {}.", failure(*cause, &duration(*timeout)))
        }
        ProblemReason::UnverifiedUrl { cause: None, .. } => {
            "Your endpoint responded, but did not return the challenge.".into()
        }
        ProblemReason::NoEventTypes => "Select at least one event.".into(),
        ProblemReason::TooManyEventTypes { limit } => format!("Select at most {limit} event types."),
        ProblemReason::UnknownEventType { event_type } => format!("The event type {event_type} does not exist."),
        ProblemReason::EventTypeNotInPlan { event_type, plans } => {
            format!("Your plan does not include the event type {event_type}. Plans that do: {plans}.")
        }
        ProblemReason::InvalidNumber { limit } => format!("Enter a number from 1 to {limit}."),
        ProblemReason::InvalidHeader(problem) => header(problem),
        ProblemReason::InvalidCondition { problem } => format!("This condition is not valid: {problem}."),
        ProblemReason::ConditionWithoutEvent => {
            "This event has conditions but is not selected. Select it, or clear its conditions.".into()
        }
        ProblemReason::InvalidHeaderLine => "Enter one header per line, as Name: value.".into(),
        ProblemReason::DuplicateHeader => "Enter each header only once.".into(),
        ProblemReason::ClientSecretNeeded => {
            "Enter the client secret again. The current one is for another token URL.".into()
        }
        ProblemReason::InvalidCertificate(problem) => certificate(problem),
        ProblemReason::MissingClientId => "Enter the client ID.".into(),
        ProblemReason::InvalidTokenParameters { limit } => format!(
            "Enter up to {limit} parameters, one per line, such as audience=https://api.example.com. The grant type, the scope \
             and the client's credentials have their own fields."
        ),
        ProblemReason::InvalidUsername => "Enter a name without a colon.".into(),
        ProblemReason::InvalidTime => "Enter a date and time, for example 2026-01-31T08:00:00.".into(),
    }
}

fn certificate(problem: &CertificateProblem) -> String {
    match problem {
        CertificateProblem::NoCertificate => {
            "Paste a certificate in PEM format. It begins with -----BEGIN CERTIFICATE-----."
        }
        CertificateProblem::Expired(_) => "This certificate has expired.",
        CertificateProblem::NoTls => "A client certificate needs a URL that starts with https://.",
        CertificateProblem::NoKey => {
            "Paste a private key in PEM format. It begins with -----BEGIN PRIVATE KEY----- or similar."
        }
        CertificateProblem::EncryptedKey => "This key is encrypted. Remove its passphrase first.",
        CertificateProblem::UnsupportedKey => {
            "This key is not supported. Use RSA with 2,048 to 4,096 bits, ECDSA with P-256 or P-384, or Ed25519."
        }
        CertificateProblem::OtherKey => "This key does not belong to the first certificate.",
    }
    .into()
}

fn url(problem: &UrlProblem) -> String {
    match problem {
        UrlProblem::TooLong => format!("The URL must not be longer than {URL_BYTES_MAX} bytes."),
        UrlProblem::Port { port, allowed } => format!("Port {port} is not allowed. Allowed ports: {allowed}."),
        UrlProblem::NotAUrl(ParseError::InvalidPort) => "The port must be a number from 1 to 65535.".into(),
        UrlProblem::NotAUrl(ParseError::InvalidIpv4Address) => "The IPv4 address is invalid.".into(),
        UrlProblem::NotAUrl(ParseError::InvalidIpv6Address) => "The IPv6 address is invalid.".into(),
        UrlProblem::Empty | UrlProblem::NotAUrl(_) | UrlProblem::NoHost => {
            "Enter a complete URL, for example https://example.com/webhooks.".into()
        }
        UrlProblem::NotHttps => "The URL must start with https://.".into(),
        UrlProblem::NotHttp => "The URL must start with https:// or http://.".into(),
        UrlProblem::SchemeTwice => "The URL starts with http:// or https:// twice. Remove one.".into(),
        UrlProblem::SpaceInHost => "The host name must not contain spaces.".into(),
        UrlProblem::NotAHost => "The host name can only contain letters, digits, hyphens and periods.".into(),
        UrlProblem::Credentials => {
            "The URL must not contain a user name or password. Use a custom header instead.".into()
        }
        UrlProblem::Fragment => "The URL must not contain a fragment (#…).".into(),
        UrlProblem::Address(_) => "Events can only be sent to public addresses.".into(),
    }
}

fn header(problem: &HeaderProblem) -> String {
    match problem {
        HeaderProblem::TooMany => format!("Use at most {CUSTOM_HEADERS_MAX} custom headers."),
        HeaderProblem::Name(name) => {
            format!(
                "“{name}” is not a valid header name. Use 1 to {HEADER_NAME_BYTES_MAX} letters, digits and hyphens."
            )
        }
        HeaderProblem::Value(name) => format!(
            "The value of {name} is invalid. Use at most {HEADER_VALUE_BYTES_MAX} visible ASCII characters, with \
             spaces only between them."
        ),
        HeaderProblem::Duplicate(name) => format!("Enter the header {name} only once."),
        HeaderProblem::SetByRecadero(name) => format!("The header {name} is set by Recadero."),
        HeaderProblem::ConnectionHeader(name) => {
            format!("The header {name} belongs to the HTTP connection and cannot be set.")
        }
    }
}

/// Why an attempt failed.
pub fn failure(cause: FailureCause, time_limit: &str) -> String {
    match cause.reason {
        FailureReason::Timeout => format!("Timed out after {time_limit}"),
        FailureReason::Dns => "DNS lookup failed".into(),
        FailureReason::Connect => "Connection failed".into(),
        FailureReason::Tls => "TLS or certificate error".into(),
        FailureReason::Protocol => "Invalid HTTP response".into(),
        FailureReason::Status => format!("HTTP {}", cause.status.unwrap_or_default()),
        FailureReason::Blocked => "Address not allowed".into(),
        FailureReason::Auth => "No access token".into(),
    }
}

/// Why an event was rejected.
pub fn rejection(reason: RejectReason) -> Text {
    match reason {
        RejectReason::InvalidProperties => "Unreadable message properties",
        RejectReason::TooLarge => "Too large",
        RejectReason::NotJson => "Invalid JSON",
        RejectReason::NotAnObject => "Not a JSON object",
        RejectReason::MissingWorkspaceId => "Missing workspace ID",
        RejectReason::InvalidWorkspaceId => "Invalid workspace ID",
        RejectReason::MissingEventId => "Missing event ID",
        RejectReason::EventIdMismatch => "Different event IDs",
        RejectReason::InvalidEventId => "Invalid event ID",
        RejectReason::EventTypeMismatch => "Different event types",
        RejectReason::UnknownEventType => "Unknown event type",
        RejectReason::MissingEventType => "No event type",
        RejectReason::MissingPayload => "No payload",
        RejectReason::StoreError => "Refused by the store",
    }
}
