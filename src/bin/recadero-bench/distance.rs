//! A proxy that puts Redis at a distance, by delaying what it sends.
//!
//! It uses threads, because the timers of tokio round up to the next millisecond.

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use anyhow::{Context, ensure};
use recadero_core::process::clock::Clock;
use url::Url;

const READ_BYTES: usize = 64 << 10;

/// Starts a proxy that runs until the program ends. Returns the URL of the same Redis behind it.
pub fn put_away(redis_url: &str, delay: Duration) -> anyhow::Result<String> {
    let mut url = Url::parse(redis_url).context("--redis-url")?;
    ensure!(url.scheme() == "redis", "--redis-delay needs a redis:// URL; for other servers, pass --redis-delay 0s");
    let server = url.socket_addrs(|| Some(6379)).context("--redis-url")?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    url.set_host(Some("127.0.0.1"))?;
    url.set_port(Some(listener.local_addr()?.port())).ok().context("--redis-url has no host")?;
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            // The service reports a connection that is closed.
            let _ = TcpStream::connect(&server[..]).and_then(|server| forward(client, server, delay));
        }
    });
    Ok(url.into())
}

fn forward(mut client: TcpStream, mut server: TcpStream, delay: Duration) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut from_server) = (client.try_clone()?, server.try_clone()?);
    thread::spawn(move || {
        read_all(&mut from_client, |bytes| server.write_all(bytes).is_ok());
        server.shutdown(Shutdown::Both)
    });
    let (sender, replies) = mpsc::channel();
    let clock = Clock::system();
    let arrivals = clock.clone();
    thread::spawn(move || {
        read_all(&mut from_server, |bytes| sender.send((arrivals.monotonic() + delay, bytes.to_vec())).is_ok())
    });
    thread::spawn(move || {
        for (due_at, bytes) in replies {
            thread::sleep(Duration::saturating_sub(due_at, clock.monotonic()));
            client.write_all(&bytes)?;
        }
        client.shutdown(Shutdown::Both)
    });
    Ok(())
}

/// Passes on what arrives, until the connection ends or `pass_on` returns false.
fn read_all(from: &mut TcpStream, mut pass_on: impl FnMut(&[u8]) -> bool) {
    let mut buffer = vec![0; READ_BYTES];
    while let Ok(count @ 1..) = from.read(&mut buffer)
        && pass_on(&buffer[..count])
    {}
}
