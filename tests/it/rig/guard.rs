//! A child process that cannot outlive its test.
//!
//! `Drop` covers a test that returns or panics, but not one that is killed. Therefore a small shell script (`guard.sh`)
//! runs the process. It has its own process group, and waits on a pipe that the kernel closes when the test process
//! ends for any reason.
//!
//! Rejected: `PR_SET_PDEATHSIG`. It needs `unsafe` code between fork and exec, and fires when a *thread* ends.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::thread;
use std::time::Duration;

use super::wait::until;

/// The number of log lines that a failing test prints.
const TAIL_LINES: usize = 60;

/// A guarded process. Dropping it kills the process and deletes its directory. If the test is panicking, the end of the
/// log is printed.
pub struct Guarded {
    name: String,
    shell: Child,
    pipe: Option<ChildStdin>,
    pid: u32,
    log: PathBuf,
    log_start: usize,
    status: Option<i32>,
}

/// Panics in a plain `cargo test` and among the quick tests, which must pass without servers, Python and Node.
pub fn require_servers() {
    if !cfg!(feature = "testing") {
        panic!("this test needs servers: pass `--features testing`, and mark it as CONTRIBUTING.md says");
    }
    let is_quick = std::env::var_os("RECADERO_TEST_QUICK").is_some();
    assert!(!is_quick, "this test needs servers: make it `slow` in tests/tiers.txt");
}

/// Creates a command that runs `program` under a guard. Add arguments and variables, and pass it to [`Guarded::start`].
pub fn command(directory: &Path, program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("sh");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/rig/guard.sh"));
    command.arg(directory).arg(program).current_dir(directory);
    command
}

impl Guarded {
    /// Starts a command that [`command`] created. Its output is appended to the file `log`. `name` appears in messages.
    pub fn start(name: &str, mut command: Command, log: &Path) -> Self {
        let file = File::options().create(true).append(true).open(log).unwrap();
        let log_start = usize::try_from(file.metadata().unwrap().len()).unwrap();
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(file).process_group(0);
        let mut shell = command.spawn().unwrap();
        let pipe = shell.stdin.take();
        let mut line = String::new();
        BufReader::new(shell.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let pid = line.trim().parse().unwrap();
        Self { name: name.into(), shell, pipe, pid, log: log.into(), log_start, status: None }
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// The output of the process since this start.
    pub fn log(&self) -> String {
        let bytes = fs::read(&self.log).unwrap_or_default();
        String::from_utf8_lossy(bytes.get(self.log_start..).unwrap_or_default()).into_owned()
    }

    /// The exit status, or `None` if the process is still running. If a signal ended it, the status is 128 plus the
    /// signal, as in a shell.
    pub fn exit_status(&mut self) -> Option<i32> {
        if self.status.is_none() {
            self.status = self.shell.try_wait().unwrap().map(|status| status.code().unwrap_or(-1));
        }
        self.status
    }

    /// Waits until the process exits and returns its exit status. Panics after `limit`.
    pub async fn wait(&mut self, limit: Duration) -> i32 {
        let what = format!("{} exits", self.name);
        until(&what, limit, async || self.exit_status().is_some()).await;
        self.status.unwrap()
    }

    /// Sends a signal, such as `KILL`, `TERM`, `STOP` or `CONT`. Panics if the process has exited.
    pub fn signal(&mut self, signal: &str) {
        assert_eq!(self.exit_status(), None, "{} exited before SIG{signal}:\n{}", self.name, self.tail());
        // The shell's builtin: minimal systems have no program `kill`.
        let kill = format!("kill -{signal} {}", self.pid);
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success(), "{kill}");
    }

    /// Kills the process with SIGKILL and waits until it has exited. Its files remain.
    pub fn kill(&mut self) {
        self.signal("KILL");
        while self.exit_status().is_none() {
            thread::sleep(Duration::from_millis(1));
        }
    }

    /// Waits until `ready` returns true for the log. Panics if the process exits first, or after `limit`.
    pub async fn ready(&mut self, limit: Duration, mut ready: impl AsyncFnMut(&str) -> bool) {
        let what = format!("{} is ready", self.name);
        until(&what, limit, async || {
            let status = self.exit_status();
            assert_eq!(status, None, "{} exited before it was ready:\n{}", self.name, self.tail());
            ready(&self.log()).await
        })
        .await;
    }

    /// The last lines of the log.
    pub fn tail(&self) -> String {
        let log = fs::read(&self.log).unwrap_or_default();
        let log = String::from_utf8_lossy(&log);
        let lines: Vec<_> = log.lines().collect();
        lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
    }
}

impl Drop for Guarded {
    fn drop(&mut self) {
        if thread::panicking() {
            eprintln!("--- end of the log of {} (process {}):\n{}\n---", self.name, self.pid, self.tail());
        }
        drop(self.pipe.take());
        if self.status.is_none() {
            // The guard sends SIGKILL, so this returns at once.
            let _ = self.shell.wait();
        }
    }
}
