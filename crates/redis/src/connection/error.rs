//! Turns errors of the server and the client library into a [`StoreError`].
//!
//! `Refused` is permanent: an event that the store refuses is rejected. An error is therefore `Refused` only if it is
//! certainly about the operation: a script failed on its input, a key has the wrong type, or the keys are in several
//! slots. The code `ERR` alone is not enough, because `ERR max number of clients reached` has it too. It only counts if
//! a script raised the error. All other errors, including unknown codes of future servers, are temporary: they affect
//! every operation until the problem is solved.

use recadero_core::security::tls;
use recadero_core::store::StoreError;
use redis::{ErrorKind, RedisError, ServerErrorKind};

/// Part of every error that a script raised: `… on @user_script:<line>.` What stands before it depends on the server.
const RAISED_BY_SCRIPT: &str = "on @user_script:";
/// Part of the error when an operator ended the script with `SCRIPT KILL`, which is not the fault of its input.
const SCRIPT_KILLED: &str = "Script killed by user";

/// Replaces the client library's error for a URL with `#insecure`, which names a feature of Cargo.
const ALWAYS_VERIFIED: &str = "Recadero always verifies the certificate; remove #insecure from RECADERO_REDIS_URL, and add \
    the server's CA, or its self-signed certificate, to RECADERO_REDIS_CA_FILE";

/// Classifies the error of a command.
pub fn store_error(error: RedisError) -> StoreError {
    let text = error.to_string();
    let is_script_failure = text.contains(RAISED_BY_SCRIPT) && !text.contains(SCRIPT_KILLED);
    match error.code() {
        Some("OOM") => StoreError::Full(text),
        Some("NOREPLICAS") => StoreError::NotDurable(text),
        Some("WRONGTYPE" | "CROSSSLOT") => StoreError::Refused(text),
        Some("ERR") if is_script_failure => StoreError::Refused(text),
        _ => StoreError::Unavailable(text),
    }
}

/// The error of a connection that cannot be opened or used, with the server's address and, for known causes, advice.
pub fn connection_error(address: &str, error: &RedisError) -> StoreError {
    let error = error.to_string();
    let cause = if error.contains("Cannot create insecure client") {
        ALWAYS_VERIFIED.to_owned()
    } else if let Some(advice) = tls::advice(&error, "RECADERO_REDIS_CA_FILE") {
        format!("{error} ({advice})")
    } else {
        error
    };
    StoreError::Unavailable(format!("{address}: {cause}"))
}

/// Whether the server works but does not execute this command: the user lacks the permission, or the server does not
/// have the command. Managed servers often disable some.
pub fn is_command_unavailable(error: &RedisError) -> bool {
    matches!(error.kind(), ErrorKind::Server(ServerErrorKind::NoPerm))
        || error.code() == Some("ERR") && error.to_string().to_lowercase().contains("unknown ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The error for a line that the server sends.
    fn error(line: &str) -> RedisError {
        let value = redis::parse_redis_value(format!("-{line}\r\n").as_bytes()).expect("the line is valid RESP");
        value.extract_error().expect_err("the line is an error")
    }

    #[test]
    fn only_errors_about_the_operation_are_refused() {
        const BY_SCRIPT: &str = "script: 3b9f2c, on @user_script:12.";
        let refused = [
            &format!("ERR user_script:12: attempt to index a nil value {BY_SCRIPT}"),
            &format!("WRONGTYPE Operation against a key holding the wrong kind of value {BY_SCRIPT}"),
            "WRONGTYPE Operation against a key holding the wrong kind of value",
            "ERR user_script:12: attempt to index a nil value script: on @user_script:12.",
            "CROSSSLOT Keys in request don't hash to the same slot",
        ];
        let full = [
            "OOM command not allowed when used memory > 'maxmemory'.",
            &format!("OOM command not allowed when used memory > 'maxmemory'. {BY_SCRIPT}"),
        ];
        let unavailable = [
            "ERR max number of clients reached",
            "ERR unknown command 'EVALSHA', with args beginning with: ",
            "ERR Error compiling script (new function): user_script:3: '=' expected near 'x'",
            "ERR Protocol error: invalid multibulk length",
            "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
            &format!("ERR Error running script: Script killed by user with SCRIPT KILL. {BY_SCRIPT}"),
            "LOADING Redis is loading the dataset in memory",
            "READONLY You can't write against a read only replica.",
            &format!("READONLY You can't write against a read only replica. {BY_SCRIPT}"),
            "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
            "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.",
            "CLUSTERDOWN The cluster is down",
            "TRYAGAIN Multiple keys request during rehashing of slot",
            "MOVED 3999 127.0.0.1:6381",
            "ASK 3999 127.0.0.1:6381",
            "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk.",
            "UNBLOCKED force unblock from blocking operation",
            "NOAUTH Authentication required.",
            "NOPERM User default has no permissions to run the 'evalsha' command",
            "NEWCODE of a future release",
        ];
        for line in refused {
            assert!(matches!(store_error(error(line)), StoreError::Refused(_)), "{line}");
        }
        for line in full {
            assert!(matches!(store_error(error(line)), StoreError::Full(_)), "{line}");
        }
        let not_durable = error("NOREPLICAS Not enough good replicas to write.");
        assert!(matches!(store_error(not_durable), StoreError::NotDurable(_)));
        for line in unavailable {
            assert!(matches!(store_error(error(line)), StoreError::Unavailable(_)), "{line}");
        }
    }

    #[test]
    fn a_lost_connection_means_that_the_store_is_unavailable() {
        let lost = RedisError::from(std::io::Error::from(std::io::ErrorKind::BrokenPipe));
        assert!(matches!(store_error(lost), StoreError::Unavailable(_)));
    }

    #[test]
    fn an_unavailable_command_is_distinguished_from_an_unavailable_server() {
        for line in ["ERR unknown command 'CONFIG'", "ERR Unknown subcommand or wrong number", "NOPERM no permissions"]
        {
            assert!(is_command_unavailable(&error(line)), "{line}");
        }
        for line in ["ERR max number of clients reached", "LOADING Redis is loading"] {
            assert!(!is_command_unavailable(&error(line)), "{line}");
        }
    }
}
