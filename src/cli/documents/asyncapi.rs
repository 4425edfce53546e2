//! `recadero asyncapi`: prints the AsyncAPI document for generators and catalogues.

use crate::asyncapi::document;
use crate::config::CatalogueOptions;

/// Print the AsyncAPI document of the messages on RabbitMQ
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    catalogue: CatalogueOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    println!("{:#}", document(&options.catalogue.check()?));
    Ok(())
}
