//! The lane generations of an endpoint.

use std::collections::VecDeque;

use recadero_core::store::records::LANE_GENERATIONS_MAX;

/// The lane generations of an endpoint.
pub struct LaneGenerations {
    /// Those whose events have not all left, and the newest one, oldest first. Only the lanes of the oldest can be due.
    active: VecDeque<LaneGeneration>,
    /// The others and when they ended, as long as their lanes are stored.
    pub ended: Vec<(LaneGeneration, u64)>,
}

/// The lanes that an endpoint had between two changes of their number.
pub struct LaneGeneration {
    pub number: u32,
    pub lanes: u16,
    /// The number of the first event that it can have.
    pub first_seq: u64,
    /// Whether it ever had an event.
    is_used: bool,
}

impl LaneGenerations {
    pub fn new(lanes: u16) -> Self {
        let first = LaneGeneration { number: 1, lanes, first_seq: 1, is_used: false };
        Self { active: VecDeque::from([first]), ended: Vec::new() }
    }

    /// The number of the oldest generation that has not ended.
    pub fn oldest(&self) -> u32 {
        self.active.front().expect("the newest generation never ends").number
    }

    /// The generation that new events go to.
    pub fn newest(&self) -> &LaneGeneration {
        self.active.back().expect("the newest generation never ends")
    }

    /// Whether the newest generation has more lanes than the oldest.
    pub fn adds_lanes(&self) -> bool {
        self.active.front().is_some_and(|oldest| self.newest().lanes > oldest.lanes)
    }

    /// All generations whose lanes are stored.
    pub fn stored(&self) -> impl Iterator<Item = &LaneGeneration> {
        self.ended.iter().map(|(generation, _)| generation).chain(&self.active)
    }

    /// The generation that has the events around this number, or the oldest one if that has ended.
    pub fn of_event(&self, seq: u64) -> &LaneGeneration {
        let own = self.active.iter().rfind(|generation| generation.first_seq <= seq);
        own.or(self.active.front()).expect("the newest generation never ends")
    }

    /// Changes the number of lanes for events from `first_seq` on. Returns `false` if there are too many generations.
    #[must_use]
    pub fn change_lanes(&mut self, lanes: u16, first_seq: u64) -> bool {
        let is_only = self.active.len() == 1;
        let newest = self.active.back_mut().expect("the newest generation never ends");
        if newest.lanes == lanes {
            return true;
        }
        if !newest.is_used && !is_only {
            newest.lanes = lanes;
            return true;
        }
        let number = newest.number + 1;
        if self.active.len() >= LANE_GENERATIONS_MAX {
            return false;
        }
        self.active.push_back(LaneGeneration { number, lanes, first_seq, is_used: false });
        true
    }

    /// Records that a generation has an event.
    pub fn mark_used(&mut self, number: u32) {
        if let Some(generation) = self.active.iter_mut().find(|generation| generation.number == number) {
            generation.is_used = true;
        }
    }

    /// Records that the event with this number has moved to the newest generation, as have all later ones.
    pub fn extend_newest(&mut self, first_seq: u64) {
        let newest = self.active.back_mut().expect("the newest generation never ends");
        newest.first_seq = first_seq;
        newest.is_used = true;
    }

    /// The numbers of the generations between the oldest and the newest.
    pub fn in_between(&self) -> Vec<u32> {
        let newer = self.active.iter().skip(1).map(|generation| generation.number);
        newer.filter(|number| *number != self.newest().number).collect()
    }

    /// Removes one of these.
    pub fn remove(&mut self, number: u32) {
        self.active.retain(|generation| generation.number != number);
    }

    /// Ends the oldest generation, unless it is the only one. Returns whether it has ended.
    pub fn end_oldest(&mut self, now_ms: u64) -> bool {
        if self.active.len() == 1 {
            return false;
        }
        // A generation that was never used has no lanes.
        if let Some(ended) = self.active.pop_front().filter(|ended| ended.is_used) {
            self.ended.push((ended, now_ms));
        }
        true
    }
}
