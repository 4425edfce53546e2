//! Finds the old keys that records in the journals need. A rotation leaves those as they are, because they soon leave.

use std::collections::BTreeSet;

use recadero_core::ids::Partition;
use recadero_core::store::Result;
use recadero_core::store::journal::Record;

use super::scripts::{ElementsReply, ReadJournal};
use crate::RedisStore;

impl RedisStore {
    /// The ids of the keys, apart from the first, without which a waiting record could not be read.
    pub async fn keys_of_journals(&self) -> Result<BTreeSet<String>> {
        let lacking = self.encryption.without_each_old_key();
        let lacking: Vec<_> = lacking.map(|(key, encryption)| (key, Self { encryption, ..self.clone() })).collect();
        let can_read = |store: &Self, element: &[u8]| store.read_element(element, 0).1 != Record::Unreadable;
        let mut needed = BTreeSet::new();
        for partition in (0..self.partitions).map(Partition) {
            let mut examined = 0;
            while needed.len() < lacking.len() {
                let call = self.call(&ReadJournal { partition: self.journal_keys(partition), after: Some(examined) });
                let ElementsReply { removed, elements, has_more, .. } = self.connections.run(&call).await?;
                examined = removed.max(examined);
                for element in elements {
                    for (key, store) in &lacking {
                        if !can_read(store, &element) && can_read(self, &element) {
                            needed.insert((*key).to_owned());
                        }
                    }
                    examined += 1;
                }
                if !has_more {
                    break;
                }
            }
        }
        Ok(needed)
    }
}
