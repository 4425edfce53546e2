//! The threads of the API and the console.
//!
//! They have a lower priority than the threads that deliver events. When all cores are busy, the operating system runs
//! deliveries first, however many requests clients send.

use std::io;
use std::pin::pin;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{self, Next};
use axum::response::Response;
use futures_util::future::poll_fn;
use tokio::net::TcpListener;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinHandle;

/// How much lower the priority is, as a nice value. A thread with 0 gets about nine times the CPU time of one with 10.
const NICENESS: i32 = 10;

pub struct ApiThreads(Option<Runtime>);

impl ApiThreads {
    pub fn start() -> io::Result<Self> {
        let mut builder = Builder::new_multi_thread();
        builder.thread_name("recadero-api").on_thread_start(lower_priority).enable_all();
        builder.build().map(|runtime| Self(Some(runtime)))
    }

    /// Runs a server on these threads. `serve` gets the listener and the routes.
    pub fn spawn<F>(
        &self,
        listener: TcpListener,
        routes: Router,
        serve: impl FnOnce(TcpListener, Router) -> F + Send + 'static,
    ) -> io::Result<JoinHandle<io::Result<()>>>
    where
        F: Future<Output = ()> + Send,
    {
        let routes = routes.layer(middleware::from_fn_with_state(Handle::current(), spawn_elsewhere));
        let listener = listener.into_std()?;
        let runtime = self.0.as_ref().expect("only dropping the value removes it");
        Ok(runtime.spawn(async move {
            serve(TcpListener::from_std(listener)?, routes).await;
            Ok(())
        }))
    }
}

impl Drop for ApiThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Processes a request here, but runs the tasks that it spawns on another runtime. Some of them drive connections to
/// Redis, RabbitMQ and receivers, which deliveries use as well.
async fn spawn_elsewhere(State(runtime): State<Handle>, request: Request, next: Next) -> Response {
    let mut response = pin!(next.run(request));
    poll_fn(|context| {
        let _guard = runtime.enter();
        response.as_mut().poll(context)
    })
    .await
}

/// Lowers the priority of the current thread. Elsewhere than on Linux, this would affect the whole process.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::setpriority_process(None, NICENESS) {
        tracing::warn!(%error, "cannot lower the priority of the API's threads");
    }
}
