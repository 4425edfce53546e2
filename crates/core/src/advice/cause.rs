//! Why an attempt ended as it did.

use super::known_answers;
use crate::attempts::attempt::{FailureReason, Outcome, SuccessRule};
use crate::attempts::remark::{CertificateFault, Remark};
use crate::settings::body_format::BodyFormat;

/// An attempt's request and its answer, as far as the log has them.
#[derive(Clone, Copy, Debug)]
pub struct Exchange<'a> {
    /// Empty if it is not known.
    pub url: &'a str,
    pub format: BodyFormat,
    pub sent: Sent,
    /// Whether several secrets have signed the request.
    pub is_rotating: bool,
    pub outcome: Outcome,
    pub status: Option<u16>,
    /// One header per line, with its name in lower case.
    pub headers: &'a str,
    /// The beginning of the response's body.
    pub body: &'a str,
    /// Why there was no response.
    pub remark: Option<&'a Remark>,
}

/// What a request contained.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sent {
    /// One event, or a message about it.
    Event,
    /// A batch.
    Batch,
    /// A batch that failed, and was replaced by a smaller one.
    SplitBatch,
}

/// The likely cause of an attempt's outcome.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Cause {
    // The receiver works.
    /// The event was delivered.
    Delivered,
    /// It was delivered, but a web page answered. That can be a site's home page, or a script that works.
    WebPage,
    /// Its status counts as delivered now, but did not at the time.
    AcceptedSince,

    // The receiver probably has the event, but its status does not count as delivered.
    /// 202.
    Queued,
    /// 204.
    NoContent,
    /// Another status from 200 to 299.
    OtherSuccess,
    /// A Google script has run, and redirects to its output.
    ScriptOutput,

    // Something in front of the receiver has answered.
    /// A challenge for browsers, such as a captcha.
    BotFilter,
    /// A Google script asks for a sign-in.
    PrivateScript,
    /// Any other redirect.
    Redirect,
    /// The same with a status that counts as delivered.
    AcceptedRedirect,
    /// A proxy or a tunnel cannot reach the application.
    Gateway,

    // Automation tools.
    /// The URL is for a single trial.
    TrialUrl,
    /// The workflow is not published.
    WorkflowInactive,
    /// The workflow listens for another method.
    WorkflowMethod,
    /// A flow was turned off.
    FlowOff,
    /// Its service has suspended a flow.
    FlowSuspended,
    /// A flow was deleted.
    FlowDeleted,
    /// Only people of its organisation may trigger a flow.
    FlowPrivate,
    /// A scenario does not process what it has queued.
    ScenarioQueueFull,

    // Chat services.
    /// The URL belongs to a chat service that expects another format.
    OtherFormat,
    /// The URL belongs to a chat service for which there is no format.
    UnsupportedChat,
    /// The channel's URL was revoked.
    ChannelRevoked,
    /// The channel or its URL was deleted.
    ChannelGone,
    /// The URL may not post to the channel.
    ChannelDenied,
    /// The channel is a forum, and the URL names no thread.
    ChannelIsForum,
    /// The service asks for a pause.
    ChannelBusy,
    /// It has refused the message for another reason.
    ChannelRefused,
    /// It has a fault of its own.
    ChannelDown,

    // Batches.
    /// The receiver fails on a batch, or on an event in it.
    BatchContent,
    /// A batch got 403, and was split.
    BatchForbidden,
    /// A batch got 413, and was split.
    BatchTooLarge,
    /// A batch timed out, and was split.
    BatchTimeout,

    /// The request was refused while the previous secret made `X-Webhook-Signature`.
    PreviousSecret,

    // Only the status is known.
    /// 400, 415 or 422.
    BadRequest,
    /// 401.
    Unauthorized,
    /// 403.
    Forbidden,
    /// 404.
    NotFound,
    /// 405.
    Method,
    /// 410.
    Gone,
    /// 413.
    TooLarge,
    /// 429.
    TooMany,
    /// The application's own 5xx.
    ServerError,
    /// Any other status.
    OtherStatus,

    // There was no response.
    /// The time limit has passed.
    Timeout,
    /// The host name has no public address.
    Dns,
    /// The operator's proxy does not allow the destination.
    DeniedByProxy,
    /// No connection could be opened.
    Connect,
    /// The server's certificate has expired.
    CertificateExpired,
    /// It is for another host name.
    CertificateName,
    /// Its issuer is not trusted.
    CertificateIssuer,
    /// TLS has failed for another reason.
    Tls,
    /// The answer was not HTTP.
    Protocol,
    /// The URL is not allowed.
    Blocked,
    /// The token server has issued no token.
    AccessToken,
}

impl Exchange<'_> {
    /// An exchange of which only the outcome and the status are known.
    pub fn new(outcome: Outcome, status: Option<u16>) -> Self {
        let format = BodyFormat::Json;
        Self {
            url: "",
            format,
            sent: Sent::Event,
            is_rotating: false,
            outcome,
            status,
            headers: "",
            body: "",
            remark: None,
        }
    }
}

impl Cause {
    /// `success` is the rule that applies now. Returns `None` for a skipped event, which had no attempt.
    pub fn of(exchange: &Exchange<'_>, success: SuccessRule) -> Option<Self> {
        let reason = match exchange.outcome {
            Outcome::Skipped(_) => return None,
            Outcome::Delivered => return Some(Self::of_delivery(exchange)),
            Outcome::Failed(reason) => reason,
        };
        Some(match reason {
            FailureReason::Status => Self::of_refused_status(exchange, success),
            FailureReason::Timeout if exchange.sent == Sent::SplitBatch => Self::BatchTimeout,
            FailureReason::Timeout => Self::Timeout,
            FailureReason::Dns => Self::Dns,
            FailureReason::Connect => match exchange.remark {
                Some(Remark::TunnelRefused { status: 403 | 407 }) => Self::DeniedByProxy,
                _ => Self::Connect,
            },
            FailureReason::Tls => match exchange.remark {
                Some(Remark::Certificate(CertificateFault::Expired, _)) => Self::CertificateExpired,
                Some(Remark::Certificate(CertificateFault::Name, _)) => Self::CertificateName,
                Some(Remark::Certificate(CertificateFault::Signature, _) | Remark::UnknownIssuer) => {
                    Self::CertificateIssuer
                }
                _ => Self::Tls,
            },
            FailureReason::Protocol => Self::Protocol,
            FailureReason::Blocked => Self::Blocked,
            FailureReason::Auth => Self::AccessToken,
        })
    }

    /// Whether the receiver needs a repair. A pause and a split batch need none: the event is sent again without a penalty.
    pub fn needs_repair(self) -> bool {
        let works = matches!(self, Self::Delivered | Self::WebPage | Self::AcceptedSince);
        let passes =
            matches!(self, Self::ChannelBusy | Self::BatchForbidden | Self::BatchTooLarge | Self::BatchTimeout);
        !works && !passes
    }

    /// Whether the receiver probably has the event, so that its status can count as delivered.
    pub fn is_likely_success(self) -> bool {
        matches!(self, Self::Queued | Self::NoContent | Self::OtherSuccess | Self::ScriptOutput)
    }

    /// Whether it can help to let the platform's addresses through.
    pub fn is_filter(self) -> bool {
        matches!(self, Self::BotFilter | Self::Forbidden | Self::BatchForbidden)
    }

    /// Whether a chat service says that this URL takes no messages until a person acts.
    pub fn closes_channel(self) -> bool {
        matches!(self, Self::FlowOff | Self::FlowSuspended | Self::FlowDeleted | Self::ChannelRevoked)
    }

    /// A status that counts as delivered can still come from something that swallows events.
    pub(crate) fn of_delivery(exchange: &Exchange<'_>) -> Self {
        match known_answers::look_up(exchange) {
            cause @ (Self::BotFilter | Self::TrialUrl | Self::UnsupportedChat) => cause,
            // Without its target, a redirect may be that of a script that works.
            Self::Redirect if known_answers::location(exchange.headers).is_some() => Self::AcceptedRedirect,
            _ if known_answers::is_successful_page(exchange) => Self::WebPage,
            _ => Self::Delivered,
        }
    }

    fn of_refused_status(exchange: &Exchange<'_>, success: SuccessRule) -> Self {
        let cause = known_answers::look_up(exchange);
        let is_accepted = exchange.status.is_some_and(|status| success.accepts(status));
        match cause {
            _ if !is_accepted => cause,
            // Accepting the status of these only hides that the events are lost.
            Self::BotFilter | Self::PrivateScript | Self::OtherFormat => cause,
            Self::Redirect if known_answers::location(exchange.headers).is_some() => Self::AcceptedRedirect,
            _ => Self::AcceptedSince,
        }
    }
}

#[cfg(test)]
mod tests;
