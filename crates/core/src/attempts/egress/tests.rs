use super::witnesses::{Origin, Witness, Witnesses};
use super::*;
use crate::ids::WorkspaceId;

const CONNECT: Suspicion = Suspicion::Stage(Stage::Connect, Some(Network::Public), Port::Https);

fn witness(workspace: &str, host: &str) -> Witness {
    Witness {
        workspace: WorkspaceId::trusted(workspace),
        origin: Origin::of(&format!("https://{host}/secret?key=secret").parse().unwrap()),
        network: Some(Network::Public),
        worked_ms: Some(1),
        wants_certificate: false,
    }
}

/// One workspace and host per letter: works, has Died, has died and raised a Suspicion, is Private and works, works on an
/// Other port, or has Never worked.
fn verdict_among(hosts: &str, suspicion: Suspicion) -> Verdict {
    let mut witnesses = Witnesses::default();
    for (number, kind) in hosts.chars().enumerate() {
        let name = format!("{kind}{number}");
        let mut witness = witness(&name, &name);
        match kind {
            's' => assert!(!witnesses.record_failure(&witness.origin, &witness.workspace)),
            'p' => witness.network = Some(Network::Private),
            'o' => witness = self::witness(&name, &format!("{name}:8443")),
            'n' => witness.worked_ms = None,
            _ => {}
        }
        witnesses.add(witness);
    }
    let panel = witnesses.panel(suspicion);
    let passed = panel.witnesses.iter().filter(|it| it.workspace.as_str().starts_with(['w', 'p', 'o'])).count();
    panel.verdict(passed, panel.witnesses.len() - passed)
}

#[test]
fn a_failure_is_ours_while_most_controls_fail() {
    for hosts in ["sdd", "ssssss", "wsssss", "wwwdddd"] {
        assert_eq!(verdict_among(hosts, CONNECT), Verdict::Ours, "{hosts}");
    }
    assert_eq!(verdict_among("sd", CONNECT), Verdict::NoEvidence);
}

#[test]
fn neither_three_workspaces_nor_many_dead_receivers_outvote_witnesses_that_work() {
    for hosts in ["wwwddds", "wwdds", "wwwwwwwwddd", "wwssssssssss"] {
        assert_eq!(verdict_among(hosts, CONNECT), Verdict::Theirs, "{hosts}");
    }
}

#[test]
fn hosts_that_have_never_worked_show_an_outage_only_if_nothing_works() {
    assert_eq!(verdict_among("nnn", CONNECT), Verdict::Ours);
    assert_eq!(verdict_among("wnnnnnnnn", CONNECT), Verdict::Theirs);
}

#[test]
fn a_private_address_does_not_vouch_for_a_public_one() {
    assert_eq!(verdict_among("ssspppp", CONNECT), Verdict::Ours);
    assert_eq!(verdict_among("ssspppp", Suspicion::Stage(Stage::Lookup, None, Port::Https)), Verdict::Ours);
    assert_eq!(verdict_among("sppp", CONNECT), Verdict::NoEvidence);
    assert_eq!(
        verdict_among("ssspppp", Suspicion::Stage(Stage::Connect, Some(Network::Private), Port::Https)),
        Verdict::Theirs
    );
}

#[test]
fn another_port_does_not_vouch_for_443() {
    assert_eq!(verdict_among("sssoooo", CONNECT), Verdict::Ours);
    assert_eq!(["ssoooo", "nnnooo"].map(|hosts| verdict_among(hosts, CONNECT)), [Verdict::Theirs; 2]);
}

#[test]
fn one_tunnel_that_opens_shows_that_the_credentials_are_right() {
    let verdicts = ["swdd", "sd", "ss"].map(|hosts| verdict_among(hosts, Suspicion::ProxyCredentials));
    assert_eq!(verdicts, [Verdict::Theirs, Verdict::Ours, Verdict::NoEvidence]);
}

#[test]
fn a_workspace_or_a_host_counts_once_and_displaces_nobody() {
    let mut witnesses = Witnesses::default();
    witnesses.add(witness("quiet", "quiet.example"));
    for number in 0..200 {
        witnesses.add(witness("large", &format!("h{number}.example")));
        witnesses.add(witness(&format!("w{number}"), &format!("shared.example:{}", 1 + number % 3)));
    }
    let panel = witnesses.panel(CONNECT);
    let origins: Vec<_> = panel.witnesses.iter().map(|it| it.origin.url().as_str()).collect();
    assert_eq!(origins, ["https://shared.example:2/", "https://h199.example/", "https://quiet.example/"]);
}

#[test]
fn a_first_failure_needs_fresh_controls_and_an_attempt_from_within_an_outage_stays_excused() {
    let at = Duration::from_secs;
    let mut evidence = Evidence::default();
    evidence.record(Verdict::Theirs, at(10), at(11));
    assert_eq!([10, 12].map(|began| evidence.verdict(at(began), false)), [Some(Verdict::Theirs), None]);
    assert_eq!([15, 16].map(|began| evidence.verdict(at(began), true)), [Some(Verdict::Theirs), None]);
    evidence.record(Verdict::Ours, at(20), at(22));
    assert!(evidence.is_outage(at(23)) && !evidence.is_outage(at(33)));
    evidence.record(Verdict::Theirs, at(24), at(24));
    assert!(!evidence.is_outage(at(25)));
    assert_eq!([23, 33].map(|began| evidence.verdict(at(began), false)), [Some(Verdict::Ours), None]);
}
