//! Why a signature is not valid, in English. The API says the same.

use crate::console::texts::sentence_case;
use crate::webhook::sign::Mistake;

pub fn mistake(mistake: &Mistake) -> String {
    sentence_case(&mistake.to_string().replace('`', ""))
}
