//! Runs the `recadero` binary.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::time::Duration;

use serde_json::Value;
use tempfile::TempDir;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;

/// The admin token of every process.
pub const ADMIN_TOKEN: &str = "an-admin-token-for-tests-0123456789";

/// The binary under test: the one of this build, or the one that `RECADERO_TEST_PROGRAM` names, such as an optimised
/// one.
pub static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| {
    std::env::var_os("RECADERO_TEST_PROGRAM").unwrap_or_else(|| env!("CARGO_BIN_EXE_recadero").into()).into()
});

/// The number of partitions in a test that sets none. An idle process polls each of them, so this is less than the default.
/// The tests of the ten rules and the long tier set `RECADERO_TEST_PARTITIONS` to the default.
pub static PARTITIONS: LazyLock<String> =
    LazyLock::new(|| std::env::var("RECADERO_TEST_PARTITIONS").unwrap_or_else(|_| "8".to_owned()));

/// Variables of every process. They allow receivers on 127.0.0.1 that use plain HTTP. A test can override them.
const DEFAULTS: [(&str, &str); 4] = [
    ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
    ("RECADERO_ALLOW_HTTP", "true"),
    ("RECADERO_ALLOW_NETS", "127.0.0.0/8"),
    ("RECADERO_LOG_FORMAT", "text"),
];

/// What `serve` and `doctor` do without, unless a test sets these variables. Most tests have a Redis that keeps nothing.
const WAIVERS: [(&str, &str); 2] =
    [("RECADERO_RUN_WITHOUT", "archive,encryption,mail,memory-limit"), ("RECADERO_DURABILITY", "memory")];

pub static HTTP: LazyLock<reqwest::Client> = LazyLock::new(|| {
    let _ = recadero_core::security::tls::provider().install_default();
    // Connections are not reused: each test has its own runtime, and a connection ends with the runtime that opened it.
    reqwest::Client::builder().pool_max_idle_per_host(0).timeout(super::TIMEOUT).build().unwrap()
});

/// A running `recadero` with its own ports and directory. It stops when this is dropped, or when the test process ends.
pub struct Process {
    process: Guarded,
    program: PathBuf,
    arguments: Vec<String>,
    variables: Vec<(String, String)>,
    http: Port,
    ops: Port,
    directory: TempDir,
}

impl Process {
    /// Starts `recadero serve` with additional variables, and waits until it is ready.
    pub async fn serve(variables: &[(&str, &str)]) -> Self {
        let mut process = Self::start(&["serve"], variables);
        process.ready().await;
        process
    }

    /// Starts `recadero serve` of another build, and waits until it is ready.
    pub async fn serve_with_program(program: &Path, variables: &[(&str, &str)]) -> Self {
        let mut process = Self::start_program(program, &["serve"], variables);
        process.ready().await;
        process
    }

    /// Starts `recadero` with these arguments. Does not wait until it is ready.
    pub fn start(arguments: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::start_program(&PROGRAM, arguments, variables)
    }

    fn start_program(program: &Path, arguments: &[&str], variables: &[(&str, &str)]) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-process-").tempdir().unwrap();
        let (http, ops) = (Port::take(), Port::take());
        let addresses = [
            ("RECADERO_HTTP_ADDR".to_string(), format!("127.0.0.1:{}", http.number())),
            ("RECADERO_OPS_ADDR".to_string(), format!("127.0.0.1:{}", ops.number())),
        ];
        let others = DEFAULTS.iter().chain(variables).map(|(name, value)| (name.to_string(), value.to_string()));
        let variables: Vec<_> = addresses.into_iter().chain(others).collect();
        let arguments: Vec<_> = arguments.iter().map(ToString::to_string).collect();
        let process = launch(program, &directory, &arguments, &variables);
        Self { process, program: program.to_owned(), arguments, variables, http, ops, directory }
    }

    /// Waits until `/readyz` returns 200. Panics with the log if the process exits first.
    pub async fn ready(&mut self) {
        let url = format!("{}/readyz", self.ops());
        self.process
            .ready(STARTUP_TIMEOUT, async |_| {
                HTTP.get(&url).send().await.is_ok_and(|response| response.status() == 200)
            })
            .await;
    }

    /// The URL of the API: `http://127.0.0.1:PORT`.
    pub fn http(&self) -> String {
        format!("http://127.0.0.1:{}", self.http.number())
    }

    /// The URL of `/metrics`, `/healthz` and `/readyz`: `http://127.0.0.1:PORT`.
    pub fn ops(&self) -> String {
        format!("http://127.0.0.1:{}", self.ops.number())
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.process.pid()
    }

    /// Calls the API with the admin token. Returns the status and the body, which is `null` if it is empty.
    pub async fn api(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        self.try_api(method, path, body).await.unwrap_or_else(|e| panic!("{path}: {e:?}"))
    }

    /// Calls the API like [`Process::api`]. Returns an error if the connection fails.
    pub async fn try_api(&self, method: &str, path: &str, body: Option<&Value>) -> reqwest::Result<(u16, Value)> {
        let method = reqwest::Method::from_bytes(method.as_bytes()).unwrap();
        let mut request = HTTP.request(method, format!("{}{path}", self.http())).bearer_auth(ADMIN_TOKEN);
        if let Some(body) = body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        let response = request.send().await?;
        let status = response.status().as_u16();
        let text = response.text().await?;
        let body = if text.is_empty() { Value::Null } else { serde_json::from_str(&text).expect(&text) };
        Ok((status, body))
    }

    /// The text of `/metrics`.
    pub async fn metrics(&self) -> String {
        self.probe("/metrics").await.expect("the process returns its metrics").1
    }

    /// Requests a path of the ops address. Returns the status and the text, or `None` if the connection fails.
    pub async fn probe(&self, path: &str) -> Option<(u16, String)> {
        let response = HTTP.get(format!("{}{path}", self.ops())).send().await.ok()?;
        Some((response.status().as_u16(), response.text().await.ok()?))
    }

    /// Kills the process with SIGKILL while a request to it is in progress. Call [`Process::restart`] afterwards.
    pub fn kill9_during_request(&self) {
        let kill = format!("kill -9 {}", self.pid());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success(), "{kill}");
    }

    /// Kills the process with SIGKILL.
    pub fn kill9(&mut self) {
        self.process.kill();
    }

    /// Sends SIGTERM, waits until the process exits, and returns its exit status. Panics after `limit`.
    pub async fn term(&mut self, limit: Duration) -> i32 {
        self.process.signal("TERM");
        self.wait(limit).await
    }

    /// Sends SIGINT, as Ctrl-C does, waits until the process exits, and returns its exit status. Panics after `limit`.
    pub async fn interrupt(&mut self, limit: Duration) -> i32 {
        self.process.signal("INT");
        self.wait(limit).await
    }

    /// Waits until the process exits, and returns its exit status. Panics after `limit`.
    pub async fn wait(&mut self, limit: Duration) -> i32 {
        self.process.wait(limit).await
    }

    /// Stops the process with SIGSTOP.
    pub fn pause(&mut self) {
        self.process.signal("STOP");
    }

    /// Continues the process with SIGCONT.
    pub fn resume(&mut self) {
        self.process.signal("CONT");
    }

    /// Starts the process again with the same arguments, variables and ports. If it is running, it is killed first.
    pub async fn restart(&mut self) {
        if self.process.exit_status().is_none() {
            self.kill9();
        }
        self.process = launch_again(self);
        self.ready().await;
    }

    /// The output since the last start, from standard output and standard error.
    pub fn log(&self) -> String {
        self.process.log()
    }
}

/// Runs `recadero` until it exits. Returns the exit status and the output, from standard output and standard error.
/// Only the given variables, the number of partitions and the [`WAIVERS`] are set.
pub async fn run(arguments: &[&str], variables: &[(&str, &str)]) -> (i32, String) {
    run_within(STARTUP_TIMEOUT, arguments, variables).await
}

/// Runs `recadero` like [`run`], with another time limit.
pub async fn run_within(limit: Duration, arguments: &[&str], variables: &[(&str, &str)]) -> (i32, String) {
    let directory = tempfile::Builder::new().prefix("recadero-run-").tempdir().unwrap();
    let mut process = launch(&PROGRAM, &directory, arguments, variables);
    let status = process.wait(limit).await;
    (status, process.log())
}

fn launch_again(process: &Process) -> Guarded {
    launch(&process.program, &process.directory, &process.arguments, &process.variables)
}

fn launch(
    program: &Path,
    directory: &TempDir,
    arguments: &[impl AsRef<OsStr>],
    variables: &[(impl AsRef<OsStr>, impl AsRef<OsStr>)],
) -> Guarded {
    let mut command = guard::command(directory.path(), program);
    remove_inherited_variables(&mut command);
    command.env("RECADERO_PARTITIONS", &*PARTITIONS);
    if arguments.first().is_some_and(|name| name.as_ref() == "serve" || name.as_ref() == "doctor") {
        command.envs(WAIVERS);
    }
    command.args(arguments).envs(variables.iter().map(|(name, value)| (name, value)));
    Guarded::start("recadero", command, &directory.path().join("log"))
}

/// Removes the variables that the developer has set for their own Recadero.
fn remove_inherited_variables(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        if let Some(name) =
            name.to_str().filter(|name| ["RECADERO_", "OTEL_", "AWS_"].iter().any(|it| name.starts_with(it)))
        {
            command.env_remove(name);
        }
    }
}
