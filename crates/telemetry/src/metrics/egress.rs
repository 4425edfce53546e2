//! The gauge of a deliverer's egress outages.

use prometheus::IntGaugeVec;
use recadero_core::attempts::egress::{Cause, Fault, Stage};

use super::factory::{Factory, options};

pub struct EgressMetrics(IntGaugeVec);

impl EgressMetrics {
    pub fn new(make: &Factory<'_>) -> Self {
        let help = "1 while this deliverer cannot reach receivers because of an outage on our side. It stays 1 after \
                 the deliverer has left its lanes to the others";
        let metrics =
            Self(make.register(IntGaugeVec::new(options("egress_outage", help), &["reason", "stage", "cause"])));
        metrics.set(&[]);
        metrics
    }

    pub fn set(&self, faults: &[Fault]) {
        for stage in Stage::ALL {
            for cause in Cause::ALL {
                let labels = [stage.shortage().as_str(), stage.as_str(), cause.as_str()];
                let is_present = faults.iter().any(|it| it.stage == stage && it.cause.as_str() == cause.as_str());
                self.0.with_label_values(&labels).set(is_present.into());
            }
        }
    }
}
