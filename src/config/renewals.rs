//! Lets new connections use passwords, certificates and roots whose files have changed since the start.
//!
//! The options of a server are parsed again as a whole, so a changed file gets the same checks as at the start.

use std::sync::Arc;

use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;

use super::{ConfigError, ServeOptions, Settings, options, servers};

impl ServeOptions {
    /// Lets the settings of RabbitMQ, the SMTP server and the egress proxy follow their files.
    pub(crate) fn renew(&self, settings: &mut Settings) {
        let amqp = self.renewal("amqp-", |options| Ok(options.only::<options::RabbitMq>().check("")?.url));
        settings.amqp.url = settings.amqp.url.clone().renewing(amqp);
        if let Some(mail) = &mut settings.mail {
            let read = |options: &Self| servers::smtp(&options.only().parse()?)?.ok_or_else(|| is_empty("smtp-url"));
            mail.relay = mail.relay.clone().renewing(self.renewal("smtp-", read));
        }
        let read = |options: &Self| options.deliveries()?.egress_proxy.ok_or_else(|| is_empty("egress-proxy"));
        settings.egress.proxy =
            settings.egress.proxy.take().map(|proxy| proxy.renewing(self.renewal("egress-proxy", read)));
    }

    /// The additional roots for deliveries.
    pub(crate) fn renewal_of_roots(&self) -> Renewal<Arc<[u8]>> {
        self.renewal("ca-file", |options| Ok(options.deliveries()?.ca_file.ok_or_else(|| is_empty("ca-file"))?.into()))
    }

    /// Reads something again if an option whose flag begins with `prefix` names a file.
    pub(crate) fn renewal<T: Clone>(
        &self,
        prefix: &str,
        read: impl Fn(&Self) -> Result<T, ConfigError> + Send + Sync + 'static,
    ) -> Renewal<T> {
        if !self.has_file(prefix) {
            return Renewal::default();
        }
        let options = self.clone();
        Renewal::new(Clock::system(), move || read(&options).map_err(|error| error.to_string()))
    }

    fn deliveries(&self) -> Result<options::Deliveries, ConfigError> {
        self.only().parse()
    }
}

fn is_empty(option: &str) -> ConfigError {
    ConfigError::new(option, "is empty")
}
