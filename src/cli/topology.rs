//! `recadero topology`: declares or checks the exchanges and queues, without running the service.

use recadero_amqp::SourceStatus;

use crate::config::{AmqpOptions, SourcesOptions};

/// Declare or check the exchanges and queues in RabbitMQ
///
/// `recadero serve` declares them at startup. Use this command if the service's RabbitMQ user has no permission to
/// configure, and set RECADERO_DECLARE=false for the service. It also binds the exchanges of sources.
///
/// If the exchange of a source cannot be bound, it warns and binds the others. If RabbitMQ's permissions do not allow
/// checking an exchange or a queue, that is assumed to exist.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    amqp: AmqpOptions,
    #[command(flatten)]
    sources: SourcesOptions,
    /// Only check them; fail if one is missing or different
    #[arg(long)]
    check: bool,
}

/// Declares the exchanges and queues, or only checks them.
pub fn run(options: Options) -> anyhow::Result<()> {
    let amqp = options.amqp.check("topology")?;
    let sources = options.sources.check(&amqp.topology)?;
    super::block_on(async {
        let report = recadero_amqp::prepare(&amqp.url, &amqp.topology, !options.check).await?;
        print!("{report}");
        let statuses = recadero_amqp::prepare_sources(&amqp.url, &amqp.topology, &sources, !options.check).await?;
        let note = if options.check { " (AMQP cannot check bindings)" } else { "" };
        let mut problems = Vec::new();
        for SourceStatus { exchange, problem, .. } in statuses {
            match problem {
                None => println!("the bindings of the exchange {exchange}{note}"),
                Some(problem) => problems.push(problem),
            }
        }
        anyhow::ensure!(!options.check || problems.is_empty(), "{}", problems.join("; "));
        // An installation must not fail with one of its sources.
        problems.iter().for_each(|problem| eprintln!("warning: {problem}"));
        Ok(())
    })
}
