//! A bucket on MinIO or Garage, which `tests/run --all archive` installs.

use std::path::Path;

use tokio::process::Command;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;

/// Garage accepts only keys of this form.
const KEY_ID: &str = "GK0123456789abcdef01234567";
const SECRET: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

/// A server with the bucket `recadero`. It stops when this is dropped.
pub struct Bucket {
    process: Guarded,
    /// The first is that of S3.
    ports: [Port; 2],
}

impl Bucket {
    pub async fn on_minio() -> Self {
        let program = std::env::var("RECADERO_TEST_MINIO").expect("RECADERO_TEST_MINIO is the path of `minio`");
        let (directory, ports) = (tempfile::tempdir().unwrap().keep(), [Port::take(), Port::take()]);
        let mut command = guard::command(&directory, program);
        command.args(["server", "data", "--certs-dir", "certs", "--address", &address(&ports[0])]);
        command.envs([("MINIO_ROOT_USER", KEY_ID), ("MINIO_ROOT_PASSWORD", SECRET)]);
        command.envs(["MINIO_UPDATE", "MINIO_BROWSER", "MINIO_CALLHOME_ENABLE"].map(|name| (name, "off")));
        let mut process = Guarded::start("minio", command, &directory.join("log"));
        process.ready(STARTUP_TIMEOUT, async |log| log.contains("API:") && put(&ports[0], "", "").await).await;
        Self { process, ports }
    }

    pub async fn on_garage() -> Self {
        let program = std::env::var("RECADERO_TEST_GARAGE").expect("RECADERO_TEST_GARAGE is the path of `garage`");
        let (directory, ports) = (tempfile::tempdir().unwrap().keep(), [Port::take(), Port::take()]);
        let [s3, rpc] = ports.each_ref().map(address);
        let configuration = format!(
            "metadata_dir = 'meta'\ndata_dir = 'data'\ndb_engine = 'sqlite'\nreplication_factor = 1\n\
             rpc_bind_addr = '{rpc}'\nrpc_public_addr = '{rpc}'\nrpc_secret = '{SECRET}'\n\
             [s3_api]\ns3_region = 'us-east-1'\napi_bind_addr = '{s3}'\n"
        );
        std::fs::write(directory.join("garage.toml"), configuration).unwrap();
        let mut command = guard::command(&directory, &program);
        command.args(["-c", "garage.toml", "server"]);
        let mut process = Guarded::start("garage", command, &directory.join("log"));
        process.ready(STARTUP_TIMEOUT, async |_| garage(&program, &directory, "status").await.is_ok()).await;
        let node = garage(&program, &directory, "node id --quiet").await.unwrap();
        for line in [
            &format!("layout assign --zone one --capacity 1G {}", &node[..16]),
            "layout apply --version 1",
            &format!("key import --yes {KEY_ID} {SECRET}"),
            "bucket create recadero",
            &format!("bucket allow --read --write recadero --key {KEY_ID}"),
        ] {
            garage(&program, &directory, line).await.expect(line);
        }
        Self { process, ports }
    }

    pub fn url(&self) -> String {
        format!("http://{}", address(&self.ports[0]))
    }

    /// The variables with which a process has its archive here. `url` is that of the server, or of a proxy.
    pub fn variables(url: &str) -> [(&str, &str); 4] {
        [
            ("RECADERO_ARCHIVE_URL", "s3://recadero/history"),
            ("AWS_ENDPOINT_URL", url),
            ("AWS_ACCESS_KEY_ID", KEY_ID),
            ("AWS_SECRET_ACCESS_KEY", SECRET),
        ]
    }

    /// Turns the bucket's versioning on.
    pub async fn keep_versions(&self) {
        let xml = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
        assert!(put(&self.ports[0], "?versioning=", xml).await);
    }
}

fn address(port: &Port) -> String {
    format!("127.0.0.1:{}", port.number())
}

async fn put(port: &Port, query: &str, xml: &str) -> bool {
    let mut curl = Command::new("curl");
    curl.args(["-fs", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", &format!("{KEY_ID}:{SECRET}")]);
    curl.args(["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-H", "content-type: application/xml", "-d", xml]);
    curl.arg(format!("http://{}/recadero{query}", address(port))).output().await.unwrap().status.success()
}

async fn garage(program: &str, directory: &Path, line: &str) -> Result<String, String> {
    let mut command = Command::new(program);
    let output =
        command.args(["-c", "garage.toml"]).args(line.split(' ')).current_dir(directory).output().await.unwrap();
    if output.status.success() { Ok(String::from_utf8(output.stdout).unwrap()) } else { Err(format!("{output:?}")) }
}
