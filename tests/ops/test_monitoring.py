"""Renders alerts and dashboards for two releases and checks that each names its own metrics, and no others."""

import json
import os
import re
import subprocess
import tempfile
import unittest

import helm_python as helm
import yaml

from project import CHART, DASHBOARDS, TOP, alerts, dashboards, load, read, rules

chart = helm.Chart.load(str(TOP / CHART))
RUNBOOK = "https://docs.rs/crate/recadero/latest/source/"
SECRETS = {"amqp-url": "amqp://rabbitmq/%2f", "redis-url": "redis://redis", "admin-tokens": "0" * 32}

WITH_ARCHIVE = {"archive-url": "s3://bucket/archive", "run-without": "encryption,mail"}


def release(name, namespace, **values):
    """Returns the PrometheusRule and the dashboards of a release, the latter by the last part of their file's name."""
    values = {
        "secrets": SECRETS,
        "config": WITH_ARCHIVE | values.pop("config", {}),
        "prometheusRule": {"enabled": True} | values.pop("rules", {}),
        "dashboards": {"enabled": True} | values.pop("dashboards", {}),
    } | values
    rendered = chart.render(values, name=name, namespace=namespace, is_install=True)
    (text,) = (text for path, text in rendered.items() if path.endswith("monitoring.yaml"))
    rule, *maps = (item for item in yaml.safe_load_all(text) if item)
    files = {file: content for item in maps for file, content in item["data"].items()}
    assert len(files) == len(maps), "Grafana's sidecar puts all files into one folder"
    return rule, {file.split("-")[-1]: json.loads(content) for file, content in files.items()}


class Releases(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.production, cls.panels = release("hooks", "prod", dashboards={"logs": {"enabled": True}})
        cls.staging, cls.other_panels = release("hooks", "staging")

    def test_every_rule_selects_the_metrics_of_its_release(self):
        for rule, namespace in ((self.production, "prod"), (self.staging, "staging")):
            selector = f'{{namespace="{namespace}",job="hooks-recadero-ops"'
            for one, original in zip((one for group in rule["spec"]["groups"] for one in group["rules"]), rules()):
                self.assertEqual(one["expr"], original["expr"].replace('{job="recadero"', selector))
                self.assertIn(selector, one["expr"])

    def test_prometheus_accepts_the_rules(self):
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            yaml.safe_dump(self.production["spec"], file)
            file.flush()
            subprocess.run(["promtool", "check", "rules", "--lint-fatal", file.name], check=True, capture_output=True)

    def test_dashboards_differ_only_in_what_names_the_release(self):
        ids = set()
        for shown, namespace in ((self.panels, "prod"), (self.other_panels, "staging")):
            for name, original in dashboards().items():
                dashboard = shown[name]
                self.assertEqual(dashboard["panels"], original["panels"])
                self.assertEqual(dashboard["title"], f"{original['title']} ({namespace}/hooks-recadero)")
                self.assertEqual([link["tags"] for link in dashboard["links"]], [[f"{namespace}/hooks-recadero"]])
                self.assertIn(f"{namespace}/hooks-recadero", dashboard["tags"])
                variables = {variable["name"]: variable.get("current") for variable in dashboard["templating"]["list"]}
                self.assertEqual(variables["namespace"], {"text": namespace, "value": namespace})
                self.assertEqual(variables["job"], {"text": "hooks-recadero-ops", "value": "hooks-recadero-ops"})
                self.assertLessEqual(len(dashboard["uid"]), 40, "Grafana's limit")
                ids.add(dashboard["uid"])
        self.assertEqual(len(ids), 2 * len(dashboards()))

    def test_the_dashboard_for_a_workspace_reads_the_log_of_its_release(self):
        self.assertNotIn("workspace.json", self.other_panels)
        stream = {variable["name"]: variable for variable in self.panels["workspace.json"]["templating"]["list"]}["stream"]
        self.assertEqual(stream["query"], 'namespace="prod",container="recadero"')


class Values(unittest.TestCase):
    def rules(self, **values):
        rule, _ = release("hooks", "prod", **values)
        return {one["alert"]: one for group in rule["spec"]["groups"] for one in group["rules"] if "alert" in one}

    def test_alerts_can_be_overridden_and_left_out(self):
        changed = self.rules(rules={
            "without": ["RecaderoNoticesFailing"],
            "overrides": {"RecaderoStoreFull": {"for": "10m", "labels": {"team": "webhooks"}}},
        })
        self.assertEqual({rule["alert"] for rule in alerts()} - set(changed), {"RecaderoNoticesFailing"})
        self.assertEqual(changed["RecaderoStoreFull"]["for"], "10m")
        self.assertEqual(changed["RecaderoStoreFull"]["labels"], {"severity": "critical", "team": "webhooks"})

    def test_the_threshold_for_expiring_events_follows_from_the_configuration(self):
        for config, seconds in (
            ({}, 2592000),
            ({"archive-retention": "7d"}, 604800),
            ({"archive-retention": "2d"}, 259200),
            ({"archive-url": "", "run-without": "archive,encryption,mail"}, 259200),
            ({"backlog-max-age": "30m"}, 1800),
        ):
            rule = self.rules(config=config)["RecaderoEventsExpireSoon"]
            self.assertTrue(rule["expr"].endswith(f"> 0.8 * {seconds}"), rule["expr"])

    def test_runbook_links_lead_to_the_published_documents_or_to_a_copy(self):
        section = "docs/runbook.md#recaderostorefull"
        self.assertEqual(self.rules()["RecaderoStoreFull"]["annotations"]["runbook_url"], RUNBOOK + section)
        base = "https://wiki.example.com/"
        rule, shown = release("hooks", "prod", rules={"runbookBase": base})
        self.assertNotIn(RUNBOOK, json.dumps([rule, shown]))
        self.assertIn(base + section, json.dumps(rule))
        self.assertIn(base + section, json.dumps(shown))


class Queries(unittest.TestCase):
    def test_every_panel_selects_one_installation(self):
        selector = '{namespace="$namespace",job="$job",instance=~"$instance"'
        for name, dashboard in dashboards().items():
            panels = [(panel["title"], target["expr"]) for panel in dashboard["panels"] for target in panel.get("targets", [])]
            for title, query in panels:
                metrics = re.findall(r"\b(?:recadero|process)_\w+", query)
                self.assertEqual(query.count(selector), len(metrics), (name, title))
                # RabbitMQ's nodes are joined with those of the selected cluster.
                self.assertTrue(metrics or 'rabbitmq_identity_info{rabbitmq_cluster="$rabbitmq"}' in query, (name, title))

    def test_values_at_the_top_link_to_the_runbook(self):
        sections = {rule["annotations"]["runbook_url"] for rule in alerts()}
        stats = [panel for panel in dashboards()["oncall.json"]["panels"] if panel["type"] == "stat"]
        self.assertGreaterEqual(len(stats), 10)
        for panel in stats:
            (link,) = panel["fieldConfig"]["defaults"]["links"]
            self.assertIn(link["url"], sections, panel["title"])

    def test_queries_of_the_log_are_valid(self):
        modules = subprocess.run(["sh", "tests/node.sh"], cwd=TOP, check=True, capture_output=True, text=True).stdout.strip()
        program = """
            const { parser } = require("@grafana/lezer-logql");
            const isValid = (query) => {
                let valid = true;
                parser.parse(query).iterate({ enter: (node) => { valid &&= !node.type.isError } });
                return valid;
            };
            console.log(JSON.stringify(JSON.parse(process.argv[1]).map(isValid)));
        """
        wanted = [query.replace("${stream:raw}", 'app="a"').replace("$__interval", "1m") for query in log_queries()]
        # The parser must also find errors.
        given = json.dumps([*wanted, '{app="a"} | json | ='])
        environment = {**os.environ, "NODE_PATH": modules}
        done = subprocess.run(["node", "-e", program, given], env=environment, capture_output=True, text=True)
        self.assertEqual(done.stderr, "")
        self.assertEqual(json.loads(done.stdout), [True] * len(wanted) + [False])


    def test_queries_of_the_log_use_its_messages_and_fields(self):
        source, text = read("crates/telemetry/src/log.rs"), " ".join(log_queries())
        messages = {part for found in re.findall(r'message=~?"([^"]+)"', text) for part in re.split(r"[()|]|\.\*", found)}
        self.assertLessEqual({"attempt failed", "message rejected", "disabled", "enabled"}, messages)
        for message in messages:
            self.assertIn(message, source)
        for field in {*re.findall(r"{{\.(\w+)}}", text), *re.findall(r"by \((\w+)\)", text)} - {"message"}:
            self.assertRegex(source, rf"\b{field}\b", field)


def log_queries():
    """Returns the queries of the dashboard for a workspace."""
    panels = load(f"{DASHBOARDS}-loki/workspace.json")["panels"]
    return [target["expr"] for panel in panels for target in panel["targets"]]


if __name__ == "__main__":
    unittest.main()
