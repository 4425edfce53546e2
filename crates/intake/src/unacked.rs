//! Determines which acknowledgements to send for a subscription's settled messages.
//!
//! Messages are not always settled in queue order: a rejected message may wait to be published while events behind it
//! are already stored. One acknowledgement covers everything before the oldest unsettled message. Settled messages
//! behind that one are acknowledged individually, because AMQP has no ranges.

use std::collections::VecDeque;

use recadero_core::events::message::Tag;

/// The unacknowledged messages of a subscription, oldest first, and whether each is settled. Bounded by the prefetch.
#[derive(Default)]
pub(super) struct Unacked(VecDeque<(Tag, bool)>);

/// The acknowledgements to send. No message occurs twice, because RabbitMQ closes the channel for that.
#[derive(PartialEq, Eq, Default, Debug)]
pub(super) struct Acks {
    /// Acknowledge all messages up to and including this one.
    pub(super) up_to: Option<Tag>,
    /// Acknowledge these messages individually.
    pub(super) each: Vec<Tag>,
}

impl Unacked {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds delivered messages.
    pub(super) fn extend(&mut self, tags: impl IntoIterator<Item = Tag>) {
        self.0.extend(tags.into_iter().map(|tag| (tag, false)));
    }

    /// Marks messages that only need to be acknowledged.
    pub(super) fn settle(&mut self, tags: impl IntoIterator<Item = Tag>) {
        for tag in tags {
            if let Ok(index) = self.0.binary_search_by_key(&tag, |(tag, _)| *tag) {
                self.0[index].1 = true;
            }
        }
    }

    /// Removes messages that will not be acknowledged.
    pub(super) fn remove(&mut self, tags: &[Tag]) {
        self.0.retain(|(tag, _)| !tags.contains(tag));
    }

    /// Removes the settled messages and returns their acknowledgements.
    pub(super) fn take_acks(&mut self) -> Acks {
        let first_unsettled = self.0.iter().position(|(_, settled)| !settled).unwrap_or(self.0.len());
        let up_to = self.0.drain(..first_unsettled).next_back().map(|(tag, _)| tag);
        let mut each = Vec::new();
        if self.0.iter().any(|(_, settled)| *settled) {
            each.extend(self.0.iter().filter(|(_, settled)| *settled).map(|(tag, _)| *tag));
            self.0.retain(|(_, settled)| !settled);
        }
        Acks { up_to, each }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn messages_settled_in_order_take_one_acknowledgement() {
        let mut unacked = Unacked::default();
        unacked.extend((1..=5).map(Tag));
        unacked.settle((1..=5).map(Tag));
        assert_eq!(unacked.take_acks(), Acks { up_to: Some(Tag(5)), each: vec![] });
        assert_eq!(unacked.take_acks(), Acks::default());
    }

    #[test]
    fn messages_behind_an_unsettled_one_are_acknowledged_individually() {
        let mut unacked = Unacked::default();
        unacked.extend((1..=6).map(Tag));
        unacked.settle([1, 2, 4, 6].map(Tag));
        assert_eq!(unacked.take_acks(), Acks { up_to: Some(Tag(2)), each: vec![Tag(4), Tag(6)] });
        unacked.settle([Tag(3)]);
        assert_eq!(unacked.take_acks(), Acks { up_to: Some(Tag(3)), each: vec![] });
    }

    /// Behaves like RabbitMQ: a tag must be outstanding, and `up_to` includes all earlier ones.
    fn acknowledge(outstanding: &mut BTreeSet<Tag>, acks: Acks) -> BTreeSet<Tag> {
        let mut acknowledged = BTreeSet::new();
        if let Some(up_to) = acks.up_to {
            assert!(outstanding.contains(&up_to));
            let rest = outstanding.split_off(&Tag(up_to.0 + 1));
            acknowledged = std::mem::replace(outstanding, rest);
        }
        for tag in acks.each {
            assert!(outstanding.remove(&tag));
            acknowledged.insert(tag);
        }
        acknowledged
    }

    proptest! {
        #[test]
        fn each_settled_message_is_acknowledged_exactly_once(
            steps in prop::collection::vec((1u64..5, prop::collection::vec(1u64..40, 0..10), any::<bool>()), 1..12),
        ) {
            let (mut unacked, mut outstanding, mut next) = (Unacked::default(), BTreeSet::new(), 1);
            for (delivered, settled, given_up) in steps {
                let tags = (next..next + delivered).map(Tag);
                next += delivered;
                unacked.extend(tags.clone());
                outstanding.extend(tags);
                let settled = settled.into_iter().map(Tag);
                let mut settled: BTreeSet<Tag> = settled.filter(|tag| outstanding.contains(tag)).collect();
                unacked.settle(settled.iter().copied());
                if given_up && let Some(tag) = settled.pop_first() {
                    unacked.remove(&[tag]);
                    outstanding.remove(&tag);
                }
                prop_assert_eq!(acknowledge(&mut outstanding, unacked.take_acks()), settled);
            }
        }
    }
}
