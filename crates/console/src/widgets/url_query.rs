//! The queries of links to filtered and sorted lists.

/// Encodes parameters as the query of a URL, without the empty ones.
pub fn url_query<V: AsRef<str>>(pairs: impl IntoIterator<Item = (&'static str, V)>) -> String {
    let pairs = pairs.into_iter().filter(|(_, value)| !value.as_ref().is_empty());
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

/// A path with these parameters, and without a question mark if all are empty.
pub fn with_query<V: AsRef<str>>(path: &str, pairs: impl IntoIterator<Item = (&'static str, V)>) -> String {
    let query = url_query(pairs);
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}
