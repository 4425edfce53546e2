//! Commands and settings on the machines that people have: without CA certificates, with sloppy variables, in pipelines, on
//! networks that forget connections, and with other servers.

mod amqp_1_0;
mod buckets;
mod commands;
mod forwarding;
mod proxies;
mod silent_mistakes;
mod variables;

/// With these variables, a process finds no CA certificates.
const NO_ROOTS: [(&str, &str); 2] = [("SSL_CERT_FILE", "/dev/null"), ("SSL_CERT_DIR", "/nonexistent")];

const PRESET: [&str; 2] = ["--preset", "general"];

fn borrowed(variables: &[(impl AsRef<str>, String)]) -> Vec<(&str, &str)> {
    variables.iter().map(|(name, value)| (name.as_ref(), value.as_str())).collect()
}
