"""A real Kubernetes API server must accept every object of the chart, also in place of the objects of other values.

There are no nodes, so the cluster starts nothing. The tests run the Jobs that Helm waits for. Without the server, which
tests/ops/run installs, they are skipped.
"""

import base64
import concurrent.futures
import functools
import http.client
import json
import ssl
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import helm_python as helm

from chart import GOOD, chart, content, environment, pods, values_of
from project import CHART, PROGRAMS, TOP
from servers import BINARY, Process, free_port, until

NAMESPACE = "prod"
PREVIOUS_RELEASE = "a1eaa04"
# Its chart does not know config.run-without, but it passes a variable on.
WAIVERS = {"name": "RECADERO_RUN_WITHOUT", "value": "archive,encryption,mail"}
MINIMAL = {"secrets": values_of("good-minimal")["secrets"], "extraEnv": [WAIVERS]}
# The values whose objects exist in the cluster, as before `helm upgrade`: a single Deployment, and one for each role.
INSTALLED = ("good-minimal", "good-roles")
# What the chart's values refer to, and an operator of the cluster creates.
PREREQUISITES = [
    # Kubernetes refuses pods that violate its strictest standard.
    {
        "apiVersion": "v1", "kind": "Namespace",
        "metadata": {"name": NAMESPACE, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}},
    },
    {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000},
    {"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "gvisor"}, "handler": "runsc"},
]


def definition(api_version, kind):
    """Returns a definition for a kind of an operator. It accepts any fields: test_chart.py checks those."""
    group, version = api_version.split("/")
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {
            "name": f"{kind.lower()}s.{group}",
            "annotations": {"api-approved.kubernetes.io": "unapproved, only for tests"},
        },
        "spec": {
            "group": group,
            "scope": "Namespaced",
            "names": {"plural": f"{kind.lower()}s", "singular": kind.lower(), "kind": kind},
            "versions": [{"name": version, "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}}],
        },
    }


@unittest.skipUnless((PROGRAMS / "kube-apiserver").exists(), "kube-apiserver is not installed")
class ApiServer(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        directory = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="recadero-ops-kubernetes-")))
        (directory / "tokens.csv").write_text("secret,test,1,system:masters\n")
        key = directory / "accounts.key"
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        clients, peers, port = free_port(), free_port(), free_port()
        store, peer = f"http://127.0.0.1:{clients}", f"http://127.0.0.1:{peers}"
        etcd = Process(
            "etcd", PROGRAMS / "etcd", "--data-dir", "DIR", "--listen-client-urls", store, "--advertise-client-urls", store,
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}",
        )
        cls.addClassCleanup(etcd.end)
        server = Process(
            "kube-apiserver", PROGRAMS / "kube-apiserver", "--etcd-servers", store, "--cert-dir", "DIR",
            "--bind-address", "127.0.0.1", "--secure-port", port, "--service-cluster-ip-range", "10.0.0.0/24",
            "--token-auth-file", directory / "tokens.csv", "--authorization-mode", "AlwaysAllow",
            "--service-account-issuer", "https://localhost", "--service-account-key-file", key,
            "--service-account-signing-key-file", key, "--disable-admission-plugins", "ServiceAccount",
        )
        cls.addClassCleanup(server.end)
        cls.url = f"https://127.0.0.1:{port}"
        # The server makes its certificate at the start.
        cls.connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=30, context=ssl._create_unverified_context())
        cls.addClassCleanup(cls.connection.close)
        until("the API server", lambda: cls.request("GET", "/readyz")[0] == 200)
        for item in PREREQUISITES:
            cls.apply(item, create=True)
        kinds = {(item["apiVersion"], item["kind"]) for objects, _ in GOOD.values() for item in objects}
        known = {group["name"] for group in cls.request("GET", "/apis")[1]["groups"]} | {"v1"}
        for api_version, kind in sorted(kinds):
            if api_version.split("/")[0] not in known:
                cls.apply(definition(api_version, kind), create=True)
                until(kind, lambda: cls.request("GET", f"/apis/{api_version}")[0] == 200)
        for values in INSTALLED:
            for item in GOOD[values][0]:
                # Helm deletes hooks before it creates them again.
                if "helm.sh/hook" not in item["metadata"].get("annotations", {}):
                    cls.apply(item, create=True)

    @classmethod
    def request(cls, method, path, body=None, patch="apply-patch+yaml"):
        """Returns the status, the object, and the warnings of a response."""
        headers = {"Authorization": "Bearer secret"} | ({"Content-Type": f"application/{patch}"} if body else {})
        try:
            cls.connection.request(method, path, body and json.dumps(body), headers)
            response = cls.connection.getresponse()
        except OSError:
            cls.connection.close()
            raise
        text = response.read().decode()
        return response.status, json.loads(text) if text.startswith("{") else text, response.headers.get_all("Warning", [])

    @classmethod
    @functools.cache
    def resources(cls, api_version):
        """Returns the resources of an API by kind."""
        path = f"/api/{api_version}" if api_version == "v1" else f"/apis/{api_version}"
        _, found, _ = cls.request("GET", path)
        return {one["kind"]: (path, one) for one in found["resources"] if "/" not in one["name"]}

    @classmethod
    def apply(cls, item, create=False):
        """Creates or changes an object, or only lets the server check it."""
        path, resource = cls.resources(item["apiVersion"])[item["kind"]]
        scope = f"/namespaces/{NAMESPACE}" if resource["namespaced"] else ""
        options = "fieldManager=helm&force=true&fieldValidation=Strict" + ("" if create else "&dryRun=All")
        status, content, warnings = cls.request("PATCH", f"{path}{scope}/{resource['name']}/{item['metadata']['name']}?{options}", item)
        if status >= 300 or warnings:
            raise AssertionError(f"{item['kind']} {item['metadata']['name']}: {content.get('message')} {warnings}")

    def test_every_object_is_accepted_also_instead_of_an_existing_one(self):
        for values, (objects, _) in GOOD.items():
            for item in objects:
                with self.subTest(values=values, kind=item["kind"]):
                    self.apply(item)

    def test_pods_meet_the_restricted_security_standard(self):
        for values, (objects, _) in GOOD.items():
            for name, template in pods(objects):
                with self.subTest(values=values, pod=name):
                    metadata = template["metadata"] | {"name": f"{name}-pod"}
                    self.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]})

    def helm(self):
        cluster = {"name": "test", "cluster": {"server": self.url, "insecure-skip-tls-verify": True}}
        return helm.Config(namespace=NAMESPACE, kubeconfig_content=json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test", "clusters": [cluster],
            "users": [{"name": "test", "user": {"token": "secret"}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}],
        }))

    def items(self, resource, api="/api/v1"):
        return self.request("GET", f"{api}/namespaces/{NAMESPACE}/{resource}")[1]["items"]

    def upgrade(self, release, values=None, to=None, **options):
        """Upgrades a release, and runs the Jobs of its hooks. Their output is in `self.printed`."""
        # Reusing values changes a loaded chart, so each upgrade reads it from its directory.
        to = to or str(TOP / CHART)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            upgrade = pool.submit(self.helm().upgrade, to, release, values, timeout=60, **options)
            while not upgrade.done():
                for job in self.items("jobs", "/apis/batch/v1"):
                    if not job["status"] and "deletionTimestamp" not in job["metadata"]:
                        self.run_job(job)
                time.sleep(0.1)
            upgrade.result()

    def run_job(self, job):
        """Runs the binary with the variables and files that the cluster would give to the container."""
        objects = [it | {"kind": kind} for kind in ("ConfigMap", "Secret") for it in self.items(f"{kind.lower()}s")]
        template, root = job["spec"]["template"], Path(self.enterContext(tempfile.TemporaryDirectory()))
        (container,) = template["spec"]["containers"]
        for mount, volume in zip(container.get("volumeMounts", []), template["spec"].get("volumes", []), strict=True):
            (files,) = (content(it) for it in objects if it["metadata"]["name"] == volume["configMap"]["name"])
            (root / mount["name"]).mkdir()
            for name, text in files.items():
                (root / mount["name"] / name).write_text(text)
        variables = {name: value.replace("/etc/recadero", str(root)) for name, value in environment(objects, template).items()}
        done = subprocess.run([BINARY, *container["args"]], env=variables, capture_output=True, text=True, timeout=60)
        self.printed = done.stdout
        now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        if done.returncode == 0:
            status, conditions = {"succeeded": 1, "completionTime": now}, ("SuccessCriteriaMet", "Complete")
        else:
            status, conditions = {"failed": 1}, ("FailureTarget", "Failed")
        status |= {"startTime": now, "conditions": [{"type": name, "status": "True"} for name in conditions]}
        path = f"/apis/batch/v1/namespaces/{NAMESPACE}/jobs/{job['metadata']['name']}/status"
        self.assertEqual(self.request("PATCH", path, {"status": status}, "merge-patch+json")[0], 200)

    def chart_of(self, revision):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        archive = subprocess.run(["git", "-c", "safe.directory=*", "archive", revision, "helm"], cwd=TOP, check=True, capture_output=True)
        subprocess.run(["tar", "-x", "-C", directory], input=archive.stdout, check=True)
        return f"{directory}/helm/recadero"

    def deployments(self, release):
        """Returns the environment of the release's Deployments in the cluster, by name."""
        objects = [it | {"kind": kind} for kind in ("ConfigMap", "Secret") for it in self.items(f"{kind.lower()}s")]
        deployments = self.items(f"deployments?labelSelector=app.kubernetes.io/instance={release}", "/apis/apps/v1")
        return {it["metadata"]["name"]: environment(objects, it["spec"]["template"]) for it in deployments}

    def variables(self, release):
        return self.deployments(release)[f"{release}-recadero"]

    def test_a_secret_that_is_removed_or_rolled_back_is_gone(self):
        proxy = "RECADERO_EGRESS_PROXY"
        secret = MINIMAL | {"secrets": MINIMAL["secrets"] | {"egress-proxy": "http://user:password@old:3128"}}
        plain = MINIMAL | {"config": {"egress-proxy": "http://new:3128"}}
        client = self.helm()
        client.install(self.chart_of(PREVIOUS_RELEASE), "stale", secret)
        installed = self.variables("stale")
        self.upgrade("stale", plain)
        upgraded = self.variables("stale")
        self.assertEqual(upgraded[proxy], "http://new:3128")
        self.assertEqual(upgraded["RECADERO_ADMIN_TOKENS"], installed["RECADERO_ADMIN_TOKENS"])
        self.upgrade("stale", secret)
        self.assertEqual(self.variables("stale")[proxy], installed[proxy])
        client.rollback("stale")
        self.assertEqual(self.variables("stale"), upgraded)
        client.rollback("stale", version=1)
        self.assertEqual(self.variables("stale"), installed)

    def test_invalid_options_end_an_upgrade_before_it_replaces_anything(self):
        self.helm().install(chart, "checked", MINIMAL)
        installed, event_type = self.deployments("checked"), {"event_type": "order.paid", "sample": {"event_id": "1"}}
        with self.assertRaisesRegex(helm.HelmError, "pre-upgrade hooks failed"):
            self.upgrade("checked", MINIMAL | {"layout": "roles", "eventTypes": [event_type]})
        self.assertRegex(self.printed, "RECADERO_EVENT_TYPES_FILE.*names")
        self.assertEqual(self.deployments("checked"), installed)
        self.upgrade("checked", MINIMAL | {"layout": "roles", "eventTypes": [event_type | {"names": {"en": "Paid"}}]})
        self.assertEqual(len(self.deployments("checked")), 4)

    def test_the_emergency_stop_is_an_upgrade_and_so_is_its_end(self):
        self.helm().install(chart, "stopped", MINIMAL)
        self.upgrade("stopped", {"stoppedRoles": ["deliverer"]}, reuse_values=True)
        self.assertEqual(self.variables("stopped")["RECADERO_ROLES"], "router,api,notifier")
        self.upgrade("stopped", {"stoppedRoles": []}, reuse_values=True)
        self.assertEqual(self.variables("stopped")["RECADERO_ROLES"], "router,deliverer,api,notifier")

    def test_an_upgrade_gets_the_new_defaults_and_cannot_reuse_the_previous_ones(self):
        client = self.helm()
        client.install(self.chart_of(PREVIOUS_RELEASE), "reused", MINIMAL)
        installed = self.variables("reused")
        with self.assertRaisesRegex(helm.HelmError, "upgrade with --reset-then-reuse-values"):
            self.upgrade("reused", {"config": {"run-without": "archive"}}, reuse_values=True)
        self.assertEqual(self.variables("reused"), installed)
        # This is what --reset-then-reuse-values does, which the library lacks.
        self.upgrade("reused", client.get_values("reused"), reset_values=True)
        self.assertEqual(self.variables("reused")["RECADERO_ID_CONFLICTS"], "reject")
        self.assertNotIn("RECADERO_AMQP_PREFETCH", self.variables("reused"))

    def admin_token(self, release):
        secret = self.request("GET", f"/api/v1/namespaces/{NAMESPACE}/secrets/{release}-recadero")[1]
        return base64.b64decode(secret["data"]["RECADERO_ADMIN_TOKENS"]).decode()

    def test_each_trial_has_a_random_token_that_upgrades_keep(self):
        trial, client = {"trial": {"enabled": True}}, self.helm()
        for release in ("one", "two"):
            client.install(chart, release, trial)
        token = self.admin_token("one")
        self.assertRegex(token, "^[A-Za-z0-9]{48}$")
        self.assertNotEqual(token, self.admin_token("two"))
        self.upgrade("one", trial | {"ingress": {"enabled": True, "host": "hooks.example.com"}})
        self.assertEqual(self.admin_token("one"), token)


if __name__ == "__main__":
    unittest.main()
