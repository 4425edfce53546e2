//! Records that are stored as JSON.

pub(crate) fn to_json(record: &impl serde::Serialize) -> Vec<u8> {
    serde_json::to_vec(record).expect("a record can always be serialized")
}
