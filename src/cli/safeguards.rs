//! What keeps data safe. `serve` refuses to start without it, unless the operator has waived it, and `doctor` says the same.
//!
//! Only what an operator configures counts, and not whether it works at this moment. An archive or a replica that is down
//! must not keep a process from starting.

use std::fmt;

use recadero_core::observe::finding::{Finding, Severity};
use recadero_redis::MissingSettings;

use crate::config::{Safeguard, Settings};

/// Everything that is missing. Each text has the risk, the steps that mend it while the installation runs, and the waiver.
#[derive(Debug)]
pub struct MissingSafeguards(pub Vec<Finding>);

impl fmt::Display for MissingSafeguards {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot start without what keeps data safe. Nothing was changed.")?;
        for Finding { text, .. } in &self.0 {
            write!(f, "\n\n- {text}")?;
        }
        Ok(())
    }
}

impl std::error::Error for MissingSafeguards {}

/// What the options lack.
pub fn in_options(settings: &Settings) -> Vec<Finding> {
    let mut missing = Vec::new();
    if settings.archive.is_none() {
        missing.push(Safeguard::Archive);
    }
    if !settings.store.encryption.is_on() {
        missing.push(Safeguard::Encryption);
    }
    if settings.roles.notifier && settings.mail.is_none() {
        missing.push(Safeguard::Mail);
    }
    missing.into_iter().filter_map(|safeguard| unless_waived(safeguard, "configuration", settings)).collect()
}

/// What Redis lacks.
pub fn in_redis(missing: MissingSettings, settings: &Settings) -> Vec<Finding> {
    let mut findings = Vec::new();
    if missing.lacks_memory_limit {
        findings.extend(unless_waived(Safeguard::MemoryLimit, "redis", settings));
    }
    findings.extend(missing.durability.map(|text| Finding::new(Severity::Problem, "redis", text)));
    findings
}

fn unless_waived(safeguard: Safeguard, subject: &'static str, settings: &Settings) -> Option<Finding> {
    if settings.run_without.contains(&safeguard) {
        return None;
    }
    let text = format!("{} To accept the risk, add {} to RECADERO_RUN_WITHOUT.", advice(safeguard), safeguard.as_str());
    Some(Finding::new(Severity::Problem, subject, text))
}

fn advice(safeguard: Safeguard) -> &'static str {
    match safeguard {
        Safeguard::Archive => {
            "There is no archive, so an event that Redis has dropped or evicted cannot be sent again. Set \
             RECADERO_ARCHIVE_URL for all processes: a bucket, such as s3://bucket/prefix, or on one machine a folder, such as \
             file:///var/lib/recadero/archive."
        }
        Safeguard::Encryption => {
            "There is no encryption key, so anyone with a dump of Redis can read your customers' secrets. Create one with \
             `echo \"key-1:$(openssl rand -base64 32)\"`, keep a copy, and set RECADERO_ENCRYPTION_KEYS. If processes are \
             running, add the key in a rollout of its own, and change no endpoints until all have it: a process without the \
             key cannot read them. Then run `recadero keys rotate`."
        }
        Safeguard::Mail => {
            "There is no mail server, so customers get no e-mail when their endpoint is disabled or loses events. Set \
             RECADERO_SMTP_URL and RECADERO_MAIL_FROM."
        }
        Safeguard::MemoryLimit => {
            "Redis shows no memory limit, so backlogs lose events while memory is free, and nothing warns before it runs out. \
             Run `CONFIG SET maxmemory SIZE` with two thirds of its machine's memory, and more than it uses. Put the same into \
             redis.conf. If your provider hides the limit, state it in RECADERO_REDIS_MAX_MEMORY."
        }
    }
}
