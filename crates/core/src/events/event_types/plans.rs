//! Event types that only some plans include.

use std::collections::BTreeMap;

use super::EventTypes;
use crate::ids::EventType;
use crate::settings::policy::Plans;

/// The plans that include each event type. Routers use it, so a subscription to all types has only those of the
/// workspace's plan.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PlansByType {
    /// The plans of all types without plans of their own.
    all: Plans,
    /// Usually empty.
    limited: BTreeMap<EventType, Plans>,
}

impl PlansByType {
    /// Restricts the plans that include webhooks to those of each type.
    pub fn new(types: &EventTypes, all: Plans) -> Self {
        let limited = types.descriptions().iter().filter(|description| !description.plans.is_empty());
        let limited = limited.map(|description| {
            let entitled = description.plans.iter().filter(|plan| all.includes_webhooks(Some(plan))).cloned().collect();
            (description.event_type.clone(), Plans { entitled, default: all.default.clone() })
        });
        Self { limited: limited.collect(), all }
    }

    /// The plans that include an event type.
    pub fn of(&self, event_type: &EventType) -> &Plans {
        self.limited.get(event_type).unwrap_or(&self.all)
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Description, KNOWN_EVENT_TYPES};
    use super::*;
    use crate::settings::policy::Policy;

    #[test]
    fn a_type_with_plans_is_only_in_those_that_include_webhooks_as_well() {
        let plans = ["enterprise", "free"].map(str::to_owned).to_vec();
        let limited = Description { plans, ..Description::from(&KNOWN_EVENT_TYPES[0]) };
        let types = EventTypes::with_descriptions([], [limited.clone()]);
        let by_type = PlansByType::new(&types, Policy::default().plans);
        let includes = |event_type: &EventType, plan| by_type.of(event_type).includes_webhooks(Some(plan));
        let other = EventType::trusted(KNOWN_EVENT_TYPES[1].event_type);
        for (plan, in_limited, in_other) in
            [("enterprise", true, true), ("advanced", false, true), ("free", false, false)]
        {
            assert_eq!((includes(&limited.event_type, plan), includes(&other, plan)), (in_limited, in_other), "{plan}");
        }
        let by_type = PlansByType::new(&types, Plans { entitled: vec!["*".to_owned()], default: "none".to_owned() });
        let includes = |plan| [&limited.event_type, &other].map(|it| by_type.of(it).includes_webhooks(plan));
        assert_eq!([includes(Some("free")), includes(None)], [[true, true], [false, true]]);
    }
}
