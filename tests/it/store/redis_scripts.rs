//! The scripts leave room under Lua's limits: 200 locals in scope, and 60 upvalues in a function.

use crate::rig::redis::Redis;

const SPARE_LOCALS: usize = 20;
const SPARE_UPVALUES: usize = 10;

/// A script with further locals, of which each of its functions uses some.
fn enlarged(script: &str, locals: usize, upvalues: usize) -> String {
    let names: Vec<_> = (0..locals).map(|number| format!("spare_{number}")).collect();
    let uses = format!(") assert({});", names[..upvalues].join(", "));
    let (flags, code) = script.split_once('\n').expect("a line with flags");
    let mut lines = vec![flags.to_owned(), format!("local {}", names.join(", "))];
    for line in code.lines() {
        let begins_function = line.trim_start_matches("local ").starts_with("function ");
        lines.push(if begins_function { line.replacen(')', &uses, 1) } else { line.to_owned() });
    }
    lines.join("\n")
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_script_has_room_for_more_locals_and_upvalues() {
    let redis = Redis::start_with(&[]).await;
    for (name, script) in recadero_redis::scripts() {
        let text = enlarged(&script.text, SPARE_LOCALS, SPARE_UPVALUES);
        if let Err(error) = redis.query(&["SCRIPT", "LOAD", &text]).await {
            panic!("{name} is close to a limit; put the functions of one of its files into a table: {error}");
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_script_without_room_is_found() {
    let redis = Redis::start_with(&[]).await;
    for (locals, upvalues, limit) in [(200, 0, "200 local variables"), (61, 61, "60 upvalues")] {
        let text = enlarged("#!lua\nlocal Table = {}\nfunction Table.run() end", locals, upvalues);
        let error = redis.query(&["SCRIPT", "LOAD", &text]).await.unwrap_err().to_string();
        assert!(error.contains(limit), "{error}");
    }
}
