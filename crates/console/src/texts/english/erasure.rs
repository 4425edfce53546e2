//! Erasing the data of a contact, in English.

use crate::texts::erasure::Erasure;

pub const ERASURE: Erasure = Erasure {
    title: "Erase contact data",
    intro: "Use this when a contact asks you to erase their personal data. It applies to all webhooks of this workspace.",
    no_contact: "Enter the ID of the contact.",
    next: "Continue",
    question: |contact| format!("Erase the data of contact {contact}?"),
    effect: "We erase the contact's events and what identifies the contact in the log. Queued events are not sent any more, \
             and earlier events cannot be resent.",
    no_effect: "Data that your endpoints have already received is not erased. New events of the contact are sent as usual.",
    erase: "Erase data",
    receipt: "Erasure receipt",
    complete: "The contact's data was erased.",
    incomplete: "There is too much data for one step. This receipt covers only the part that was erased now.",
    erase_rest: "Erase the rest",
    ended: "Erased at",
    waiting_events: "Queued events",
    payloads: "Delivered or skipped events",
    attempts: "Log entries",
};
