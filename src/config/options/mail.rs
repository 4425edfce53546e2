//! The options for e-mail.

use clap::Args;
use recadero_notify::smtp::{Sender, SmtpRelay};

use crate::config::check;

/// E-mail notices.
#[derive(Args, Clone)]
#[command(next_help_heading = "E-mail")]
pub struct Mail {
    /// SMTP server, smtp://user:password@host:587?tls=required (STARTTLS; also tls=opportunistic) or smtps://host.
    /// Without it, notices only go to the log, the console and AMQP
    #[arg(long, env = "RECADERO_SMTP_URL", hide_env_values = true, value_name = "URL", value_parser = SmtpRelay::parse)]
    pub smtp_url: Option<SmtpRelay>,
    /// User for the SMTP server, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_SMTP_USERNAME", hide_env_values = true, value_name = "TEXT")]
    pub smtp_username: Option<String>,
    /// Password for the SMTP server, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_SMTP_PASSWORD", hide_env_values = true, value_name = "TEXT")]
    pub smtp_password: Option<String>,
    /// Sender of e-mails, such as Webhooks <webhooks@example.com>
    #[arg(long, env = "RECADERO_MAIL_FROM", value_name = "ADDRESS", value_parser = check::sender)]
    pub mail_from: Option<Sender>,
}
