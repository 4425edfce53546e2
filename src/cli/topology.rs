//! `recadero topology`: declares or checks the exchanges and queues, without running the service.

use crate::config::AmqpOptions;

/// Declare or check the exchanges and queues in RabbitMQ
///
/// `recadero serve` declares them at startup. Use this command if the service's RabbitMQ user has no permission to
/// configure, and set RECADERO_DECLARE=false for the service.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    amqp: AmqpOptions,
    /// Only check them; fail if one is missing or different
    #[arg(long)]
    check: bool,
}

/// Declares the exchanges and queues, or only checks them.
pub fn run(options: Options) -> anyhow::Result<()> {
    let amqp = options.amqp.check("topology")?;
    super::block_on(async {
        let report = recadero_amqp::prepare(&amqp.url, &amqp.topology, !options.check).await?;
        print!("{report}");
        Ok(())
    })
}
