//! A real S3 server: SeaweedFS, which `tests/run --all archive` installs.

use std::time::Duration;

use tempfile::TempDir;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;

const KEY: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "tests"), ("AWS_SECRET_ACCESS_KEY", "a-secret-for-the-tests")];

/// Each of these parts of the server has a port for HTTP and one for gRPC.
const PARTS: [&str; 4] = ["s3", "filer", "master", "volume"];

/// A server with the bucket `recadero`. It stops when this is dropped.
pub struct S3 {
    process: Guarded,
    ports: [Port; 8],
    directory: TempDir,
}

impl S3 {
    pub async fn start() -> Self {
        guard::require_servers();
        let directory = tempfile::Builder::new().prefix("recadero-s3-").tempdir().unwrap();
        let ports = std::array::from_fn(|_| Port::take());
        let mut server = Self { process: launch(&directory, &ports), ports, directory };
        server.ready().await;
        // The first object can wait 15 seconds for its volume.
        server.put("recadero/first", "<first/>");
        server
    }

    /// The variables with which a process has its archive here.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        let endpoint = format!("http://127.0.0.1:{}", self.ports[0].number());
        let place = [("RECADERO_ARCHIVE_URL", "s3://recadero/history".to_owned()), ("AWS_ENDPOINT_URL", endpoint)];
        place.into_iter().chain(KEY.map(|(name, value)| (name, value.to_owned()))).collect()
    }

    /// Turns the bucket's versioning on.
    pub fn keep_versions(&self) {
        self.put("recadero?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
    }

    fn put(&self, path: &str, xml: &str) {
        let mut curl = std::process::Command::new("curl");
        curl.args([
            "-fsS",
            "-X",
            "PUT",
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
            "-u",
            &format!("{}:{}", KEY[0].1, KEY[1].1),
        ]);
        curl.args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-H", "content-type: application/xml"]);
        curl.args(["-d", xml]);
        let output = curl.arg(format!("http://127.0.0.1:{}/{path}", self.ports[0].number())).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    }

    /// Lets requests hang for a time, and then shuts the server down.
    pub async fn hang_and_stop(&mut self, time: Duration) {
        self.process.signal("STOP");
        tokio::time::sleep(time).await;
        self.process.signal("CONT");
        self.process.signal("TERM");
        self.process.wait(STARTUP_TIMEOUT).await;
    }

    pub async fn restart(&mut self) {
        self.process = launch(&self.directory, &self.ports);
        self.ready().await;
    }

    /// Waits until it stores a file, which creates the bucket.
    async fn ready(&mut self) {
        let _ = recadero_core::security::tls::provider().install_default();
        let http = reqwest::Client::builder().timeout(Duration::from_secs(10)).build().unwrap();
        let [s3, filer] = [0, 2].map(|part| format!("http://127.0.0.1:{}", self.ports[part].number()));
        let is_ready = async |_: &str| {
            let stored = http.put(format!("{filer}/buckets/recadero/ready")).body("yes").send().await;
            stored.is_ok_and(|response| response.status().is_success()) && http.get(&s3).send().await.is_ok()
        };
        self.process.ready(STARTUP_TIMEOUT, is_ready).await;
    }
}

fn launch(directory: &TempDir, ports: &[Port; 8]) -> Guarded {
    let program = std::env::var_os("RECADERO_TEST_SEAWEEDFS").expect("RECADERO_TEST_SEAWEEDFS is the path of `weed`");
    let mut command = guard::command(directory.path(), program);
    command.args(["server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3"]);
    command.args(["-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"]);
    command.args([
        "-volume.preStopSeconds=0",
        "-volume.max=64",
        "-volume.minFreeSpace=0",
        "-master.volumeSizeLimitMB=1024",
    ]);
    for (part, ports) in PARTS.iter().zip(ports.chunks(2)) {
        command
            .arg(format!("-{part}.port={}", ports[0].number()))
            .arg(format!("-{part}.port.grpc={}", ports[1].number()));
    }
    command.envs(KEY);
    Guarded::start("weed", command, &directory.path().join("log"))
}
