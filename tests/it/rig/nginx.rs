//! An nginx in front of a receiver, or of Recadero.

use std::fs;

use tokio::net::TcpStream;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;

/// One process of nginx with one server. It stops when this is dropped.
pub struct Nginx {
    process: Guarded,
    port: Port,
}

impl Nginx {
    /// Starts it with these directives for its server.
    pub async fn start(directives: &str) -> Self {
        Self::start_with("", directives).await
    }

    /// The same, with blocks beside the server.
    pub async fn start_with(upstreams: &str, directives: &str) -> Self {
        guard::require_servers();
        let port = Port::take();
        let directory = tempfile::tempdir().unwrap().keep();
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|it| format!("{it}_temp_path {it};"));
        let configuration = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}}
             http {{ access_log log; {} {upstreams} server {{ listen 127.0.0.1:{}; {directives} }} }}",
            temporary.concat(),
            port.number()
        );
        fs::write(directory.join("nginx.conf"), configuration).unwrap();
        let mut command = guard::command(&directory, "/usr/sbin/nginx");
        command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(&directory);
        let mut process = Guarded::start("nginx", command, &directory.join("log"));
        process.ready(STARTUP_TIMEOUT, async |_| TcpStream::connect(("127.0.0.1", port.number())).await.is_ok()).await;
        Self { process, port }
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/", self.port.number())
    }

    /// Its errors and requests.
    pub fn log(&self) -> String {
        self.process.log()
    }
}
