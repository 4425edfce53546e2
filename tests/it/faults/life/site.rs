//! The servers and processes of a life, and their options.

use std::path::PathBuf;

use base64::prelude::*;
use futures_util::future::join_all;
use serde_json::Value;
use tempfile::TempDir;

use crate::faults::installation::{Installation, metric};
use crate::faults::proxy::Proxy;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::smtp::{self, Smtp};
use crate::rig::{TIMEOUT, until};

pub struct Site {
    pub processes: Vec<Process>,
    pub redis: Redis,
    /// The address of Redis, which moves in a failover.
    pub address: Proxy,
    pub rabbit: Rabbit,
    pub smtp: Smtp,
    pub folder: TempDir,
    pub has_preset: bool,
    pub has_archive: bool,
    /// Whether backlogs have a low limit, and borrow beyond it.
    pub borrows: bool,
    pub has_borrowed: bool,
    pub retention: &'static str,
    /// The numbers of the encryption keys. The first one encrypts.
    pub keys: Vec<u8>,
    pub ahead_s: i64,
}

impl Site {
    pub async fn start() -> Self {
        let (redis, rabbit, smtp) =
            tokio::join!(start_redis(), Rabbit::shared(), Smtp::start(smtp::Options::default()));
        let mut site = Self {
            processes: Vec::new(),
            address: Proxy::to(redis.port()).await,
            redis,
            rabbit,
            smtp,
            folder: tempfile::tempdir().unwrap(),
            has_preset: true,
            has_archive: true,
            borrows: false,
            has_borrowed: false,
            retention: "30d",
            keys: vec![1],
            ahead_s: 0,
        };
        std::fs::create_dir(site.path("files")).unwrap();
        std::fs::write(site.path("no folder"), "").unwrap();
        site.point_storage_at("files");
        site.restart().await;
        site
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn point_storage_at(&self, name: &str) {
        std::os::unix::fs::symlink(self.path(name), self.path("next")).unwrap();
        std::fs::rename(self.path("next"), self.path("storage")).unwrap();
    }

    pub fn installation(&self) -> Installation {
        let keys: Vec<_> =
            self.keys.iter().map(|key| format!("key{key}:{}", BASE64_STANDARD.encode([*key; 32]))).collect();
        let archive = format!("file://{}", self.path("storage").display());
        Installation::durable(&format!("redis://127.0.0.1:{}", self.address.port()), self.rabbit.url())
            .with("RECADERO_PARTITIONS", "4")
            .with("RECADERO_TIMEOUT", "2s")
            .with("RECADERO_RETRY_DELAYS", "50ms,50ms,50ms")
            .with("RECADERO_GENTLE_ENABLE", "false")
            .with("RECADERO_SMTP_URL", &self.smtp.url())
            .with("RECADERO_MAIL_FROM", "hooks@platform.test")
            .with("RECADERO_TOKEN_KEYS", ADMIN_TOKEN)
            .with("RECADERO_ENCRYPTION_KEYS", &keys.join(","))
            .with("RECADERO_ENCRYPT_PAYLOADS", "true")
            .with("RECADERO_PRESET", if self.has_preset { "general" } else { "" })
            .with("RECADERO_RECOVERY", if self.has_preset { "1s" } else { "" })
            .with("RECADERO_ARCHIVE_URL", if self.has_archive { &archive } else { "" })
            .with("RECADERO_BACKLOG_BORROW", if self.borrows { "true" } else { "" })
            .with("RECADERO_BACKLOG_MAX_EVENTS", if self.borrows { "8" } else { "" })
            .with("RECADERO_REDIS_MAX_MEMORY", if self.borrows { "1GiB" } else { "" })
            .with("RECADERO_ARCHIVE_RETENTION", self.retention)
            .with("RECADERO_ARCHIVE_INTERVAL", "1s")
            .with("RECADERO_TEST_CLOCK_AHEAD", &self.ahead_s.to_string())
    }

    pub async fn stop(&mut self) {
        for status in join_all(self.processes.iter_mut().map(|process| process.term(TIMEOUT))).await {
            assert_eq!(status, 0);
        }
        self.processes.clear();
    }

    /// Replaces the processes by two with the current options.
    pub async fn restart(&mut self) {
        self.stop().await;
        let installation = self.installation();
        self.processes = join_all([installation.serve(), installation.serve()]).await;
    }

    /// Calls the API, and again after a 503.
    pub async fn try_api(&self, method: &str, path: &str, body: Value) -> (u16, Value) {
        let mut response = (0, Value::Null);
        until(&format!("{method} {path} is answered"), TIMEOUT, async || {
            response = self.processes[0].api(method, path, Some(&body).filter(|body| !body.is_null())).await;
            response.0 != 503
        })
        .await;
        response
    }

    pub async fn api(&self, method: &str, path: &str, body: Value) -> Value {
        let (status, response) = self.try_api(method, path, body).await;
        assert!(status < 300, "{method} {path}: {status} {response}");
        response
    }

    pub async fn get(&self, path: &str) -> Value {
        self.api("GET", path, Value::Null).await
    }

    pub async fn try_command(&self, arguments: &[&str]) -> (i32, String) {
        let api = self.processes.first().map(Process::http).unwrap_or_default();
        let installation = self.installation().with("RECADERO_API_URL", &api).with("RECADERO_API_TOKEN", ADMIN_TOKEN);
        run(arguments, &installation.variables()).await
    }

    pub async fn command(&self, arguments: &[&str]) -> String {
        let (status, output) = self.try_command(arguments).await;
        assert_eq!(status, 0, "{arguments:?}: {output}");
        output
    }

    /// The sum of a metric over all processes.
    pub async fn metric(&self, name: &str) -> f64 {
        join_all(self.processes.iter().map(|process| metric(process, name, ""))).await.iter().sum()
    }

    pub async fn until_metric(&self, name: &str, is_expected: impl Fn(f64) -> bool) {
        until(&format!("{name} has the expected value"), TIMEOUT, async || {
            let is_reached = is_expected(self.metric(name).await);
            if !is_reached {
                tokio::time::sleep(crate::faults::ms(200)).await;
            }
            is_reached
        })
        .await;
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for log in self.processes.iter().map(Process::log) {
                let lines: Vec<_> = log.lines().filter(|line| !line.contains("attempt")).collect();
                println!("the log of a process ends with:\n{}", lines[lines.len().saturating_sub(8)..].join("\n"));
            }
        }
    }
}

pub async fn start_redis() -> Redis {
    Redis::start(Options { aof: Aof::Always, adjustable_clock: true, ..Options::default() }).await
}
