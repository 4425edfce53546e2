//! The error codes. The contract, the OpenAPI document and the tests follow this list.

use axum::http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;

/// Defines the enum and its list, with one row per code: meaning, variant, name on the wire, and statuses.
macro_rules! codes {
    ($($meaning:literal $name:ident = $word:literal, [$($status:expr),+];)+) => {
        /// A stable error code. The description of the API lists all codes with their statuses.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, ToSchema)]
        #[serde(rename_all = "snake_case")]
        pub enum Code {
            $(
                #[doc = $meaning]
                $name,
            )+
        }

        impl Code {
            /// All error codes.
            pub const ALL: &[Self] = &[$(Self::$name),+];

            /// The name of the code in responses.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => $word,)+
                }
            }

            /// What the code means, as a phrase for documents.
            pub fn meaning(self) -> &'static str {
                match self {
                    $(Self::$name => $meaning,)+
                }
            }

            /// The HTTP statuses of the code, with the default first.
            pub fn statuses(self) -> &'static [StatusCode] {
                match self {
                    $(Self::$name => &[$($status),+],)+
                }
            }
        }
    };
}

codes! {
    "the token is missing or invalid"
    Unauthorized = "unauthorized", [StatusCode::UNAUTHORIZED];
    "the token does not permit this request"
    Forbidden = "forbidden", [StatusCode::FORBIDDEN];
    "the workspace's plan does not include webhooks"
    PlanRequired = "plan_required", [StatusCode::FORBIDDEN];
    "the resource does not exist"
    NotFound = "not_found", [StatusCode::NOT_FOUND];
    "the route does not support this method"
    MethodNotAllowed = "method_not_allowed", [StatusCode::METHOD_NOT_ALLOWED];
    "another request changed the resource, or its state does not allow this; 412 if `If-Match` or `If-None-Match` fails"
    Conflict = "conflict", [StatusCode::CONFLICT, StatusCode::PRECONDITION_FAILED];
    "a limit, such as the number of endpoints, is reached"
    LimitReached = "limit_reached", [StatusCode::CONFLICT];
    "the event's payload is no longer kept"
    PayloadGone = "payload_gone", [StatusCode::CONFLICT];
    "the request body is too large"
    TooLarge = "too_large", [StatusCode::PAYLOAD_TOO_LARGE];
    "the body, the path or a header is invalid; `field` says which part"
    InvalidBody = "invalid_body", [StatusCode::UNPROCESSABLE_ENTITY];
    "a query parameter is invalid"
    InvalidQuery = "invalid_query", [StatusCode::UNPROCESSABLE_ENTITY];
    "the URL of the endpoint is invalid"
    InvalidUrl = "invalid_url", [StatusCode::UNPROCESSABLE_ENTITY];
    "the receiver did not return the challenge that was sent to the URL of the endpoint"
    UnverifiedUrl = "unverified_url", [StatusCode::UNPROCESSABLE_ENTITY];
    "an event type is unknown"
    InvalidEventType = "invalid_event_type", [StatusCode::UNPROCESSABLE_ENTITY];
    "the client sends too many requests, events or invalid tokens"
    RateLimited = "rate_limited", [StatusCode::TOO_MANY_REQUESTS];
    "the service has too many requests at the moment"
    Overloaded = "overloaded", [StatusCode::SERVICE_UNAVAILABLE];
    "the request took too long"
    TimedOut = "timed_out", [StatusCode::SERVICE_UNAVAILABLE];
    "the store is unavailable or cannot accept changes"
    StoreUnavailable = "store_unavailable", [StatusCode::SERVICE_UNAVAILABLE];
    "RabbitMQ is unavailable or did not confirm"
    BrokerUnavailable = "broker_unavailable", [StatusCode::SERVICE_UNAVAILABLE];
}

impl Code {
    /// The default HTTP status.
    pub fn status(self) -> StatusCode {
        self.statuses()[0]
    }

    /// The codes with this default status and their meanings, in one line.
    pub fn describe(status: StatusCode) -> String {
        let codes = Self::ALL.iter().filter(|code| code.status() == status);
        let descriptions: Vec<_> = codes.map(|code| format!("`{}`: {}", code.as_str(), code.meaning())).collect();
        descriptions.join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_serialised_as_its_name() {
        for code in Code::ALL {
            assert_eq!(serde_json::to_value(code).expect("a string"), code.as_str());
        }
    }
}
