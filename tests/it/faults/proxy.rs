//! A faulty network: a proxy between a process and a server that can drop, delay and reset connections.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, AtomicU16, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::rig::ports::Port;

/// The interval at which throttled connections forward data.
const THROTTLE_INTERVAL: Duration = Duration::from_millis(10);
/// The maximum number of bytes that are forwarded at once.
const BUFFER_BYTES: usize = 64 << 10;

/// The time that the server has to execute a request before the connection is closed.
const EXECUTION_TIME: Duration = Duration::from_millis(5);

/// What the proxy does with the data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Forward everything.
    Pass,
    /// Drop the data from the process. Connections stay open.
    DropRequests,
    /// Drop the data in both directions. Connections stay open, and new ones are accepted.
    BlackHole,
    /// Forward at most this many bytes per ten milliseconds in each direction.
    Throttle(usize),
    /// For one in this many packets from the process: forward it, drop the reply, and close the connection.
    LoseReplies(usize),
    /// Wait this long before forwarding each packet from the server.
    SlowReplies(Duration),
}

/// The next packet from the process that contains these bytes waits this long.
type Delay = Arc<Mutex<Option<(&'static [u8], Duration)>>>;

/// A proxy with its own port. It stops when this is dropped.
pub struct Proxy {
    port: Port,
    mode: watch::Sender<Mode>,
    /// Increased to close all connections.
    epoch: watch::Sender<usize>,
    /// The port of the server, and whether connections are closed with a reset.
    server: Arc<AtomicU16>,
    reset: Arc<AtomicBool>,
    cuts: Arc<AtomicUsize>,
    delay: Delay,
    task: JoinHandle<()>,
}

#[derive(Clone)]
struct Settings {
    mode: watch::Receiver<Mode>,
    epoch: watch::Receiver<usize>,
    packets: Arc<AtomicUsize>,
    delay: Delay,
    cuts: Arc<AtomicUsize>,
}

impl Proxy {
    /// Starts a proxy to a port on 127.0.0.1.
    pub async fn to(server: u16) -> Self {
        let port = Port::take();
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port.number())).await.unwrap();
        let (mode, epoch) = (watch::Sender::new(Mode::Pass), watch::Sender::new(0));
        let cuts = Arc::new(AtomicUsize::new(0));
        let (modes, epochs) = (mode.subscribe(), epoch.subscribe());
        let delay = Delay::default();
        let settings =
            Settings { mode: modes, epoch: epochs, packets: Arc::default(), delay: delay.clone(), cuts: cuts.clone() };
        let (server, reset) = (Arc::new(AtomicU16::new(server)), Arc::new(AtomicBool::default()));
        let (target, resets) = (server.clone(), reset.clone());
        let task = tokio::spawn(async move {
            loop {
                let (mut client, _) = listener.accept().await.unwrap();
                let (mut settings, resets) = (settings.clone(), resets.clone());
                settings.epoch.mark_unchanged();
                let server = target.load(Ordering::Relaxed);
                tokio::spawn(async move {
                    // If the server is unavailable, the connection of the process is closed.
                    let Ok(mut server) = TcpStream::connect((Ipv4Addr::LOCALHOST, server)).await else { return };
                    let mut over = settings.epoch.clone();
                    tokio::select! {
                        biased;
                        _ = over.changed() => {}
                        _ = forward(&mut client, &mut server, &settings) => {}
                    }
                    if resets.load(Ordering::Relaxed) {
                        let _ = (client.set_zero_linger(), server.set_zero_linger());
                    }
                });
            }
        });
        Self { port, mode, epoch, server, reset, cuts, delay, task }
    }

    /// Forwards new connections to another port.
    pub fn redirect_to(&self, server: u16) {
        self.server.store(server, Ordering::Relaxed);
    }

    /// The port of the proxy.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// Changes the mode, also for open connections.
    pub fn set_mode(&self, mode: Mode) {
        self.mode.send_replace(mode);
    }

    /// Delays the next packet from the process that contains these bytes, and what follows on its connection.
    pub fn delay_next(&self, bytes: &'static [u8], delay: Duration) {
        *self.delay.lock().unwrap() = Some((bytes, delay));
    }

    /// Whether the packet that [`Self::delay_next`] waits for has not come yet.
    pub fn will_delay(&self) -> bool {
        self.delay.lock().unwrap().is_some()
    }

    /// Closes all connections.
    pub fn cut(&self) {
        self.cuts.fetch_add(1, Ordering::Relaxed);
        self.epoch.send_modify(|epoch| *epoch += 1);
    }

    /// Closes all connections with a reset. Later ones are also closed with a reset.
    pub fn reset(&self) {
        self.reset.store(true, Ordering::Relaxed);
        self.cut();
    }

    /// How often connections were closed.
    pub fn cuts(&self) -> usize {
        self.cuts.load(Ordering::Relaxed)
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Settings {
    /// The number of bytes to read next. Waits first if the connection is throttled.
    async fn bytes_per_read(&self) -> usize {
        let mode = *self.mode.borrow();
        let Mode::Throttle(bytes) = mode else { return BUFFER_BYTES };
        tokio::time::sleep(THROTTLE_INTERVAL).await;
        bytes
    }
}

/// Forwards data in both directions until either side or the mode closes the connection.
async fn forward(client: &mut TcpStream, server: &mut TcpStream, settings: &Settings) -> std::io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let (mute, muted) = watch::channel(false);
    let requests = async {
        let mut buffer = vec![0; BUFFER_BYTES];
        loop {
            let limit = settings.bytes_per_read().await;
            let count = from_client.read(&mut buffer[..limit]).await?;
            if count == 0 {
                return std::io::Result::Ok(());
            }
            let is_in_packet = |bytes: &[u8]| buffer[..count].windows(bytes.len()).any(|window| window == bytes);
            let delay = settings.delay.lock().unwrap().take_if(|(bytes, _)| is_in_packet(bytes));
            if let Some((_, delay)) = delay {
                tokio::time::sleep(delay).await;
            }
            let mode = *settings.mode.borrow();
            match mode {
                Mode::DropRequests | Mode::BlackHole => continue,
                Mode::LoseReplies(every) if settings.packets.fetch_add(1, Ordering::Relaxed) % every == every - 1 => {
                    mute.send_replace(true);
                    to_server.write_all(&buffer[..count]).await?;
                    tokio::time::sleep(EXECUTION_TIME).await;
                    settings.cuts.fetch_add(1, Ordering::Relaxed);
                    return Ok(());
                }
                _ => to_server.write_all(&buffer[..count]).await?,
            }
        }
    };
    let replies = async {
        let mut buffer = vec![0; BUFFER_BYTES];
        loop {
            let limit = settings.bytes_per_read().await;
            let count = from_server.read(&mut buffer[..limit]).await?;
            if count == 0 {
                return std::io::Result::Ok(());
            }
            let mode = *settings.mode.borrow();
            if let Mode::SlowReplies(delay) = mode {
                tokio::time::sleep(delay).await;
            }
            if !*muted.borrow() && *settings.mode.borrow() != Mode::BlackHole {
                to_client.write_all(&buffer[..count]).await?;
            }
        }
    };
    tokio::select! {
        biased;
        ended = requests => ended,
        ended = replies => ended,
    }
}
