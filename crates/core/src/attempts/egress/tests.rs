use super::witnesses::{FailedProbe, Origin, Results, Witness, Witnesses};
use super::*;
use crate::ids::{EndpointId, WorkspaceId};

const NOW_MS: u64 = 100_000_000;

const CONNECT: Suspicion = Suspicion::Stage(Stage::Connect, Some(Network::Public), Port::Https);

fn witness(workspace: &str, host: &str) -> Witness {
    Witness {
        workspace: WorkspaceId::trusted(workspace),
        origin: Origin::of(&format!("https://{host}/secret?key=secret").parse().unwrap()),
        network: Some(Network::Public),
        worked_ms: Some(NOW_MS - 1),
        wants_certificate: false,
    }
}

fn put(witnesses: &mut Witnesses, witness: Witness) {
    witnesses.put(EndpointId::trusted(format!("ep_{}", witness.origin.url().host_str().unwrap())), witness);
}

/// One workspace and host per letter: Works, has Died, has died and raised a Suspicion, is Private and works, works on an
/// Other port, has Never worked, was Abandoned more than a day ago, or has a name that is Gone.
fn known(hosts: &str) -> Witnesses {
    let mut witnesses = Witnesses::default();
    for (number, kind) in hosts.chars().enumerate() {
        let name = format!("{kind}{number}");
        let mut witness = witness(&name, &name);
        match kind {
            'p' => witness.network = Some(Network::Private),
            'o' => witness = self::witness(&name, &format!("{name}:8443")),
            'n' => witness.worked_ms = None,
            'a' => witness.worked_ms = Some(1),
            _ => {}
        }
        put(&mut witnesses, witness.clone());
        if kind == 's' {
            witnesses.record_failure(&witness.origin, None, Stage::Connect, NOW_MS);
        }
    }
    witnesses
}

fn probe(witnesses: &mut Witnesses, suspicion: Suspicion) -> Results {
    let mut results = Results::default();
    for known in witnesses.panel(suspicion, NOW_MS) {
        let name = known.witness.workspace.as_str();
        let stage = if name.starts_with('g') { Stage::Lookup } else { suspicion.stage() };
        if name.starts_with(['w', 'p', 'o']) {
            results.passed.push(known);
        } else {
            witnesses.record_failure(&known.witness.origin, None, stage, NOW_MS);
            results.failed.push(FailedProbe {
                known,
                fault: Fault { stage, cause: Cause::Error },
                detail: String::new(),
            });
        }
    }
    results
}

fn verdict_among(hosts: &str, suspicion: Suspicion) -> Verdict {
    probe(&mut known(hosts), suspicion).verdict(suspicion, NOW_MS)
}

#[test]
fn a_failure_is_ours_if_three_hosts_fail_and_at_most_one_passes() {
    for hosts in ["sdd", "ssssss", "wsssss", "sgg", "wsssaaaaaaaaaaaaaaaa"] {
        assert_eq!(verdict_among(hosts, CONNECT), Verdict::Ours, "{hosts}");
    }
    assert_eq!(["sd", "wsd"].map(|hosts| verdict_among(hosts, CONNECT)), [Verdict::NoEvidence; 2]);
}

#[test]
fn no_number_of_dead_receivers_outvotes_two_hosts_that_work() {
    for hosts in ["wwwdddd", "wwwddds", "wwdds", "wwwwwwwwddd", "wwssssssssssssssssssss"] {
        assert_eq!(verdict_among(hosts, CONNECT), Verdict::Mixed, "{hosts}");
    }
    assert_eq!(["wwds", "wwsgggg"].map(|hosts| verdict_among(hosts, CONNECT)), [Verdict::Theirs; 2]);
}

#[test]
fn hosts_that_have_not_worked_lately_show_an_outage_only_if_nothing_works() {
    assert_eq!(["nnn", "aaa"].map(|hosts| verdict_among(hosts, CONNECT)), [Verdict::Ours; 2]);
    assert_eq!(["wnnnnnnnn", "wsaaaa", "wsgggg"].map(|hosts| verdict_among(hosts, CONNECT)), [Verdict::NoEvidence; 3]);
}

#[test]
fn a_host_that_has_failed_while_another_passed_has_no_vote_until_it_works_again() {
    let mut witnesses = known("wdd");
    let results = probe(&mut witnesses, CONNECT);
    witnesses.record_dead(&results);
    for name in ["d1", "d3", "d4"] {
        put(&mut witnesses, witness(name, name));
    }
    assert_eq!(probe(&mut witnesses, CONNECT).verdict(CONNECT, NOW_MS), Verdict::NoEvidence);
    put(&mut witnesses, Witness { worked_ms: Some(NOW_MS + 1), ..witness("d1", "d1") });
    assert_eq!(probe(&mut witnesses, CONNECT).verdict(CONNECT, NOW_MS), Verdict::Ours);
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
    let verdicts = ["swdd", "sd"].map(|hosts| verdict_among(hosts, Suspicion::ProxyCredentials));
    assert_eq!(verdicts, [Verdict::Theirs, Verdict::NoEvidence]);
}

#[test]
fn a_workspace_or_a_host_counts_once_and_displaces_nobody() {
    let mut witnesses = Witnesses::default();
    put(&mut witnesses, witness("quiet", "quiet.example"));
    for number in 0..200 {
        put(&mut witnesses, witness("large", &format!("h{number}.example")));
        put(&mut witnesses, witness(&format!("w{number}"), &format!("shared.example:{}", 1 + number % 3)));
    }
    let panel = witnesses.panel(CONNECT, NOW_MS);
    let origins: Vec<_> = panel.iter().map(|it| it.witness.origin.url().as_str()).collect();
    assert_eq!(origins, ["https://shared.example:2/", "https://h199.example/", "https://quiet.example/"]);
}

#[test]
fn a_first_failure_needs_fresh_probes_and_an_attempt_from_within_an_outage_stays_excused() {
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
