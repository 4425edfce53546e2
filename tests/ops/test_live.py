"""Runs the processes of the Compose file and, beside them, a release of the chart on the same servers. Events must arrive,
and all queries must return the data of their own installation."""

import json
import math
import re
import subprocess
import time
import unittest

import yaml

from project import dashboards, queries, read, rules
from servers import BINARY, PATIENCE_SECONDS, Process, Site, free_port, get, until
from test_monitoring import release
from test_names import contract_metrics

# The load of each installation while the Prometheus queries run.
EVENTS_PER_SECOND = 50
# Parts of queries that may return no data, each with the reason.
MAY_BE_EMPTY = {'status=~"5.."': "no request fails"}
# The labels of both installations.
COMPOSE = {"job": "recadero"}
RELEASE = {"namespace": "staging", "job": "hooks-recadero-ops"}


def selectors(expression):
    """Returns the selectors of an expression. Each is also a valid query."""
    return re.findall(r'\b(?:recadero[_:][\w:]+|process_\w+|up)\b\{[^}]*\}', expression)


def for_prometheus(query, variables):
    """Replaces the variables that Grafana would replace."""
    for name, value in {"__rate_interval": "30s", "instance": ".*", **variables}.items():
        query = query.replace(f"${name}", value)
    return query


def is_data(samples):
    return any(not math.isnan(float(sample["value"][1])) for sample in samples)


class Live(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        site = Site()
        site.ports |= {"other_api": free_port(), "other_ops": free_port()}
        rule, cls.release_dashboards = release("hooks", RELEASE["namespace"])
        cls.release_rules = [one for group in rule["spec"]["groups"] for one in group["rules"]]
        file = site.etc / "release.yml"
        file.write_text(yaml.safe_dump(rule["spec"]))
        site.more_rules = [file]
        target = {"targets": [f"127.0.0.1:{site.ports['other_ops']}"], "labels": {"namespace": RELEASE["namespace"]}}
        site.more_jobs = [{"job_name": RELEASE["job"], "static_configs": [target]}]
        cls.site = cls.enterClassContext(site)
        site.manage("PUT", "/api/vhosts/other", {})
        site.manage("PUT", "/api/permissions/other/recadero", {"configure": ".*", "write": ".*", "read": ".*"})
        cls.other = site.environment() | {
            "RECADERO_AMQP_URL": site.environment()["RECADERO_AMQP_URL"].replace("%2f", "other"),
            "RECADERO_REDIS_PREFIX": "other",
            "RECADERO_HTTP_ADDR": f"127.0.0.1:{site.ports['other_api']}",
            "RECADERO_OPS_ADDR": f"127.0.0.1:{site.ports['other_ops']}",
        }
        site.run("other", BINARY, "serve", environment=cls.other)
        until("the release", lambda: get(site.url("other_ops", "/readyz")))
        for port, environment in (("api", site.environment()), ("other_api", cls.other)):
            cls.use(port, environment)

    @classmethod
    def use(cls, port, environment):
        """Creates endpoints in an installation and publishes events until the tests end."""
        cls.site.setup_demo(port)
        endpoint = {"url": "http://127.0.0.1:1/", "events": ["*"], "lanes": 64}
        cls.site.api("POST", "/v1/workspaces/demo/endpoints", endpoint, port)
        # An event that fails at this many endpoints exceeds the error quota of their workspace.
        for _ in range(31):
            endpoint = {"url": "http://127.0.0.1:1/", "events": ["comment.created"]}
            cls.site.api("POST", "/v1/workspaces/demo/endpoints", endpoint, port)
        cls.site.api("POST", "/v1/workspaces/demo/events", {"event_type": "comment.created"}, port)
        file = cls.site.etc / f"{port}.ndjson"
        contacts = (f"contact-{number % 1000}" for number in range(EVENTS_PER_SECOND * 2 * PATIENCE_SECONDS))
        lines = ({"event_type": "message.received", "contact": {"id": contact}} for contact in contacts)
        file.write_text("".join(json.dumps(line) + "\n" for line in lines))
        publish = ("publish", "--workspace", "demo", "--file", file, "--rate", EVENTS_PER_SECOND)
        load = Process("load", BINARY, *publish, environment=environment)
        cls.addClassCleanup(load.end)

    def test_an_event_arrives(self):
        file = self.site.etc / "event.ndjson"
        file.write_text('{"event_type": "message.sent", "event_id": "the-one-event"}\n')
        self.site.command("publish", "--workspace", "demo", "--file", str(file))
        until("the event at the receiver", lambda: "the-one-event" in self.site.processes["receiver"].printed())

    def test_the_gateway_sends_requests_to_processes_that_are_ready(self):
        ports = self.site.ports | {"gateway": free_port()}
        servers = f"server ready 127.0.0.1:{ports['api']} check port {ports['ops']}\n    server stopped 127.0.0.1:1 check port 1"
        text = read("deploy/haproxy/haproxy.cfg").replace("bind :8080", f"bind 127.0.0.1:{ports['gateway']}")
        text, count = re.subn(r"server-template .* check port 9464 inter 1s .*", servers, text)
        self.assertEqual(count, 1)
        file = self.site.etc / "haproxy.cfg"
        file.write_text(text)
        gateway = Process("gateway", "haproxy", "-db", "-f", file)
        self.addCleanup(gateway.end)
        url = f"http://127.0.0.1:{ports['gateway']}/openapi.json"
        until("the gateway", lambda: get(url))
        for _ in range(10):
            self.assertIn('"openapi"', get(url))

    def test_disabling_the_failing_endpoint_sends_an_e_mail(self):
        until("the e-mail", lambda: "To: demo@example.com" in self.site.processes["mail"].printed())

    def test_setting_up_the_demo_twice_changes_nothing(self):
        before = self.site.api("GET", "/v1/workspaces/demo/endpoints")["data"]
        self.site.setup_demo()
        self.assertEqual(len(self.site.api("GET", "/v1/workspaces/demo/endpoints")["data"]), len(before))

    def test_the_rabbitmq_definitions_match_recadero_topology(self):
        self.site.command("topology", "--check")
        self.site.manage("PUT", "/api/vhosts/fresh", {})
        self.site.manage("PUT", "/api/permissions/fresh/recadero", {"configure": ".*", "write": ".*", "read": ".*"})
        fresh = self.site.environment()["RECADERO_AMQP_URL"].replace("%2f", "fresh")
        self.site.command("topology", environment={"RECADERO_AMQP_URL": fresh})
        loaded, declared = (self.site.manage("GET", f"/api/definitions/{vhost}") for vhost in ("%2f", "fresh"))
        for kind in ("exchanges", "queues", "bindings"):
            by_text = [sorted(str(sorted(entry.items())) for entry in side[kind]) for side in (loaded, declared)]
            self.assertEqual(*by_text, kind)

    def test_metrics_are_valid_and_match_the_contract(self):
        url = self.site.url("ops", "/metrics")
        # A gauge is absent until its first measurement.
        for name in sorted(contract_metrics()):
            until(name, lambda name=name: f"# TYPE {name} " in get(url))
        metrics = get(url)
        self.assertEqual(set(re.findall(r"^# TYPE (\w+) ", metrics, re.M)), contract_metrics())
        done = subprocess.run(["promtool", "check", "metrics"], input=metrics, capture_output=True, text=True)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)

    def test_every_query_of_every_dashboard_returns_data(self):
        cluster = until("RabbitMQ's metrics", lambda: self.site.query("rabbitmq_identity_info"))[0]["metric"]["rabbitmq_cluster"]
        sources = {}
        for labels, shown in ((COMPOSE, dashboards()), (RELEASE, self.release_dashboards)):
            variables = {"namespace": "", "rabbitmq": cluster} | labels
            for name, dashboard in shown.items():
                for title, query in queries(dashboard):
                    sources[for_prometheus(query, variables)] = f"{name}: {title}, {labels['job']}"
        self.assertEqual(self.without_data(sources), {})

    def test_every_series_in_a_rule_exists(self):
        sources = {selector: rule for rule in (*rules(), *self.release_rules) for selector in selectors(rule["expr"])}
        self.assertGreater(len(sources), 2 * 20)
        empty = self.without_data({s: rule for s, rule in sources.items() if not any(part in s for part in MAY_BE_EMPTY)})
        self.assertEqual(empty, {})

    def test_each_installation_sees_only_its_own_processes(self):
        (processes,) = (query for title, query in queries(dashboards()["oncall.json"]) if title == "Processes")
        for labels in (COMPOSE, RELEASE):
            query = for_prometheus(processes, {"namespace": ""} | labels)
            until(query, lambda: [sample["value"][1] for sample in self.site.query(query)] == ["1"])
        # Each rule that records has one result, or one per role, with the labels of its installation.
        recorded = {rule["record"] for rule in rules() if "record" in rule}
        query = 'count by (__name__, namespace, job) ({__name__=~"recadero:.+", role=~"|api"})'
        expected = {(name, *labels.items()) for name in recorded for labels in (COMPOSE, RELEASE)}

        def found():
            samples = self.site.query(query)
            labels = [{key: value for key, value in sample["metric"].items() if key != "__name__"} for sample in samples]
            results = {(sample["metric"]["__name__"], *sorted(of.items(), reverse=True)) for sample, of in zip(samples, labels)}
            return results == expected and all(sample["value"][1] == "1" for sample in samples)

        until("the recorded series of both installations", found)

    def test_no_alert_has_an_error_or_fires(self):
        def evaluated():
            groups = self.site.prometheus("/api/v1/rules")["groups"]
            found = [rule for group in groups for rule in group["rules"]]
            return found if all(rule["health"] != "unknown" for rule in found) else None

        loaded = until("the first evaluation of every rule", evaluated)
        self.assertEqual(len(loaded), 2 * len(rules()))
        for rule in loaded:
            self.assertEqual((rule["health"], rule.get("lastError", "")), ("ok", ""), rule["name"])
            self.assertNotEqual(rule.get("state"), "firing", rule["name"])

    def without_data(self, queries):
        """Repeats queries until each has returned data once. Returns those that have not within PATIENCE_SECONDS."""
        end = time.monotonic() + PATIENCE_SECONDS
        while queries and time.monotonic() < end:
            for port in ("api", "other_api"):
                self.site.api("GET", "/v1/workspaces", port=port)
            queries = {query: source for query, source in queries.items() if not is_data(self.site.query(query))}
            time.sleep(0.5)
        return queries


if __name__ == "__main__":
    unittest.main()
