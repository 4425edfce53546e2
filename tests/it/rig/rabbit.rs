//! A private RabbitMQ: a whole node, or a virtual host on a shared node.
//!
//! A node takes seconds to start, so tests that do not harm it share one. The contract fixes the names of exchanges and
//! queues, so each test has its own virtual host. The virtual hosts are created with the node. A test claims one by
//! creating a file next to the node's data. No virtual host is used twice, so each is empty.
//!
//! Rejected: creating virtual hosts on demand. It needs the management plugin, or `rabbitmqctl`, which takes 1.5
//! seconds.

use std::fs::OpenOptions;
use std::path::Path;

use lapin::{Connection, ConnectionProperties};
use tempfile::TempDir;
use tokio::sync::OnceCell;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;

/// The shared node that `tests/run` started: `amqp://guest:guest@127.0.0.1:PORT`.
const SHARED_URL: &str = "RECADERO_TEST_AMQP_URL";
/// The directory in which its virtual hosts are claimed.
const SHARED_CLAIMS: &str = "RECADERO_TEST_AMQP_CLAIMS";
/// The number of its virtual hosts.
const SHARED_VHOSTS: &str = "RECADERO_TEST_AMQP_VHOSTS";
/// The number of virtual hosts of a node that the tests of one process share. If none is left, a test starts its own.
const VHOSTS: usize = 150;
/// The number of virtual hosts if each test runs in its own process. Each of them makes the start longer.
const VHOSTS_PER_TEST: usize = 4;

/// RabbitMQ for one test. A private node stops when this is dropped, or when the test process ends.
pub struct Rabbit {
    url: String,
    own: Option<Node>,
}

impl Rabbit {
    /// Starts a private node, for tests that kill, stop or fill it. This takes about 7 seconds.
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts a private node with additional lines of `rabbitmq.conf`. Lines that start with `-` are arguments of
    /// Erlang.
    pub async fn start_with(lines: &[&str]) -> Self {
        Self::of(Node::start(0, lines, &[]).await)
    }

    /// Starts a node of a cluster, with these variables for `rabbit.sh`.
    pub(super) async fn start_in_cluster(lines: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::of(Node::start(0, lines, variables).await)
    }

    /// Uses a node that was started elsewhere.
    pub fn at(url: &str) -> Self {
        Self { url: url.to_owned(), own: None }
    }

    fn of(node: Node) -> Self {
        Self { url: format!("{}/%2f", node.base()), own: Some(node) }
    }

    /// Returns an empty virtual host on a shared node. `tests/run` starts this node; without it, each process starts
    /// one.
    pub async fn shared() -> Self {
        static NODE: OnceCell<Node> = OnceCell::const_new();
        if let [Ok(base), Ok(claims), Ok(vhosts)] = [SHARED_URL, SHARED_CLAIMS, SHARED_VHOSTS].map(std::env::var) {
            // A private node for every further test would multiply the time of a run, and nobody would see why.
            let vhost = claim(Path::new(&claims), vhosts.parse().expect("a number of virtual hosts"))
                .unwrap_or_else(|| panic!("all {vhosts} virtual hosts are used; raise their number in tests/run"));
            return Self::at(&format!("{base}/{vhost}"));
        }
        // cargo-nextest sets this variable, and runs each test in its own process.
        let vhosts = if std::env::var_os("NEXTEST").is_some() { VHOSTS_PER_TEST } else { VHOSTS };
        let node = NODE.get_or_init(|| Node::start(vhosts, &[], &[])).await;
        match claim(node.directory.path(), vhosts) {
            Some(vhost) => Self::at(&format!("{}/{vhost}", node.base())),
            None => Self::start().await,
        }
    }

    /// For `RECADERO_AMQP_URL`.
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Opens a connection.
    pub async fn connection(&self) -> Connection {
        Connection::connect(&self.url, ConnectionProperties::default()).await.expect("RabbitMQ accepts the connection")
    }

    /// The process id of the private node.
    pub fn pid(&self) -> u32 {
        self.own.as_ref().and_then(|node| node.server.as_ref()).expect("a private node is running").pid()
    }

    /// Kills the node with SIGKILL. Its data remain.
    ///
    /// RabbitMQ 3.10 writes the name of a new quorum queue to disk half a second after it has confirmed the
    /// declaration. A queue that is killed earlier comes back empty and without a leader.
    pub fn kill(&mut self) {
        self.running().kill();
        self.node().server = None;
    }

    /// Stops the node with SIGTERM and waits until it has exited. Its data remain.
    pub async fn stop(&mut self) {
        self.running().signal("TERM");
        self.running().wait(STARTUP_TIMEOUT).await;
        self.node().server = None;
    }

    /// Starts the node again with the same port and data. If it is running, it is killed first.
    pub async fn restart(&mut self) {
        if self.node().server.is_some() {
            self.kill();
        }
        self.node().launch().await;
    }

    /// Stops the process with SIGSTOP. Connections stay open, but get no responses.
    pub fn pause(&mut self) {
        self.running().signal("STOP");
    }

    /// Continues the process with SIGCONT.
    pub fn resume(&mut self) {
        self.running().signal("CONT");
    }

    fn node(&mut self) -> &mut Node {
        self.own.as_mut().expect("a private node; use Rabbit::start() instead of shared()")
    }

    fn running(&mut self) -> &mut Guarded {
        self.node().server.as_mut().expect("RabbitMQ is running")
    }
}

struct Node {
    server: Option<Guarded>,
    vhosts: usize,
    lines: Vec<String>,
    variables: Vec<(String, String)>,
    port: Port,
    directory: TempDir,
}

impl Node {
    async fn start(vhosts: usize, lines: &[&str], variables: &[(&str, &str)]) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-rabbit-").tempdir().unwrap();
        let lines = lines.iter().map(ToString::to_string).collect();
        let variables = variables.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        let mut node = Self { server: None, vhosts, lines, variables, port: Port::take(), directory };
        node.launch().await;
        node
    }

    fn base(&self) -> String {
        format!("amqp://guest:guest@127.0.0.1:{}", self.port.number())
    }

    async fn launch(&mut self) {
        guard::require_servers();
        let mut command = guard::command(self.directory.path(), "sh");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/rig/rabbit.sh"));
        command
            .arg(self.directory.path())
            .args([self.port.number().to_string(), self.vhosts.to_string()])
            .args(&self.lines)
            .envs(self.variables.iter().map(|(name, value)| (name, value)));
        let mut server = Guarded::start("rabbitmq-server", command, &self.directory.path().join("log"));
        server.ready(STARTUP_TIMEOUT, async |log| log.contains("Server startup complete")).await;
        self.server = Some(server);
    }
}

/// Claims the first free virtual host.
fn claim(claims: &Path, vhosts: usize) -> Option<String> {
    (0..vhosts).map(|n| format!("t{n}")).find(|vhost| {
        // The test that creates the file has the virtual host. `AlreadyExists` is the only error that means "try the
        // next".
        match OpenOptions::new().write(true).create_new(true).open(claims.join(format!("claimed-{vhost}"))) {
            Ok(_) => true,
            Err(e) if e.kind() == std::io::ErrorKind::AlreadyExists => false,
            Err(e) => panic!("{}: {e}", claims.display()),
        }
    })
}
