//! A queue in which workspaces take turns, however many items each of them has.
//!
//! Rejected: one queue in the order of arrival. A workspace whose thousand endpoints fail at once would be ahead of
//! everyone who came later.

use std::collections::{BTreeMap, VecDeque};

use recadero_core::ids::WorkspaceId;

/// Items of workspaces that take turns.
#[derive(Debug)]
pub struct Turns<T> {
    /// The items of each workspace in the order of their arrival. No list is empty.
    items: BTreeMap<WorkspaceId, VecDeque<T>>,
    /// The workspaces in `items`, in the order of their turns.
    order: VecDeque<WorkspaceId>,
    len: usize,
}

impl<T> Default for Turns<T> {
    fn default() -> Self {
        Self { items: BTreeMap::new(), order: VecDeque::new(), len: 0 }
    }
}

impl<T> Turns<T> {
    /// The number of items.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there are no items.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number of workspaces that have items.
    pub fn workspaces(&self) -> usize {
        self.order.len()
    }

    /// The number of items of one workspace.
    pub fn len_of(&self, workspace: &WorkspaceId) -> usize {
        self.items.get(workspace).map_or(0, VecDeque::len)
    }

    /// Whether any other workspace has items.
    pub fn has_others(&self, workspace: &WorkspaceId) -> bool {
        self.order.len() > usize::from(self.items.contains_key(workspace))
    }

    pub fn push(&mut self, workspace: WorkspaceId, item: T) {
        self.len += 1;
        match self.items.get_mut(&workspace) {
            Some(items) => items.push_back(item),
            None => {
                self.order.push_back(workspace.clone());
                self.items.insert(workspace, [item].into());
            }
        }
    }

    /// Removes an item of the first workspace in turn for which `has_turn` returns true.
    pub fn pop(&mut self, has_turn: impl Fn(&WorkspaceId) -> bool) -> Option<T> {
        let turn = self.order.iter().position(has_turn)?;
        let workspace = self.order.remove(turn)?;
        let items = self.items.get_mut(&workspace)?;
        let item = items.pop_front()?;
        self.len -= 1;
        if items.is_empty() {
            self.items.remove(&workspace);
        } else {
            self.order.push_back(workspace);
        }
        Some(item)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workspaces_take_turns_and_their_items_keep_their_order() {
        let mut turns = Turns::default();
        let [a, b, c] = ["a", "b", "c"].map(WorkspaceId::trusted);
        for (workspace, count) in [(&a, 100), (&b, 2), (&c, 1)] {
            (0..count).for_each(|number| turns.push(workspace.clone(), (workspace.clone(), number)));
        }
        let next: Vec<_> = (0..6).map(|_| turns.pop(|_| true).unwrap()).collect();
        let expected = [(&a, 0), (&b, 0), (&c, 0), (&a, 1), (&b, 1), (&a, 2)];
        assert_eq!(next, expected.map(|(workspace, number)| (workspace.clone(), number)));
        assert_eq!((turns.len(), turns.len_of(&a), turns.len_of(&b)), (97, 97, 0));
        assert_eq!((turns.has_others(&a), turns.has_others(&b)), (false, true));
        assert!(turns.pop(|workspace| *workspace != a).is_none());
    }
}
