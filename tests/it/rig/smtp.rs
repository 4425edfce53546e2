//! A private SMTP server (`smtp.py`, based on aiosmtpd). It stores the messages it accepts, and can be made to fail.

use std::fs;

use mail_parser::{Message, MessageParser};
use serde::Deserialize;
use tempfile::TempDir;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;
use super::python::python_with;

/// The settings of a server.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// TLS: `starttls`, which is then required, `offered`, or `wrapped`.
    pub tls: Option<&'static str>,
    /// The user and the password that clients must send.
    pub auth: Option<[&'static str; 2]>,
}

/// A private SMTP server on 127.0.0.1. It stops when this is dropped, or when the test process ends.
pub struct Smtp {
    server: Guarded,
    port: Port,
    directory: TempDir,
}

/// A message that the server accepted.
#[derive(Clone, Debug, Deserialize)]
pub struct Mail {
    /// The sender in the envelope.
    pub from: String,
    /// The recipients in the envelope.
    pub to: Vec<String>,
    /// The parameters of `MAIL FROM`.
    pub options: Vec<String>,
    /// Whether the connection used TLS.
    pub tls: bool,
    /// The authenticated user.
    pub user: Option<String>,
    /// The headers and the body.
    pub message: String,
}

impl Mail {
    /// Parses the message.
    pub fn parsed(&self) -> Message<'_> {
        MessageParser::default().parse(self.message.as_bytes()).expect("the message is valid")
    }
}

impl Smtp {
    /// Starts a server and waits until it listens.
    pub async fn start(options: Options) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-smtp-").tempdir().unwrap();
        let port = Port::take();
        let certified = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
        fs::write(directory.path().join("cert.pem"), certified.cert.pem()).unwrap();
        fs::write(directory.path().join("key.pem"), certified.signing_key.serialize_pem()).unwrap();
        let mut command = guard::command(directory.path(), python_with("tests/it/rig/smtp.txt", "smtp-python").await);
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/rig/smtp.py"));
        command.arg(directory.path()).arg(port.number().to_string());
        command.args(options.tls.iter().flat_map(|tls| ["--tls", tls]));
        command.args(options.auth.iter().flat_map(|[user, password]| ["--auth", user, password]));
        let mut server = Guarded::start("smtp.py", command, &directory.path().join("log"));
        server.ready(STARTUP_TIMEOUT, async |log| log.contains("ready")).await;
        Self { server, port, directory }
    }

    /// `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port.number())
    }

    /// `smtp://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("smtp://{}", self.address())
    }

    /// The file with its certificate, for `SSL_CERT_FILE`.
    pub fn certificate(&self) -> String {
        self.directory.path().join("cert.pem").to_str().unwrap().to_owned()
    }

    /// Sets the steps that fail from now on. `smtp.py` describes the format of a fault. An empty list removes all
    /// faults.
    pub fn set_faults(&self, faults: &[&str]) {
        let draft = self.directory.path().join("faults.draft");
        fs::write(&draft, faults.iter().map(|fault| format!("{fault}\n")).collect::<String>()).unwrap();
        fs::rename(draft, self.directory.path().join("faults")).unwrap();
    }

    /// The accepted messages, oldest first.
    pub fn mails(&self) -> Vec<Mail> {
        let names = fs::read_dir(self.directory.path()).unwrap().map(|entry| entry.unwrap().path());
        let mut names: Vec<_> =
            names.filter(|path| path.file_name().unwrap().to_str().unwrap().starts_with("mail-")).collect();
        names.sort();
        names.iter().map(|path| serde_json::from_slice(&fs::read(path).unwrap()).unwrap()).collect()
    }

    /// Stops the process with SIGSTOP. Clients can connect, but get no reply.
    pub fn pause(&mut self) {
        self.server.signal("STOP");
    }

    /// Continues the process with SIGCONT.
    pub fn resume(&mut self) {
        self.server.signal("CONT");
    }
}
