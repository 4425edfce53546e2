//! Why an attempt ended as it did.

use super::known_answers;
use crate::attempts::attempt::{FailureReason, Outcome, SuccessRule};
use crate::attempts::remark::{CertificateFault, Remark};
use crate::names;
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

names! {
    /// The likely cause of an attempt's outcome, or of an endpoint's state. The API shows the names.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum Cause {
        // The receiver works.
        /// The event was delivered.
        Delivered = "delivered",
        /// It was delivered, but a web page answered. That can be a site's home page, or a script that works.
        WebPage = "web_page",
        /// Its status counts as delivered now, but did not at the time.
        AcceptedSince = "accepted_since",

        // The receiver probably has the event, but its status does not count as delivered.
        /// 202.
        Queued = "queued",
        /// 204.
        NoContent = "no_content",
        /// Another status from 200 to 299.
        OtherSuccess = "other_success",
        /// A Google script has run, and redirects to its output.
        ScriptOutput = "script_output",

        // Something in front of the receiver has answered.
        /// A challenge for browsers, such as a captcha.
        BotFilter = "bot_filter",
        /// A Google script asks for a sign-in.
        PrivateScript = "private_script",
        /// Any other redirect.
        Redirect = "redirect",
        /// The same with a status that counts as delivered.
        AcceptedRedirect = "accepted_redirect",
        /// A proxy or a tunnel cannot reach the application.
        Gateway = "gateway",

        // Automation tools.
        /// The URL is for a single trial.
        TrialUrl = "trial_url",
        /// The workflow is not published.
        WorkflowInactive = "workflow_inactive",
        /// The workflow listens for another method.
        WorkflowMethod = "workflow_method",
        /// A flow was turned off.
        FlowOff = "flow_off",
        /// Its service has suspended a flow.
        FlowSuspended = "flow_suspended",
        /// A flow was deleted.
        FlowDeleted = "flow_deleted",
        /// Only people of its organisation may trigger a flow.
        FlowPrivate = "flow_private",
        /// A scenario does not process what it has queued.
        ScenarioQueueFull = "scenario_queue_full",

        // Chat services.
        /// The URL belongs to a chat service that expects another format.
        OtherFormat = "other_format",
        /// The URL belongs to a chat service for which there is no format.
        UnsupportedChat = "unsupported_chat",
        /// The channel's URL was revoked.
        ChannelRevoked = "channel_revoked",
        /// The channel or its URL was deleted.
        ChannelGone = "channel_gone",
        /// The URL may not post to the channel.
        ChannelDenied = "channel_denied",
        /// The channel is a forum, and the URL names no thread.
        ChannelIsForum = "channel_is_forum",
        /// The service asks for a pause.
        ChannelBusy = "channel_busy",
        /// It has refused the message for another reason.
        ChannelRefused = "channel_refused",
        /// It has a fault of its own.
        ChannelDown = "channel_down",

        // Batches.
        /// The receiver fails on a batch, or on an event in it.
        BatchContent = "batch_content",
        /// A batch got 403, and was split.
        BatchForbidden = "batch_forbidden",
        /// A batch got 413, and was split.
        BatchTooLarge = "batch_too_large",
        /// A batch timed out, and was split.
        BatchTimeout = "batch_timeout",

        /// The request was refused while the previous secret made `X-Webhook-Signature`.
        PreviousSecret = "previous_secret",

        // Only the status is known.
        /// 400, 415 or 422.
        BadRequest = "bad_request",
        /// 401.
        Unauthorized = "unauthorized",
        /// 403.
        Forbidden = "forbidden",
        /// 404.
        NotFound = "not_found",
        /// 405.
        Method = "method",
        /// 410.
        Gone = "gone",
        /// 413.
        TooLarge = "too_large",
        /// 429.
        TooMany = "too_many",
        /// The application's own 5xx.
        ServerError = "server_error",
        /// Any other status.
        OtherStatus = "other_status",

        // There was no response.
        /// The time limit has passed.
        Timeout = "timeout",
        /// The host name has no public address.
        Dns = "dns",
        /// The operator's proxy does not allow the destination.
        DeniedByProxy = "denied_by_proxy",
        /// No connection could be opened.
        Connect = "connect",
        /// The server's certificate has expired.
        CertificateExpired = "certificate_expired",
        /// It is for another host name.
        CertificateName = "certificate_name",
        /// Its issuer is not trusted.
        CertificateIssuer = "certificate_issuer",
        /// TLS has failed for another reason.
        Tls = "tls",
        /// The answer was not HTTP.
        Protocol = "protocol",
        /// The URL is not allowed.
        Blocked = "blocked",
        /// The token server has issued no token.
        AccessToken = "access_token",

        // No single answer shows these. Only a report has them.
        /// The failures of another endpoint have used up the error quota.
        SharedQuota = "shared_quota",
        /// A channel gets more events than its chat service lets us post.
        ChatLimit = "chat_limit",
        /// Events wait for the rate of the endpoint or its workspace.
        OwnRate = "own_rate",
        /// Events wait because each request takes long.
        SlowReceiver = "slow_receiver",
    }
    with all;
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
            Self::BotFilter if known_answers::is_challenge(exchange) => Self::BotFilter,
            cause @ (Self::TrialUrl | Self::UnsupportedChat) => cause,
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
