//! Commands without CA certificates, in pipelines, and with the arguments that people try first.

use std::process::Stdio;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::process::Command;
use tokio::time::timeout;

use super::{NO_ROOTS, PRESET};
use crate::command_line::dev::{connect, publish, start_empty};
use crate::rig::TIMEOUT;
use crate::rig::recadero::{ADMIN_TOKEN, PROGRAM, Process, run};
use crate::rig::receiver::Receiver;

fn command(dev: &Process, line: &str) -> Command {
    let mut command = Command::new(&*PROGRAM);
    command.args(line.split(' ')).env_clear().kill_on_drop(true).stderr(Stdio::piped());
    command.env("RECADERO_API_URL", dev.http()).env("RECADERO_API_TOKEN", ADMIN_TOKEN);
    command.env("RECADERO_OPS_ADDR", dev.ops().replace("http://", "")).env("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN);
    command.env("RECADERO_RUN_WITHOUT", "archive,encryption,mail");
    command
}

fn closed_pipe() -> Stdio {
    std::io::pipe().unwrap().1.into()
}

#[tokio::test]
async fn commands_work_without_ca_certificates_and_with_a_name_below_localhost() {
    let (file, receiver) = (tempfile::NamedTempFile::new().unwrap(), Receiver::ok().await);
    let text = format!("workspaces: [{{id: demo, endpoints: [{{url: '{}', events: ['*']}}]}}]", receiver.url());
    std::fs::write(&file, text).unwrap();
    let dev = start_empty(&["--preset", "general", "--endpoints", file.path().to_str().unwrap()], &NO_ROOTS).await;
    let url = dev.http().replace("127.0.0.1", "recadero.localhost");
    for line in ["publish --type order.paid", "endpoints list", "events list --workspace demo"] {
        let output = command(&dev, line).args(["--api-url", &url]).envs(NO_ROOTS).output().await.unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    receiver.wait_for(1, TIMEOUT).await;
}

#[tokio::test]
async fn commands_end_quietly_on_a_closed_pipe() {
    let (dev, receiver) = (start_empty(&PRESET, &[]).await, Receiver::ok().await);
    connect(&dev, "acme", &receiver.url()).await;
    let lines = [
        "--help",
        "openapi",
        "asyncapi",
        "scripts",
        "man",
        "completions bash",
        "health",
        "doctor --offline",
        "publish --check",
        "endpoints list",
        "endpoints export",
        "endpoints allow-recovery",
        "listen --addr 127.0.0.1:0",
        "dev --http-addr 127.0.0.1:0",
    ];
    for line in lines {
        let child = command(&dev, line).stdout(closed_pipe()).spawn().unwrap();
        let output = timeout(TIMEOUT, child.wait_with_output()).await.expect(line).unwrap();
        assert!(
            output.status.success() && !String::from_utf8_lossy(&output.stderr).contains("pipe"),
            "{line}: {output:?}"
        );
    }
    let status = command(&dev, "man nothing").stderr(closed_pipe()).status().await.unwrap();
    assert_eq!(status.code(), Some(2), "a failure keeps its status");
    let full = std::fs::File::create("/dev/full").unwrap();
    let status = command(&dev, "health").stdout(full).status().await.unwrap();
    assert_eq!(status.code(), Some(1), "a full disk is a failure");
}

#[tokio::test]
async fn listen_ends_when_its_reader_has_seen_enough() {
    let dev = start_empty(&PRESET, &[]).await;
    let mut child = command(&dev, "listen --workspace acme --json").stdout(Stdio::piped()).spawn().unwrap();
    let mut errors = BufReader::new(child.stderr.take().unwrap()).lines();
    while !errors.next_line().await.unwrap().unwrap().starts_with("listening") {}
    publish(&dev, "acme", "first").await;
    assert_eq!(child.stdout.take().unwrap().read_u8().await.unwrap(), b'{');
    assert!(timeout(TIMEOUT, child.wait()).await.expect("it ends without another event").unwrap().success());
    assert_eq!(errors.next_line().await.unwrap(), None);
}

#[tokio::test]
async fn a_refused_argument_comes_with_what_to_type() {
    for (arguments, advice) in [
        (["dev", "--preset", "general"], "`recadero dev --empty --preset general`"),
        (["listen", "--forward", "app.example/x"], "begin it with http://"),
        (["publish", "--api-url", "user:sw0rdfish@127.0.0.1:1"], "begin it with http://"),
        (["listen", "--type", "order*"], "order.*"),
    ] {
        let (status, printed) = run(&arguments, &[]).await;
        assert!(status == 2 && printed.contains(advice) && !printed.contains("sw0rdfish"), "{printed}");
    }
}

#[tokio::test]
async fn publish_uses_the_types_of_the_service() {
    let send = async |dev: &Process, more: &[&str]| {
        run(&[&["publish", "--api-url", &dev.http(), "--api-token", ADMIN_TOKEN], more].concat(), &[]).await
    };
    let (status, printed) = send(&start_empty(&PRESET, &[]).await, &[]).await;
    assert!(status == 2 && printed.contains("--type order.paid") && !printed.contains("published"), "{printed}");
    let strict = start_empty(&["--extra-event-types", "order.paid", "--default-plan", "advanced"], &[]).await;
    let (status, printed) = send(&strict, &[]).await;
    assert!(status == 0 && printed.contains("10 events published"), "{printed}");
    let (status, printed) = send(&strict, &["--type", "order.payed"]).await;
    assert!(status == 2 && printed.contains("order.paid"), "{printed}");
}
