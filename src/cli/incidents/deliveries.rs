//! `recadero deliveries`: pauses and resumes all deliveries.

use reqwest::Method;

use crate::cli::client::{Api, Record};
use crate::cli::output::{self, printable};

/// Pause and resume all deliveries
///
/// These commands call the API. Pausing and resuming need an admin token.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    /// Stop all deliveries within two seconds, until they are resumed
    ///
    /// Events are still received, and wait in order. A pause uses no attempt and no error quota, and outlasts restarts. Nothing
    /// expires in Redis during it, or in the hour after it. A backlog that cannot continue in the archive keeps its limits on size.
    Pause(Arguments),
    /// Continue all deliveries within two seconds
    Resume(Arguments),
    /// Say whether deliveries are paused
    Status(Arguments),
}

#[derive(clap::Args, Clone)]
struct Arguments {
    /// Print the API's response as one line of JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    api: Api,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let (method, arguments) = match options.command {
        Command::Pause(arguments) => (Method::PUT, arguments),
        Command::Resume(arguments) => (Method::DELETE, arguments),
        Command::Status(arguments) => (Method::GET, arguments),
    };
    crate::cli::block_on(async {
        let pause = Record::parse(&arguments.api.client()?.send(method, "/v1/pause", None).await?)?;
        if pause.raw("note").is_some() {
            eprintln!("note: {}", printable(&pause.text("note")));
        }
        if arguments.json {
            output::print(&output::json_lines([&pause]))
        } else if pause.value("paused") == true {
            let since = printable(&pause.text("since"));
            output::print(&format!(
                "deliveries are paused since {since}; `recadero deliveries resume` continues them\n"
            ))
        } else {
            output::print("deliveries are running\n")
        }
    })
}
