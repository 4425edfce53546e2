//! Typed reasons of problems, for people.
//!
//! The API's responses have an English sentence for programmers. People can meet the same problems in the console, which
//! translates these reasons. A problem without one is shown there with its English sentence.

use std::time::Duration;

use recadero_core::failures::FailureCause;
use recadero_core::routing::conditions::PatternError;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::custom_headers::HeaderProblem;
use recadero_core::webhook::guard::UrlProblem;

/// Why a request failed. The console raises some of these itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProblemReason {
    // Access
    SignInRequired,
    AdminRequired,
    NoWorkspaceAccess,
    ReadOnlyAccess,
    /// The token lacks a scope.
    ScopeRequired,
    /// The workspace's plan does not include webhooks.
    PlanRequired {
        plan: String,
        /// The plans that do.
        entitled: Vec<String>,
    },

    // Load
    TimedOut,
    /// The time was over before all waiting events were searched.
    SearchUnfinished {
        searched: u64,
        total: u64,
    },
    TooManyRequests,
    TooManySignIns,
    StoreUnavailable,
    /// The request failed after it may have changed something.
    ChangeUnconfirmed,
    BrokerUnavailable,
    /// The egress proxy or the name servers are down.
    EgressUnavailable,

    // Pages and forms
    PageNotFound,
    /// The page's address only accepts forms.
    FormsOnly,
    /// The address has a cursor or parameters that the page does not accept.
    InvalidAddress,
    InvalidWorkspaceId,
    /// The form was opened in another session.
    FormOfOtherSession,
    /// The form was sent after its session had ended, and can be sent again.
    FormWithoutSession,
    /// The form was sent by a page of another site.
    FormOfOtherSite,
    FormTooLarge {
        bytes_max: usize,
    },
    /// The form has already created an endpoint.
    FormAlreadyUsed,

    // Endpoints
    EndpointNotFound,
    /// The URL of the endpoint has to be verified first.
    EndpointUnverified,
    /// Someone else changed the endpoint in the meantime.
    EndpointChanged,
    EndpointLimit {
        limit: u32,
    },
    /// Events still wait in the lanes of too many earlier settings.
    LaneChangeLimit {
        limit: usize,
    },
    SecretLimit {
        limit: usize,
    },
    /// The workspace enables and disables endpoints too often.
    SwitchLimit,

    // Events
    EventNotFound,
    /// The same, with the time for which the log keeps events.
    EventNotInLog {
        kept_for: String,
    },
    /// The event is waiting for an attempt, so it cannot be resent.
    EventWaiting,
    /// The platform has withdrawn the event.
    EventRecalled,
    /// The endpoint's backlog continues in the archive, so no single event can be resent.
    ResendMustWait,
    /// A stricter retention would delete events that wait in the archive.
    RetentionLosesBacklog,
    /// The event does not wait for a retry, so it can be neither tried now nor skipped.
    EventNotRetrying,
    /// The same, because its endpoint is disabled.
    EventWaitsForEnabling,
    /// The same, because it waits until this event is delivered or dropped.
    EventWaitsForAnother {
        event: String,
    },
    EventBodyExpired,
    NoSampleEvent {
        event_type: String,
    },
    TooManyTestEvents,
    RejectedEventNotFound,
    /// The receiver of the demo does not exist, or does not support the behaviour.
    ReceiverNotFound,

    // Addresses for notices
    InvalidMailAddress,
    AddressLimit {
        limit: usize,
    },
    /// Too many links were sent for the workspace or to the address.
    TooManyLinks {
        wait_hours: u64,
    },
    NoMailServer,
    /// The installation lacks the public URL or the storage format that addresses need.
    AddressesUnavailable,
    /// The workspace has neither settings nor endpoints.
    WorkspaceNotSetUp,
    AddressNotFound,
    /// A channel for notices has no URL.
    NoticeUrlNotFound,

    // Fields
    ControlCharacters,
    TooLong {
        chars: usize,
        chars_max: usize,
    },
    InvalidUrl(UrlProblem),
    /// The receiver did not return the challenge.
    UnverifiedUrl {
        /// Why the request failed. `None` if the receiver accepted it.
        cause: Option<FailureCause>,
        /// The time limit of an attempt.
        timeout: Duration,
    },
    NoEventTypes,
    TooManyEventTypes {
        limit: usize,
    },
    UnknownEventType {
        event_type: String,
    },
    /// The workspace's plan does not include the event type.
    EventTypeNotInPlan {
        event_type: String,
        /// The plans that do, separated by commas.
        plans: String,
    },
    /// A number is not between 1 and the limit.
    InvalidNumber {
        limit: u32,
    },
    InvalidHeader(HeaderProblem),
    /// A condition is not a valid pattern.
    InvalidCondition(PatternError),
    /// The pattern in a form stops being JSON at this place.
    ConditionNotJson {
        line: usize,
        column: usize,
    },
    /// A field of the form and its pattern are about the same value.
    ConditionTwice,
    /// The pattern in a form has a number that would be rounded if the other fields were added to it.
    ConditionWithLongNumber,
    /// The conditions of an endpoint are too large together.
    ConditionsTooLarge {
        bytes: usize,
    },
    WorkspaceConditionsTooLarge {
        bytes_max: usize,
    },
    /// A line is not a name, a colon and a value.
    InvalidHeaderLine,
    /// A text does not say which statuses count as delivered.
    InvalidStatuses,
    ChatWithBatches,
    /// The URL of a flow does not show which format it wants.
    FormatNotChosen,
    /// A form has a condition for an event type that is not selected.
    ConditionWithoutEvent,
    DuplicateHeader,
    /// A user name for basic authentication is empty or has a colon.
    InvalidUsername,
    /// The id of an OAuth client is empty.
    MissingClientId,
    /// The further fields of a token request are invalid.
    InvalidTokenParameters {
        /// The maximum number of fields.
        limit: usize,
    },
    /// The current client secret is for another token URL.
    ClientSecretNeeded,
    /// A new URL has another origin, and would get credentials that the request does not name.
    CredentialsWouldMove,
    /// Only those who may read payloads can choose a URL.
    UrlNeedsPayloads,
    /// A URL was copied from where it is masked.
    MaskedUrl,
    InvalidCertificate(CertificateProblem),
    InvalidTime,
}
