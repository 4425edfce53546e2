//! The [`store`] in the memory of one process. It is a package of its own because `recadero serve` does not use it, so
//! the profile `release` need not optimise it.

pub mod store;

use recadero_core::{clock, decide, testing};
