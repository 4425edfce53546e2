//! Who may see a page: sessions, signing in, and the checks of forms.

pub(crate) mod customer_view;
pub(crate) mod form;
pub(crate) mod gate;
mod platform_sign_in;
pub(crate) mod sign_in;
pub(crate) mod view_as_customer;
