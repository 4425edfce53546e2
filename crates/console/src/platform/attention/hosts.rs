//! The selected webhooks, grouped by host.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use recadero_api::Problem;
use recadero_api::request::page::Params;

use super::PAGE_ROWS;
use super::selection::{Entry, HOSTS, Selection, Tally};
use crate::texts::Texts;
use crate::widgets::list_page::{self, ListPage, PageLinks};

/// A page of the hosts, those with the most webhooks first.
pub struct Hosts {
    pub rows: Vec<HostRow>,
    pub links: PageLinks,
}

pub struct HostRow {
    pub host: String,
    /// The lists with the webhooks of this host.
    pub href: String,
    pub tally: Tally,
}

impl Hosts {
    /// `None` if the rows of the requested page are gone. `path` is that of the page.
    pub fn of(
        texts: &'static Texts,
        selection: &Selection,
        path: &str,
        selected: &[&Entry],
        params: &Params,
    ) -> Result<Option<Self>, Problem> {
        let mut tallies = BTreeMap::<&str, Tally>::new();
        for entry in selected {
            tallies.entry(&entry.host).or_default().add(entry);
        }
        let mut hosts: Vec<_> = tallies.into_iter().collect();
        hosts.sort_by_key(|(_, tally)| Reverse(tally.webhooks()));
        let seek = list_page::seek(params, |text| {
            let (webhooks, host) = text.split_once(' ')?;
            Some((webhooks.parse::<usize>().ok()?, host.to_owned()))
        })?;
        let rows = seek.select(hosts.into_iter(), PAGE_ROWS + 1, |(host, tally), (webhooks, other)| {
            webhooks.cmp(&tally.webhooks()).then(host.cmp(&other.as_str()))
        });
        let list = ListPage::new(&seek, rows, PAGE_ROWS, |(host, tally)| format!("{} {host}", tally.webhooks()));
        Ok(list.map(|list| {
            let links = list.links(texts, |cursor| selection.page_of(path, HOSTS, cursor));
            let row = |(host, tally): (&str, Tally)| HostRow {
                host: host.to_owned(),
                href: selection.on_host(path, host),
                tally,
            };
            Self { rows: list.rows.into_iter().map(row).collect(), links }
        }))
    }
}
