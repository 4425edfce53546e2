//! The search in a Redis store with many customers.

use recadero_core::store::short_forms::ShortForms;
use std::time::Instant;

use futures_util::{StreamExt, stream};
use recadero_core::parsing::search_text::SearchText;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::{Config, Workspace};
use recadero_core::store::search::Search;

use super::backends::open_redis;
use super::store_fixture::{ep, ws};

const WORKSPACES: usize = 10_000;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn support_finds_a_customer_by_name_address_and_description_among_ten_thousand_workspaces() {
    let opened = open_redis(Policy::default()).await;
    let (store, server) = (&opened.store, opened.server.as_ref().expect("a server"));
    let create = async |number: usize| {
        let (name, address, description) = match number {
            7_431 => ("Ferretería Núñez".to_owned(), "Ana.Lim@correo.example".to_owned(), "Envíos del almacén"),
            _ => (format!("Panadería {number}"), format!("owner{number}@shop.example"), "Sincronización del CRM"),
        };
        let id = ws(&format!("w{number}"));
        let record = Workspace { name, notify: vec![address], ..Workspace::default() };
        store.put_workspace(&id, &record).await.expect("put_workspace");
        let config = Config { description: description.to_owned(), ..Config::for_tests() };
        store.put_endpoint(&id, &ep("ep_a"), &config).await.expect("put_endpoint");
    };
    stream::iter(0..WORKSPACES).for_each_concurrent(32, create).await;

    for typed in ["ferreteria nunez", "ana.lim@correo.example", "ENVIOS DEL ALMACEN"] {
        server.query(&["CONFIG", "RESETSTAT"]).await.expect("CONFIG");
        let (search, started) = (Search::new(SearchText::new(typed).expect("not blank"), 25), Instant::now());
        let found = store.search(&search).await.expect("search");
        println!("{typed:?} among {WORKSPACES} workspaces: {:?}", started.elapsed());
        let owners = found.workspaces.iter().chain(found.endpoints.iter().map(|(workspace, _)| workspace));
        assert_eq!(owners.collect::<Vec<_>>(), [&ws("w7431")], "{typed}");
        assert_eq!((found.records, found.next), (2 * WORKSPACES, None), "one step examines each record once");

        let stats = server.query(&["INFO", "stats"]).await.expect("INFO");
        let stats: String = redis::from_redis_value(stats).expect("a string");
        let commands = stats.lines().find_map(|line| line.strip_prefix("total_commands_processed:"));
        let commands: usize = commands.expect("the count").trim().parse().expect("a number");
        assert!(commands < 2 * WORKSPACES + 100, "{commands} commands: more than two for each workspace");
    }
}
