//! What JSON libraries make of a body, compared with the libraries themselves.

use std::io::Write;
use std::process::{Command, Stdio};

use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use recadero_core::ids::EventId;
use recadero_core::json::{JsonWriter, compact};

/// Bodies on one line each.
fn bodies() -> Vec<String> {
    let samples = KNOWN_EVENT_TYPES.iter().map(|known| known.with_id(&EventId::trusted("e1")));
    let mut bodies: Vec<_> = samples.map(|body| compact(body.as_bytes()).unwrap().as_str().to_owned()).collect();
    let numbers = [
        "0",
        "-0",
        "-0.0",
        "1.0",
        "1.50",
        "1e3",
        "1E+2",
        "1e-5",
        "1e-4",
        "1.5e-7",
        "1e16",
        "1e17",
        "1e18",
        "1e21",
        "1e22",
        "123456789012345678",
        "9007199254740993",
        "12345678901234567890",
        "0.1",
        "0.30000000000000004",
        "2.5e-8",
        "5e-324",
        "1.7976931348623157e308",
        "-1234.5678",
        "100",
        "99999999999999990000000",
    ];
    bodies.push(format!("{{\"numbers\":[{}]}}", numbers.join(",")));
    bodies.push(r#"{"b":1,"10":2,"a":3,"2":4,"01":5,"4294967295":6,"4294967294":7}"#.to_owned());
    bodies.push("{\"é \u{7f}/\\\\\\\"\":\"<b>&\u{2028}😀\\u0001\\n\\t\",\"empty\":[{},[],\"\",null,true]}".to_owned());
    bodies
}

/// Passes lines to a program and returns the lines that it prints.
async fn run(program: &str, arguments: &[&str], lines: &[String]) -> Vec<String> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
    let input = lines.join("\n");
    let run = move || {
        let mut child = command.spawn().unwrap();
        // The input is smaller than the buffer of a pipe, so writing it does not wait for the output to be read.
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        child.wait_with_output().unwrap()
    };
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    assert!(output.status.success(), "{program}: {output:?}");
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs Node, PHP and Python: run tests/run")]
#[tokio::test]
async fn copies_of_a_body_are_those_of_the_json_libraries() {
    const NODE: &str = "for (const body of require('fs').readFileSync(0, 'utf8').split('\\n')) \
                        console.log(JSON.stringify(JSON.parse(body)))";
    const PHP: &str = "foreach (file('php://stdin') as $body) echo json_encode(json_decode($body)), \"\\n\";";
    let python = |options: &str| {
        format!("import json, sys\nfor body in sys.stdin.buffer:\n print(json.dumps(json.loads(body){options}))")
    };
    let bodies = bodies();
    for (writer, program, code) in [
        (JsonWriter::JavaScript, ["node", "-e"], NODE.to_owned()),
        (JsonWriter::Php, ["php", "-r"], PHP.to_owned()),
        (JsonWriter::Python, ["python3", "-c"], python("")),
        (JsonWriter::PythonCompact, ["python3", "-c"], python(", separators=(',', ':')")),
        (JsonWriter::PythonUnicode, ["python3", "-c"], python(", ensure_ascii=False")),
        (JsonWriter::PythonCompactUnicode, ["python3", "-c"], python(", separators=(',', ':'), ensure_ascii=False")),
        (JsonWriter::PythonSorted, ["python3", "-c"], python(", sort_keys=True")),
        (JsonWriter::PythonCompactSorted, ["python3", "-c"], python(", separators=(',', ':'), sort_keys=True")),
    ] {
        let [program, option] = program;
        let copies = run(program, &[option, &code], &bodies).await;
        assert_eq!(copies.len(), bodies.len(), "{writer}: {copies:#?}");
        for (body, copy) in bodies.iter().zip(copies) {
            assert_eq!(writer.rewrite(&compact(body.as_bytes()).unwrap()), copy, "{writer}: {body}");
        }
    }
}
