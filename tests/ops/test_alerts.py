"""Checks with promtool that alerts fire in the cases of alerts.yml in which they should, and in no others."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

from project import ALERTS, TOP, alerts, read, rules

# The base loader keeps all values as strings. `0x120` is a number in YAML, but 120 zeros for promtool.
TABLE = yaml.load(read("tests/ops/alerts.yml"), yaml.BaseLoader)
# The selector of every rule, which the chart replaces with the one of a release.
SELECTOR = 'job="recadero"'
# The selector of a second installation.
OTHER = 'namespace="other",job="hooks-ops"'
RUNBOOK = "https://docs.rs/crate/recadero/latest/source/docs/runbook.md#"


def series(case):
    """Returns the series of a healthy installation with the changes of a case, beside those of another healthy one."""
    without = tuple(case.get("without", ["-"]))
    changed = {name: values for name, values in TABLE["healthy"].items() if not name.startswith(without)}
    changed |= case.get("set", {})
    return {
        **{name.replace("S,", SELECTOR + ","): values for name, values in changed.items()},
        **{name.replace("S,", OTHER + ","): values for name, values in TABLE["healthy"].items()},
    }


def firing(entry):
    """Returns the sample that an entry of `fires` stands for."""
    name, *queue = entry.split()
    labels = {"alertname": name, "job": "recadero"} | ({"queue": queue[0]} if queue else {})
    return {"labels": "{%s}" % ",".join(f'{label}="{value}"' for label, value in labels.items()), "value": 1}


def promtool_test(case):
    return {
        "name": case["name"],
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series(case).items()],
        "promql_expr_test": [{
            "expr": 'count by (alertname, namespace, job, queue) (ALERTS{alertstate="firing"}) > bool 0',
            "eval_time": case["at"],
            "exp_samples": [firing(entry) for entry in case["fires"]],
        }],
    }


class Alerts(unittest.TestCase):
    def test_rules_are_well_formed(self):
        subprocess.run(["promtool", "check", "rules", "--lint-fatal", TOP / ALERTS], check=True, capture_output=True)

    def test_alerts_fire_in_exactly_the_cases_that_name_them(self):
        with tempfile.TemporaryDirectory() as directory:
            test = {
                "rule_files": [str((TOP / ALERTS).resolve())],
                # Shorter intervals take longer to test and find no more.
                "evaluation_interval": "2m",
                "tests": [promtool_test(case) for case in TABLE["cases"]],
            }
            path = Path(directory, "test.yml")
            path.write_text(yaml.safe_dump(test, sort_keys=False), encoding="utf-8")
            done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_every_selector_names_the_installation(self):
        for rule in rules():
            metrics = re.findall(r"\b(?:recadero[_:][\w:]+|process_\w+|up)\b", rule["expr"])
            self.assertTrue(metrics, rule)
            self.assertEqual(rule["expr"].count("{" + SELECTOR), len(metrics), rule)

    def test_every_alert_has_a_case_in_which_it_fires(self):
        fired = {entry.split()[0] for case in TABLE["cases"] for entry in case["fires"]}
        self.assertEqual(fired, {rule["alert"] for rule in alerts()})

    def test_every_alert_has_a_severity_and_a_runbook_section(self):
        for rule in alerts():
            name = rule["alert"]
            self.assertIn(rule["labels"]["severity"], ("critical", "warning"), name)
            self.assertEqual(set(rule["annotations"]), {"summary", "description", "runbook_url"}, name)
            self.assertEqual(rule["annotations"]["runbook_url"], RUNBOOK + name.lower())


if __name__ == "__main__":
    unittest.main()
