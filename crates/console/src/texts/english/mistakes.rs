//! Why a signature is not valid, in English. The API says the same.

use recadero_core::webhook::sign::Mistake;

use crate::texts::sentence_case;

pub fn mistake(mistake: &Mistake) -> String {
    sentence_case(&mistake.to_string().replace('`', ""))
}
