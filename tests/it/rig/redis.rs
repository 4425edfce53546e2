//! A private Redis server.

use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use redis::aio::MultiplexedConnection;
use tempfile::TempDir;

use super::guard::{self, Guarded};
use super::ports::Port;
use super::wait::STARTUP_TIMEOUT;

/// The server under test: `redis-server`, or the program that `RECADERO_TEST_REDIS_SERVER` names, such as a newer one.
pub fn program() -> String {
    guard::require_servers();
    std::env::var("RECADERO_TEST_REDIS_SERVER").unwrap_or_else(|_| "redis-server".to_owned())
}

/// The append-only file until it is rewritten, which happens after a restart and at 64 MB.
const AOF_FILE: &str = "appendonlydir/appendonly.aof.1.incr.aof";

/// Persistence: which writes are on disk when Redis replies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Aof {
    /// None. A restarted server is empty.
    #[default]
    None,
    /// Those older than a second. If only the process is killed, no write is lost.
    Everysec,
    /// All.
    Always,
}

/// The settings of a server. The eviction policy is `noeviction`, unless `extra` overrides it.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The persistence.
    pub aof: Aof,
    /// The memory limit in bytes.
    pub maxmemory: Option<u64>,
    /// The port of the primary, if the server is a replica.
    pub replica_of: Option<u16>,
    /// Additional arguments of `redis-server`, such as `--cluster-enabled`, `yes`.
    pub extra: Vec<String>,
    /// Whether tests can damage the append-only file with [`Redis::truncate_unsynced`] and
    /// [`Redis::kill_during_write`].
    pub faulty_disk: bool,
    /// Whether to start without repairing the append-only file first (see docs/operations/servers.md).
    pub skip_repair: bool,
    /// Allows [`Redis::shift_clock`].
    pub adjustable_clock: bool,
}

/// A private `redis-server` on 127.0.0.1 and a Unix socket. It stops when this is dropped, or when the test process
/// ends.
pub struct Redis {
    server: Option<Guarded>,
    options: Options,
    port: Port,
    directory: TempDir,
}

impl Redis {
    /// Starts a server and waits until it replies.
    pub async fn start(options: Options) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-redis-").tempdir().unwrap();
        let mut redis = Self { server: None, options, port: Port::take(), directory };
        redis.launch().await;
        redis
    }

    /// Starts a server with additional arguments of `redis-server`, and waits until it replies.
    pub async fn start_with(arguments: &[&str]) -> Self {
        Self::start(Options { extra: arguments.iter().map(ToString::to_string).collect(), ..Options::default() }).await
    }

    /// `redis://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port())
    }

    /// The URL of the Unix socket, which is faster than the port.
    pub fn socket_url(&self) -> String {
        format!("redis+unix://{}", self.directory.path().join("socket").display())
    }

    /// Whether it was started with an append-only file.
    pub fn has_aof(&self) -> bool {
        self.options.aof != Aof::None
    }

    /// The port, the same after a restart.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.server.as_ref().expect("Redis is running").pid()
    }

    /// Kills the server with SIGKILL. Its files remain.
    pub fn kill(&mut self) {
        self.running().kill();
        self.server = None;
    }

    /// Stops the server with SIGTERM and waits until it has exited. Its files remain.
    pub async fn stop(&mut self) {
        self.running().signal("TERM");
        self.running().wait(STARTUP_TIMEOUT).await;
        self.server = None;
    }

    /// Starts the server again with the same port and files, and waits until it replies. If it is running, it is killed
    /// first.
    pub async fn restart(&mut self) {
        if self.server.is_some() {
            self.kill();
        }
        self.launch().await;
    }

    /// A copy of the append-only file, like a snapshot of the disk.
    pub fn copy_disk(&self) -> TempDir {
        let copy = tempfile::Builder::new().prefix("recadero-disk-").tempdir().unwrap();
        copy_files(&self.directory.path().join("appendonlydir"), copy.path());
        copy
    }

    /// Kills the server if it is running, and starts it on another disk or an empty one. Returns the disk that it had.
    pub async fn swap_disk(&mut self, disk: Option<TempDir>) -> TempDir {
        if self.server.is_some() {
            self.kill();
        }
        let previous = self.copy_disk();
        let folder = self.directory.path().join("appendonlydir");
        std::fs::remove_dir_all(&folder).unwrap();
        if let Some(disk) = disk {
            std::fs::create_dir(&folder).unwrap();
            copy_files(disk.path(), &folder);
        }
        self.launch().await;
        previous
    }

    /// Waits until the server exits. Its files remain.
    pub async fn wait_for_exit(&mut self) {
        self.running().wait(STARTUP_TIMEOUT).await;
        self.server = None;
    }

    /// Limits the size of each file that the server writes, which simulates a full disk. `None` removes the limit.
    pub fn limit_file_size(&self, bytes: Option<u64>) {
        let limit = bytes.map_or("unlimited".to_owned(), |bytes| bytes.to_string());
        // Only the soft limit, because it can be raised again.
        let arguments = ["--pid".to_owned(), self.pid().to_string(), format!("--fsize={limit}:")];
        assert!(Command::new("prlimit").args(arguments).status().unwrap().success(), "prlimit failed");
    }

    /// The content of one file that the server has written.
    pub fn read_file(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.directory.path().join(name)).expect("the server has written it")
    }

    /// The content of all files that the server has written.
    pub fn files(&self) -> Vec<u8> {
        let folders = [self.directory.path().to_owned(), self.directory.path().join("appendonlydir")];
        let entries = folders.iter().filter_map(|folder| std::fs::read_dir(folder).ok()).flatten();
        let paths = entries.map(|entry| entry.unwrap().path()).filter(|path| path.is_file());
        paths.flat_map(|path| std::fs::read(path).unwrap()).collect()
    }

    /// The size of the append-only file, including data that the kernel has not written to disk.
    pub fn aof_bytes(&self) -> u64 {
        self.directory.path().join(AOF_FILE).metadata().unwrap().len()
    }

    /// The files of the append-only file, by name.
    pub fn aof_files(&self) -> BTreeMap<String, Vec<u8>> {
        let files = self.directory.path().join("appendonlydir").read_dir().expect("there is an append-only file");
        let files =
            files.map(|file| file.unwrap().path()).filter(|file| file.extension().is_some_and(|it| it == "aof"));
        files.filter_map(|file| Some((file.file_name()?.to_str()?.to_owned(), std::fs::read(&file).ok()?))).collect()
    }

    /// The size of the part of the append-only file that was synced to disk.
    pub fn synced_aof_bytes(&self) -> u64 {
        let note = std::fs::read_to_string(self.directory.path().join("synced"));
        note.map_or(0, |bytes| bytes.trim().parse().unwrap()) // The first sync happens after a second.
    }

    /// Truncates the append-only file of a killed server to the part that was synced, as a power failure would. Returns
    /// the number of bytes that were lost.
    pub fn truncate_unsynced(&self) -> u64 {
        let (all, synced) = (self.aof_bytes(), self.synced_aof_bytes());
        let log = std::fs::File::options().write(true).open(self.directory.path().join(AOF_FILE)).unwrap();
        log.set_len(synced).unwrap();
        all - synced
    }

    /// Keeps the syncs of the append-only file from ending, or lets them end.
    pub fn stall_syncs(&self, stalls: bool) {
        let path = self.directory.path().join("stall");
        if stalls { std::fs::write(path, []).unwrap() } else { std::fs::remove_file(path).unwrap() }
    }

    /// Kills the server in the middle of its next write of several commands to the append-only file.
    pub async fn kill_during_write(&mut self) {
        std::fs::write(self.directory.path().join("tear"), []).unwrap();
        self.wait_for_exit().await;
    }

    /// Whether the server has rewritten its append-only file since it was started.
    pub async fn has_rewritten_aof(&self) -> bool {
        let info: String = redis::from_redis_value(self.cli(&["INFO", "persistence"]).await).unwrap();
        !info.contains("aof_rewrites:0") && info.contains("aof_rewrite_in_progress:0")
    }

    /// Whether the server knows `WAITAOF` (Redis 7.2).
    pub async fn has_waitaof(&self) -> bool {
        self.query(&["WAITAOF", "0", "0", "0"]).await.is_ok()
    }

    /// Stops the process with SIGSTOP. Connections stay open, but the server does not reply.
    pub fn pause(&mut self) {
        self.running().signal("STOP");
    }

    /// Continues the process with SIGCONT.
    pub fn resume(&mut self) {
        self.running().signal("CONT");
    }

    /// Opens a connection.
    pub async fn connection(&self) -> MultiplexedConnection {
        connect(&self.url()).await.expect("Redis accepts the connection")
    }

    /// Sends a command, like `redis-cli`. Panics if it fails.
    pub async fn cli(&self, words: &[&str]) -> redis::Value {
        self.query(words).await.unwrap_or_else(|e| panic!("{words:?}: {e}"))
    }

    /// A section of `INFO`.
    pub async fn info(&self, section: &str) -> String {
        redis::from_redis_value(self.cli(&["INFO", section]).await).unwrap()
    }

    /// Sends a command that may fail.
    pub async fn query(&self, words: &[&str]) -> redis::RedisResult<redis::Value> {
        redis::Cmd::new().arg(words).query_async(&mut connect(&self.url()).await?).await
    }

    fn running(&mut self) -> &mut Guarded {
        self.server.as_mut().expect("Redis is running")
    }

    /// Removes an incomplete script from the end of the append-only file, as left by a kill.
    fn repair(&self) {
        let manifest = self.directory.path().join("appendonlydir/appendonly.aof.manifest");
        let Ok(files) = std::fs::read_to_string(&manifest) else { return };
        // Only the last file is written to. Given the manifest, the tool of Valkey 9.1 refuses that server's own snapshot.
        let last = files.lines().last().and_then(|line| line.split(' ').nth(1)).expect("the manifest names a file");
        // The server's binary behaves like redis-check-aof under that name.
        let mut command = Command::new(program());
        command.arg0("redis-check-aof").arg("--fix").arg(manifest.with_file_name(last));
        let mut check = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        // It asks for confirmation only if there is something to remove, and may have exited already.
        let _ = check.stdin.take().unwrap().write_all(b"y\n");
        let result = check.wait_with_output().unwrap();
        assert!(result.status.success(), "{}", String::from_utf8_lossy(&result.stdout));
    }

    /// Sets the server's date this many seconds ahead of the machine's.
    pub fn shift_clock(&self, seconds: i64) {
        // The server has mapped the file into memory, so it must never become shorter.
        let path = self.directory.path().join("clock");
        let mut file = std::fs::File::options().write(true).create(true).truncate(false).open(path).unwrap();
        file.write_all(&[seconds.to_ne_bytes(), [0; 8]].concat()).unwrap();
    }

    /// Compiles a library for `LD_PRELOAD`.
    fn compile_library(&self, source: &str) -> std::path::PathBuf {
        let library = self.directory.path().join("preload.so");
        let mut command = Command::new("cc");
        command.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).args([source, "-ldl"]);
        assert!(command.current_dir(env!("CARGO_MANIFEST_DIR")).status().unwrap().success(), "cc {source} failed");
        library
    }

    async fn launch(&mut self) {
        if !self.options.skip_repair {
            self.repair();
        }
        let mut command = guard::command(self.directory.path(), program());
        command.args(["--bind", "127.0.0.1", "--port"]).arg(self.port().to_string());
        command.args(["--unixsocket", "socket", "--dir"]).arg(self.directory.path());
        command.args(["--save", "", "--daemonize", "no", "--maxmemory-policy", "noeviction"]);
        // By default, a primary waits five seconds before it sends its data to a new replica.
        command.args(["--repl-diskless-sync-delay", "0"]);
        match self.options.aof {
            Aof::None => command.args(["--appendonly", "no"]),
            Aof::Everysec => command.args(["--appendonly", "yes", "--appendfsync", "everysec"]),
            Aof::Always => command.args(["--appendonly", "yes", "--appendfsync", "always"]),
        };
        if let Some(bytes) = self.options.maxmemory {
            command.arg("--maxmemory").arg(bytes.to_string());
        }
        if let Some(primary) = self.options.replica_of {
            command.args(["--replicaof", "127.0.0.1"]).arg(primary.to_string());
        }
        command.args(&self.options.extra);
        if self.options.faulty_disk {
            command.env("LD_PRELOAD", self.compile_library("tests/it/rig/aof.c"));
            command
                .env("AOF_SYNCED", self.directory.path().join("synced"))
                .env("AOF_STALL", self.directory.path().join("stall"))
                .env("AOF_TEAR", self.directory.path().join("tear"));
        }
        if self.options.adjustable_clock {
            if !self.directory.path().join("clock").exists() {
                self.shift_clock(0);
            }
            command.env("LD_PRELOAD", self.compile_library("tests/ops/clock.c"));
            command.env("CLOCK_SHIFT_FILE", self.directory.path().join("clock"));
        }
        let url = self.url();
        let mut server = Guarded::start("redis-server", command, &self.directory.path().join("log"));
        // Redis refuses PING while it loads its files.
        server.ready(STARTUP_TIMEOUT, async |_| ping(&url).await.is_ok()).await;
        self.server = Some(server);
    }
}

fn copy_files(from: &std::path::Path, to: &std::path::Path) {
    for file in from.read_dir().unwrap().map(Result::unwrap) {
        std::fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
}

pub async fn connect(url: &str) -> redis::RedisResult<MultiplexedConnection> {
    let config = redis::AsyncConnectionConfig::new()
        .set_connection_timeout(Some(Duration::from_secs(5)))
        .set_response_timeout(Some(Duration::from_secs(30)));
    redis::Client::open(url)?.get_multiplexed_async_connection_with_config(&config).await
}

async fn ping(url: &str) -> redis::RedisResult<()> {
    redis::cmd("PING").query_async(&mut connect(url).await?).await
}
