"""Renders the chart with Helm's engine. Its objects must be valid and secure, and invalid values give a clear error."""

import functools
import ipaddress
import json
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import helm_python as helm
import jsonschema_rs  # Comes with schemathesis. The validator of kubernetes_validate takes 100 times as long.
import kubernetes_validate
import yaml

from chart import GOOD, VALUES, Loader, chart, environment, kind, one, pods, render, serving, values_of
from project import CHART, TOP, load, read

# All versions with schemas, from the oldest that Chart.yaml allows.
KUBERNETES = kubernetes_validate.utils.all_versions()
SCHEMAS = Path(kubernetes_validate.__file__).parent / "kubernetes-json-schema"
# Kinds defined by operators. Kubernetes has no schemas for them, so each has a test here.
OPERATORS = {"ServiceMonitor", "PodMonitor", "PrometheusRule", "ScaledObject", "TriggerAuthentication", "HTTPRoute"}
# The fields of an endpoint of a ServiceMonitor or PodMonitor that the chart sets.
SCRAPE_FIELDS = {
    "port", "path", "interval", "scrapeTimeout", "scheme", "tlsConfig", "relabelings", "metricRelabelings",
}
REGISTRY = "crates/core/src/webhook/guard/registry.rs"
# A process shuts down within RECADERO_SHUTDOWN_GRACE and the time that src/app.rs adds for closing connections.
CLOSE_SECONDS = 5
SECONDS = {"s": 1, "m": 60, "h": 3600}


def matches(selector, labels):
    return all(labels.get(key) == value for key, value in selector.items())


def for_each_good_chart(check):
    """Turns `check` into a test of the objects of each valid file of values."""

    @functools.wraps(check)
    def test(self):
        for name, (objects, _) in GOOD.items():
            with self.subTest(values=name):
                check(self, name, objects)

    return test


@functools.cache
def definitions(version):
    """Returns what the schemas of all kinds have in common."""
    text = (SCHEMAS / f"v{version}-local-strict/_definitions.json").read_text(encoding="utf-8")
    return jsonschema_rs.Registry([("json-schema:///_definitions.json", json.loads(text))])


@functools.cache
def validator(version, api, kind_name):
    """Returns the validator for a kind in a version of Kubernetes. It refuses unknown fields."""
    group, _, api_version = api.rpartition("/")
    name = "-".join(part for part in (kind_name.lower(), group.split(".")[0], api_version) if part)
    text = (SCHEMAS / f"v{version}-local-strict/{name}.json").read_text(encoding="utf-8")
    return jsonschema_rs.Draft202012Validator(json.loads(text), registry=definitions(version))


class EveryValidChart(unittest.TestCase):
    def test_helm_lint_reports_nothing(self):
        for name in GOOD:
            report = helm.lint(str(TOP / CHART), values_of(name), strict=True)
            messages = [message for message in report["messages"] if message["severity"] > 1]
            self.assertEqual((messages, report["errors"]), ([], []), name)

    def test_objects_match_the_schemas_of_all_kubernetes_versions(self):
        self.assertLessEqual({f"1.{minor}.0" for minor in range(25, 35)}, set(KUBERNETES))
        for values, (objects, _) in GOOD.items():
            for item in objects:
                if item["kind"] not in OPERATORS:
                    for version in KUBERNETES:
                        with self.subTest(values=values, kind=item["kind"], version=version):
                            validator(version, item["apiVersion"], item["kind"]).validate(item)

    def test_two_renders_are_equal(self):
        for name, first in GOOD.items():
            second = render(name)
            if values_of(name).get("trial", {}).get("enabled"):
                # Without a cluster, the admin token of a trial is new each time.
                tokens = [one(objects, "Secret", release(objects))["data"] for objects, _ in (first, second)]
                self.assertNotEqual(*(data["RECADERO_ADMIN_TOKENS"] for data in tokens), name)
                tokens[1]["RECADERO_ADMIN_TOKENS"] = tokens[0]["RECADERO_ADMIN_TOKENS"]
            self.assertEqual(first, second, name)

    @for_each_good_chart
    def test_names_are_unique(self, _, objects):
        names = [(item["kind"], item["metadata"]["name"]) for item in objects]
        self.assertEqual(len(names), len(set(names)), names)

    def test_every_object_has_the_namespace_of_the_release(self):
        # Kustomize and `helm template` add none. YAML would take this one for a number.
        for name in GOOD:
            values = values_of(name) | {"extraObjects": [], "migration": {"enabled": True}}
            rendered = chart.render(values, name="demo", namespace="2027", is_upgrade=True)
            texts = [text for path, text in rendered.items() if not path.endswith("NOTES.txt")]
            for item in filter(None, yaml.load_all("\n---\n".join(texts), Loader)):
                self.assertEqual(item["metadata"].get("namespace"), "2027", (name, item["kind"], item["metadata"]["name"]))

    @for_each_good_chart
    def test_containers_have_minimal_privileges(self, values, objects):
        self.assertTrue(pods(objects))
        mounts_token = values_of(values).get("automountServiceAccountToken", False)
        for name, template in pods(objects):
            spec = template["spec"]
            self.assertIs(spec["automountServiceAccountToken"], mounts_token, name)
            self.assertIs(spec["enableServiceLinks"], False, name)
            self.assertIs(spec["securityContext"]["runAsNonRoot"], True, name)
            self.assertNotEqual(spec["securityContext"].get("runAsUser"), 0, name)
            self.assertEqual(spec["securityContext"]["seccompProfile"], {"type": "RuntimeDefault"}, name)
            for forbidden in ("hostNetwork", "hostPID", "hostIPC"):
                self.assertNotIn(forbidden, spec, name)
            container = spec["containers"][0]
            self.assertEqual(container["securityContext"], {
                "allowPrivilegeEscalation": False,
                "readOnlyRootFilesystem": True,
                "capabilities": {"drop": ["ALL"]},
            }, name)
            self.assertIn("memory", container["resources"]["limits"], name)
            self.assertIn("cpu", container["resources"]["requests"], name)

    @for_each_good_chart
    def test_selectors_match_their_own_pods_only(self, _, objects):
        labels = {name: template["metadata"]["labels"] for name, template in pods(objects)}
        for item in kind(objects, "Deployment"):
            name, selector = item["metadata"]["name"], item["spec"]["selector"]["matchLabels"]
            self.assertEqual([other for other in labels if matches(selector, labels[other])], [name])
        for item in kind(objects, "PodDisruptionBudget"):
            selector = item["spec"]["selector"]["matchLabels"]
            self.assertEqual(
                [other for other in labels if matches(selector, labels[other])], [item["metadata"]["name"]]
            )
        for item in kind(objects, "Service"):
            for port in item["spec"]["ports"]:
                pods_with_port = [
                    name
                    for name, template in pods(objects)
                    if matches(item["spec"]["selector"], template["metadata"]["labels"])
                    and any(
                        p["name"] == port.get("targetPort", port["name"])
                        for container in template["spec"]["containers"]
                        for p in container.get("ports", [])
                    )
                ]
                self.assertTrue(pods_with_port, item["metadata"]["name"])

    @for_each_good_chart
    def test_probes_use_the_health_endpoints(self, values, objects):
        if values == "good-pod-settings":
            return  # It has probes of its own.
        for name, template in serving(objects):
            container = template["spec"]["containers"][0]
            ports = {port["name"]: port["containerPort"] for port in container["ports"]}
            self.assertEqual(ports["ops"], 9464)
            # Liveness must not depend on Redis or RabbitMQ, unlike /readyz.
            self.assertEqual(container["livenessProbe"]["httpGet"], {"path": "/healthz", "port": "ops"}, name)
            self.assertEqual(container["startupProbe"]["httpGet"], {"path": "/healthz", "port": "ops"}, name)
            # A pod with all roles serves the API also without RabbitMQ.
            path = "/readyz?role=api" if template["metadata"]["labels"]["app.kubernetes.io/component"] == "all" else "/readyz"
            self.assertEqual(container["readinessProbe"]["httpGet"], {"path": path, "port": "ops"}, name)

    @for_each_good_chart
    def test_the_termination_grace_period_is_longer_than_the_shutdown(self, _, objects):
        for name, template in serving(objects):
            config = one(objects, "ConfigMap", release(objects))["data"]
            amount, unit = re.fullmatch(r"(\d+)([smh])", config["RECADERO_SHUTDOWN_GRACE"]).groups()
            sleep = template["spec"]["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
            self.assertEqual(sleep[0], "sleep")
            shutdown = int(sleep[1]) + int(amount) * SECONDS[unit] + CLOSE_SECONDS
            self.assertGreater(template["spec"]["terminationGracePeriodSeconds"], shutdown, name)

    @for_each_good_chart
    def test_the_environment_refers_to_existing_objects(self, values, objects):
        rendered = {(item["kind"], item["metadata"]["name"]) for item in objects}
        existing = set(re.findall(r"(?:existingSecret|name): ([\w-]+)", read(f"tests/ops/values/{values}.yml")))
        for name, template in pods(objects):
            container = template["spec"]["containers"][0]
            names = [variable["name"] for variable in container.get("env", [])]
            self.assertEqual(len(names), len(set(names)), "server-side apply refuses duplicates")
            for source in container.get("envFrom", []):
                for key, kind_name in (("configMapRef", "ConfigMap"), ("secretRef", "Secret")):
                    if key in source:
                        source_name = source[key]["name"]
                        self.assertTrue((kind_name, source_name) in rendered or source_name in existing, (name, source_name))
            for variable in container.get("env", []):
                if "valueFrom" in variable:
                    secret = variable["valueFrom"]["secretKeyRef"]["name"]
                    self.assertTrue(("Secret", secret) in rendered or secret in existing, (name, secret))

    @for_each_good_chart
    def test_every_role_runs_once(self, values, objects):
        roles = [
            variable["value"].split(",")
            for _, template in serving(objects)
            for variable in template["spec"]["containers"][0]["env"]
            if variable["name"] == "RECADERO_ROLES"
        ]
        running = sorted(role for of_pod in roles for role in of_pod)
        expected = ["router"] if values == "good-some-roles" else ["api", "deliverer", "notifier", "router"]
        self.assertEqual(running, expected)

    @for_each_good_chart
    def test_the_service_monitor_selects_the_service_of_all_processes(self, _, objects):
        for item in kind(objects, "ServiceMonitor"):
            selector = item["spec"]["selector"]["matchLabels"]
            services = [s for s in kind(objects, "Service") if matches(selector, s["metadata"]["labels"])]
            self.assertEqual([s["metadata"]["name"] for s in services], [release(objects) + "-ops"])
            for endpoint in item["spec"]["endpoints"]:
                self.assertLessEqual(set(endpoint), SCRAPE_FIELDS)
                self.assertIn(endpoint["port"], [port["name"] for port in services[0]["spec"]["ports"]])

    @for_each_good_chart
    def test_prometheus_accepts_the_rules(self, _, objects):
        for item in kind(objects, "PrometheusRule"):
            self.assertEqual(set(item["spec"]), {"groups"})
            self.check_rules(item["spec"])

    @for_each_good_chart
    def test_the_scaled_object_refers_to_an_existing_deployment(self, _, objects):
        for item in kind(objects, "ScaledObject"):
            fields = {"scaleTargetRef", "minReplicaCount", "maxReplicaCount", "advanced", "triggers"}
            self.assertEqual(set(item["spec"]), fields)
            target = one(objects, "Deployment", item["spec"]["scaleTargetRef"]["name"])
            self.assertNotIn("replicas", target["spec"])
            for trigger in item["spec"]["triggers"]:
                self.assertEqual(trigger["type"], "prometheus")
                self.assertLessEqual(set(trigger["metadata"]), {"serverAddress", "query", "threshold", "authModes"})
                self.assertTrue(trigger["metadata"]["threshold"].isdigit())
                rule = {"record": "scaling", "expr": trigger["metadata"]["query"]}
                self.check_rules({"groups": [{"name": "scaling", "rules": [rule]}]})

    def check_rules(self, rules):
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            yaml.safe_dump(rules, file)
            file.flush()
            done = subprocess.run(["promtool", "check", "rules", file.name], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_the_values_cover_every_kind(self):
        kinds = {item["kind"] for objects, _ in GOOD.values() for item in objects}
        self.assertLessEqual(OPERATORS | {"HorizontalPodAutoscaler", "Ingress", "Job", "NetworkPolicy", "Secret"}, kinds)


def release(objects):
    """Returns the common name of the release's objects."""
    return one(objects, "NetworkPolicy")["metadata"]["name"]


class SingleValues(unittest.TestCase):
    """The effects of single values."""

    def test_large_integers_are_not_written_with_an_exponent(self):
        data = one(GOOD["good-everything"][0], "ConfigMap", "hooks")["data"]
        self.assertEqual(data["RECADERO_MAX_INFLIGHT"], "1000000")
        self.assertEqual(data["RECADERO_MAX_EVENT_BYTES"], "1MiB")
        self.assertNotIn("RECADERO_ALLOW_NETS", data)
        self.assertEqual(data["OTEL_EXPORTER_OTLP_ENDPOINT"], "http://collector.tracing:4318")

    def test_the_network_policy_allows_the_configured_networks_and_ports(self):
        egress = one(GOOD["good-network"][0], "NetworkPolicy")["spec"]["egress"]
        blocks = [to["ipBlock"]["cidr"] for to in egress[-1]["to"]]
        self.assertEqual(blocks, ["0.0.0.0/0", "2000::/3", "10.20.0.0/16", "fd12::/16"])
        self.assertEqual(egress[-1]["ports"], [{"port": 443}, {"port": 8443}])

    def test_the_topology_is_declared_before_the_installation_unless_it_is_a_trial(self):
        job = one(GOOD["good-existing-secret"][0], "Job")
        self.assertEqual(job["metadata"]["annotations"]["helm.sh/hook"], "pre-install,pre-upgrade")
        url = environment([], job["spec"]["template"])["RECADERO_AMQP_URL"]
        self.assertEqual(url, {"name": "rabbitmq-admin", "key": "RECADERO_AMQP_URL"})
        trial = one(GOOD["good-trial"][0], "Job")
        self.assertEqual(trial["metadata"]["annotations"]["helm.sh/hook"], "post-install,post-upgrade")

    def test_every_pod_has_the_tls_files(self):
        for name, pod in pods(GOOD["good-tls"][0]):
            container = pod["spec"]["containers"][0]
            self.assertEqual([{"name": "tls", "mountPath": "/tls", "readOnly": True}], container["volumeMounts"], name)
            self.assertEqual("recadero-tls", pod["spec"]["volumes"][0]["secret"]["secretName"], name)
        job = one(GOOD["good-tls"][0], "Job")["spec"]["template"]["spec"]["containers"][0]
        environment = {variable["name"]: variable.get("value") for variable in job["env"]}
        self.assertEqual("/tls/tls.key", environment["RECADERO_AMQP_CLIENT_KEY_FILE"])

    def test_the_notes_warn_about_the_trial_and_missing_monitoring(self):
        self.assertIn("WARNING: trial.enabled", GOOD["good-trial"][1])
        self.assertNotIn("WARNING", GOOD["good-minimal"][1])
        self.assertIn("This installation is not monitored", GOOD["good-minimal"][1])
        self.assertIn("https://webhooks.example.com/base/console", GOOD["good-ingress"][1])


class InvalidValues(unittest.TestCase):
    def test_invalid_values_are_refused_with_a_clear_message(self):
        bad = [path for path in VALUES if path.stem.startswith("bad-")]
        self.assertGreaterEqual(len(bad), 6)
        for path in bad:
            with self.subTest(values=path.stem):
                expected = path.read_text(encoding="utf-8").splitlines()[0].removeprefix("# error: ")
                with self.assertRaises(helm.HelmError) as raised:
                    render(path.stem)
                self.assertIn(expected, str(raised.exception))
                self.assertNotIn("sw0rdfish", str(raised.exception), "the message contains a secret")


class Subchart(unittest.TestCase):
    def deployments(self, values: dict[str, object]) -> list[str]:
        """Renders a chart that depends on this one, and returns the templates of its Deployments."""
        parent = Path(self.enterContext(tempfile.TemporaryDirectory())) / "platform"
        shutil.copytree(TOP / CHART, parent / "charts/recadero")
        dependency = {"name": "recadero", "version": "*", "condition": "recadero.enabled"}
        metadata = {"apiVersion": "v2", "name": "platform", "version": "1.0.0", "dependencies": [dependency]}
        (parent / "Chart.yaml").write_text(yaml.safe_dump(metadata))
        values = {"recadero": values_of("good-minimal") | values}
        rendered = helm.Chart.load(str(parent)).render(values, name="demo", is_install=True)
        return [path for path in rendered if path.endswith("deployment.yaml")]

    def test_the_parent_turns_it_on_and_off(self) -> None:
        self.assertEqual(self.deployments({"enabled": True}), ["platform/charts/recadero/templates/deployment.yaml"])
        self.assertEqual(self.deployments({"enabled": False}), [])

    def test_typos_are_still_refused(self) -> None:
        for typo in ({"enabeld": True}, {"enabled": "no"}, {"config": {"enabled": True}}):
            with self.subTest(values=typo), self.assertRaisesRegex(helm.HelmError, "enab"):
                self.deployments(typo)


class NetworkPolicyAndGuard(unittest.TestCase):
    """The NetworkPolicy forbids the same networks as crates/core/src/webhook/guard/registry.rs."""

    def setUp(self):
        rows = re.findall(
            r"row([46])\(\[?([^\])]+?)\]?,\s*(\d+),\s*(Forbidden|Metadata|Global|Embeds)", read(REGISTRY)
        )
        self.assertEqual(len(rows), 25 + 31, "the number of networks in the registry")
        self.rows = [(network(version, address, bits), verdict) for version, address, bits, verdict in rows]
        policy = one(GOOD["good-minimal"][0], "NetworkPolicy")
        blocks = [to["ipBlock"] for to in policy["spec"]["egress"][-1]["to"]]
        self.allowed = [ipaddress.ip_network(block["cidr"]) for block in blocks]
        self.excepted = [ipaddress.ip_network(cidr) for block in blocks for cidr in block["except"]]

    def test_every_network_that_the_guard_forbids_is_forbidden(self):
        for net, verdict in self.rows:
            if verdict != "Global" and net.prefixlen:
                allowed = [block for block in self.allowed if same(block, net) and net.subnet_of(block)]
                excepted = [block for block in self.excepted if same(block, net) and net.subnet_of(block)]
                self.assertTrue(excepted or not allowed, f"{net} can be reached")

    def test_no_network_is_forbidden_that_the_guard_allows(self):
        forbidden = {net for net, verdict in self.rows if verdict != "Global"}
        self.assertLessEqual(set(self.excepted), forbidden)

    def test_each_exception_is_part_of_an_allowed_block(self):
        # Otherwise Kubernetes refuses the policy.
        for net in self.excepted:
            self.assertTrue(any(same(block, net) and net.subnet_of(block) for block in self.allowed), net)


def same(a, b):
    return a.version == b.version


def network(version, address, bits):
    parts = [part.strip() for part in address.split(",")]
    text = ".".join(parts) if version == "4" else ":".join(part.removeprefix("0x") for part in parts)
    return ipaddress.ip_network(f"{text}/{bits}")


class Table(unittest.TestCase):
    def test_the_schema_is_up_to_date(self):
        done = subprocess.run([sys.executable, TOP / "helm/values-table", "--check"], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_every_value_is_described(self):
        self.assertEqual(undescribed(read(f"{CHART}/values.yaml")), [])

    def test_values_without_a_description_are_found(self):
        text = "a: 1\n# B.\nb:\n  # C.\n  c: {any: 1}\n  d: 1\n  # @schema {minimum: 0}\n  e: 1\n"
        self.assertEqual(undescribed(text), ["a", "b.d", "b.e"])


def undescribed(text):
    """Returns the keys of a values.yaml that lack a description. A map without comments inside is one value."""
    comments = runpy.run_path(str(TOP / "helm/values-table"))["described"](text)

    def missing(values, parent):
        for key, value in values.items():
            path = (*parent, key)
            if path not in comments or not comments[path].meaning:
                yield ".".join(path)
            if any(other[:-1] == path for other in comments):
                yield from missing(value, path)

    return list(missing(yaml.safe_load(text), ()))


if __name__ == "__main__":
    unittest.main()
