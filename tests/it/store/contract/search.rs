//! The search for workspaces and endpoints.

use recadero_core::parsing::search_text::SearchText;
use recadero_core::store::records::{Config, UrlPart, Workspace};
use recadero_core::store::search::Search;
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{StoreFixture, ep, ws};

promises! {
    a_search_finds_names_addresses_and_descriptions_whatever_their_case_and_accents,
    the_steps_of_a_search_are_bounded_and_find_everything_once,
}

async fn a_search_finds_names_addresses_and_descriptions_whatever_their_case_and_accents(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let notify = vec!["jefe@nunez.example".to_owned(), "Ana.Lim@correo.example".to_owned()];
    let record = Workspace { name: "Ferretería Núñez".to_owned(), notify, ..Workspace::default() };
    fixture.store.put_workspace(&ws("shop-1"), &record).await.expect("put_workspace");
    let (url, description) = ("https://crm.example/Hook".to_owned(), "Envíos del almacén".to_owned());
    let config = Config { url, description, ..Config::for_tests() };
    fixture.store.put_endpoint(&ws("never-set"), &ep("ep_a"), &config).await.expect("put_endpoint");
    for (typed, expected) in [
        ("ferreteria NUNEZ", "shop-1"),
        ("ana.lim@correo.example", "shop-1"),
        ("SHOP-1", "shop-1"),
        ("never", "never-set"),
        ("ENVIOS del almacen", "never-set/ep_a"),
        ("crm.example/hook", "never-set/ep_a"),
        ("crm.example/h", "never-set/ep_a"),
        ("ep_a", "never-set/ep_a"),
        ("ep_", ""),
        ("panadería", ""),
    ] {
        let search = Search { url_part: UrlPart::Whole, ..search(typed, 10) };
        let found = fixture.store.search(&search).await.expect("search");
        let endpoints = found.endpoints.iter().map(|(workspace, endpoint)| format!("{workspace}/{endpoint}"));
        let results: Vec<_> = found.workspaces.iter().map(ToString::to_string).chain(endpoints).collect();
        assert_eq!((&*results.join(" "), found.next), (expected, None), "{typed}");
    }
    for (typed, expected) in [("crm.exam", 1), ("https://crm.example/Hook", 1), ("crm.example/H", 0), ("Hook", 0)] {
        let searched = fixture.store.search(&search(typed, 10)).await.expect("search").endpoints;
        let found = fixture.store.find_endpoints(typed, UrlPart::Origin, 10).await.expect("find_endpoints");
        assert_eq!([searched.len(), found.require_complete().expect("complete").len()], [expected; 2], "{typed}");
    }
    let only_workspaces = Search { has_endpoints: false, ..search("envios", 10) };
    assert_eq!(fixture.store.search(&only_workspaces).await.expect("search").endpoints, []);
}

async fn the_steps_of_a_search_are_bounded_and_find_everything_once(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let ids: Vec<_> = (10..40).map(|number| ws(&format!("w{number}"))).collect();
    for id in &ids {
        let record = Workspace { name: "Tienda".to_owned(), ..Workspace::default() };
        fixture.store.put_workspace(id, &record).await.expect("put_workspace");
    }
    for first in [search("tienda", 4), Search { records_max: 4, ..search("tienda", 100) }] {
        let (mut step, mut all) = (first, Vec::new());
        loop {
            let found = fixture.store.search(&step).await.expect("search");
            assert!(found.workspaces.len() <= step.results_max && found.records <= step.records_max, "{found:?}");
            all.extend(found.workspaces);
            let Some(next) = found.next else { break };
            step.after = Some(next);
        }
        all.sort();
        assert_eq!(all, ids);
    }
}

fn search(typed: &str, results_max: usize) -> Search {
    Search::new(SearchText::new(typed).expect("not blank"), results_max)
}
