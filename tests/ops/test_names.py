"""Checks that documents, chart and dashboards name exactly the options, metrics and commands that the binary has."""

import os
import re
import subprocess
import unittest

from project import CHART, TOP, alerts, dashboards, load, queries, read

BINARY = os.environ.get("RECADERO_BINARY", str(TOP / "target/debug/recadero"))
# Options that the chart sets itself, from its layout and the ports of the container.
SET_BY_CHART = {"roles", "http-addr", "ops-addr"}
# Variables that are not options: those of tests, of other commands, and of examples in guides and the contract.
NOT_OPTIONS = re.compile(r"RECADERO_((TEST|SIM|DIFF|FUZZ)_\w+|FAULTS|LIFE|SECRET|API_URL|API_TOKEN|X_FILE|X)$")
HISTOGRAM = re.compile(r"_(bucket|sum|count)$")


def help_of(*command):
    return subprocess.run([BINARY, *command, "--help"], check=True, capture_output=True, text=True).stdout


def options():
    """Returns the flags of `recadero serve`, each with its variable and default, from --help."""
    flags = {}
    for block in re.split(r"\n(?= +(?:-\w, )?--)", help_of("serve")):
        flag = re.match(r" +--([\w-]+) ", block)
        if flag and (variable := re.search(r"\[env: (\w+)", block)):
            default = re.search(r"\[default: ([^\]]*)\]", block)
            flags[flag[1]] = (variable[1], default[1] if default else "")
    return flags


def contract(section):
    """Returns a section of the contract."""
    return read(f"docs/reference/{section}.md")


def contract_metrics():
    return set(re.findall(r"^\| `(\w+)`", contract("metrics"), re.M))


def texts():
    """Returns the text of all documents and deployment files, by path."""
    listed = subprocess.run(
        ["git", "-c", "safe.directory=*", "ls-files", "--cached", "--others", "--exclude-standard"],
        cwd=TOP, check=True, capture_output=True, text=True,
    ).stdout.splitlines()
    wanted = re.compile(r"(\.md|^docker-compose\.yml|^(helm|deploy)/.*)$")
    return {path: read(path) for path in listed if wanted.search(path) and (TOP / path).is_file()}


class Reference(unittest.TestCase):
    def test_the_generated_pages_are_up_to_date(self):
        environment = {**os.environ, "RECADERO_BINARY": BINARY}
        result = subprocess.run([TOP / "docs/generate", "--check"], env=environment, capture_output=True, text=True)
        self.assertEqual(result.returncode, 0, result.stderr)


class Options(unittest.TestCase):
    def test_the_chart_has_every_option_with_the_binarys_default(self):
        values = load(f"{CHART}/values.yaml")
        config, secrets = values["config"], values["secrets"]
        self.assertEqual(set(config) | set(secrets) | SET_BY_CHART, set(options()))
        # A default in the chart would win over the preset.
        table = contract("configuration").split("\n## Preset\n")[1].split("\n## ")[0]
        variables = set(re.findall(r"^\| .* \| `(RECADERO_\w+)` \|", table, re.M))
        set_by_preset = {name for name, (variable, _) in options().items() if variable in variables}
        self.assertEqual(len(set_by_preset), 10)
        # It would also win over a default that depends on the backlog's limits.
        left_empty = set_by_preset | {"backlog-borrow"}
        # A URL can be in `secrets` or `config`, so it has no default in either.
        for name in set(config) - set(secrets):
            value = config[name]
            shown = str(value).lower() if isinstance(value, bool) else str(value)
            self.assertEqual(shown, "" if name in left_empty else options()[name][1], name)

    def test_the_schema_has_every_option(self):
        schema, values = load(f"{CHART}/values.schema.json"), load(f"{CHART}/values.yaml")
        for part in ("config", "secrets"):
            self.assertEqual(set(schema["properties"][part]["properties"]), set(values[part]))

    def test_the_schema_lists_all_alerts(self):
        schema = load(f"{CHART}/values.schema.json")
        self.assertEqual(schema["definitions"]["alert"]["enum"], [rule["alert"] for rule in alerts()])

    def test_every_variable_in_the_documents_is_an_option(self):
        known = {variable for variable, _ in options().values()}
        known |= {f"{variable}_FILE" for variable in known}
        for path, text in texts().items():
            variables = set(re.findall(r"\bRECADERO_[A-Z0-9_]*[A-Z0-9]\b", text))
            self.assertEqual({name for name in variables - known if not NOT_OPTIONS.match(name)}, set(), path)


class Metrics(unittest.TestCase):
    def metrics_in_use(self):
        expressions = [rule["expr"] for rule in alerts()]
        expressions += [query for dashboard in dashboards().values() for _, query in queries(dashboard)]
        return {HISTOGRAM.sub("", name) for text in expressions for name in re.findall(r"\brecadero_\w+", text)}

    def test_dashboards_and_alerts_use_every_metric_of_the_contract_and_no_other(self):
        self.assertEqual(self.metrics_in_use(), {name for name in contract_metrics() if name.startswith("recadero_")})

    def test_documents_name_only_existing_metrics(self):
        # Names that end like a metric. Other names with the prefix are files, keys, or the anchors of options.
        for path, text in texts().items():
            named = {
                HISTOGRAM.sub("", name)
                for name in re.findall(r"(?<!#)\brecadero_\w+(?:_total|_seconds|_bytes|_connected|_info|_inflight|_events|_count|_bucket)\b", text)
            }
            self.assertEqual(named - contract_metrics(), set(), path)

    def test_panels_have_the_unit_of_their_metrics(self):
        for name, dashboard in dashboards().items():
            for panel in dashboard["panels"]:
                for target in panel.get("targets", []):
                    with self.subTest(dashboard=name, panel=panel["title"], query=target["expr"]):
                        self.assertIn(panel["fieldConfig"]["defaults"]["unit"], units(target["expr"]))


def units(query):
    """Returns the Grafana units that are right for a query."""
    if 'le=~"2' in query or "_fds" in query:
        return {"percentunit"}
    if "cpu_seconds" in query:
        return {"short"}
    if "_seconds_sum" in query and "/" not in query:
        return {"short"}
    if "backlog_events" in query and "_bytes" in query:
        return {"bytes"}
    if "_seconds_bucket" in query or "_seconds_sum" in query or re.search("_(age|lag|in|stall)_seconds", query):
        return {"s"}
    if "_bytes" in query:
        return {"percentunit"} if "/" in query else {"bytes"}
    if "rate(" in query:
        return {"percentunit", "short"} if "/" in query else {"ops"}
    return {"short", "none"}


class Commands(unittest.TestCase):
    def test_every_command_in_the_documents_is_in_the_contract(self):
        named = set(re.findall(r"^## (\w+)", contract("commands"), re.M))
        for path, text in texts().items():
            used = set(re.findall(r"(?:`|^|\$ )recadero ([a-z]+)\b", text, re.M))
            used |= set(re.findall(r'\[(?:CMD, |")recadero(?:"|), "?([a-z]+)', text))
            self.assertLessEqual(used, named, path)

    def test_every_flag_in_the_documents_exists(self):
        commands = set(re.findall(r"^  (\w+) ", help_of(), re.M))
        for path, text in texts().items():
            for command, arguments in re.findall(r"(?:`|^|\$ )recadero ([a-z]+)((?: +[^\s`|]+)*)", text, re.M):
                for flag in re.findall(r" (--[a-z-]+)", arguments):
                    if command in commands:
                        # The first word may be a subcommand.
                        text = help_of(command)
                        if f"\n  {arguments.split()[0]} " in text.partition("\nCommands:")[2]:
                            text = help_of(command, arguments.split()[0])
                        if "`recadero serve --help` lists" in text:
                            text += help_of("serve")
                        self.assertIn(flag, text, f"{path}: recadero {command}")


if __name__ == "__main__":
    unittest.main()
