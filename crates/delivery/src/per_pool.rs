//! One value for each pool, indexed by [`Pool`].

use std::ops::{Index, IndexMut};

use recadero_core::store::lease::Pool;

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct PerPool<T> {
    pub healthy: T,
    pub suspect: T,
}

impl<T> PerPool<T> {
    pub fn from_fn(value_of: impl Fn(Pool) -> T) -> Self {
        Self { healthy: value_of(Pool::Healthy), suspect: value_of(Pool::Suspect) }
    }
}

impl<T> Index<Pool> for PerPool<T> {
    type Output = T;

    fn index(&self, pool: Pool) -> &T {
        match pool {
            Pool::Healthy => &self.healthy,
            Pool::Suspect => &self.suspect,
        }
    }
}

impl<T> IndexMut<Pool> for PerPool<T> {
    fn index_mut(&mut self, pool: Pool) -> &mut T {
        match pool {
            Pool::Healthy => &mut self.healthy,
            Pool::Suspect => &mut self.suspect,
        }
    }
}
