//! `recadero openapi`: prints the OpenAPI document for generators and gateways.

use recadero_api::document::openapi::document;

use crate::config::CatalogueOptions;

/// Print the OpenAPI document of the HTTP API and of the webhooks
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    catalogue: CatalogueOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    println!("{}", document(&options.catalogue.check()?).to_pretty_json()?);
    Ok(())
}
