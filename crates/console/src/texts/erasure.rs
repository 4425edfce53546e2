//! The texts about erasing the data of a contact.

use super::Text;

pub struct Erasure {
    pub title: Text,
    pub intro: Text,
    pub no_contact: Text,
    pub next: Text,
    /// With the id of the contact.
    pub question: fn(&str) -> String,
    pub effect: Text,
    /// What is not erased.
    pub no_effect: Text,
    pub erase: Text,
    pub receipt: Text,
    pub complete: Text,
    pub incomplete: Text,
    pub erase_rest: Text,
    pub ended: Text,
    pub waiting_events: Text,
    pub payloads: Text,
    pub attempts: Text,
}
