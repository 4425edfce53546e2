//! `recadero openapi`: prints the OpenAPI document for generators and gateways.

use recadero_api::document::openapi::{Installation, streamed};

use crate::config::{CatalogueOptions, DocumentServerOptions};

/// Print the OpenAPI document of the HTTP API and of the webhooks
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    catalogue: CatalogueOptions,
    #[command(flatten)]
    server: DocumentServerOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let installation = Installation { event_types: &options.catalogue.check()?, allow_http: false };
    println!("{}", serde_json::to_string_pretty(&streamed(&installation, options.server.check()?.as_ref()))?);
    Ok(())
}
